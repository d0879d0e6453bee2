//! The harness of all tests that start the real program: processes, clusters, clients and faults.

#![allow(unreachable_pub, reason = "the harness is a module of two test binaries")]
#![allow(dead_code, unused_imports, reason = "each test binary uses a part of the harness")]

pub mod authority;
pub mod cluster;
pub mod dashboard;
mod date;
pub mod events;
pub mod fixture;
pub mod http;
pub mod layout;
pub mod link;
pub mod long;
pub mod network;
mod node;
mod page;
pub mod ports;
pub mod queue;
pub mod redis;
pub mod replies;
pub mod reply;
pub mod require;
pub mod rewind;
pub mod series;
pub mod shards;
pub mod shim;
pub mod stop;
pub mod tmpfs;

pub use date::rfc3339;
pub use node::{Ended, Node, PATIENCE, PROGRAM, clean, eventually, program, serve, wait, wait_for_value};
pub use page::page;
