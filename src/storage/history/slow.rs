//! The slow log: requests that took long.
//!
//! ```text
//!    0  version    u8   1
//!    1  duration   u64  in microseconds, little endian
//!    9  bytes      u64  of the value read or written, little endian
//!   17  operation       its name, to the end
//! ```

use std::net::IpAddr;
use std::time::Duration;

use crate::model::{Key, Timestamp};

const VERSION: u8 = 1;

/// The key and the client of a slow request. Only admins may see them. They stay in memory, because a key may be a
/// secret, such as the ID of a session.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SlowDetails {
    /// The first key, if the request has one.
    pub(crate) key: Option<Key>,
    /// `None` without a login.
    pub(crate) user: Option<String>,
    /// The label of the user's token, if the request came with one.
    pub(crate) token_label: Option<String>,
    pub(crate) address: Option<IpAddr>,
}

/// A request that took long, without its key, its value and its client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Slow {
    /// The time of its end, by the node's wall clock.
    pub(crate) at: Timestamp,
    /// Its name: `get`, `set`, ...
    pub(crate) operation: String,
    /// Its duration.
    pub(crate) duration: Duration,
    /// Bytes of the value that was read or written.
    pub(crate) bytes: u64,
}

impl Slow {
    pub(super) fn encode(&self) -> Vec<u8> {
        let micros = u64::try_from(self.duration.as_micros()).unwrap_or(u64::MAX);
        let mut bytes = vec![VERSION];
        bytes.extend(micros.to_le_bytes());
        bytes.extend(self.bytes.to_le_bytes());
        bytes.extend(self.operation.as_bytes());
        bytes
    }

    /// `None` if this version did not write the bytes.
    pub(super) fn decode(at: Timestamp, bytes: &[u8]) -> Option<Slow> {
        let (&VERSION, rest) = bytes.split_first()? else { return None };
        let (micros, rest) = rest.split_first_chunk::<8>()?;
        let (length, operation) = rest.split_first_chunk::<8>()?;
        Some(Slow {
            at,
            operation: String::from_utf8(operation.to_vec()).ok()?,
            duration: Duration::from_micros(u64::from_le_bytes(*micros)),
            bytes: u64::from_le_bytes(*length),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the format never changes.
    #[test]
    fn entries_are_read_back() {
        let slow = Slow {
            at: Timestamp(9),
            operation: "get".to_owned(),
            duration: Duration::from_micros(258),
            bytes: 3,
        };
        let bytes = slow.encode();
        assert_eq!(bytes, b"\x01\x02\x01\0\0\0\0\0\0\x03\0\0\0\0\0\0\0get", "golden");
        assert_eq!(Slow::decode(slow.at, &bytes), Some(slow));
        assert_eq!(Slow::decode(Timestamp(9), &bytes[..12]), None);
        assert_eq!(Slow::decode(Timestamp(9), b""), None);
    }
}
