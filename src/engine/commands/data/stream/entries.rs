//! Commands that add, list and remove the entries of a stream.

use super::draft::{Draft, open};
use super::trim::Trim;
use super::{reply, syntax};
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::View;
use crate::model::{Section, StreamHeader, StreamId, Timestamp, encode_element};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("stream", &[
    row("xadd", -5, "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]",
        "5.0.0", "write denyoom fast stream random reverses_events")
        .summary("Appends an entry to a stream").adds("xadd").removes("xtrim").key(1, "RW update").run(xadd),
    row("xdel", -3, "key id [id ...]", "5.0.0", "write fast stream")
        .summary("Removes entries by id").removes("xdel").key(1, "RW delete").run(xdel),
    row("xlen", 2, "key", "5.0.0", "readonly fast stream")
        .summary("Returns the number of entries").key(1, "RO").run(xlen),
    row("xrange", -4, "key first last [COUNT count]", "5.0.0", "readonly stream")
        .summary("Returns the entries in a range of ids").key(1, "RO access").run(xrange),
    row("xrevrange", -4, "key last first [COUNT count]", "5.0.0", "readonly stream")
        .summary("Returns the entries in a range of ids, newest first").key(1, "RO access").run(xrevrange),
    row("xsetid", -3, "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]", "5.0.0", "write denyoom fast stream")
        .summary("Sets the last id and the counters of a stream").adds("xsetid").key(1, "RW update").run(xsetid),
    row("xtrim", -4, "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]", "5.0.0", "write stream random")
        .summary("Removes the oldest entries").removes("xtrim").key(1, "RW delete").run(xtrim),
]);

/// The id that XADD asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NewId {
    /// `*`
    Automatic,
    /// `millis-*`
    Within(u64),
    Exact(StreamId),
}

impl NewId {
    fn parse(word: &[u8]) -> Result<NewId, Failure> {
        Ok(match word.strip_suffix(b"-*") {
            _ if word == b"*" => NewId::Automatic,
            Some(millis) if !millis.contains(&b'-') => NewId::Within(syntax::id(millis)?.millis()),
            _ => NewId::Exact(syntax::id(word)?),
        })
    }

    /// The id, which is greater than `last` even if the clock is behind that.
    fn after(self, last: StreamId, now: Timestamp) -> Result<StreamId, Failure> {
        let exhausted = "ERR The stream has exhausted the last possible ID, unable to add more items";
        let next = last.next().ok_or(Failure::of(exhausted))?;
        let id = match self {
            NewId::Automatic => Some(next.max(StreamId::new(now.0, 0))),
            NewId::Within(millis) => {
                Some(next.max(StreamId::new(millis, 0))).filter(|id| id.millis() == millis)
            }
            NewId::Exact(id) => Some(id).filter(|id| *id > last),
        };
        id.ok_or(Failure::of(
            "ERR The ID specified in XADD is equal or smaller than the target stream top item",
        ))
    }
}

fn xadd(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (mut args, mut trim, mut may_create) = (request.args(2), Trim::default(), true);
    loop {
        if args.flag("NOMKSTREAM") {
            may_create = false;
        } else if !trim.read(&mut args)? {
            break;
        }
    }
    let new_id = args.word().ok().map(NewId::parse).transpose()?;
    trim.check(false)?;
    let new_id = new_id
        .filter(|_| !args.is_empty() && args.len().is_multiple_of(2))
        .ok_or_else(|| Failure::arity("xadd"))?;
    if new_id == NewId::Exact(StreamId::MIN) {
        return Err(Failure::of("ERR The ID specified in XADD must be greater than 0-0"));
    }
    let mut draft = Draft::open(request, 1, view)?;
    if !may_create && !draft.stream.exists() {
        output.null();
        return Ok(());
    }
    let header = draft.stream.header();
    let id = new_id.after(header.last_id, draft.view.wall_time())?;
    let mut fields = Vec::new();
    while let (Ok(field), Ok(value)) = (args.word(), args.word()) {
        encode_element(&mut fields, &[field], value);
    }
    if fields.len() as u64 > draft.view.max_value_bytes() {
        return Err(Failure::TOO_LONG);
    }
    draft.set_header(StreamHeader {
        last_id: id,
        entries_added: header.entries_added.saturating_add(1),
        ..header
    });
    if !trim.apply(&mut draft, Some(id))?.has_new {
        draft.set_entry(id, Some(fields));
    }
    reply::id(id, output);
    draft.commit()
}

fn xtrim(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (mut args, mut trim) = (request.args(2), Trim::default());
    while trim.read(&mut args)? {}
    args.finish()?;
    trim.check(true)?;
    let mut draft = Draft::open(request, 1, view)?;
    output.count(trim.apply(&mut draft, None)?.count);
    draft.commit()
}

fn xdel(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut draft = Draft::open(request, 1, view)?;
    let mut ids = if draft.stream.exists() { syntax::ids(request, 2)? } else { Vec::new() };
    ids.retain(|id| draft.stream.entry(*id).is_some());
    ids.sort_unstable();
    ids.dedup();
    output.count(ids.len());
    if let Some(greatest) = ids.last() {
        let header = draft.stream.header();
        draft.set_header(StreamHeader { max_deleted_id: header.max_deleted_id.max(*greatest), ..header });
    }
    ids.into_iter().for_each(|id| draft.set_entry(id, None));
    draft.commit()
}

fn xlen(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.count(open(request, 1, view)?.all().len());
    Ok(())
}

fn range(
    is_reverse: bool,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (first, last) = if is_reverse { (3, 2) } else { (2, 3) };
    let ids = syntax::interval(request.word(first), request.word(last))?;
    let (mut args, mut count) = (request.args(4), usize::MAX);
    while args.option("COUNT", 1) {
        count = args.integer()?.max(0) as usize;
    }
    args.finish()?;
    let stream = open(request, 1, view)?;
    if count == 0 && stream.exists() {
        output.null_array();
        return Ok(());
    }
    let ranks = stream.ranks(&Section::entries(), ids);
    let count = count.min(ranks.len());
    let ranks = if is_reverse { ranks.end - count..ranks.end } else { ranks.start..ranks.start + count };
    reply::slice(stream.slice(ranks, is_reverse), output);
    Ok(())
}

fn xrange(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    range(false, request, view, output)
}

fn xrevrange(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    range(true, request, view, output)
}

fn xsetid(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let too_small = |subject: &str, bound: &str| {
        Err(Failure::new(format!("ERR The {subject} specified in XSETID is smaller than {bound}")))
    };
    let last_id = syntax::id(request.word(2))?;
    let (mut args, mut added, mut deleted) = (request.args(3), None, StreamId::MIN);
    while !args.is_empty() {
        if args.option("ENTRIESADDED", 1) {
            let count = Some(args.integer()?).filter(|count| *count >= 0);
            added = Some(count.ok_or(Failure::of("ERR entries_added must be positive"))?);
        } else if args.option("MAXDELETEDID", 1) {
            deleted = syntax::id(args.word()?)?;
            if last_id < deleted {
                return too_small("ID", "the provided max_deleted_entry_id");
            }
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    let mut draft = Draft::open(request, 1, view)?;
    let (header, all) = (draft.stream.header(), draft.stream.all());
    if !draft.stream.exists() {
        return Err(Failure::NO_SUCH_KEY);
    } else if last_id < header.max_deleted_id {
        return too_small("ID", "current max_deleted_entry_id");
    } else if !draft.stream.after(last_id).is_empty() {
        return too_small("ID", "the target stream top item");
    } else if added.is_some_and(|added| added < all.len() as i64) {
        return too_small("entries_added", "the target stream length");
    }
    let max_deleted_id = if deleted == StreamId::MIN { header.max_deleted_id } else { deleted };
    draft.set_header(StreamHeader {
        last_id,
        max_deleted_id,
        entries_added: added.unwrap_or(header.entries_added),
    });
    output.simple("OK");
    draft.commit()
}
