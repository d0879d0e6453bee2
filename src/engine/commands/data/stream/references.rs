//! The references of consumer groups to entries, and the commands that remove entries with regard to them.
//!
//! A group references an entry while the entry is pending, or until the group has read it.

use std::collections::BTreeSet;

use super::draft::Draft;
use super::{reply, syntax};
use crate::engine::commands::protocol::{Args, Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Stream, View};
use crate::model::{Section, StreamHeader, StreamId};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("stream", &[
    row("xackdel", -6, "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]", "8.2.0", "write fast stream removes_by_rank")
        .summary("Acknowledges pending entries of a group, and removes them").removes("xdel").key(1, "RW update delete").run(xackdel),
    row("xdelex", -5, "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]", "8.2.0", "write fast stream removes_by_rank")
        .summary("Removes entries by id, with regard to consumer groups").removes("xdel").key(1, "RW delete").run(xdelex),
]);

/// The replies for one id.
const ABSENT: i64 = -1;
const REMOVED: i64 = 1;
const REFERENCED: i64 = 2;

/// The policy for the references to an entry that is removed.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum References {
    /// KEEPREF: the entry stays pending.
    #[default]
    Keep,
    /// DELREF: the entry stops being pending in all groups.
    Delete,
    /// ACKED: an entry with references stays.
    Respect,
}

impl References {
    /// Reads the next option, if it is one of these.
    pub(super) fn read(args: &mut Args<'_>) -> Option<References> {
        let options =
            [("KEEPREF", References::Keep), ("DELREF", References::Delete), ("ACKED", References::Respect)];
        options.into_iter().find(|(name, _)| args.flag(name)).map(|(_, references)| references)
    }

    /// Prepares the removal of an entry, and returns whether it may be removed. `stream` is that of the draft.
    pub(super) fn settle(
        self,
        id: StreamId,
        stream: &Stream,
        draft: &mut Draft<'_, '_>,
    ) -> Result<bool, Failure> {
        if self == References::Keep {
            return Ok(true);
        }
        for (name, group) in stream.groups() {
            reply::visit(draft.view, name.len())?;
            if self == References::Delete {
                draft.release(name, id)?;
            } else if group.last_id < id || draft.delivery(name, id).is_some() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Reads the options from a position on. Returns the words of the ids.
fn parse<'a>(request: &Request<'a>, from: usize) -> Result<(References, Vec<&'a [u8]>), Failure> {
    let (mut args, mut references, mut ids) = (request.args(from), None, Vec::new());
    while !args.is_empty() {
        if args.option("IDS", 1) {
            let count = integer(args.word()?).filter(|count| *count > 0);
            let count = count.ok_or(Failure::of("ERR Number of IDs must be a positive integer"))? as usize;
            if count > args.len() {
                return Err(Failure::of("ERR The `numids` parameter must match the number of arguments"));
            }
            ids = (0..count).map(|_| args.word()).collect::<Result<_, _>>()?;
        } else if references.replace(References::read(&mut args).ok_or(Failure::SYNTAX)?).is_some() {
            return Err(Failure::SYNTAX);
        }
    }
    Ok((references.unwrap_or_default(), ids))
}

/// With a group, only its pending entries are acknowledged and removed.
fn remove(
    group: Option<&[u8]>,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut draft = Draft::open(request, 1, view)?;
    let (references, words) = parse(request, 2 + usize::from(group.is_some()))?;
    let stream = draft.stream.clone();
    output.array(words.len());
    if !stream.exists() || group.is_some_and(|group| stream.group(group).is_none()) {
        words.iter().for_each(|_| output.integer(ABSENT));
        return Ok(());
    }
    let mut removed = BTreeSet::new();
    for word in words {
        let id = syntax::id(word)?;
        let is_acknowledged = group.map(|group| draft.release(group, id)).transpose()?;
        output.integer(if is_acknowledged == Some(false) {
            ABSENT
        } else if !references.settle(id, &stream, &mut draft)? {
            REFERENCED
        } else if stream.entry(id).is_some() && removed.insert(id) || group.is_some() {
            REMOVED
        } else {
            ABSENT
        });
    }
    if let Some(greatest) = removed.last() {
        let header = stream.header();
        draft.set_header(StreamHeader { max_deleted_id: header.max_deleted_id.max(*greatest), ..header });
    }
    // An edit copies the nodes that a clone shares.
    drop(stream);
    removed.into_iter().for_each(|id| draft.remove_named(&Section::entries().with_id(id)));
    draft.commit()
}

fn xackdel(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    remove(Some(request.word(2)), request, view, output)
}

fn xdelex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    remove(None, request, view, output)
}
