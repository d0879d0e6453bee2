//! Mutations: the effects of commands that the leader has evaluated. The log holds them instead of the commands.

use std::fmt;
use std::ops::Range;

use bytes::Bytes;

use super::{Check, Command, Database, Elements, Key, Kind, Message, Principal, RegistryChange, Swap};

/// An upper bound for the encoding of a mutation without its keys and contents.
const MUTATION_BYTES: usize = 32;

/// An upper bound for the encoding of a range, or of a patch without its bytes.
const PART_BYTES: usize = 12;

/// The mutations of one log entry. They apply as a whole, and only to the state that they were evaluated on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Round {
    pub(crate) base: Base,
    pub(crate) mutations: Vec<Mutation>,
}

/// The state that a round was evaluated on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Base {
    /// The hash of the whole store.
    State(u64),
    /// For a round that was evaluated while other entries were in flight. Needs feature level 6.
    Premises(Premises),
}

/// The parts of the state that a round relies on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Premises {
    /// The number of rounds that have applied before it.
    pub(crate) rounds: u64,
    /// The version of each key that it has opened, or only the presence if a round in flight had written the key.
    pub(crate) checks: Vec<Check>,
    /// The store must be able to make room for this growth.
    pub(crate) added_bytes: u64,
    pub(crate) added_keys: u64,
}

/// One change of the store. Each key that it writes takes a new version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mutation {
    /// A command about one key.
    Command(Command),
    /// Overwrites parts of a string. An absent key counts as empty, and gaps are filled with zeros.
    Splice {
        key: Key,
        patches: Vec<Patch>,
    },
    /// Changes a collection. An absent key counts as empty, and an empty collection is removed.
    Edit {
        key: Key,
        kind: Kind,
        edit: Edit,
    },
    /// Replaces a key by a new collection without a deadline.
    Store {
        key: Key,
        kind: Kind,
        elements: Elements,
    },
    /// Gives `to` the value and the deadline of `from`.
    Copy {
        from: Key,
        to: Key,
    },
    /// As `Copy`, and deletes `from`.
    Move {
        from: Key,
        to: Key,
    },
    /// Evicts a key. Needs feature level 7.
    Evict(Key),
    /// Removes all keys of a database.
    Clear(Database),
    /// Exchanges the keys of two databases. They keep their versions. Needs feature level 5.
    Swap(Swap),
    Registry(RegistryChange),
    Signal(Signal),
}

/// A part of a round that changes no state. Apply passes it to the event feed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Signal {
    Publish(Message),
    /// A keyspace notification, such as `lpush`.
    Notify {
        key: Key,
        event: Bytes,
    },
    /// The client that made the following mutations, if it tracks keys with NOLOOP; 0 for any other.
    Origin(u64),
    /// The principal of the following removals. Needs feature level 10.
    Author(Principal),
}

/// New bytes for a part of a string. `Debug` prints their length only: values never reach logs.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Patch {
    pub(crate) offset: usize,
    pub(crate) bytes: Bytes,
}

/// One element of a list. `Debug` prints its length only: values never reach logs.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Element(pub(crate) Bytes);

/// A change of a collection. Ranks count from 0: in a list from its head, in a sorted set from the lowest score,
/// in a stream from the lowest name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Edit {
    /// Inserts elements into a list, in their order. The first one gets this rank.
    Insert { rank: usize, elements: Elements },
    /// Overwrites the elements of a list from this rank on.
    Replace { rank: usize, elements: Elements },
    /// Adds elements to any type but a list, one after the other. An existing name gets the new value, and
    /// loses its deadline.
    Put(Elements),
    /// Removes elements by name from any type but a list.
    Remove(Elements),
    /// Removes elements by rank from a list, sorted set or stream. The ranges ascend and do not overlap.
    RemoveRanges(Vec<Range<usize>>),
    /// Removes the elements of a list at these ranks that equal `element`. Needs feature level 5.
    RemoveEqual { ranks: Range<usize>, element: Element },
    /// Sets or removes the deadlines of fields of a hash, as `model::fields` encodes them. Needs feature level 5.
    Expire(Elements),
}

impl Round {
    /// An upper bound for the size of its checks and mutations in the log.
    pub(crate) fn size(&self) -> usize {
        let checks = if let Base::Premises(premises) = &self.base { &premises.checks[..] } else { &[] };
        let checks = checks.iter().map(|check| MUTATION_BYTES + check.key.as_bytes().len());
        self.mutations.iter().map(Mutation::size).chain(checks).sum()
    }

    /// The number of elements that its mutations name. It tells how long they take to apply.
    pub(crate) fn element_count(&self) -> usize {
        let counts = self.mutations.iter().map(|mutation| match mutation {
            Mutation::Edit { edit, .. } => edit.count(),
            Mutation::Store { elements, .. } => elements.len(),
            _ => 0,
        });
        counts.fold(0, usize::saturating_add)
    }
}

impl Mutation {
    /// The keys that it reads or writes.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Key> + Clone {
        let keys = match self {
            Mutation::Command(command) => [command.key(), None],
            Mutation::Splice { key, .. }
            | Mutation::Edit { key, .. }
            | Mutation::Store { key, .. }
            | Mutation::Evict(key) => [Some(key), None],
            Mutation::Copy { from, to } | Mutation::Move { from, to } => [Some(from), Some(to)],
            Mutation::Clear(_) | Mutation::Swap(_) | Mutation::Registry(_) | Mutation::Signal(_) => {
                [None, None]
            }
        };
        keys.into_iter().flatten()
    }

    /// The key to which it may add elements.
    pub(crate) fn filled_key(&self) -> Option<&Key> {
        match self {
            Mutation::Edit { key, edit, .. } if !edit.is_removal() => Some(key),
            Mutation::Store { key, .. } | Mutation::Copy { to: key, .. } | Mutation::Move { to: key, .. } => {
                Some(key)
            }
            _ => None,
        }
    }

    /// Whether it may delete a key or clear a database.
    pub(crate) fn may_remove(&self) -> bool {
        match self {
            Mutation::Command(command) => !matches!(command, Command::Set { .. } | Command::Add { .. }),
            Mutation::Edit { edit, .. } => edit.is_removal(),
            Mutation::Store { elements, .. } => elements.is_empty(),
            Mutation::Move { .. } | Mutation::Clear(_) => true,
            Mutation::Splice { .. }
            | Mutation::Copy { .. }
            | Mutation::Evict(_)
            | Mutation::Swap(_)
            | Mutation::Registry(_)
            | Mutation::Signal(_) => false,
        }
    }

    /// An upper bound for its size in the log.
    pub(crate) fn size(&self) -> usize {
        let content = match self {
            Mutation::Command(Command::Set { value, .. }) => value.len(),
            Mutation::Splice { patches, .. } => {
                patches.iter().map(|patch| PART_BYTES + patch.bytes.len()).sum()
            }
            Mutation::Edit { edit: Edit::RemoveRanges(ranges), .. } => ranges.len() * PART_BYTES,
            Mutation::Edit { edit: Edit::RemoveEqual { element, .. }, .. } => PART_BYTES + element.0.len(),
            Mutation::Edit { edit, .. } => edit.elements().map_or(0, |elements| elements.as_bytes().len()),
            Mutation::Store { elements, .. } => elements.as_bytes().len(),
            Mutation::Registry(change) => change.size(),
            Mutation::Signal(Signal::Publish(message)) => message.channel.len() + message.payload.len(),
            Mutation::Signal(Signal::Notify { key, event }) => key.as_bytes().len() + event.len(),
            Mutation::Signal(Signal::Origin(_) | Signal::Author(_)) | Mutation::Swap(_) => 0,
            Mutation::Command(_)
            | Mutation::Copy { .. }
            | Mutation::Move { .. }
            | Mutation::Evict(_)
            | Mutation::Clear(_) => 0,
        };
        MUTATION_BYTES + self.keys().map(|key| key.as_bytes().len()).sum::<usize>() + content
    }
}

impl Patch {
    /// The length that a string has at least after this patch.
    pub(crate) fn end(&self) -> usize {
        self.offset + self.bytes.len()
    }

    pub(crate) fn apply(&self, string: &mut Vec<u8>) {
        string.resize(string.len().max(self.end()), 0);
        string[self.offset..self.end()].copy_from_slice(&self.bytes);
    }
}

impl fmt::Debug for Patch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Patch({} bytes at {})", self.bytes.len(), self.offset)
    }
}

impl fmt::Debug for Element {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Element({} bytes)", self.0.len())
    }
}

impl Edit {
    /// Removes one range of ranks.
    pub(crate) fn remove_range(ranks: Range<usize>) -> Edit {
        Edit::RemoveRanges(vec![ranks])
    }

    /// The edit that makes a collection of `elements` from an empty one.
    pub(crate) fn fill(kind: Kind, elements: Elements) -> Edit {
        if kind == Kind::List { Edit::Insert { rank: 0, elements } } else { Edit::Put(elements) }
    }

    pub(crate) fn elements(&self) -> Option<&Elements> {
        match self {
            Edit::Insert { elements, .. } | Edit::Replace { elements, .. } => Some(elements),
            Edit::Put(elements) | Edit::Remove(elements) | Edit::Expire(elements) => Some(elements),
            Edit::RemoveRanges(_) | Edit::RemoveEqual { .. } => None,
        }
    }

    /// The number of elements that it names.
    pub(crate) fn count(&self) -> usize {
        match self {
            Edit::RemoveRanges(ranges) => ranges.iter().map(Range::len).fold(0, usize::saturating_add),
            Edit::RemoveEqual { ranks, .. } => ranks.len(),
            _ => self.elements().map_or(0, Elements::len),
        }
    }

    pub(crate) fn is_removal(&self) -> bool {
        matches!(self, Edit::Remove(_) | Edit::RemoveRanges(_) | Edit::RemoveEqual { .. })
    }
}
