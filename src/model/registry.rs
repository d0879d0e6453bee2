//! Changes of the registry: the scripts and the notification setting of a cluster.
//!
//! A change has one encoding for the log and for snapshots:
//!
//! ```text
//! 1, source     AddScript, cached
//! 2, source     AddScript, pinned
//! 3             FlushScripts
//! 4, letters    Notifications, as CONFIG GET shows them
//! ```

use std::fmt::{self, Write};

use bytes::Bytes;
use sha1::{Digest, Sha1};

use super::Notifications;

/// `Debug` prints the length of a script only: it may hold values.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum RegistryChange {
    /// A pinned script stays until a flush. Newer cached scripts displace a cached one.
    AddScript {
        source: Bytes,
        is_pinned: bool,
    },
    FlushScripts,
    Notifications(Notifications),
}

impl RegistryChange {
    pub(crate) fn encode(&self) -> Vec<u8> {
        match self {
            RegistryChange::AddScript { source, is_pinned } => {
                [&[1 + u8::from(*is_pinned)], &source[..]].concat()
            }
            RegistryChange::FlushScripts => vec![3],
            RegistryChange::Notifications(setting) => [&[4], setting.to_string().as_bytes()].concat(),
        }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<RegistryChange> {
        match bytes {
            [code @ (1 | 2), source @ ..] => Some(RegistryChange::AddScript {
                source: Bytes::copy_from_slice(source),
                is_pinned: *code == 2,
            }),
            [3] => Some(RegistryChange::FlushScripts),
            [4, letters @ ..] => Notifications::parse(letters).map(RegistryChange::Notifications),
            _ => None,
        }
    }

    /// An upper bound for the length of its encoding.
    pub(crate) fn size(&self) -> usize {
        16 + if let RegistryChange::AddScript { source, .. } = self { source.len() } else { 0 }
    }
}

impl fmt::Debug for RegistryChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RegistryChange::AddScript { source, is_pinned } => {
                write!(f, "AddScript({} bytes, pinned: {is_pinned})", source.len())
            }
            RegistryChange::FlushScripts => f.write_str("FlushScripts"),
            RegistryChange::Notifications(setting) => write!(f, "Notifications({setting})"),
        }
    }
}

/// The name of a script: its SHA-1 in 40 lower-case digits.
pub(crate) fn sha1_hex(source: &[u8]) -> String {
    Sha1::digest(source).iter().fold(String::with_capacity(40), |mut digits, byte| {
        // A write to a `String` cannot fail.
        let _ = write!(digits, "{byte:02x}");
        digits
    })
}
