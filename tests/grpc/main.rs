//! gRPC without a client library: the generated sources, and requests that no library sends. `run` tests the interface
//! with grpcurl and grpcio.

#![cfg(test)]
#![allow(clippy::disallowed_methods, reason = "tests drive real processes, files and clocks")]

#[path = "../harness/mod.rs"]
mod harness;

mod generated;
mod limits;
mod wire;
