//! A batch of commands that a member forwards to the leader, and the description of its replies.

use std::sync::Arc;

use bytes::Bytes;

use crate::engine::commands::{
    Absence, Batch, Counts, Crossing, Parking, Protocol, Replies, Requests, ScriptCall, Status, Terms,
    Transactions, Turn,
};
use crate::model::code::Code;
use crate::model::{
    Check, Condition, Database, HashSlot, KeyScope, Mode, PopId, Receipts, Timestamp, Transaction, Victims,
};

/// Stands for [`HashSlot::TOGETHER`], whose own number stands for all hash slots.
const TOGETHER: u32 = HashSlot::COUNT as u32 + 1;

/// A [`Batch`]. Its principal, its mode and its watched keys travel as a transaction without commands.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct BatchMessage {
    /// All words, one after the other.
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) words: Bytes,
    #[prost(uint32, repeated, tag = "2")]
    word_lengths: Vec<u32>,
    /// For each command, the number of its words.
    #[prost(uint32, repeated, tag = "3")]
    command_lengths: Vec<u32>,
    /// For each command, its database.
    #[prost(bytes = "vec", tag = "4")]
    databases: Vec<u8>,
    #[prost(bool, tag = "5")]
    resp3: bool,
    #[prost(bool, tag = "6")]
    is_touching: bool,
    #[prost(uint64, tag = "7")]
    reply_bytes: u64,
    #[prost(uint64, tag = "8")]
    free_bytes: u64,
    #[prost(uint64, tag = "9")]
    origin: u64,
    #[prost(fixed64, tag = "10")]
    digest: u64,
    #[prost(message, optional, tag = "20")]
    turn: Option<TurnMessage>,
    /// These two as `model::pops` encodes them, or empty.
    #[prost(bytes = "vec", tag = "21")]
    pop_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "22")]
    receipts: Vec<u8>,
    #[prost(bool, tag = "30")]
    reports_reads: bool,
    #[prost(uint32, tag = "31")]
    victims: u32,
    #[prost(message, repeated, tag = "32")]
    absences: Vec<AbsenceMessage>,
    /// The first command and the end of each transaction. Only a leader that [announces it](super::Append) gets any.
    #[prost(uint32, repeated, tag = "33")]
    transactions: Vec<u32>,
    #[prost(uint32, tag = "34")]
    parking: u32,
}

/// An [`Absence`], or none.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct AbsenceMessage {
    #[prost(fixed64, optional, tag = "1")]
    cluster: Option<u64>,
    #[prost(uint64, tag = "2")]
    index: u64,
    #[prost(uint64, tag = "3")]
    at_ms: u64,
}

impl AbsenceMessage {
    pub(crate) fn encode(absence: Option<Absence>) -> AbsenceMessage {
        absence.map_or_else(AbsenceMessage::default, |Absence { cluster, index, at }| AbsenceMessage {
            cluster: Some(cluster),
            index,
            at_ms: at.0,
        })
    }

    pub(crate) fn decode(self) -> Option<Absence> {
        Some(Absence { cluster: self.cluster?, index: self.index, at: Timestamp(self.at_ms) })
    }
}

/// A [`Turn`].
#[derive(Clone, Copy, PartialEq, prost::Message)]
struct TurnMessage {
    #[prost(uint64, tag = "1")]
    since: u64,
    #[prost(fixed64, tag = "2")]
    boot: u64,
    #[prost(uint64, tag = "3")]
    client: u64,
    #[prost(uint64, tag = "4")]
    until: u64,
}

impl TurnMessage {
    fn encode(Turn { since, boot, serial, until }: Turn) -> TurnMessage {
        TurnMessage { since: since.0, boot, client: serial, until: until.0 }
    }

    fn decode(self) -> Turn {
        let TurnMessage { since, boot, client, until } = self;
        Turn { since: Timestamp(since), boot, serial: client, until: Timestamp(until) }
    }
}

impl BatchMessage {
    pub(crate) fn encode(batch: &Batch) -> (Transaction, BatchMessage) {
        let terms = &batch.terms;
        let checks =
            terms.watched.iter().map(|(key, version)| Check::new(key.clone(), Condition::Version(*version)));
        let mode = if terms.is_atomic { Mode::Multi } else { Mode::Each };
        let transaction =
            Transaction { mode, principal: terms.principal, checks: checks.collect(), commands: Vec::new() };
        let word_lengths: Vec<u32> = batch.requests.spans.iter().map(|(start, end)| end - start).collect();
        let mut words = Vec::with_capacity(word_lengths.iter().sum::<u32>() as usize);
        batch.iter().flat_map(|request| request.words(0)).for_each(|word| words.extend_from_slice(word));
        let (mut pop_id, mut receipts) = (Vec::new(), Vec::new());
        terms.pop_id.iter().for_each(|id| id.encode(&mut pop_id));
        terms.receipts.iter().for_each(|all| all.encode(&mut receipts));
        let bounds = terms.transactions.ranges().iter().flat_map(|range| [range.start, range.end]);
        let message = BatchMessage {
            words: words.into(),
            word_lengths,
            command_lengths: batch.iter().map(|request| request.len() as u32).collect(),
            databases: batch.databases.iter().map(|database| database.number()).collect(),
            resp3: terms.protocol == Protocol::Three,
            is_touching: terms.is_touching,
            reply_bytes: terms.reply_bytes as u64,
            free_bytes: terms.free_bytes,
            origin: terms.origin,
            digest: terms.digest,
            turn: terms.turn.map(TurnMessage::encode),
            parking: terms.parking as u32,
            pop_id,
            receipts,
            reports_reads: terms.reports_reads,
            victims: terms.victims as u32,
            absences: terms.absences.iter().copied().map(AbsenceMessage::encode).collect(),
            transactions: bounds.map(|at| at as u32).collect(),
        };
        (transaction, message)
    }

    /// The batch, if the message is a valid one.
    pub(crate) fn decode(self, transaction: Transaction) -> Option<Batch> {
        let word_ends = running_sums(&self.word_lengths, self.words.len())?;
        let spans = word_ends.into_iter().zip(&self.word_lengths).map(|(end, length)| (end - length, end));
        let ends = running_sums(&self.command_lengths, self.word_lengths.len())?;
        let databases = self.databases.into_iter().map(|number| Database::new(number).ok());
        let databases =
            databases.collect::<Option<Vec<_>>>().filter(|databases| databases.len() == ends.len())?;
        let watched = transaction.checks.into_iter().map(|Check { key, condition, .. }| match condition {
            Condition::Version(version) => Some((key, version)),
            _ => None,
        });
        let ranges = self.transactions.as_chunks().0.iter().map(|&[start, end]| start as usize..end as usize);
        let terms = Terms {
            principal: transaction.principal,
            protocol: if self.resp3 { Protocol::Three } else { Protocol::Two },
            is_atomic: transaction.mode.is_unit(),
            transactions: Transactions::new(ranges.collect(), ends.len())?,
            is_touching: self.is_touching,
            watched: watched.collect::<Option<_>>()?,
            absences: self.absences.into_iter().map(AbsenceMessage::decode).collect(),
            reply_bytes: usize::try_from(self.reply_bytes).ok()?,
            free_bytes: self.free_bytes,
            origin: self.origin,
            takes_tail: false,
            reports_reads: self.reports_reads,
            victims: *Victims::ALL.get(self.victims as usize)?,
            digest: self.digest,
            turn: self.turn.map(TurnMessage::decode),
            parking: Parking::ALL.get(self.parking as usize).copied().unwrap_or_default(),
            pop_id: if self.pop_id.is_empty() { None } else { Some(PopId::decode(&mut &self.pop_id[..])?) },
            receipts: if self.receipts.is_empty() {
                None
            } else {
                Some(Arc::new(Receipts::decode(&self.receipts)?))
            },
        };
        Some(Batch {
            requests: Requests { spans: spans.collect(), bytes: self.words, ends },
            databases,
            terms,
        })
    }
}

/// [`Replies`] without their bytes.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RepliesMessage {
    #[prost(uint32, tag = "1")]
    status: u32,
    #[prost(uint32, repeated, tag = "2")]
    lengths: Vec<u32>,
    #[prost(uint64, tag = "3")]
    wanted_bytes: u64,
    #[prost(bool, tag = "4")]
    saw_change: bool,
    /// Hits, misses, sets, deletes, expires, increments, clears.
    #[prost(uint64, repeated, tag = "5")]
    counts: Vec<u64>,
    /// A hash slot, 16384 for all of them, or 16385 for the keys that stay together.
    #[prost(uint32, optional, tag = "6")]
    misrouted: Option<u32>,
    /// The start of each failure, and the index of its code in [`Code::ALL`].
    #[prost(uint32, repeated, tag = "7")]
    failure_starts: Vec<u32>,
    #[prost(uint32, repeated, tag = "8")]
    failure_codes: Vec<u32>,
    /// Set if it has written and no count shows it, which is so for messages.
    #[prost(bool, tag = "9")]
    has_published: bool,
    #[prost(bool, tag = "20")]
    has_yielded: bool,
    #[prost(message, repeated, tag = "21")]
    crossings: Vec<CrossingMessage>,
    #[prost(bytes = "bytes", repeated, tag = "31")]
    reads: Vec<Bytes>,
    #[prost(message, repeated, tag = "30")]
    script_calls: Vec<ScriptCallMessage>,
    #[prost(uint32, repeated, tag = "32")]
    aborted: Vec<u32>,
    #[prost(bool, tag = "33")]
    is_parked: bool,
    #[prost(bool, tag = "34")]
    had_place: bool,
}

/// A [`ScriptCall`].
#[derive(Clone, PartialEq, prost::Message)]
struct ScriptCallMessage {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(uint64, tag = "2")]
    calls: u64,
    #[prost(uint64, tag = "3")]
    failed: u64,
    #[prost(uint64, tag = "4")]
    nanos: u64,
}

impl ScriptCallMessage {
    fn encode(call: &ScriptCall) -> ScriptCallMessage {
        let ScriptCall { name, calls, failed, nanos } = call.clone();
        ScriptCallMessage { name: name.into_owned(), calls, failed, nanos }
    }

    fn decode(self) -> ScriptCall {
        ScriptCall { name: self.name.into(), calls: self.calls, failed: self.failed, nanos: self.nanos }
    }
}

/// A [`Crossing`], and how often it was seen.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct CrossingMessage {
    #[prost(uint32, optional, tag = "1")]
    database: Option<u32>,
    #[prost(bytes = "vec", tag = "2")]
    prefix: Vec<u8>,
    #[prost(bool, tag = "3")]
    is_divisible: bool,
    #[prost(uint64, tag = "4")]
    pub(crate) count: u64,
}

impl CrossingMessage {
    pub(crate) fn encode(Crossing { scope, is_divisible }: &Crossing, count: u64) -> CrossingMessage {
        let database = scope.database.map(|database| database.number().into());
        CrossingMessage { database, prefix: scope.prefix.to_vec(), is_divisible: *is_divisible, count }
    }

    pub(crate) fn decode(self) -> Crossing {
        let database = self.database.and_then(|number| Database::new(number).ok());
        Crossing { scope: KeyScope { database, prefix: self.prefix.into() }, is_divisible: self.is_divisible }
    }
}

impl RepliesMessage {
    pub(super) fn encode(replies: &Replies) -> RepliesMessage {
        let Counts { hits, misses, sets, deletes, expires, increments, clears } = replies.counts;
        let index = |code: &Code| Code::ALL.iter().take_while(|known| *known != code).count() as u32;
        RepliesMessage {
            failure_starts: replies.failures.iter().map(|(at, _)| *at as u32).collect(),
            failure_codes: replies.failures.iter().map(|(_, code)| index(code)).collect(),
            has_published: replies.has_written && sets + deletes + expires + increments + clears == 0,
            status: replies.status as u32,
            aborted: replies.aborted.iter().map(|first| *first as u32).collect(),
            lengths: replies.iter().map(|reply| reply.len() as u32).collect(),
            wanted_bytes: replies.wanted_bytes as u64,
            saw_change: replies.saw_change,
            has_yielded: replies.has_yielded,
            is_parked: replies.is_parked,
            had_place: replies.had_place,
            reads: replies.reads.clone(),
            misrouted: replies.misrouted.map(|slot| match slot {
                None => HashSlot::COUNT.into(),
                Some(HashSlot::TOGETHER) => TOGETHER,
                Some(slot) => slot.number().into(),
            }),
            crossings: replies
                .crossings
                .iter()
                .map(|crossing| CrossingMessage::encode(crossing, 1))
                .collect(),
            script_calls: replies.script_calls.iter().map(ScriptCallMessage::encode).collect(),
            counts: vec![hits, misses, sets, deletes, expires, increments, clears],
        }
    }

    pub(super) fn decode(self, bytes: Bytes) -> Option<Replies> {
        let [hits, misses, sets, deletes, expires, increments, clears] = *self.counts.first_chunk()?;
        let failure = |(at, code): (&u32, &u32)| Some((*at as usize, *Code::ALL.get(*code as usize)?));
        Some(Replies {
            failures: self.failure_starts.iter().zip(&self.failure_codes).filter_map(failure).collect(),
            has_written: self.has_published || [sets, deletes, expires, increments, clears] != [0; 5],
            status: *Status::ALL.get(self.status as usize)?,
            ends: running_sums(&self.lengths, bytes.len())?,
            bytes,
            tail: None,
            aborted: self.aborted.into_iter().map(|first| first as usize).collect(),
            wanted_bytes: usize::try_from(self.wanted_bytes).ok()?,
            saw_change: self.saw_change,
            has_yielded: self.has_yielded,
            is_parked: self.is_parked,
            had_place: self.had_place,
            reads: self.reads,
            misrouted: self
                .misrouted
                .map(|slot| if slot == TOGETHER { Some(HashSlot::TOGETHER) } else { HashSlot::new(slot) }),
            crossings: self.crossings.into_iter().map(CrossingMessage::decode).collect(),
            script_calls: self.script_calls.into_iter().map(ScriptCallMessage::decode).collect(),
            counts: Counts { hits, misses, sets, deletes, expires, increments, clears },
        })
    }
}

/// The end of each piece, if the lengths add up to `total`.
fn running_sums(lengths: &[u32], total: usize) -> Option<Vec<u32>> {
    let mut sum = 0_u32;
    let add = |length: &u32| sum.checked_add(*length).inspect(|end| sum = *end);
    let ends = lengths.iter().map(add).collect::<Option<_>>()?;
    (sum as usize == total).then_some(ends)
}
