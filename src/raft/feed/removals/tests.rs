//! Tests of the table of removals.

use std::sync::Arc;

use super::authors::{Authors, MAX_NAMES};
use super::ledger::REMOTE_KEYS;
use super::table::CAPACITY;
use super::*;
use crate::engine::store::{Effects, Store};
use crate::model::{
    Class, Command, Condition, CredentialId, Database, Expiry, Key, Principal, Reason, Timestamp, Transaction,
};

fn table(max_bytes: u64) -> Removals {
    Removals::new(0, max_bytes, None)
}

fn gone(reason: Reason, index: u64) -> Gone {
    let class = (reason == Reason::Evicted).then_some(Class::Normal);
    Gone { reason, index, at: Timestamp(index * 10), class, by: None }
}

fn key(n: u64) -> Key {
    Key::new(n.to_string()).expect("a key")
}

fn push(removals: &Removals, n: u64, gone: Gone) {
    push_of_class(removals, n, &gone, Class::Normal);
}

fn push_of_class(removals: &Removals, n: u64, &Gone { reason, index, at, .. }: &Gone, class: Class) {
    let hash = removals.hash(Database::DEFAULT, key(n).as_bytes());
    removals.state.lock().table.put(Record { hash, index, at, reason, class, author: None });
}

/// Goal: the table returns the latest reason of each key, and never that of another key.
#[test]
fn the_latest_reason_is_told() {
    let removals = table(u64::MAX);
    assert_eq!(removals.find(&key(1)), None);
    push(&removals, 1, gone(Reason::Evicted, 5));
    push(&removals, 2, gone(Reason::Expired, 6));
    push(&removals, 1, gone(Reason::Deleted, 7));
    assert_eq!(removals.find(&key(1)), Some(gone(Reason::Deleted, 7)));
    assert_eq!(removals.find(&key(2)), Some(gone(Reason::Expired, 6)));
    push(&removals, 1, gone(Reason::Cleared, 6));
    assert_eq!(removals.find(&key(1)), Some(gone(Reason::Deleted, 7)), "noted late");
}

/// Goal: memory is bounded, recent removals are remembered, and old ones make room for them.
#[test]
fn old_removals_make_room_for_recent_ones() {
    let removals = table(u64::MAX);
    let last = 8 * CAPACITY as u64;
    for n in 0..=last {
        // Every second time it is the same key.
        push(&removals, if n % 2 == 0 { n } else { 1 }, gone(Reason::Evicted, n));
    }
    assert!(CAPACITY > 120_000 && removals.state.lock().table.sizes().0 <= 4 << 20);
    assert_eq!(removals.find(&key(last)), Some(gone(Reason::Evicted, last)));
    assert_eq!(removals.find(&key(1)), Some(gone(Reason::Evicted, last - 1)));
    let remembered = |from: u64, to: u64| {
        let there = (from..to).filter(|n| n % 2 == 0 && removals.find(&key(*n)).is_some()).count();
        there as f64 / ((to - from) / 2) as f64
    };
    let recent = remembered(last - CAPACITY as u64, last);
    assert!(recent > 0.99, "of half as many as there is room for, {recent} are remembered");
    let old = remembered(0, CAPACITY as u64);
    assert!(old < 0.01, "of what was removed long ago, {old} are remembered");
}

/// Goal: a forgotten removal counts as one of every key, except for those that are tracked.
#[test]
fn only_a_tracked_key_is_known_to_have_stayed_away() {
    let removals = Arc::new(table(0));
    let tracked = [1, 2].map(|n| removals.track(&key(n)));
    removals.track_remote(&key(3));
    [2, 4].into_iter().for_each(|n| push(&removals, n, gone(Reason::Deleted, 6)));
    let left = |index| [1, 2, 3, 4, 5].map(|n| removals.has_left(&key(n), index));
    assert_eq!(left(5), [false, true, false, true, false]);
    (10..20).for_each(|n| push(&removals, n, gone(Reason::Evicted, 7)));
    assert_eq!(left(5), [false, true, false, true, true]);
    assert_eq!(left(7), [false; 5]);
    drop(tracked);
    (0..REMOTE_KEYS).for_each(|_| removals.track_remote(&key(9)));
    assert_eq!((left(5), removals.state.lock().table.sizes().1), ([true; 5], 1));
    removals.skip_to(8);
    assert_eq!((left(7), left(8)), ([true; 5], [false; 5]));
}

/// Applies commands as the entry at `index`, and notes their removals.
fn carry_out(removals: &Removals, store: &mut Store, index: u64, commands: Vec<Command>) -> Effects {
    let mut effects = Effects::new();
    effects.begin(index, false);
    store.open_entry(Timestamp(index), &[], &mut effects);
    let mut noted = Noted::default();
    for command in commands {
        store.transact(&Transaction::single(command), &[], &mut effects);
        removals.note(&effects, &mut noted, store);
    }
    effects
}

fn set(n: u64) -> Command {
    Command::Set { key: key(n), value: "v".into(), expiry: Expiry::Never, condition: Condition::Always }
}

/// Goal: every removal of an entry is noted once and under its own reason, however many transactions it
/// has.
#[test]
fn what_each_transaction_of_an_entry_removes_is_noted() {
    let (removals, mut store) = (table(u64::MAX), Store::new());
    let delete = |n| Command::Delete { key: key(n), condition: Condition::Always };
    carry_out(&removals, &mut store, 5, (0..4).map(set).collect());
    carry_out(&removals, &mut store, 6, vec![delete(0), Command::Clear, set(0), delete(0), set(1), set(2)]);
    let reason = |n| removals.find(&key(n)).map(|gone| (gone.reason, gone.index));
    assert_eq!(reason(0), Some((Reason::Deleted, 6)));
    assert_eq!(reason(3), Some((Reason::Cleared, 6)));
    assert_eq!(reason(4), None);
}

/// Goal: a key that a FLUSHALL removed never gets the reason that ended a former life of it.
#[test]
fn an_older_reason_is_not_told_until_all_keys_of_a_flushall_are_noted() {
    let (removals, mut store) = (table(u64::MAX), Store::new());
    push(&removals, 1, gone(Reason::Expired, 5));
    carry_out(&removals, &mut store, 6, (0..5_000).map(set).collect());
    assert_eq!(removals.find(&key(1)), Some(gone(Reason::Expired, 5)));
    let effects = carry_out(&removals, &mut store, 7, vec![Command::Clear]);
    assert_eq!(effects.garbage.len(), 1, "it is noted later");
    assert_eq!(removals.find(&key(1)), None, "unknown, and not expired");
    push(&removals, 2, gone(Reason::Deleted, 8));
    assert_eq!(removals.find(&key(2)), Some(gone(Reason::Deleted, 8)), "what came later is certain");
    effects.garbage.iter().for_each(|garbage| removals.note_cleared(garbage, 7, Timestamp(70)));
    assert_eq!(removals.find(&key(1)), Some(gone(Reason::Cleared, 7)));
    push(&removals, 9_000, gone(Reason::Deleted, 3));
    assert_eq!(removals.find(&key(9_000)), Some(gone(Reason::Deleted, 3)), "no partial flush is left");
}

/// Goal: any number of other removals leaves four protected ones in a set, and WATCH still learns of what was forgotten.
#[test]
fn protected_keys_keep_half_of_a_set() {
    let removals = table(0);
    (1..=6).for_each(|n| push_of_class(&removals, n, &gone(Reason::Deleted, n), Class::Never));
    (7..100).for_each(|n| push(&removals, n, gone(Reason::Expired, n)));
    let known = Vec::from_iter((1..100).filter(|n| removals.find(&key(*n)).is_some()));
    assert_eq!(known, [3, 4, 5, 6, 96, 97, 98, 99]);
    assert_eq!([94, 95].map(|index| removals.has_left(&key(95), index)), [true, false]);
    push(&removals, 50, gone(Reason::Cleared, 40));
    assert_eq!(removals.find(&key(50)), None, "a late note is older than the forgotten removal");
}

/// Goal: no record survives entries that this node has not seen, neither in memory nor through a restart.
#[test]
fn a_gap_in_the_log_ends_all_reasons() {
    let removals = table(u64::MAX);
    push(&removals, 1, gone(Reason::Deleted, 5));
    removals.skip_to(9);
    [2, 3].into_iter().for_each(|n| push(&removals, n, gone(Reason::Expired, 8 + n)));
    assert_eq!(removals.find(&key(1)), None);
    let restarted = Removals::new(10, 1 << 20, Some(removals.save(10)));
    assert_eq!([1, 2, 3].map(|n| restarted.find(&key(n))), [None, Some(gone(Reason::Expired, 10)), None]);
}

/// Goal: the names are bounded, and the number of a forgotten name never stands for another one.
#[test]
fn the_oldest_name_is_forgotten() {
    let mut authors = Authors::default();
    let token = |id: usize| Principal::Credential(CredentialId(id as u64));
    let numbers =
        Vec::from_iter((0..=MAX_NAMES).map(|id| authors.add(token(id), id.to_string().into()).unwrap()));
    assert_eq!((authors.name(numbers[0]), authors.number(&token(0))), (None, None));
    assert_eq!((authors.name(numbers[1]), authors.names().count()), (Some("1".into()), MAX_NAMES));
}
