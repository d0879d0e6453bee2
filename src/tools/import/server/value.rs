//! Types and values of keys, and their comparison.

use std::hash::{DefaultHasher, Hash, Hasher};

use siphasher::sip::SipHasher13;

use crate::engine::commands::hyperloglog_registers;
use crate::model;

/// Ends a text in a [`stable_hash`]. UTF-8 never has this byte.
pub(crate) const TEXT_END: &[u8] = b"\xff";

/// A string, or the elements of a collection as Redis lists them. A field or member precedes its value or score.
pub(crate) type Words = Vec<Vec<u8>>;

/// The types that the import copies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    #[default]
    String,
    Hash,
    List,
    Set,
    SortedSet,
    Stream,
}

impl Kind {
    /// Reads the reply of TYPE.
    pub(crate) fn parse(name: &str) -> Option<Kind> {
        Some(match name {
            "string" => Kind::String,
            "hash" => Kind::Hash,
            "list" => Kind::List,
            "set" => Kind::Set,
            "zset" => Kind::SortedSet,
            "stream" => Kind::Stream,
            _ => return None,
        })
    }

    /// The number of words of an element.
    pub(crate) fn width(self) -> usize {
        if matches!(self, Kind::Hash | Kind::SortedSet) { 2 } else { 1 }
    }
}

impl From<Kind> for model::Kind {
    fn from(kind: Kind) -> model::Kind {
        match kind {
            Kind::String => model::Kind::String,
            Kind::Hash => model::Kind::Hash,
            Kind::List => model::Kind::List,
            Kind::Set => model::Kind::Set,
            Kind::SortedSet => model::Kind::SortedSet,
            Kind::Stream => model::Kind::Stream,
        }
    }
}

/// A key that exists.
#[derive(Debug, Default)]
pub(crate) struct Entry {
    pub(crate) kind: Kind,
    /// Expiration time in Unix milliseconds.
    pub(crate) deadline_ms: Option<u64>,
    /// Bytes of a string, or elements of a collection.
    pub(crate) length: u64,
    /// An estimate of its size.
    pub(crate) bytes: u64,
    /// The value, if it is small.
    pub(crate) words: Option<Words>,
}

/// The parts of a value that a comparison covers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    All,
    /// Redis does not send a replica every new consumer, nor every repeated delivery.
    Replicated,
}

/// A hash for each element of a value. It takes 8 bytes an element, whatever their size.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Fingerprint(Vec<u64>);

impl Fingerprint {
    pub(crate) fn add(&mut self, element: impl Hash) {
        self.0.push(hash(element));
    }

    /// Adds the next part of a value.
    pub(crate) fn add_words(&mut self, kind: Kind, words: &[Vec<u8>]) {
        for element in words.chunks(kind.width()) {
            match (kind, element) {
                (Kind::List, _) => self.add((self.0.len(), element)),
                (Kind::SortedSet, [member, score]) => self.add((member, score_bits(score))),
                // The encoding and the cached count of a HyperLogLog depend on the server.
                (Kind::String, [string]) if let Some(registers) = hyperloglog_registers(string) => {
                    self.add(registers)
                }
                _ => self.add(element),
            }
        }
    }

    /// Makes it comparable: a scan has no order, and may return an element twice.
    pub(crate) fn finish(mut self) -> Fingerprint {
        self.0.sort_unstable();
        self.0.dedup();
        self
    }
}

/// Whether the first word is this name.
pub(crate) fn is(words: &[Vec<u8>], name: &str) -> bool {
    words.first().is_some_and(|word| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// Whether the first word is one of these names, which are separated by spaces.
pub(crate) fn is_any(words: &[Vec<u8>], names: &str) -> bool {
    let mut names = names.as_bytes().split(|byte| *byte == b' ');
    words.first().is_some_and(|word| names.any(|name| word.eq_ignore_ascii_case(name)))
}

pub(crate) fn number(word: &[u8]) -> Option<u64> {
    str::from_utf8(word).ok()?.parse().ok()
}

/// The number of the database, if the command is SELECT.
pub(crate) fn selected(words: &[Vec<u8>]) -> Option<u64> {
    number(words.get(1).filter(|_| is(words, "select"))?)
}

/// Only for this process: the result may change with the toolchain.
pub(crate) fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// A hash that may be stored, as in the name of a temporary key that the next run removes. It is the same in every release.
pub(crate) fn stable_hash(parts: &[&[u8]]) -> u64 {
    let mut hasher = SipHasher13::new();
    parts.iter().for_each(|part| hasher.write(part));
    hasher.finish()
}

/// The [`stable_hash`] of a text and its [`TEXT_END`].
pub(crate) fn stable_text_hash(text: &str) -> u64 {
    stable_hash(&[text.as_bytes(), TEXT_END])
}

/// Servers print the same score with different digits. Adding zero turns `-0` into `0`.
fn score_bits(text: &[u8]) -> Option<u64> {
    Some((str::from_utf8(text).ok()?.parse::<f64>().ok()? + 0.0).to_bits())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(kind: Kind, parts: &[&str]) -> Fingerprint {
        let mut fingerprint = Fingerprint::default();
        for part in parts {
            fingerprint.add_words(kind, &part.split(' ').map(Vec::from).collect::<Words>());
        }
        fingerprint.finish()
    }

    /// Goal: a fingerprint depends on the value, and not on how a server lists it.
    #[test]
    fn only_equal_values_have_equal_fingerprints() {
        assert_eq!(of(Kind::Set, &["a b", "b c"]), of(Kind::Set, &["c b a"]));
        assert_eq!(of(Kind::List, &["a", "a b"]), of(Kind::List, &["a a b"]));
        assert_eq!(of(Kind::SortedSet, &["a 0.10000000000000001 b -0"]), of(Kind::SortedSet, &["b 0 a 0.1"]));
        assert_ne!(of(Kind::List, &["a b"]), of(Kind::List, &["b a"]));
        assert_ne!(of(Kind::Hash, &["a 1 b 2"]), of(Kind::Hash, &["a 2 b 1"]));
        assert_ne!(of(Kind::SortedSet, &["a inf"]), of(Kind::SortedSet, &["a -inf"]));
    }
}
