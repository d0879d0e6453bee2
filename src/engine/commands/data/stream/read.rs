//! XREAD and XREADGROUP. With BLOCK, the connection repeats them until they return entries.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::draft::{DELIVERY_BYTES, Draft, Member, open};
use super::idle::{self, Taken};
use super::{reply, syntax};
use crate::engine::commands::protocol::{Failure, Output, Protocol, Request, integer};
use crate::engine::commands::spec::{Family, Wait, row};
use crate::engine::store::{Stream, View};
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{Delivery, Demand, StreamId};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("stream", &[
    row("xread", -4, "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]", "5.0.0", "readonly blocking movablekeys stream")
        .summary("Returns the entries after an id, or waits for one").stream_keys(1, "RO access").blocks_if(wait).run(read),
    row("xreadgroup", -7, "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]",
        "5.0.0", "write blocking movablekeys stream")
        .summary("Delivers new entries to a consumer, or its pending ones again").stream_keys(4, "RW access").blocks_if(wait).takes_elements(count).run(read),
]);

struct Options<'a> {
    member: Option<Member<'a>>,
    count: usize,
    /// 0 waits for ever.
    block_ms: Option<u64>,
    /// The idle time from which CLAIM takes over pending entries.
    min_idle_ms: Option<u64>,
    needs_ack: bool,
    /// The positions of the keys. Their ids follow them.
    keys: Range<usize>,
}

/// The id of a stream in a request.
#[derive(Clone, Copy)]
enum Start {
    /// `$`
    Last,
    /// `+`
    Newest,
    /// `>`
    Undelivered,
    After(StreamId),
}

/// The entries of one stream in a reply.
enum Selection {
    Ranks(Range<usize>),
    /// Pending entries, which may be deleted.
    Ids(Vec<StreamId>),
    /// The entries of a read with CLAIM. There is at least one.
    Taken(Vec<Taken>),
}

impl<'a> Options<'a> {
    fn parse(request: &Request<'a>) -> Result<Options<'a>, Failure> {
        let has_group = request.is(0, "XREADGROUP");
        let only_in_group = |option: &str| match has_group {
            true => Ok(()),
            false => Err(Failure::new(format!(
                "ERR The {option} option is only supported by XREADGROUP. You called XREAD instead."
            ))),
        };
        let mut options = Options {
            member: None,
            count: usize::MAX,
            block_ms: None,
            min_idle_ms: None,
            needs_ack: true,
            keys: 0..0,
        };
        let mut args = request.args(1);
        while !args.option("STREAMS", 1) {
            if args.option("BLOCK", 1) {
                options.block_ms = Some(parse_timeout(args.word()?)?);
            } else if args.option("COUNT", 1) {
                let count = args.integer()?;
                options.count = if count > 0 { count as usize } else { usize::MAX };
            } else if args.option("GROUP", 2) {
                only_in_group("GROUP")?;
                options.member = Some(Member { group: args.word()?, consumer: args.word()? });
            } else if args.option("CLAIM", 1) {
                only_in_group("CLAIM")?;
                options.min_idle_ms = Some(parse_idle_time(args.word()?)?);
            } else if args.flag("NOACK") {
                only_in_group("NOACK")?;
                options.needs_ack = false;
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        if args.len() % 2 == 1 {
            let (name, id) = if has_group { ("xreadgroup", '>') } else { ("xread", '$') };
            return Err(Failure::new(format!(
                "ERR Unbalanced '{name}' list of streams: for each stream key an ID or '{id}' must be specified."
            )));
        }
        if has_group && options.member.is_none() {
            return Err(Failure::of("ERR Missing GROUP option for XREADGROUP"));
        }
        Ok(Options { keys: request.len() - args.len()..request.len() - args.len() / 2, ..options })
    }

    /// The id for the key at a position.
    fn start(&self, request: &Request<'_>, at: usize) -> Result<Start, Failure> {
        match (request.word(at + self.keys.len()), self.member.is_some()) {
            (b"$", false) => Ok(Start::Last),
            (b"+", false) => Ok(Start::Newest),
            (b">", true) => Ok(Start::Undelivered),
            (b"$", true) => Err(Failure::of(
                "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this \
                 consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return \
                 an empty result set.",
            )),
            (b">", false) => Err(Failure::of(
                "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
            )),
            (word, has_group) => Ok(match syntax::id(word)? {
                // Redis represents `>` by this id.
                StreamId::MAX if has_group => Start::Undelivered,
                id => Start::After(id),
            }),
        }
    }
}

fn parse_idle_time(word: &[u8]) -> Result<u64, Failure> {
    let millis = integer(word).ok_or(Failure::of("ERR min-idle-time is not an integer or out of range"))?;
    u64::try_from(millis).map_err(|_| Failure::of("ERR min-idle-time must be a positive integer"))
}

fn parse_timeout(word: &[u8]) -> Result<u64, Failure> {
    let millis = integer(word).ok_or(Failure::of("ERR timeout is not an integer or out of range"))?;
    if millis > i64::MAX - MAX_DEADLINE_MS as i64 {
        return Err(Failure::of("ERR timeout is out of range"));
    }
    u64::try_from(millis).map_err(|_| Failure::of("ERR timeout is negative"))
}

/// `None` with CLAIM, which searches the pending entries.
fn count(request: &Request<'_>) -> Option<usize> {
    Options::parse(request).ok().filter(|options| options.min_idle_ms.is_none()).map(|options| options.count)
}

/// `None` without BLOCK, with invalid arguments, and for a read of pending entries, which always has a reply.
fn wait(request: &Request<'_>) -> Option<Wait> {
    let options = Options::parse(request).ok()?;
    let timeout = Some(Duration::from_millis(options.block_ms?)).filter(|timeout| !timeout.is_zero());
    let group = options.member.map(|member| Arc::<[u8]>::from(member.group));
    let poll_interval = options.min_idle_ms.map(idle::poll_interval);
    let mut wait = Wait { timeout, poll_interval, demands: Vec::new(), unresolved: Vec::new() };
    for at in options.keys.clone() {
        // An empty or overlong key never gets an entry.
        let Ok(key) = request.key(at) else { continue };
        let demand = match (options.start(request, at).ok()?, &group) {
            (Start::Undelivered, Some(group)) => Demand::Undelivered(Arc::clone(group)),
            (Start::After(id), None) => Demand::After(id),
            (Start::Newest, None) => Demand::After(StreamId::MIN),
            (Start::Last, None) => {
                wait.unresolved.push((wait.demands.len(), at + options.keys.len()));
                Demand::After(StreamId::MAX)
            }
            _ => return None,
        };
        wait.demands.push((key, demand));
    }
    Some(wait)
}

fn read(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let options = Options::parse(request)?;
    let mut starts = Vec::with_capacity(options.keys.len());
    for at in options.keys.clone() {
        let stream = open(request, at, view)?;
        if let Some(Member { group, consumer }) = options.member {
            reply::visit(view, group.len() + consumer.len())?;
            let missing =
                || syntax::no_key_or_group(request.word(at), group, " in XREADGROUP with GROUP option");
            stream.group(group).ok_or_else(missing)?;
        }
        starts.push((at, options.start(request, at)?));
    }
    let (mut found, mut free_bytes) = (Vec::<(usize, Stream, Selection)>::new(), DELIVERY_BYTES);
    for (at, start) in starts {
        let mut draft = Draft::open(request, at, view)?;
        let selection = match (start, options.member) {
            (Start::After(id), Some(member)) => {
                redeliver(&mut draft, member, (id, options.count), &mut free_bytes)?
            }
            (_, Some(member)) => deliver(&mut draft, member, &options, &mut free_bytes)?,
            (Start::After(id), None) => Selection::Ranks(draft.stream.after(id)),
            (Start::Newest, None) => {
                let all = draft.stream.all();
                Selection::Ranks(all.end.saturating_sub(1).max(all.start)..all.end)
            }
            (_, None) => continue,
        };
        if !matches!(&selection, Selection::Ranks(ranks) if ranks.is_empty()) {
            found.push((at, draft.stream.clone(), selection));
        }
        draft.commit()?;
    }
    match output.protocol {
        _ if found.is_empty() => output.null_array(),
        Protocol::Two => output.array(found.len()),
        Protocol::Three => output.map(found.len()),
    }
    for (at, stream, selection) in found {
        if output.protocol == Protocol::Two {
            output.array(2);
        }
        output.bulk(request.word(at));
        match selection {
            Selection::Ranks(ranks) => {
                reply::entries(stream.entries(ranks).take(options.count), view, output)?
            }
            Selection::Taken(taken) => idle::write(&taken, &stream, view, output)?,
            Selection::Ids(ids) => {
                reply::entries(ids.iter().map(|id| (*id, stream.entry(*id))), view, output)?
            }
        }
    }
    Ok(())
}

/// Gives a consumer the next entries of its group: at least one if there is any, and more while `free_bytes` last.
fn deliver(
    draft: &mut Draft<'_, '_>,
    member: Member<'_>,
    options: &Options<'_>,
    free_bytes: &mut usize,
) -> Result<Selection, Failure> {
    let (stream, at) = (draft.stream.clone(), draft.view.now());
    let mut group = stream.group(member.group).ok_or(Failure::INTERNAL)?;
    let (undelivered, outline) = (stream.after(group.last_id), stream.outline());
    let claimed =
        options.min_idle_ms.map(|millis| idle::claim(draft, member, millis, options.count, free_bytes));
    let mut taken = claimed.transpose()?.unwrap_or_default();
    let mut delivered = undelivered.start..undelivered.start;
    for (id, fields) in stream.entries(undelivered).take(options.count - taken.len()) {
        if !member.take_bytes(free_bytes, fields.0.len()) && delivered.len() + taken.len() > 0 {
            break;
        }
        if options.needs_ack {
            draft.assign(member, id, Delivery { at, count: 1 })?;
        }
        group = outline.advance(group, id);
        delivered.end += 1;
    }
    draft.set_group(member.group, group);
    draft.note_attempt(member, options.needs_ack && !delivered.is_empty() || !taken.is_empty());
    if options.min_idle_ms.is_some() {
        taken.extend(stream.entries(delivered.clone()).map(|(id, _)| Taken::new(id)));
    }
    Ok(if taken.is_empty() { Selection::Ranks(delivered) } else { Selection::Taken(taken) })
}

/// Gives a consumer its pending entries after an id again: at least one, and more while `free_bytes` last.
fn redeliver(
    draft: &mut Draft<'_, '_>,
    member: Member<'_>,
    (after, count): (StreamId, usize),
    free_bytes: &mut usize,
) -> Result<Selection, Failure> {
    let (stream, at, mut ids) = (draft.stream.clone(), draft.view.now(), Vec::new());
    for (id, delivery, owner) in
        stream.pending(member.group, Some(member.consumer), after.successors()).take(count)
    {
        let fields = stream.entry(id);
        if !member.take_bytes(free_bytes, fields.map_or(0, |fields| fields.0.len())) && !ids.is_empty() {
            break;
        }
        reply::visit(draft.view, owner.len())?;
        if fields.is_some() {
            draft.assign(member, id, Delivery { at, count: delivery.count.saturating_add(1) })?;
        }
        ids.push(id);
    }
    draft.note_attempt(member, false);
    Ok(Selection::Ids(ids))
}
