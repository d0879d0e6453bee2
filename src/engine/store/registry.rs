//! The registry: the scripts and libraries of a cluster, its held pops, some settings, and its state as a shard.
//!
//! Pinned scripts stay until a flush, so the leader rejects one that does not fit. Cached scripts leave in the order
//! of their arrival. Clients send a script again after `NOSCRIPT`.
//!
//! A round clones the registry to change it. So its large parts are shared, and a change copies only the part it needs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;

use super::hash::{value_hash, words};
use super::libraries::Libraries;
use super::pops::Pops;
use super::undone::Undone;
use crate::model::codec::encode_shard_state;
use crate::model::{
    BackupLine, ClockOffset, EvictionRules, Notifications, Parameter, Policy, Prefixes, RegistryChange,
    ShardState, Slot, sha1_hex,
};

/// Limits of the pinned scripts.
pub(crate) const MAX_PINNED_SCRIPTS: usize = 20_000;
pub(crate) const MAX_PINNED_BYTES: usize = 32 << 20;

/// Limits of the cached scripts. Replicas must agree on them.
const MAX_CACHED_SCRIPTS: usize = 1_000;
const MAX_CACHED_BYTES: usize = 8 << 20;

/// Replicated state that is neither a key nor an account.
#[derive(Clone, Default)]
pub(crate) struct Registry {
    scripts: Scripts,
    /// The names of the cached scripts, oldest first.
    cached: Arc<VecDeque<Arc<str>>>,
    /// The bytes of the cached scripts, and of the pinned ones.
    bytes: [usize; 2],
    /// The sum of the hashes of the scripts.
    hash: u64,
    libraries: Arc<Libraries>,
    notifications: Notifications,
    redelivers: bool,
    pub(crate) redelivery_prefixes: Prefixes,
    parameters: [Option<i64>; Parameter::ALL.len()],
    pops: Arc<Pops>,
    pub(crate) undone: Arc<Undone>,
    /// The eviction policy, if the settings have only its base.
    pub(super) policy: Option<Policy>,
    pub(super) classes: Classes,
    /// The number of rounds that have applied from level 6 on.
    pub(crate) rounds: u64,
    pub(crate) backup_line: Option<BackupLine>,
    /// The id of the present epoch; 0 before the first. It is in no hash, so that an election changes no content.
    pub(super) epoch: u64,
    /// The offset that the leader has last recorded.
    pub(crate) clock_offset: ClockOffset,
    /// The state as a shard, and its hash.
    shard: Option<(Arc<ShardState>, u64)>,
}

/// The eviction rules, and how far they have taken effect.
#[derive(Clone, Default)]
pub(super) struct Classes {
    pub(super) rules: EvictionRules,
    /// The hash of the rules; 0 if the cluster has never had any.
    hash: u64,
    /// The next slot to reclassify.
    pub(super) next: Option<Slot>,
    pub(super) last_evictions: u64,
}

impl Classes {
    /// `None` for the state of a cluster without rules, which is in no hash and no snapshot.
    fn used(&self) -> Option<&Classes> {
        (self.hash != 0 || self.next.is_some() || self.last_evictions > 0).then_some(self)
    }

    fn state_hash(&self) -> u64 {
        words([self.hash, self.next.map_or(u64::MAX, |next| next.0.into()), self.last_evictions])
    }

    fn changes(&self) -> [RegistryChange; 2] {
        [
            RegistryChange::EvictionRules { base: 0, rules: Box::new(self.rules.clone()) },
            RegistryChange::EvictionProgress { last_evictions: self.last_evictions, next: self.next },
        ]
    }
}

#[derive(Clone)]
pub(crate) struct Script {
    pub(crate) source: Bytes,
    pub(crate) is_pinned: bool,
}

impl Script {
    fn hash(&self) -> u64 {
        words([value_hash(&self.source), u64::from(self.is_pinned)])
    }
}

/// The scripts by their SHA-1, in up to 256 groups by its first byte. Clones share the groups.
#[derive(Clone, Default)]
struct Scripts {
    groups: BTreeMap<[u8; 2], Arc<Group>>,
    len: usize,
}

type Group = BTreeMap<Arc<str>, Script>;

impl Scripts {
    fn get(&self, sha: &str) -> Option<&Script> {
        self.groups.get(sha.as_bytes().first_chunk::<2>()?)?.get(sha)
    }

    /// In the order of their SHA-1.
    fn values(&self) -> impl Iterator<Item = &Script> {
        self.groups.values().flat_map(|group| group.values())
    }

    fn insert(&mut self, sha: Arc<str>, script: Script) {
        let digits = *sha.as_bytes().first_chunk().expect("a SHA-1 has 40 digits");
        let group = Arc::make_mut(self.groups.entry(digits).or_default());
        self.len += usize::from(group.insert(sha, script).is_none());
    }

    fn remove(&mut self, sha: &str) -> Option<Script> {
        let script = Arc::make_mut(self.groups.get_mut(sha.as_bytes().first_chunk::<2>()?)?).remove(sha)?;
        self.len -= 1;
        Some(script)
    }
}

impl Registry {
    /// The script with this SHA-1 in lower-case digits.
    pub(crate) fn script(&self, sha: &str) -> Option<&Script> {
        self.scripts.get(sha)
    }

    pub(crate) fn script_count(&self) -> usize {
        self.scripts.len
    }

    pub(crate) fn script_bytes(&self) -> usize {
        self.bytes.iter().sum()
    }

    pub(crate) fn libraries(&self) -> &Libraries {
        &self.libraries
    }

    /// Whether a further script of this length can be pinned.
    pub(crate) fn can_pin(&self, bytes: usize) -> bool {
        self.scripts.len - self.cached.len() < MAX_PINNED_SCRIPTS && self.bytes[1] + bytes <= MAX_PINNED_BYTES
    }

    pub(crate) fn notifications(&self) -> Notifications {
        self.notifications
    }

    pub(crate) fn redelivers(&self) -> bool {
        self.redelivers
    }

    /// Whether the blocking pops of this key are held.
    pub(crate) fn holds_pops_of(&self, key: &[u8]) -> bool {
        self.redelivers || self.redelivery_prefixes.covers(key)
    }

    /// `None` for a cluster without prefixes, which has them in no hash and no snapshot.
    fn used_prefixes(&self) -> Option<&Prefixes> {
        Some(&self.redelivery_prefixes).filter(|prefixes| !prefixes.is_empty())
    }

    /// `None` while the clocks agree, which is in no hash and no snapshot.
    fn used_offset_ms(&self) -> Option<i64> {
        (!self.clock_offset.is_zero()).then_some(self.clock_offset.millis())
    }

    pub(crate) fn parameter(&self, parameter: Parameter) -> Option<i64> {
        self.parameters[parameter as usize]
    }

    /// The parameters that have a value.
    fn parameters(&self) -> impl Iterator<Item = (Parameter, i64)> {
        Parameter::ALL.into_iter().filter_map(|parameter| Some((parameter, self.parameter(parameter)?)))
    }

    pub(crate) fn eviction_rules(&self) -> &EvictionRules {
        &self.classes.rules
    }

    /// The base for the next change of the eviction rules.
    pub(crate) fn eviction_hash(&self) -> u64 {
        self.classes.hash
    }

    pub(crate) fn pops(&self) -> &Pops {
        &self.pops
    }

    /// The changes that make the parts that each shard has for itself.
    pub(crate) fn own_changes(&self) -> impl Iterator<Item = RegistryChange> {
        let classes = self.classes.used().into_iter().flat_map(Classes::changes);
        self.policy
            .map(RegistryChange::Eviction)
            .into_iter()
            .chain(classes)
            .chain(self.pops.changes())
            .chain(self.undone.changes())
            .chain(self.backup_line.map(|line| RegistryChange::BackupLine(Box::new(line))))
            .chain((self.rounds > 0).then_some(RegistryChange::Rounds(self.rounds)))
            .chain((self.epoch != 0).then_some(RegistryChange::Epoch(self.epoch)))
            .chain(self.used_offset_ms().map(RegistryChange::ClockOffset))
    }

    pub(super) fn pops_mut(&mut self) -> &mut Pops {
        Arc::make_mut(&mut self.pops)
    }

    pub(crate) fn shard(&self) -> Option<&Arc<ShardState>> {
        self.shard.as_ref().map(|(state, _)| state)
    }

    pub(super) fn set_shard(&mut self, state: Arc<ShardState>) {
        let hash = value_hash(&encode_shard_state(&state));
        self.shard = Some((state, hash));
    }

    /// Its part of the state hash. That of an empty registry is 0, as at the feature levels that have none.
    pub(super) fn hash(&self) -> u64 {
        let setting = Some(self.notifications).filter(|setting| *setting != Notifications::default());
        let setting = setting.map_or(0, |setting| value_hash(setting.to_string().as_bytes()));
        let shard = self.shard.as_ref().map_or(0, |(_, hash)| *hash);
        [setting, shard, u64::from(self.redelivers), self.pops.hash(), self.undone.hash(), self.rounds << 1]
            .into_iter()
            .chain(self.parameters().map(|(parameter, value)| words([16, parameter as u64, value as u64])))
            .chain(self.policy.map(|policy| words([policy as u64])))
            .chain(self.classes.used().map(Classes::state_hash))
            .chain(self.used_offset_ms().map(|millis| words([28, millis as u64])))
            .chain(self.used_prefixes().map(|prefixes| words([26, value_hash(prefixes.as_bytes())])))
            .chain(
                self.backup_line
                    .map(|line| words([line.id, line.cluster as u64, (line.cluster >> 64) as u64])),
            )
            .fold(self.hash.wrapping_add(self.libraries.hash()), u64::wrapping_add)
    }

    pub(super) fn apply(&mut self, change: &RegistryChange) {
        match change {
            RegistryChange::AddScript { source, is_pinned } => self.add(source, *is_pinned),
            RegistryChange::FlushScripts => {
                (self.scripts, self.cached) = Default::default();
                (self.bytes, self.hash) = ([0; 2], 0);
            }
            RegistryChange::Libraries(change) => Arc::make_mut(&mut self.libraries).apply(change),
            RegistryChange::Notifications(setting) => self.notifications = *setting,
            RegistryChange::Parameter(parameter, value) => self.parameters[*parameter as usize] = *value,
            RegistryChange::Redelivery(is_on) => {
                self.redelivers = *is_on;
                self.redelivery_prefixes = Prefixes::default();
            }
            RegistryChange::RedeliveryPrefixes(prefixes) => self.redelivery_prefixes = prefixes.clone(),
            RegistryChange::Eviction(policy) => self.policy = Some(*policy),
            RegistryChange::EvictionRules { rules, .. } => {
                self.classes.hash =
                    if **rules == EvictionRules::default() { 0 } else { value_hash(&rules.encode()) };
                self.classes.rules = EvictionRules::clone(rules);
                self.classes.next = Some(Slot(0));
            }
            RegistryChange::EvictionProgress { last_evictions, next } => {
                self.classes.last_evictions = *last_evictions;
                self.classes.next = *next;
            }
            RegistryChange::Rounds(count) => self.rounds = *count,
            RegistryChange::BackupLine(line) => self.backup_line = Some(**line),
            RegistryChange::Epoch(id) => self.epoch = *id,
            RegistryChange::ClockOffset(millis) => self.clock_offset = ClockOffset::from_millis(*millis),
            RegistryChange::HoldPop(pop) => self.pops_mut().hold(pop),
            RegistryChange::ForgetPops(key) => self.pops_mut().forget(key),
            RegistryChange::Undone(records) => {
                records.iter().for_each(|record| Arc::make_mut(&mut self.undone).insert(record))
            }
            // It changes keys, so the store applies it.
            RegistryChange::SettlePops(_) => {}
        }
    }

    /// The changes that make its scripts, libraries and settings from an empty registry. All shards have these.
    pub(crate) fn changes(&self) -> impl Iterator<Item = RegistryChange> {
        let pinned = self.scripts.values().filter(|script| script.is_pinned);
        let scripts = pinned.chain(self.cached.iter().filter_map(|sha| self.script(sha)));
        let setting = Some(self.notifications).filter(|setting| *setting != Notifications::default());
        let libraries = self.libraries.change_from(0, BTreeSet::new());
        scripts
            .map(|script| RegistryChange::AddScript {
                source: script.source.clone(),
                is_pinned: script.is_pinned,
            })
            .chain(libraries.map(|change| RegistryChange::Libraries(Box::new(change))))
            .chain(setting.map(RegistryChange::Notifications))
            .chain(self.parameters().map(|(name, value)| RegistryChange::Parameter(name, Some(value))))
            .chain(self.redelivers.then_some(RegistryChange::Redelivery(true)))
            .chain(self.used_prefixes().cloned().map(RegistryChange::RedeliveryPrefixes))
    }

    fn add(&mut self, source: &[u8], is_pinned: bool) {
        let sha = Arc::<str>::from(sha1_hex(source));
        match self.script(&sha) {
            Some(known) if known.is_pinned || !is_pinned => return,
            Some(_) => self.remove_cached(&sha),
            None => {}
        }
        // A copy, because the source shares the memory of a whole request.
        let script = Script { source: Bytes::copy_from_slice(source), is_pinned };
        self.hash = self.hash.wrapping_add(script.hash());
        self.bytes[usize::from(is_pinned)] += source.len();
        if !is_pinned {
            Arc::make_mut(&mut self.cached).push_back(Arc::clone(&sha));
        }
        self.scripts.insert(sha, script);
        while (self.cached.len() > MAX_CACHED_SCRIPTS || self.bytes[0] > MAX_CACHED_BYTES)
            && let Some(oldest) = self.cached.front().cloned()
        {
            self.remove_cached(&oldest);
        }
    }

    fn remove_cached(&mut self, sha: &str) {
        let Some(script) = self.scripts.remove(sha) else { return };
        let position = self.cached.iter().position(|cached| **cached == *sha);
        Arc::make_mut(&mut self.cached).remove(position.expect("a cached script is in the queue"));
        self.hash = self.hash.wrapping_sub(script.hash());
        self.bytes[0] -= script.source.len();
    }
}

impl std::fmt::Debug for Registry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Registry({} scripts)", self.scripts.len)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(registry: &mut Registry, number: usize, is_pinned: bool) {
        registry.apply(&RegistryChange::AddScript { source: format!("return {number}").into(), is_pinned });
    }

    fn has(registry: &Registry, number: usize) -> bool {
        registry.script(&sha1_hex(format!("return {number}").as_bytes())).is_some()
    }

    /// Goal: a flood of cached scripts displaces no pinned one, and a restored registry displaces the same ones.
    #[test]
    fn only_the_oldest_cached_scripts_are_displaced() {
        let mut registry = Registry::default();
        (0..MAX_CACHED_SCRIPTS).for_each(|number| add(&mut registry, number, false));
        add(&mut registry, 0, true);
        add(&mut registry, 0, false);
        let mut restored = Registry::default();
        registry.changes().for_each(|change| restored.apply(&change));
        for registry in [&mut registry, &mut restored] {
            (5_000..5_003).for_each(|number| add(registry, number, false));
            assert_eq!([0, 1, 2, 3].map(|number| has(registry, number)), [true, false, false, true]);
            assert_eq!(registry.script_count(), MAX_CACHED_SCRIPTS + 1);
        }
        assert_eq!(registry.hash(), restored.hash());
        registry.apply(&RegistryChange::FlushScripts);
        assert_eq!((registry.hash(), registry.script_bytes()), (0, 0));
    }

    /// Goal: a new script in a clone copies one group, and leaves the original as it was.
    #[test]
    fn a_new_script_copies_one_group() {
        let mut original = Registry::default();
        (0..3_000).for_each(|number| add(&mut original, number, true));
        let mut clone = original.clone();
        add(&mut clone, 3_000, true);
        let pairs = original.scripts.groups.values().zip(clone.scripts.groups.values());
        assert_eq!(pairs.filter(|(old, new)| Arc::ptr_eq(old, new)).count(), 255);
        assert_eq!([&original, &clone].map(|registry| has(registry, 3_000)), [false, true]);
        assert!(["", "a", "\u{20ac}"].iter().all(|sha| clone.script(sha).is_none()));
    }

    /// Goal: snapshots list the pinned scripts in the order of their SHA-1.
    #[test]
    fn pinned_scripts_are_listed_by_sha() {
        let mut registry = Registry::default();
        (0..1_000).for_each(|number| add(&mut registry, number, true));
        let sha = |change| match change {
            RegistryChange::AddScript { source, .. } => sha1_hex(&source),
            other => panic!("{other:?}"),
        };
        let listed: Vec<_> = registry.changes().map(sha).collect();
        assert!(listed.len() == 1_000 && listed.is_sorted());
    }
}
