//! The bytes that members of the last release exchange. If these tests fail, a rolling upgrade fails too.

use std::fmt::Debug;

use bytes::Bytes;
use prost::Message;

use super::batch::RepliesMessage;
use super::forward::{AnswerMessage, OutcomeMessage};
use super::*;
use crate::engine::commands::{Counts, Replies, Status};
use crate::model::code::Code;
use crate::model::{
    Accounted, Answer, Cause, Denial, Found, Key, Kind, Outcome, Page, Policy, Query, Scope, Slot, Timestamp,
    Version, Victims,
};
use crate::raft::WriteError;
use crate::raft::peer::{
    APPEND_PATH, CALL_PATH, CONVERSE_PATH, ENVELOPE_HEADER, FRAMED, INSTALL_PATH, Rejection, SHARD_GROUP,
};
use crate::service::Consistencies;
use crate::service::message::{
    ClientsReply, ClientsRequest, Probe, ShardRequest, ShardResponse, StatsReply, StatsRequest,
};

const FIELDS: &str = include_str!("../../../../tests/golden/peer-0.7.txt");

fn encoded(message: &impl Message) -> String {
    hex::encode(message.encode_to_vec())
}

/// Returns the decoded message as text, and its bytes after it is encoded again.
fn round_trip<M: Message + Default + Debug>(bytes: &[u8]) -> Option<(String, String)> {
    M::decode(bytes).ok().map(|message| (format!("{message:?}"), encoded(&message)))
}

fn round_trip_request(bytes: &[u8]) -> Option<(String, String)> {
    match Request::decode(bytes).ok()?.body {
        Some(PeerRequest::StatsRequest(inner)) => round_trip_nested::<Request, StatsRequest>(bytes, &inner),
        Some(PeerRequest::Probe(inner)) => round_trip_nested::<Request, Probe>(bytes, &inner),
        Some(PeerRequest::ClientsRequest(inner)) => {
            round_trip_nested::<Request, ClientsRequest>(bytes, &inner)
        }
        _ => round_trip::<Request>(bytes),
    }
}

fn round_trip_response(bytes: &[u8]) -> Option<(String, String)> {
    match Response::decode(bytes).ok()?.body {
        Some(PeerResponse::StatsReply(inner)) => round_trip_nested::<Response, StatsReply>(bytes, &inner),
        Some(PeerResponse::ClientsReply(inner)) => round_trip_nested::<Response, ClientsReply>(bytes, &inner),
        _ => round_trip::<Response>(bytes),
    }
}

/// As [`round_trip`], for a call that carries the bytes of a message of the service. The text shows that message.
fn round_trip_nested<Outer, Inner>(bytes: &[u8], inner: &Bytes) -> Option<(String, String)>
where
    Outer: Message + Default + Debug,
    Inner: Message + Default + Debug,
{
    let (text, again) = round_trip::<Outer>(bytes)?;
    let (inner_text, inner_again) = round_trip::<Inner>(inner)?;
    (inner_again == hex::encode(inner)).then(|| (text.replace(&format!("{inner:?}"), &inner_text), again))
}

fn is_kept(line: &str) -> bool {
    let (name, rest) = line.split_once(' ').expect("a message");
    let (bytes, field) = rest.split_once(' ').expect("its bytes");
    let round_trip = match name {
        "Envelope" => round_trip::<Envelope>,
        "Opened" => round_trip::<Opened>,
        "Request" => round_trip_request,
        "Response" => round_trip_response,
        "StreamedRequest" => round_trip::<StreamedRequest>,
        "StreamedResponse" => round_trip::<StreamedResponse>,
        "SnapshotChunk" => round_trip::<SnapshotChunk>,
        "Installed" => round_trip::<Installed>,
        "ShardRequest" => round_trip::<ShardRequest>,
        "ShardResponse" => round_trip::<ShardResponse>,
        _ => panic!("there is no message {name}"),
    };
    round_trip(&hex::decode(bytes).expect("hex"))
        .is_some_and(|(text, again)| text.contains(&format!(" {field}")) && again == bytes)
}

/// Goal: each field of each call and reply keeps its tag and its type, in both directions. New fields may join them.
#[test]
fn every_field_keeps_its_bytes() {
    let lines = Vec::from_iter(FIELDS.lines().filter(|line| !line.is_empty() && !line.starts_with('#')));
    assert!(!lines.is_empty());
    let changed = Vec::from_iter(lines.into_iter().filter(|line| !is_kept(line)));
    assert!(changed.is_empty(), "these fields have changed:\n{}", changed.join("\n"));
}

#[test]
fn a_connection_opens_with_the_same_bytes() {
    let opening = Opening { method: "m".into(), envelope: Envelope::default() };
    assert_eq!(encoded(&opening), "0a016d120c0a00220212002a0212003200");
    assert_eq!((FRAMED, ENVELOPE_HEADER, SHARD_GROUP), (0x89, "kvorum-envelope-bin", u32::MAX));
    assert_eq!(
        [CALL_PATH, APPEND_PATH, INSTALL_PATH, CONVERSE_PATH],
        ["/kvorum.Peer/Call", "/kvorum.Peer/Append", "/kvorum.Peer/Install", "/kvorum.Peer/Converse"]
    );
    let names = "secret malformed cluster group receiver sender removed copy level forming starting stopping \
                 rolled-back memory slow";
    for name in names.split(' ') {
        let rejection = format!("{:?}", Rejection::named(name).expect(name));
        assert_eq!(rejection.to_lowercase(), name.replace('-', ""));
    }
}

/// Goal: the numbers of outcomes stay. A round trip within one version cannot show that.
#[test]
fn outcomes_keep_their_numbers() {
    let version = Version(7);
    for (outcome, bytes) in [
        (Outcome::Written { version, created: true, deadline: Some(Timestamp(9)) }, "0801100718092001"),
        (Outcome::Deleted, "0802"),
        (Outcome::Absent, "0803"),
        (Outcome::Number { value: -1, version }, "080410072801"),
        (Outcome::Cleared { keys: 3 }, "08051003"),
        (Outcome::Configured, "0806"),
        (Outcome::Unmet { version }, "08071007"),
        (Outcome::NotAnInteger, "0808"),
        (Outcome::Overflow, "0809"),
        (Outcome::ValueTooLarge, "080a"),
        (Outcome::OutOfMemory, "080b"),
        (Outcome::Aborted, "080c"),
        (Outcome::Accounted(Accounted::Done { id: 9 }), "080d1009"),
        (Outcome::Accounted(Accounted::NoSuch), "080d2802"),
        (Outcome::Accounted(Accounted::NameTaken), "080d2804"),
        (Outcome::Accounted(Accounted::Changed), "080d2806"),
        (Outcome::Accounted(Accounted::LastAdmin), "080d2808"),
        (Outcome::Accounted(Accounted::TooMany), "080d280a"),
        (Outcome::Denied(Denial::Unauthenticated), "080e2802"),
        (Outcome::Denied(Denial::Forbidden), "080e2804"),
        (Outcome::Denied(Denial::Misrouted), "080e2806"),
        (Outcome::WrongType, "080f"),
    ] {
        assert_eq!(encoded(&OutcomeMessage::from(outcome)), bytes);
    }
}

#[test]
fn errors_and_counts_keep_their_numbers() {
    for (error, bytes) in [
        (WriteError::NoLeader, "30013801"),
        (WriteError::Overloaded, "30023801"),
        (WriteError::TooLarge, "30033801"),
        (WriteError::OutOfDisk, "30043801"),
        (WriteError::Unavailable, "30053801"),
        (WriteError::UnknownOutcome, "30063801"),
    ] {
        assert_eq!(encoded(&frames(0, Err(error))[0]), bytes);
    }
    let counts = Counts { hits: 1, misses: 2, sets: 3, deletes: 4, expires: 5, increments: 6, clears: 7 };
    let replies = Replies { counts, ..Replies::default() };
    assert_eq!(encoded(&RepliesMessage::encode(&replies)), "2a0701020304050607");
}

#[test]
fn queries_and_their_results_keep_their_numbers() {
    let key = Key::new(Bytes::from_static(b"k")).expect("a key");
    let scan = Query::Scan { cursor: 3, limit: 5, prefix: Bytes::from_static(b"p"), values: true };
    for (query, bytes) in [
        (Query::Get(key.clone()), "080112016b"),
        (Query::Describe(key.clone()), "080212016b"),
        (scan, "0803120170180320052801"),
        (Query::Many(Vec::new()), "0804"),
    ] {
        assert_eq!(encoded(&QueryMessage::from(&query)), bytes);
    }
    assert_eq!(hex::encode(encode_reads(2, &[(1, Query::Get(key))])), "08021201011a05080112016b");

    let found = Found { value: Bytes::from_static(b"v"), version: Version(7), deadline: None, slot: Slot(4) };
    for (answer, bytes) in [
        (Answer::Value(None), "0801"),
        (Answer::Item(None), "0802"),
        (Answer::Page(Page { items: Vec::new(), cursor: None }), "0803"),
        (Answer::Many(Vec::new()), "0804"),
        (Answer::Denied(Denial::Forbidden), "08052802"),
        (Answer::Collection(found), "0806120712017618072804"),
    ] {
        assert_eq!(encoded(&AnswerMessage::from(&answer)), bytes);
    }
}

/// Goal: a value that travels as its place in a list keeps that place. New values may follow.
#[test]
fn lists_keep_their_order() {
    fn begins_with(values: &[impl Debug], names: &str) {
        let names = Vec::from_iter(names.split(' '));
        assert_eq!(Vec::from_iter(values.iter().take(names.len()).map(|value| format!("{value:?}"))), names);
    }
    begins_with(&Status::ALL, "Done Partial Aborted");
    begins_with(&Victims::ALL, "Any Normal None Spare");
    begins_with(&Scope::ALL, "Channel Pattern Shard");
    begins_with(&Cause::ALL, "Put Delete Expire Evict Clear");
    begins_with(&Kind::ALL, "String List Set SortedSet Hash Stream");
    begins_with(&Policy::ALL, "Lru VolatileLru VolatileTtl NoEviction Lfu VolatileLfu VolatileRandom Random");
    begins_with(&Consistencies::ALL.map(|(_, consistency)| consistency), "Linearizable Lease Stale");
    begins_with(
        &Code::ALL,
        "InvalidArgument NotFound MethodNotAllowed NotAcceptable UnsupportedMediaType RequestTimeout HeadTooLarge \
         Unauthenticated Forbidden Misdirected NotImplemented PreconditionFailed Conflict KeyTooLarge ValueTooLarge \
         BodyTooLarge NotAnInteger OutOfMemory OutOfDisk NoLeader RateLimited Overloaded UnknownOutcome Unavailable \
         Internal Compacted WrongType CrossSlot",
    );
}
