//! The members of the cluster, as clients of Redis Cluster and Sentinel see them.

mod audience;
pub(super) mod glide;
pub(super) mod map;
pub(super) mod members;
pub(super) mod sentinel;
pub(super) mod topology;
pub(super) mod wait;
