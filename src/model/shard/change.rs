//! The commands that change the state of a shard.
//!
//! ```text
//! target   Begin --> Chunk .. Chunk ------------> Chunk --> Commit or Abort     the first of the two decides
//! source                            '--> Freeze --'              '--> Release or Thaw
//! ```

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use super::catalog::{Catalog, ShardId};
use super::slots::SlotSet;
use crate::model::account::{Credential, User};
use crate::model::classes::Ceiling;
use crate::model::database::Kind;
use crate::model::elements::Elements;
use crate::model::ids::{Slot, Version};
use crate::model::key::Key;
use crate::model::registry::RegistryChange;

/// An upper bound for the encoding of an import without its key and content.
const IMPORT_BYTES: usize = 40;

/// About the encoded size of an account.
const ACCOUNT_BYTES: usize = 400;

/// A change of the state of a shard. Only nodes make these. Its outcome is `Configured`, or `Aborted` if the state does
/// not allow it.
#[derive(Clone, PartialEq, Eq)]
pub struct ShardChange(pub(crate) Arc<Operation>);

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Operation {
    /// Makes a cluster a shard. Shard 0 owns all hash slots; any other must have no keys, and owns none.
    Join {
        id: ShardId,
        cluster: u128,
        catalog: Arc<Catalog>,
    },
    /// Lets a detached shard serve again, with a revision of at least `revision`.
    Readmit {
        cluster: u128,
        catalog: Arc<Catalog>,
        owned: SlotSet,
        revision: u64,
    },
    /// Replaces the catalog of shard 0, if this one has the next epoch.
    Amend(Arc<Catalog>),
    /// Keeps a copy of the catalog, unless the shard has a newer one.
    Learn(Arc<Catalog>),
    Accounts(AccountsCopy),
    /// Copies a script or a setting to a new shard, or the libraries of shard 0 to any other.
    /// Any cluster takes the refinement of its eviction policy this way, and from level 6 on its eviction rules and seeds.
    Registry(RegistryChange),
    /// Starts to stage the hash slots of the running move.
    Begin(Attempt),
    /// Stages keys. `OutOfMemory` aborts the attempt.
    Chunk {
        attempt: Attempt,
        number: u64,
        imports: Vec<Import>,
    },
    /// Takes over the staged hash slots, if they hold `keys` keys with this hash. Aborts the attempt otherwise.
    Commit {
        attempt: Attempt,
        keys: u64,
        hash: u64,
        revision: u64,
    },
    /// Ends an attempt for good. The outcome is `Unmet` if the attempt was committed.
    Abort(Attempt),
    /// Stops serving the hash slots of the running move.
    Freeze(Attempt),
    /// Serves the frozen hash slots again, after an abort.
    Thaw(Attempt),
    /// Gives the frozen hash slots up, after a commit.
    Release(Attempt),
    /// Promises never to freeze for this move.
    Abandon(u64),
    /// Removes some keys that are neither owned nor staged, from this slot on. The outcome is a `Number`: the slot at
    /// which to go on, or 0.
    Purge(Slot),
    /// Counts some more keys by the present rules. From level 5 on.
    Recount,
    /// Evicts some keys, as if this were the limit of the store. Any cluster takes it, from level 7 on.
    Evict {
        max_bytes: u64,
    },
    /// Evicts some keys towards a ceiling. Any cluster takes it, from level 8 on.
    Shrink(Ceiling),
    /// Raises the revision to at least this one, before a rule gives the shard the keys of another. From level 10 on.
    RaiseRevision(u64),
    /// Begins the epoch with this random id, and raises the revision to at least this one. Any cluster takes it, from level 11 on.
    BeginEpoch {
        id: u64,
        revision: u64,
    },
}

/// One try to carry out a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Attempt {
    pub(crate) move_id: u64,
    /// It grows with each attempt at one target.
    pub(crate) number: u64,
}

/// The differences between the accounts of a shard and those of shard 0.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct AccountsCopy {
    /// It applies only as the copy with this number.
    pub(crate) number: u64,
    pub(crate) last_id: u64,
    /// The ids of users, sessions and tokens to remove first.
    pub(crate) removed: Vec<u64>,
    pub(crate) users: Vec<Arc<User>>,
    pub(crate) credentials: Vec<Arc<Credential>>,
}

/// The state of a key at the source of a move, or a part of it.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Import {
    pub(crate) key: Key,
    pub(crate) version: Version,
    /// The time that was left when it was sent. Shards do not share a clock.
    pub(crate) ttl_ms: Option<u64>,
    pub(crate) content: Imported,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Imported {
    Absent,
    String(Bytes),
    /// The first part replaces the key, and later ones add to it.
    Part {
        kind: Kind,
        is_first: bool,
        elements: Elements,
    },
    /// The times to live of fields of a hash, after its parts. From level 5 on.
    FieldTtls(Elements),
    /// More bytes for a string that holds a long import, encoded. From level 8 on.
    Tail(Bytes),
    /// Replaces such a string by the import that it holds. From level 8 on.
    Unpack,
}

impl ShardChange {
    pub(crate) fn begins_epoch(&self) -> bool {
        matches!(*self.0, Operation::BeginEpoch { .. })
    }

    /// About its size in the log.
    pub(crate) fn size(&self) -> usize {
        match &*self.0 {
            Operation::Chunk { imports, .. } => imports.iter().map(Import::size).sum(),
            Operation::Accounts(copy) => (copy.users.len() + copy.credentials.len()) * ACCOUNT_BYTES,
            Operation::Registry(change) => change.size(),
            _ => 0,
        }
    }
}

impl fmt::Debug for ShardChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ShardChange({} bytes)", self.size())
    }
}

impl Import {
    /// An upper bound for its size in the log.
    pub(crate) fn size(&self) -> usize {
        let content = match &self.content {
            Imported::Absent | Imported::Unpack => 0,
            Imported::String(value) | Imported::Tail(value) => value.len(),
            Imported::Part { elements, .. } | Imported::FieldTtls(elements) => elements.as_bytes().len(),
        };
        IMPORT_BYTES + self.key.as_bytes().len() + content
    }
}
