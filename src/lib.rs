//! Kvorum: a replicated in-memory key-value store whose keys, times to live, evictions and locks stay true through failover.
//!
//! Start with [`docs::architecture`]. It shows the floors of this crate, and the way of a write and of a read through them.
//! Each module then begins with its purpose, its invariants and a small picture.
//!
//! A module imports only from floors below it. `tests/architecture` holds the table.

pub mod app;
pub mod auth;
mod certificate;
pub mod cli;
pub mod clock;
pub mod config;
pub mod disk;
pub mod docs;
pub mod history;
pub mod http;
pub mod kubernetes;
pub mod model;
pub mod net;
pub mod raft;
pub mod resp;
pub mod service;
pub mod shutdown;
pub mod store;
pub mod telemetry;
mod text;
pub mod ui;
pub mod wal;
