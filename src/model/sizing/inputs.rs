//! The facts from which all sizes follow.

pub(super) const MIB: u64 = 1 << 20;

/// The place and the configuration of a node. The default has no limits.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sizing {
    /// The memory limit of the control group.
    pub(crate) container_bytes: Option<u64>,
    /// Set if that limit only throttles: the one that kills, or `u64::MAX`.
    pub(crate) hard_bytes: Option<u64>,
    /// The size of the file system of the data directory.
    pub(crate) disk_bytes: Option<u64>,
    /// The free space of that file system, plus the size of the log; 0 if unknown.
    pub(crate) log_space_bytes: u64,
    pub(crate) is_on_tmpfs: bool,
    /// The number of copies of the data in the files of Redis.
    pub(crate) redis_copies: u64,
    pub(crate) has_peers: bool,
    /// Whether a login may have to hash a password.
    pub(crate) has_password_hashes: bool,
    pub(crate) has_undo_window: bool,
    pub(crate) configured: Configured,
}

/// The sizes that the user has set.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Configured {
    pub(crate) segment_bytes: Option<u64>,
    pub(crate) cache_bytes: Option<u64>,
    pub(crate) keep_bytes: Option<u64>,
    pub(crate) every_bytes: Option<u64>,
    pub(crate) every_entries: Option<u64>,
    pub(crate) side_buffer_bytes: Option<u64>,
    pub(crate) feed_bytes: Option<u64>,
}

/// The state of a running node. The default is an empty store without a limit.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Load {
    /// The recent peak of the accounted bytes, so that a queue that fills and drains keeps its sizes.
    pub(crate) data_bytes: u64,
    /// The limit of the store; 0 if it has none.
    pub(crate) max_bytes: u64,
    pub(crate) log_bytes: u64,
    pub(crate) log_bytes_per_s: u64,
    /// Whether the state before a flush can still be rebuilt.
    pub(crate) has_flush: bool,
    pub(crate) is_short_of_memory: bool,
}

impl Sizing {
    /// Takes a new size of the disk, where 0 is unknown.
    pub(crate) fn on_disk(self, size_bytes: u64) -> Sizing {
        Sizing { disk_bytes: Some(size_bytes).filter(|bytes| *bytes > 0), ..self }
    }

    /// The sizing for the limit that kills, if that is a higher one.
    pub(crate) fn hard(&self) -> Option<Sizing> {
        let container_bytes = Some(self.hard_bytes?).filter(|bytes| *bytes < u64::MAX);
        Some(Sizing { container_bytes, hard_bytes: None, ..*self })
    }

    pub(super) fn container(&self) -> u64 {
        self.container_bytes.unwrap_or(u64::MAX)
    }
}
