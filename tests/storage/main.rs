//! Store, log, snapshots and backups in process, with a faulty disk and a manual clock.

#![cfg(test)]
#![allow(clippy::disallowed_methods, reason = "tests read golden files and real clocks")]

#[path = "../harness/mod.rs"]
mod harness;

mod backup;
mod entries;
mod raft;
mod released;
mod snapshot;
mod store;
mod wal;
