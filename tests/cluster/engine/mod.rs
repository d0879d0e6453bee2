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
//! | `functions` | libraries through failover and restart, and who may change them |
//! | `pubsub` | subscribers and tracking clients |
//! | `order` | commands whose clients do not wait for a reply, and WAITAOF |
//! | `stops` | the clients of a node that stops |
//! | `topology` | the masters and replicas that each client library gets |
//! | `streams` | clients that wait for the entries of a stream |
//! | `fields` | the TTLs of hash fields |
//! | `durability` | collections and databases in logs, snapshots and backups |
//! | `staging` | results that take several log entries |
//! | `long_values` | values that travel in parts |
//! | `access` | grants |

mod access;
pub(crate) mod blocking;
mod durability;
mod failures;
mod fields;
mod forwarding;
mod functions;
mod long_values;
mod order;
mod pubsub;
pub(crate) mod redelivery;
mod scripts;
mod staging;
mod stops;
mod streams;
mod topology;
mod trio;
