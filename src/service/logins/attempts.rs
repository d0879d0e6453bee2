//! Recognises equal login attempts: the same name and password against the same stored hash.
//!
//! A connection pool sends one password many times at once, and a client with an old password retries it. Equal
//! attempts take turns, and later ones reuse the result of the first. A rejection is remembered for ten minutes, an
//! acceptance only while equal attempts are in flight. A changed password has another hash, so no result outlives it.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

use super::recent::Recent;
use crate::auth::{Password, Secret};
use crate::model::PasswordHash;

type Fingerprint = [u8; 32];

/// The attempts in flight, and those that were rejected recently.
pub(super) struct Attempts {
    key: Secret,
    /// Each live entry has a password in the hashing queue, so the limit of that queue bounds this map.
    in_flight: Mutex<HashMap<Fingerprint, Weak<AsyncMutex<bool>>>>,
    rejected: Recent<Fingerprint>,
}

/// An attempt whose turn it is. Equal ones wait until it is dropped.
pub(super) struct Attempt {
    fingerprint: Fingerprint,
    is_accepted: OwnedMutexGuard<bool>,
}

impl Default for Attempts {
    fn default() -> Attempts {
        Attempts { key: Secret::random(), in_flight: Mutex::default(), rejected: Recent::default() }
    }
}

impl Attempts {
    /// Waits for earlier equal attempts.
    pub(super) async fn begin(
        &self,
        name: &str,
        password: &Password,
        stored: Option<&PasswordHash>,
    ) -> Attempt {
        let fingerprint = password.fingerprint(&self.key, name, stored);
        Attempt { fingerprint, is_accepted: self.lock_of(fingerprint).lock_owned().await }
    }

    /// Whether the password is right, if an equal attempt has found that out.
    pub(super) fn result(&self, attempt: &Attempt) -> Option<bool> {
        let is_accepted = *attempt.is_accepted;
        (is_accepted || self.rejected.contains(&attempt.fingerprint)).then_some(is_accepted)
    }

    /// Records the result for equal attempts.
    pub(super) fn finish(&self, mut attempt: Attempt, is_right: bool) {
        *attempt.is_accepted = is_right;
        if !is_right {
            self.rejected.insert(attempt.fingerprint);
        }
    }

    fn lock_of(&self, fingerprint: Fingerprint) -> Arc<AsyncMutex<bool>> {
        let mut in_flight = self.in_flight.lock();
        in_flight.retain(|_, lock| lock.strong_count() > 0);
        let lock = in_flight.get(&fingerprint).and_then(Weak::upgrade).unwrap_or_default();
        in_flight.insert(fingerprint, Arc::downgrade(&lock));
        lock
    }
}
