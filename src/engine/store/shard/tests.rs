//! The rules of a move, between two stores.

use super::*;
use crate::engine::store::{KeyScan, Loader, Walk};
use crate::model::codec::{decode, decode_shard_state, encode, encode_shard_state};
use crate::model::{
    AccountChange, AccountsCopy, Address, AllKeys, Answer, Channels, Command, Condition, Denial, Elements,
    Eviction, EvictionRules, Expiry, HashSlot, KeyScope, Level, LogEntry, Move, Permissions, Phase,
    Placement, Policy, Principal, Query, Reach, RegistryChange, Restrictions, Role, Rules, SettingsChange,
    Shard, Transaction, Ttl, UserId, encode_deadlines,
};

/// Keys that begin with `{a}` move, and those with `{b}` stay.
const MOVING: SlotRange = 8_192..16_384;
const FIRST: Attempt = Attempt { move_id: 7, number: 1 };
const SECOND: Attempt = Attempt { move_id: 7, number: 2 };

const DONE: Outcome = Outcome::Configured;
const REJECTED: Outcome = Outcome::Aborted;
const MISROUTED: Outcome = Outcome::Denied(Denial::Misrouted);

fn catalog() -> Arc<Catalog> {
    let shard = |id: u8| Shard {
        id: ShardId(id),
        cluster: u128::from(id) + 10,
        phase: Phase::Active,
        slots: if id == 0 { SlotSet::all() } else { SlotSet::default() },
        members: vec![Address { node: 1, peer: format!("shard-{id}:7000"), redis: String::new() }],
    };
    let moves = vec![Move { id: FIRST.move_id, from: ShardId(0), to: ShardId(1), slots: MOVING, bytes: 99 }];
    Arc::new(Catalog { id: 10, epoch: 3, shards: vec![shard(0), shard(1)], moves, ..Catalog::default() })
}

/// A source at time 1,000, and a target whose clock is far ahead and which has begun the first attempt.
fn pair() -> (Store, Store) {
    let [source, mut target] = [(0, 1_000), (1, 900_000)].map(|(id, now)| {
        let mut store = Store::new();
        pass(&mut store, now);
        run(&mut store, Command::Raise(Level::TYPES));
        let join = Operation::Join { id: ShardId(id), cluster: u128::from(id) + 10, catalog: catalog() };
        assert_eq!(run(&mut store, join), DONE);
        store
    });
    assert_eq!(run(&mut target, Operation::Begin(FIRST)), DONE);
    (source, target)
}

fn pass(store: &mut Store, now: u64) {
    store.open_entry(Timestamp(now), &[], &mut Effects::new());
}

fn run(store: &mut Store, command: impl Into<Command>) -> Outcome {
    let mut effects = Effects::new();
    effects.begin(1, true);
    store.transact(&Transaction::single(command.into()), &[], &mut effects);
    effects.outcomes[0]
}

fn key(name: &str) -> Key {
    Key::new(name.to_owned()).unwrap()
}

fn set(store: &mut Store, name: &str, ttl_ms: Option<u64>) -> Outcome {
    let expiry = ttl_ms.map_or(Expiry::Never, |ms| Expiry::After(Ttl::from_millis(ms).unwrap()));
    run(store, Command::Set { key: key(name), value: "value".into(), expiry, condition: Condition::Always })
}

fn read(store: &Store, name: &str) -> Answer {
    store.read_for(&Principal::Node, store.now(), &Query::Describe(key(name)))
}

fn limit(store: &mut Store, max_keys: u64, policy: Policy) {
    let change =
        SettingsChange { max_keys: Some(max_keys), eviction: Some(policy.base()), ..Default::default() };
    run(store, Command::Configure(change));
    policy.refinement().into_iter().for_each(|command| _ = run(store, command));
}

/// All moving keys of the source.
fn chunk(source: &Store, attempt: Attempt, number: u64) -> Operation {
    let import = |(key, stored): (Key, Stored)| Import {
        key,
        version: stored.version,
        ttl_ms: stored.entry.deadline.map(|deadline| deadline.millis_since(source.now())),
        content: Imported::String(stored.entry.string().unwrap().clone()),
    };
    Operation::Chunk {
        attempt,
        number,
        imports: source.export(&MOVING, Slot(0)).0.into_iter().map(import).collect(),
    }
}

fn commit(source: &Store, attempt: Attempt) -> Operation {
    let tally = source.tally(|slot| slot.is_in(&MOVING));
    Operation::Commit {
        attempt,
        keys: tally.keys.into(),
        hash: source.hash_of(&MOVING),
        revision: source.revision(),
    }
}

/// Ends the cut that `globals` has begun, and loads it.
fn load(store: &mut Store, globals: crate::engine::store::Globals) -> Store {
    let mut loader = Loader::new(globals);
    store.registry().own_changes().for_each(|change| loader.push_registry(&change));
    loader.push_shard(ShardState::clone(store.cut_tables().unwrap().1.shard().unwrap()));
    while store.walk(usize::MAX, usize::MAX, &mut |record| loader.push(record).unwrap()) == Walk::More {}
    store.end_cut(&mut Effects::new()).unwrap().visit(&mut |record| loader.push(record).unwrap());
    Store::load(loader).unwrap()
}

/// Goal: at each step at most one shard serves a moving key. It keeps its version and its remaining time, later versions
/// are higher, and the target's clock does not move.
#[test]
fn one_shard_at_most_serves_a_key() {
    let (mut source, mut target) = pair();
    set(&mut source, "{a}lock", Some(500));
    (0..5).for_each(|_| _ = set(&mut source, "{b}stays", None));
    let serving = |source: &Store, target: &Store| {
        [source, target].map(|store| read(store, "{a}lock") != Answer::Denied(Denial::Misrouted))
    };
    assert_eq!(run(&mut target, chunk(&source, FIRST, 0)), DONE);
    assert_eq!((serving(&source, &target), set(&mut target, "{a}lock", None)), ([true, false], MISROUTED));
    let scan = KeyScan {
        database: Database::DEFAULT,
        cursor: 0,
        limit: 9,
        prefix: "".into(),
        values: false,
        ..KeyScan::default()
    };
    assert_eq!(target.list(&Principal::Node, target.now(), &scan).unwrap().items, []);

    assert_eq!(run(&mut source, Operation::Freeze(FIRST)), DONE);
    assert_eq!((serving(&source, &target), set(&mut source, "{a}lock", None)), ([false, false], MISROUTED));
    assert_eq!(run(&mut target, commit(&source, FIRST)), DONE);
    assert_eq!(run(&mut source, Operation::Release(FIRST)), DONE);
    assert_eq!(
        (serving(&source, &target), run(&mut source, Operation::Freeze(SECOND))),
        ([false, true], REJECTED)
    );

    let Answer::Item(Some(lock)) = read(&target, "{a}lock") else { panic!("the lock is lost") };
    assert_eq!(
        (lock.version, lock.deadline, target.now()),
        (Version(1), Some(Timestamp(900_500)), Timestamp(900_000))
    );
    assert!(matches!(set(&mut target, "{a}lock", None), Outcome::Written { version: Version(7), .. }));
    run(&mut source, Operation::Purge(Slot(0)));
    assert_eq!((source.len(), source.counters()), (1, Default::default()));
}

/// Goal: of commit and abort the first one wins. An aborted attempt stays rejected, even one that had not begun.
#[test]
fn the_first_decision_stands() {
    let (mut source, mut target) = pair();
    assert_eq!(run(&mut target, Operation::Abort(FIRST)), DONE);
    assert_eq!(run(&mut target, Operation::Abort(SECOND)), DONE);
    for late in
        [commit(&source, FIRST), chunk(&source, FIRST, 0), Operation::Begin(FIRST), Operation::Begin(SECOND)]
    {
        assert_eq!(run(&mut target, late), REJECTED);
    }
    let third = Attempt { number: 3, ..FIRST };
    assert_eq!(
        [Operation::Begin(third), commit(&source, third)].map(|step| run(&mut target, step)),
        [DONE; 2]
    );
    assert!(matches!(run(&mut target, Operation::Abort(third)), Outcome::Unmet { .. }));

    assert_eq!(run(&mut source, Operation::Freeze(third)), DONE);
    for other in [Operation::Thaw(FIRST), Operation::Release(FIRST), Operation::Abandon(FIRST.move_id)] {
        assert_eq!(run(&mut source, other), REJECTED);
    }
}

/// Goal: chunks apply only in sequence, and a copy that differs from the source is never committed.
#[test]
fn a_wrong_copy_is_not_committed() {
    let (mut source, mut target) = pair();
    set(&mut source, "{a}key", None);
    assert_eq!(
        [1, 0, 0].map(|number| run(&mut target, chunk(&source, FIRST, number))),
        [REJECTED, DONE, REJECTED]
    );
    set(&mut source, "{a}key", None);
    assert_eq!(run(&mut target, commit(&source, FIRST)), REJECTED);
    assert_eq!(run(&mut target, Operation::Begin(SECOND)), REJECTED, "the old copy must go first");
    run(&mut target, Operation::Purge(Slot(0)));
    assert_eq!(run(&mut target, Operation::Begin(SECOND)), DONE);
}

/// Goal: a move that does not fit is aborted, and evicts nothing.
#[test]
fn a_move_evicts_nothing() {
    let (mut source, mut target) = pair();
    ["{a}1", "{a}2"].into_iter().for_each(|name| _ = set(&mut source, name, None));
    limit(&mut target, 1, Policy::Lru);
    assert_eq!(run(&mut target, chunk(&source, FIRST, 0)), Outcome::OutOfMemory);
    assert_eq!((target.counters().evictions, &target.shard().unwrap().transfer), (0, &None));
}

/// Goal: frozen and staged keys are neither swept nor evicted under any policy, a replica that was loaded meanwhile
/// stays equal, and they expire once the transfer has ended.
#[test]
fn pinned_keys_stay() {
    for eviction in Policy::ALL.into_iter().filter(|policy| policy.base() != Eviction::NoEviction) {
        let (mut source, mut target) = pair();
        [10, 20, 5_000].into_iter().for_each(|ms| _ = set(&mut source, &format!("{{a}}{ms}"), Some(ms)));
        run(&mut target, chunk(&source, FIRST, 0));
        assert_eq!(run(&mut source, Operation::Freeze(FIRST)), DONE);
        limit(&mut source, 5, eviction);
        pass(&mut source, 2_000);
        pass(&mut target, 1_000_000);
        let globals = source.begin_cut(usize::MAX).unwrap();
        let mut stores = [load(&mut source, globals), source];
        for store in &mut stores {
            (0..6).for_each(|n| assert!(set(store, &format!("{{b}}{n}"), Some(9_000)).is_success()));
            limit(store, 3, eviction);
            pass(store, 2_001);
            assert_eq!((store.len(), store.has_more_to_evict()), (3, false));
            assert_eq!(set(store, "{b}last", None), Outcome::OutOfMemory);
        }
        assert_eq!(stores[0].state_hash(), stores[1].state_hash());
        assert_eq!(run(&mut target, commit(&stores[1], FIRST)), DONE, "{eviction:?}");
        pass(&mut target, 1_000_001);
        assert_eq!((target.len(), target.counters().expirations), (0, 3));
    }
}

/// Goal: keys with low versions that arrive during a snapshot leave it valid.
#[test]
fn an_import_during_a_snapshot_is_not_part_of_it() {
    let (mut source, mut target) = pair();
    ["{a}1", "{a}2", "{a}3"].into_iter().for_each(|name| _ = set(&mut source, name, None));
    run(&mut target, chunk(&source, FIRST, 0));
    let globals = target.begin_cut(usize::MAX).unwrap();
    assert_eq!([1, 2].map(|number| run(&mut target, chunk(&source, FIRST, number))), [DONE; 2]);
    assert_eq!(load(&mut target, globals).state_hash(), globals.state_hash);
}

/// Goal: a key that has expired but is not swept yet does not move, or it would live on in the target.
#[test]
fn expired_keys_are_swept_before_a_freeze() {
    let (mut source, _) = pair();
    (0..1_100).for_each(|n| _ = set(&mut source, &format!("{{a}}{n}"), Some(1)));
    pass(&mut source, 2_000);
    assert_eq!(run(&mut source, Operation::Freeze(FIRST)), REJECTED);
    pass(&mut source, 2_000);
    assert_eq!(run(&mut source, Operation::Freeze(FIRST)), DONE);
}

/// Goal: a shard that another cluster has replaced in the catalog serves nothing.
#[test]
fn a_replaced_shard_is_detached() {
    let (mut source, _) = pair();
    let mut next = Catalog { epoch: 4, ..Catalog::clone(&catalog()) };
    next.shards[0].cluster = 99;
    assert_eq!(run(&mut source, Operation::Learn(Arc::new(next))), DONE);
    assert_eq!(
        [set(&mut source, "{b}key", None), run(&mut source, Operation::Freeze(FIRST))],
        [MISROUTED, REJECTED]
    );
}

/// Goal: the encodings never change, and decode to what was encoded.
#[test]
fn every_change_is_encoded_as_its_golden_file_says() {
    let (mut source, target) = pair();
    set(&mut source, "{a}key", Some(5));
    let import = |content| Import {
        key: key("k").in_database(Database::new(2).unwrap()),
        version: Version(3),
        ttl_ms: None,
        content,
    };
    let part = Imported::Part { kind: Kind::List, is_first: false, elements: Elements::from_names(["e"]) };
    let operations = [
        Operation::Join { id: ShardId(1), cluster: 11, catalog: catalog() },
        Operation::Readmit { cluster: 12, catalog: Arc::default(), owned: SlotSet::all(), revision: 1 << 32 },
        Operation::Amend(Arc::default()),
        Operation::Learn(Arc::default()),
        Operation::Accounts(AccountsCopy {
            number: 1,
            last_id: 5,
            removed: vec![4],
            ..AccountsCopy::default()
        }),
        Operation::Registry(RegistryChange::FlushScripts),
        Operation::Begin(FIRST),
        chunk(&source, FIRST, 0),
        Operation::Chunk { attempt: FIRST, number: 1, imports: vec![import(Imported::Absent), import(part)] },
        commit(&source, FIRST),
        Operation::Abort(FIRST),
        Operation::Freeze(FIRST),
        Operation::Thaw(FIRST),
        Operation::Release(FIRST),
        Operation::Abandon(7),
        Operation::Purge(Slot(9)),
    ];
    let entries = operations.map(|operation| {
        let transactions = vec![Transaction::single(operation.into())];
        let entry = LogEntry { level: Level::TYPES, at: Timestamp(1), touches: Vec::new(), transactions };
        assert_eq!(decode(&encode(&entry)).as_ref(), Ok(&entry));
        encode(&entry)
    });
    let state = encode_shard_state(target.shard().unwrap());
    assert_eq!(decode_shard_state(&state).as_ref(), Ok(&**target.shard().unwrap()));
    let text: String = entries.iter().chain([&state]).map(|bytes| format!("{bytes:x}\n")).collect();
    assert_eq!(text, include_str!("../../../../tests/golden/shard.txt"), "the encoding is now:\n{text}");
}

#[test]
fn operations_of_level_7_are_encoded_as_their_golden_file_says() {
    let prefixes = crate::model::Prefixes::parse(b"queue:,celery").unwrap();
    let operations = [
        Operation::Evict { max_bytes: 7_000 },
        Operation::Registry(RegistryChange::RedeliveryPrefixes(prefixes)),
    ];
    let lines = operations.map(|operation| {
        let transactions = vec![Transaction::single(operation.into())];
        let entry = LogEntry { level: Level::CEILING, at: Timestamp(1), touches: Vec::new(), transactions };
        assert_eq!(decode(&encode(&entry)).as_ref(), Ok(&entry));
        format!("{:x}\n", encode(&entry))
    });
    assert_eq!(lines.concat(), include_str!("../../../../tests/golden/level-7.txt"));
}

#[test]
fn operations_of_level_8_are_encoded_as_their_golden_file_says() {
    let shrink = Operation::Shrink(crate::model::Ceiling { normal_bytes: 7_000, last_bytes: u64::MAX });
    let import = |content| Import { key: Key::new("k").unwrap(), version: Version(3), ttl_ms: None, content };
    let imports = vec![import(Imported::Tail("rest".into())), import(Imported::Unpack)];
    let chunk = Operation::Chunk { attempt: Attempt { move_id: 1, number: 2 }, number: 0, imports };
    let lines = [shrink, chunk].map(|operation| {
        let transactions = vec![Transaction::single(operation.into())];
        let entry =
            LogEntry { level: Level::LONG_VALUES, at: Timestamp(1), touches: Vec::new(), transactions };
        assert_eq!(decode(&encode(&entry)).as_ref(), Ok(&entry));
        format!("{:x}\n", encode(&entry))
    });
    assert_eq!(lines.concat(), include_str!("../../../../tests/golden/level-8.txt"));
}

#[test]
fn operations_of_level_10_are_encoded_as_their_golden_file_says() {
    let transactions = vec![Transaction::single(Operation::RaiseRevision(1 << 50).into())];
    let entry = LogEntry { level: Level::ACCESS, at: Timestamp(1), touches: Vec::new(), transactions };
    assert_eq!(decode(&encode(&entry)).as_ref(), Ok(&entry));
    assert_eq!(format!("{:x}\n", encode(&entry)), include_str!("../../../../tests/golden/level-10.txt"));
}

/// Goal: the next write continues from a raised revision, and a late or repeated raise takes nothing back.
#[test]
fn a_raise_never_lowers_the_revision() {
    let (mut store, _) = pair();
    run(&mut store, Command::Raise(Level::ACCESS));
    for (raised, next) in [(500, 501), (500, 502), (7, 503)] {
        assert_eq!(run(&mut store, Operation::RaiseRevision(raised)), DONE);
        assert!(matches!(set(&mut store, "k", None), Outcome::Written { version, .. } if version.0 == next));
    }
}

/// Two shards after the move, and the catalogs that propose and adopt a rule for the keys with `q`.
fn pair_at_rest() -> ([Store; 2], [Arc<Catalog>; 2]) {
    let (mut source, mut target) = pair();
    run(&mut source, Operation::Freeze(FIRST));
    run(&mut target, commit(&source, FIRST));
    run(&mut source, Operation::Release(FIRST));
    let mut done = Catalog::clone(&catalog());
    done.complete_move();
    let rules =
        Rules::default().with(&KeyScope { database: None, prefix: "q".into() }, Some(Placement::Together));
    let proposed = Catalog { epoch: 4, proposal: Some((rules.clone(), 4)), ..done.clone() };
    ([source, target], [proposed, Catalog { epoch: 5, rules, ..done }].map(Arc::new))
}

/// Goal: the encodings of level 5 never change: placement rules, TTLs of fields, ACL rules and eviction policies.
#[test]
fn changes_of_level_5_are_encoded_as_their_golden_file_says() {
    let ([mut store, _], [proposed, adopted]) = pair_at_rest();
    let content = Imported::FieldTtls(encode_deadlines([(&b"f"[..], Some(Timestamp(258)))].into_iter()));
    let imports = vec![Import { key: key("k"), version: Version(3), ttl_ms: None, content }];
    let mut operations = vec![
        Operation::Learn(proposed),
        Operation::Amend(Arc::clone(&adopted)),
        Operation::Recount,
        Operation::Chunk { attempt: FIRST, number: 1, imports },
    ];
    operations.extend(Policy::ALL.map(|policy| Operation::Registry(RegistryChange::Eviction(policy))));
    let mut commands: Vec<Command> = operations.into_iter().map(Command::from).collect();
    let reach = Reach::Grants { all_keys: AllKeys::Write, channels: Channels::None, exact: 0 };
    let restrictions = Restrictions { is_off: true, commands: "+get".into(), reach };
    let permissions = Permissions::new(Role::Editor, Vec::new()).unwrap().restricted(restrictions);
    commands.push(Command::Account(AccountChange::Permit { user: UserId(1), permissions }));
    let mut text = String::new();
    for command in commands {
        let transactions = vec![Transaction::single(command)];
        let entry = LogEntry { level: Level::TAGS, at: Timestamp(1), touches: Vec::new(), transactions };
        assert_eq!(decode(&encode(&entry)).as_ref(), Ok(&entry));
        text += &format!("{:x}\n", encode(&entry));
    }
    for operation in [Operation::Learn(adopted), Operation::Recount] {
        run(&mut store, operation);
        text += &format!("{:x}\n", encode_shard_state(store.shard().unwrap()));
    }
    assert_eq!(text, include_str!("../../../../tests/golden/level-5.txt"), "the encoding is now:\n{text}");
}

/// Goal: a shard rejects a key from the moment at which it has confirmed the rules, and the other one takes it only
/// after the decision and its recount.
#[test]
fn a_rule_gives_no_key_two_owners() {
    let (mut stores, [proposed, adopted]) = pair_at_rest();
    let serving = |stores: &[Store; 2]| {
        stores.each_ref().map(|store| read(store, "q{a}") != Answer::Denied(Denial::Misrouted))
    };
    let misplaced = |store: &Store| store.count_misplaced(&adopted.rules, Slot(0)).0;
    set(&mut stores[1], "q{a}", None);
    set(&mut stores[0], "q{b}", None);
    assert_eq!((serving(&stores), stores.each_ref().map(misplaced)), ([false, true], [0, 1]));
    run(&mut stores[1], Command::Delete { key: key("q{a}"), condition: Condition::Always });
    stores.iter_mut().for_each(|store| _ = run(store, Operation::Learn(Arc::clone(&proposed))));
    assert_eq!((serving(&stores), set(&mut stores[1], "q{a}", None)), ([false, false], MISROUTED));
    assert!(set(&mut stores[0], "q{b}", None).is_success(), "a key that stays has no pause");
    assert_eq!(run(&mut stores[0], Operation::Amend(adopted)), DONE);
    assert_eq!(serving(&stores), [false, false]);
    while run(&mut stores[0], Operation::Recount) == DONE {}
    assert_eq!(serving(&stores), [true, false]);
}

/// Goal: a replica that loads a snapshot in the middle of a recount has the same tallies, and no move starts meanwhile.
#[test]
fn a_recount_survives_a_snapshot_and_holds_moves_back() {
    let ([mut store, _], [_, adopted]) = pair_at_rest();
    let keys = PURGE_SLOTS + 100;
    (0..keys).for_each(|n| _ = set(&mut store, &format!("q{{b}}{n}"), None));
    let attempt = Attempt { move_id: 8, number: 3 };
    let moves = vec![Move { id: 8, from: ShardId(0), to: ShardId(1), slots: 0..8_192, bytes: 0 }];
    run(&mut store, Operation::Learn(Arc::new(Catalog { moves, ..Catalog::clone(&adopted) })));
    run(&mut store, Operation::Recount);
    let state = encode_shard_state(store.shard().unwrap());
    assert_eq!(decode_shard_state(&state).as_ref(), Ok(&**store.shard().unwrap()));
    let globals = store.begin_cut(usize::MAX).unwrap();
    let mut loaded = load(&mut store, globals);
    for store in [&mut store, &mut loaded] {
        let together = |store: &Store| store.tally(|slot| slot == HashSlot::TOGETHER).keys;
        run(store, Command::Delete { key: key("q{b}0"), condition: Condition::Always });
        assert_eq!((together(store), run(store, Operation::Freeze(attempt))), (PURGE_SLOTS - 1, REJECTED));
        while run(store, Operation::Recount) == DONE {}
        assert_eq!((together(store), run(store, Operation::Freeze(attempt))), (keys - 1, DONE));
        assert!(store.export(&(0..8_192), Slot(0)).0.is_empty() && set(store, "q{b}1", None).is_success());
    }
}

/// Goal: a key gets its class in its new shard. Pinned keys of any class are no victims, so a `last` key goes if all
/// normal ones are pinned.
#[test]
fn classes_hold_during_a_move() {
    for policy in Policy::ALL.into_iter().filter(|policy| *policy != Policy::NoEviction) {
        let (mut source, mut target) = pair();
        let rules = Box::new(
            EvictionRules::parse("never prefix={a}job, last prefix={a}lock, last prefix={b}").unwrap(),
        );
        for store in [&mut source, &mut target] {
            run(store, Command::Raise(Level::CLASSES));
            assert_eq!(
                run(
                    store,
                    Operation::Registry(RegistryChange::EvictionRules { base: 0, rules: rules.clone() })
                ),
                DONE
            );
        }
        for name in ["{a}job", "{a}lock", "{a}1", "{a}2", "{a}3", "{b}1"] {
            set(&mut source, name, Some(9_000));
        }
        run(&mut target, chunk(&source, FIRST, 0));
        assert_eq!(run(&mut source, Operation::Freeze(FIRST)), DONE);
        limit(&mut source, 6, policy);
        assert!(set(&mut source, "{b}2", Some(9_000)).is_success());
        assert_eq!(read(&source, "{b}1"), Answer::Item(None));
        assert_eq!(run(&mut target, commit(&source, FIRST)), DONE);
        assert_eq!(target.class_stats().map(|class| class.keys), [3, 1, 1]);
    }
}

/// Goal: a loaded replica, whose table of slots is shorter, takes the same steps to recount its keys.
#[test]
fn a_recount_is_the_same_on_a_loaded_replica() {
    let (mut store, _) = pair();
    run(&mut store, Command::Raise(Level::CLASSES));
    (0..=PURGE_SLOTS).for_each(|n| _ = set(&mut store, &n.to_string(), None));
    run(&mut store, Command::Delete { key: key(&PURGE_SLOTS.to_string()), condition: Condition::Always });
    let rules = catalog().rules.with(&Default::default(), Some(crate::model::Placement::Together));
    run(&mut store, Operation::Learn(Arc::new(Catalog { epoch: 4, rules, ..Catalog::clone(&catalog()) })));
    let globals = store.begin_cut(usize::MAX).unwrap();
    let mut loaded = load(&mut store, globals);
    assert_eq!([&mut store, &mut loaded].map(|store| run(store, Operation::Recount)), [DONE; 2]);
    assert_eq!(store.state_hash(), loaded.state_hash());
}
