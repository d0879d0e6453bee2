//! Predictions about entries in flight agree with their apply.

use std::sync::Arc;

use proptest::collection::vec;
use proptest::prelude::*;

use super::{Footprint, Unapplied};
use crate::engine::store::tests::{Step, config, key, run, settings, step, store_at, write};
use crate::engine::store::{Effects, Limits, Prebuilt, Rights, Store};
use crate::model::{
    Base, Command, Condition, Expiry, Key, Kind, Level, LogEntry, Policy, Round, Settings, Tags, Timestamp,
    Touch, Transaction, Ttl, codec,
};

fn encoded(at: Timestamp, round: &Round) -> bytes::Bytes {
    codec::encode_round(&Tags::default(), Level::CLASSES, at, &[], round)
}

/// The round of these steps on top of `in_flight`, or on the store alone. `None` if it fails or has to wait.
fn evaluate(store: &Store, at: Timestamp, steps: &[Step], in_flight: Option<&[Unapplied]>) -> Option<Round> {
    let source = |key: &Key| store.fetch(key);
    let forecaster = |key: &Key| store.forecast(key, in_flight?, at);
    let mut view = store.round_view(at, &source);
    in_flight.into_iter().for_each(|_| view.overlap(&forecaster, false));
    view.act_as(Rights::All.permit());
    steps.iter().for_each(|step| _ = run(&mut view, step));
    view.check().and_then(|()| view.check_space(u64::MAX, false)).ok()?;
    let premises = view.take_premises(store.registry.rounds + in_flight.map_or(0, <[_]>::len) as u64);
    Some(Round { base: premises.map_or(store.base(), Base::Premises), mutations: view.take_mutations() })
}

fn set(number: usize, length: usize) -> Command {
    let ttl = Expiry::After(Ttl::from_millis(1_000 + number as u64).unwrap());
    let expiry = if number % 4 == 3 { Expiry::Never } else { ttl };
    Command::Set {
        key: numbered(number),
        value: vec![0; length].into(),
        expiry,
        condition: Condition::Always,
    }
}

fn numbered(number: usize) -> Key {
    key(number as u8 % 2, &number.to_string())
}

fn full_store(policy: Policy) -> Store {
    let settings = Settings { max_bytes: 5_000, eviction: policy.base(), ..Settings::default() };
    let mut store = store_at(Level::CLASSES, (settings, policy));
    (0..30).for_each(|number| _ = write(&mut store, &[Step::Plain(set(number, 100))]));
    store
}

fn entry(store: &Store, touches: Vec<Touch>, commands: impl Iterator<Item = Command>) -> LogEntry {
    LogEntry {
        level: Level::CLASSES,
        at: store.now(),
        touches,
        transactions: commands.map(Transaction::single).collect(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..config() })]

    /// Goal: an overlapping round applies only if a round on the real state has the same mutations. Without limits it always applies.
    #[test]
    fn an_overlapping_round_equals_one_that_has_waited(settings in settings(), flights in vec(vec(vec(step(), 1..3), 2..7), 2..6)) {
        let mut store = store_at(Level::CLASSES, settings);
        let limits = Limits::targets(&settings.0);
        for flight in flights {
            let (mut in_flight, mut entries, mut at) = (Vec::new(), Vec::new(), store.now());
            for steps in flight {
                at = Timestamp(at.0 + 4);
                let Some(round) = evaluate(&store, at, &steps, Some(&in_flight)) else { continue };
                let bytes = encoded(at, &round);
                prop_assert_eq!(codec::decode_any(&bytes).unwrap().1, Some(round.clone()));
                entries.push((at, steps, round));
                let Some(footprint) = Footprint::of(&bytes).map(Arc::new) else { break };
                in_flight.push(Unapplied { footprint, round: Some(store.registry.rounds + in_flight.len() as u64) });
            }
            for (at, steps, round) in entries {
                let waited = evaluate(&store, at, &steps, None).map(|round| round.mutations);
                let most = Footprint::of(&encoded(at, &round)).map_or(u64::MAX, |known| store.bytes() + known.growth.bytes);
                if store.apply_round((at, &[]), &round, Prebuilt::default(), &mut Effects::new()) {
                    prop_assert_eq!(Some(round.mutations), waited);
                } else {
                    prop_assert!(settings.0.max_bytes + settings.0.max_keys > 0);
                }
                prop_assert!(store.bytes() <= limits.max_bytes.min(most) && store.len() <= limits.max_keys);
            }
        }
    }

    /// Goal: under every policy, a key that counts as unaffected has its version after the entry.
    #[test]
    fn an_unaffected_key_survives(
        policy in prop::sample::select(&Policy::ALL[..]),
        entries in vec((vec(0..40_usize, 0..12), vec((0..40_usize, 0..300_usize), 1..4)), 1..12),
    ) {
        let mut store = full_store(policy);
        for (used, writes) in entries {
            let used = used.into_iter().filter_map(|number| store.fetch(&numbered(number)));
            let touches = used.map(|stored| Touch { slot: stored.slot, version: stored.version }).collect();
            let entry = entry(&store, touches, writes.into_iter().map(|(number, length)| set(number, length)));
            let footprints = [Footprint::of(&codec::encode(&entry)).unwrap()];
            let keys: Vec<_> = (0..40).map(numbered).filter(|key| store.is_unaffected(key, &footprints)).collect();
            let versions = |store: &Store| Vec::from_iter(keys.iter().map(|key| store.fetch(key).map(|stored| stored.version)));
            let before = versions(&store);
            store.open_entry(entry.at, &entry.touches, &mut Effects::new());
            entry.transactions.iter().for_each(|transaction| store.transact(transaction, &[], &mut Effects::new()));
            prop_assert_eq!(versions(&store), before);
        }
    }
}

#[test]
fn a_write_to_a_full_store_affects_only_the_next_victims() {
    for policy in [Policy::Lru, Policy::Lfu, Policy::VolatileLru, Policy::VolatileLfu, Policy::VolatileTtl] {
        let store = full_store(policy);
        let footprints =
            [Footprint::of(&codec::encode(&entry(&store, Vec::new(), [set(50, 200)].into_iter()))).unwrap()];
        let affected = (0..30).filter(|number| !store.is_unaffected(&numbered(*number), &footprints));
        assert!((1..=2).contains(&affected.count()), "{policy:?}");
    }
}

/// Goal: a round that the store applies during an evaluation does not count twice.
#[test]
fn a_forecast_skips_the_rounds_that_have_applied() {
    let mut store = store_at(Level::CLASSES, (Settings::default(), Policy::Lru));
    let (at, push) = (store.now(), [Step::Add(key(0, "a"), Kind::List, 1, 1)]);
    let first = evaluate(&store, at, &push, None).unwrap();
    let in_flight =
        [Unapplied { footprint: Footprint::of(&encoded(at, &first)).unwrap().into(), round: Some(0) }];
    let before = evaluate(&store, at, &push, Some(&in_flight)).unwrap().mutations;
    assert_ne!(before, first.mutations);
    store.apply_round((at, &[]), &first, Prebuilt::default(), &mut Effects::new());
    assert_eq!(evaluate(&store, at, &push, Some(&in_flight)).unwrap().mutations, before);
}
