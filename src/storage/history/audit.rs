//! The audit trail: who did what to accounts, members and settings.
//!
//! ```text
//!    0  version   u8   1
//!    1  texts          action, user, about, address: each with its length before it (u16, little endian)
//! ```

use crate::model::Timestamp;

const VERSION: u8 = 1;

/// An action, done or only tried. It holds no secret, no key and no value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Audit {
    /// Its time by the node's wall clock.
    pub(crate) at: Timestamp,
    /// Its name: `login`, `login-failed`, `user-add`, ...
    pub(crate) action: String,
    /// The name of the user, or empty.
    pub(crate) user: String,
    /// The object that it changes.
    pub(crate) about: String,
    /// The address of the client, if it is known.
    pub(crate) address: String,
}

impl Audit {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        for text in [&self.action, &self.user, &self.about, &self.address] {
            let text = text.get(..text.floor_char_boundary(usize::from(u16::MAX))).unwrap_or_default();
            bytes.extend((text.len() as u16).to_le_bytes());
            bytes.extend(text.as_bytes());
        }
        bytes
    }

    /// `None` if this version did not write the bytes.
    pub(super) fn decode(at: Timestamp, bytes: &[u8]) -> Option<Audit> {
        let (&VERSION, mut rest) = bytes.split_first()? else { return None };
        let mut text = || {
            let (length, behind) = rest.split_first_chunk::<2>()?;
            let (text, behind) = behind.split_at_checked(usize::from(u16::from_le_bytes(*length)))?;
            rest = behind;
            String::from_utf8(text.to_vec()).ok()
        };
        Some(Audit { at, action: text()?, user: text()?, about: text()?, address: text()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the format never changes.
    #[test]
    fn entries_are_read_back() {
        let [action, user, about, address] = ["login", "ada", "", "::1"].map(str::to_owned);
        let audit = Audit { at: Timestamp(9), action, user, about, address };
        let bytes = audit.encode();
        assert_eq!(bytes, b"\x01\x05\0login\x03\0ada\0\0\x03\0::1", "golden");
        assert_eq!(Audit::decode(audit.at, &bytes), Some(audit));
        assert_eq!(Audit::decode(Timestamp(9), &bytes[..12]), None);
        assert_eq!(Audit::decode(Timestamp(9), b""), None);
    }
}
