//! Transactions that a member forwards to the leader, and their results.
//!
//! The transactions of one [`Forward`] are encoded like a log entry (`model::codec`), so commands have a
//! single encoding. The result of each transaction travels in as many frames as its answers need.

use bytes::Bytes;

use super::batch::{BatchMessage, RepliesMessage};
use super::query::{DESCRIBE, GET, MANY, QueryMessage, SCAN};
use super::tags::TagsMessage;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{
    Accounted, Answer, Denial, FailedCheck, Found, Item, Key, Outcome, Page, Slot, Timestamp, Version,
};
use crate::raft::{Reply, WriteError};

/// A frame is full with this many bytes of answers.
pub(super) const MAX_FRAME_BYTES: usize = 1 << 20;

/// Transactions for the leader.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Forward {
    /// A log entry with the transactions.
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) entry: Bytes,
    #[prost(message, repeated, tag = "2")]
    pub(crate) reads: Vec<ReadAt>,
    /// For each transaction the time until its deadline, in milliseconds.
    #[prost(uint64, repeated, tag = "3")]
    pub(crate) left_ms: Vec<u64>,
    /// The transactions whose requests are traced.
    #[prost(message, repeated, tag = "4")]
    pub(crate) traces: Vec<TransactionTrace>,
    /// If there are any, each transaction stands for the batch with its number.
    #[prost(message, repeated, tag = "5")]
    pub(crate) batches: Vec<BatchMessage>,
    #[prost(message, optional, tag = "6")]
    pub(crate) tags: Option<TagsMessage>,
}

/// The span that a transaction belongs to.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct TransactionTrace {
    #[prost(uint32, tag = "1")]
    pub(crate) transaction: u32,
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) context: Vec<u8>,
}

/// A query within a transaction. It is answered before the command with the number `before`.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ReadAt {
    #[prost(uint32, tag = "1")]
    pub(crate) transaction: u32,
    #[prost(uint32, tag = "2")]
    pub(crate) before: u32,
    #[prost(message, required, tag = "3")]
    pub(crate) query: QueryMessage,
}

// The kinds of answers that are no kinds of queries.
const DENIED: u32 = 5;
const COLLECTION: u32 = 6;

/// The results of changes of accounts, by number. `Done` has number 0.
const ACCOUNTED: [(i64, Accounted); 5] = [
    (1, Accounted::NoSuch),
    (2, Accounted::NameTaken),
    (3, Accounted::Changed),
    (4, Accounted::LastAdmin),
    (5, Accounted::TooMany),
];

fn denial_code(denial: Denial) -> u32 {
    match denial {
        Denial::Unauthenticated => 1,
        Denial::Forbidden => 2,
        Denial::Misrouted => 3,
    }
}

fn denial_of(code: u32) -> Option<Denial> {
    [Denial::Unauthenticated, Denial::Forbidden, Denial::Misrouted]
        .into_iter()
        .find(|denial| denial_code(*denial) == code)
}

/// A part of the result of a transaction. The parts come in order, and the last one is marked.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Forwarded {
    #[prost(uint32, tag = "1")]
    pub(crate) transaction: u32,
    #[prost(message, repeated, tag = "2")]
    pub(super) outcomes: Vec<OutcomeMessage>,
    #[prost(message, repeated, tag = "3")]
    pub(super) answers: Vec<AnswerMessage>,
    #[prost(message, optional, tag = "4")]
    pub(super) failed_check: Option<FailedCheckMessage>,
    #[prost(uint64, tag = "5")]
    pub(super) now_ms: u64,
    /// Code of the error; 0 if there are outcomes.
    #[prost(uint32, tag = "6")]
    pub(super) error: u32,
    #[prost(bool, tag = "7")]
    pub(super) last: bool,
    /// The next bytes of the replies to a batch.
    #[prost(bytes = "bytes", tag = "8")]
    pub(super) chunk: Bytes,
    #[prost(message, optional, tag = "9")]
    pub(super) replies: Option<RepliesMessage>,
}

impl Forwarded {
    pub(super) fn error(&self) -> Option<WriteError> {
        let known = ERRORS.iter().find(|(code, _)| *code == self.error);
        (self.error != 0).then(|| known.map_or(WriteError::UnknownOutcome, |(_, error)| *error))
    }
}

/// A check that failed.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(super) struct FailedCheckMessage {
    #[prost(uint64, tag = "1")]
    at: u64,
    #[prost(uint64, tag = "2")]
    version: u64,
}

/// An [`Outcome`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(super) struct OutcomeMessage {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(uint64, tag = "2")]
    version: u64,
    #[prost(uint64, optional, tag = "3")]
    deadline: Option<u64>,
    #[prost(bool, tag = "4")]
    created: bool,
    #[prost(sint64, tag = "5")]
    number: i64,
}

impl From<Outcome> for OutcomeMessage {
    fn from(outcome: Outcome) -> OutcomeMessage {
        let blank = OutcomeMessage::default();
        match outcome {
            Outcome::Written { version, created, deadline } => OutcomeMessage {
                kind: 1,
                version: version.0,
                created,
                deadline: deadline.map(|at| at.0),
                ..blank
            },
            Outcome::Deleted => OutcomeMessage { kind: 2, ..blank },
            Outcome::Absent => OutcomeMessage { kind: 3, ..blank },
            Outcome::Number { value, version } => {
                OutcomeMessage { kind: 4, number: value, version: version.0, ..blank }
            }
            Outcome::Cleared { keys } => OutcomeMessage { kind: 5, version: keys, ..blank },
            Outcome::Configured => OutcomeMessage { kind: 6, ..blank },
            Outcome::Unmet { version } => OutcomeMessage { kind: 7, version: version.0, ..blank },
            Outcome::NotAnInteger => OutcomeMessage { kind: 8, ..blank },
            Outcome::Overflow => OutcomeMessage { kind: 9, ..blank },
            Outcome::ValueTooLarge => OutcomeMessage { kind: 10, ..blank },
            Outcome::OutOfMemory => OutcomeMessage { kind: 11, ..blank },
            Outcome::Aborted => OutcomeMessage { kind: 12, ..blank },
            Outcome::WrongType => OutcomeMessage { kind: 15, ..blank },
            Outcome::Accounted(Accounted::Done { id }) => OutcomeMessage { kind: 13, version: id, ..blank },
            Outcome::Accounted(failed) => {
                let code = ACCOUNTED.iter().find(|(_, known)| *known == failed).map_or(-1, |(code, _)| *code);
                OutcomeMessage { kind: 13, number: code, ..blank }
            }
            Outcome::Denied(denial) => {
                OutcomeMessage { kind: 14, number: i64::from(denial_code(denial)), ..blank }
            }
        }
    }
}

impl OutcomeMessage {
    fn outcome(self) -> Option<Outcome> {
        let version = Version(self.version);
        Some(match self.kind {
            1 => {
                let deadline = self.deadline.map(Timestamp);
                Outcome::Written { version, created: self.created, deadline }
            }
            2 => Outcome::Deleted,
            3 => Outcome::Absent,
            4 => Outcome::Number { value: self.number, version },
            5 => Outcome::Cleared { keys: self.version },
            6 => Outcome::Configured,
            7 => Outcome::Unmet { version },
            8 => Outcome::NotAnInteger,
            9 => Outcome::Overflow,
            10 => Outcome::ValueTooLarge,
            11 => Outcome::OutOfMemory,
            12 => Outcome::Aborted,
            13 if self.number == 0 => Outcome::Accounted(Accounted::Done { id: self.version }),
            13 => {
                let known = ACCOUNTED.iter().find(|(code, _)| *code == self.number);
                Outcome::Accounted(known.map(|(_, accounted)| *accounted)?)
            }
            14 => Outcome::Denied(denial_of(u32::try_from(self.number).ok()?)?),
            15 => Outcome::WrongType,
            _ => return None,
        })
    }
}

/// An [`Answer`].
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct AnswerMessage {
    /// 1 value, 2 item, 3 page, 4 many, 5 denied, 6 collection.
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(message, repeated, tag = "2")]
    items: Vec<ItemMessage>,
    #[prost(uint64, optional, tag = "3")]
    cursor: Option<u64>,
    #[prost(message, repeated, tag = "4")]
    many: Vec<AnswerMessage>,
    /// The reason of a denial: 1 unauthenticated, 2 forbidden, 3 misrouted.
    #[prost(uint32, tag = "5")]
    denial: u32,
}

/// A [`Found`] or an [`Item`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ItemMessage {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", optional, tag = "2")]
    value: Option<Bytes>,
    #[prost(uint64, tag = "3")]
    version: u64,
    #[prost(uint64, optional, tag = "4")]
    deadline: Option<u64>,
    #[prost(uint32, tag = "5")]
    slot: u32,
    #[prost(uint64, tag = "6")]
    size: u64,
}

impl From<&Item> for ItemMessage {
    fn from(item: &Item) -> ItemMessage {
        ItemMessage {
            key: item.key.clone().into_bytes(),
            value: item.value.clone(),
            version: item.version.0,
            deadline: item.deadline.map(|at| at.0),
            slot: 0,
            size: item.size,
        }
    }
}

impl From<&Found> for ItemMessage {
    fn from(found: &Found) -> ItemMessage {
        let (version, deadline) = (found.version.0, found.deadline.map(|at| at.0));
        ItemMessage {
            value: Some(found.value.clone()),
            version,
            deadline,
            slot: found.slot.0,
            ..ItemMessage::default()
        }
    }
}

impl ItemMessage {
    pub(crate) fn item(self) -> Option<Item> {
        Some(Item {
            key: Key::new(self.key).ok()?,
            size: self.size,
            version: Version(self.version),
            deadline: self.deadline.map(Timestamp),
            value: self.value,
        })
    }

    fn found(self) -> Option<Found> {
        Some(Found {
            value: self.value?,
            version: Version(self.version),
            deadline: self.deadline.map(Timestamp),
            slot: Slot(self.slot),
        })
    }
}

impl From<&Answer> for AnswerMessage {
    fn from(answer: &Answer) -> AnswerMessage {
        let blank = AnswerMessage::default();
        match answer {
            Answer::Value(found) => {
                AnswerMessage { kind: GET, items: found.iter().map(Into::into).collect(), ..blank }
            }
            Answer::Collection(found) => {
                AnswerMessage { kind: COLLECTION, items: vec![found.into()], ..blank }
            }
            Answer::Item(item) => {
                AnswerMessage { kind: DESCRIBE, items: item.iter().map(Into::into).collect(), ..blank }
            }
            Answer::Page(page) => AnswerMessage {
                kind: SCAN,
                items: page.items.iter().map(Into::into).collect(),
                cursor: page.cursor,
                ..blank
            },
            Answer::Many(answers) => {
                AnswerMessage { kind: MANY, many: answers.iter().map(Into::into).collect(), ..blank }
            }
            Answer::Denied(denial) => AnswerMessage { kind: DENIED, denial: denial_code(*denial), ..blank },
        }
    }
}

impl AnswerMessage {
    fn answer(mut self) -> Option<Answer> {
        Some(match self.kind {
            GET => match self.items.pop() {
                None => Answer::Value(None),
                Some(thing) => Answer::Value(Some(thing.found()?)),
            },
            DESCRIBE => match self.items.pop() {
                None => Answer::Item(None),
                Some(thing) => Answer::Item(Some(thing.item()?)),
            },
            SCAN => {
                let items = self.items.into_iter().map(ItemMessage::item).collect::<Option<_>>()?;
                Answer::Page(Page { items, cursor: self.cursor })
            }
            MANY => Answer::Many(self.many.into_iter().map(AnswerMessage::answer).collect::<Option<_>>()?),
            COLLECTION => Answer::Collection(self.items.pop()?.found()?),
            DENIED => Answer::Denied(denial_of(self.denial)?),
            _ => return None,
        })
    }
}

/// Codes of errors. They never change their meaning.
const ERRORS: [(u32, WriteError); 6] = [
    (1, WriteError::NoLeader),
    (2, WriteError::Overloaded),
    (3, WriteError::TooLarge),
    (4, WriteError::OutOfDisk),
    (5, WriteError::Unavailable),
    (6, WriteError::UnknownOutcome),
];

/// Splits the result of a transaction into frames.
pub(crate) fn frames(transaction: u32, result: Result<Reply, WriteError>) -> Vec<Forwarded> {
    let blank = Forwarded { transaction, ..Forwarded::default() };
    let reply = match result {
        Ok(reply) => reply,
        Err(error) => {
            let code = ERRORS.iter().find(|(_, known)| *known == error).map_or(6, |(code, _)| *code);
            return vec![Forwarded { error: code, last: true, ..blank }];
        }
    };
    let mut frames = vec![Forwarded {
        outcomes: reply.outcomes.into_iter().map(Into::into).collect(),
        failed_check: reply
            .failed_check
            .map(|FailedCheck { at, version }| FailedCheckMessage { at: at as u64, version: version.0 }),
        now_ms: reply.now.0,
        ..blank.clone()
    }];
    let mut bytes = 0;
    for answer in &reply.answers {
        let message = AnswerMessage::from(answer);
        let size = prost::Message::encoded_len(&message);
        if bytes > 0 && bytes + size > MAX_FRAME_BYTES {
            frames.push(blank.clone());
            bytes = 0;
        }
        bytes += size;
        if let Some(frame) = frames.last_mut() {
            frame.answers.push(message);
        }
    }
    if let Some(frame) = frames.last_mut() {
        frame.last = true;
    }
    frames
}

/// As [`frames`], but a value that exceeds a message makes the outcome unknown. The member that has forwarded the
/// transaction then takes the result from its own store, by the tag.
pub(crate) fn bounded_frames(transaction: u32, result: Result<Reply, WriteError>) -> Vec<Forwarded> {
    let is_long = |answer: &Answer| matches!(answer, Answer::Value(Some(found)) if found.value.len() as u64 > MAX_VALUE_BYTES);
    let has_long = result.as_ref().is_ok_and(|reply| reply.answers.iter().any(is_long));
    frames(transaction, if has_long { Err(WriteError::UnknownOutcome) } else { result })
}

/// Groups frames into messages of limited length. The flag marks the last message; it is set only if
/// `is_end`. The result has at least one message.
pub(crate) fn together(frames: impl Iterator<Item = Forwarded>, is_end: bool) -> Vec<(Vec<Forwarded>, bool)> {
    let (mut messages, mut bytes) = (vec![(Vec::new(), false)], 0);
    for frame in frames {
        let size = prost::Message::encoded_len(&frame);
        if bytes > 0 && bytes + size > MAX_FRAME_BYTES {
            messages.push((Vec::new(), false));
            bytes = 0;
        }
        bytes += size;
        if let Some((message, _)) = messages.last_mut() {
            message.push(frame);
        }
    }
    if let Some((_, last)) = messages.last_mut() {
        *last = is_end;
    }
    messages
}

/// Joins the parts of one result.
#[derive(Debug, Default)]
pub(crate) struct Parts(Option<Reply>);

impl Parts {
    /// Takes the next part, and returns the result after the last one. An invalid part makes the outcome
    /// unknown.
    pub(crate) fn take(&mut self, frame: Forwarded) -> Option<Result<Reply, WriteError>> {
        if let Some(error) = frame.error() {
            return Some(Err(error));
        }
        let reply = self.0.get_or_insert_with(|| Reply {
            outcomes: Vec::new(),
            answers: Vec::new(),
            failed_check: None,
            now: Timestamp(frame.now_ms),
        });
        let outcomes = frame.outcomes.into_iter().map(OutcomeMessage::outcome).collect::<Option<Vec<_>>>();
        let answers = frame.answers.into_iter().map(AnswerMessage::answer).collect::<Option<Vec<_>>>();
        let (Some(outcomes), Some(answers)) = (outcomes, answers) else {
            return Some(Err(WriteError::UnknownOutcome));
        };
        reply.outcomes.extend(outcomes);
        reply.answers.extend(answers);
        if let Some(FailedCheckMessage { at, version }) = frame.failed_check {
            let at = usize::try_from(at).unwrap_or(usize::MAX);
            reply.failed_check = Some(FailedCheck { at, version: Version(version) });
        }
        if frame.last { self.0.take().map(Ok) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Query;

    fn back(frames: Vec<Forwarded>) -> Result<Reply, WriteError> {
        let mut parts = Parts::default();
        let mut results = frames.into_iter().filter_map(|frame| parts.take(frame));
        let result = results.next().expect("the last frame ends it");
        assert!(results.next().is_none());
        result
    }

    #[test]
    fn every_outcome_answer_and_error_survives() {
        let version = Version(7);
        let deadline = Some(Timestamp(9));
        let key = Key::new(Bytes::from_static(b"k")).expect("a key");
        let value = Bytes::from_static(b"v");
        let item = Item { key, size: 1, version, deadline, value: Some(value.clone()) };
        let reply = Reply {
            outcomes: vec![
                Outcome::Written { version, created: true, deadline },
                Outcome::Written { version, created: false, deadline: None },
                Outcome::Deleted,
                Outcome::Absent,
                Outcome::Number { value: i64::MIN, version },
                Outcome::Cleared { keys: 3 },
                Outcome::Configured,
                Outcome::Unmet { version },
                Outcome::NotAnInteger,
                Outcome::Overflow,
                Outcome::ValueTooLarge,
                Outcome::OutOfMemory,
                Outcome::Aborted,
                Outcome::Accounted(Accounted::Done { id: 9 }),
                Outcome::Accounted(Accounted::NoSuch),
                Outcome::Accounted(Accounted::NameTaken),
                Outcome::Accounted(Accounted::Changed),
                Outcome::Accounted(Accounted::LastAdmin),
                Outcome::Accounted(Accounted::TooMany),
                Outcome::Denied(Denial::Unauthenticated),
                Outcome::Denied(Denial::Forbidden),
            ],
            answers: vec![
                Answer::Value(None),
                Answer::Value(Some(Found { value, version, deadline, slot: Slot(4) })),
                Answer::Item(None),
                Answer::Item(Some(item.clone())),
                Answer::Page(Page { items: vec![item], cursor: Some(0) }),
                Answer::Many(vec![Answer::Value(None), Answer::Denied(Denial::Forbidden)]),
            ],
            failed_check: Some(FailedCheck { at: 2, version }),
            now: Timestamp(11),
        };
        assert_eq!(back(frames(3, Ok(reply.clone()))), Ok(reply));
        for (_, error) in ERRORS {
            assert_eq!(back(frames(3, Err(error))), Err(error));
        }
    }

    #[test]
    fn large_answers_travel_in_several_frames() {
        let value = Bytes::from(vec![7; 700 << 10]);
        let found = Found { value, version: Version(1), deadline: None, slot: Slot(1) };
        let answers = vec![Answer::Value(Some(found)); 5];
        let reply = Reply { outcomes: Vec::new(), answers, failed_check: None, now: Timestamp(1) };
        let frames = frames(0, Ok(reply.clone()));
        assert_eq!(frames.len(), 5);
        assert_eq!(back(frames), Ok(reply));
    }

    #[test]
    fn frames_travel_together_as_far_as_they_fit() {
        let found = |bytes| Found {
            value: vec![7; bytes].into(),
            version: Version(1),
            deadline: None,
            slot: Slot(1),
        };
        let frame = |transaction, bytes| {
            let answers = vec![Answer::Value(Some(found(bytes)))];
            let reply = Reply { outcomes: Vec::new(), answers, failed_check: None, now: Timestamp(1) };
            frames(transaction, Ok(reply)).remove(0)
        };
        let sizes = [(0, 1), (1, 600 << 10), (2, 600 << 10), (3, 2 << 20), (4, 1)];
        let frames = sizes.map(|(transaction, bytes)| frame(transaction, bytes));
        let packed = |is_end| -> Vec<(Vec<u32>, bool)> {
            let messages = together(frames.clone().into_iter(), is_end).into_iter();
            messages
                .map(|(frames, last)| (frames.iter().map(|frame| frame.transaction).collect(), last))
                .collect()
        };
        assert_eq!(packed(true), [(vec![0, 1], false), (vec![2], false), (vec![3], false), (vec![4], true)]);
        assert!(packed(false).iter().all(|(_, last)| !last));
        assert_eq!(together(std::iter::empty(), true), [(Vec::new(), true)]);
    }

    #[test]
    fn every_query_survives() {
        let key = Key::new(Bytes::from_static(b"k")).expect("a key");
        let scan = Query::Scan { cursor: 3, limit: 5, prefix: Bytes::from_static(b"p"), values: true };
        for query in [
            Query::Get(key.clone()),
            Query::Describe(key.clone()),
            scan.clone(),
            Query::Many(vec![scan, Query::Get(key)]),
        ] {
            assert_eq!(QueryMessage::from(&query).query(), Some(query));
        }
        assert_eq!(QueryMessage::default().query(), None);
    }
}
