//! Defragmentation changes nothing that is replicated.

use kvorum::engine::store::Walk;
use kvorum::model::Expiry;

use super::fixture::{Fixture, delete, set, set_with, ttl};
use super::generate::{contents, own};

const KEYS: usize = 20_000;

/// A store of several size classes and both LRU lists, of which one key in seven is left.
fn sparse() -> Fixture {
    let mut fixture = Fixture::unlimited();
    for n in 0..KEYS {
        let expiry = if n % 2 == 0 { Expiry::Never } else { ttl(60_000) };
        fixture.run(set_with(&n.to_string(), [100, 700, 3_000][n % 3], expiry));
    }
    for n in (0..KEYS).filter(|n| n % 7 != 0) {
        fixture.run(delete(&n.to_string()));
    }
    fixture
}

/// Goal: a store that defragments between writes and during a cut has the same cut, hash, values and order of
/// eviction as a store that does not.
#[test]
fn a_defragmented_store_equals_its_twin() {
    let (mut moved, mut twin) = (sparse(), sparse());
    let at_cut = contents(&twin.store);
    moved.store.begin_cut(1 << 20).expect("the first cut");
    let mut taken = Vec::new();
    let mut steps = 0;
    while moved.store.is_fragmented() {
        moved.store.defragment();
        steps += 1;
        assert!(steps < 100, "a pass ends");
        moved.store.walk(1_000, usize::MAX, &mut |record| taken.push(own(record)));
        for command in [set(&(steps * 1_400).to_string(), 700), delete(&(steps * 2_107).to_string())] {
            assert_eq!(moved.run(command.clone()), twin.run(command));
        }
    }
    assert!(steps > 3, "steps are bounded");
    assert_eq!(moved.store.walk(KEYS, usize::MAX, &mut |record| taken.push(own(record))), Walk::Done);
    moved.store.end_cut(&mut moved.effects).expect("it is done").visit(&mut |record| taken.push(own(record)));
    taken.sort();
    assert!(taken == at_cut && contents(&moved.store) == contents(&twin.store));
    assert!((0..KEYS).all(|n| moved.get(&n.to_string()) == twin.get(&n.to_string())));
    moved.configure(|settings| settings.max_keys = 1);
    twin.configure(|settings| settings.max_keys = 1);
    while twin.store.len() > 1 {
        moved.at(2_000);
        twin.at(2_000);
        assert_eq!((moved.removed(), moved.store.state_hash()), (twin.removed(), twin.store.state_hash()));
    }
}
