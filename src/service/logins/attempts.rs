//! Recognises equal login attempts: the same name and password against the same stored hash.
//!
//! A connection pool sends one password many times at once, and a client with an old password retries it. Equal
//! attempts take turns, and later ones reuse the result of the first for ten minutes. So a program that connects for each
//! request pays for the slow hash once. A changed password has another hash, so no result outlives it.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

use super::recent::Recent;
use crate::model::PasswordHash;
use crate::platform::auth::{Password, Secret};

type Fingerprint = [u8; 32];

/// The attempts in flight, and the recent results.
pub(super) struct Attempts {
    key: Secret,
    /// Each live entry has a password in the hashing queue, so the limit of that queue bounds this map.
    in_flight: Mutex<HashMap<Fingerprint, Weak<AsyncMutex<()>>>>,
    accepted: Recent<Fingerprint>,
    rejected: Recent<Fingerprint>,
    /// The stored hashes that have an entry in `accepted`.
    matched: Recent<String>,
}

/// An attempt whose turn it is. Equal ones wait until it is dropped.
pub(super) struct Attempt {
    fingerprint: Fingerprint,
    stored: String,
    /// Whether the right password would be accepted without hashing. Then any delay reveals a wrong guess.
    pub(super) has_shortcut: bool,
    _turn: OwnedMutexGuard<()>,
}

impl Default for Attempts {
    fn default() -> Attempts {
        Attempts {
            key: Secret::random(),
            in_flight: Mutex::default(),
            accepted: Recent::default(),
            rejected: Recent::default(),
            matched: Recent::default(),
        }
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
        let turn = self.lock_of(fingerprint).lock_owned().await;
        let stored = stored.map_or("", PasswordHash::as_str).to_owned();
        Attempt { fingerprint, has_shortcut: self.matched.contains(&stored), stored, _turn: turn }
    }

    /// Whether the password is right, if an equal attempt has found that out.
    pub(super) fn result(&self, attempt: &Attempt) -> Option<bool> {
        let is_accepted = attempt.has_shortcut && self.accepted.contains(&attempt.fingerprint);
        (is_accepted || self.rejected.contains(&attempt.fingerprint)).then_some(is_accepted)
    }

    /// Records the result for equal attempts.
    pub(super) fn finish(&self, attempt: Attempt, is_right: bool) {
        if is_right {
            // In this order, the shortcut expires before the password that it stands for.
            self.matched.insert(attempt.stored);
            self.accepted.insert(attempt.fingerprint);
        } else {
            self.rejected.insert(attempt.fingerprint);
        }
    }

    fn lock_of(&self, fingerprint: Fingerprint) -> Arc<AsyncMutex<()>> {
        let mut in_flight = self.in_flight.lock();
        in_flight.retain(|_, lock| lock.strong_count() > 0);
        let lock = in_flight.get(&fingerprint).and_then(Weak::upgrade).unwrap_or_default();
        in_flight.insert(fingerprint, Arc::downgrade(&lock));
        lock
    }
}
