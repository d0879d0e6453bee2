//! [`Setup`]: the whole configuration of a start.

use crate::config::{Config, Extras, RedisServer};

#[derive(Clone)]
pub(super) struct Setup {
    pub(super) config: Config,
    pub(super) extras: Extras,
    /// Present if the node runs as `redis-server`.
    pub(super) redis: Option<RedisServer>,
}

impl Setup {
    /// Whether the node stands in for one Redis process.
    pub(super) fn is_single_redis(&self) -> bool {
        self.redis.is_some() && self.config.peer.listen.is_none()
    }
}
