//! The real program as its clients and operators use it, by interface.

#![cfg(test)]
#![allow(clippy::disallowed_methods, reason = "tests drive real processes, files and clocks")]

#[path = "../harness/mod.rs"]
mod harness;

mod accounts;
mod cli;
mod config;
mod disk;
mod http;
mod memory;
mod redis_server;
mod resp;
mod telemetry;
mod watch;
