//! Linearizability: a checker of recorded histories, its own tests, and real clusters that it judges.
//!
//! | module | holds |
//! |---|---|
//! | `history` | the clients' operations on keys, and the answers |
//! | `model` | the state of a key in a sequence of operations |
//! | `checker` | the search for an order that explains one key's history |
//! | `revisions` | the order of versions across keys |
//! | `report` | the verdict on a history, and the report on a bad one |
//! | `written` | histories by hand, good and bad |
//! | `register` | the plain rules of one key, separate from `model` |
//! | `simulated`, `planted` | histories of an invented store that keeps to the rules, or breaks one |
//! | `exhaustive` | the checker against a search without any cleverness |
//! | `client`, `nemesis`, `live` | three real nodes under a dozen clients, killed and stopped meanwhile |
//! | `redis`, `transactions` | the same for Redis clients, and their transactions |
//! | `collections` | the same for hashes and lists |
//! | `failovers` | the same for patient clients, which must get no error |
//! | `shards` | the same while hash slots move between shards |
//! | `accounts` | the same for clients that have to log in |
//! | `hops` | clients that read at one node after the other, under large batches |
//! | `shown` | the same for the data that a node shows beside values |
//!
//! `LINEARIZABILITY_SECONDS=300 .ci/run linearize` looks longer at the real nodes,
//! under more kinds of faults (`LINEARIZABILITY_SEED` for others); `LINEARIZABILITY_DUMP=/tmp` writes every history there.

mod accounts;
mod checker;
mod client;
mod collections;
mod exhaustive;
mod failovers;
mod history;
mod hops;
pub(crate) mod live;
mod model;
mod nemesis;
mod planted;
mod redis;
mod register;
mod report;
mod revisions;
mod shards;
mod shown;
mod simulated;
mod transactions;
mod written;
