//! The rules of ACL SETUSER that concern the password.

use crate::model::PasswordHash;
use crate::platform::auth::Password;
use crate::service::error::Error;
use crate::service::logins::Logins;

pub(super) const NO_SUCH_PASSWORD: &str =
    "The password you are trying to remove from the user does not exist";

const NO_DIGEST: &str =
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";

/// The password rules of one command.
#[derive(Default)]
pub(super) struct PasswordRules<'a> {
    pub(super) is_reset: bool,
    pub(super) is_nopass: bool,
    pub(super) added: Option<Given<'a>>,
    /// It has to match the stored password.
    pub(super) removed: Option<Given<'a>>,
}

/// A password, or its SHA-256.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Given<'a> {
    pub(super) text: &'a str,
    pub(super) is_digest: bool,
}

impl<'a> PasswordRules<'a> {
    /// Applies a rule if it is about passwords alone, and returns whether it is.
    pub(super) fn apply(&mut self, rule: &'a [u8]) -> Result<bool, &'static str> {
        match rule {
            [b'>' | b'#', ..] => {
                let password = Given::parse(rule)?;
                self.is_nopass = false;
                if self.added.replace(password).is_some_and(|other| other != password) {
                    return Err("A user has one password: create tokens for further clients");
                }
            }
            [b'<' | b'!', ..] => {
                let password = Given::parse(rule)?;
                if self.added == Some(password) {
                    return Err("The same password is added and removed");
                }
                if self.is_reset || self.removed.replace(password).is_some() {
                    return Err(NO_SUCH_PASSWORD);
                }
            }
            _ => {
                let is = |name: &str| rule.eq_ignore_ascii_case(name.as_bytes());
                if is("reset") || is("resetpass") || is("nopass") {
                    (self.is_reset, self.is_nopass, self.added) = (true, is("nopass"), None);
                }
                return Ok(is("resetpass") || is("nopass"));
            }
        }
        Ok(true)
    }

    /// Whether a user who needs no password still needs none.
    pub(super) fn is_open(&self) -> bool {
        self.added.is_none() && self.removed.is_none() && (self.is_nopass || !self.is_reset)
    }
}

impl<'a> Given<'a> {
    pub(super) fn parse(rule: &'a [u8]) -> Result<Given<'a>, &'static str> {
        let text = str::from_utf8(&rule[1..]).map_err(|_| "A password must be UTF-8")?;
        let is_digest = matches!(rule[0], b'#' | b'!');
        let is_hex = text.len() == 64 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        if is_digest && !is_hex { Err(NO_DIGEST) } else { Ok(Given { text, is_digest }) }
    }

    pub(super) async fn hash(self, logins: &Logins) -> Result<PasswordHash, Error> {
        let password = Password::unchecked(self.text.into());
        let hash = move || if self.is_digest { password.hash_as_digest() } else { password.hash() };
        logins.passwords.work(hash).await.inspect(|hash| self.note_digest(hash, logins))
    }

    /// Compares without throttling. Not for logins.
    pub(super) async fn matches(self, stored: Option<&PasswordHash>, logins: &Logins) -> Result<bool, Error> {
        let Some(stored) = stored else { return Ok(false) };
        let kept = stored.clone();
        let password = Password::unchecked(self.text.into());
        let compare =
            move || if self.is_digest { password.is_digest_in(&kept) } else { password.is(Some(&kept)) };
        let is_same = logins.passwords.work(compare).await?;
        if is_same {
            self.note_digest(stored, logins);
        }
        Ok(is_same)
    }

    /// The hexadecimal SHA-256 of the password.
    fn digest(self) -> String {
        if self.is_digest { self.text.to_owned() } else { Password::unchecked(self.text.into()).digest() }
    }

    fn note_digest(self, hash: &PasswordHash, logins: &Logins) {
        if let Some(memory) = logins.acl_memory.get() {
            memory.note_digest(hash, self.digest());
        }
    }
}
