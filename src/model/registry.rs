//! Changes of the registry: the scripts, the libraries, the held pops and some settings of a cluster.
//!
//! A change has one encoding for the log and for snapshots:
//!
//! ```text
//! 1, source     AddScript, cached
//! 2, source     AddScript, pinned
//! 3             FlushScripts
//! 4, letters    Notifications, as CONFIG GET shows them
//! 5, 0 or 1     Redelivery       from level 5 on, as `model::pops` encodes them
//! 6, pop        HoldPop
//! 7, key        ForgetPops
//! 8, receipts   SettlePops       only in the log
//! 9, change     Libraries        from level 5 on, as `model::library` encodes it
//! 16, code, i64 Parameter        from level 5 on; without the number if it has no value
//! 20, policy    Eviction         as `model::policy` numbers it
//! 21, u64, rules  EvictionRules  from level 6 on, as `model::classes` encodes them
//! 22, u64, u32  EvictionProgress only in snapshots; without the slot once all keys have their class
//! 23, record .. Undone           from level 6 on; each is a database, and three u64: key hash, time, digest
//! 24, u64       Rounds           only in snapshots, from level 6 on
//! 25, u64, u128 BackupLine       from level 6 on
//! 26, text      RedeliveryPrefixes  from level 7 on
//! 27, u64       Epoch            only in snapshots, from level 11 on
//! 28, i64       ClockOffset      in milliseconds, from level 11 on
//! ```

use std::fmt;

use bytes::{Buf, Bytes};
use sha1::{Digest, Sha1};

use super::pops::{decode_key, encode_key};
use super::{Database, EvictionRules, Slot, Timestamp};
use super::{HeldPop, Key, LibraryChange, Notifications, Parameter, Policy, Prefixes, Receipts};

/// `Debug` prints the length of a script only: it may hold values.
#[derive(Clone, PartialEq, Eq)]
pub enum RegistryChange {
    /// A pinned script stays until a flush. Newer cached scripts displace a cached one.
    AddScript {
        source: Bytes,
        is_pinned: bool,
    },
    FlushScripts,
    Libraries(Box<LibraryChange>),
    Notifications(Notifications),
    /// `None` removes the value.
    Parameter(Parameter, Option<i64>),
    /// Whether nodes ask the store to hold the elements of all blocking pops. It removes the prefixes.
    Redelivery(bool),
    /// The keys for which they ask anyway.
    RedeliveryPrefixes(Prefixes),
    /// Refines the eviction policy of the settings.
    Eviction(Policy),
    /// Replaces the rules whose hash is `base`, and starts to give all keys their new class.
    EvictionRules {
        base: u64,
        rules: Box<EvictionRules>,
    },
    /// The number of evicted `last` keys, and the next slot to get its class.
    EvictionProgress {
        last_evictions: u64,
        next: Option<Slot>,
    },
    /// Keeps elements that the next mutation removes.
    HoldPop(Box<HeldPop>),
    /// Drops the held pops of a key that a command has deleted.
    ForgetPops(Key),
    SettlePops(Box<Receipts>),
    Undone(Box<[UndoRecord]>),
    /// The number of rounds that have applied from level 6 on.
    Rounds(u64),
    BackupLine(Box<BackupLine>),
    /// The id of the present epoch.
    Epoch(u64),
    /// The wall clock minus cluster time, in milliseconds. A restore converts the deadlines by it.
    ClockOffset(i64),
}

/// The line of scheduled backups that a store belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupLine {
    pub(crate) id: u64,
    /// The cluster that wrote this record. After a restore it is the earlier one.
    pub(crate) cluster: u128,
}

/// A key that `kvorum undo` has brought back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UndoRecord {
    pub(crate) database: Database,
    pub(crate) key_hash: u64,
    pub(crate) at: Timestamp,
    /// The digest of the old entry.
    pub(crate) digest: u64,
}

impl UndoRecord {
    const BYTES: usize = 25;

    fn encode(&self, out: &mut Vec<u8>) {
        out.push(self.database.number());
        out.extend([self.key_hash, self.at.0, self.digest].map(u64::to_le_bytes).as_flattened());
    }

    fn decode(mut bytes: &[u8]) -> Option<UndoRecord> {
        Some(UndoRecord {
            database: Database::new(bytes.try_get_u8().ok()?).ok()?,
            key_hash: bytes.try_get_u64_le().ok()?,
            at: Timestamp(bytes.try_get_u64_le().ok()?),
            digest: bytes.try_get_u64_le().ok()?,
        })
    }
}

impl RegistryChange {
    pub(crate) fn announce_cluster(is_on: bool) -> RegistryChange {
        RegistryChange::Parameter(Parameter::AnnounceCluster, Some(is_on.into()))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        match self {
            RegistryChange::AddScript { source, is_pinned } => {
                [&[1 + u8::from(*is_pinned)], &source[..]].concat()
            }
            RegistryChange::FlushScripts => vec![3],
            RegistryChange::BackupLine(line) => {
                [&[25][..], &line.id.to_le_bytes(), &line.cluster.to_le_bytes()].concat()
            }
            RegistryChange::Rounds(count) => coded(24, |out| out.extend(count.to_le_bytes())),
            RegistryChange::Epoch(id) => coded(27, |out| out.extend(id.to_le_bytes())),
            RegistryChange::ClockOffset(millis) => coded(28, |out| out.extend(millis.to_le_bytes())),
            RegistryChange::Libraries(change) => coded(9, |out| change.encode(out)),
            RegistryChange::Notifications(setting) => [&[4], setting.to_string().as_bytes()].concat(),
            RegistryChange::Parameter(parameter, value) => coded(16, |out| parameter.encode(*value, out)),
            RegistryChange::Redelivery(is_on) => vec![5, u8::from(*is_on)],
            RegistryChange::RedeliveryPrefixes(prefixes) => [&[26], prefixes.as_bytes()].concat(),
            RegistryChange::Eviction(policy) => vec![20, *policy as u8],
            RegistryChange::EvictionRules { base, rules } => {
                [&[21][..], &base.to_le_bytes(), &rules.encode()].concat()
            }
            RegistryChange::EvictionProgress { last_evictions, next } => coded(22, |out| {
                out.extend(last_evictions.to_le_bytes());
                out.extend(next.iter().flat_map(|next| next.0.to_le_bytes()));
            }),
            RegistryChange::HoldPop(pop) => coded(6, |out| pop.encode(out)),
            RegistryChange::ForgetPops(key) => coded(7, |out| encode_key(key, out)),
            RegistryChange::SettlePops(receipts) => coded(8, |out| receipts.encode(out)),
            RegistryChange::Undone(records) => {
                coded(23, |out| records.iter().for_each(|one| one.encode(out)))
            }
        }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<RegistryChange> {
        match bytes {
            [code @ (1 | 2), source @ ..] => Some(RegistryChange::AddScript {
                source: Bytes::copy_from_slice(source),
                is_pinned: *code == 2,
            }),
            [3] => Some(RegistryChange::FlushScripts),
            [9, change @ ..] => Some(RegistryChange::Libraries(Box::new(LibraryChange::decode(change)?))),
            [4, letters @ ..] => Notifications::parse(letters).map(RegistryChange::Notifications),
            [16, rest @ ..] => {
                Parameter::decode(rest).map(|(name, value)| RegistryChange::Parameter(name, value))
            }
            [5, flag @ (0 | 1)] => Some(RegistryChange::Redelivery(*flag == 1)),
            [26, text @ ..] => Prefixes::parse(text).ok().map(RegistryChange::RedeliveryPrefixes),
            [20, code] => Policy::ALL.get(usize::from(*code)).copied().map(RegistryChange::Eviction),
            [21, rest @ ..] => {
                let (base, rules) = rest.split_first_chunk()?;
                Some(RegistryChange::EvictionRules {
                    base: u64::from_le_bytes(*base),
                    rules: Box::new(EvictionRules::decode(rules)?),
                })
            }
            [22, rest @ ..] => {
                let (count, slot) = rest.split_first_chunk()?;
                let next = if slot.is_empty() {
                    None
                } else {
                    Some(Slot(u32::from_le_bytes(slot.try_into().ok()?)))
                };
                Some(RegistryChange::EvictionProgress { last_evictions: u64::from_le_bytes(*count), next })
            }
            [23, records @ ..] => records
                .chunks(UndoRecord::BYTES)
                .map(UndoRecord::decode)
                .collect::<Option<_>>()
                .map(RegistryChange::Undone),
            [24, count @ ..] => Some(RegistryChange::Rounds(u64::from_le_bytes(count.try_into().ok()?))),
            [27, id @ ..] => Some(RegistryChange::Epoch(u64::from_le_bytes(id.try_into().ok()?))),
            [28, millis @ ..] => {
                Some(RegistryChange::ClockOffset(i64::from_le_bytes(millis.try_into().ok()?)))
            }
            [25, rest @ ..] => {
                let (id, cluster) = rest.split_first_chunk()?;
                let cluster = u128::from_le_bytes(cluster.try_into().ok()?);
                Some(RegistryChange::BackupLine(Box::new(BackupLine {
                    id: u64::from_le_bytes(*id),
                    cluster,
                })))
            }
            [6, pop @ ..] => Some(RegistryChange::HoldPop(Box::new(HeldPop::decode(pop)?))),
            [7, key @ ..] => {
                let mut rest = key;
                decode_key(&mut rest).filter(|_| rest.is_empty()).map(RegistryChange::ForgetPops)
            }
            [8, receipts @ ..] => Some(RegistryChange::SettlePops(Box::new(Receipts::decode(receipts)?))),
            _ => None,
        }
    }

    /// An upper bound for the length of its encoding.
    pub(crate) fn size(&self) -> usize {
        16 + match self {
            RegistryChange::AddScript { source, .. } => source.len(),
            RegistryChange::Libraries(change) => change.size(),
            RegistryChange::Eviction(_) | RegistryChange::EvictionProgress { .. } => 0,
            RegistryChange::EvictionRules { rules, .. } => rules.encode().len(),
            RegistryChange::HoldPop(pop) => pop.size(),
            RegistryChange::RedeliveryPrefixes(prefixes) => prefixes.as_bytes().len(),
            RegistryChange::BackupLine(_) => size_of::<BackupLine>(),
            RegistryChange::ForgetPops(key) => key.as_bytes().len(),
            RegistryChange::SettlePops(receipts) => receipts.size(),
            RegistryChange::Undone(records) => records.len() * UndoRecord::BYTES,
            RegistryChange::FlushScripts
            | RegistryChange::Notifications(_)
            | RegistryChange::Parameter(..)
            | RegistryChange::Rounds(_)
            | RegistryChange::Epoch(_)
            | RegistryChange::ClockOffset(_)
            | RegistryChange::Redelivery(_) => 0,
        }
    }
}

fn coded(code: u8, encode: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut out = vec![code];
    encode(&mut out);
    out
}

impl fmt::Debug for RegistryChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RegistryChange::AddScript { source, is_pinned } => {
                write!(f, "AddScript({} bytes, pinned: {is_pinned})", source.len())
            }
            RegistryChange::FlushScripts => f.write_str("FlushScripts"),
            RegistryChange::Libraries(change) => write!(f, "Libraries(version {})", change.version),
            RegistryChange::Notifications(setting) => write!(f, "Notifications({setting})"),
            RegistryChange::Parameter(parameter, value) => write!(f, "Parameter({parameter:?}, {value:?})"),
            RegistryChange::Redelivery(is_on) => write!(f, "Redelivery({is_on})"),
            RegistryChange::RedeliveryPrefixes(prefixes) => write!(f, "RedeliveryPrefixes({prefixes})"),
            RegistryChange::Eviction(policy) => write!(f, "Eviction({})", policy.name()),
            RegistryChange::EvictionRules { rules, .. } => {
                write!(f, "EvictionRules({} rules)", rules.list().count())
            }
            RegistryChange::EvictionProgress { next, .. } => write!(f, "EvictionProgress({next:?})"),
            RegistryChange::HoldPop(pop) => pop.fmt(f),
            RegistryChange::BackupLine(line) => line.fmt(f),
            RegistryChange::Rounds(count) => write!(f, "Rounds({count})"),
            RegistryChange::Epoch(id) => write!(f, "Epoch({id:x})"),
            RegistryChange::ClockOffset(millis) => write!(f, "ClockOffset({millis} ms)"),
            RegistryChange::ForgetPops(key) => write!(f, "ForgetPops({key:?})"),
            RegistryChange::SettlePops(receipts) => receipts.fmt(f),
            RegistryChange::Undone(records) => write!(f, "Undone({} keys)", records.len()),
        }
    }
}

/// The name of a script: its SHA-1 in 40 lower-case digits.
pub(crate) fn sha1_hex(source: &[u8]) -> String {
    hex::encode(Sha1::digest(source))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Elements, Kind, PopId, Score};

    /// Goal: the encodings of redelivery never change, their sizes are never underestimated, and damage causes no panic.
    #[test]
    fn held_pops_are_encoded_as_their_golden_file_says() {
        let id = |sequence| PopId { node: 1, boot: 2, sequence };
        let key = Key::new("k").unwrap().in_database(Database::new(15).unwrap());
        let list = HeldPop {
            id: id(3),
            renewed: Timestamp(4),
            key: key.clone(),
            kind: Kind::List,
            deadline: None,
            is_head: true,
            elements: Elements::from_names(["a", ""]),
        };
        let elements = Elements::from_pairs([("m", Score::new(-1.5))]);
        let set = HeldPop {
            kind: Kind::SortedSet,
            deadline: Some(Timestamp(5)),
            is_head: false,
            elements,
            ..list.clone()
        };
        let receipts =
            Receipts { confirmed: vec![id(3)], returned: vec![id(5), id(4)], renewed: vec![id(6)] };
        let changes = [
            RegistryChange::Redelivery(true),
            RegistryChange::HoldPop(Box::new(list)),
            RegistryChange::HoldPop(Box::new(set)),
            RegistryChange::ForgetPops(key),
            RegistryChange::SettlePops(Box::new(receipts)),
        ];
        let lines = changes.map(|change| {
            let bytes = change.encode();
            assert!(bytes.len() <= change.size());
            assert_eq!(RegistryChange::decode(&bytes).as_ref(), Some(&change));
            assert!(
                (0..bytes.len()).all(|end| RegistryChange::decode(&bytes[..end]).as_ref() != Some(&change))
            );
            let digits: Vec<_> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            format!("{change:?}\n---\n{}\n\n", digits.join(" "))
        });
        let text = lines.concat();
        assert!(text == include_str!("../../tests/golden/pops.txt"), "the encoding is now:\n{text}");
    }

    #[test]
    fn changes_of_level_11_keep_their_encoding() {
        let cases: [(_, &[u8]); 2] = [
            (RegistryChange::Epoch(258), b"\x1b\x02\x01\0\0\0\0\0\0"),
            (RegistryChange::ClockOffset(-2), b"\x1c\xfe\xff\xff\xff\xff\xff\xff\xff"),
        ];
        for (change, bytes) in cases {
            assert_eq!(change.encode(), bytes);
            assert_eq!(RegistryChange::decode(bytes), Some(change));
        }
    }

    #[test]
    fn changes_of_level_6_are_encoded_as_their_golden_file_says() {
        let rules =
            EvictionRules::parse("last collections, never database=3 prefix=ab, normal prefix=a").unwrap();
        let undone =
            UndoRecord { database: Database::new(15).unwrap(), key_hash: 1, at: Timestamp(2), digest: 3 };
        let changes = [
            RegistryChange::EvictionRules { base: 7, rules: Box::new(rules) },
            RegistryChange::EvictionProgress { last_evictions: 258, next: Some(Slot(4)) },
            RegistryChange::EvictionProgress { last_evictions: 258, next: None },
            RegistryChange::Undone([undone; 2].into()),
            RegistryChange::Rounds(5),
            RegistryChange::BackupLine(Box::new(BackupLine { id: 6, cluster: 7 })),
        ];
        let lines = changes.map(|change| {
            assert_eq!(RegistryChange::decode(&change.encode()).as_ref(), Some(&change));
            format!("{:x}\n", Bytes::from(change.encode()))
        });
        assert_eq!(lines.concat(), include_str!("../../tests/golden/level-6.txt"));
    }
}
