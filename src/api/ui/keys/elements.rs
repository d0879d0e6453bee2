//! Handles the forms of a collection.
//!
//! An edit or a removal first reads the key, and goes on only if the element is as the form showed it. Its commands
//! then run only at the version of that read. So writes to other fields or members are no conflict, but any write to
//! a list is one.

use std::hash::{BuildHasher, RandomState};

use poem::Response;

use super::collection::{Address, Element, Form, Handle, Input, Panel, Window};
use super::detail::{Detail, read};
use super::draft::{Draft, View};
use super::editor::Editor;
use super::place::Place;
use super::show::{Beside, render};
use crate::api::ui::context::Context;
use crate::api::ui::frame::see_other;
use crate::api::ui::life::Life;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::model::{Condition, Expiry, Kind, Version};
use crate::service::{CollectionEntry, Content, Delete, Error, Expire, Precondition};

/// Attempts of a change while other clients write other elements.
const ATTEMPTS: usize = 8;

/// The error of a form whose element has changed or is gone.
const CHANGED: Error = Error::PreconditionFailed { version: Version::ABSENT };

/// A form that was sent.
struct Sent<'a> {
    context: &'a Context,
    visit: &'a Visit,
    address: Address,
    /// `None` for a new element.
    handle: Option<Handle>,
    stamp: u64,
    input: Input,
    /// `None` if the text is too long for the form.
    draft: Option<Draft>,
}

/// Adds an element, or replaces the one that the form showed.
pub(in crate::api::ui) async fn save_element(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let sent = Sent::of(context, visit)?;
    let text = sent.input.check().and_then(|()| sent.draft.as_ref().map(Draft::value).transpose());
    let saved = match (text, &sent.handle) {
        (Err(why), _) => return sent.again(Notice::wrong("Not saved", why)).await,
        (Ok(text), Some(handle)) => sent.replace(handle, text.as_deref()).await.map(|()| "saved"),
        (Ok(text), None) => sent.add(&text.unwrap_or_default()).await.map(|()| "added"),
    };
    match saved {
        Ok(done) => Ok(sent.done(done)),
        Err(CHANGED) => sent.conflict().await,
        Err(Error::Conflict(why)) => {
            let notice = Notice::warning("Not saved", why.clone()).about(&Error::Conflict(why));
            sent.again(notice).await
        }
        Err(error) => sent.again(Notice::of_write(&error)).await,
    }
}

/// Removes the element that the form showed.
pub(in crate::api::ui) async fn remove_element(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let sent = Sent::of(context, visit)?;
    let Some(handle) = &sent.handle else { return Ok(see_other(&sent.address.link("/keys", &[]))) };
    match sent.remove(handle).await {
        Ok(()) => Ok(sent.done("removed")),
        Err(CHANGED) => {
            let text = format!("{} This is its current state.", sent.change());
            sent.panel(Notice::warning("Not removed", text).about(&CHANGED), |_| ()).await
        }
        Err(error) => sent.again(Notice::of_write(&error)).await,
    }
}

/// Shows the text of a form in another view.
pub(in crate::api::ui) async fn view_element(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let mut sent = Sent::of(context, visit)?;
    let to = visit.form.text("to").and_then(View::named);
    let notice = sent.draft.as_mut().zip(to).and_then(|(draft, to)| draft.show_as(to).err());
    sent.show(notice, false).await
}

/// Opens a field or a member by its name, or an element of a list by its index. A `*` makes the name a pattern.
pub(in crate::api::ui) async fn find_element(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let sent = Sent::of(context, visit)?;
    let wanted = visit.form.bytes("find").unwrap_or_default();
    if sent.input.kind != Kind::List {
        if wanted.is_empty() || wanted.contains(&b'*') {
            let window = Window::matching(visit.form.shown("find"));
            return Ok(see_other(&sent.address.moved(window).link("/keys", &[])));
        }
        return Ok(see_other(&sent.address.element("/keys", &Handle::Name(wanted.to_owned()))));
    }
    match visit.form.shown("find").trim().replace(',', "").parse() {
        Ok(index) => Ok(see_other(&sent.address.moved(Window::around(index)).link("/keys", &[]))),
        Err(_) => sent.panel(Notice::wrong("Not found", "The index must be a number from 0."), |_| ()).await,
    }
}

/// Sets or removes the TTL of a collection.
pub(in crate::api::ui) async fn expire(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let sent = Sent::of(context, visit)?;
    let life = Life::of_form(&visit.form);
    let expiry = match life.ttl() {
        _ if visit.form.bytes("persist").is_some() => Ok(Expiry::Never),
        ttl => ttl.and_then(|ttl| ttl.map(Expiry::After).ok_or_else(|| "Enter a time to live.".to_owned())),
    };
    let notice = match expiry {
        Ok(expiry) => {
            let (key, condition) = (sent.address.key.clone(), Precondition::Is(Condition::Always));
            match context.kv()?.keys.expire(&visit.caller, Expire { key, expiry, condition }).await {
                Ok(_) | Err(Error::NotFound(_)) => return Ok(sent.done("saved")),
                Err(error) => Notice::of_write(&error),
            }
        }
        Err(why) => Notice::wrong("Not saved", why),
    };
    sent.panel(notice, |panel| panel.life = life).await
}

/// Deletes a collection after a confirmation. It has no version check, which a busy queue would never pass.
pub(in crate::api::ui) async fn delete_collection(
    context: &Context,
    visit: &Visit,
) -> Result<Response, Error> {
    let sent = Sent::of(context, visit)?;
    if visit.form.bytes("sure").is_none() {
        let text = "A collection cannot be restored. Press Delete key again to delete it permanently.";
        return sent.panel(Notice::warning("Are you sure?", text), |panel| panel.asks = true).await;
    }
    let Address { place, key, .. } = &sent.address;
    let delete = Delete { key: key.clone(), condition: Precondition::Is(Condition::Always) };
    let deleted = match sent.entry().await {
        Ok(_) => context.kv()?.keys.delete(&visit.caller, delete).await,
        Err(error) => Err(error),
    };
    match deleted {
        // The page shows the key as gone, or the key of another type that has replaced it.
        Ok(()) | Err(CHANGED | Error::NotFound(_)) => Ok(see_other(&place.key(key.as_bytes()))),
        Err(error) => sent.panel(Notice::of_write(&error), |_| ()).await,
    }
}

impl<'a> Sent<'a> {
    fn of(context: &'a Context, visit: &'a Visit) -> Result<Sent<'a>, Error> {
        let place = Place::of(&visit.query)?;
        let key = place.named(visit.query.bytes("key").unwrap_or_default())?;
        Ok(Sent {
            context,
            visit,
            address: Address { place, key, window: Window::of(&visit.query) },
            handle: Handle::of(&visit.query),
            stamp: visit.form.number("stamp").unwrap_or(0),
            input: Input::of_form(&visit.form),
            draft: visit.form.bytes("value").map(|_| Draft::of_form(&visit.form)),
        })
    }

    /// Reads the key. [`CHANGED`] if it is gone or has another type than the form.
    async fn entry(&self) -> Result<CollectionEntry, Error> {
        match read(self.context, self.visit, &self.address.key).await {
            Ok(Content::Collection(entry)) if entry.elements.kind() == self.input.kind => Ok(entry),
            Ok(_) | Err(Error::NotFound(_)) => Err(CHANGED),
            Err(error) => Err(error),
        }
    }

    /// The element that the form showed. [`CHANGED`] if it is different now.
    fn element<'e>(&self, handle: &'e Handle, entry: &'e CollectionEntry) -> Result<Element<'e>, Error> {
        let element = handle.find(entry, &self.address.window);
        element.filter(|element| element.stamp() == self.stamp).ok_or(CHANGED)
    }

    async fn run(&self, version: Option<Version>, commands: &[Vec<&[u8]>]) -> Result<bool, Error> {
        self.context.kv()?.keys.change(&self.visit.caller, &self.address.key, version, commands).await
    }

    async fn add(&self, text: &[u8]) -> Result<(), Error> {
        let name = if self.input.kind == Kind::Hash { self.input.field.as_bytes() } else { text };
        self.check_new(&self.entry().await?, name)?;
        self.run(None, &[self.input.add(self.address.key.as_bytes(), text)]).await.map(drop)
    }

    async fn replace(&self, handle: &Handle, text: Option<&[u8]>) -> Result<(), Error> {
        let (key, score) = (self.address.key.as_bytes(), self.input.score.as_bytes());
        let index = index_of(handle).to_string();
        for _ in 0..ATTEMPTS {
            let entry = self.entry().await?;
            let element = self.element(handle, &entry)?;
            let (name, text) = (element.name, text.unwrap_or(element.text()));
            let commands: Vec<Vec<&[u8]>> = match self.input.kind {
                Kind::Hash if entry.elements.has_deadlines() => {
                    vec![vec![b"hsetex", key, b"keepttl", b"fields", b"1", name, text]]
                }
                Kind::Hash => vec![vec![b"hset", key, name, text]],
                Kind::List => vec![vec![b"lset", key, index.as_bytes(), text]],
                Kind::SortedSet if text == name => vec![vec![b"zadd", key, score, name]],
                _ if text == name => return Ok(()),
                kind => {
                    // The removal would run even if the addition failed. It comes second, so that the key stays.
                    self.check_new(&entry, text)?;
                    vec![self.input.add(key, text), removal(kind, key, name)]
                }
            };
            if self.run(Some(entry.version), &commands).await? {
                return Ok(());
            }
        }
        Err(Error::Conflict("Other clients keep writing to this key. Try again.".into()))
    }

    async fn remove(&self, handle: &Handle) -> Result<(), Error> {
        let (key, entry) = (self.address.key.as_bytes(), self.entry().await?);
        let name = self.element(handle, &entry)?.name;
        if self.input.kind != Kind::List {
            // A name cannot hit another element, so this works on a busy key too.
            return self.run(None, &[removal(self.input.kind, key, name)]).await.map(drop);
        }
        // No command removes by index. So the element gets a unique text, and LREM seeks it from the nearer end.
        let (index, mark) = (index_of(handle), RandomState::new().hash_one(key).to_be_bytes());
        let count: &[u8] = if index < entry.elements.len() / 2 { b"1" } else { b"-1" };
        let index = index.to_string();
        let commands = [vec![b"lset", key, index.as_bytes(), &mark], vec![b"lrem", key, count, &mark]];
        if self.run(Some(entry.version), &commands).await? { Ok(()) } else { Err(CHANGED) }
    }

    /// Checks that the collection can take a new element of this name.
    fn check_new(&self, entry: &CollectionEntry, name: &[u8]) -> Result<(), Error> {
        let limit_bytes = self.context.kv()?.max_value_bytes();
        if name.len() as u64 > limit_bytes {
            return Err(Error::ValueTooLarge { limit_bytes });
        }
        let exists =
            || Error::Conflict(format!("This {} already exists.", self.input.nouns().element).into());
        entry.elements.get(name).map_or(Ok(()), |_| Err(exists()))
    }

    fn done(&self, done: &str) -> Response {
        see_other(&self.address.link("/keys", &[("done", done.as_bytes())]))
    }

    /// Says what another client has done.
    fn change(&self) -> String {
        let changed = if self.input.kind == Kind::List { "list" } else { self.input.nouns().element };
        format!("Another client has changed the {changed} since you opened it.")
    }

    /// Shows the key as it is now, with a message.
    async fn panel(&self, notice: Notice, adjust: impl FnOnce(&mut Panel)) -> Result<Response, Error> {
        let Address { place, key, .. } = &self.address;
        let mut detail = match Detail::of(self.context, self.visit, place, key).await {
            Ok(detail) => detail,
            Err(error) => return Err(notice.error.unwrap_or(error)),
        };
        if let Detail::Collection(panel) = &mut detail {
            panel.notice = Some(notice);
            adjust(panel);
        }
        self.render(detail).await
    }

    /// Shows the form as sent, with a message.
    async fn again(self, notice: Notice) -> Result<Response, Error> {
        self.show(Some(notice), false).await
    }

    /// Shows the form as sent beside the current element. Saving again overwrites that.
    async fn conflict(self) -> Result<Response, Error> {
        let text = format!("{} Compare both, then overwrite it or cancel.", self.change());
        self.show(Some(Notice::warning("Not saved", text).about(&CHANGED)), true).await
    }

    /// Shows the form as sent. It gets the element's current stamp only in a conflict, where it shows that element.
    async fn show(&self, mut notice: Option<Notice>, is_conflict: bool) -> Result<Response, Error> {
        let Sent { context, visit, address, .. } = self;
        let (input, draft) = (self.input.clone(), self.draft.clone());
        let gone = |thing: &str| {
            let text = format!("The {thing} was removed or replaced meanwhile. Saving again creates it.");
            Some(Notice::warning("Not saved", text).about(&CHANGED))
        };
        let entry = match (self.entry().await, &draft) {
            (Ok(entry), _) => entry,
            (Err(CHANGED), Some(draft)) => {
                let editor = Editor::of_absent(context, visit, &address.place, &address.key);
                let editor = Editor { input, draft: draft.clone(), notice: gone("key"), ..editor };
                return self.render(Detail::Editor(editor)).await;
            }
            // The error of the write says whether it may have taken effect.
            (Err(error), _) => return Err(Notice::error(notice.as_ref()).unwrap_or(error)),
        };
        let stored = self
            .handle
            .as_ref()
            .and_then(|handle| Some(Form::of(input.kind, handle, handle.find(&entry, &address.window)?)));
        let form = match (stored, draft) {
            (Some(stored), draft) if is_conflict => Some(stored.in_conflict(input, draft)),
            (Some(stored), None) => Some(Form { input, stamp: self.stamp, ..stored }),
            (Some(stored), Some(draft)) => {
                Some(Form { input, draft, stamp: self.stamp, beginning: None, ..stored })
            }
            (None, draft) => {
                if self.handle.is_some() {
                    notice = gone(input.nouns().element);
                }
                draft.map(|draft| Form::new(input, draft))
            }
        };
        let panel = Panel { form, notice, ..Panel::new(context, visit, address, &entry) };
        self.render(Detail::Collection(Box::new(panel))).await
    }

    async fn render(&self, detail: Detail) -> Result<Response, Error> {
        let beside = Beside { detail, open: Some(self.address.key.clone()), is_open: true };
        render(self.context, self.visit, &self.address.place, beside).await
    }
}

/// The index of an element of a list. No name finds one.
fn index_of(handle: &Handle) -> usize {
    if let Handle::Index(index) = handle { *index } else { 0 }
}

/// The command that removes a field or a member.
fn removal<'a>(kind: Kind, key: &'a [u8], name: &'a [u8]) -> Vec<&'a [u8]> {
    let command = match kind {
        Kind::Hash => b"hdel",
        Kind::SortedSet => b"zrem",
        _ => b"srem",
    };
    vec![command, key, name]
}
