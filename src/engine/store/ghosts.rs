//! [`Ghosts`]: remembers evicted keys, and from their return advises the policy `lfu`.
//!
//! A key that returns was evicted too early, so it gets a touch. If it had no uses, new keys need more space, and the
//! weight of a use falls; at 0 the policy is LRU. If it had uses, the weight rises. (The signals are those of ARC:
//! Megiddo, Modha 2003.)
//!
//! The ghosts are no part of the replicated state. The leader puts their advice into the log, and apply reads only that.
//! So a node that has lost them evicts the same keys as the others.

use std::collections::VecDeque;

use super::hash::key_hash;
use super::keyspace::Record;
use super::level::{DEFAULT_WEIGHT, MAX_WEIGHT, WEIGHT_UNIT};
use crate::model::{Database, Touch, Version};

/// The most returned keys that wait for a log entry.
const MAX_RETURNED: usize = 1_024;

/// A return lowers the weight by one step, or raises it by three. A step is one part of the weight for so many places.
/// So a new hot set costs the same share of a small cache as of a large one.
const PLACES_PER_PART: u64 = 40;
const MIN_PARTS: u64 = 8;
const MAX_PARTS: u64 = 256;
const RISING_STEPS: u64 = 3;

/// A weight of 0 changes as this one would.
const WEIGHT_OFFSET: u64 = WEIGHT_UNIT;

/// Takes at most 4 bytes for each key of the store.
pub(super) struct Ghosts {
    /// Fingerprints of keys that were evicted without and with uses; 0 is none. A key displaces the one at its place.
    places: Vec<[u16; 2]>,
    weight: u64,
    returned: VecDeque<Touch>,
}

impl Default for Ghosts {
    fn default() -> Ghosts {
        Ghosts { places: Vec::new(), weight: DEFAULT_WEIGHT, returned: VecDeque::new() }
    }
}

impl Ghosts {
    pub(super) fn advise(&mut self, touches: &mut Vec<Touch>) {
        touches.extend(self.returned.drain(..));
        touches.push(Touch::of_weight(self.weight));
    }

    pub(super) fn clear(&mut self) {
        if !self.places.is_empty() {
            *self = Ghosts::default();
        }
    }

    /// `keys` is the number of keys in the store.
    pub(super) fn note_eviction(&mut self, (database, key): (Database, &[u8]), uses: u64, keys: u64) {
        let keys = keys as usize;
        if !(keys.div_ceil(4)..=keys).contains(&self.places.len()) {
            self.places = vec![[0; 2]; keys.div_ceil(2)];
        }
        if let Some((place, fingerprint)) = self.locate(database, key) {
            place[usize::from(uses > 0)] = fingerprint;
        }
    }

    pub(super) fn note_creation(&mut self, database: Database, record: &Record<'_>) {
        let Some((place, fingerprint)) = self.locate(database, record.key()) else { return };
        let Some(side) = place.iter().position(|known| *known == fingerprint) else { return };
        place[side] = 0;
        let parts = (self.places.len() as u64 / PLACES_PER_PART).clamp(MIN_PARTS, MAX_PARTS);
        let step = (self.weight + WEIGHT_OFFSET) / parts;
        self.weight = match side {
            0 => self.weight.saturating_sub(step),
            _ => MAX_WEIGHT.min(self.weight + RISING_STEPS * step),
        };
        if self.returned.len() == MAX_RETURNED {
            self.returned.pop_front();
        }
        self.returned
            .push_back(Touch { slot: database.slot(record.slot()), version: Version(record.version()) });
    }

    /// The place of a key, and its fingerprint. `None` before the first eviction.
    fn locate(&mut self, database: Database, key: &[u8]) -> Option<(&mut [u16; 2], u16)> {
        if self.places.is_empty() {
            return None;
        }
        let hash = key_hash(database, key);
        let at = ((hash >> 32) * self.places.len() as u64) >> 32;
        Some((&mut self.places[at as usize], (hash as u16).max(1)))
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt, SeedableRng};
    use rand_distr::{Distribution, Zipf};

    use super::*;
    use crate::engine::store::{Effects, Loader, Store};
    use crate::model::{
        Command, Condition, Eviction, Expiry, Key, Level, Principal, Settings, Timestamp, Transaction,
    };

    const CAPACITY: u64 = 1_000;

    /// A leader, and a follower that has restarted again and again.
    struct Cache {
        stores: [Store; 2],
        effects: Effects,
    }

    impl Cache {
        fn new(eviction: Eviction) -> Cache {
            let mut cache = Cache { stores: Default::default(), effects: Effects::default() };
            let settings = Settings { max_keys: CAPACITY, eviction, ..Settings::default() };
            cache.apply(
                &[],
                vec![Command::Initialize { hash_seed: 1, settings }, Command::Raise(Level::TYPES)],
            );
            cache
        }

        fn apply(&mut self, touches: &[Touch], commands: Vec<Command>) {
            let transaction =
                Transaction { principal: Principal::Node, commands, ..Transaction::single(Command::Clear) };
            for store in &mut self.stores {
                store.open_entry(Timestamp(1), touches, &mut self.effects);
                store.transact(&transaction, &[], &mut self.effects);
                self.effects.clear();
            }
            assert_eq!(self.stores[0].state_hash(), self.stores[1].state_hash());
        }

        fn restart_follower(&mut self) {
            let follower = &mut self.stores[1];
            let mut loader = Loader::new(follower.begin_cut(usize::MAX).unwrap());
            follower.walk(usize::MAX, usize::MAX, &mut |record| loader.push(record).unwrap());
            *follower = Store::load(loader).unwrap();
        }

        /// Reads the keys, and writes those that are absent. Returns the share of hits.
        fn hit_ratio(mut self, keys: &[u64]) -> f64 {
            let mut hits = 0;
            for (number, keys) in keys.chunks(20).enumerate() {
                let (mut touches, mut commands) = (Vec::new(), Vec::new());
                for key in keys.iter().map(|key| Key::new(key.to_string()).unwrap()) {
                    match self.stores[0].databases.record(&key) {
                        Some(record) => {
                            touches.push(Touch { slot: record.slot(), version: Version(record.version()) })
                        }
                        None => commands.push(Command::Set {
                            key,
                            value: "v".into(),
                            expiry: Expiry::Never,
                            condition: Condition::Absent,
                        }),
                    }
                }
                hits += touches.len();
                self.stores[0].advise(&mut touches);
                self.apply(&touches, commands);
                if number % 500 == 0 {
                    self.restart_follower();
                }
            }
            assert!(size_of_val(self.stores[0].ghosts.places.as_slice()) <= 4 * CAPACITY as usize);
            hits as f64 / keys.len() as f64
        }
    }

    /// The lead of `lfu` over an LRU that sees every read.
    fn lead(mut key: impl FnMut(u64, &mut Xoshiro256PlusPlus) -> u64) -> f64 {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        let keys: Vec<_> = (0..60_000).map(|n| key(n, &mut random)).collect();
        Cache::new(Eviction::Lfu).hit_ratio(&keys) - Cache::new(Eviction::Lru).hit_ratio(&keys)
    }

    #[test]
    fn popular_keys_outlast_a_scan() {
        let zipf = Zipf::new(10.0 * CAPACITY as f64, 0.9).unwrap();
        let lead =
            lead(|n, random| if (30_000..33_000).contains(&n) { n } else { zipf.sample(random) as u64 });
        assert!(lead > 0.05, "{lead}");
    }

    #[test]
    fn a_new_hot_set_displaces_the_old_one() {
        let lead = lead(|n, random| n / 15_000 * CAPACITY + random.random_range(0..CAPACITY * 3 / 4));
        assert!(lead > -0.02, "{lead}");
    }
}
