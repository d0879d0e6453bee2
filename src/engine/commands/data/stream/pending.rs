//! Lists and acknowledges the entries that a group has delivered.

use std::ops::RangeInclusive;

use super::draft::{Draft, open};
use super::{reply, syntax};
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Stream, View};
use crate::model::{Section, StreamId};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("stream", &[
    row("xack", -4, "key group id [id ...]", "5.0.0", "write fast stream")
        .summary("Acknowledges pending entries of a group").key(1, "RW update").run(xack),
    row("xpending", -3, "key group [[IDLE min-idle-time] first last count [consumer]]", "5.0.0", "readonly stream random")
        .summary("Summarizes or lists the pending entries of a group").key(1, "RO access").run(xpending),
]);

/// The pending entries that XPENDING lists.
struct Filter<'a> {
    min_idle_ms: u64,
    ids: RangeInclusive<StreamId>,
    count: usize,
    consumer: Option<&'a [u8]>,
}

impl<'a> Filter<'a> {
    fn parse(request: &Request<'a>) -> Result<Filter<'a>, Failure> {
        if !(6..=9).contains(&request.len()) {
            return Err(Failure::SYNTAX);
        }
        let mut args = request.args(3);
        let min_idle_ms = if args.flag("IDLE") { args.integer()?.max(0) as u64 } else { 0 };
        let (first, last, count) = (args.word()?, args.word()?, args.integer()?.max(0) as usize);
        Ok(Filter { min_idle_ms, ids: syntax::interval(first, last)?, count, consumer: args.word().ok() })
    }
}

fn xack(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (mut draft, group, mut count) = (Draft::open(request, 1, view)?, request.word(2), 0);
    if draft.stream.group(group).is_some() {
        for id in syntax::ids(request, 3)? {
            count += usize::from(draft.release(group, id)?);
        }
    }
    output.count(count);
    draft.commit()
}

fn xpending(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let filter = (request.len() > 3).then(|| Filter::parse(request)).transpose()?;
    let (stream, group) = (open(request, 1, view)?, request.word(2));
    stream.group(group).ok_or_else(|| syntax::no_key_or_group(request.word(1), group, ""))?;
    let Some(filter) = filter else { return summarize(&stream, group, view, output) };
    let mut listed = Vec::new();
    for (id, delivery, owner) in stream.pending(group, filter.consumer, filter.ids) {
        if listed.len() == filter.count {
            break;
        }
        reply::visit(view, group.len() + owner.len())?;
        let idle_ms = view.now().millis_since(delivery.at);
        if delivery.is_released(owner) {
            listed.push((id, owner, -1, delivery.count));
        } else if idle_ms >= filter.min_idle_ms {
            listed.push((id, owner, idle_ms as i64, delivery.count));
        }
    }
    output.array(listed.len());
    for (id, owner, idle_ms, deliveries) in listed {
        output.array(4);
        reply::id(id, output);
        output.bulk(owner);
        output.integer(idle_ms);
        output.integer(deliveries);
    }
    Ok(())
}

/// `[count, first id, last id, [[consumer, count], ...]]`
fn summarize(stream: &Stream, group: &[u8], view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.array(4);
    output.count(stream.section(&Section::pending(group)).len());
    let Some(span) = stream.pending_span(group) else {
        output.null();
        output.null();
        output.null_array();
        return Ok(());
    };
    span.into_iter().for_each(|id| reply::id(id, output));
    let mut owners = Vec::new();
    for (name, _) in stream.listed_consumers(group) {
        reply::visit(view, group.len() + name.len())?;
        let count = stream.section(&Section::owned(group, name)).len();
        owners.extend((count > 0).then_some((name, count)));
    }
    output.array(owners.len());
    for (name, count) in owners {
        output.array(2);
        output.bulk(name);
        output.bulk(count.to_string().as_bytes());
    }
    Ok(())
}
