//! XINFO: describes a stream, its groups and their consumers.

use super::draft::open;
use super::trim::STEP_ENTRIES;
use super::{reply, syntax};
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Control, Family, row};
use crate::engine::store::{Stream, View};
use crate::model::{Group, Section, StreamId, Timestamp};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("stream", &[
    row("xinfo", -2, "", "5.0.0", "").summary("Inspects streams").control(Control::Container),
    row("xinfo|consumers", 4, "key group", "5.0.0", "readonly stream random")
        .summary("Lists the consumers of a group").key(2, "RO access").run(consumers),
    row("xinfo|groups", 3, "key", "5.0.0", "readonly stream")
        .summary("Lists the consumer groups of a stream").key(2, "RO access").run(groups),
    row("xinfo|help", 2, "", "5.0.0", "loading stale stream").summary("Lists the subcommands").control(Control::Help),
    row("xinfo|stream", -3, "key [FULL [COUNT count]]", "5.0.0", "readonly stream")
        .summary("Describes a stream").key(2, "RO access").run(stream),
]);

/// The length of the lists of FULL without COUNT.
const DEFAULT_COUNT: usize = 10;

/// Writes the fields of a reply about one stream.
struct Report<'a, 'v> {
    view: &'a mut View<'v>,
    output: &'a mut Output,
}

impl Report<'_, '_> {
    fn label(&mut self, name: &str) -> &mut Output {
        self.output.bulk(name.as_bytes());
        self.output
    }

    fn id(&mut self, name: &str, id: StreamId) {
        reply::id(id, self.label(name));
    }

    fn time(&mut self, at: Timestamp) {
        self.output.integer(self.view.clock_offset.to_wall(at).0 as i64);
    }

    /// Begins the map of a group or a consumer, with `pairs` more fields after its name.
    fn begin(&mut self, name: &[u8], pairs: usize) -> Result<(), Failure> {
        // A field takes about as long as the visit of an element.
        (0..pairs).try_for_each(|_| reply::visit(self.view, 0))?;
        reply::visit(self.view, name.len())?;
        self.output.map(1 + pairs);
        self.label("name").bulk(name);
        Ok(())
    }

    fn progress(&mut self, stream: &Stream, group: Group) {
        self.id("last-delivered-id", group.last_id);
        for (name, count) in [("entries-read", group.entries_read), ("lag", stream.outline().lag(group))] {
            match count {
                Some(count) => self.label(name).integer(count),
                None => self.label(name).null(),
            }
        }
    }

    /// The seven fields that both forms of XINFO STREAM begin with.
    fn overview(&mut self, stream: &Stream) {
        let (header, length) = (stream.header(), stream.all().len());
        self.label("length").count(length);
        // Clients expect these two. They are estimates of the figures of Redis.
        self.label("radix-tree-keys").count(length.div_ceil(STEP_ENTRIES));
        self.label("radix-tree-nodes").count(length.div_ceil(STEP_ENTRIES) + 1);
        self.id("last-generated-id", header.last_id);
        self.id("max-deleted-entry-id", header.max_deleted_id);
        self.label("entries-added").integer(header.entries_added);
        self.id("recorded-first-entry-id", stream.first_id());
    }

    fn short(&mut self, stream: &Stream) -> Result<(), Failure> {
        self.output.map(10);
        self.overview(stream);
        self.label("groups").count(stream.groups().len());
        let (first, last) = (stream.entries(stream.all()).next(), stream.entries_rev(stream.all()).next());
        for (name, entry) in [("first-entry", first), ("last-entry", last)] {
            self.label(name);
            match entry {
                Some((id, fields)) => reply::entry((id, Some(fields)), self.view, self.output)?,
                None => self.output.null(),
            }
        }
        Ok(())
    }

    fn full(&mut self, stream: &Stream, count: usize) -> Result<(), Failure> {
        self.output.map(9);
        self.overview(stream);
        self.label("entries");
        reply::entries(stream.entries(stream.all()).take(count), self.view, self.output)?;
        self.label("groups").array(stream.groups().len());
        for (group, state) in stream.groups() {
            self.begin(group, 6)?;
            self.progress(stream, state);
            self.pending(stream, (group, None), count)?;
            self.label("consumers").array(stream.listed_consumers(group).len());
            for (name, consumer) in stream.listed_consumers(group) {
                self.begin(name, 4)?;
                self.label("seen-time");
                self.time(consumer.seen_at);
                self.label("active-time");
                match consumer.active_at {
                    Some(at) => self.time(at),
                    None => self.output.integer(-1),
                }
                self.pending(stream, (group, Some(name)), count)?;
            }
        }
        Ok(())
    }

    /// The number of pending entries of a group or of a consumer, and the first `count` of them.
    fn pending(
        &mut self,
        stream: &Stream,
        (group, consumer): (&[u8], Option<&[u8]>),
        count: usize,
    ) -> Result<(), Failure> {
        reply::visit(self.view, group.len())?;
        let pending = stream.pending(group, consumer, StreamId::ALL);
        self.label("pel-count").count(pending.len());
        self.label("pending").array(pending.len().min(count));
        for (id, delivery, owner) in pending.take(count) {
            reply::visit(self.view, group.len() + owner.len())?;
            self.output.array(3 + usize::from(consumer.is_none()));
            reply::id(id, self.output);
            if consumer.is_none() {
                self.output.bulk(owner);
            }
            self.time(delivery.at);
            self.output.integer(delivery.count);
        }
        Ok(())
    }
}

fn existing(request: &Request<'_>, view: &mut View<'_>) -> Result<Stream, Failure> {
    Some(open(request, 2, view)?).filter(Stream::exists).ok_or(Failure::NO_SUCH_KEY)
}

fn stream(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let stream = existing(request, view)?;
    let mut report = Report { view, output };
    let count = match request.len() {
        3 => return report.short(&stream),
        4 if request.is(3, "FULL") => DEFAULT_COUNT,
        6 if request.is(3, "FULL") && request.is(4, "COUNT") => match request.integer(5)? {
            ..0 => DEFAULT_COUNT,
            0 => usize::MAX,
            count => count as usize,
        },
        _ => return Err(Failure::usage(request)),
    };
    report.full(&stream, count)
}

fn groups(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let stream = existing(request, view)?;
    output.array(stream.groups().len());
    let mut report = Report { view, output };
    for (name, group) in stream.groups() {
        report.begin(name, 5)?;
        report.label("consumers").count(stream.listed_consumers(name).len());
        report.label("pending").count(stream.section(&Section::pending(name)).len());
        report.progress(&stream, group);
    }
    Ok(())
}

fn consumers(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (stream, group, now) = (existing(request, view)?, request.word(3), view.now());
    stream.group(group).ok_or_else(|| syntax::no_group(request))?;
    output.array(stream.listed_consumers(group).len());
    let mut report = Report { view, output };
    for (name, consumer) in stream.listed_consumers(group) {
        reply::visit(report.view, group.len())?;
        report.begin(name, 3)?;
        report.label("pending").count(stream.section(&Section::owned(group, name)).len());
        report.label("idle").integer(now.millis_since(consumer.seen_at) as i64);
        report.label("inactive").integer(consumer.active_at.map_or(-1, |at| now.millis_since(at) as i64));
    }
    Ok(())
}
