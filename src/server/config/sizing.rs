//! Gathers the inputs of the [`Sizing`] from the settings and the machine, and shows its results as settings.

use std::path::Path;

use super::load::Loaded;
use super::memory::Container;
use super::origin::Origin;
use super::settings::Config;
use crate::model::sizing::{Configured, Load, Sizing};
use crate::platform::disk::{Disk, Real, Space, is_tmpfs};
use crate::storage::wal;

impl Loaded {
    /// The sizing of a node with this configuration on this machine.
    pub(crate) fn sizing(&self) -> Sizing {
        let Config {
            wal, snapshot, service, peer, data_dir, wal_keep_bytes, undo_window, memory_bytes, ..
        } = &self.config;
        let configured = Configured {
            segment_bytes: self.if_set("wal.segment_bytes", wal.segment_bytes),
            cache_bytes: self.if_set("wal.cache_bytes", wal.cache_bytes as u64),
            keep_bytes: self.if_set("wal.keep_bytes", *wal_keep_bytes),
            every_bytes: self.if_set("snapshot.every_bytes", snapshot.every_bytes),
            every_entries: self.if_set("snapshot.every_entries", snapshot.every_entries),
            side_buffer_bytes: self.if_set("snapshot.side_buffer_bytes", snapshot.side_buffer_bytes),
            feed_bytes: self.if_set("watch.buffer_bytes", service.watch.buffer_bytes),
        };
        let sizing = Sizing {
            has_peers: peer.listen.is_some(),
            has_undo_window: !undo_window.span.is_zero(),
            configured,
            ..Sizing::default()
        };
        place_sizing(Container::apply(Container::read(&Real, *memory_bytes).as_ref(), sizing), data_dir)
    }

    /// The settings with which a log opens, at a start or in an offline command. Neither knows the data by then.
    pub(crate) fn sized_wal(&self) -> wal::Config {
        wal::Config {
            segment_bytes: self.sizing().disk_sizes(&Load::default()).segment_bytes,
            ..self.config.wal
        }
    }

    /// `None` if no source has set the value.
    fn if_set(&self, name: &str, value: u64) -> Option<u64> {
        let setting = self.settings.iter().find(|setting| setting.key.name == name);
        setting.is_none_or(|setting| setting.origin != Origin::Default).then_some(value)
    }
}

/// Adds the file system of a data directory, which need not exist yet.
pub(crate) fn place_sizing(sizing: Sizing, data_dir: &Path) -> Sizing {
    let dir = data_dir.ancestors().find(|dir| Real.exists(dir).unwrap_or(false)).unwrap_or(Path::new("."));
    let space = Real.space(dir).unwrap_or(Space { size_bytes: 0, free_bytes: 0 });
    Sizing { is_on_tmpfs: is_tmpfs(dir), log_space_bytes: space.free_bytes, ..sizing }
        .on_disk(space.size_bytes)
}

pub(crate) fn available_cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// The settings that follow the sizing, each with its value under `load`.
pub(crate) fn sized_values(sizing: &Sizing, load: &Load) -> [(&'static str, String); 7] {
    let disk = sizing.disk_sizes(load);
    let memory = sizing.memory_sizes(load);
    [
        ("wal.segment_bytes", size_text(disk.segment_bytes)),
        ("wal.cache_bytes", size_text(memory.cache_bytes)),
        ("wal.keep_bytes", size_text(disk.keep_bytes)),
        ("snapshot.every_bytes", size_text(disk.every_bytes)),
        ("snapshot.every_entries", disk.every_entries.to_string()),
        ("snapshot.side_buffer_bytes", size_text(memory.side_buffer_bytes)),
        ("watch.buffer_bytes", size_text(memory.feed_bytes)),
    ]
}

fn size_text(bytes: u64) -> String {
    match bytes {
        0 => "0".to_owned(),
        _ if bytes.is_multiple_of(1 << 20) => format!("{}MiB", bytes >> 20),
        _ => format!("{}KiB", bytes.div_ceil(1 << 10)),
    }
}
