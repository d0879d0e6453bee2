//! The sweep of fields, where it meets eviction and moves.

use std::sync::Arc;

use super::*;
use crate::engine::store::Prebuilt;
use crate::model::{
    Attempt, Catalog, Command, Condition, Eviction, Expiry, Level, Move, Mutation, Operation, Outcome, Round,
    SettingsChange, ShardId, Transaction, encode_deadlines,
};

fn key(name: &str) -> Key {
    Key::new(name.to_owned()).unwrap()
}

fn run(store: &mut Store, command: impl Into<Command>) -> Outcome {
    let mut effects = Effects::new();
    effects.begin(1, true);
    store.transact(&Transaction::single(command.into()), &[], &mut effects);
    effects.outcomes[0]
}

fn pass(store: &mut Store, now: u64) {
    store.open_entry(Timestamp(now), &[], &mut Effects::new());
}

fn new_store() -> Store {
    let mut store = Store::new();
    run(&mut store, Command::Raise(Level::LATEST));
    store
}

/// Writes a hash whose first `expiring` fields expire at time 10.
fn put(store: &mut Store, name: &str, (fields, expiring): (usize, usize), value_bytes: usize) {
    let names: Vec<_> = (0..fields).map(|n| n.to_string()).collect();
    let values = Elements::from_pairs(names.iter().map(|name| (name, vec![0; value_bytes])));
    let deadlines = names[..expiring].iter().map(|name| (name.as_bytes(), Some(Timestamp(10))));
    let edits = [Edit::Put(values), Edit::Expire(encode_deadlines(deadlines))];
    let mutations = edits.map(|edit| Mutation::Edit { key: key(name), kind: Kind::Hash, edit }).into();
    let round = Round { base: store.base(), mutations };
    assert!(store.apply_round((store.now(), &[]), &round, Prebuilt::default(), &mut Effects::new()));
}

fn length(store: &Store, name: &str) -> usize {
    store.fetch(&key(name)).map_or(0, |stored| stored.entry.collection().unwrap().len())
}

/// Goal: one entry removes a bounded number of fields and bytes, and further entries are due until none is left.
#[test]
fn the_sweep_takes_bounded_steps() {
    for (fields, value_bytes, step) in [(5_000, 1, FIELD_SWEEP_STEPS), (5, FIELD_SWEEP_BYTES / 2, 2)] {
        let mut store = new_store();
        put(&mut store, "h", (fields + 1, fields), value_bytes);
        pass(&mut store, 9);
        for left in [fields, fields - step, fields - 2 * step] {
            assert_eq!((length(&store, "h"), store.next_deadline()), (left + 1, Some(Timestamp(10))));
            pass(&mut store, 10);
        }
        assert_eq!((length(&store, "h"), store.next_deadline()), (1, None));
    }
}

/// Goal: hashes that have ended make room before any key is evicted, and a policy for keys
/// with a TTL spares a hash that has none.
#[test]
fn ended_hashes_go_first_and_fields_make_no_key_volatile() {
    let mut store = new_store();
    let set = |name| Command::Set {
        key: key(name),
        value: "v".into(),
        expiry: Expiry::Never,
        condition: Condition::Always,
    };
    let limit = |max_keys, eviction| {
        Command::Configure(SettingsChange {
            max_keys: Some(max_keys),
            eviction: Some(eviction),
            ..Default::default()
        })
    };
    run(&mut store, set("oldest"));
    (0..4_000).for_each(|n| put(&mut store, &format!("h{n}"), (1, 1), 1));
    run(&mut store, limit(4_001, Eviction::VolatileTtl));
    assert_eq!(run(&mut store, set("new")), Outcome::OutOfMemory);

    pass(&mut store, 10);
    let left = store.len();
    run(&mut store, limit(left, Eviction::Lru));
    assert!(left > 1 && matches!(run(&mut store, set("new")), Outcome::Written { .. }));
    assert_eq!((store.len(), store.counters().evictions), (left, 0));
}

/// Goal: a hash with an expired field does not move, or the field would live on in the target. A frozen hash stays as it
/// is, and its fields expire after a thaw.
#[test]
fn expired_fields_are_swept_before_a_freeze_and_not_during_it() {
    const ATTEMPT: Attempt = Attempt { move_id: 7, number: 1 };
    let source = || {
        let mut store = new_store();
        let moves = vec![Move { id: 7, from: ShardId(0), to: ShardId(1), slots: 0..16_384, bytes: 1 }];
        let catalog = Arc::new(Catalog { moves, ..Catalog::first(1, Vec::new()) });
        run(&mut store, Operation::Join { id: ShardId::FIRST, cluster: 1, catalog });
        put(&mut store, "h", (3_001, 3_000), 1);
        store
    };
    let mut store = source();
    for outcome in [Outcome::Aborted, Outcome::Configured] {
        pass(&mut store, 10);
        assert_eq!(run(&mut store, Operation::Freeze(ATTEMPT)), outcome);
    }

    let mut store = source();
    assert_eq!(run(&mut store, Operation::Freeze(ATTEMPT)), Outcome::Configured);
    pass(&mut store, 10);
    assert_eq!((length(&store, "h"), store.next_deadline()), (3_001, None));
    run(&mut store, Operation::Thaw(ATTEMPT));
    (0..2).for_each(|_| pass(&mut store, 10));
    assert_eq!(length(&store, "h"), 1);
}
