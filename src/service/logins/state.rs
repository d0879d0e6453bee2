//! A node's own state about logins.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;

use super::passwords::Passwords;
use super::throttle::Throttle;
use crate::model::CredentialId;

/// Login state that only this node has.
#[derive(Debug, Default)]
pub(in crate::service) struct Logins {
    pub(in crate::service) passwords: Passwords,
    pub(in crate::service) throttle: Throttle,
    /// Sessions and tokens whose use is being noted.
    renewing: Mutex<HashSet<CredentialId>>,
    /// Logins that succeeded, failed, or were refused unchecked.
    pub(in crate::service) succeeded: AtomicU64,
    pub(in crate::service) failed: AtomicU64,
    pub(in crate::service) throttled: AtomicU64,
    /// The first admin is still to be made.
    pub(in crate::service) awaits_admin: AtomicBool,
}

impl Logins {
    /// Begins to note the use of a credential. `None` if somebody does so already.
    pub(in crate::service) fn begin_renewal(&self, credential: CredentialId) -> Option<Renewal<'_>> {
        let is_first = self.renewing.lock().insert(credential);
        is_first.then(|| Renewal { logins: self, credential })
    }

    /// Counts an event.
    pub(in crate::service) fn count(counter: &AtomicU64) {
        counter.fetch_add(1, Ordering::Relaxed);
    }
}

/// While this lives, nobody else notes the use of the credential.
pub(in crate::service) struct Renewal<'a> {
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
    use super::*;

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
