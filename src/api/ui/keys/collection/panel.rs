//! The panel of a collection.

use super::form::Form;
use super::handle::{Element, Handle};
use super::input::{Input, Nouns};
use super::stream::StreamRows;
use super::window::{Page, ROWS, Window, ranks};
use crate::api::ui::context::Context;
use crate::api::ui::keys::commands::{Server, ShellCommand, reading};
use crate::api::ui::keys::draft::Draft;
use crate::api::ui::keys::list::Left;
use crate::api::ui::keys::place::Place;
use crate::api::ui::life::Life;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::{excerpt, line, number, size};
use crate::model::{Key, Kind};
use crate::service::{CollectionEntry, Stream};

/// Shown bytes of a name or a value in a row.
const SHOWN_BYTES: usize = 120;

/// A page of the elements of a key, beside a page of keys.
#[derive(Clone)]
pub(in crate::api::ui::keys) struct Address {
    pub(in crate::api::ui::keys) place: Place,
    pub(in crate::api::ui::keys) key: Key,
    pub(in crate::api::ui::keys) window: Window,
}

/// A name or a value in a row.
pub(in crate::api::ui::keys) struct Cell {
    pub(in crate::api::ui::keys) text: String,
    /// The whole size, if the text is cut.
    pub(in crate::api::ui::keys) size: Option<String>,
}

/// An element of a page.
pub(in crate::api::ui::keys) struct Row {
    pub(in crate::api::ui::keys) href: String,
    pub(in crate::api::ui::keys) index: String,
    pub(in crate::api::ui::keys) name: Cell,
    /// Only in a hash.
    pub(in crate::api::ui::keys) value: Option<Cell>,
    pub(in crate::api::ui::keys) score: String,
}

/// The panel.
pub(in crate::api::ui::keys) struct Panel {
    pub(in crate::api::ui::keys) address: Address,
    pub(in crate::api::ui::keys) name: String,
    pub(in crate::api::ui::keys) kind: Kind,
    pub(in crate::api::ui::keys) nouns: Nouns,
    /// `1,204 fields`.
    pub(in crate::api::ui::keys) length: String,
    pub(in crate::api::ui::keys) left: Option<Left>,
    pub(in crate::api::ui::keys) size: String,
    pub(in crate::api::ui::keys) version: String,
    pub(in crate::api::ui::keys) class: &'static str,
    pub(in crate::api::ui::keys) rows: Vec<Row>,
    /// Replaces the rows in a stream.
    pub(in crate::api::ui::keys) stream: Option<StreamRows>,
    /// The part of the collection that the rows are. Empty if they are all of it.
    pub(in crate::api::ui::keys) summary: String,
    /// The titles and addresses of other pages.
    pub(in crate::api::ui::keys) pages: Vec<(&'static str, Option<String>)>,
    /// The open element. It replaces the rows.
    pub(in crate::api::ui::keys) form: Option<Form>,
    pub(in crate::api::ui::keys) life: Life,
    pub(in crate::api::ui::keys) notice: Option<Notice>,
    /// Whether the page asks if the key is to be deleted for good.
    pub(in crate::api::ui::keys) asks: bool,
    pub(in crate::api::ui::keys) may_write: bool,
    pub(in crate::api::ui::keys) commands: Vec<ShellCommand>,
    pub(in crate::api::ui::keys) needs_token: bool,
}

impl Address {
    /// An address that keeps the key and both pages.
    pub(in crate::api::ui::keys) fn link(&self, path: &str, more: &[(&str, &[u8])]) -> String {
        let window = self.window.fields();
        let mut fields = vec![("key", self.key.as_bytes())];
        fields.extend(window.iter().map(|(name, value)| (*name, value.as_bytes())));
        fields.extend(more);
        self.place.link(path, &fields)
    }

    /// The same for an element.
    pub(in crate::api::ui::keys) fn element(&self, path: &str, handle: &Handle) -> String {
        let (name, value) = handle.field();
        self.link(path, &[(name, &value)])
    }

    pub(in crate::api::ui::keys) fn moved(&self, window: Window) -> Address {
        Address { window, ..self.clone() }
    }
}

impl Panel {
    /// The panel with a page of elements.
    pub(in crate::api::ui::keys) fn new(
        context: &Context,
        visit: &Visit,
        address: &Address,
        entry: &CollectionEntry,
    ) -> Panel {
        let (kind, length) = (entry.elements.kind(), ranks(&entry.elements).len());
        let nouns = Nouns::of(kind);
        let page = address.window.page(&entry.elements);
        let address = address.moved(page.window.clone());
        let (at, shown) = (address.window.at, page.elements.len());
        let stream = (kind == Kind::Stream)
            .then(|| StreamRows::new(&Stream::new(entry.elements.clone()), &page.elements));
        let rows = page.elements.iter().zip(at..).filter(|_| kind != Kind::Stream).map(|(pair, at)| {
            let element = Element::new(entry, *pair);
            Row {
                href: address.element("/keys", &Handle::of_row(kind, at, element.name)),
                index: number(at as u64),
                name: Cell::new(element.name),
                value: (kind == Kind::Hash).then(|| Cell::new(element.text())),
                score: element.score(),
            }
        });
        let server = Server::new(context, visit);
        Panel {
            name: line(address.key.as_bytes()),
            kind,
            nouns,
            length: format!(
                "{} {}",
                number(length as u64),
                if length == 1 { nouns.element } else { nouns.elements }
            ),
            left: entry.ttl_ms.map(Left::new),
            size: size(entry.elements.cost()),
            version: number(entry.version.0),
            class: context.class_of(&address.key, kind, entry.ttl_ms.is_some()).name(),
            rows: rows.collect(),
            stream,
            summary: match address.window.is_ranked(kind) {
                false if !address.window.pattern.is_empty() => format!("{shown} matching on this page"),
                _ if shown == length => String::new(),
                true => format!("{} to {}", number(at as u64), number((at + shown - 1) as u64)),
                false => format!("{shown} of {}, in scan order", number(length as u64)),
            },
            pages: pages(&address, kind, page),
            form: None,
            life: Life::new(false),
            notice: None,
            asks: false,
            may_write: context.may_write(visit, Some(address.key.as_bytes())),
            commands: reading(server, &address.key, kind, at..at + ROWS),
            needs_token: server.needs_token,
            address,
        }
    }

    /// Opens the form that the address asks for, if any.
    pub(in crate::api::ui::keys) fn opened(mut self, visit: &Visit, entry: &CollectionEntry) -> Panel {
        if self.stream.is_some() {
            return self;
        }
        if let Some(handle) = Handle::of(&visit.query) {
            let element = handle.find(entry, &self.address.window);
            self.form = element.map(|element| Form::of(self.kind, &handle, element));
            if self.form.is_none() {
                let text = format!("The key has no such {}.", self.nouns.element);
                self.notice = Some(Notice::warning("Not found", text));
            }
        } else if visit.query.bytes("add").is_some() && self.may_write {
            self.form = Some(Form::new(Input { kind: self.kind, ..Input::default() }, Draft::new()));
        }
        self
    }

    /// The address of this panel at `path`, with its open element.
    pub(in crate::api::ui::keys) fn link(&self, path: &str) -> String {
        match self.form.as_ref().and_then(|form| form.handle.as_ref()) {
            Some(handle) => self.address.element(path, handle),
            None => self.address.link(path, &[]),
        }
    }

    /// The address of the rows.
    pub(in crate::api::ui::keys) fn back(&self) -> String {
        self.address.link("/keys", &[])
    }

    /// The address of the form for a new element.
    pub(in crate::api::ui::keys) fn add(&self) -> String {
        self.address.link("/keys", &[("add", b"1")])
    }

    pub(in crate::api::ui::keys) fn is_ranked(&self) -> bool {
        self.address.window.is_ranked(self.kind)
    }

    /// Whether the rows may be only a part of the elements.
    pub(in crate::api::ui::keys) fn is_partial(&self) -> bool {
        !self.pages.is_empty() || !self.address.window.pattern.is_empty()
    }
}

impl Cell {
    fn new(bytes: &[u8]) -> Cell {
        let size = (bytes.len() > SHOWN_BYTES).then(|| size(bytes.len() as u64));
        Cell { text: excerpt(bytes, SHOWN_BYTES), size }
    }
}

/// The links to other pages. A link that leads nowhere keeps its place, so that the others do not move.
fn pages(address: &Address, kind: Kind, page: Page<'_>) -> Vec<(&'static str, Option<String>)> {
    let Page { previous, next, last, .. } = page;
    if previous.is_none() && next.is_none() {
        return Vec::new();
    }
    let first = previous.as_ref().map(|_| Window::matching(&address.window.pattern));
    let mut pages = vec![("First", first), ("Previous", previous), ("Next", next)];
    pages.extend(address.window.is_ranked(kind).then_some(("Last", last)));
    let link = |window| address.moved(window).link("/keys", &[]);
    pages.into_iter().map(|(title, window)| (title, window.map(link))).collect()
}
