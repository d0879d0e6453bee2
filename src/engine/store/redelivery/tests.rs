//! The histories of a held pop. Each round passes the codec, and each state a snapshot.

use crate::engine::store::{Effects, Fault, Loader, Prebuilt, RecordRef, Rights, Store, Value, View, Walk};
use crate::model::codec::{decode_any, encode_round};
use crate::model::{
    Command, Condition, Database, Edit, Elements, Eviction, Expiry, Key, Kind, Level, Outcome, PopId,
    Principal, Receipts, RegistryChange, Round, Score, Settings, Swap, Tags, Timestamp, Transaction,
};

type Step<'a> = &'a dyn Fn(&mut View<'_>) -> Result<(), Fault>;

fn key(name: &'static str) -> Key {
    Key::new(name).unwrap()
}

fn id(sequence: u64) -> PopId {
    PopId { node: 1, boot: 2, sequence }
}

fn store_with(settings: Settings, list: &[&str]) -> Store {
    let mut store = Store::new();
    store.open_entry(Timestamp(100), &[], &mut Effects::new());
    plain(&mut store, Command::Initialize { hash_seed: 7, settings });
    plain(&mut store, Command::Raise(Level::TAGS));
    round(&mut store, &[&|view| push(view, list)]);
    store
}

fn queue(list: &[&str]) -> Store {
    store_with(Settings::default(), list)
}

fn plain(store: &mut Store, command: Command) -> Outcome {
    let mut effects = Effects::new();
    effects.begin(1, true);
    store.transact(&Transaction::single(command), &[], &mut effects);
    effects.outcomes[0]
}

fn round(store: &mut Store, steps: &[Step<'_>]) {
    round_at(store, store.now().0, steps);
}

fn round_at(store: &mut Store, at: u64, steps: &[Step<'_>]) {
    let source = |key: &Key| store.fetch(key);
    let mut view = store.round_view(Timestamp(at), &source);
    view.act_as(Rights::All.permit());
    for step in steps {
        view.begin();
        step(&mut view).and_then(|()| view.check_space(u64::MAX, true)).unwrap();
    }
    let round = Round { base: store.base(), mutations: view.take_mutations() };
    let round = decode_any(&encode_round(&Tags::default(), Level::TAGS, Timestamp(at), &[], &round))
        .unwrap()
        .1
        .unwrap();
    assert!(store.apply_round((Timestamp(at), &[]), &round, Prebuilt::default(), &mut Effects::new()));
    *store = reloaded(store);
}

/// The store that a snapshot gives. Loading checks the state hash.
fn reloaded(store: &mut Store) -> Store {
    let mut loader = Loader::new(store.begin_cut(usize::MAX).unwrap());
    let (_, registry) = store.cut_tables().unwrap();
    for change in registry.changes().chain(registry.own_changes()) {
        loader.push_registry(&RegistryChange::decode(&change.encode()).unwrap());
    }
    let mut visit =
        |record: RecordRef<'_>, held| crate::engine::store::tests::load(&mut loader, record, held);
    while store.walk_all(usize::MAX, usize::MAX, &mut visit) == Walk::More {}
    Store::load(loader).unwrap()
}

fn push(view: &mut View<'_>, list: &[&str]) -> Result<(), Fault> {
    let rank = view.collection(&key("q"), Kind::List)?.len();
    view.edit(&key("q"), Kind::List, Edit::Insert { rank, elements: Elements::from_names(list) })
}

fn pop(view: &mut View<'_>, sequence: u64, is_head: bool, count: usize) -> Result<(), Fault> {
    let length = view.collection(&key("q"), Kind::List)?.len();
    view.pop_id = Some(id(sequence));
    view.pop(&key("q"), Kind::List, if is_head { 0..count } else { length - count..length }, is_head)
}

fn settle(view: &mut View<'_>, receipts: &Receipts) -> Result<(), Fault> {
    view.settle_pops(receipts.clone());
    view.check()
}

fn give_back(view: &mut View<'_>, sequences: &[u64]) -> Result<(), Fault> {
    settle(view, &Receipts { returned: sequences.iter().copied().map(id).collect(), ..Receipts::default() })
}

fn expire(view: &mut View<'_>, at: u64) -> Result<(), Fault> {
    view.expire(&key("q"), Expiry::At(Timestamp(at)))
}

/// The names of the elements of `q`, or its string, and its deadline if it has one.
fn shown(store: &Store) -> String {
    let mut view = store.view(&Principal::Node, store.now(), [key("q")].into_iter()).unwrap();
    let Some(entry) = view.peek(&key("q")).unwrap() else { return String::new() };
    let bytes: Vec<u8> = match &entry.value {
        Value::String(string) => string.to_vec(),
        Value::Collection(all) => all.iter().flat_map(|(name, _)| name.to_vec()).collect(),
    };
    let deadline = entry.deadline.map(|deadline| format!("@{}", deadline.0));
    String::from_utf8(bytes).unwrap() + &deadline.unwrap_or_default()
}

/// Goal: a pop goes back to its end once, although its node and the leader both return it.
#[test]
fn a_pop_returns_to_its_end_at_most_once() {
    let mut store = queue(&["a", "b", "c", "d", "e", "f"]);
    round(&mut store, &[&|view| pop(view, 1, true, 2), &|view| pop(view, 2, false, 2)]);
    assert_eq!(shown(&store), "cd");
    // The pop in between was evaluated without the returned elements, and must remove the one that it replied with.
    round(
        &mut store,
        &[&|view| give_back(view, &[1, 2]), &|view| pop(view, 3, true, 1), &|view| give_back(view, &[1])],
    );
    assert_eq!(shown(&store), "abdef");
    let confirmed = Receipts { confirmed: vec![id(3)], ..Receipts::default() };
    round(&mut store, &[&|view| settle(view, &confirmed)]);
    round(&mut store, &[&|view| give_back(view, &[1, 2, 3])]);
    assert_eq!(shown(&store), "abdef");
    assert_eq!((store.pops().len(), store.pops().bytes(), store.pops().hash()), (0, 0, 0));
}

/// Goal: a pop returns to its list, wherever a swap has taken that. A delete in its new database ends the pop.
#[test]
fn a_pop_follows_a_swap() {
    let other = Database::new(3).unwrap();
    let swap: Step<'_> = &|view| view.swap(Swap(Database::DEFAULT, other)).map(drop);
    let mut store = queue(&["a", "b", "c"]);
    round(&mut store, &[&|view| pop(view, 1, true, 1), &|view| pop(view, 2, true, 1), swap]);
    round(&mut store, &[&|view| give_back(view, &[2])]);
    assert_eq!(shown(&store), "");
    round(&mut store, &[swap]);
    assert_eq!(shown(&store), "bc");
    round(&mut store, &[swap, &|view| view.delete(&key("q").in_database(other)).map(drop)]);
    assert!(store.pops().is_empty());
}

/// Goal: whatever ends or replaces a key also ends its pops, whether or not they have emptied it.
#[test]
fn no_pop_follows_the_end_of_its_key() {
    let fresh = || Elements::from_names(["n"]);
    let other = |view: &mut View<'_>| view.store(&key("other"), Kind::List, fresh().iter());
    let ends: [(Step<'_>, &str); 8] = [
        (&|view| view.delete(&key("q")).map(drop), ""),
        (&|view| view.clear(Database::DEFAULT), ""),
        (&|view| view.delete(&key("q")).and_then(|_| push(view, &["n"])), "n"),
        (&|view| view.put(&key("q"), "n".into(), Expiry::At(Timestamp(1))), ""),
        (&|view| view.put(&key("q"), "n".into(), Expiry::Never), "n"),
        (&|view| view.store(&key("q"), Kind::List, fresh().iter()), "n"),
        (&|view| other(view).and_then(|()| view.copy(&key("other"), &key("q"))), "n"),
        (&|view| other(view).and_then(|()| view.rename(&key("other"), &key("q"))), "n"),
    ];
    for list in [&["a"][..], &["a", "b"]] {
        for (n, (end, expected)) in ends.iter().enumerate() {
            let (mut together, mut apart) = (queue(list), queue(list));
            round(&mut together, &[&|view| pop(view, 1, true, 1), end]);
            round(&mut apart, &[&|view| pop(view, 1, true, 1)]);
            round(&mut apart, &[end]);
            for store in [&mut together, &mut apart] {
                assert!(store.pops().is_empty(), "end {n} of {list:?}");
                round(store, &[&|view| give_back(view, &[1])]);
                assert_eq!(shown(store), *expected, "end {n} of {list:?}");
            }
        }
        for command in [Command::Delete { key: key("q"), condition: Condition::Always }, Command::Clear] {
            let mut store = queue(list);
            round(&mut store, &[&|view| pop(view, 1, true, 1)]);
            plain(&mut store, command);
            round(&mut store, &[&|view| give_back(view, &[1])]);
            assert_eq!(shown(&store), "");
        }
    }
}

/// Goal: a pop outlives the removal of the last element by another client, and returns with the key's last deadline.
#[test]
fn a_return_keeps_the_deadline_and_follows_no_expiry() {
    let take_rest: Step<'_> = &|view| view.edit(&key("q"), Kind::List, Edit::remove_range(0..1));
    let histories: [(&[Step<'_>], u64, &str); 5] = [
        (&[], 499, "ab@500"),
        (&[], 500, ""),
        (&[take_rest], 499, "a@500"),
        (&[take_rest], 500, ""),
        (&[&|view| expire(view, 900), take_rest], 500, "a@900"),
    ];
    let popped = || {
        let mut store = queue(&["a", "b"]);
        round(&mut store, &[&|view| expire(view, 500), &|view| pop(view, 1, true, 1)]);
        store
    };
    for (n, (steps, at, expected)) in histories.into_iter().enumerate() {
        let mut store = popped();
        round(&mut store, steps);
        round_at(&mut store, at, &[&|view| give_back(view, &[1])]);
        assert_eq!(shown(&store), expected, "history {n}");
    }
    for (at, expected) in [(499, "an"), (500, "n")] {
        let mut store = popped();
        round(&mut store, &[take_rest]);
        round_at(&mut store, at, &[&|view| push(view, &["n"])]);
        round_at(&mut store, 600, &[&|view| give_back(view, &[1])]);
        assert_eq!(shown(&store), expected, "pushed at {at}");
    }
}

#[test]
fn a_return_replaces_no_member() {
    let add = |view: &mut View<'_>, members: &[(&str, f64)]| {
        let pairs = members.iter().map(|(member, score)| (member, Score::new(*score)));
        view.edit(&key("q"), Kind::SortedSet, Edit::Put(Elements::from_pairs(pairs)))
    };
    let mut store = queue(&[]);
    round(&mut store, &[&|view| add(view, &[("a", 1.0), ("b", 2.0), ("c", 3.0)])]);
    let pop = |view: &mut View<'_>| {
        view.pop_id = Some(id(1));
        view.pop(&key("q"), Kind::SortedSet, 0..2, true)
    };
    round(&mut store, &[&pop, &|view| add(view, &[("a", 9.0), ("d", 1.5)])]);
    round(&mut store, &[&|view| give_back(view, &[1])]);
    assert_eq!(shown(&store), "dbca");
}

/// Goal: a held pop keeps its space until it is confirmed, but never keeps a worker from draining a full store.
#[test]
fn held_pops_count_toward_the_memory_limit() {
    let job = "j".repeat(4_000);
    let set = || Command::Set {
        key: key("k"),
        value: job.clone().into(),
        expiry: Expiry::Never,
        condition: Condition::Always,
    };
    for eviction in [Eviction::NoEviction, Eviction::VolatileLru] {
        let mut store =
            store_with(Settings { max_bytes: 8_100, eviction, ..Settings::default() }, &[&job, &job]);
        round(&mut store, &[&|view| pop(view, 1, true, 1)]);
        round(&mut store, &[&|view| pop(view, 2, true, 1)]);
        assert_eq!(plain(&mut store, set()), Outcome::OutOfMemory);
        let confirmed = Receipts { confirmed: vec![id(1), id(2)], ..Receipts::default() };
        round(&mut store, &[&|view| settle(view, &confirmed)]);
        assert!(matches!(plain(&mut store, set()), Outcome::Written { .. }));
    }
}

#[test]
fn no_pop_follows_an_eviction() {
    let mut store =
        store_with(Settings { max_keys: 1, eviction: Eviction::Lru, ..Settings::default() }, &["a", "b"]);
    round(&mut store, &[&|view| pop(view, 1, true, 1)]);
    round(&mut store, &[&|view| view.put(&key("k"), "v".into(), Expiry::Never)]);
    round(&mut store, &[&|view| give_back(view, &[1])]);
    assert_eq!(shown(&store), "");
}

/// Goal: replicas that differ only in a held pop have different hashes, and a renewal moves its time.
#[test]
fn the_state_hash_covers_held_pops() {
    let [mut first, mut second] = [(); 2].map(|()| queue(&["a", "b"]));
    round(&mut first, &[&|view| pop(view, 1, true, 1)]);
    round(&mut second, &[&|view| pop(view, 2, true, 1)]);
    assert_ne!(first.state_hash().contents, second.state_hash().contents);
    let (before, renewed) =
        (first.state_hash().contents, Receipts { renewed: vec![id(1)], ..Receipts::default() });
    round_at(&mut first, 700, &[&|view| settle(view, &renewed)]);
    assert_ne!(first.state_hash().contents, before);
    assert_eq!(first.pops().get(&id(1)).unwrap().renewed, Timestamp(700));
}
