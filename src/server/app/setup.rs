//! [`Setup`]: the whole configuration of a start.

use std::sync::{Arc, OnceLock};

use crate::model::sizing::Sizing;
use crate::platform::disk::Real;
use crate::server::config::{
    Config, Listeners, Loaded, RedisServer, StoreValues, available_cores, fit_listeners, raise_open_files,
};
use crate::storage::directory::Notes;
use crate::storage::snapshot::AdminPassword;

#[derive(Clone)]
pub(super) struct Setup {
    pub(super) config: Config,
    pub(super) sizing: Sizing,
    /// For a new cluster that begins with a backup.
    pub(super) restored_admin: Option<AdminPassword>,
    /// Receives the reason why the start waits for an operator.
    pub(super) obstacle: Arc<OnceLock<&'static str>>,
    pub(super) store: StoreValues,
    /// Present if the node runs as `redis-server`.
    pub(super) redis: Option<RedisServer>,
    /// The limit of the store in the last run, if it has ever differed from the configured one.
    pub(super) noted_max_bytes: Option<u64>,
}

impl Setup {
    pub(super) fn new(loaded: &Loaded, redis: Option<RedisServer>) -> Setup {
        let copies = |RedisServer { values, .. }: &RedisServer| {
            u64::from(!values.save_points().is_empty()) + u64::from(values.is_append_only())
        };
        let sizing = Sizing { redis_copies: redis.as_ref().map_or(0, copies), ..loaded.sizing() };
        let listeners = Listeners {
            has_http: redis.as_ref().is_none_or(|redis| redis.has_http),
            has_resp: loaded.config.resp.listen.is_some() || loaded.config.resp.unix_socket.is_some(),
        };
        let mut config = fit_listeners(loaded.config.clone(), raise_open_files(), listeners);
        config.wal = loaded.sized_wal();
        let noted_max_bytes = Notes::new(Arc::new(Real), &config.data_dir).max_bytes();
        Setup {
            config,
            sizing,
            restored_admin: None,
            obstacle: Arc::default(),
            store: StoreValues::of(loaded),
            redis,
            noted_max_bytes,
        }
    }

    /// The cores for which the node starts threads. In place of one Redis it has one thread, as Redis does: a write then
    /// wakes no other.
    pub(super) fn cores(&self) -> usize {
        if self.is_single_redis() && self.config.threads.front.is_none_or(|threads| threads.get() == 1) {
            return 1;
        }
        // A single `redis-server` follows its flags.
        let noted_bytes = self.noted_max_bytes.filter(|_| !self.is_single_redis());
        self.sizing.cores(available_cores(), noted_bytes.unwrap_or(self.config.seed.max_bytes))
    }

    /// Whether the node stands in for one Redis process.
    pub(super) fn is_single_redis(&self) -> bool {
        self.redis.is_some() && self.config.peer.listen.is_none()
    }
}
