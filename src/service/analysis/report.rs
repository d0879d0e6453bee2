//! The result of one or more steps, and the rule that merges two.

use std::cmp::Reverse;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::prefixes::{Prefixes, Usage};
use crate::model::limits::MAX_RULE_PREFIX_BYTES;
use crate::model::{Class, Database, Kind};
use crate::platform::text::shell_quoted;

/// The number of largest keys in an analysis.
const LARGEST_KEYS: usize = 20;

/// The keys whose remaining TTL is below a bound, and not in an earlier range.
pub(crate) struct TtlRange {
    /// Its name for programs.
    pub(crate) name: &'static str,
    /// Its name for people.
    pub(crate) title: &'static str,
    /// `None` for the keys without a TTL.
    below_ms: Option<u64>,
}

pub(crate) const TTL_RANGES: [TtlRange; 6] = [
    TtlRange { name: "minute", title: "under 1 minute", below_ms: Some(60_000) },
    TtlRange { name: "hour", title: "1 minute to 1 hour", below_ms: Some(3_600_000) },
    TtlRange { name: "day", title: "1 hour to 1 day", below_ms: Some(86_400_000) },
    TtlRange { name: "week", title: "1 to 7 days", below_ms: Some(604_800_000) },
    TtlRange { name: "longer", title: "7 days or more", below_ms: Some(u64::MAX) },
    TtlRange { name: "none", title: "no TTL", below_ms: None },
];

/// One of the largest keys.
#[derive(Clone)]
pub(crate) struct LargeKey<Name = Vec<u8>> {
    pub(crate) key: Name,
    pub(crate) kind: Kind,
    pub(crate) bytes: u64,
    pub(crate) ttl_ms: Option<u64>,
    pub(crate) class: Class,
}

/// The usage of the keys that some consecutive steps have read.
#[derive(Clone, Default)]
pub(crate) struct Analysis {
    pub(crate) total: Usage,
    pub(crate) prefixes: Prefixes,
    /// One for each of [`Kind::ALL`].
    pub(crate) kinds: [Usage; Kind::ALL.len()],
    /// One for each of [`TTL_RANGES`].
    pub(crate) ttls: [Usage; TTL_RANGES.len()],
    /// One for each of [`Class::ALL`].
    pub(crate) classes: [Usage; Class::ALL.len()],
    /// The largest first. Keys of equal size are in the order of their names.
    pub(crate) largest: Vec<LargeKey>,
    /// The next step; `None` at the end.
    pub(crate) cursor: Option<u64>,
    /// The share of the database that lies before the cursor.
    pub(crate) progress_percent: u8,
}

impl Analysis {
    /// Adds the step that follows.
    pub(crate) fn merge(&mut self, next: &Analysis) {
        self.total.add(next.total);
        next.prefixes.largest().into_iter().for_each(|(prefix, usage)| self.prefixes.add(prefix, usage));
        self.prefixes.is_trimmed |= !next.prefixes.is_exact();
        self.kinds.iter_mut().zip(next.kinds).for_each(|(usage, more)| usage.add(more));
        self.ttls.iter_mut().zip(next.ttls).for_each(|(usage, more)| usage.add(more));
        self.classes.iter_mut().zip(next.classes).for_each(|(usage, more)| usage.add(more));
        next.largest.iter().for_each(|large| self.rank(large));
        (self.cursor, self.progress_percent) = (next.cursor, next.progress_percent);
    }

    /// The `count` largest prefixes, and the usage of all other keys if there are any.
    pub(crate) fn top_prefixes(&self, count: usize) -> (Vec<(&[u8], Usage)>, Option<Usage>) {
        let mut top = self.prefixes.largest();
        top.truncate(count);
        let rest = top.iter().fold(self.total, |rest, (_, usage)| Usage {
            keys: rest.keys.saturating_sub(usage.keys),
            bytes: rest.bytes.saturating_sub(usage.bytes),
        });
        (top, Some(rest).filter(|rest| rest.keys > 0))
    }

    /// The types that have keys.
    pub(crate) fn by_kind(&self) -> impl Iterator<Item = (Kind, Usage)> {
        Kind::ALL.into_iter().zip(self.kinds).filter(|(_, usage)| usage.keys > 0)
    }

    /// The ranges of TTLs that have keys.
    pub(crate) fn by_ttl(&self) -> impl Iterator<Item = (TtlRange, Usage)> {
        TTL_RANGES.into_iter().zip(self.ttls).filter(|(_, usage)| usage.keys > 0)
    }

    /// The eviction classes that have keys.
    pub(crate) fn by_class(&self) -> impl Iterator<Item = (Class, Usage)> {
        Class::ALL.into_iter().zip(self.classes).filter(|(_, usage)| usage.keys > 0)
    }

    /// Counts a key.
    pub(super) fn add(&mut self, prefix: &[u8], candidate: &LargeKey<&[u8]>) {
        let LargeKey { kind, bytes, ttl_ms, class, .. } = *candidate;
        let usage = Usage { keys: 1, bytes };
        let holds = |range: &TtlRange| range.below_ms.zip(ttl_ms).is_some_and(|(below, ttl)| ttl < below);
        self.total.add(usage);
        self.prefixes.add(prefix, usage);
        self.kinds[kind as usize].add(usage);
        self.ttls[TTL_RANGES.iter().position(holds).unwrap_or(TTL_RANGES.len() - 1)].add(usage);
        self.classes[class as usize].add(usage);
        self.rank(candidate);
    }

    /// Keeps a key if it is among the largest.
    fn rank(&mut self, candidate: &LargeKey<impl AsRef<[u8]>>) {
        let LargeKey { kind, bytes, ttl_ms, class, .. } = *candidate;
        let key = candidate.key.as_ref();
        let is_before =
            |other: &LargeKey| (Reverse(other.bytes), other.key.as_slice()) < (Reverse(bytes), key);
        if self.largest.get(LARGEST_KEYS - 1).is_some_and(is_before) {
            return;
        }
        // A key that was deleted and created again may come twice.
        self.largest.retain(|other| other.key != key);
        let place = self.largest.partition_point(is_before);
        self.largest.insert(place, LargeKey { key: key.to_vec(), kind, bytes, ttl_ms, class });
        self.largest.truncate(LARGEST_KEYS);
    }
}

/// The shell command that protects a key, or the keys with a prefix, from eviction. `quote` makes a shell word.
///
/// The rule names the database and as much of a key as it can, so no other rule for that key is more specific.
pub(crate) fn protect_command(
    database: Database,
    prefix: &[u8],
    quote: impl Fn(&[u8]) -> Option<String>,
) -> Option<String> {
    if prefix.is_empty() {
        return None;
    }
    let word = quote(&prefix[..prefix.len().min(MAX_RULE_PREFIX_BYTES)])?;
    // After a space, a prefix that starts with a dash would be an option.
    Some(format!("kvorum evict rule --database {database} --prefix={word} never"))
}

/// The field `protect` for a key or a prefix. The command line decodes a word that starts with `base64:`.
pub(crate) fn protect(database: Database, prefix: &[u8]) -> Option<String> {
    protect_command(database, prefix, |prefix| {
        Some(match str::from_utf8(prefix) {
            Ok(text) if !text.contains(char::is_control) && !text.starts_with("base64:") => {
                shell_quoted(text)
            }
            _ => format!("base64:{}", STANDARD.encode(prefix)),
        })
    })
}
