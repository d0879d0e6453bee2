//! [`Jobs`]: finds the queues that name a job which is not back. A worker would drop that job for good.
//!
//! RQ, BullMQ, asynq and arq keep a job under `NAMESPACE:...:ID`, and put the ID into a list or a sorted set of that namespace.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::old::Candidate;
use crate::model::{Class, Key, Kind};

/// An unprotected key with a TTL belongs to a cache, unless its name has one of these parts.
const JOB_WORDS: [&[u8]; 2] = [b"job", b"task"];

/// The keys that may be jobs. It takes nine bytes for each, however long the queues are.
pub(super) struct Jobs {
    /// Sorted.
    hashes: Vec<u64>,
    states: Vec<State>,
    /// The names of the queues that lack a job, up to their last colon.
    held: BTreeSet<Vec<u8>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Unnamed,
    Named,
    Missing,
}

impl Jobs {
    pub(super) fn new(
        keys: impl Iterator<Item = Candidate>,
        queues: impl Iterator<Item = Candidate>,
    ) -> Jobs {
        let mut hashes = Vec::from_iter(keys.filter_map(|key| as_job(&key)));
        hashes.sort_unstable();
        hashes.dedup();
        let mut jobs = Jobs { states: vec![State::Unnamed; hashes.len()], hashes, held: BTreeSet::new() };
        for queue in queues {
            jobs_of(&queue).for_each(|job| jobs.set(job, State::Named));
        }
        jobs
    }

    /// Whether a queue names this key, and it is not known to be missing.
    pub(super) fn expects(&self, candidate: &Candidate) -> bool {
        as_job(candidate).is_some_and(|job| self.is(job, State::Named))
    }

    pub(super) fn note_missing(&mut self, candidate: &Candidate) {
        if let Some(job) = as_job(candidate) {
            self.set(job, State::Missing);
        }
    }

    /// Whether a queue may appear. A marker waits for the queues beside it, so ask for those first.
    pub(super) fn admit(&mut self, queue: &Candidate) -> bool {
        let name = queue.key.as_bytes();
        let stem = &name[..name.iter().rposition(|byte| *byte == b':').unwrap_or(0)];
        if queue.is_marker() {
            return !self.held.contains(stem);
        }
        let lacks_job = jobs_of(queue).any(|job| self.is(job, State::Missing));
        self.held.extend(lacks_job.then(|| stem.to_vec()));
        !lacks_job
    }

    fn is(&self, job: u64, state: State) -> bool {
        self.hashes.binary_search(&job).is_ok_and(|at| self.states[at] == state)
    }

    fn set(&mut self, job: u64, state: State) {
        if let Ok(at) = self.hashes.binary_search(&job) {
            self.states[at] = state;
        }
    }
}

fn jobs_of(Candidate { key, entry, .. }: &Candidate) -> impl Iterator<Item = u64> {
    let queue = entry.collection().filter(|all| matches!(all.kind(), Kind::List | Kind::SortedSet));
    queue.into_iter().flat_map(|all| all.iter()).map(|(name, _)| job(key, name))
}

fn as_job(candidate: &Candidate) -> Option<u64> {
    let Candidate { key, entry, class, .. } = candidate;
    let is_cached = *class == Class::Normal
        && entry.deadline.is_some()
        && !parts(key.as_bytes()).any(|part| JOB_WORDS.contains(&part));
    (candidate.turn().is_none() && !is_cached).then(|| job(key, key.as_bytes()))
}

/// The job in the namespace of `key` whose ID ends `name`.
fn job(key: &Key, name: &[u8]) -> u64 {
    let namespace = parts(key.as_bytes()).next();
    BuildHasherDefault::<DefaultHasher>::new().hash_one((
        key.database().number(),
        namespace,
        parts(name).next_back(),
    ))
}

fn parts(name: &[u8]) -> impl DoubleEndedIterator<Item = &[u8]> {
    name.split(|byte| *byte == b':')
}
