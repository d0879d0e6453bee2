//! [`Changes`]: which keys have changed since a read began.
//!
//! The keys of a script are known only after it has run, too late to track them first. So the client takes a [`Mark`]
//! before, and asks afterwards whether a key has changed since. Keys share buckets: the answer may be a needless yes, but
//! never a wrong no.

use std::hash::{DefaultHasher, Hasher};

const BUCKETS: usize = 1 << 15;

/// The number of changes that the hub had dispatched at some time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mark(u64);

/// The number of the last change of each bucket. It takes no memory or time before the first mark.
#[derive(Default)]
pub(super) struct Changes {
    count: u64,
    /// The last change of all keys.
    flush: u64,
    buckets: Vec<Bucket>,
}

#[derive(Clone, Copy, Default)]
struct Bucket {
    last: u64,
    /// The origin of the last change.
    origin: u64,
    /// The last change of another origin.
    last_foreign: u64,
}

impl Changes {
    pub(super) fn mark(&mut self) -> Mark {
        self.buckets.resize(BUCKETS, Bucket::default());
        Mark(self.count)
    }

    pub(super) fn record(&mut self, key: &[u8], origin: u64) {
        if self.buckets.is_empty() {
            return;
        }
        self.count += 1;
        let bucket = &mut self.buckets[bucket_of(key)];
        let last_foreign = if bucket.origin == origin { bucket.last_foreign } else { bucket.last };
        *bucket = Bucket { last: self.count, origin, last_foreign };
    }

    pub(super) fn record_flush(&mut self) {
        self.count += 1;
        self.flush = self.count;
    }

    /// Whether a key may have changed after `mark`, by a write whose origin is not `muted`.
    pub(super) fn has_changed(&self, key: &[u8], mark: Mark, muted: Option<u64>) -> bool {
        let bucket = self.buckets[bucket_of(key)];
        let last = if muted == Some(bucket.origin) { bucket.last_foreign } else { bucket.last };
        last.max(self.flush) > mark.0
    }
}

fn bucket_of(key: &[u8]) -> usize {
    let mut hasher = DefaultHasher::new();
    hasher.write(key);
    hasher.finish() as usize % BUCKETS
}
