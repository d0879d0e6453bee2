//! Commands that give pending entries to another consumer, or to none. A pending entry that was deleted is dropped
//! instead of claimed.

use super::draft::{DELIVERY_BYTES, Draft, Member};
use super::{reply, syntax};
use crate::engine::commands::protocol::{Args, Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::View;
use crate::model::{Delivery, Group, StreamId, Timestamp};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("stream", &[
    row("xautoclaim", -6, "key group consumer min-idle-time first [COUNT count] [JUSTID]", "6.2.0", "write fast stream unbounded random")
        .summary("Scans the pending entries, and gives idle ones to a consumer").key(1, "RW delete").run(xautoclaim),
    row("xclaim", -6, "key group consumer min-idle-time id [id ...] [IDLE milliseconds] [TIME unix-time-milliseconds] \
        [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID last-id]", "5.0.0", "write fast stream random")
        .summary("Gives pending entries to a consumer, if they are idle").key(1, "RW update").run(xclaim),
    row("xnack", -7, "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]", "8.8.0", "write fast stream")
        .summary("Releases pending entries, so that any consumer can claim them at once").key(1, "RW update").run(xnack),
]);

/// XAUTOCLAIM claims this many entries without COUNT, and visits this many for each that it may claim.
const DEFAULT_COUNT: usize = 100;
const VISITS_PER_CLAIM: usize = 10;

/// The greatest COUNT that Redis accepts.
const MAX_COUNT: i64 = i64::MAX / 16;

/// The options of a claim, and its results so far.
struct Claim<'a> {
    member: Member<'a>,
    min_idle_ms: u64,
    delivered_at: Timestamp,
    /// Replaces the number of deliveries.
    deliveries: Option<i64>,
    /// Whether an entry that is not pending becomes so.
    is_forced: bool,
    /// Whether the reply has only ids. Such a claim counts as no delivery.
    has_only_ids: bool,
    /// The change of the deliveries in XNACK, and in the internal option RELEASE with which `kvorum import` replays it.
    release: Option<i64>,
    claimed: Vec<StreamId>,
    dropped: Vec<StreamId>,
}

impl<'a> Claim<'a> {
    fn new(request: &Request<'a>, command: &str, now: Timestamp) -> Result<Claim<'a>, Failure> {
        let invalid = || Failure::new(format!("ERR Invalid min-idle-time argument for {command}"));
        let min_idle_ms = integer(request.word(4)).ok_or_else(invalid)?.max(0) as u64;
        let member = Member { group: request.word(2), consumer: request.word(3) };
        Ok(Claim { min_idle_ms, ..Claim::by(member, now) })
    }

    fn by(member: Member<'a>, delivered_at: Timestamp) -> Claim<'a> {
        Claim {
            member,
            min_idle_ms: 0,
            delivered_at,
            deliveries: None,
            is_forced: false,
            has_only_ids: false,
            release: None,
            claimed: Vec::new(),
            dropped: Vec::new(),
        }
    }

    /// Reads the mode and the options of XNACK. Returns its ids.
    fn read_release(&mut self, mut args: Args<'_>) -> Result<Vec<StreamId>, Failure> {
        let mode =
            [("SILENT", -1), ("FAIL", 0), ("FATAL", i64::MAX)].into_iter().find(|(name, _)| args.flag(name));
        self.release = Some(mode.ok_or(Failure::of("ERR mode must be SILENT, FAIL, or FATAL"))?.1);
        let mut ids = Vec::new();
        while !args.is_empty() {
            if args.flag("FORCE") {
                self.is_forced = true;
            } else if args.option("RETRYCOUNT", 1) {
                let count = Some(args.integer()?).filter(|count| *count >= 0);
                self.deliveries =
                    Some(count.ok_or(Failure::of("ERR Invalid RETRYCOUNT value, must be >= 0"))?);
            } else if args.option("IDS", 1) {
                let count = integer(args.word()?).filter(|count| (1..=i64::from(i32::MAX)).contains(count));
                let count = count.ok_or(Failure::of("ERR numids must be a positive integer"))?;
                let words: Result<_, _> = (0..count).map(|_| args.word()).collect();
                ids = words.map_err(|_| Failure::of("ERR number of IDs doesn't match numids"))?;
            } else {
                let option = String::from_utf8_lossy(args.word()?);
                return Err(Failure::new(format!("ERR Unrecognized XNACK option '{option}'")));
            }
        }
        if ids.is_empty() {
            return Err(Failure::of("ERR syntax error, expected IDS keyword"));
        }
        ids.into_iter().map(syntax::id).collect()
    }

    /// Reads the options of XCLAIM. Returns the id of LASTID, or `0-0`.
    fn read_options(&mut self, mut args: Args<'_>, view: &View<'_>) -> Result<StreamId, Failure> {
        let (now, offset) = (view.wall_time(), view.clock_offset);
        let number = |args: &mut Args<'_>, option: &str| {
            args.integer()
                .map_err(|_| Failure::new(format!("ERR Invalid {option} option argument for XCLAIM")))
        };
        // The clock of a client may be wrong, so an impossible time is no error.
        let past = |millis: i64| {
            offset.to_cluster(u64::try_from(millis).map_or(now, |millis| now.min(Timestamp(millis))))
        };
        let mut last_id = StreamId::MIN;
        while !args.is_empty() {
            if args.flag("FORCE") {
                self.is_forced = true;
            } else if args.flag("JUSTID") {
                self.has_only_ids = true;
            } else if args.option("IDLE", 1) {
                self.delivered_at = past((now.0 as i64).saturating_sub(number(&mut args, "IDLE")?));
            } else if args.option("TIME", 1) {
                self.delivered_at = past(number(&mut args, "TIME")?);
            } else if args.option("RETRYCOUNT", 1) {
                self.deliveries = Some(number(&mut args, "RETRYCOUNT")?).filter(|count| *count >= 0);
            } else if args.option("RELEASE", 1) {
                self.release = Some(number(&mut args, "RELEASE")?);
            } else if args.option("LASTID", 1) {
                last_id = syntax::id(args.word()?)?;
            } else {
                let option = String::from_utf8_lossy(args.word()?);
                return Err(Failure::new(format!("ERR Unrecognized XCLAIM option '{option}'")));
            }
        }
        Ok(last_id)
    }

    fn attempt(&mut self, draft: &mut Draft<'_, '_>, id: StreamId) -> Result<(), Failure> {
        let group = self.member.group;
        reply::visit(draft.view, group.len())?;
        let stays_pending = self.release.is_some() && draft.delivery(group, id).is_some();
        if draft.stream.entry(id).is_none() && !stays_pending {
            self.dropped.extend(draft.release(group, id)?.then_some(id));
            return Ok(());
        }
        let earlier = match draft.delivery(group, id) {
            Some((last, _)) if draft.view.now().millis_since(last.at) >= self.min_idle_ms => last.count,
            Some((last, owner)) if last.is_released(owner) => last.count,
            None if self.is_forced => i64::from(self.release.is_none()),
            _ => return Ok(()),
        };
        let added = self.release.unwrap_or(i64::from(!self.has_only_ids));
        let count = self.deliveries.unwrap_or(earlier.saturating_add(added).max(0));
        self.claimed.push(id);
        draft.assign(self.member, id, Delivery { at: self.delivered_at, count })
    }

    /// Writes the claimed entries, and the changes.
    fn finish(&self, draft: Draft<'_, '_>, output: &mut Output) -> Result<(), Failure> {
        if self.has_only_ids {
            reply::ids(&self.claimed, output);
        } else {
            reply::entries(self.claimed.iter().map(|id| (*id, draft.stream.entry(*id))), draft.view, output)?;
        }
        self.commit(draft)
    }

    fn commit(&self, mut draft: Draft<'_, '_>) -> Result<(), Failure> {
        if self.release.is_none() || !self.member.consumer.is_empty() {
            draft.note_attempt(self.member, !self.claimed.is_empty());
        } else if !self.claimed.is_empty() {
            draft.add_nobody(self.member.group);
        }
        draft.commit()
    }
}

fn find_group(draft: &Draft<'_, '_>, request: &Request<'_>) -> Result<Group, Failure> {
    draft
        .stream
        .group(request.word(2))
        .ok_or_else(|| syntax::no_key_or_group(request.word(1), request.word(2), ""))
}

fn xclaim(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let now = view.now();
    let mut draft = Draft::open(request, 1, view)?;
    let group = find_group(&draft, request)?;
    let mut claim = Claim::new(request, "XCLAIM", now)?;
    let ids: Vec<_> = request.words(5).map_while(|word| syntax::id(word).ok()).collect();
    let last_id = claim.read_options(request.args(5 + ids.len()), draft.view)?.max(group.last_id);
    draft.set_group(claim.member.group, Group { last_id, ..group });
    ids.into_iter().try_for_each(|id| claim.attempt(&mut draft, id))?;
    claim.finish(draft, output)
}

fn xnack(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut draft = Draft::open(request, 1, view)?;
    find_group(&draft, request)?;
    let mut claim = Claim::by(Member { group: request.word(2), consumer: b"" }, Timestamp(0));
    let ids = claim.read_release(request.args(3))?;
    ids.into_iter().try_for_each(|id| claim.attempt(&mut draft, id))?;
    output.count(claim.claimed.len());
    claim.commit(draft)
}

fn xautoclaim(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut claim = Claim::new(request, "XAUTOCLAIM", view.now())?;
    let start = syntax::start(request.word(5))?;
    let (mut args, mut count) = (request.args(6), DEFAULT_COUNT);
    while !args.is_empty() {
        if args.option("COUNT", 1) {
            let wanted = integer(args.word()?).filter(|count| (1..=MAX_COUNT).contains(count));
            count = wanted.ok_or(Failure::of("ERR COUNT must be > 0"))? as usize;
        } else if args.flag("JUSTID") {
            claim.has_only_ids = true;
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    let mut draft = Draft::open(request, 1, view)?;
    find_group(&draft, request)?;
    let stream = draft.stream.clone();
    let mut ids = stream.pending(claim.member.group, None, start..=StreamId::MAX).map(|(id, ..)| id);
    let mut free_bytes = DELIVERY_BYTES;
    for id in ids.by_ref().take(count * VISITS_PER_CLAIM) {
        let before = claim.claimed.len() + claim.dropped.len();
        claim.attempt(&mut draft, id)?;
        if claim.claimed.len() + claim.dropped.len() == before {
            continue;
        }
        let fields = stream.entry(id).filter(|_| !claim.has_only_ids);
        if before + 1 == count
            || !claim.member.take_bytes(&mut free_bytes, fields.map_or(0, |fields| fields.0.len()))
        {
            break;
        }
    }
    output.array(3);
    reply::id(ids.next().unwrap_or(StreamId::MIN), output);
    claim.finish(draft, output)?;
    reply::ids(&claim.dropped, output);
    Ok(())
}
