//! The notes of the last run: the flags that the node has applied, and the limit of its store.

use std::sync::Arc;
use std::time::Duration;

use super::due_flags::{Record, is_due, record, split_due};
use super::open::Opened;
use super::retry::settle_briefly;
use super::setup::Setup;
use crate::model::Assignment;
use crate::platform::boxed::spawn_blocking;
use crate::platform::clock::ticks;
use crate::platform::disk::Real;
use crate::raft::Node;
use crate::service::Kv;
use crate::storage::directory::{Applied, Notes};

/// How often the limit of the store is compared with its note.
const LIMIT_INTERVAL: Duration = Duration::from_secs(1);

/// The copy of a record in the data directory.
pub(super) struct SavedRecord {
    notes: Notes,
    source: Applied,
    pub(super) record: Option<Record>,
}

impl SavedRecord {
    pub(super) fn read(setup: &Setup, source: Applied) -> SavedRecord {
        let notes = Notes::new(Arc::new(Real), &setup.config.data_dir);
        SavedRecord { record: notes.applied(source), source, notes }
    }

    /// Writes the record unless the copy equals it.
    pub(super) async fn update(&mut self, record: &Record) -> Result<(), String> {
        if self.record.as_ref() == Some(record) {
            return Ok(());
        }
        let notes = self.notes.clone();
        let source = self.source;
        let copy = record.clone();
        let saved = spawn_blocking(move || notes.save_applied(source, copy))
            .await
            .map_err(|panic| panic.to_string())?;
        saved.map_err(|error| format!("{}: {error}", source.file_name()))?;
        self.record = Some(record.clone());
        Ok(())
    }
}

/// The cluster settings in the flags and directives of `redis-server`.
pub(super) struct Flags {
    /// Those that this start applies, and the others.
    due: Vec<Assignment>,
    skipped: Vec<Assignment>,
    /// The value that each flag had when it was last applied.
    applied: Record,
    saved: SavedRecord,
}

impl Flags {
    /// `None` unless the node runs as `redis-server`.
    pub(super) fn new(opened: &Opened) -> Option<Flags> {
        let setup = &opened.setup;
        let all = &setup.redis.as_ref()?.assignments;
        let saved = SavedRecord::read(setup, Applied::Flags);
        let mut applied = match &saved.record {
            Some(saved) => saved.clone(),
            None if !setup.is_single_redis() && opened.is_founder() => {
                begin_record(opened, all, &saved.notes)
            }
            None => record(all.iter()),
        };
        applied.retain(|label, _| all.iter().any(|(setting, _)| setting.label() == label));
        let (due, skipped) = split_due(all, |flag| is_due(setup, &applied, flag));
        Some(Flags { due, skipped, applied, saved })
    }

    /// Stores the flags that are due, and records that. A repeat does only the rest. Waits for a quorum.
    pub(super) async fn apply(&mut self, kv: &Kv) -> Result<(), String> {
        let result = apply_due(kv, &mut self.due, &mut self.applied).await;
        self.log_skipped(kv);
        result.and(self.saved.update(&self.applied).await)
    }

    /// Names the limits that the cluster has instead of the flags.
    fn log_skipped(&mut self, kv: &Kv) {
        for (setting, flag) in self.skipped.drain(..).filter(|(setting, _)| !setting.is_in_registry()) {
            let value = kv.settings.value(setting);
            if value != flag {
                tracing::warn!(
                    setting = setting.redis_names.first().copied().unwrap_or(setting.label()),
                    %value,
                    %flag,
                    "the cluster keeps its setting, because a member applies only the flags that have changed since its last start; use CONFIG SET"
                );
            }
        }
    }
}

/// Stores assignments, and moves them from `due` to the record. Those that fail stay due.
pub(super) async fn apply_due(
    kv: &Kv,
    due: &mut Vec<Assignment>,
    applied: &mut Record,
) -> Result<(), String> {
    let mut result = Ok(());
    // A setting that needs a higher level or another shard can fail for long, and must not make the limits due at each start.
    for is_in_registry in [false, true] {
        let part = Vec::from_iter(
            due.iter().filter(|(setting, _)| setting.is_in_registry() == is_in_registry).cloned(),
        );
        if part.is_empty() {
            continue;
        }
        match settle_briefly(|| kv.settings.configure(&part)).await {
            Ok(()) => {
                due.retain(|(setting, _)| setting.is_in_registry() != is_in_registry);
                applied.extend(record(part.iter()));
            }
            Err(error) => result = Err(error),
        }
    }
    result
}

/// The record of the node that creates a cluster: all its flags are due, also if this start ends before it has a quorum.
/// A backup brings its own limits, and without one the flags have seeded them.
fn begin_record(opened: &Opened, all: &[Assignment], notes: &Notes) -> Record {
    let first = record(all.iter().filter(|(setting, _)| opened.may_restore && !setting.is_in_registry()));
    // `Flags::apply` reports a directory that takes no note.
    _ = notes.save_applied(Applied::Flags, first.clone());
    first
}

/// Notes each change of the store's limit, because the next start sizes its threads before it has a store.
pub(super) async fn note_limit(node: Arc<Node>, setup: Setup, stopped: impl Future<Output = ()>) {
    let notes = Notes::new(Arc::new(Real), &setup.config.data_dir);
    let mut noted_bytes = setup.noted_max_bytes.unwrap_or(setup.config.seed.max_bytes);
    let mut ticks = ticks(LIMIT_INTERVAL);
    let mut stopped = std::pin::pin!(stopped);
    let mut is_running = true;
    while is_running {
        tokio::select! {
            () = &mut stopped => is_running = false,
            _ = ticks.tick() => {}
        }
        let Some(max_bytes) = node.max_bytes().filter(|bytes| *bytes != noted_bytes) else { continue };
        let notes = notes.clone();
        // A full disk has its own warnings, and the next tick tries again.
        if let Ok(Ok(())) = spawn_blocking(move || notes.save_max_bytes(max_bytes)).await {
            noted_bytes = max_bytes;
        }
    }
}
