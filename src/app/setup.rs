//! [`Setup`]: the whole configuration of a start.

use crate::config::{Config, Extras, Loaded, RedisServer, available_cores, fit_open_files, raise_open_files};
use crate::sizing::{Load, Sizing};

#[derive(Clone)]
pub(super) struct Setup {
    pub(super) config: Config,
    pub(super) extras: Extras,
    /// Present if the node runs as `redis-server`.
    pub(super) redis: Option<RedisServer>,
}

impl Setup {
    pub(super) fn new(loaded: &Loaded, redis: Option<RedisServer>) -> Setup {
        let copies = |RedisServer { values, .. }: &RedisServer| {
            u64::from(!values.save_points().is_empty()) + u64::from(values.is_append_only())
        };
        let sizing = Sizing { redis_copies: redis.as_ref().map_or(0, copies), ..loaded.sizing() };
        let mut config = fit_open_files(loaded.config.clone(), raise_open_files());
        // The log opens before the node knows its data.
        config.wal.segment_bytes = sizing.disk_sizes(&Load::default()).segment_bytes;
        let mut extras = loaded.extras();
        extras.raft.sizing = sizing;
        Setup { config, extras, redis }
    }

    pub(super) fn sizing(&self) -> Sizing {
        self.extras.raft.sizing
    }

    /// The cores for which the node starts threads. In place of one Redis it has one thread, as Redis does: a write then
    /// wakes no other.
    pub(super) fn cores(&self) -> usize {
        if self.is_single_redis() && self.config.threads.front.is_none_or(|threads| threads.get() == 1) {
            return 1;
        }
        self.sizing().cores(available_cores(), self.config.seed.max_bytes)
    }

    /// Whether the node stands in for one Redis process.
    pub(super) fn is_single_redis(&self) -> bool {
        self.redis.is_some() && self.config.peer.listen.is_none()
    }
}
