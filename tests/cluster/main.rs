//! Clusters of real nodes on loopback: formation, membership, failover, lasting faults, linearizability.

#![cfg(test)]
#![allow(clippy::disallowed_methods, reason = "tests drive real processes, files and clocks")]

#[path = "../harness/mod.rs"]
mod harness;

mod accounts_upgrade;
mod bucket;
mod calm;
mod client_ids;
mod clocks;
mod diagnostics;
mod engine;
mod failover;
mod followed;
mod formation;
mod founder;
mod full_disk;
mod identity;
mod installation;
mod kubernetes;
mod levels;
mod linearizability;
mod load;
mod membership;
mod missing_keys;
mod partitions;
mod pauses;
mod redis_clients;
mod redis_failover;
mod restore;
mod rewinds;
mod secrets;
mod settings;
mod shard_backups;
mod shard_clients;
mod shard_commands;
mod shards;
mod signals;
mod slow_disk;
mod slow_sync;
mod sole;
mod stop_guard;
mod tls;
mod upgrade;
mod watch;
