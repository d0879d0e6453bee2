//! XGROUP: creates and removes consumer groups and their consumers.

use super::draft::{Draft, Member};
use super::{reply, syntax};
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Control, Family, row};
use crate::engine::store::View;
use crate::model::{Group, Section, StreamId};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("stream", &[
    row("xgroup", -2, "", "5.0.0", "").summary("Manages consumer groups").control(Control::Container),
    row("xgroup|create", -5, "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]", "5.0.0", "write denyoom stream")
        .summary("Creates a consumer group that starts after an id").adds("xgroup-create").key(2, "RW insert").run(create),
    row("xgroup|createconsumer", 5, "key group consumer", "6.2.0", "write denyoom stream")
        .summary("Adds a consumer to a group").adds("xgroup-createconsumer").key(2, "RW insert").run(create_consumer),
    row("xgroup|delconsumer", 5, "key group consumer", "5.0.0", "write stream")
        .summary("Removes a consumer and its pending entries from a group").removes("xgroup-delconsumer").key(2, "RW delete").run(delete_consumer),
    row("xgroup|destroy", 4, "key group", "5.0.0", "write stream")
        .summary("Removes a consumer group").removes("xgroup-destroy").key(2, "RW delete").run(destroy),
    row("xgroup|help", 2, "", "5.0.0", "loading stale stream").summary("Lists the subcommands").control(Control::Help),
    row("xgroup|setid", -5, "key group <id | $> [ENTRIESREAD entries-read]", "5.0.0", "write stream")
        .summary("Sets the last delivered id of a group").adds("xgroup-setid").key(2, "RW update").run(set_id),
]);

const NO_STREAM: Failure = Failure::of(
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option \
     to create an empty stream automatically.",
);

/// The options of CREATE and SETID.
#[derive(Default)]
struct Options {
    may_create: bool,
    entries_read: Option<i64>,
}

impl Options {
    fn parse(request: &Request<'_>) -> Result<Options, Failure> {
        let (mut args, mut options) = (request.args(5), Options::default());
        while !args.is_empty() {
            if request.is(1, "CREATE") && args.flag("MKSTREAM") {
                options.may_create = true;
            } else if args.option("ENTRIESREAD", 1) {
                options.entries_read = match args.integer()? {
                    ..-1 => return Err(Failure::of("ERR value for ENTRIESREAD must be positive or -1")),
                    -1 => None,
                    count => Some(count),
                };
            } else {
                return Err(Failure::usage(request));
            }
        }
        Ok(options)
    }
}

/// Opens the stream, which must exist.
fn open_stream<'a, 'v>(request: &Request<'_>, view: &'a mut View<'v>) -> Result<Draft<'a, 'v>, Failure> {
    Some(Draft::open(request, 2, view)?).filter(|draft| draft.stream.exists()).ok_or(NO_STREAM)
}

/// Opens the stream, which must have the group.
fn open_group<'a, 'v>(request: &Request<'_>, view: &'a mut View<'v>) -> Result<Draft<'a, 'v>, Failure> {
    let draft = open_stream(request, view)?;
    draft.stream.group(request.word(3)).ok_or_else(|| syntax::no_group(request))?;
    Ok(draft)
}

/// A group cannot have read more entries than were ever added.
fn set_position(draft: &mut Draft<'_, '_>, group: &[u8], last_id: StreamId, entries_read: Option<i64>) {
    let entries_read = entries_read.map(|read| read.min(draft.stream.header().entries_added));
    draft.set_group(group, Group { last_id, entries_read });
}

fn create(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let Options { may_create, entries_read } = Options::parse(request)?;
    let mut draft = if may_create { Draft::open(request, 2, view) } else { open_stream(request, view) }?;
    if request.len() > 8 {
        return Err(Failure::usage(request));
    }
    let header = draft.stream.header();
    let last_id = if request.is(4, "$") { header.last_id } else { syntax::id(request.word(4))? };
    if draft.stream.group(request.word(3)).is_some() {
        return Err(Failure::of("BUSYGROUP Consumer Group name already exists"));
    }
    draft.set_header(header);
    set_position(&mut draft, request.word(3), last_id, entries_read);
    output.simple("OK");
    draft.commit()
}

fn set_id(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let entries_read = Options::parse(request)?.entries_read;
    let mut draft = open_group(request, view)?;
    let last_id = match request.word(4) {
        _ if request.len() > 7 => return Err(Failure::usage(request)),
        b"$" => draft.stream.header().last_id,
        word => syntax::bound(word, 0)?,
    };
    set_position(&mut draft, request.word(3), last_id, entries_read);
    output.simple("OK");
    draft.commit()
}

fn destroy(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (mut draft, group) = (open_stream(request, view)?, request.word(3));
    let exists = draft.stream.group(group).is_some();
    if exists {
        draft.remove_named(&Section::groups().with_name(group));
        for section in [Section::consumers(group), Section::pending(group), Section::owners(group)] {
            draft.remove_ranks(draft.stream.section(&section));
        }
    }
    output.count(usize::from(exists));
    draft.commit()
}

fn create_consumer(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (mut draft, group, consumer) = (open_group(request, view)?, request.word(3), request.word(4));
    let is_new = draft.stream.consumer(group, consumer).is_none();
    if is_new {
        draft.note_attempt(Member { group, consumer }, false);
    }
    output.count(usize::from(is_new));
    draft.commit()
}

fn delete_consumer(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (mut draft, group, consumer) = (open_group(request, view)?, request.word(3), request.word(4));
    let (stream, pending) = (draft.stream.clone(), Section::pending(group));
    if stream.consumer(group, consumer).is_some() {
        draft.remove_named(&Section::consumers(group).with_name(consumer));
    }
    for (id, ..) in stream.pending(group, Some(consumer), StreamId::ALL) {
        reply::visit(draft.view, group.len())?;
        draft.remove_named(&pending.with_id(id));
    }
    let owned = stream.section(&Section::owned(group, consumer));
    output.count(owned.len());
    draft.remove_ranks(owned);
    draft.commit()
}
