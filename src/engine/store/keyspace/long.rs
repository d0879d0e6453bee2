//! Long strings, which a splice changes in place.
//!
//! The event of each splice needs the whole string as it was, for watchers. So events hold a [`Revision`] instead of the buffer:
//!
//! ```text
//! event 1 -> the bytes that splice 2 replaced -.
//! event 2 -> the bytes that splice 3 replaced <'-.
//! event 3 -> the buffer of the store <-----------'
//! ```

use std::collections::BTreeSet;
use std::mem::take;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;

use crate::engine::store::hash::{BLOCK_BYTES, LONG_STRING_BYTES, blocks_hash, long_hash};
use crate::model::Patch;

/// A string that grows gets this fraction of its length as spare capacity.
const SPARE_DIVISOR: usize = 16;

/// The state of a long string beside its bytes.
pub(crate) struct Long {
    pub(super) hash: u64,
    /// Its present revision, while an event or a snapshot holds that.
    revision: Mutex<Weak<Revision>>,
    is_spliced: bool,
}

/// The bytes of a long string at one time.
pub(crate) struct Revision {
    content: Mutex<Content>,
    /// Receives the size of all memory that only revisions keep alive.
    retained_bytes: Arc<AtomicUsize>,
}

#[derive(Clone)]
enum Content {
    Whole(Bytes),
    /// The next revision, cut to this length and with these patches.
    Before {
        next: Arc<Revision>,
        length: usize,
        patches: Vec<Patch>,
    },
}

impl Long {
    /// `None` for a short string.
    pub(super) fn of(string: &[u8]) -> Option<Box<Long>> {
        (string.len() >= LONG_STRING_BYTES).then(|| {
            Box::new(Long { hash: long_hash(string), revision: Mutex::default(), is_spliced: false })
        })
    }

    /// The present revision of the string, if it has ever been spliced.
    pub(crate) fn revision(
        &self,
        string: &Bytes,
        retained_bytes: &Arc<AtomicUsize>,
    ) -> Option<Arc<Revision>> {
        self.is_spliced.then(|| self.hold(string, retained_bytes))
    }

    /// The present revision. Unlike the buffer, it makes no splice copy the string.
    pub(crate) fn hold(&self, string: &Bytes, retained_bytes: &Arc<AtomicUsize>) -> Arc<Revision> {
        let mut known = self.revision.lock();
        let revision = known.upgrade().unwrap_or_else(|| Revision::new(string, retained_bytes));
        *known = Arc::downgrade(&revision);
        revision
    }

    /// The revision that shares the buffer, if there is one.
    pub(super) fn held_revision(&self) -> Option<Arc<Revision>> {
        self.revision.lock().upgrade()
    }

    /// Copies the string only if a reader holds it.
    pub(super) fn splice(&mut self, string: &mut Bytes, patches: &[Patch]) {
        let held = self.held_revision();
        self.revision = Mutex::default();
        self.is_spliced = true;
        let Some(held) = held else { return self.overwrite(string, patches) };
        let length = string.len();
        let replaced = patches.iter().filter(|patch| patch.offset < length).map(|patch| Patch {
            offset: patch.offset,
            bytes: Bytes::copy_from_slice(&string[patch.offset..patch.end().min(length)]),
        });
        let replaced: Vec<_> = replaced.collect();
        held.retain(replaced.iter().map(|patch| size_of::<Patch>() + patch.bytes.len()).sum());
        let mut content = held.content.lock();
        *content = Content::default();
        self.overwrite(string, patches);
        let next = self.hold(string, &held.retained_bytes);
        *content = Content::Before { next, length, patches: replaced };
    }

    fn overwrite(&mut self, string: &mut Bytes, patches: &[Patch]) {
        let mut bytes = Vec::from(take(string));
        let end = patches.iter().map(Patch::end).fold(bytes.len(), usize::max);
        let ranges =
            patches.iter().map(|patch| patch.offset..patch.end()).chain(std::iter::once(bytes.len()..end));
        let blocks: BTreeSet<_> = ranges
            .filter(|range| !range.is_empty())
            .flat_map(|range| range.start / BLOCK_BYTES..range.end.div_ceil(BLOCK_BYTES))
            .collect();
        self.hash = self.hash.wrapping_sub(blocks_hash(&bytes, blocks.iter().copied()));
        if end > bytes.capacity() {
            bytes.reserve_exact(end - bytes.len() + end / SPARE_DIVISOR);
        }
        patches.iter().for_each(|patch| patch.apply(&mut bytes));
        self.hash = self.hash.wrapping_add(blocks_hash(&bytes, blocks.into_iter()));
        *string = bytes.into();
    }
}

impl Drop for Long {
    fn drop(&mut self) {
        if let Some(held) = self.held_revision() {
            held.retain(held.string().len());
        }
    }
}

impl Revision {
    fn new(string: &Bytes, retained_bytes: &Arc<AtomicUsize>) -> Arc<Revision> {
        let content = Mutex::new(Content::Whole(string.clone()));
        let revision = Revision { content, retained_bytes: Arc::clone(retained_bytes) };
        revision.retain(size_of::<Revision>());
        Arc::new(revision)
    }

    fn retain(&self, bytes: usize) {
        self.retained_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Copies a part of the string. Unlike [`Revision::string`], it makes no splice copy the whole buffer.
    pub(crate) fn read(self: &Arc<Revision>, range: Range<usize>) -> Vec<u8> {
        let overlap = |patch: &Patch| patch.offset.max(range.start)..patch.end().min(range.end);
        let mut replaced = Vec::new();
        let mut revision = Arc::clone(self);
        let mut window = loop {
            let next = match &*revision.content.lock() {
                Content::Whole(string) => break string[range.clone()].to_vec(),
                Content::Before { next, patches, .. } => {
                    replaced.extend(patches.iter().filter(|patch| !overlap(patch).is_empty()).cloned());
                    Arc::clone(next)
                }
            };
            revision = next;
        };
        for patch in replaced.iter().rev() {
            let Range { start, end } = overlap(patch);
            window[start - range.start..end - range.start]
                .copy_from_slice(&patch.bytes[start - patch.offset..end - patch.offset]);
        }
        window
    }

    /// Copies the string, unless this is its last revision.
    pub(crate) fn string(&self) -> Bytes {
        let mut steps = Vec::new();
        let mut content = self.content.lock().clone();
        let last = loop {
            match content {
                Content::Whole(string) if steps.is_empty() => return string,
                Content::Whole(string) => break string,
                Content::Before { next, length, patches } => {
                    steps.push((length, patches));
                    content = next.content.lock().clone();
                }
            }
        };
        let mut string = Vec::from(last);
        for (length, patches) in steps.iter().rev() {
            string.truncate(*length);
            patches.iter().for_each(|patch| patch.apply(&mut string));
        }
        string.into_boxed_slice().into()
    }
}

impl Drop for Revision {
    /// A loop, because a long chain would overflow the stack.
    fn drop(&mut self) {
        let mut content = take(self.content.get_mut());
        while let Content::Before { next, .. } = content
            && let Some(mut next) = Arc::into_inner(next)
        {
            content = take(next.content.get_mut());
        }
    }
}

impl Default for Content {
    fn default() -> Content {
        Content::Whole(Bytes::new())
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn zeros() -> (Box<Long>, Bytes) {
        let string = Bytes::from(vec![0; LONG_STRING_BYTES + 7]);
        (Long::of(&string).unwrap(), string)
    }

    proptest! {
        /// Goal: after overlapping splices and gaps, the hash is that of the whole string, and each revision keeps its bytes.
        #[test]
        fn splices_keep_the_hash_and_all_revisions(splices in vec(vec((0..40_000_usize, 0..5_000_usize, 1..9_u8), 1..4), 1..6)) {
            let (mut long, mut string) = zeros();
            let (mut model, mut revisions) = (string.to_vec(), Vec::new());
            for splice in splices {
                let patch = |(offset, length, byte)| Patch { offset, bytes: vec![byte; length].into() };
                let patches: Vec<_> = splice.into_iter().map(patch).collect();
                patches.iter().for_each(|patch| patch.apply(&mut model));
                long.splice(&mut string, &patches);
                prop_assert!(string == model && long.hash == long_hash(&model));
                revisions.push((long.revision(&string, &Arc::default()).unwrap(), model.clone()));
            }
            prop_assert!(revisions.iter().all(|(revision, then)| revision.string() == *then));
            for (revision, then) in &revisions {
                let windows = (0..then.len()).step_by(3_001).flat_map(|start| revision.read(start..then.len().min(start + 3_001)));
                prop_assert!(windows.eq(then.iter().copied()));
            }
        }
    }

    /// Goal: an event causes no copy. It pays for the buffer once the store has dropped that.
    #[test]
    fn a_revision_shares_the_buffer() {
        let (mut long, mut string) = zeros();
        let (buffer, retained) = (string.as_ptr(), Arc::default());
        long.splice(&mut string, &[]);
        let first = long.revision(&string, &retained).unwrap();
        for _ in 0..20_000 {
            long.splice(&mut string, &[Patch { offset: LONG_STRING_BYTES, bytes: Bytes::from_static(b"x") }]);
            assert_eq!(string.as_ptr(), buffer);
            assert!(retained.swap(0, Ordering::Relaxed) < 200);
        }
        drop(long);
        assert_eq!(retained.load(Ordering::Relaxed), string.len());
        assert_eq!(first.string(), zeros().1);
    }
}
