//! Scheduled backups. The leader of shard 0 uploads them, and its other members only read the state of the prefix.
//!
//! The time of the last backup is in the prefix, so the schedule survives restarts and elections.
//!
//! Invariants:
//!
//! * Only the owner of a prefix adds or deletes backups.
//! * A backup is deleted only after a newer one of its line has been read back and verified.

mod check;
mod claim;
mod failure;
mod prefix;
mod run;
mod save;
