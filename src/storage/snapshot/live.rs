//! [`LiveContents`]: the keys and libraries of a running store at one moment, without a snapshot file.

use std::io;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};

use super::contents::Content;
use super::cut::Cut;
use super::pace::Pace;
use crate::engine::store::{CutActive, Entry, Held, RecordRef, Registry, Side, Store, Value, Walk};
use crate::model::{Database, Parameter};

/// The size of the buffer that the copies of keys and strings share.
const BUFFER_BYTES: usize = 128 << 10;

type Visit<'a> = &'a mut dyn FnMut(Content<'_>) -> io::Result<()>;

/// Changes with every write of a key or a library.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DataVersion {
    pub(crate) revision: u64,
    /// The hash of the libraries, which take no revisions.
    libraries: u64,
}

impl DataVersion {
    pub(crate) fn of(store: &Store) -> DataVersion {
        DataVersion { revision: store.revision(), libraries: store.registry().libraries().hash() }
    }

    /// The version after the last write of a client. The expiry of a field is none.
    pub(crate) fn written(store: &Store) -> DataVersion {
        DataVersion { revision: store.written_revision(), ..DataVersion::of(store) }
    }

    /// Whether the store has had this version, and no client has written since. None had up to the revision `unchanged_until`.
    pub(crate) fn is_current(self, store: &Store, unchanged_until: u64) -> bool {
        let written = DataVersion::written(store);
        self.libraries == written.libraries
            && self.revision <= store.revision()
            && written.revision <= self.revision.max(unchanged_until)
    }

    pub(crate) fn is_after(self, other: DataVersion) -> bool {
        self.revision > other.revision
    }

    pub(crate) fn changes_since(self, earlier: DataVersion) -> u64 {
        self.revision.abs_diff(earlier.revision) + u64::from(self.libraries != earlier.libraries)
    }
}

pub(crate) struct LiveContents<'a> {
    pub(crate) version: DataVersion,
    pub(crate) has_field_deadlines: bool,
    registry: Arc<Registry>,
    cut: Cut<'a>,
}

impl<'a> LiveContents<'a> {
    /// Call this between two entries.
    pub(crate) fn begin(store: &'a RwLock<Store>) -> Result<LiveContents<'a>, CutActive> {
        let mut locked = store.write();
        locked.begin_cut(usize::MAX)?;
        Ok(LiveContents {
            version: DataVersion::of(&locked),
            has_field_deadlines: locked.has_field_deadlines(),
            registry: Arc::clone(locked.registry()),
            cut: Cut::new(store),
        })
    }

    pub(crate) fn has_libraries(&self) -> bool {
        self.registry.libraries().iter().len() > 0
    }

    /// Visits each library, and each key of this shard. `visit` runs without the lock of the store. Blocks.
    pub(crate) fn read(mut self, visit: Visit<'_>) -> io::Result<()> {
        visit(Content::AnnounceCluster(self.registry.parameter(Parameter::AnnounceCluster) != Some(0)))?;
        self.registry.libraries().iter().try_for_each(|library| visit(Content::Library(&library.source)))?;
        let mut chunk = Chunk {
            registry: self.registry,
            buffer: BytesMut::with_capacity(BUFFER_BYTES),
            entries: Vec::new(),
        };
        loop {
            let walk = self.cut.walk(&mut Pace::full(), &mut |record, held| chunk.push(record, held));
            let is_done = walk.map_err(io::Error::other)? == Walk::Done;
            chunk.drain(visit)?;
            if is_done || self.cut.is_side_due() {
                chunk.pass(&self.cut.side().map_err(io::Error::other)?, visit)?;
            }
            if is_done {
                break;
            }
        }
        chunk.pass(&self.cut.end().map_err(io::Error::other)?, visit)
    }
}

/// Entries that were copied out of the store.
struct Chunk {
    registry: Arc<Registry>,
    buffer: BytesMut,
    entries: Vec<(Database, Bytes, Entry)>,
}

impl Chunk {
    fn push(&mut self, record: RecordRef<'_>, held: Option<Held>) {
        let (database, _) = Database::locate(record.slot).expect("the store has valid slots");
        if self.registry.shard().is_none_or(|shard| shard.owns(database, record.key)) {
            let key = self.copy(record.key);
            let value = held.map_or_else(|| Value::String(self.copy(record.value)), Held::into_value);
            self.entries.push((database, key, Entry { value, deadline: record.deadline }));
        }
    }

    fn copy(&mut self, bytes: &[u8]) -> Bytes {
        self.buffer.extend_from_slice(bytes);
        self.buffer.split().freeze()
    }

    fn drain(&mut self, visit: Visit<'_>) -> io::Result<()> {
        self.entries
            .drain(..)
            .try_for_each(|(database, key, entry)| visit(Content::Entry(database, &key, entry)))
    }

    /// Visits the entries that writes have displaced.
    fn pass(&mut self, side: &Side, visit: Visit<'_>) -> io::Result<()> {
        let mut result = Ok(());
        side.visit_all(&mut |record, held| {
            if result.is_ok() {
                self.push(record, held);
                result = self.drain(visit);
            }
        });
        result
    }
}
