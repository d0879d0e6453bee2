//! Passwords.
//!
//! One password has several encodings: keyboards send an umlaut as one code point (NFC) or two (NFD), and a file may
//! start with a byte order mark. A stored hash cannot be normalised afterwards, so verification tries each encoding.

use std::collections::BTreeSet;

use argon2::password_hash::phc;
use argon2::{Argon2, PasswordHasher, PasswordVerifier};
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use unicode_normalization::UnicodeNormalization;

use super::hidden::Hidden;
use super::secret::Secret;
use crate::model::PasswordHash;

/// Fewest characters of a new password.
const MIN_CHARS: usize = 8;

/// Longest password, in bytes.
const MAX_BYTES: usize = 1_024;

/// A hash whose password nobody knows. Comparing with it takes as long as with any other.
const NOBODYS: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$9Ux0m5JPaIPPWpHgUyDGkg$uFb5pBbhV2dxcmZ6e6WHrpDWqWGqPc0P9Z0iFYnBBkI";

/// Precedes the Argon2 hash of a password's SHA-256, which is all that Redis knows of a password.
const OF_DIGEST: &str = "$sha256";

/// Precedes bare SHA-256 digests, which are never stored.
const IN_MEMORY: &str = "$memory$";

const BYTE_ORDER_MARK: char = '\u{feff}';

/// A typed password.
#[derive(Debug)]
pub(crate) struct Password(Hidden<String>);

/// Why a text is no password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PasswordError {
    /// Fewer than 8 characters.
    #[error("a password must have at least {MIN_CHARS} characters")]
    TooShort,
    /// More than 1,024 bytes.
    #[error("a password must have at most {MAX_BYTES} bytes")]
    TooLong,
}

impl Password {
    /// A password to be set.
    pub(crate) fn new(text: Hidden<String>) -> Result<Password, PasswordError> {
        if text.0.chars().count() < MIN_CHARS { Err(PasswordError::TooShort) } else { Password::shown(text) }
    }

    /// A password to compare with a hash. It may be too short to be set today.
    pub(crate) fn shown(text: Hidden<String>) -> Result<Password, PasswordError> {
        if text.0.len() > MAX_BYTES { Err(PasswordError::TooLong) } else { Ok(Password(text)) }
    }

    /// A password of any length.
    pub(crate) fn unchecked(text: Hidden<String>) -> Password {
        Password(text)
    }

    /// A fast hash, for a password that the process has in its configuration anyway.
    pub(crate) fn hash_in_memory(&self) -> PasswordHash {
        Password::any_of(&[self.digest()])
    }

    /// As [`Password::hash_in_memory`], for all passwords with these digests.
    pub(crate) fn any_of(digests: &[String]) -> PasswordHash {
        PasswordHash::in_memory(format!("{IN_MEMORY}{}", digests.join(" ")))
    }

    /// Undoes [`Password::any_of`]. `None` for a hash of another kind.
    pub(crate) fn digests_in(hash: &PasswordHash) -> Option<BTreeSet<String>> {
        Some(hash.as_str().strip_prefix(IN_MEMORY)?.split(' ').map(str::to_owned).collect())
    }

    /// As [`Password::hash`], if this is the hexadecimal SHA-256 of the password.
    pub(crate) fn hash_as_digest(&self) -> PasswordHash {
        PasswordHash::new(format!("{OF_DIGEST}{}", self.hash().as_str())).expect("a hash of Argon2 is short")
    }

    /// Whether [`Password::hash_as_digest`] has made `kept` of this text.
    pub(crate) fn is_digest_in(&self, kept: &PasswordHash) -> bool {
        kept.as_str().strip_prefix(OF_DIGEST).is_some_and(|hash| self.is(PasswordHash::new(hash).as_ref()))
    }

    /// The hexadecimal SHA-256.
    pub(crate) fn digest(&self) -> String {
        hex::encode(Sha256::digest(self.as_bytes()))
    }

    /// The bytes, to recognise it by a keyed hash.
    pub(crate) fn as_bytes(&self) -> &[u8] {
        self.0.0.as_bytes()
    }

    /// The hash to store. Slow: see the module.
    pub(crate) fn hash(&self) -> PasswordHash {
        let text: String = self.0.0.nfc().collect();
        let hash = Argon2::default().hash_password(text.as_bytes());
        let hash: phc::PasswordHash = hash.expect("the parameters are valid and the system has random bytes");
        PasswordHash::new(hash.to_string()).expect("a hash of Argon2 is short")
    }

    /// Whether the password matches `kept`. Takes as long without a hash, so that nobody learns who has an account.
    pub(crate) fn is(&self, kept: Option<&PasswordHash>) -> bool {
        let text = kept.map_or(NOBODYS, PasswordHash::as_str);
        if let Some(digests) = text.strip_prefix(IN_MEMORY) {
            let own = self.digest();
            return digests.split(' ').any(|digest| own.as_bytes().ct_eq(digest.as_bytes()).into());
        }
        if let Some(kept) = kept.filter(|_| text.starts_with(OF_DIGEST)) {
            return Password(self.digest().into()).is_digest_in(kept);
        }
        let Ok(hash) = phc::PasswordHash::new(text) else { return false };
        let matches = |text: &String| Argon2::default().verify_password(text.as_bytes(), &hash).is_ok();
        self.encodings().iter().any(matches) && kept.is_some()
    }

    /// A fast keyed hash that identifies the attempt to log in as `name` with this password against `stored`.
    pub(crate) fn fingerprint(&self, key: &Secret, name: &str, stored: Option<&PasswordHash>) -> [u8; 32] {
        let mut digest = Sha256::new_with_prefix(key.hash().0);
        for part in [name, stored.map_or("", PasswordHash::as_str), &self.0.0] {
            digest.update(part.len().to_be_bytes());
            digest.update(part);
        }
        digest.finalize().into()
    }

    /// The distinct encodings, the typed one first: two for ASCII, six at most.
    fn encodings(&self) -> Vec<String> {
        let typed = &self.0.0;
        let bare = typed.strip_prefix(BYTE_ORDER_MARK).unwrap_or(typed);
        let forms = [bare.to_owned(), bare.nfc().collect(), bare.nfd().collect()];
        let marked = forms.each_ref().map(|form| format!("{BYTE_ORDER_MARK}{form}"));
        let mut encodings = vec![typed.clone()];
        for encoding in forms.into_iter().chain(marked) {
            if !encodings.contains(&encoding) {
                encodings.push(encoding);
            }
        }
        encodings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn password(text: &str) -> Password {
        Password::new(text.into()).expect("a password")
    }

    /// Goal: a hash is Argon2id with at least the parameters that OWASP asks for, and a new salt each time.
    #[test]
    fn what_is_kept_knows_its_password_only() {
        let (one, other) = (password("correct horse").hash(), password("correct horse").hash());
        assert_ne!(one.as_str(), other.as_str());
        assert!(one.as_str().starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{}", one.as_str());
        assert!(password("correct horse").is(Some(&one)) && password("correct horse").is(Some(&other)));
        assert!(!password("correct hose").is(Some(&one)) && !password("correct horse").is(None));
        let odd = PasswordHash::new("no hash").expect("short");
        assert!(!password("correct horse").is(Some(&odd)));
    }

    /// Goal: a stored hash of text that was never normalised still matches that text.
    #[test]
    fn hashes_of_earlier_versions_match() {
        for typed in ["gr\u{fc}n Ko\u{308}ln", "gru\u{308}n Ko\u{308}ln"] {
            let old: phc::PasswordHash = Argon2::default().hash_password(typed.as_bytes()).expect("a hash");
            assert!(password(typed).is(PasswordHash::new(old.to_string()).as_ref()), "{typed}");
            assert!(password(typed).is(Some(&password(typed).hash())), "{typed}");
        }
    }

    /// Goal: an unknown user costs as much as a known one.
    #[test]
    fn nobodys_hash_can_be_compared_with() {
        let hash = phc::PasswordHash::new(NOBODYS).expect("a hash");
        let kept = password("correct horse").hash();
        let kept = phc::PasswordHash::new(kept.as_str()).expect("a hash");
        assert_eq!(hash.params, kept.params);
        assert_eq!(hash.hash.map(|hash| hash.len()), kept.hash.map(|hash| hash.len()));
    }

    #[test]
    fn lengths_are_bounded() {
        assert_eq!(Password::new("ä".repeat(7).into()).unwrap_err(), PasswordError::TooShort);
        assert!(Password::new("ä".repeat(8).into()).is_ok() && Password::shown("x".into()).is_ok());
        assert_eq!(Password::new("x".repeat(1_025).into()).unwrap_err(), PasswordError::TooLong);
    }
}
