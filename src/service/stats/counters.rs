//! Counts of operations since the process started.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::engine::commands::Counts;
use crate::model::{Answer, Command, Query};

/// Counters that every request bumps: plain atomics, no lock, no allocation.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) get: AtomicU64,
    pub(crate) set: AtomicU64,
    pub(crate) delete: AtomicU64,
    pub(crate) ttl: AtomicU64,
    pub(crate) incr: AtomicU64,
    pub(crate) expire: AtomicU64,
    pub(crate) scan: AtomicU64,
    pub(crate) clear: AtomicU64,
    pub(crate) batch: AtomicU64,
    pub(crate) hits: AtomicU64,
    pub(crate) misses: AtomicU64,
}

/// How many operations of each kind this process has been asked for, failures included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Operations {
    /// Reads of values.
    pub(crate) get: u64,
    /// Writes of values.
    pub(crate) set: u64,
    /// Removals.
    pub(crate) delete: u64,
    /// Reads of deadlines.
    pub(crate) ttl: u64,
    /// Additions to numbers.
    pub(crate) incr: u64,
    /// Changes of deadlines.
    pub(crate) expire: u64,
    /// Pages of scans.
    pub(crate) scan: u64,
    /// Removals of everything.
    pub(crate) clear: u64,
    /// Batches; their steps do not count by themselves.
    pub(crate) batch: u64,
    /// Reads of values that found one, those in batches included.
    pub(crate) hits: u64,
    /// Reads of values that found none.
    pub(crate) misses: u64,
}

impl Operations {
    /// All operations together.
    pub(crate) fn total(&self) -> u64 {
        let Operations { get, set, delete, ttl, incr, expire, scan, clear, batch, hits: _, misses: _ } = self;
        get + set + delete + ttl + incr + expire + scan + clear + batch
    }

    /// Share of the reads that found a value, 0 if there were none.
    pub(crate) fn hit_ratio(&self) -> f64 {
        let reads = self.hits + self.misses;
        if reads == 0 { 0.0 } else { self.hits as f64 / reads as f64 }
    }
}

impl Counters {
    pub(crate) fn bump(counter: &AtomicU64) {
        counter.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a read of a value.
    pub(crate) fn looked_up(&self, found: bool) {
        Counters::bump(if found { &self.hits } else { &self.misses });
    }

    /// Counts the queries of a pipeline.
    pub(crate) fn asked(&self, query: &Query) {
        let Query::Many(queries) = query else { return Counters::bump(self.of_query(query)) };
        let (mut gets, mut ttls) = (0, 0);
        for query in queries {
            match query {
                Query::Get(_) => gets += 1,
                Query::Describe(_) => ttls += 1,
                Query::Scan { .. } | Query::Many(_) => self.asked(query),
            }
        }
        self.get.fetch_add(gets, Ordering::Relaxed);
        self.ttl.fetch_add(ttls, Ordering::Relaxed);
    }

    fn of_query(&self, query: &Query) -> &AtomicU64 {
        match query {
            Query::Get(_) => &self.get,
            Query::Describe(_) => &self.ttl,
            Query::Scan { .. } | Query::Many(_) => &self.scan,
        }
    }

    /// Counts hits and misses of a pipeline.
    pub(crate) fn answered(&self, answer: &Answer) {
        match answer {
            Answer::Value(found) => self.looked_up(found.is_some()),
            Answer::Many(answers) => {
                let count = |wanted: bool| {
                    let values = answers
                        .iter()
                        .filter(|a| matches!(a, Answer::Value(found) if found.is_some() == wanted));
                    values.count() as u64
                };
                self.hits.fetch_add(count(true), Ordering::Relaxed);
                self.misses.fetch_add(count(false), Ordering::Relaxed);
            }
            Answer::Item(_) | Answer::Page(_) | Answer::Denied(_) | Answer::Collection(_) => {}
        }
    }

    /// Counts the operations of evaluated commands.
    pub(crate) fn evaluated(&self, counts: &Counts) {
        let all = [
            (&self.get, counts.hits + counts.misses),
            (&self.hits, counts.hits),
            (&self.misses, counts.misses),
            (&self.set, counts.sets),
            (&self.delete, counts.deletes),
            (&self.expire, counts.expires),
            (&self.incr, counts.increments),
            (&self.clear, counts.clears),
        ];
        for (counter, count) in all.into_iter().filter(|(_, count)| *count > 0) {
            counter.fetch_add(count, Ordering::Relaxed);
        }
    }

    /// Counts the commands of a pipeline.
    pub(crate) fn wanted(&self, commands: &[Command]) {
        for command in commands {
            Counters::bump(match command {
                Command::Set { .. } => &self.set,
                Command::Delete { .. } => &self.delete,
                Command::Expire { .. } => &self.expire,
                Command::Add { .. } => &self.incr,
                Command::Clear => &self.clear,
                Command::Configure(_)
                | Command::Initialize { .. }
                | Command::Raise(_)
                | Command::Account(_)
                | Command::Shard(_) => continue,
            });
        }
    }

    pub(crate) fn snapshot(&self) -> Operations {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Operations {
            get: read(&self.get),
            set: read(&self.set),
            delete: read(&self.delete),
            ttl: read(&self.ttl),
            incr: read(&self.incr),
            expire: read(&self.expire),
            scan: read(&self.scan),
            clear: read(&self.clear),
            batch: read(&self.batch),
            hits: read(&self.hits),
            misses: read(&self.misses),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hit_ratio_of_nothing_is_zero() {
        assert_eq!(Operations::default().hit_ratio(), 0.0);
        let operations = Operations { hits: 3, misses: 1, ..Operations::default() };
        assert_eq!(operations.hit_ratio(), 0.75);
    }
}
