//! Rounds: what a view shows is what apply stores, on every replica and in every snapshot.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::model::codec::{decode_any, encode_round};
use crate::model::{
    Command, Condition, Database, Edit, Elements, Eviction, Expiry, Key, Kind, Level, Mutation, Policy,
    Principal, Reason, Round, Score, Settings, Swap, Timestamp, Transaction, Ttl, encode_deadlines,
};

/// Type, sorted elements and deadline of a key.
type Shown = (Kind, Vec<(Vec<u8>, Vec<u8>)>, Option<Timestamp>);

#[derive(Clone, Debug)]
pub(super) enum Step {
    Plain(Command),
    Splice(Key, usize),
    /// Adds this many elements, numbered from the first number on.
    Add(Key, Kind, usize, usize),
    Remove(Key, Kind, usize, usize),
    Store(Key, Kind, usize),
    /// Gives the present ones among these fields a time to live, or none.
    Expire(Key, usize, usize, Option<u64>),
    Copy(Key, Key),
    Rename(Key, Key),
    Clear(Database),
    Swap(Swap),
}

const DATABASES: [u8; 3] = [0, 1, 15];

pub(super) fn key(database: u8, name: &str) -> Key {
    Key::new(name.to_owned()).unwrap().in_database(Database::new(database).unwrap())
}

pub(super) fn all_keys() -> Vec<Key> {
    DATABASES.into_iter().flat_map(|database| ["a", "b", "c"].map(|name| key(database, name))).collect()
}

fn elements(kind: Kind, from: usize, count: usize) -> Elements {
    Elements::from_pairs((from..from + count).map(|n| match kind {
        Kind::Hash | Kind::Stream => (n.to_string(), vec![b'v'; (n + count) % 20]),
        Kind::SortedSet => (n.to_string(), Score::new(((n + count) % 7) as f64).0.to_vec()),
        _ => (n.to_string(), Vec::new()),
    }))
}

pub(super) fn step() -> impl Strategy<Value = Step> {
    let key = || prop::sample::select(all_keys());
    let kind = || prop::sample::select(&Kind::ALL[1..]);
    let count = || prop_oneof![30 => 1..5_usize, 6 => 100..200_usize, 1 => Just(view::HEAVY_ELEMENTS + 1)];
    let after = (1..40_u64).prop_map(|ms| Expiry::After(Ttl::from_millis(ms).unwrap()));
    let expiry = prop_oneof![Just(Expiry::Never), Just(Expiry::Keep), Just(Expiry::At(Timestamp(1))), after];
    let condition =
        prop::sample::select(vec![Condition::Always, Condition::String, Condition::AbsentOrString]);
    let plain = (key(), expiry, condition, 0..4, prop_oneof![0..3_usize, Just(3_000)]).prop_map(
        |(key, expiry, condition, which, length)| match which {
            0 => Command::Set { key, value: vec![b'1'; length].into(), expiry, condition },
            1 => Command::Delete { key, condition },
            2 => Command::Add { key, by: 3 },
            _ => Command::Expire { key, expiry, condition: Condition::Always },
        },
    );
    prop_oneof![
        10 => plain.prop_map(Step::Plain),
        6 => (key(), prop_oneof![0..3_000_usize, 16_000..19_000_usize]).prop_map(|(key, offset)| Step::Splice(key, offset)),
        16 => (key(), kind(), 0..150_usize, count()).prop_map(|(key, kind, from, n)| Step::Add(key, kind, from, n)),
        16 => (key(), kind(), 0..3_usize, count()).prop_map(|(key, kind, from, n)| Step::Remove(key, kind, from, n)),
        2 => (key(), kind(), count()).prop_map(|(key, kind, count)| Step::Store(key, kind, count)),
        8 => (key(), 0..4_usize, count()).prop_map(|(key, from, n)| Step::Add(key, Kind::Hash, from, n)),
        24 => (key(), 0..3_usize, count(), prop::option::weighted(0.9, 1..30_u64))
            .prop_map(|(key, from, n, ttl_ms)| Step::Expire(key, from, n, ttl_ms)),
        3 => (key(), key()).prop_map(|(from, to)| Step::Copy(from, to)),
        3 => (key(), key()).prop_map(|(from, to)| Step::Rename(from, to)),
        1 => key().prop_map(|key| Step::Clear(key.database())),
        4 => (key(), key()).prop_map(|(one, other)| Step::Swap(Swap(one.database(), other.database()))),
    ]
}

pub(super) fn run(view: &mut View<'_>, step: &Step) -> Result<(), Fault> {
    match step {
        Step::Plain(command) => view.execute(command.clone()).map(drop),
        Step::Splice(key, offset) => view.splice(key, *offset, Bytes::from(offset.to_string())),
        // Odd numbers leave the edit pending.
        Step::Add(key, Kind::List, from, count) if from % 2 == 1 => {
            let rank = if from % 4 == 1 {
                view.length_to_push(key)?
            } else {
                view.length_to_push(key).map(|_| 0)?
            };
            view.push(key, rank, elements(Kind::List, *from, *count))
        }
        Step::Add(key, kind, from, count) if from % 2 == 1 && *kind != Kind::Stream => {
            let elements = elements(*kind, *from, *count);
            view.put_elements(key, *kind, Vec::from_iter(elements.iter()).into_iter(), |_, _| true).map(drop)
        }
        Step::Add(key, kind, from, count) => {
            view.edit(key, *kind, Edit::fill(*kind, elements(*kind, *from, *count)))
        }
        Step::Remove(key, Kind::List, from, count) => {
            let length = view.collection(key, Kind::List)?.len();
            view.edit(key, Kind::List, Edit::remove_range(length.min(*from)..length.min(from + count)))
        }
        Step::Remove(key, kind, from, count) => {
            view.edit(key, *kind, Edit::Remove(elements(*kind, *from, *count)))
        }
        Step::Store(key, kind, count) => view.store(key, *kind, elements(*kind, 0, *count).iter()),
        Step::Expire(key, from, count, ttl_ms) => {
            let ((hash, now), names) = (view.hash(key)?, elements(Kind::Set, *from, *count));
            let present = names.iter().filter(|(name, _)| hash.field(name, now).is_some());
            let fields =
                encode_deadlines(present.map(|(name, _)| (name, ttl_ms.map(|ms| Timestamp(now.0 + ms)))));
            view.edit(key, Kind::Hash, Edit::Expire(fields))
        }
        Step::Copy(from, to) | Step::Rename(from, to) if from == to => Ok(()),
        Step::Copy(from, to) => view.copy(from, to),
        Step::Rename(from, to) => view.rename(from, to),
        Step::Clear(database) => view.clear(*database),
        Step::Swap(swap) => view.swap(*swap).map(drop),
    }
}

fn show(view: &mut View<'_>) -> BTreeMap<Key, Shown> {
    let now = view.now();
    let shown = |key: Key| {
        let entry = view.peek(&key).unwrap()?;
        let mut pairs: Vec<_> = match &entry.value {
            Value::String(string) => vec![(string.to_vec(), Vec::new())],
            Value::Collection(all) => {
                let live = all.without_expired(now).unwrap_or_else(|| all.clone());
                let pairs = live.iter().chain(live.deadline_pairs());
                pairs.map(|(name, value)| (name.to_vec(), value.to_vec())).collect()
            }
        };
        if matches!(entry.kind(), Kind::Set | Kind::Hash) {
            pairs.sort();
        }
        Some((key, (entry.kind(), pairs, entry.deadline)))
    };
    all_keys().into_iter().filter_map(shown).collect()
}

pub(super) fn contents(store: &Store) -> BTreeMap<Key, Shown> {
    show(&mut store.view(&Principal::Node, store.now(), all_keys().into_iter()).unwrap())
}

fn new_store(settings: Settings) -> Store {
    store_at(Level::TAGS, (settings, settings.eviction.into()))
}

pub(super) fn store_at(level: Level, (settings, policy): (Settings, Policy)) -> Store {
    let mut store = Store::new();
    let mut commands = vec![Command::Initialize { hash_seed: 7, settings }, Command::Raise(level)];
    commands.extend(policy.refinement());
    store.open_entry(Timestamp(100), &[], &mut Effects::new());
    store.transact(
        &Transaction { commands, ..Transaction::single(Command::Clear) },
        &[],
        &mut Effects::new(),
    );
    store
}

/// Evaluates each list of steps as a unit. Returns the round, and the state that the view showed.
pub(super) fn evaluate(store: &Store, at: Timestamp, units: &[Vec<Step>]) -> (Round, BTreeMap<Key, Shown>) {
    let source = |key: &Key| store.fetch(key);
    let mut view = store.round_view(at, &source);
    view.act_as(Rights::All.permit());
    for unit in units {
        let before = show(&mut view);
        view.begin();
        unit.iter().for_each(|step| _ = run(&mut view, step));
        if view.check().and_then(|()| view.check_space(u64::MAX, false)).is_err() {
            view.roll_back();
            assert_eq!(show(&mut view), before, "a rollback leaves nothing");
        }
    }
    let shown = show(&mut view);
    (Round { base: store.base(), mutations: view.take_mutations() }, shown)
}

/// Runs steps that must fit.
pub(super) fn write(store: &mut Store, steps: &[Step]) -> Effects {
    let (round, _) = evaluate(store, store.now(), &[steps.to_vec()]);
    let mut effects = Effects::new();
    assert!(store.apply_round((store.now(), &[]), &round, Prebuilt::default(), &mut effects));
    effects
}

pub(super) fn load(loader: &mut Loader, record: RecordRef<'_>, held: Option<Held>) {
    match held.map(Held::into_value) {
        None => loader.push(record).unwrap(),
        Some(Value::String(string)) => loader.push(RecordRef { value: &string, ..record }).unwrap(),
        Some(Value::Collection(collection)) => {
            parts(&collection)
                .for_each(|part| loader.push_part(RecordRef { value: &part, ..record }).unwrap());
        }
    }
}

pub(super) fn settings() -> impl Strategy<Value = (Settings, Policy)> {
    let limits = prop::sample::select(vec![(0, 0), (0, 3), (6_000, 0), (20_000, 5)]);
    (limits, prop::sample::select(&Policy::ALL[..])).prop_map(|((max_bytes, max_keys), policy)| {
        (Settings { max_bytes, max_keys, eviction: policy.base(), ..Settings::default() }, policy)
    })
}

fn level() -> impl Strategy<Value = Level> {
    prop::sample::select(vec![Level::TAGS, Level::CLASSES])
}

pub(super) fn rounds() -> impl Strategy<Value = Vec<Vec<Vec<Step>>>> {
    use prop::collection::vec;
    vec(vec(vec(step(), 1..3), 1..4), 4..16)
}

pub(super) fn config() -> ProptestConfig {
    ProptestConfig { cases: 48, rng_seed: prop::test_runner::RngSeed::Fixed(4), ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(config())]

    /// Goal: the store ends as the view showed, apart from evicted keys that the round did not name, and within its
    /// limits. A replica that decodes the entry and builds heavy edits ahead gets the same state.
    #[test]
    fn apply_stores_what_the_view_showed(level in level(), settings in settings(), rounds in rounds()) {
        let (mut leader, mut follower) = (store_at(level, settings), store_at(level, settings));
        for units in rounds {
            let at = Timestamp(leader.now().0 + 9);
            let (round, mut shown) = evaluate(&leader, at, &units);
            let mut effects = Effects::new();
            prop_assert!(leader.apply_round((at, &[]), &round, Prebuilt::default(), &mut effects));
            let mut named = BTreeSet::<Key>::new();
            for mutation in &round.mutations {
                if let Mutation::Swap(swap) = mutation {
                    named = named.iter().map(|key| key.clone().in_database(swap.of(key.database()))).collect();
                }
                named.extend(mutation.keys().cloned());
            }
            for (removal, crate::engine::store::Circumstances { database, .. }) in effects.removals_after(0) {
                if removal.reason == Reason::Evicted {
                    let key = Key::new(removal.key.to_vec()).unwrap().in_database(database);
                    prop_assert!(!named.contains(&key) && shown.remove(&key).is_some());
                }
            }
            prop_assert_eq!(contents(&leader), shown);
            let limits = Limits::targets(&settings.0);
            prop_assert!(leader.bytes() <= limits.max_bytes && leader.len() <= limits.max_keys);

            let decoded = decode_any(&encode_round(&crate::model::Tags::default(), Level::LATEST, at, &[], &round)).unwrap().1.unwrap();
            prop_assert_eq!(&decoded, &round);
            let mut prebuilt = follower.prebuild(&decoded, 0);
            prebuilt.build(&decoded);
            prop_assert!(follower.apply_round((at, &[]), &decoded, prebuilt, &mut Effects::new()));
            prop_assert_eq!(follower.state_hash(), leader.state_hash());
        }
    }

    /// Goal: a cut has all types and databases as they were at its begin, whatever is written during the walk.
    #[test]
    fn a_cut_under_rounds_is_the_state_at_its_begin(level in level(), settings in settings(), before in rounds(), during in rounds()) {
        let mut store = store_at(level, settings);
        let apply = |store: &mut Store, units: &[Vec<Step>]| {
            let at = Timestamp(store.now().0 + 3);
            let (round, _) = evaluate(store, at, units);
            store.apply_round((at, &[]), &round, Prebuilt::default(), &mut Effects::new());
        };
        before.iter().for_each(|units| apply(&mut store, units));
        let expected = contents(&store);
        let mut loader = Loader::new(store.begin_cut(usize::MAX).unwrap());
        store.registry().own_changes().for_each(|change| loader.push_registry(&change));
        for units in during.iter().cycle() {
            apply(&mut store, units);
            if store.walk_all(1, 1, &mut |record, collection| load(&mut loader, record, collection)) == Walk::Done {
                break;
            }
        }
        let side = store.end_cut(&mut Effects::new()).unwrap();
        side.visit_all(&mut |record, collection| load(&mut loader, record, collection));
        prop_assert_eq!(contents(&Store::load(loader).unwrap()), expected);
    }
}

/// Goal: a heavy edit is built ahead from the stored collection, so it must not be used after another edit of its key.
#[test]
fn a_heavy_edit_keeps_earlier_edits_of_its_round() {
    let mut store = new_store(Settings::default());
    let add = |from, count| Step::Add(key(0, "a"), Kind::Set, from, count);
    write(&mut store, &[add(0, 1)]);
    let (round, shown) = evaluate(&store, store.now(), &[vec![add(1, 1), add(2, view::HEAVY_ELEMENTS + 1)]]);
    let mut prebuilt = store.prebuild(&round, 0);
    prebuilt.build(&round);
    assert!(!prebuilt.is_empty());
    assert!(store.apply_round((store.now(), &[]), &round, prebuilt, &mut Effects::new()));
    assert_eq!(contents(&store), shown);
}

/// Goal: a heavy edit that follows another mutation of its key does not begin from the stored collection.
#[test]
fn a_heavy_edit_follows_the_replacement_of_its_key() {
    let (a, b) = (key(0, "a"), key(0, "b"));
    let delete = Step::Plain(Command::Delete { key: a.clone(), condition: Condition::Always });
    for replace in [delete, Step::Copy(b.clone(), a.clone()), Step::Clear(a.database())] {
        let mut store = new_store(Settings::default());
        write(&mut store, &[Step::Add(a.clone(), Kind::Set, 0, 1), Step::Add(b.clone(), Kind::Set, 1, 1)]);
        let heavy = Step::Add(a.clone(), Kind::Set, 2, view::HEAVY_ELEMENTS + 1);
        let (round, shown) = evaluate(&store, store.now(), &[vec![replace, heavy]]);
        let mut prebuilt = store.prebuild(&round, 0);
        prebuilt.build(&round);
        assert!(store.apply_round((store.now(), &[]), &round, prebuilt, &mut Effects::new()));
        assert_eq!(contents(&store), shown);
    }
}

/// Goal: edits of one key apply together only if no other mutation of that key lies between them.
#[test]
fn a_mutation_between_two_edits_sees_only_the_first() {
    let (a, b) = (key(0, "a"), key(0, "b"));
    let add = |from| Step::Add(a.clone(), Kind::Set, from, 1);
    for between in [Step::Copy(a.clone(), b.clone()), Step::Rename(a.clone(), b), Step::Clear(a.database())] {
        let mut store = new_store(Settings::default());
        let (round, shown) = evaluate(&store, store.now(), &[vec![add(0), between, add(2)]]);
        assert!(store.apply_round((store.now(), &[]), &round, Prebuilt::default(), &mut Effects::new()));
        assert_eq!(contents(&store), shown);
    }
}

/// Goal: pending edits see each other, and count against the limit exactly as the stored result does.
#[test]
fn pending_edits_are_seen_and_counted() {
    for kind in [Kind::List, Kind::Set, Kind::Hash, Kind::SortedSet] {
        let add = |from, count| Step::Add(key(0, "a"), kind, from, count);
        let steps = [Step::Store(key(0, "a"), kind, 150), add(101, 90), add(151, 75), add(3, 7)];
        let mut unlimited = new_store(Settings::default());
        write(&mut unlimited, &steps);
        for (max_bytes, fits) in [(unlimited.bytes(), true), (unlimited.bytes() - 1, false)] {
            let mut store =
                new_store(Settings { max_bytes, eviction: Eviction::NoEviction, ..Settings::default() });
            write(&mut store, &steps);
            assert_eq!(store.len(), u64::from(fits), "{kind:?}");
        }
    }
}

/// Goal: open keys, working memory and results count against the memory that the node can spare.
#[test]
fn a_view_keeps_to_the_spare_memory() {
    let store = new_store(Settings::default());
    let source = |key: &Key| store.fetch(key);
    let check = |spare_bytes: u64, work: &dyn Fn(&mut View<'_>)| {
        let mut view = store.round_view(store.now(), &source);
        view.act_as(Rights::All.permit());
        view.spare_bytes = spare_bytes;
        work(&mut view);
        view.check()
    };
    let open = |view: &mut View<'_>| (0..170_000).for_each(|n| _ = view.get(&key(0, &n.to_string())));
    let glance = |view: &mut View<'_>| (0..170_000).for_each(|n| _ = view.get_once(&key(0, &n.to_string())));
    let allocate = |view: &mut View<'_>| _ = view.allocate(100 << 20);
    assert_eq!([check(64 << 20, &open), check(64 << 20, &allocate)], [Err(Fault::NoSpareMemory); 2]);
    assert_eq!([check(64 << 20, &glance), check(101 << 20, &allocate)], [Ok(()); 2]);
}

#[test]
fn a_round_of_another_state_changes_no_key() {
    let mut store = new_store(Settings::default());
    let push = [Step::Add(key(0, "a"), Kind::List, 0, 1)];
    let (stale, _) = evaluate(&store, store.now(), &[push.to_vec()]);
    write(&mut store, &push);
    let before = contents(&store);
    assert!(!store.apply_round((store.now(), &[]), &stale, Prebuilt::default(), &mut Effects::new()));
    assert_eq!(contents(&store), before);
}

#[test]
fn eviction_takes_the_oldest_key_of_any_database() {
    let mut store = new_store(Settings { max_keys: 3, ..Settings::default() });
    let order = [key(15, "a"), key(0, "a"), key(1, "a"), key(0, "b"), key(15, "b"), key(1, "b")];
    for (n, key) in order.iter().enumerate() {
        write(&mut store, &[Step::Add(key.clone(), Kind::Set, 0, 1)]);
        let expected: BTreeSet<_> = order[n.saturating_sub(2)..=n].iter().cloned().collect();
        assert_eq!(contents(&store).into_keys().collect::<BTreeSet<_>>(), expected);
    }
}

#[test]
fn the_state_hash_covers_type_and_database() {
    for level in [Level::TYPES, Level::TAGS] {
        let hash = |key, kind| {
            let mut store = store_at(level, (Settings::default(), Policy::Lru));
            write(&mut store, &[Step::Add(key, kind, 0, 1)]);
            store.state_hash().contents
        };
        let hashes =
            [hash(key(0, "a"), Kind::Set), hash(key(1, "a"), Kind::Set), hash(key(0, "a"), Kind::List)];
        assert_eq!(BTreeSet::from(hashes).len(), 3);
    }
}

/// Goal: keys from before the raise to level 5 can be swapped, and the state hash is then that of a loaded store.
#[test]
fn a_swap_after_a_raise_keeps_the_state_hash_true() {
    let mut store = store_at(Level::TYPES, (Settings::default(), Policy::Lru));
    write(&mut store, &Vec::from_iter(all_keys().into_iter().map(|key| Step::Add(key, Kind::Set, 0, 1))));
    store.transact(&Transaction::single(Command::Raise(Level::TAGS)), &[], &mut Effects::new());
    write(&mut store, &[Step::Swap(Swap(Database::DEFAULT, key(15, "a").database()))]);
    let mut loader = Loader::new(store.begin_cut(usize::MAX).unwrap());
    while store.walk_all(9, 99, &mut |record, collection| load(&mut loader, record, collection)) == Walk::More
    {
    }
    assert_eq!(Store::load(loader).unwrap().state_hash(), store.state_hash());
}

/// Goal: a hot queue that is far larger than the side's budget does not end the cut, but draining it does.
#[test]
fn a_cut_pays_only_for_the_nodes_that_edits_copy() {
    const BUDGET_BYTES: usize = 32 << 10;
    let (mut store, queue) = (new_store(Settings::default()), key(0, "a"));
    write(&mut store, &[Step::Add(queue.clone(), Kind::List, 1_000_000, 50_000)]);
    assert!(store.bytes() > 10 * BUDGET_BYTES as u64);
    store.begin_cut(BUDGET_BYTES).unwrap();
    let pop = |store: &mut Store, count| {
        let mutations =
            vec![Mutation::Edit { key: queue.clone(), kind: Kind::List, edit: Edit::remove_range(0..count) }];
        let round = Round { base: store.base(), mutations };
        store.apply_round((store.now(), &[]), &round, Prebuilt::default(), &mut Effects::new());
    };
    (0..1_000).for_each(|_| pop(&mut store, 1));
    assert!(store.cut_tables().is_some(), "the cut goes on");
    (0..20).for_each(|_| pop(&mut store, 500));
    assert!(store.cut_tables().is_none(), "the cut alone keeps the popped elements alive");
}

#[test]
fn a_large_collection_is_freed_outside_the_store() {
    let mut store = new_store(Settings::default());
    write(&mut store, &[Step::Add(key(0, "a"), Kind::Set, 0, 10_000)]);
    let effects =
        write(&mut store, &[Step::Plain(Command::Delete { key: key(0, "a"), condition: Condition::Always })]);
    assert_eq!(effects.garbage.len(), 1);
}

/// Goal: a short command cannot create more than the limit on work, and moving costs nothing.
#[test]
fn a_copy_counts_as_work() {
    let mut store = new_store(Settings::default());
    write(&mut store, &[Step::Splice(key(0, "a"), 4 << 20)]);
    let source = |key: &Key| store.fetch(key);
    let mut view = store.round_view(store.now(), &source);
    view.act_as(Rights::All.permit());
    let copies = (0..100).map(|n| view.copy(&key(0, "a"), &key(0, &n.to_string())));
    assert_eq!(copies.take_while(Result::is_ok).count(), 31);
    assert_eq!(view.check(), Err(Fault::TooMuchWork(crate::model::limits::MAX_READ_BYTES)));
}

/// Goal: from level 6 on, splices and a new deadline copy no long string, in the view or at apply. Events still have its
/// values, and a snapshot has the same hash, also for a string from before the raise.
#[test]
fn a_splice_changes_a_long_string_in_place() {
    let (mut store, key) = (new_store(Settings::default()), key(1, "a"));
    write(&mut store, &[Step::Splice(key.clone(), 1_000_000)]);
    store.transact(&Transaction::single(Command::Raise(Level::CLASSES)), &[], &mut Effects::new());
    let buffer = |store: &Store| store.databases.record(&key).unwrap().value().as_ptr();
    let (first_buffer, mut effects, mut all_events) = (buffer(&store), Effects::new(), Vec::new());
    for offset in [1, 3] {
        let source = |key: &Key| store.fetch(key);
        let mut view = store.round_view(store.now(), &source);
        view.act_as(Rights::All.permit());
        run(&mut view, &Step::Splice(key.clone(), offset)).unwrap();
        view.expire(&key, Expiry::At(Timestamp(900))).unwrap();
        run(&mut view, &Step::Splice(key.clone(), offset + 1)).unwrap();
        assert_eq!(view.string_window(&key, offset), [b'0' + offset as u8, b'1' + offset as u8, 0]);
        assert!(view.spent_bytes() < 10_000);
        let round = Round { base: store.base(), mutations: view.take_mutations() };
        effects.events();
        assert!(store.apply_round((store.now(), &[]), &round, Prebuilt::default(), &mut effects));
        all_events.extend(effects.events().take());
        assert_eq!(buffer(&store), first_buffer);
    }
    let values = all_events
        .iter()
        .flat_map(|events| events.headers().iter().filter_map(|header| events.value(header)));
    let starts: Vec<_> = values.map(|value| value.slice(1..5)).collect();
    assert_eq!(starts, ["1\0\0\0", "1\0\0\0", "12\0\0", "123\0", "123\0", "1234"]);
    assert!(all_events.iter().all(|events| events.bytes() < 2_000));

    let globals = store.begin_cut(usize::MAX).unwrap();
    let (mut loader, mut tally) = (Loader::new(globals), Tally::new(globals));
    for change in store.registry().own_changes() {
        loader.push_registry(&change);
        tally.add_registry(&change);
    }
    while store.walk(9, usize::MAX, &mut |record| tally.add(&record).and(loader.push(record)).unwrap())
        != Walk::Done
    {}
    assert_eq!(
        [tally.total().state_hash, Store::load(loader).unwrap().state_hash()],
        [store.state_hash(); 2]
    );
}
