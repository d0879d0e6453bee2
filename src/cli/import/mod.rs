//! `import`: copies a running Redis or Valkey server with ordinary commands, and compares the result.
//!
//! ```text
//! copy      SCAN the source -> read both sides -> write a temporary key in the target -> rename it
//! compare   SCAN the source -> read both sides;   SCAN the target for keys that the source lacks
//! ```
//!
//! Invariants:
//! * The source gets only commands that read. All writes are in `write` and `stream`, on the target's link.
//! * A key appears under its name with its whole value and its deadline, or not at all.
//! * An equal key is skipped, so a second run continues the first.
//!
//! The import is no snapshot and no replication: it lists the keys that change while it runs.

mod connect;
mod link;
mod passes;
mod report;
mod run;
mod store;
mod stream;
mod value;
mod write;

pub(super) use run::run;
