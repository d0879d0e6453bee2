//! Handles the form of a key.

use poem::Response;

use super::collection::{Input, Nouns};
use super::compare::compared;
use super::detail::{Detail, Undo, read};
use super::draft::{Draft, View};
use super::editor::{Conflict, Editor};
use super::place::Place;
use super::show::{Beside, render};
use crate::api::ui::context::Context;
use crate::api::ui::frame::see_other;
use crate::api::ui::health::Tone;
use crate::api::ui::life::Life;
use crate::api::ui::notice::{Notice, sentence};
use crate::api::ui::visit::Visit;
use crate::model::{Condition, Expiry, Key, Kind, Version};
use crate::service::{Content, Delete, Entry, Error, Precondition, Put};

/// Longest deleted value that the page keeps to restore it.
const UNDO_BYTES: usize = 16 << 10;

/// Advice after a conflict.
const COMPARE: &str =
    "Nothing was saved. Compare both values, then overwrite the current one or discard your changes.";

/// A form that was sent.
struct Sent<'a> {
    context: &'a Context,
    visit: &'a Visit,
    place: Place,
    /// The key that the form is for; `None` for a new one.
    key: Option<Key>,
    /// The version that the form was filled from.
    version: Version,
    input: Input,
    draft: Draft,
    life: Life,
}

/// Writes a key if it still has the version in the form.
pub(in crate::api::ui) async fn save(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let sent = Sent::of(context, visit)?;
    let wrong = |text: String| Notice::wrong("Not saved", text);
    let key = match &sent.key {
        Some(key) => key.clone(),
        None => match Key::new(visit.form.bytes("name").unwrap_or_default().to_owned()) {
            Ok(key) => key.in_database(sent.place.database),
            Err(error) => return sent.again(wrong(sentence(&error.to_string()))).await,
        },
    };
    let (value, expiry) = match (sent.input.check().and_then(|()| sent.draft.value()), sent.life.expiry()) {
        (Ok(value), Ok(expiry)) => (value, expiry),
        (Err(what), _) | (_, Err(what)) => return sent.again(wrong(what)).await,
    };
    if sent.input.kind != Kind::String {
        return sent.create(key, &value, expiry).await;
    }
    let condition = Precondition::Is(Condition::Version(sent.version));
    let put = Put { key: key.clone(), value: value.into(), expiry, condition };
    match context.kv()?.keys.put(&visit.caller, put).await {
        Ok(written) => {
            let version = written.version.0.to_string();
            let fields: [(&str, &[u8]); 2] = [("key", key.as_bytes()), ("saved", version.as_bytes())];
            Ok(see_other(&sent.place.link("/keys", &fields)))
        }
        Err(Error::PreconditionFailed { .. }) => sent.conflict(key).await,
        Err(error) => sent.again(Notice::of_write(&error)).await,
    }
}

/// Shows the value of a form in another view, or the form of a new key for another type.
pub(in crate::api::ui) async fn view(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let mut sent = Sent::of(context, visit)?;
    sent.input.kind = visit.form.bytes("to_type").and_then(Kind::named).unwrap_or(sent.input.kind);
    let notice = visit.form.text("to").and_then(View::named).and_then(|to| sent.draft.show_as(to).err());
    sent.show(notice, None).await
}

/// Deletes a key if it still has the version in the form, and offers to restore it.
pub(in crate::api::ui) async fn delete(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let sent = Sent::of(context, visit)?;
    let Some(key) = sent.key.clone() else { return Ok(see_other(&sent.place.list())) };
    let before = match read(context, visit, &key).await {
        Ok(Content::String(entry)) if entry.version == sent.version => entry,
        Ok(Content::String(entry)) => {
            let text = "Another client has changed the key since you opened it. This is its current value.";
            let notice = Notice::new(Tone::Warning, "Not deleted", text).about(&changed(&entry));
            return sent.shown_anew(&key, &entry, notice).await;
        }
        // The string is gone already.
        Ok(Content::Collection(_)) | Err(Error::NotFound(_)) => {
            return Ok(see_other(&sent.place.key(key.as_bytes())));
        }
        // The form of a long value does not hold it, and must not show an empty field instead.
        Err(error) if visit.form.bytes("value").is_none() => return Err(error),
        Err(error) => return sent.again(Notice::of(&error)).await,
    };
    let is_short = before.value.len() <= UNDO_BYTES;
    if !is_short && visit.form.bytes("sure").is_none() {
        let text =
            "The value is too large to restore afterwards. Press Delete again to delete the key permanently.";
        return sent.ask(&key, &before, Notice::new(Tone::Warning, "Are you sure?", text)).await;
    }
    let undo = if is_short { Undo::of(context, visit, &key, &before).await } else { None };
    let condition = Precondition::Is(Condition::Version(sent.version));
    match context.kv()?.keys.delete(&visit.caller, Delete { key: key.clone(), condition }).await {
        Ok(()) | Err(Error::NotFound(_) | Error::PreconditionFailed { .. }) => {}
        Err(error) if visit.form.bytes("value").is_none() => return Err(error),
        Err(error) => return sent.again(Notice::of_write(&error)).await,
    }
    let mut detail = Detail::of(context, visit, &sent.place, &key).await?;
    if let Detail::Gone(gone) = &mut detail {
        gone.undo = undo;
    }
    render(context, visit, &sent.place, Beside { detail, open: Some(key), is_open: true }).await
}

/// The error of a write that met another version of the key.
fn changed(entry: &Entry) -> Error {
    Error::PreconditionFailed { version: entry.version }
}

impl<'a> Sent<'a> {
    fn of(context: &'a Context, visit: &'a Visit) -> Result<Sent<'a>, Error> {
        let place = Place::of(&visit.query)?;
        let key = visit.query.bytes("key").map(|key| place.named(key)).transpose()?;
        Ok(Sent {
            context,
            visit,
            place,
            key,
            version: Version(visit.form.number("version").unwrap_or(Version::ABSENT.0)),
            input: Input::of_form(&visit.form),
            draft: Draft::of_form(&visit.form),
            life: Life::of_form(&visit.form),
        })
    }

    /// Creates a collection with its first element, if the key is absent.
    async fn create(self, key: Key, value: &[u8], expiry: Expiry) -> Result<Response, Error> {
        let ttl_ms = if let Expiry::After(ttl) = expiry { Some(ttl.millis().to_string()) } else { None };
        let name = key.as_bytes();
        let mut commands = vec![self.input.add(name, value)];
        commands.extend(ttl_ms.iter().map(|ttl_ms| vec![b"pexpire", name, ttl_ms.as_bytes()]));
        match self.context.kv()?.keys.change(&self.visit.caller, &key, Some(Version::ABSENT), &commands).await
        {
            Ok(true) => Ok(see_other(&self.place.link("/keys", &[("key", name), ("done", b"saved")]))),
            Ok(false) => self.conflict(key).await,
            Err(error) => self.again(Notice::of_write(&error)).await,
        }
    }

    /// Shows the form as sent: it cannot overwrite a key of this type.
    async fn taken(self, kind: Kind, version: Version) -> Result<Response, Error> {
        let title = format!("This key already exists as a {}", Nouns::of(kind).title.to_lowercase());
        let notice = Notice::warning(title, "Nothing was saved. Open the key to change or delete it.");
        self.again(notice.about(&Error::PreconditionFailed { version })).await
    }

    /// Shows the form as sent, with a message.
    async fn again(self, notice: Notice) -> Result<Response, Error> {
        self.show(Some(notice), None).await
    }

    /// Shows the form as sent. It gets the key's current version only if `conflict` shows that value.
    async fn show(
        self,
        notice: Option<Notice>,
        conflict: Option<(Entry, Conflict)>,
    ) -> Result<Response, Error> {
        let Sent { context, visit, place, key, version, input, draft, life } = self;
        let (theirs, conflict) = conflict.unzip();
        let entry = match (&key, theirs) {
            (Some(key), None) => match read(context, visit, key).await {
                Ok(Content::String(entry)) if input.kind == Kind::String => Some(entry),
                _ => None,
            },
            (_, theirs) => theirs,
        };
        let seen =
            if conflict.is_some() { entry.as_ref().map_or(version, |entry| entry.version) } else { version };
        let editor = match (&key, &entry) {
            (Some(key), Some(entry)) => Editor::of(context, visit, &place, key, entry),
            (Some(key), None) => Editor::of_absent(context, visit, &place, key),
            (None, _) => Editor {
                name: visit.form.text("name").unwrap_or_default().to_owned(),
                ..Editor::new(context, visit, &place)
            },
        };
        let editor =
            Editor { version: seen.0, input, draft, life, notice, conflict, beginning: None, ..editor };
        let beside = Beside { detail: Detail::Editor(editor), open: key, is_open: true };
        render(context, visit, &place, beside).await
    }

    /// Shows the key as it is now, with a message.
    async fn shown_anew(self, key: &Key, entry: &Entry, notice: Notice) -> Result<Response, Error> {
        let editor = Editor::of(self.context, self.visit, &self.place, key, entry);
        self.beside(key, editor.with(notice)).await
    }

    /// Shows the key as it is now. The next request to delete it needs no confirmation.
    async fn ask(self, key: &Key, entry: &Entry, notice: Notice) -> Result<Response, Error> {
        let editor = Editor::of(self.context, self.visit, &self.place, key, entry);
        self.beside(key, Editor { asks: true, ..editor.with(notice) }).await
    }

    async fn beside(self, key: &Key, editor: Editor) -> Result<Response, Error> {
        let Sent { context, visit, place, .. } = self;
        let beside = Beside { detail: Detail::Editor(editor), open: Some(key.clone()), is_open: true };
        render(context, visit, &place, beside).await
    }

    /// Shows both values after somebody else has written the key. Saving again overwrites theirs.
    async fn conflict(mut self, key: Key) -> Result<Response, Error> {
        match read(self.context, self.visit, &key).await {
            Ok(Content::Collection(entry)) => self.taken(entry.elements.kind(), entry.version).await,
            Ok(Content::String(entry)) if self.input.kind != Kind::String => {
                self.taken(Kind::String, entry.version).await
            }
            Ok(Content::String(entry)) => {
                self.key = Some(key);
                let theirs =
                    Draft::of(&entry.value, self.draft.view).unwrap_or_else(|_| Draft::natural(&entry.value));
                let theirs = compared(&theirs.text, &self.draft.text);
                let (title, text) = match self.draft.value() {
                    // An earlier attempt whose outcome was unknown may have saved it.
                    Ok(value) if value == entry.value => (
                        "The key already has this value",
                        "Nothing was saved. Overwrite it to change its TTL.",
                    ),
                    _ if self.version == Version::ABSENT => ("This key already exists", COMPARE),
                    _ => ("Another client has changed this key", COMPARE),
                };
                let notice = Notice::new(Tone::Warning, title, text).about(&changed(&entry));
                self.show(Some(notice), Some((entry, Conflict { theirs }))).await
            }
            Err(Error::NotFound(removal)) => {
                let why = removal.map_or("is gone", |removal| match removal.gone.reason {
                    crate::model::Reason::Expired => "has expired",
                    crate::model::Reason::Evicted => "was evicted",
                    _ => "was deleted",
                });
                (self.version, self.life.keeps) = (Version::ABSENT, false);
                let text = "Nothing was saved. Save again to create the key.";
                let notice = Notice::new(Tone::Warning, format!("This key {why} meanwhile"), text);
                self.again(notice.about(&Error::PreconditionFailed { version: Version::ABSENT })).await
            }
            Err(error) => self.again(Notice::of(&error)).await,
        }
    }
}
