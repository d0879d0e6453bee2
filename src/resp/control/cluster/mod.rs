//! The members of the cluster, as clients of Redis Cluster and Sentinel see them.

pub(super) mod glide;
pub(super) mod map;
pub(super) mod members;
pub(super) mod sentinel;
pub(super) mod topology;
