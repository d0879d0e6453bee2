//! [`Reads`]: the names of the keys that commands have read, for a client that caches their replies.

use std::collections::BTreeSet;

use bytes::Bytes;

/// Beyond this size the names give way to one that stands for all keys.
const MAX_BYTES: usize = 1 << 20;

/// The size of a name in a message, beside its bytes.
const NAME_BYTES: usize = 4;

/// The names of keys, whatever their database.
#[derive(Default)]
pub(crate) struct Reads {
    /// Whether the running command adds its keys.
    pub(crate) is_recording: bool,
    names: BTreeSet<Bytes>,
    bytes: usize,
}

impl Reads {
    pub(super) fn add(&mut self, name: &[u8]) {
        if self.is_recording && self.bytes <= MAX_BYTES && self.names.insert(Bytes::copy_from_slice(name)) {
            self.bytes += NAME_BYTES + name.len();
        }
    }

    /// The names, or a single empty one if there were too many.
    pub(crate) fn into_names(self) -> Vec<Bytes> {
        if self.bytes > MAX_BYTES { vec![Bytes::new()] } else { self.names.into_iter().collect() }
    }
}
