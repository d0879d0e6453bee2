//! Reads and writes parts of a string. Patches stay [pending](super::pending) until a command reads the whole string.

use bytes::Bytes;

use super::entry::{Entry, Fault, Value};
use super::state::{View, opened};
use crate::engine::store::hash::LONG_STRING_BYTES;
use crate::model::{Access, Key, Mutation, Patch};

/// A string keeps one patch pending for this many bytes. Beyond that, a copy is cheaper than a search of the patches.
const BYTES_PER_PATCH: usize = 4 << 10;

impl View<'_> {
    /// The length of a string; 0 if the key is absent. The key counts as used.
    pub(crate) fn string_length(&mut self, key: &Key) -> Result<usize, Fault> {
        self.open_as_is(Access::Read, key)?;
        self.note_use(key);
        self.patched_length(key)
    }

    /// The bytes from `offset` on, after [`View::string_length`]. Those past the end are 0.
    pub(crate) fn string_window<const N: usize>(&mut self, key: &Key, offset: usize) -> [u8; N] {
        let mut window = [0; N];
        let mut cover = |start: usize, bytes: &[u8]| {
            let bytes = bytes.get(offset.saturating_sub(start)..).unwrap_or_default();
            window
                .iter_mut()
                .skip(start.saturating_sub(offset))
                .zip(bytes)
                .for_each(|(old, new)| *old = *new);
        };
        let opened = opened(&mut self.keys, key);
        opened.entry(self.now).and_then(Entry::string).into_iter().for_each(|string| cover(0, string));
        opened
            .pending()
            .iter()
            .flat_map(|pending| &pending.patches)
            .for_each(|patch| cover(patch.offset, &patch.bytes));
        window
    }

    /// Overwrites a string from `offset` on. Creates the key and pads it with zeros as needed.
    pub(crate) fn splice(&mut self, key: &Key, offset: usize, bytes: Bytes) -> Result<(), Fault> {
        self.open_as_is(Access::Write, key)?;
        let length = self.patched_length(key)?;
        let end = offset.saturating_add(bytes.len());
        if end as u64 > self.max_value_bytes {
            return Err(Fault::ValueTooLarge);
        }
        // Apply copies and hashes a string without blocks, once for all splices in a row.
        let is_spliced =
            opened(&mut self.keys, key).written.as_ref().is_some_and(|written| written.is_spliced);
        let is_copied = !is_spliced && length < LONG_STRING_BYTES;
        self.spend((length.max(end) - if is_copied { 0 } else { length }) as u64)?;
        self.reserve_string(offset.saturating_sub(length))?;
        self.mutate(Mutation::Splice { key: key.clone(), patches: vec![Patch { offset, bytes }] });
        Ok(())
    }

    pub(super) fn apply_splice(&mut self, key: &Key, patches: &[Patch]) {
        let Ok(length) = self.patched_length(key) else { return };
        if opened(&mut self.keys, key).pending().is_none() {
            self.write(key, |written| {
                written
                    .entry
                    .get_or_insert_with(|| Entry { value: Value::String(Bytes::new()), deadline: None });
            });
        }
        let added = patches.iter().map(Patch::end).fold(length, usize::max) - length;
        self.space.grow(key.database(), added as i64);
        self.has_pending = true;
        let written = opened(&mut self.keys, key).written.as_mut().expect("it was written above");
        written.is_spliced = true;
        let pending = written.pending.get_or_insert_default();
        pending.patches.extend_from_slice(patches);
        pending.added += added;
        if pending.patches.len() > (length + added).div_ceil(BYTES_PER_PATCH) {
            self.show_pending(key);
        }
    }

    /// Makes an open key show all its edits. The copy of a string counts as work, unless its splice has counted it.
    pub(super) fn show_pending(&mut self, key: &Key) {
        let opened = opened(&mut self.keys, key);
        if opened.pending().is_some() {
            let string = opened.entry(self.now).and_then(Entry::string);
            let copied = string.filter(|string| string.len() >= LONG_STRING_BYTES && !string.is_unique());
            let copied_bytes = copied.map_or(0, Bytes::len);
            self.spent_bytes += copied_bytes as u64;
            self.string_bytes += copied_bytes;
            opened.apply_pending();
        }
    }

    fn patched_length(&mut self, key: &Key) -> Result<usize, Fault> {
        let opened = opened(&mut self.keys, key);
        let added = opened.pending().map_or(0, |pending| pending.added);
        opened
            .entry(self.now)
            .map_or(Ok(0), |entry| Ok(entry.string().ok_or(Fault::WrongType)?.len() + added))
    }
}
