//! The commands that one client runs together, and their replies.

use std::borrow::Cow;
use std::ops::{AddAssign, Range};
use std::sync::Arc;

use bytes::Bytes;

use super::leader::{Parking, ScriptCall, Turn};
use super::protocol::{Failure, Output, Protocol, Request, Requests, Tail, Token, Tokens};
use super::spec::{Flags, Spec};
use super::table::Lookup;
use super::transactions::{Transactions, Unit};
use crate::model::code::Code;
use crate::model::{
    Command, Database, HashSlot, Key, KeyScope, Mutation, PopId, Principal, Receipts, Timestamp, Version,
    Victims, WriteKind,
};

/// An upper bound for the encoding of a word, or of a watched key, without its bytes.
const WORD_BYTES: usize = 4;
const WATCH_BYTES: usize = 24;
const ABSENCE_BYTES: usize = 36;

/// A request whose command is known, and which has the right number of words.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call<'a> {
    pub(crate) spec: &'static Spec,
    pub(crate) request: Request<'a>,
}

/// A point in the log of a shard at which a watched key was missing. It has not come and gone between WATCH and this point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Absence {
    /// The low half of the id of the shard's cluster.
    pub(crate) cluster: u64,
    pub(crate) index: u64,
    /// The time of the store at WATCH.
    pub(crate) at: Timestamp,
}

/// How commands run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Terms {
    pub(crate) principal: Principal,
    pub(crate) protocol: Protocol,
    /// A transaction: all commands run, with nothing between them, or none does.
    pub(crate) is_atomic: bool,
    /// The transactions within a pipeline. Such a pipeline watches no keys, and runs on one shard.
    pub(crate) transactions: Transactions,
    /// Whether reads count as uses in the LRU order.
    pub(crate) is_touching: bool,
    /// The versions that WATCH saw. A transaction runs only if they hold; a pipeline only reports a change.
    pub(crate) watched: Vec<(Key, Version)>,
    /// One for each watched key of a transaction, or empty if none of them was missing.
    pub(crate) absences: Vec<Option<Absence>>,
    /// The memory that the client has for replies.
    pub(crate) reply_bytes: usize,
    /// The accounted bytes that the commands may add before a node runs out of memory.
    pub(crate) free_bytes: u64,
    pub(crate) victims: Victims,
    /// The [origin](crate::model::Signal::Origin) of its writes.
    pub(crate) origin: u64,
    /// If not 0, the commands concern all keys of a shard, whose hash slots must have this digest.
    pub(crate) digest: u64,
    /// Set for the attempt of a blocked client that competes with others for elements. It replaces the place that the leader has
    /// for this turn. Without a command, it only withdraws that.
    pub(crate) turn: Option<Turn>,
    pub(crate) parking: Parking,
    /// Set if the store is to hold the elements that the only command pops.
    pub(crate) pop_id: Option<PopId>,
    /// The fate of earlier pops. A batch with receipts has no commands.
    pub(crate) receipts: Option<Arc<Receipts>>,
    /// Whether the replies go straight to a connection, which takes shared values and a [tail](Replies::tail). Only a
    /// read on its own node has one.
    pub(crate) takes_tail: bool,
    /// Whether the client tracks keys, and needs [`Replies::reads`].
    pub(crate) reports_reads: bool,
}

/// Commands on their way to the leader.
#[derive(Clone, Debug)]
pub(crate) struct Batch {
    pub(crate) requests: Requests,
    /// One for each request.
    pub(crate) databases: Vec<Database>,
    pub(crate) terms: Terms,
}

/// Why an evaluation ended. The numbers are part of peer messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Status {
    /// Every command has a reply.
    #[default]
    Done = 0,
    /// The commands without a reply have not run. They need another round, or more memory for replies.
    Partial = 1,
    /// The transaction has not run, and the only reply is the reason.
    Aborted = 2,
}

/// The replies to the first commands of a batch.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replies {
    pub(crate) status: Status,
    pub(crate) bytes: Bytes,
    /// The rest of the last reply.
    pub(crate) tail: Option<Box<Tail>>,
    /// The end of each reply in `bytes`.
    pub(crate) ends: Vec<u32>,
    /// The start in `bytes` and the code of each [`Failure`].
    pub(crate) failures: Vec<(usize, Code)>,
    /// The first command of each transaction within the pipeline that has not run. Its reply is the reason.
    pub(crate) aborted: Vec<usize>,
    /// Whether an evaluation has changed a key or published a message. A script can do so and then fail.
    pub(crate) has_written: bool,
    /// If not 0, the next command needs this much memory for its reply.
    pub(crate) wanted_bytes: usize,
    /// Whether a watched key has changed. A transaction has then not run, and has no replies.
    pub(crate) saw_change: bool,
    /// Whether the attempt of a blocked client has left the elements to older waiters. Its reply is null.
    pub(crate) has_yielded: bool,
    /// Whether the leader has kept that attempt. Its reply is null, and no quorum has confirmed that.
    pub(crate) is_parked: bool,
    /// Whether the leader still had a place for its turn. It has then popped nothing for an earlier attempt.
    pub(crate) had_place: bool,
    /// Set if the shard does not serve the next command: with the hash slot that it needs, if that is a single one.
    pub(crate) misrouted: Option<Option<HashSlot>>,
    /// The units that have used undeclared keys of other hash slots.
    pub(crate) crossings: Vec<Crossing>,
    /// On request, the names of the keys that scripts and SORT have read. An empty name stands for all keys.
    pub(crate) reads: Vec<Bytes>,
    pub(crate) counts: Counts,
    /// The commands that its scripts have called.
    pub(crate) script_calls: Vec<ScriptCall>,
}

/// An atomic request with keys of several hash slots.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Crossing {
    pub(crate) scope: KeyScope,
    /// Whether a `split` rule would allow it.
    pub(crate) is_divisible: bool,
}

/// Operations for the statistics of the client's node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) hits: u64,
    pub(crate) misses: u64,
    pub(crate) sets: u64,
    pub(crate) deletes: u64,
    pub(crate) expires: u64,
    pub(crate) increments: u64,
    pub(crate) clears: u64,
}

impl Call<'_> {
    /// The valid keys among those that the table declares.
    pub(crate) fn keys(&self) -> impl Iterator<Item = Key> {
        let positions = self.spec.declared_keys().flat_map(|keys| keys.positions(&self.request));
        positions.filter_map(|at| self.request.key(at).ok())
    }

    /// The words that the table declares as keys.
    pub(crate) fn key_names(&self) -> impl Iterator<Item = &[u8]> {
        let positions = self.spec.declared_keys().flat_map(|keys| keys.positions(&self.request));
        positions.map(|at| self.request.word(at))
    }

    /// The declared keys, each with its database. No store has the empty key, which scripts declare for one that they skip.
    pub(crate) fn placed_keys(&self) -> impl Iterator<Item = (Database, &[u8])> {
        self.key_names().filter(|key| !key.is_empty()).map(|key| (self.request.database, key))
    }

    /// Whether its work is bounded by its own size, whatever its keys hold. A pop is fast only without a count.
    pub(crate) fn is_quick(&self) -> bool {
        let has = |flag| self.spec.flags.has(flag);
        has(Flags::FAST) && !(has(Flags::UNBOUNDED) || has(Flags::TAKES_COUNT) && self.request.len() > 2)
    }

    /// An upper bound for its size in a message.
    pub(crate) fn size(&self) -> usize {
        self.request.words(0).map(|word| WORD_BYTES + word.len()).sum()
    }
}

impl Terms {
    /// Whether the commands are a transaction, or have one among them.
    pub(crate) fn has_transaction(&self) -> bool {
        self.is_atomic || !self.transactions.is_empty()
    }

    /// The units of the first `length` commands.
    pub(crate) fn units(&self, length: usize) -> impl Iterator<Item = Unit> {
        let whole = self.is_atomic.then_some(Unit { range: 0..length, is_atomic: true });
        whole.into_iter().chain(self.transactions.units(if self.is_atomic { 0 } else { length }))
    }

    /// The terms by which one of those units is [placed](super::Target).
    pub(crate) fn placing(&self, is_atomic: bool) -> Cow<'_, Terms> {
        match is_atomic == self.is_atomic {
            true => Cow::Borrowed(self),
            false => Cow::Owned(Terms { is_atomic, ..Terms::default() }),
        }
    }

    /// Whether each command stands by itself, and its result is only its reply.
    pub(crate) fn is_ordinary(&self) -> bool {
        !self.has_transaction()
            && self.origin == 0
            && self.digest == 0
            && self.watched.is_empty()
            && !self.reports_reads
            && self.victims == Victims::Any
    }

    /// Whether a [plan](super::Plan) can meet them. It names no origin, and checks watched keys only as a transaction.
    pub(crate) fn allows_plan(&self) -> bool {
        self.origin == 0
            && self.digest == 0
            && self.receipts.is_none()
            && self.turn.is_none()
            && self.transactions.is_empty()
            && self.victims == Victims::Any
            && (self.is_atomic || self.watched.is_empty())
    }

    /// An upper bound for the size of the watched keys, the receipts and the transactions in a message.
    pub(crate) fn size(&self) -> usize {
        let watched = self.watched.iter().map(|(key, _)| WATCH_BYTES + key.as_bytes().len());
        let receipts = self.receipts.iter().map(|receipts| receipts.size());
        watched.chain(receipts).sum::<usize>()
            + self.absences.len() * ABSENCE_BYTES
            + self.transactions.ranges().len() * 2 * WORD_BYTES
    }

    /// Moves the absences on to the entry at `applied`. If a key `has_left` since its absence, the transaction gets a
    /// version that cannot hold. Any leader understands that, also one that ignores absences.
    pub(crate) fn check_absences(&mut self, applied: u64, has_left: impl Fn(&Key, &Absence) -> bool) {
        for ((key, version), absence) in self.watched.iter_mut().zip(&mut self.absences) {
            match absence {
                Some(absence) if has_left(key, absence) => *version = Version::NEVER,
                Some(absence) => absence.index = absence.index.max(applied),
                None => {}
            }
        }
    }
}

impl Batch {
    /// Shares the words of calls that all come from one [`Requests`].
    pub(crate) fn new(calls: &[Call<'_>], terms: Terms) -> Batch {
        let bytes = calls.first().map(|call| call.request.bytes.clone()).unwrap_or_default();
        let mut spans = Vec::with_capacity(calls.iter().map(|call| call.request.len()).sum());
        let mut ends = Vec::with_capacity(calls.len());
        for Call { request, .. } in calls {
            assert!(request.bytes.as_ptr() == bytes.as_ptr(), "the calls share one buffer");
            spans.extend_from_slice(request.spans);
            ends.push(spans.len() as u32);
        }
        let databases = calls.iter().map(|call| call.request.database).collect();
        Batch { requests: Requests { bytes, spans, ends }, databases, terms }
    }

    /// The requests, each in its database.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Request<'_>> {
        self.requests.iter().zip(&self.databases).map(|(request, database)| request.in_database(*database))
    }

    /// The calls. `None` if this version does not know one of them.
    pub(crate) fn calls(&self) -> Option<Vec<Call<'_>>> {
        let mut lookup = Lookup::default();
        let mut calls = Vec::with_capacity(self.len());
        for request in self.iter() {
            calls.push(Call { spec: lookup.find(&request).ok()?, request });
        }
        Some(calls)
    }

    /// The kind of its writes, if they add no data. Only an evaluation can tell whether they do.
    pub(crate) fn least_kind(&self) -> WriteKind {
        let kind = |call: &Call<'_>| match call.spec {
            spec if spec.flags.has(Flags::FLUSHES) => WriteKind::Flush,
            spec if spec.may_write() => WriteKind::Delete,
            _ => WriteKind::Empty,
        };
        let of_receipts = self.terms.receipts.as_ref().map(|_| WriteKind::Other);
        self.calls().iter().flatten().map(kind).chain(of_receipts).max().unwrap_or(WriteKind::Empty)
    }

    /// Whether it may need the interpreter.
    pub(crate) fn has_script(&self) -> bool {
        let mut lookup = Lookup::default();
        self.requests.iter().any(|request| lookup.find(&request).is_ok_and(|spec| spec.scripting.is_some()))
    }

    pub(crate) fn len(&self) -> usize {
        self.databases.len()
    }

    /// An upper bound for its size in a message.
    pub(crate) fn size(&self) -> usize {
        let words = self.requests.spans.iter().map(|(start, end)| WORD_BYTES + (end - start) as usize);
        words.sum::<usize>() + self.terms.size()
    }
}

impl Status {
    pub(crate) const ALL: [Status; 3] = [Status::Done, Status::Partial, Status::Aborted];
}

impl Replies {
    /// The replies to a batch that has changed nothing, because of `failure`.
    pub(crate) fn rejected(batch: &Batch, failure: &Failure) -> Replies {
        let (count, status) =
            if batch.terms.is_atomic { (1, Status::Aborted) } else { (batch.len(), Status::Done) };
        let mut output = Output::new(batch.terms.protocol);
        let reject = |_| {
            output.fail(failure);
            output.end() as u32
        };
        let ends = (0..count).map(reject).collect();
        let aborted = batch.terms.transactions.ranges().iter().map(|range| range.start).collect();
        Replies { status, aborted, ..Replies::new(output, ends) }
    }

    /// The replies in a bounded output, which end at `ends`.
    pub(crate) fn new(output: Output, ends: Vec<u32>) -> Replies {
        Replies {
            failures: output.failures().to_vec(),
            bytes: output.into_bytes(),
            ends,
            ..Replies::default()
        }
    }

    /// One error reply.
    pub(crate) fn failed(failure: &Failure) -> Replies {
        let mut output = Output::default();
        output.fail(failure);
        let ends = vec![output.end() as u32];
        Replies::new(output, ends)
    }

    /// Adds all that `other` reports beside its replies.
    pub(crate) fn add_effects(&mut self, other: &Replies) {
        self.counts += other.counts;
        self.script_calls.extend_from_slice(&other.script_calls);
        self.saw_change |= other.saw_change;
        self.has_written |= other.has_written;
        self.crossings.extend_from_slice(&other.crossings);
        self.reads.extend_from_slice(&other.reads);
    }

    /// The first error reply.
    pub(crate) fn failure(&self) -> Option<Failure> {
        (0..self.len()).find_map(|n| self.failure_at(self.range(n).start))
    }

    /// The reason why a unit has not run, if it is an aborted transaction.
    pub(crate) fn abortion(&self, unit: &Unit) -> Option<Failure> {
        let first = unit.range.start;
        let is_aborted = self.status == Status::Aborted || self.aborted.binary_search(&first).is_ok();
        is_aborted.then(|| self.failure_at(self.range(first).start).unwrap_or(Failure::INTERNAL))
    }

    /// The error that begins at a position of `bytes`.
    fn failure_at(&self, start: usize) -> Option<Failure> {
        let Token::Error(text) = Tokens(self.bytes.get(start..)?).next()? else { return None };
        let failure = Failure::new(String::from_utf8_lossy(text).into_owned());
        let known = self.failures.binary_search_by_key(&start, |(at, _)| *at).map(|n| self.failures[n].1);
        // The errors of a script have no code. A script may name any state of the node.
        let code = known.unwrap_or_else(|_| match Code::from_reply(failure.word()) {
            Code::NoLeader | Code::Unavailable | Code::OutOfDisk | Code::UnknownOutcome => failure.code,
            code => code,
        });
        Some(Failure::with_code(code, failure.text().to_owned()))
    }

    /// A null, for an attempt that has not run.
    pub(crate) fn null() -> Replies {
        let mut output = Output::default();
        output.null_array();
        let ends = vec![output.end() as u32];
        Replies::new(output, ends)
    }

    /// Whether the first reply is a null.
    pub(crate) fn is_null(&self) -> bool {
        matches!(Tokens(&self.bytes).next(), Some(Token::Null | Token::Absent))
    }

    /// The place of reply number `n` in `bytes`.
    pub(crate) fn range(&self, n: usize) -> Range<usize> {
        n.checked_sub(1).map_or(0, |before| self.ends[before] as usize)..self.ends[n] as usize
    }

    /// The failures in a part of `bytes`, with their positions in that part.
    pub(crate) fn failures_in(&self, range: Range<usize>) -> impl Iterator<Item = (usize, Code)> {
        let rest = &self.failures[self.failures.partition_point(|(at, _)| *at < range.start)..];
        rest.iter()
            .take_while(move |(at, _)| *at < range.end)
            .map(move |(at, code)| (at - range.start, *code))
    }

    /// Adds all replies to an output. Their failures keep their codes.
    pub(crate) fn write(self, output: &mut Output) {
        self.write_bytes(0..self.bytes.len(), output);
        output.tail = self.tail.map(|tail| *tail);
    }

    /// As [`Replies::write`], for the replies to a unit, and without a tail.
    pub(crate) fn write_unit(&self, Unit { range, .. }: &Unit, output: &mut Output) {
        self.write_bytes(self.range(range.start).start..self.range(range.end - 1).end, output);
    }

    fn write_bytes(&self, range: Range<usize>, output: &mut Output) {
        let mut from = range.start;
        for at in self.failures_in(range.clone()).map(|(at, _)| range.start + at) {
            let Some(failure) = self.failure_at(at).filter(|_| at >= from) else { continue };
            output.encoded_part(&self.bytes, from..at);
            output.fail(&failure);
            from = at + Tokens(&self.bytes[at..]).reply().map_or(0, <[u8]>::len);
        }
        output.encoded_part(&self.bytes, from..range.end);
    }

    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Each encoded reply.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.len()).map(|n| &self.bytes[self.range(n)])
    }

    /// Whether the batch has to wait for the next round as a whole.
    pub(crate) fn is_deferred(&self) -> bool {
        self.status == Status::Partial
            && self.ends.is_empty()
            && self.wanted_bytes == 0
            && self.misrouted.is_none()
    }
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Counts) {
        self.hits += other.hits;
        self.misses += other.misses;
        self.sets += other.sets;
        self.deletes += other.deletes;
        self.expires += other.expires;
        self.increments += other.increments;
        self.clears += other.clears;
    }
}

impl Counts {
    pub(super) fn add(&mut self, mutation: &Mutation) {
        match mutation {
            Mutation::Command(command) => self.add_command(command),
            Mutation::Clear(_) => self.clears += 1,
            Mutation::Evict(_) | Mutation::Swap(_) | Mutation::Registry(_) | Mutation::Signal(_) => {}
            _ => self.sets += 1,
        }
    }

    pub(crate) fn add_command(&mut self, command: &Command) {
        *match command {
            Command::Delete { .. } => &mut self.deletes,
            Command::Expire { .. } => &mut self.expires,
            Command::Add { .. } => &mut self.increments,
            _ => &mut self.sets,
        } += 1;
    }
}
