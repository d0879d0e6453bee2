//! Secrets of browsers and programs: the number of a session or token, and 256 random bits.
//!
//! ```text
//! kvorum_<number>_<43 characters of base64url>
//! ```
//!
//! The number finds the stored hash, so nobody searches by secret. Cookies and tokens share this form. Scanners for
//! leaked secrets can look for its prefix.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;

use super::hidden::Hidden;
use crate::model::{CredentialId, SecretHash};

const PREFIX: &str = "kvorum_";

/// 256 random bits.
#[derive(Debug)]
pub(crate) struct Secret(Hidden<[u8; 32]>);

impl Secret {
    /// A secret from the system's random numbers.
    pub(crate) fn random() -> Secret {
        let mut bytes = [0; 32];
        getrandom::fill(&mut bytes).expect("the system has random bytes");
        Secret(Hidden(bytes))
    }

    /// The hash to store.
    pub(crate) fn hash(&self) -> SecretHash {
        SecretHash(Sha256::digest(self.0.0).into())
    }

    /// Whether the secret matches `kept`.
    pub(crate) fn is(&self, kept: &SecretHash) -> bool {
        self.hash().0.ct_eq(&kept.0).into()
    }

    /// The text that the holder sends, with the number of the credential.
    pub(crate) fn text(&self, credential: CredentialId) -> Hidden<String> {
        Hidden(format!("{PREFIX}{credential}_{}", URL_SAFE_NO_PAD.encode(self.0.0)))
    }
}

/// A secret that a client sends, not yet checked.
#[derive(Debug)]
pub(crate) struct Presented {
    /// The session or token that the client names.
    pub(crate) credential: CredentialId,
    /// Its secret.
    pub(crate) secret: Secret,
}

impl Presented {
    /// Whether a text is meant as one of Kvorum's secrets, well-formed or not.
    pub(crate) fn has_prefix(text: &str) -> bool {
        text.starts_with(PREFIX)
    }

    /// Parses a client's text; `None` if it has another form.
    pub(crate) fn parse(text: &str) -> Option<Presented> {
        let (number, secret) = text.strip_prefix(PREFIX)?.split_once('_')?;
        let is_plain = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit());
        let credential = CredentialId(number.parse().ok().filter(|_| is_plain)?);
        let bytes = URL_SAFE_NO_PAD.decode(secret).ok()?;
        Some(Presented { credential, secret: Secret(Hidden(bytes.try_into().ok()?)) })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn secrets_are_long_and_never_the_same() {
        let texts: BTreeSet<String> = (0..10_000).map(|_| Secret::random().text(CredentialId(7)).0).collect();
        assert_eq!(texts.len(), 10_000);
        assert!(texts.iter().all(|text| text.len() == "kvorum_7_".len() + 43));
    }

    /// Goal: a text matches its own hash, and no changed text does.
    #[test]
    fn what_is_shown_is_compared_as_a_whole() {
        let secret = Secret::random();
        let text = secret.text(CredentialId(u64::MAX)).0;
        let shown = Presented::parse(&text).expect("its own form");
        assert_eq!(shown.credential, CredentialId(u64::MAX));
        assert!(shown.secret.is(&secret.hash()) && !Secret::random().is(&secret.hash()));
        for at in 0..text.len() {
            let mut other = text.clone().into_bytes();
            other[at] = if other[at] == b'x' { b'y' } else { b'x' };
            let other = Presented::parse(str::from_utf8(&other).expect("ASCII"));
            assert!(other.is_none_or(|other| !other.secret.is(&secret.hash())), "{at}");
        }
    }

    #[test]
    fn other_forms_are_nothing() {
        let secret = "A".repeat(43);
        for text in
            ["", "kvorum_", "kvorum_1", "kvorum_1_", "kvorum__A", "kvorum_+1_A", "bearer", "kvorum_1_AAAA"]
        {
            assert!(Presented::parse(text).is_none(), "{text}");
        }
        assert!(Presented::parse(&format!("kvorum_99999999999999999999_{secret}")).is_none());
        assert!(Presented::parse(&format!("kvorum_1_{secret}A")).is_none());
        assert!(Presented::parse(&format!("kvorum_1_{secret}")).is_some());
    }
}
