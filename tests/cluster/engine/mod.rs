//! The promises of the command engine, on clusters of three.
//!
//! | module | holds |
//! |---|---|
//! | `trio` | the cluster of these tests |
//! | `forwarding` | order, size and cost of commands that a follower sends to the leader |
//! | `failures` | replies of a leader that is cut off or killed |
//! | `blocking` | clients that wait for elements |
//! | `redelivery` | blocking pops whose reply is lost |
//! | `scripts` | stored scripts, and scripts that pass a limit |
//! | `pubsub` | subscribers and tracking clients |
//! | `streams` | clients that wait for the entries of a stream |
//! | `durability` | collections and databases in logs, snapshots and backups |
//! | `staging` | results that take several log entries |
//! | `access` | grants and feature levels |

mod access;
pub(crate) mod blocking;
mod durability;
mod failures;
mod forwarding;
mod pubsub;
pub(crate) mod redelivery;
mod scripts;
mod staging;
mod streams;
mod trio;
