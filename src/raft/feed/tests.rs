//! Tests of the ring and its readers, with events of a real store.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use proptest::prelude::*;
use tokio::sync::oneshot;

use super::parked::Parked;
use super::ring::LONG_MESSAGE_TIME;
use super::*;
use crate::engine::store::{Effects, Prebuilt, Store};
use crate::model::{
    Command, Condition, Database, Expiry, History, Key, Message, Mutation, Position, Round, Signal, Stamp,
    Timestamp, Transaction,
};

/// A feed of 4 KiB.
fn feed() -> Arc<Feed> {
    let feed = Arc::new(Feed::new(0, Stamp(0)));
    feed.resize(4 << 10, 4 << 10);
    feed
}

/// Applies one entry that sets these keys.
fn write(feed: &Feed, keys: &[&'static str]) {
    let (mut store, mut effects) = (Store::new(), Effects::new());
    effects.events();
    for key in keys {
        let key = Key::new(*key).expect("a short key");
        let set =
            Command::Set { key, value: "v".into(), expiry: Expiry::Never, condition: Condition::Always };
        store.transact(&Transaction::single(set), &[], &mut effects);
    }
    feed.push(feed.end(), Stamp(0), effects.events().take());
}

/// Applies one entry of the time `at` that publishes a message of this size.
fn publish(feed: &Feed, at: Timestamp, bytes: usize) {
    let mut store = Store::new();
    let mut effects = Effects::new();
    effects.events();
    let message = Message { is_sharded: false, channel: "news".into(), payload: vec![0; bytes].into() };
    let round = Round { base: store.base(), mutations: vec![Mutation::Signal(Signal::Publish(message))] };
    assert!(store.apply_round((at, &[]), &round, Prebuilt::default(), &mut effects));
    let mut events = effects.events().take().expect("it has a message");
    events.at = at;
    feed.push(feed.end(), Stamp(0), Some(events));
}

fn reader(feed: &Arc<Feed>, prefix: &'static str, index: u64, ordinal: usize) -> FeedReader {
    FeedReader::new(
        Arc::clone(feed),
        1,
        Database::DEFAULT,
        prefix.into(),
        Position { history: History::new(1, Stamp(0)), index, ordinal },
    )
}

/// The keys up to the end of the feed.
fn read(reader: &mut FeedReader) -> Result<String, Compacted> {
    let mut keys = String::new();
    while let Some(events) = reader.peek()? {
        for header in events.headers().iter().skip(reader.position().ordinal) {
            keys += &String::from_utf8_lossy(events.key(header));
        }
        reader.advance(&events, usize::MAX);
    }
    Ok(keys)
}

#[test]
fn a_reader_resumes_within_an_entry() {
    let feed = feed();
    for keys in [&["a", "b", "c"][..], &[], &["d"]] {
        write(&feed, keys);
    }
    for (index, ordinal, keys) in [(1, 0, "abcd"), (1, 2, "cd"), (1, 9, "d"), (2, 1, "d"), (4, 0, "")] {
        assert_eq!(read(&mut reader(&feed, "", index, ordinal)).as_deref(), Ok(keys), "{index}, {ordinal}");
    }
    assert_eq!(read(&mut reader(&feed, "", 5, 0)), Err(Compacted), "no node has shown this position");
}

/// Goal: the ring stays within its size. It reports a gap to a reader that has missed events, and to no other.
#[test]
fn only_a_reader_that_missed_events_is_compacted() {
    let feed = feed();
    let (mut slow, mut idle) = (reader(&feed, "a", 1, 0), reader(&feed, "b", 1, 0));
    assert_eq!((read(&mut slow), read(&mut idle)), (Ok(String::new()), Ok(String::new())));
    (0..100).for_each(|_| write(&feed, &["a"]));
    assert!(feed.bytes() <= 4 << 10);
    assert!(idle.readable().now_or_never().is_none());
    write(&feed, &["b"]);
    assert_eq!(read(&mut slow), Err(Compacted));
    assert_eq!(read(&mut idle).as_deref(), Ok("b"));
    let floor = feed.0.lock().floor;
    assert_eq!(read(&mut reader(&feed, "", floor, 0)).map(|keys| keys.len() as u64), Ok(102 - floor));
    assert_eq!(read(&mut reader(&feed, "", floor - 1, 0)), Err(Compacted));
}

/// Goal: a reader gets a long message and the events around it, however long its staging took.
#[tokio::test(start_paused = true)]
async fn a_long_message_waits_for_its_readers() {
    for bytes in [3_500, 64 << 10] {
        let feed = feed();
        write(&feed, &["a"]);
        publish(&feed, Timestamp(1), bytes);
        publish(&feed, Timestamp(60_000), 1);
        write(&feed, &["b"]);
        assert_eq!(read(&mut reader(&feed, "", 1, 0)).as_deref(), Ok("ab"), "{bytes}");

        (0..10).for_each(|_| publish(&feed, Timestamp(60_000), bytes));
        assert!(feed.bytes() <= (5 << 10) + bytes as u64, "the ring grows by only one message");
        tokio::time::advance(LONG_MESSAGE_TIME).await;
        write(&feed, &["c"]);
        assert!(feed.bytes() <= 4 << 10);
    }
}

/// Goal: an idle reader's position follows the log, so that it can resume on another node.
#[test]
fn an_idle_reader_advances() {
    let feed = feed();
    let mut idle = reader(&feed, "b", 1, 0);
    assert_eq!(read(&mut idle).as_deref(), Ok(""));
    (0..100).for_each(|_| write(&feed, &["a"]));
    assert_eq!(read(&mut idle).as_deref(), Ok(""));
    assert_eq!(idle.position().index, 101);
    drop(idle);
    assert!(feed.0.lock().parked.is_empty());
}

/// Goal: a snapshot hides the events that it contains, so even a parked reader must learn of the gap.
#[test]
fn a_snapshot_ends_all_readers() {
    let feed = feed();
    let mut idle = reader(&feed, "b", 1, 0);
    assert_eq!(read(&mut idle).as_deref(), Ok(""));
    feed.reset(7, Stamp(0));
    assert_eq!(read(&mut idle), Err(Compacted));
    assert_eq!(read(&mut reader(&feed, "", 8, 0)).as_deref(), Ok(""));
}

proptest! {
    #[test]
    fn keys_wake_exactly_their_prefixes(
        prefixes in prop::collection::vec("[abc]{0,4}", 0..30),
        keys in prop::collection::vec("[abc]{1,5}", 1..20),
    ) {
        let mut parked = Parked::default();
        let mut wakeups = Vec::new();
        for prefix in &prefixes {
            let (sender, wakeup) = oneshot::channel();
            parked.insert(Bytes::from(prefix.clone()), sender);
            wakeups.push(wakeup);
        }
        parked.wake(keys.iter().map(String::as_bytes), 1);
        for (prefix, mut wakeup) in prefixes.iter().zip(wakeups) {
            prop_assert_eq!(wakeup.try_recv().is_ok(), keys.iter().any(|key| key.starts_with(prefix)), "{}", prefix);
        }
    }
}
