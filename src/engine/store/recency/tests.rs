//! Eviction rules: who goes, and that every replica agrees.

use proptest::prelude::*;

use super::*;
use crate::engine::store::tests::{
    Step, all_keys, config, evaluate, key, load, rounds, settings, store_at, write,
};
use crate::engine::store::{Limits, Loader, Prebuilt, Walk};
use crate::model::{
    Ceiling, Command, Condition, Database, Eviction, EvictionRules, Expiry, Level, Operation, Outcome,
    Policy, Reason, RegistryChange, Settings, SettingsChange, Swap, Transaction, Ttl,
};

const RULES: [&str; 5] = [
    "",
    "last collections",
    "never collections, last prefix=a",
    "never prefix=a, last prefix=b",
    "never database=1, normal prefix=c, last database=0",
];

fn evicting() -> impl Iterator<Item = Policy> {
    Policy::ALL.into_iter().filter(|policy| *policy != Policy::NoEviction)
}

fn limited(max_keys: u64, policy: Policy, rules: &str) -> Store {
    let settings = Settings { max_keys, eviction: policy.base(), ..Settings::default() };
    let mut store = store_at(Level::CLASSES, (settings, policy));
    begin_rules(&mut store, rules);
    finish(&mut store);
    store
}

fn run(store: &mut Store, command: impl Into<Command>) -> Outcome {
    let mut effects = Effects::new();
    effects.begin(1, true);
    store.transact(&Transaction::single(command.into()), &[], &mut effects);
    effects.outcomes[0]
}

fn replacing(base: u64, rules: &str) -> Operation {
    Operation::Registry(RegistryChange::EvictionRules {
        base,
        rules: Box::new(EvictionRules::parse(rules).unwrap()),
    })
}

fn begin_rules(store: &mut Store, rules: &str) {
    assert_eq!(run(store, replacing(store.registry.eviction_hash(), rules)), Outcome::Configured);
}

fn tick(store: &mut Store) {
    store.open_entry(store.now(), &[], &mut Effects::new());
}

fn finish(store: &mut Store) {
    while store.is_reclassifying() {
        tick(store);
    }
}

fn set(key: Key, condition: Condition) -> Command {
    Command::Set {
        key,
        value: "v".into(),
        expiry: Expiry::After(Ttl::from_millis(60_000).unwrap()),
        condition,
    }
}

/// Returns the number of writes that succeed.
fn fill(store: &mut Store, prefix: &str, count: u32) -> usize {
    (0..count)
        .filter(|n| run(store, set(key(0, &format!("{prefix}{n}")), Condition::Always)).is_success())
        .count()
}

fn keys(store: &Store) -> [u64; 3] {
    store.class_stats().map(|class| class.keys)
}

/// The store as a snapshot has it. `meanwhile` runs after the snapshot has begun.
fn snapshot(store: &mut Store, meanwhile: impl FnOnce(&mut Store)) -> Store {
    let mut loader = Loader::new(store.begin_cut(usize::MAX).unwrap());
    for change in store.registry.own_changes() {
        loader.push_registry(&RegistryChange::decode(&change.encode()).unwrap());
    }
    meanwhile(store);
    while store
        .walk_all(usize::MAX, usize::MAX, &mut |record, collection| load(&mut loader, record, collection))
        == Walk::More
    {}
    store
        .end_cut(&mut Effects::new())
        .unwrap()
        .visit_all(&mut |record, collection| load(&mut loader, record, collection));
    Store::load(loader).unwrap()
}

/// Goal: old jobs stay under every policy, and the search for victims does not pass them.
#[test]
fn protected_keys_stay_and_cost_no_search() {
    for policy in evicting() {
        let mut store = limited(1_000, policy, "");
        fill(&mut store, "job", 600);
        fill(&mut store, "lock", 200);
        begin_rules(&mut store, "never prefix=job, last prefix=lock");
        finish(&mut store);
        assert_eq!(fill(&mut store, "page", 2_000), 2_000);
        assert_eq!(keys(&store), [200, 200, 600], "{policy:?}");
        assert_eq!(store.victims_considered(), 1_800, "{policy:?}");
    }
}

/// Goal: `last` rejects no write, and shrinks to half of what `never` leaves.
#[test]
fn last_keys_keep_their_half() {
    for policy in evicting() {
        let mut store = limited(100, policy, "never prefix=job, last prefix=user");
        assert_eq!(fill(&mut store, "job", 20) + fill(&mut store, "user", 200), 220);
        store.open_entry(Timestamp(200), &[], &mut Effects::new());
        assert_eq!(fill(&mut store, "page", 500), 500);
        assert_eq!(keys(&store), [40, 40, 20], "{policy:?}");
        assert_eq!(store.class_stats().map(|class| class.evictions), [460, 160, 0]);
    }
}

/// Goal: below their half, `last` keys go if the policy spares all normal ones.
#[test]
fn last_keys_go_before_a_write_fails() {
    let mut store = limited(10, Policy::VolatileLru, "last prefix=lock");
    fill(&mut store, "lock", 2);
    let added =
        (0..11).filter(|n| run(&mut store, Command::Add { key: key(0, &n.to_string()), by: 1 }).is_success());
    assert_eq!((added.count(), keys(&store)), (10, [10, 0, 0]));
}

/// Goal: a rejected write evicts nothing, a lowered limit spares `never` keys without further entries, and they expire.
#[test]
fn never_keys_only_expire() {
    for policy in evicting() {
        let mut store = limited(10, policy, "never prefix=job");
        assert_eq!(fill(&mut store, "job", 9) + fill(&mut store, "page", 1), 10);
        write(&mut store, &["x", "y"].map(|name| Step::Plain(set(key(0, name), Condition::Always))));
        assert!(store.fetch(&key(0, "page0")).is_some() && store.len() == 10);
        assert_eq!(fill(&mut store, "job", 12), 10);
        run(
            &mut store,
            Command::Configure(SettingsChange { max_keys: Some(3), ..SettingsChange::default() }),
        );
        tick(&mut store);
        assert_eq!((keys(&store), store.has_more_to_evict()), ([0, 0, 10], false));
        store.open_entry(Timestamp(100_000), &[], &mut Effects::new());
        assert!(store.is_empty());
    }
}

/// Goal: a replica that loads a snapshot of a running change ends it at the same entry, although its table of slots is
/// shorter, and evicts the same keys.
#[test]
fn a_snapshot_during_a_change_evicts_the_same_keys() {
    for policy in [Policy::Lfu, Policy::VolatileTtl, Policy::Random] {
        let mut store = limited(9_000, policy, "");
        fill(&mut store, "k", 9_000);
        for n in 5_000..9_000 {
            run(&mut store, Command::Delete { key: key(0, &format!("k{n}")), condition: Condition::Always });
        }
        begin_rules(&mut store, "last prefix=k, never prefix=k4");
        tick(&mut store);
        assert!(store.is_reclassifying());
        let mut loaded = snapshot(&mut store, tick);
        tick(&mut loaded);
        for replica in [&mut store, &mut loaded] {
            fill(replica, "page", 4_500);
            assert_eq!(keys(replica), [4_000, 3_889, 1_111]);
        }
        assert_eq!(store.state_hash(), loaded.state_hash());
    }
}

#[test]
fn a_swap_hides_no_key_from_a_change() {
    let mut store = limited(0, Policy::Lru, "");
    run(&mut store, set(key(1, "job"), Condition::Always));
    begin_rules(&mut store, "never prefix=job");
    tick(&mut store);
    write(&mut store, &[Step::Swap(Swap(Database::DEFAULT, Database::EACH[1]))]);
    finish(&mut store);
    assert_eq!(keys(&store), [0, 0, 1]);
}

/// Goal: of two concurrent changes, the second does not undo the first.
#[test]
fn rules_replace_only_their_base() {
    let mut store = limited(0, Policy::Lru, "never prefix=job");
    assert_eq!(run(&mut store, replacing(0, "last collections")), Outcome::Aborted);
}

/// Goal: logs of lower levels replay as they did.
#[test]
fn a_rejected_set_is_a_use_from_level_6_on() {
    for (level, stays) in [(Level::TAGS, false), (Level::CLASSES, true)] {
        let settings = Settings { max_keys: 2, eviction: Eviction::Lru, ..Settings::default() };
        let mut store = store_at(level, (settings, Policy::Lru));
        for name in ["seen", "a", "seen", "b"] {
            run(&mut store, set(key(0, name), Condition::Absent));
        }
        assert_eq!(store.fetch(&key(0, "seen")).is_some(), stays);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, ..config() })]

    /// Goal: through renames, swaps, changes of type, of deadlines and of the rules, each key has the class of the rules,
    /// every admitted round fits, and a loaded replica stays equal.
    #[test]
    fn classes_follow_every_write(settings in settings(), rounds in rounds(), first in 0..RULES.len()) {
        let mut store = store_at(Level::CLASSES, settings);
        for (number, units) in rounds.iter().enumerate() {
            if number % 7 == 0 {
                begin_rules(&mut store, RULES[(first + number) % RULES.len()]);
            }
            let at = Timestamp(store.now().0 + 9);
            let (round, _) = evaluate(&store, at, units);
            let apply = |store: &mut Store, effects: &mut Effects| {
                assert!(store.apply_round((at, &[]), &round, Prebuilt::default(), effects));
            };
            let was_settled = !store.is_reclassifying();
            let mut effects = Effects::new();
            let mut loaded = snapshot(&mut store, |store| apply(store, &mut effects));
            apply(&mut loaded, &mut Effects::new());
            prop_assert_eq!((store.state_hash(), store.class_stats()), (loaded.state_hash(), loaded.class_stats()));
            let limits = Limits::targets(&settings.0);
            prop_assert!(store.bytes() <= limits.max_bytes && store.len() <= limits.max_keys);
            if !was_settled {
                continue;
            }
            for (removal, crate::engine::store::Circumstances { database, .. }) in effects.removals_after(0) {
                let class = store.registry.eviction_rules().class(database, removal.key, Kind::String, false);
                prop_assert!(removal.reason != Reason::Evicted || class != Class::Never);
            }
            let mut counts = [0; 3];
            for key in all_keys() {
                let Some(stored) = store.fetch(&key) else { continue };
                prop_assert_eq!(stored.class, store.class_for(&key, stored.entry.kind(), stored.entry.deadline));
                counts[stored.class as usize] += 1;
            }
            prop_assert_eq!(keys(&store), counts);
        }
    }
}

/// Goal: whatever share the `last` keys have, each ceiling takes only its own class, and the normal keys first.
#[test]
fn a_container_takes_last_keys_only_after_all_normal_ones() {
    for policy in evicting() {
        let mut store = limited(0, policy, "never prefix=a, last prefix=b");
        run(&mut store, Command::Raise(Level::LONG_VALUES));
        run(
            &mut store,
            Command::Configure(SettingsChange { max_bytes: Some(1 << 20), ..SettingsChange::default() }),
        );
        for (prefix, count) in [("a", 20), ("b", 200), ("c", 20)] {
            fill(&mut store, prefix, count);
        }
        let mut shrink = |normal_bytes: fn(u64) -> u64, last_bytes: fn(u64) -> u64| {
            let bytes = store.bytes();
            run(
                &mut store,
                Operation::Shrink(Ceiling {
                    normal_bytes: normal_bytes(bytes),
                    last_bytes: last_bytes(bytes),
                }),
            );
            keys(&store)
        };
        assert_eq!(shrink(|bytes| bytes - 1, |_| 0), [19, 200, 20], "{policy:?}");
        assert_eq!(shrink(|_| 0, |bytes| bytes), [0, 200, 20], "{policy:?}");
        assert_eq!(shrink(|_| 0, |bytes| bytes - 1), [0, 199, 20], "{policy:?}");
        assert_eq!(shrink(|_| 0, |_| 0), [0, 0, 20], "{policy:?}");
    }
}

/// Goal: an eviction for a container removes the keys that a lowered limit would, and leaves the limit.
#[test]
fn a_ceiling_evicts_like_a_limit() {
    let limit = |max_bytes| {
        Command::Configure(SettingsChange { max_bytes: Some(max_bytes), ..SettingsChange::default() })
    };
    for policy in evicting() {
        let [mut held, mut lowered] = [(); 2].map(|()| {
            let mut store = limited(0, policy, "never prefix=a, last prefix=b");
            run(&mut store, Command::Raise(Level::CEILING));
            run(&mut store, limit(1 << 20));
            for (prefix, count) in [("a", 20), ("b", 100), ("c", 100)] {
                fill(&mut store, prefix, count);
            }
            store
        });
        run(&mut held, Operation::Evict { max_bytes: 7_000 });
        run(&mut lowered, limit(7_000));
        tick(&mut lowered);
        run(&mut lowered, limit(1 << 20));
        assert!(held.bytes() <= 7_000);
        assert_eq!(held.state_hash(), lowered.state_hash(), "{policy:?}");
    }
}
