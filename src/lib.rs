//! Kvorum: a replicated, Redis-compatible in-memory key-value store. Keys, TTLs and evictions are replicated with Raft,
//! so they survive a failover.
//!
//! The manual is in `docs`. To read the code, start with `src/README.md`, which lists the folders, and `docs/architecture.md`,
//! which follows a request through them. Each module begins with its purpose and invariants.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

pub mod api;
pub mod cli;
pub mod engine;
pub mod model;
pub mod platform;
pub mod raft;
pub mod server;
pub mod service;
pub mod storage;
mod tools;

#[cfg(replay)]
pub use platform::system::replay;
