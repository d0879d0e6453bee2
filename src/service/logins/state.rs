//! A node's own state about logins.

use std::collections::HashSet;
use std::hash::{BuildHasher, Hash, RandomState};
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use super::acl_memory::AclMemory;
use super::attempts::Attempts;
use super::passwords::Passwords;
use super::recent::Recent;
use super::throttle::{Throttle, network};
use crate::model::{CredentialId, PasswordHash};
use crate::platform::auth::Password;
use crate::service::Error;

/// The result of a password check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Right,
    /// A new guess, which the throttle has counted.
    Wrong,
    /// A guess that was counted before.
    Repeated,
}

/// Login state that only this node has.
#[derive(Default)]
pub(crate) struct Logins {
    pub(crate) passwords: Passwords,
    pub(crate) throttle: Throttle,
    attempts: Attempts,
    /// Hashes of the events that the audit trail got recently.
    audited: Recent<u64>,
    hasher: RandomState,
    /// Sessions and tokens whose use is being noted.
    renewing: Mutex<HashSet<CredentialId>>,
    /// Logins that succeeded, failed, or were refused unchecked.
    pub(crate) succeeded: AtomicU64,
    pub(crate) failed: AtomicU64,
    pub(crate) throttled: AtomicU64,
    /// The first admin is still to be made.
    pub(crate) awaits_admin: AtomicBool,
    /// The same for the user of `requirepass`.
    pub(crate) awaits_default_user: AtomicBool,
    /// Present if there is an `aclfile`.
    pub(crate) acl_memory: OnceLock<AclMemory>,
    /// ACL SAVE and ACL LOAD take turns.
    pub(crate) acl_file_lock: Arc<tokio::sync::Mutex<()>>,
}

impl Logins {
    /// Checks a password against `stored`. Equal attempts cost one hash and count as one guess.
    pub(crate) async fn verify(
        self: &Arc<Logins>,
        name: String,
        address: Option<IpAddr>,
        password: Password,
        stored: Option<PasswordHash>,
    ) -> Result<Verdict, Error> {
        let attempt = self.attempts.begin(&name, &password, stored.as_ref()).await;
        if let Some(is_right) = self.attempts.result(&attempt) {
            return self.record(&name, address, if is_right { Verdict::Right } else { Verdict::Repeated });
        }
        // A client that sees no quick success knows that it guessed wrong. So count before it can leave the queue.
        let is_counted = attempt.has_shortcut;
        if is_counted {
            self.record(&name, address, Verdict::Wrong)?;
        }
        let logins = Arc::clone(self);
        // The hashing thread records the result, so a guess counts even if its client disconnects.
        let check = move || {
            if !is_counted {
                logins.check_throttle(&name, address)?;
            }
            let is_right = password.is(stored.as_ref());
            let verdict = if is_right { Verdict::Right } else { Verdict::Wrong };
            if !is_counted {
                // A throttled guess is not remembered: it was not counted, and repeating it would be free.
                logins.record(&name, address, verdict)?;
            } else if is_right {
                // It is another encoding of the accepted password.
                logins.throttle.succeeded(&name, address);
            }
            logins.attempts.finish(attempt, is_right);
            Ok(verdict)
        };
        self.passwords.work(check).await?
    }

    /// Rejects an attempt that has to wait.
    pub(crate) fn check_throttle(&self, name: &str, address: Option<IpAddr>) -> Result<(), Error> {
        let Some(retry_after_s) = self.throttle.wait_s(name, address) else { return Ok(()) };
        Logins::count(&self.throttled);
        Err(Error::RateLimited { retry_after_s })
    }

    fn record(&self, name: &str, address: Option<IpAddr>, verdict: Verdict) -> Result<Verdict, Error> {
        // Others may have failed during this check. Many guesses at once must not get further than one by one.
        self.check_throttle(name, address)?;
        match verdict {
            Verdict::Right => self.throttle.succeeded(name, address),
            Verdict::Wrong => self.throttle.failed(name, address),
            Verdict::Repeated => {}
        }
        if verdict != Verdict::Right {
            Logins::count(&self.failed);
        }
        Ok(verdict)
    }

    /// Remembers an event. Returns whether it is the first of its kind from `address` in ten minutes.
    pub(crate) fn is_first(&self, event: impl Hash, address: Option<IpAddr>) -> bool {
        self.audited.insert(self.hasher.hash_one((event, address.map(network))))
    }

    /// Begins to note the use of a credential. `None` if somebody does so already.
    pub(crate) fn begin_renewal(&self, credential: CredentialId) -> Option<Renewal<'_>> {
        let is_first = self.renewing.lock().insert(credential);
        is_first.then(|| Renewal { logins: self, credential })
    }

    /// Counts an event.
    pub(crate) fn count(counter: &AtomicU64) {
        counter.fetch_add(1, Ordering::Relaxed);
    }
}

/// While this lives, nobody else notes the use of the credential.
pub(crate) struct Renewal<'a> {
    logins: &'a Logins,
    credential: CredentialId,
}

impl Drop for Renewal<'_> {
    fn drop(&mut self) {
        self.logins.renewing.lock().remove(&self.credential);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn password(text: &str) -> Password {
        Password::shown(text.into()).expect("short")
    }

    /// Logins that have accepted `right one` for `ada`, and a blocked hashing queue until the sender is dropped.
    async fn accepted() -> (Arc<Logins>, PasswordHash, std::sync::mpsc::Sender<()>) {
        let logins = Arc::new(Logins::default());
        let stored = password("right one").hash();
        let verdict =
            logins.verify("ada".to_owned(), None, password("right one"), Some(stored.clone())).await;
        assert_eq!(verdict, Ok(Verdict::Right));
        let (release, released) = std::sync::mpsc::channel();
        let released = Arc::new(Mutex::new(released));
        let block = || {
            let released = Arc::clone(&released);
            logins.passwords.work(move || released.lock().recv()).now_or_never()
        };
        (0..16).for_each(|_| assert!(block().is_none()));
        (logins, stored, release)
    }

    /// Goal: the accepted password needs no hashing, but only against the same stored hash.
    #[tokio::test]
    async fn a_repeated_login_is_not_hashed() {
        let (logins, stored, _release) = accepted().await;
        let verify = |stored| {
            logins.verify("ada".to_owned(), None, password("right one"), Some(stored)).now_or_never()
        };
        assert_eq!(verify(stored), Some(Ok(Verdict::Right)));
        assert_eq!(verify(password("the next one").hash()), None);
    }

    /// Goal: a client that waits only for the quick success gets no more guesses than any other.
    #[tokio::test]
    async fn abandoned_guesses_are_throttled() {
        let (logins, stored, _release) = accepted().await;
        let address = Some(IpAddr::from([192, 0, 2, 1]));
        let guess = |text: &str| {
            logins.verify("ada".to_owned(), address, password(text), Some(stored.clone())).now_or_never()
        };
        (0..10).for_each(|n| assert_eq!(guess(&format!("guess {n}")), None));
        for text in ["another guess", "right one"] {
            assert!(matches!(guess(text), Some(Err(Error::RateLimited { .. }))), "{text}");
        }
    }

    #[test]
    fn a_refused_renewal_does_not_end_the_running_one() {
        let logins = Logins::default();
        let begin = || logins.begin_renewal(CredentialId(1));
        let running = begin();
        assert!(running.is_some() && begin().is_none() && begin().is_none());
        drop(running);
        assert!(begin().is_some());
    }
}
