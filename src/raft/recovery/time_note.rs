//! The note of cluster time on disk: a lower bound for time after a cold start.
//!
//! The log knows the time of its last entry, which may be hours old. A sole voter, or a whole cluster that
//! starts cold, takes its time from wall clocks. If these are behind, time could go back to the last entry,
//! and every countdown would start again from there. So a node notes its time when it stops cleanly, and each
//! [`NOTE_INTERVAL`] while no client writes.
//!
//! ```text
//! data/time.json    {format, cluster, at_ms, sum}         sum: crc32c of cluster and at_ms
//! data/clock.json   {format, cluster, offset_ms, sum}     sum: likewise
//! ```
//!
//! Only a leader without any estimate of cluster time uses the note, and only as a lower bound. Cluster time
//! had reached the noted time when it was written, so the note is never ahead. A flipped bit could move it by
//! years: hence the checksum. A note that does not verify, or that belongs to another cluster, is ignored.
//!
//! The note is written only while a key has a deadline, because nothing else depends on time. A store with
//! frequent writes needs no note, since the log has their time. So an idle store with deadlines syncs one
//! small file every ten seconds, and any other idle store writes nothing.
//!
//! The second note exists once the wall clocks of the voters have been set, and has their offset to cluster time. Without
//! it, a cold start would step cluster time by that offset, and expire keys early.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::MissedTickBehavior;

use crate::model::member::hex;
use crate::model::{ClockOffset, Timestamp};
use crate::platform::boxed::spawn_blocking;
use crate::raft::replica::Replica;
use crate::raft::time::ClusterTime;
use crate::storage::directory::{Directory, FORMAT, TIME};

/// How far time moves on between two notes.
const NOTE_INTERVAL: Duration = Duration::from_secs(10);

const CLOCK: &str = "clock.json";

#[derive(Serialize, Deserialize)]
struct ClockFile {
    format: u32,
    cluster: String,
    offset_ms: i64,
    sum: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct TimeFile {
    format: u32,
    cluster: String,
    at_ms: u64,
    sum: u32,
}

fn sum(cluster: &str, at_ms: u64) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(cluster.as_bytes()), &at_ms.to_le_bytes())
}

/// Writes the notes of a running node.
pub(crate) struct TimeNote {
    directory: Directory,
    cluster: u128,
    time: Arc<ClusterTime>,
    replica: Arc<Replica>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    noted: Timestamp,
    offset: ClockOffset,
    /// Whether the last write failed.
    failed: bool,
}

impl TimeNote {
    pub(crate) fn new(
        directory: Directory,
        cluster: u128,
        time: Arc<ClusterTime>,
        replica: Arc<Replica>,
    ) -> TimeNote {
        let state = Mutex::new(State { offset: time.voters_offset(), ..State::default() });
        TimeNote { directory, cluster, time, replica, state }
    }

    /// Notes the time periodically until the node stops.
    pub(crate) async fn keep(self: Arc<Self>, stopped: impl Future<Output = ()>) {
        let mut ticks = tokio::time::interval(NOTE_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut stopped = std::pin::pin!(stopped);
        loop {
            tokio::select! {
                () = &mut stopped => return,
                _ = ticks.tick() => {}
                () = self.time.offset_changed.notified() => {}
            }
            let note = Arc::clone(&self);
            // `write` logs its errors.
            let _ = spawn_blocking(move || note.write(NOTE_INTERVAL)).await;
        }
    }

    /// Notes the time if a key has a deadline and the time is at least `step` later than the last note and
    /// the last entry. Notes a new offset too. Waits for the disk.
    pub(crate) fn write(&self, step: Duration) {
        let Some(now) = self.time.estimate() else { return };
        let mut state = self.state.lock();
        let offset = self.time.voters_offset();
        if offset != state.offset {
            let (cluster, offset_ms) = (hex(self.cluster), offset.millis());
            let file = ClockFile { format: FORMAT, sum: sum(&cluster, offset_ms as u64), cluster, offset_ms };
            if self.save(&mut state, CLOCK, &file) {
                state.offset = offset;
            }
        }
        let known = state.noted.max(self.replica.now());
        let has_moved = now > known && u128::from(now.millis_since(known)) >= step.as_millis();
        if !has_moved || self.replica.read().next_deadline().is_none() {
            return;
        }
        let cluster = hex(self.cluster);
        let file = TimeFile { format: FORMAT, sum: sum(&cluster, now.0), cluster, at_ms: now.0 };
        if self.save(&mut state, TIME, &file) {
            state.noted = now;
        }
    }

    /// Returns whether the note is on disk.
    fn save(&self, state: &mut State, name: &str, file: &impl Serialize) -> bool {
        let written = self.directory.try_write(name, file);
        if !std::mem::replace(&mut state.failed, written.is_err())
            && let Err(error) = &written
        {
            tracing::warn!(%error, "cannot write the cluster time file ({name})");
        }
        written.is_ok()
    }
}

/// The noted time of a cluster; 0 if there is none.
pub(crate) fn noted(directory: &Directory, cluster: u128) -> Timestamp {
    let fields = |file: TimeFile| (file.cluster, file.at_ms, file.sum);
    Timestamp(read(directory, TIME, cluster, fields))
}

/// The noted offset of a cluster's wall clocks; 0 if there is none.
pub(crate) fn noted_offset(directory: &Directory, cluster: u128) -> ClockOffset {
    let fields = |file: ClockFile| (file.cluster, file.offset_ms as u64, file.sum);
    ClockOffset::from_millis(read(directory, CLOCK, cluster, fields) as i64)
}

/// The number in a note, or 0. `fields` returns its cluster, its number and its sum.
fn read<T: DeserializeOwned>(
    directory: &Directory,
    name: &str,
    cluster: u128,
    fields: impl FnOnce(T) -> (String, u64, u32),
) -> u64 {
    let (owner, number, stored_sum) = match directory.read(name) {
        Ok(Some(file)) => fields(file),
        Ok(None) => return 0,
        Err(error) => {
            tracing::warn!(%error, "ignoring the cluster time file ({name}): it is unreadable");
            return 0;
        }
    };
    if stored_sum != sum(&owner, number) {
        tracing::warn!("ignoring the cluster time file ({name}): checksum mismatch");
        return 0;
    }
    if owner == hex(cluster) { number } else { 0 }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::platform::disk::{Disk, Faulty};

    /// Goal: a note counts only for its own cluster, and not at all once a bit is flipped.
    #[test]
    fn only_a_whole_note_of_the_same_cluster_counts() {
        let disk = Faulty::new();
        let root = Path::new("/data");
        disk.create_dir_all(root).unwrap();
        let directory = Directory::new(Arc::new(disk.clone()), root);
        assert_eq!(noted(&directory, 7), Timestamp(0));
        let write = |at_ms: u64, sum: u32| {
            directory.write(TIME, &TimeFile { format: FORMAT, cluster: hex(7), at_ms, sum }).unwrap();
        };
        write(1_700, sum(&hex(7), 1_700));
        assert_eq!((noted(&directory, 7), noted(&directory, 8)), (Timestamp(1_700), Timestamp(0)));
        write(1_700 ^ (1 << 40), sum(&hex(7), 1_700));
        assert_eq!(noted(&directory, 7), Timestamp(0));
    }
}
