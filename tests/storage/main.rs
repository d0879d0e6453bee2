//! Store, log, snapshots and backups in process, with a faulty disk and a manual clock.

#![cfg(test)]
#![allow(clippy::disallowed_methods, reason = "tests read golden files and real clocks")]

#[allow(dead_code, reason = "each test binary uses a part of the harness")]
#[path = "../harness/fixture.rs"]
mod fixture;

mod backup;
mod entries;
mod raft;
mod released;
mod snapshot;
mod store;
mod wal;
