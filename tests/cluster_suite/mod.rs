//! The guarantees of a cluster of real nodes, by subject.

mod authority;
mod failover;
mod formation;
mod full_disk;
mod harness;
mod identity;
mod installation;
mod kubernetes;
mod levels;
mod load;
mod membership;
mod network;
mod partitions;
mod restore;
mod settings;
mod shim;
mod slow_disk;
mod tls;
