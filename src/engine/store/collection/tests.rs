//! Collections against a naive model, and the invariants of their trees.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::edit::{KEYED_LEAF_BYTES, LIST_LEAF_BYTES};
use super::measure::member_hash;
use super::tree::{Child, FAN_OUT, LEAF_ELEMENTS, Node, Pair, Tree, prefix};
use super::value::SMALL_BYTES;
use super::{Collection, Packed};
use crate::model::{Edit, Elements, Kind, Pairs, Score};

const KINDS: [Kind; 5] = [Kind::List, Kind::Set, Kind::Hash, Kind::SortedSet, Kind::Stream];

type Element = (Vec<u8>, Vec<u8>);

/// A seeded linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
        (self.0 >> 33) as usize % bound
    }

    /// One of `choices` strings: empty, tiny, with a long common prefix, or of several KiB.
    fn bytes(&mut self, choices: usize) -> Vec<u8> {
        match self.below(choices) {
            0 => Vec::new(),
            n if n % 97 == 50 => format!("{n:05}").repeat(200 + n % 1900).into_bytes(),
            n if n % 3 == 0 => format!("a long common prefix {n}").into_bytes(),
            n if n < 8 => vec![0; n],
            n => n.to_string().into_bytes(),
        }
    }

    fn elements(&mut self, kind: Kind, choices: usize) -> Elements {
        let most = if self.below(8) == 0 { choices / 8 } else { 3 };
        Elements::from_pairs((0..=self.below(most)).map(|_| {
            let scores = [f64::NEG_INFINITY, -1.5, 0.0, 0.0, self.below(500) as f64, f64::INFINITY];
            let value = match kind {
                Kind::SortedSet => Score::new(scores[self.below(6)]).0.to_vec(),
                _ => self.bytes(choices),
            };
            (self.bytes(choices), value)
        }))
    }

    fn edit(&mut self, model: &Model, choices: usize, grows: bool) -> Edit {
        let (kind, len) = (model.kind, model.len());
        let rank = [0, len, self.below(len + 2), self.below(len + 2)][self.below(4)];
        match (kind, self.below(10) + if grows { 0 } else { 5 }) {
            (Kind::List, 0..6) => Edit::Insert { rank, elements: self.elements(kind, choices) },
            (Kind::List, 6..8) => Edit::Replace { rank, elements: self.elements(kind, choices) },
            (_, 0..8) => Edit::Put(self.elements(kind, choices)),
            (Kind::List, _) | (Kind::SortedSet | Kind::Stream, 8..12) => {
                let most = if !grows && self.below(8) == 0 { len + 1 } else { 4 };
                let ranges = (0..=self.below(3)).map(|_| {
                    let start = self.below(len + 1).saturating_sub(most / 2);
                    start..start + self.below(most + 1)
                });
                Edit::RemoveRanges(ranges.collect())
            }
            _ => Edit::Remove(self.elements(kind, choices)),
        }
    }
}

struct Model {
    kind: Kind,
    list: Vec<Element>,
    map: BTreeMap<Vec<u8>, Vec<u8>>,
}

impl Model {
    fn len(&self) -> usize {
        self.list.len() + self.map.len()
    }

    /// In the order of ranks, and for a hash or set by name.
    fn elements(&self) -> Vec<Pair<'_>> {
        let list = self.list.iter().map(|(name, value)| (name, value));
        let mut all: Vec<Pair> = list.chain(&self.map).map(|(name, value)| (&name[..], &value[..])).collect();
        if self.kind == Kind::SortedSet {
            all.sort_by_key(|pair| pair.1);
        }
        all
    }

    fn apply(&mut self, edit: &Edit) {
        let has_values = matches!(self.kind, Kind::Hash | Kind::SortedSet | Kind::Stream);
        let pairs = edit.elements().into_iter().flat_map(Elements::iter);
        let new =
            pairs.map(|(name, value)| (name.to_vec(), if has_values { value.to_vec() } else { vec![] }));
        match edit {
            Edit::Insert { rank, .. } => {
                let rank = self.len().min(*rank);
                self.list.splice(rank..rank, new);
            }
            Edit::Replace { rank, .. } => self.list.iter_mut().skip(*rank).zip(new).for_each(|(a, b)| *a = b),
            Edit::Put(_) => self.map.extend(new),
            Edit::Remove(_) => new.for_each(|(name, _)| drop(self.map.remove(&name))),
            Edit::RemoveEqual { .. } | Edit::Expire(_) => unreachable!("they have tests of their own"),
            Edit::RemoveRanges(ranges) => {
                let covered = |rank: usize| ranges.iter().any(|ranks| ranks.contains(&rank));
                let mut ranks = 0..;
                self.list.retain(|_| !covered(ranks.next().unwrap()));
                let ranked = self.elements().into_iter().enumerate();
                let gone: Vec<_> = ranked.filter(|e| covered(e.0)).map(|(_, pair)| pair.0.to_vec()).collect();
                gone.iter().for_each(|name| drop(self.map.remove(name)));
            }
        }
    }
}

fn filled(kind: Kind, elements: Elements) -> Collection {
    let mut collection = Collection::new(kind);
    collection.apply(&Edit::fill(kind, elements));
    collection
}

/// Members of 8 bytes, with their number as the score or value.
fn numbered(numbers: Range<usize>) -> Elements {
    Elements::from_pairs(numbers.map(|n| (format!("{n:08}"), Score::new(n as f64))))
}

fn insert(list: &mut Collection, rank: usize, name: &[u8]) {
    list.apply(&Edit::Insert { rank, elements: Elements::from_names([name]) });
}

/// Checks a subtree, collects its leaves, and returns its depth.
fn check_node<'a>(child: &'a Child, limit: usize, leaves: &mut Vec<&'a [u8]>) -> usize {
    let children = match &child.node {
        Node::Branch(children) => children,
        Node::Leaf(bytes) => {
            assert_eq!(child.count, Pairs(bytes).count());
            assert_eq!(child.prefix, prefix(Pairs(bytes).next().unwrap().0));
            assert!(child.count == 1 || (child.count <= LEAF_ELEMENTS && bytes.len() <= limit));
            leaves.push(bytes);
            return 1;
        }
    };
    assert!(children.len() <= FAN_OUT);
    assert_eq!(child.count, children.iter().map(|child| child.count).sum::<usize>());
    assert_eq!(child.prefix, children[0].prefix);
    for (left, right) in children.iter().zip(&children[1..]) {
        match (&left.node, &right.node) {
            (Node::Branch(a), Node::Branch(b)) => assert!(a.len() + b.len() > FAN_OUT),
            (Node::Leaf(a), Node::Leaf(b)) => {
                assert!(a.len() + b.len() > limit || left.count + right.count > LEAF_ELEMENTS);
            }
            _ => panic!("a leaf beside a branch"),
        }
    }
    let depths: BTreeSet<_> = children.iter().map(|child| check_node(child, limit, leaves)).collect();
    assert_eq!(depths.len(), 1);
    depths.first().unwrap() + 1
}

/// Checks the invariants of a tree, and returns its leaves.
fn leaves(tree: &Tree, limit: usize) -> Vec<&[u8]> {
    let mut leaves = Vec::new();
    if let Some(root) = &tree.root {
        assert!(!matches!(&root.node, Node::Branch(children) if children.len() < 2));
        check_node(root, limit, &mut leaves);
    }
    leaves
}

fn check_trees(collection: &Collection) {
    let Some(index) = &collection.index else {
        let limit = match collection.kind() {
            Kind::List => LIST_LEAF_BYTES,
            Kind::Stream => KEYED_LEAF_BYTES,
            _ => SMALL_BYTES,
        };
        let leaves = leaves(&collection.sequence, limit);
        assert_eq!(leaves.concat().len(), collection.measure.bytes);
        return assert!(limit != SMALL_BYTES || collection.is_small());
    };
    let sorted = if collection.kind() == Kind::SortedSet { collection.len() } else { 0 };
    for (tree, len) in [(index, collection.len()), (&collection.sequence, sorted)] {
        assert_eq!(tree.len(), len);
        let names = leaves(tree, KEYED_LEAF_BYTES).into_iter().flat_map(Pairs).map(|pair| pair.0);
        assert!(names.is_sorted_by(|a, b| a < b));
    }
}

fn check_reads(collection: &Collection, model: &Model, random: &mut Random) {
    let (expected, ranked) = (model.elements(), collection.iter().collect::<Vec<_>>());
    let mut actual = ranked.clone();
    if matches!(model.kind, Kind::Set | Kind::Hash) {
        actual.sort_unstable();
    }
    assert!(actual == expected);
    assert_eq!((collection.len(), collection.is_empty()), (expected.len(), expected.is_empty()));
    assert_eq!(collection.get(b"absent"), None);
    for _ in 0..10 {
        let (rank, length) = (random.below(ranked.len() + 2), random.below(200));
        let part = ranked.iter().copied().skip(rank).take(length);
        let (up, down) = (collection.range(rank..rank + length), collection.range_rev(rank..rank + length));
        assert_eq!((up.len(), down.len()), (part.len(), part.len()));
        assert!(up.eq(part.clone()) && down.eq(part.rev()));
        assert_eq!(collection.at(rank), ranked.get(rank).copied());
        let Some(&(name, value)) = ranked.get(rank) else { continue };
        assert_eq!(collection.get(name), (model.kind != Kind::List).then_some(value));
        if model.kind == Kind::SortedSet {
            let score = Score::decode(value).unwrap().number();
            assert_eq!((collection.rank(name), collection.score(name)), (Some(rank), Some(score)));
            assert_eq!(collection.count_below(score, false), ranked.partition_point(|pair| pair.1 < value));
            assert_eq!(collection.count_below(score, true), ranked.partition_point(|pair| pair.1 <= value));
            assert_eq!(collection.partition_point(|pair| (pair.1, pair.0) < (value, name)), rank);
        }
    }
}

/// Compares the hash and the cost with those of a fresh collection and of the packed form.
fn check_measure(collection: &Collection, model: &Model) {
    let facts = |of: &Collection| (of.len(), of.cost(), of.hash());
    assert_eq!(facts(collection), facts(&filled(model.kind, Elements::from_pairs(model.elements()))));
    assert_eq!(collection.pack().is_some(), collection.is_small());
    if let Some(bytes) = collection.pack() {
        let packed = Packed::new(model.kind, &bytes);
        assert_eq!((packed.len(), packed.cost(), packed.hash()), facts(collection));
        assert_eq!(facts(&packed.unpack()), facts(collection));
        assert!(packed.unpack().iter().eq(collection.iter()));
    }
}

/// Each type matches the model while it is small, grows and shrinks. Earlier clones do not change.
#[test]
fn random_edits_match_the_model() {
    for (seed, kind) in (1..).zip(KINDS) {
        let (mut random, mut collection) = (Random(seed), Collection::new(kind));
        let mut model = Model { kind, list: Vec::new(), map: BTreeMap::new() };
        let mut clones = Vec::new();
        for (choices, grows) in [(40, true), (40, false), (300, true), (4000, true), (4000, false)] {
            for step in 0..200 {
                let edit = random.edit(&model, choices, grows);
                model.apply(&edit);
                collection.apply(&edit);
                assert_eq!(collection.len(), model.len(), "{kind:?} {edit:?}");
                if step % 20 == 0 {
                    check_trees(&collection);
                    check_reads(&collection, &model, &mut random);
                }
                if step % 50 == 49 {
                    check_measure(&collection, &model);
                    clones.push((collection.clone(), Elements::from_pairs(collection.iter())));
                }
            }
        }
        assert!(clones.iter().any(|clone| clone.0.is_small()) && clones.iter().any(|c| c.0.len() > 1000));
        for (clone, elements) in clones {
            assert!(clone.iter().eq(elements.iter()));
            check_trees(&clone);
        }
    }
}

/// Range removals in a tree of four levels drop subtrees, mend both edges and collapse the root.
#[test]
fn deep_trees_survive_range_removals() {
    let mut random = Random(7);
    let mut expected: Vec<_> = (0..2000).map(|n| format!("{n:04}").repeat(200)).collect();
    let mut list = filled(Kind::List, Elements::from_names(&expected));
    assert_eq!(check_node(list.sequence.root.as_ref().unwrap(), LIST_LEAF_BYTES, &mut Vec::new()), 4);
    while !expected.is_empty() {
        let start = random.below(expected.len());
        let ranks = start..expected.len().min(start + 1 + random.below(expected.len() / 8 + 1));
        expected.drain(ranks.clone());
        list.apply(&Edit::remove_range(ranks));
        check_trees(&list);
        assert!(list.iter().map(|pair| pair.0).eq(expected.iter().map(String::as_bytes)));
    }
    assert_eq!((list.hash(), list.cost(), list.is_small()), (0, 0, true));
}

/// Hashes, costs and member hashes are stored formats.
#[test]
fn hashes_and_costs_are_pinned() {
    let facts = KINDS.map(|kind| filled(kind, numbered(0..3))).map(|it| (it.hash(), it.cost()));
    let of_pairs = 0x5271_eb2e_2b44_b0b3;
    let hashes = [0x9d30_4738_0362_9760, 0xab3f_a949_e29e_3ba4, of_pairs, of_pairs, of_pairs];
    assert_eq!(facts.map(|fact| fact.0), hashes);
    assert_eq!(facts.map(|fact| fact.1), [30, 51, 78, 126, 78]);
    assert_eq!(member_hash(b""), 0x2d06_8005);
}

#[test]
fn the_order_of_a_list_changes_its_hash() {
    let orders = ["abc", "acb", "bac", "bca", "cab", "cba", "ab", "ba", "aab", "aba", "baa", "a", "aa", ""];
    let hash = |order: &str| filled(Kind::List, Elements::from_names(order.as_bytes().chunks(1))).hash();
    assert_eq!(BTreeSet::from(orders.map(hash)).len(), orders.len());
}

/// A small hash keeps its insertion order, up to either limit. A large one stays large.
#[test]
fn the_small_form_has_limits() {
    let mut hash = filled(Kind::Hash, Elements::from_pairs([("b", "1"), ("a", "2"), ("b", "3")]));
    assert!(hash.iter().eq(Elements::from_pairs([("b", "3"), ("a", "2")]).iter()));
    hash.apply(&Edit::Put(numbered(0..126)));
    hash.apply(&Edit::Put(Elements::from_pairs([("a", "4")])));
    assert!(hash.is_small());
    hash.apply(&Edit::Put(numbered(126..127)));
    hash.apply(&Edit::Remove(numbered(0..127)));
    assert_eq!((hash.len(), hash.is_small()), (2, false));
    for kind in [Kind::List, Kind::Set] {
        let is_small = |length| filled(kind, Elements::from_names([vec![0; length]])).is_small();
        assert!(is_small(SMALL_BYTES - 2) && !is_small(SMALL_BYTES - 1));
    }
}

/// A scan returns each lasting member once while other members come and go.
#[test]
fn scans_return_lasting_members_once() {
    for kind in [Kind::Set, Kind::Hash, Kind::SortedSet] {
        let mut collection = filled(kind, numbered(0..1000));
        let (mut seen, mut cursor) = (Vec::new(), 0);
        for step in 0.. {
            let (page, next) = collection.scan(cursor, step % 20);
            assert!(next == 0 || page.len() == (step % 20).max(1));
            seen.extend(page.map(|pair| pair.0.to_vec()).filter(|name| name[..] < b"00000500"[..]));
            if next == 0 {
                break;
            }
            cursor = next;
            collection.apply(&Edit::Remove(numbered(500 + 5 * step..505 + 5 * step)));
            collection.apply(&Edit::Put(numbered(2000 + 5 * step..2005 + 5 * step)));
        }
        seen.sort_unstable();
        assert!(seen.iter().eq(numbered(0..500).iter().map(|pair| pair.0)));
        let page =
            |of: &Collection, cursor, count| (of.scan(cursor, count).0.len(), of.scan(cursor, count).1);
        assert_eq!(page(&collection, 1 << 32, 10), (0, 0));
        assert_eq!(page(&collection, 0, usize::MAX), (collection.len(), 0));
        assert_eq!(page(&filled(kind, numbered(0..100)), 77, 1), (100, 0));
    }
}

#[test]
fn a_page_never_splits_equal_hashes() {
    let twins = ["141092", "8680"];
    let hash = member_hash(twins[0].as_bytes());
    let mut set = filled(Kind::Set, numbered(0..200));
    set.apply(&Edit::Put(Elements::from_names(twins)));
    let (page, next) = set.scan(hash.into(), 1);
    assert!(page.map(|pair| pair.0).eq(twins.map(str::as_bytes)) && next > hash.into());
}

/// Queues have full leaves, and no insert pattern leaves them less than half full.
#[test]
fn leaves_stay_full() {
    let count = |rank: fn(usize) -> usize, large: usize| {
        let mut list = filled(Kind::List, Elements::from_names(vec![[0; 5000]; large]));
        for _ in 0..20 * LEAF_ELEMENTS {
            let rank = rank(list.len());
            insert(&mut list, rank, b"x");
        }
        leaves(&list.sequence, LIST_LEAF_BYTES).len() - large
    };
    assert_eq!([count(|_| 0, 0), count(|len| len, 0), count(|_| 16, 32), count(|len| len - 1, 32)], [20; 4]);
    let patterns: [fn(usize) -> usize; 4] = [|_| 1, |_| 128, |len| len / 2, |len| len.saturating_sub(1)];
    assert!(patterns.into_iter().all(|rank| count(rank, 0) <= 40));
}

/// Edits with impossible ranks, wrong types or invalid scores leave a valid collection.
#[test]
fn invalid_edits_are_tolerated() {
    const MAX: usize = usize::MAX;
    let overlong = Elements::decode(vec![0x83, 0, b'x', 0].into()).unwrap();
    let backwards = Range { start: 9, end: 2 };
    for kind in Kind::ALL {
        let ranked = matches!(kind, Kind::List | Kind::SortedSet | Kind::Stream);
        let edits = [
            (Edit::Replace { rank: MAX, elements: numbered(0..2) }, 0),
            (Edit::Insert { rank: 0, elements: Elements::default() }, 0),
            (Edit::Insert { rank: MAX, elements: overlong.clone() }, usize::from(kind == Kind::List)),
            (Edit::Put(overlong.clone()), usize::from(matches!(kind, Kind::Set | Kind::Hash | Kind::Stream))),
            (Edit::RemoveRanges(vec![backwards.clone(), MAX..MAX, 400..MAX]), 0),
            (Edit::RemoveRanges(Vec::new()), 0),
            (Edit::remove_range(backwards.clone()), 0),
        ];
        for len in [0, 5, 300] {
            let mut collection = filled(kind, numbered(0..len));
            for (edit, added) in &edits {
                let before = collection.len();
                collection.apply(edit);
                assert_eq!(collection.len(), before + added, "{kind:?} {edit:?}");
                check_trees(&collection);
            }
            let before = collection.len();
            collection.apply(&Edit::RemoveRanges(vec![3..MAX, 0..MAX, 1..2]));
            assert_eq!(collection.len(), if ranked { 0 } else { before });
        }
    }
}

/// Goal: edits that are applied together give what they give one by one.
#[test]
fn runs_of_edits_match_the_model() {
    for (seed, kind) in (11..).zip(KINDS) {
        let (mut random, mut collection) = (Random(seed), Collection::new(kind));
        let mut model = Model { kind, list: Vec::new(), map: BTreeMap::new() };
        for (choices, grows) in [(40, true), (40, false), (4000, true), (4000, false)] {
            for _ in 0..10 {
                let next = |_| {
                    let edit = random.edit(&model, choices, grows);
                    model.apply(&edit);
                    edit
                };
                collection.apply_all(&Vec::from_iter((0..20).map(next)));
                check_trees(&collection);
                check_reads(&collection, &model, &mut random);
            }
            check_measure(&collection, &model);
        }
    }
}

#[test]
fn equal_elements_are_removed_within_their_ranks() {
    let name = |n: usize| if n.is_multiple_of(3) { "retry".to_owned() } else { format!("{n:0100}") };
    let mut list = filled(Kind::List, Elements::from_names((0..3000).map(name)));
    list.apply(&Edit::RemoveEqual { ranks: 4..2990, element: crate::model::Element("retry".into()) });
    let kept = (0..3000_usize).filter(|n| !n.is_multiple_of(3) || !(4..2990).contains(n));
    let expected = filled(Kind::List, Elements::from_names(kept.map(name)));
    check_trees(&list);
    assert!(list.iter().eq(expected.iter()));
    assert_eq!((list.hash(), list.cost()), (expected.hash(), expected.cost()));
}

/// Goal: bounded steps move every leaf of both trees, and none that a clone shares.
#[test]
fn reallocation_moves_the_leaves_that_are_not_shared() {
    fn addresses(set: &Collection) -> Vec<*const u8> {
        let trees = [&set.sequence, set.index.as_ref().unwrap()];
        trees.into_iter().flat_map(|tree| leaves(tree, KEYED_LEAF_BYTES)).map(<[u8]>::as_ptr).collect()
    }
    let steps = |set: &mut Collection| {
        std::iter::successors(Some(0), |from| set.reallocate(*from, &mut 0, 8192)).count()
    };
    let mut set = filled(Kind::SortedSet, numbered(0..5000));
    let (clone, before) = (set.clone(), addresses(&set));
    steps(&mut set);
    assert_eq!(addresses(&set), before);
    drop(clone);
    assert!(steps(&mut set) > 10);
    assert!(addresses(&set).iter().zip(&before).all(|(new, old)| new != old));
    assert!(set.iter().eq(numbered(0..5000).iter()));
}

/// A leaf counts as retained once, and only while a clone shares it.
#[test]
fn shared_leaves_count_as_retained() {
    for kind in [Kind::List, Kind::SortedSet, Kind::Stream] {
        let mut collection = filled(kind, numbered(0..5000));
        collection.apply(&Edit::remove_range(100..300));
        assert_eq!(collection.take_retained(), 0);
        let clone = collection.clone();
        let trees = [Some(&clone.sequence), clone.index.as_ref()].into_iter().flatten();
        let limit = if kind == Kind::List { LIST_LEAF_BYTES } else { KEYED_LEAF_BYTES };
        let total: usize = trees.map(|tree| leaves(tree, limit).concat().len()).sum();
        collection.apply(&Edit::remove_range(0..1));
        let first = collection.take_retained();
        assert!((1..4096).contains(&first));
        collection.apply(&Edit::remove_range(0..usize::MAX));
        assert_eq!((collection.take_retained(), collection.take_retained()), (total - first, 0));
    }
}

#[test]
fn a_push_does_not_copy_a_large_neighbour() {
    let clone = filled(Kind::List, Elements::from_names([[0; 5000]]));
    let mut list = clone.clone();
    insert(&mut list, 1, b"tail");
    insert(&mut list, 0, b"head");
    assert_eq!((list.len(), list.take_retained()), (3, 0));
}
