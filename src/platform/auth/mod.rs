//! Secrets: how they are made, hashed and compared.
//!
//! ```text
//! Password  typed by a person       Argon2id, slow on purpose     PasswordHash
//! Secret    256 random bits         SHA-256                       SecretHash
//! ```
//!
//! Only hashes go into the log, snapshots and backups. Nobody can log in with them.
//!
//! Invariants: `Debug` prints no secret ([`Hidden`]). The time of a comparison does not depend on where two secrets differ.
//!
//! This module deliberately knows neither users nor permissions (`store::accounts` does), and starts no threads.
//! Hashing a password takes some 20 ms and 19 MiB, so callers must bound how many they hash at a time.

mod hidden;
mod password;
mod secret;

pub(crate) use hidden::Hidden;
pub(crate) use password::Password;
pub(crate) use secret::{Presented, Secret};
