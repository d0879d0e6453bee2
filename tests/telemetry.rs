//! The telemetry that nodes give other programs: metrics are correct, and a page names each of them.

#![allow(clippy::disallowed_methods, reason = "tests drive real processes and clocks")]

/// Nodes, as the tests of clusters start them.
#[allow(dead_code, reason = "these tests use a part of it")]
mod cluster_suite {
    pub(crate) mod harness;
}

mod node;
mod telemetry_suite;
