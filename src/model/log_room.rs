//! [`LogRoom`]: the writes that a cluster with full disks still takes.
//!
//! ```text
//! | the rest of the log | deletes | empty entries | flushes |    the reserve of raft follows
//! ```
//!
//! Each kind may use the space from the left up to the end of its own share. So deletes leave space for the entries that
//! let keys expire, and both leave space for a flush.

use super::{Command, Mutation, RegistryChange, Signal, Transaction};

/// An upper bound for the encoding of a command, a check or a transaction without its keys.
const FRAME_BYTES: usize = 32;

/// The purpose of a write. That of several writes is the maximum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WriteKind {
    /// It raises the feature level, or begins an epoch. A leader needs it as it needs its first entry.
    Raise,
    /// It changes no key. An entry of this kind only moves time on.
    Empty,
    Flush,
    /// It removes keys or elements.
    Delete,
    /// It may add data.
    Other,
}

/// The space that is left in the logs of a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogRoom {
    /// `None` until a quorum has stored the whole log and has reported its space.
    pub(crate) bytes: Option<u64>,
    /// The size of the reserve of a log, from which the shares follow.
    pub(crate) reserve_bytes: u64,
}

impl LogRoom {
    /// Whether a write of `bytes` stays within the share of its kind.
    pub(crate) fn takes(self, kind: WriteKind, bytes: usize) -> bool {
        let kept_bytes = match kind {
            WriteKind::Raise => return true,
            WriteKind::Flush => 0,
            WriteKind::Empty => self.reserve_bytes / 8,
            WriteKind::Delete => self.reserve_bytes / 8 * 3,
            WriteKind::Other => return false,
        };
        self.bytes.map_or(kind == WriteKind::Empty, |left| bytes as u64 + kept_bytes <= left)
    }

    /// Takes the space for a transaction. Returns `false` if there is none.
    pub(crate) fn spend(&mut self, transaction: &Transaction) -> bool {
        let frames = 1 + transaction.commands.len() + transaction.checks.len();
        let bytes = transaction.size() + frames * FRAME_BYTES;
        let is_taken = self.takes(WriteKind::of_transaction(transaction), bytes);
        if is_taken {
            self.bytes = self.bytes.map(|left| left.saturating_sub(bytes as u64));
        }
        is_taken
    }
}

impl WriteKind {
    pub(crate) fn of_transaction(transaction: &Transaction) -> WriteKind {
        transaction.commands.iter().map(WriteKind::of_command).max().unwrap_or(WriteKind::Empty)
    }

    pub(crate) fn of_mutations(mutations: &[Mutation]) -> WriteKind {
        mutations.iter().map(WriteKind::of_mutation).max().unwrap_or(WriteKind::Empty)
    }

    fn of_command(command: &Command) -> WriteKind {
        match command {
            Command::Raise(_) => WriteKind::Raise,
            Command::Shard(change) if change.begins_epoch() => WriteKind::Raise,
            Command::Clear => WriteKind::Flush,
            Command::Delete { .. } => WriteKind::Delete,
            _ => WriteKind::Other,
        }
    }

    fn of_mutation(mutation: &Mutation) -> WriteKind {
        match mutation {
            Mutation::Command(command) => WriteKind::of_command(command),
            Mutation::Clear(_) => WriteKind::Flush,
            Mutation::Edit { edit, .. } if edit.is_removal() => WriteKind::Delete,
            Mutation::Evict(_) => WriteKind::Delete,
            // These only accompany another mutation.
            Mutation::Registry(RegistryChange::ForgetPops(_))
            | Mutation::Signal(Signal::Notify { .. } | Signal::Origin(_) | Signal::Author(_)) => {
                WriteKind::Empty
            }
            _ => WriteKind::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Condition, Key};

    /// Goal: deletes end first, then empty entries, and a flush still fits after both.
    #[test]
    fn each_kind_leaves_the_shares_of_the_later_ones() {
        let mut room = LogRoom { bytes: Some(5_000), reserve_bytes: 8_000 };
        let key = Key::new("key").unwrap();
        let delete = Transaction::single(Command::Delete { key: key.clone(), condition: Condition::Always });
        let empty = Transaction { commands: Vec::new(), ..delete.clone() };
        assert!(!room.spend(&Transaction::single(Command::Add { key, by: 1 })));
        let mut taken =
            |transaction: &Transaction| (0..1_000).take_while(|_| room.spend(transaction)).count();
        assert_eq!([&delete, &empty, &Transaction::single(Command::Clear)].map(&mut taken), [29, 64, 15]);
    }

    /// Goal: without reports, keys still expire, and nothing is proposed that could block the log of a member.
    #[test]
    fn unknown_room_takes_only_empty_entries() {
        let room = LogRoom { bytes: None, reserve_bytes: 8_000 };
        let kinds = [WriteKind::Empty, WriteKind::Flush, WriteKind::Delete, WriteKind::Other];
        assert_eq!(kinds.map(|kind| room.takes(kind, 1)), [true, false, false, false]);
    }
}
