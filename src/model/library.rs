//! Libraries of Lua functions, and the one kind of change to them. From level 5 on.
//!
//! The leader runs a library once to learn its functions. The log holds the result, so no replica runs Lua.
//!
//! ```text
//! change     base u64, version u64, count u32, removed ids, added libraries up to the end
//! library    id, name, source, count u32, functions
//! function   name, flags u8, 0 or (1, description)
//! ```
//!
//! Numbers are little-endian. Each text follows its length as a u32.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};

/// The accounted size of a library and of a function beside their texts. Each exceeds that of the encoding.
const LIBRARY_BYTES: usize = 128;
const FUNCTION_BYTES: usize = 64;

/// The flags in the order of their bits, which is the order in which Redis lists them.
const FLAGS: [&str; 5] = ["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"];

/// Upstash's flag for scripts that may run side by side. It has no effect here, and is not stored.
pub(crate) const KEY_LOCKING_FLAG: &str = "allow-key-locking";

/// A loaded library.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Library {
    /// Names this source in this load. A library that is deleted and loaded again gets another id.
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) source: Bytes,
    /// In the order in which the source registers them.
    pub(crate) functions: Vec<Declaration>,
}

/// The arguments of `redis.register_function`, without the callback.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Declaration {
    pub(crate) name: String,
    pub(crate) description: Option<Bytes>,
    pub(crate) flags: FunctionFlags,
}

/// The flags of a function.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FunctionFlags(u8);

/// Turns one set of libraries into another.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct LibraryChange {
    /// The hash of the old set. The change has no effect on any other.
    pub(crate) base: u64,
    /// The number of changes that shard 0 has made up to the new set.
    pub(crate) version: u64,
    /// The ids of the libraries to remove first.
    pub(crate) removed: BTreeSet<String>,
    pub(crate) added: Vec<Arc<Library>>,
}

impl Library {
    /// The name of a library or a function, if it has only letters, digits and underscores.
    pub(crate) fn parse_name(name: &[u8]) -> Result<&str, &'static str> {
        let is_valid =
            !name.is_empty() && name.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
        // Redis has the same text for both.
        str::from_utf8(name).ok().filter(|_| is_valid).ok_or(
            "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long",
        )
    }

    /// Its accounted size.
    pub(crate) fn size(&self) -> usize {
        let functions: usize = self.functions.iter().map(Declaration::size).sum();
        LIBRARY_BYTES + self.name.len() + self.source.len() + functions
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for text in [self.id.as_bytes(), self.name.as_bytes(), &self.source[..]] {
            put_text(text, out);
        }
        out.put_u32_le(self.functions.len() as u32);
        for function in &self.functions {
            put_text(function.name.as_bytes(), out);
            out.extend([function.flags.0, u8::from(function.description.is_some())]);
            if let Some(description) = &function.description {
                put_text(description, out);
            }
        }
    }

    fn decode(input: &mut &[u8]) -> Option<Library> {
        let id = take_name(input)?;
        let name = take_name(input)?;
        let source = Bytes::copy_from_slice(take_text(input)?);
        let count = input.try_get_u32_le().ok()?;
        let functions = (0..count).map(|_| Declaration::decode(input)).collect::<Option<_>>()?;
        Some(Library { id, name, source, functions })
    }
}

impl Declaration {
    /// Its accounted size.
    pub(crate) fn size(&self) -> usize {
        FUNCTION_BYTES + self.name.len() + self.description.as_ref().map_or(0, Bytes::len)
    }

    fn decode(input: &mut &[u8]) -> Option<Declaration> {
        let name = take_name(input)?;
        let flags = FunctionFlags(input.try_get_u8().ok().filter(|bits| bits >> FLAGS.len() == 0)?);
        let description = match input.try_get_u8().ok()? {
            0 => None,
            1 => Some(Bytes::copy_from_slice(take_text(input)?)),
            _ => return None,
        };
        Some(Declaration { name, description, flags })
    }
}

impl FunctionFlags {
    /// Adds the flag of this name. `None` if there is no such flag.
    pub(crate) fn with(self, name: &[u8]) -> Option<FunctionFlags> {
        if name.eq_ignore_ascii_case(KEY_LOCKING_FLAG.as_bytes()) {
            return Some(self);
        }
        let bit = FLAGS.iter().position(|flag| flag.as_bytes().eq_ignore_ascii_case(name))?;
        Some(FunctionFlags(self.0 | 1 << bit))
    }

    pub(crate) fn names(self) -> impl Iterator<Item = &'static str> {
        FLAGS.into_iter().enumerate().filter(move |(bit, _)| self.0 >> bit & 1 == 1).map(|(_, name)| name)
    }

    pub(crate) fn no_writes(self) -> bool {
        self.0 & 1 != 0
    }

    pub(crate) fn allow_oom(self) -> bool {
        self.0 & 2 != 0
    }
}

impl LibraryChange {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.put_u64_le(self.base);
        out.put_u64_le(self.version);
        out.put_u32_le(self.removed.len() as u32);
        self.removed.iter().for_each(|id| put_text(id.as_bytes(), out));
        self.added.iter().for_each(|library| library.encode(out));
    }

    pub(super) fn decode(mut input: &[u8]) -> Option<LibraryChange> {
        let base = input.try_get_u64_le().ok()?;
        let version = input.try_get_u64_le().ok()?;
        let count = input.try_get_u32_le().ok()?;
        let removed = (0..count).map(|_| take_name(&mut input)).collect::<Option<_>>()?;
        let mut added = Vec::new();
        while !input.is_empty() {
            added.push(Arc::new(Library::decode(&mut input)?));
        }
        Some(LibraryChange { base, version, removed, added })
    }

    /// An upper bound for the length of its encoding.
    pub(crate) fn size(&self) -> usize {
        let removed: usize = self.removed.iter().map(|id| 4 + id.len()).sum();
        20 + removed + self.added.iter().map(|library| library.size()).sum::<usize>()
    }
}

fn put_text(text: &[u8], out: &mut Vec<u8>) {
    out.put_u32_le(text.len() as u32);
    out.extend_from_slice(text);
}

fn take_text<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = input.try_get_u32_le().ok()? as usize;
    input.split_off(..length)
}

fn take_name(input: &mut &[u8]) -> Option<String> {
    Library::parse_name(take_text(input)?).ok().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::RegistryChange;

    /// Goal: the encoding never changes, its size is never underestimated, and damage causes no panic.
    #[test]
    fn a_change_has_a_fixed_encoding() {
        let flags = FunctionFlags::default().with(b"ALLOW-OOM").unwrap();
        let functions = vec![
            Declaration { name: "f".into(), description: Some("d".into()), flags },
            Declaration { name: "g".into(), description: None, flags: FunctionFlags::default() },
        ];
        let added =
            vec![Arc::new(Library { id: "b".into(), name: "n".into(), source: "s".into(), functions })];
        let change = LibraryChange { base: 1, version: 2, removed: ["a".to_owned()].into(), added };
        let change = RegistryChange::Libraries(Box::new(change));
        let bytes = change.encode();
        let expected = b"\x09\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\x01\0\0\0a\
            \x01\0\0\0b\x01\0\0\0n\x01\0\0\0s\x02\0\0\0\x01\0\0\0f\x02\x01\x01\0\0\0d\x01\0\0\0g\0\0";
        assert_eq!(bytes, expected);
        assert!(bytes.len() <= change.size());
        assert_eq!(RegistryChange::decode(&bytes).as_ref(), Some(&change));
        assert!((0..bytes.len()).all(|end| RegistryChange::decode(&bytes[..end]).as_ref() != Some(&change)));
    }
}
