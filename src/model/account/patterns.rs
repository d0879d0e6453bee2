//! The key and channel patterns of a user, with the meaning that they have in Redis.
//!
//! Invariant: the time of a match is bounded. Names and prefixes are compared directly. A glob reads a name at most once
//! for each byte after its first `*`, and both the name and the sum of those bytes have a limit.

use std::fmt;

use bytes::Bytes;

use crate::model::glob;
use crate::model::limits::{MAX_CHANNEL_BYTES, MAX_PREFIX_BYTES};

/// Maximum patterns of a user, for keys and channels together.
const MAX_PATTERNS: usize = 1_024;

/// Maximum size of these patterns, so that a user fits into a block of a snapshot.
const MAX_BYTES: usize = 32 << 10;

/// Maximum sum of the bytes that follow the first `*` of each glob.
const MAX_BYTES_AFTER_STAR: usize = 1_024;

/// A glob. `Debug` prints the length only: keys never reach logs.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Pattern {
    text: Bytes,
    shape: Shape,
}

/// The names that a pattern matches. The bytes are without escapes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Shape {
    Name(Bytes),
    Prefix(Bytes),
    Glob,
}

/// The uses of a key that a pattern allows, or that a command needs. `EXISTS` needs neither, but some pattern must match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Modes {
    pub(crate) read: bool,
    pub(crate) write: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KeyPattern {
    pub(crate) pattern: Pattern,
    pub(crate) modes: Modes,
}

/// The keys and the channels of a user. Needs feature level 10.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Patterns {
    keys: Vec<KeyPattern>,
    channels: Vec<Pattern>,
}

/// Patterns above a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PatternError {
    #[error("a user may have at most {MAX_PATTERNS} key and channel patterns")]
    Count,
    #[error("a key pattern may have at most {MAX_PREFIX_BYTES} bytes")]
    Length,
    #[error("the key and channel patterns of a user may have at most {MAX_BYTES} bytes together")]
    Size,
    #[error(
        "the patterns of a user may have at most {MAX_BYTES_AFTER_STAR} bytes after their first * together"
    )]
    Work,
}

impl Modes {
    pub(crate) const READ: Modes = Modes { read: true, write: false };
    pub(crate) const WRITE: Modes = Modes { read: false, write: true };
    pub(crate) const BOTH: Modes = Modes { read: true, write: true };

    fn cover(self, needed: Modes) -> bool {
        (self.read || !needed.read) && (self.write || !needed.write)
    }
}

impl Pattern {
    /// Copies the text, which outlives its request or log entry.
    pub(crate) fn new(text: &[u8]) -> Pattern {
        let mut literal = Vec::new();
        let mut rest = text;
        let shape = loop {
            match rest {
                [] => break Shape::Name(literal.into()),
                [b'*'] => break Shape::Prefix(literal.into()),
                [b'*' | b'?' | b'[', ..] => break Shape::Glob,
                [b'\\', byte, after @ ..] | [byte, after @ ..] => {
                    literal.push(*byte);
                    rest = after;
                }
            }
        };
        Pattern { text: Bytes::copy_from_slice(text), shape }
    }

    /// The pattern `*`.
    pub(crate) fn all() -> Pattern {
        Pattern::new(b"*")
    }

    /// The pattern for one name, or for all names that begin with it.
    pub(crate) fn literal(name: &[u8], is_prefix: bool) -> Pattern {
        let mut text = Vec::new();
        for byte in name {
            // These bytes have a meaning in a pattern, or end it.
            if b"*?[]\\ ".contains(byte) {
                text.push(b'\\');
            }
            text.push(*byte);
        }
        text.extend(is_prefix.then_some(b'*'));
        Pattern::new(&text)
    }

    pub(crate) fn text(&self) -> &Bytes {
        &self.text
    }

    pub(crate) fn shape(&self) -> &Shape {
        &self.shape
    }

    /// The name or the prefix without escapes, or the text of a glob.
    pub(super) fn unescaped(&self) -> &Bytes {
        match &self.shape {
            Shape::Name(literal) | Shape::Prefix(literal) => literal,
            Shape::Glob => &self.text,
        }
    }

    pub(crate) fn is_all(&self) -> bool {
        self.text == "*"
    }

    fn matches(&self, name: &[u8]) -> bool {
        match &self.shape {
            Shape::Name(own) => name == own,
            Shape::Prefix(prefix) => name.starts_with(prefix),
            // No key or channel is longer.
            Shape::Glob => name.len() <= MAX_CHANNEL_BYTES && glob::matches(&self.text, name),
        }
    }

    fn bytes_after_star(&self) -> usize {
        let star = self.text.iter().position(|byte| *byte == b'*').filter(|_| self.shape == Shape::Glob);
        star.map_or(0, |at| self.text.len() - at - 1)
    }
}

impl fmt::Debug for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Pattern({} bytes)", self.text.len())
    }
}

impl Patterns {
    pub(crate) fn new(keys: Vec<KeyPattern>, channels: Vec<Pattern>) -> Result<Patterns, PatternError> {
        let all = || keys.iter().map(|key| &key.pattern).chain(&channels);
        if all().count() > MAX_PATTERNS {
            return Err(PatternError::Count);
        }
        if keys.iter().any(|key| key.pattern.unescaped().len() > MAX_PREFIX_BYTES) {
            return Err(PatternError::Length);
        }
        if all().map(|pattern| pattern.text.len()).sum::<usize>() > MAX_BYTES {
            return Err(PatternError::Size);
        }
        if all().map(Pattern::bytes_after_star).sum::<usize>() > MAX_BYTES_AFTER_STAR {
            return Err(PatternError::Work);
        }
        Ok(Patterns { keys, channels })
    }

    pub(crate) fn keys(&self) -> &[KeyPattern] {
        &self.keys
    }

    pub(crate) fn channels(&self) -> &[Pattern] {
        &self.channels
    }

    /// As in Redis, one pattern must have all needed modes.
    pub(super) fn allow_key(&self, needed: Modes, key: &[u8]) -> bool {
        self.keys.iter().any(|own| own.modes.cover(needed) && own.pattern.matches(key))
    }

    pub(super) fn allow_prefix(&self, needed: Modes, prefix: &[u8]) -> bool {
        let covers = |shape: &Shape| matches!(shape, Shape::Prefix(own) if prefix.starts_with(own));
        self.keys.iter().any(|own| own.modes.cover(needed) && covers(&own.pattern.shape))
    }

    /// Whether a readable key may begin with `prefix`. Of a glob, only the text before its first wildcard counts.
    pub(super) fn read_some(&self, prefix: &[u8]) -> bool {
        let overlaps = |start: &[u8]| start.starts_with(prefix) || prefix.starts_with(start);
        self.keys.iter().filter(|own| own.modes.read).any(|own| match &own.pattern.shape {
            Shape::Name(name) => name.starts_with(prefix),
            Shape::Prefix(start) => overlaps(start),
            Shape::Glob => overlaps(glob::prefix(&own.pattern.text)),
        })
    }

    pub(super) fn allow_all_keys(&self, needed: Modes) -> bool {
        self.keys.iter().any(|own| own.modes.cover(needed) && own.pattern.is_all())
    }

    pub(super) fn allow_channel(&self, channel: &[u8]) -> bool {
        self.channels.iter().any(|own| own.matches(channel))
    }

    /// As in Redis, PSUBSCRIBE must repeat a pattern of the user, unless that has all channels.
    pub(super) fn allow_channel_pattern(&self, pattern: &[u8]) -> bool {
        self.channels.iter().any(|own| own.is_all() || own.text == pattern)
    }

    /// Whether some keys may be written but not read.
    pub(crate) fn has_write_only_keys(&self) -> bool {
        self.keys.iter().any(|own| !own.modes.read)
    }
}
