//! The slow log of Redis commands, as SLOWLOG shows it.
//!
//! Entries hold keys and values, so they stay in memory, and only admins may read them. They never hold a password.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::clients::Client;
use crate::engine::commands::{Call, Flags};
use crate::model::Timestamp;
use crate::platform::clock::{Clock, SystemClock};
use crate::service::Kv;

/// Limits of an entry, as in Redis.
const MAX_WORDS: usize = 32;
const MAX_WORD_BYTES: usize = 128;

/// Maximum memory of all entries, whatever `slowlog-max-len` is.
const MAX_BYTES: usize = 16 << 20;

/// The memory of an entry, and of each of its words, beside their text.
const ENTRY_BYTES: usize = 160;
const WORD_BYTES: usize = 32;

/// Stands for a word that the reader of a log must not see.
pub(crate) const REDACTED: &[u8] = b"(redacted)";

/// A slow command.
#[derive(Debug)]
pub(crate) struct SlowEntry {
    pub(crate) id: u64,
    pub(crate) at: Timestamp,
    pub(crate) duration: Duration,
    pub(crate) words: Vec<Vec<u8>>,
    pub(crate) address: String,
    pub(crate) name: String,
}

/// The newest slow commands of a node.
#[derive(Default)]
pub(crate) struct SlowLog(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    /// Newest first.
    all: VecDeque<Arc<SlowEntry>>,
    bytes: usize,
    next_id: u64,
}

impl SlowLog {
    /// The newest `count` entries, after all but `max_entries` are dropped.
    pub(crate) fn newest(&self, count: usize, max_entries: usize) -> Vec<Arc<SlowEntry>> {
        let mut entries = self.0.lock();
        entries.trim(max_entries);
        entries.all.iter().take(count).cloned().collect()
    }

    /// Drops all but the newest `max_entries`, and returns the number of the remaining ones.
    pub(crate) fn trim(&self, max_entries: usize) -> usize {
        let mut entries = self.0.lock();
        entries.trim(max_entries);
        entries.all.len()
    }

    /// Records commands that ran together since `begun`, if they were slow. Each has an equal share of the time. If only
    /// their sum is slow, they are one entry under the name `group`.
    pub(crate) fn record(&self, kv: &Kv, client: &Client, group: &str, calls: &[Call<'_>], begun: Instant) {
        let Ok(limit) = u64::try_from(kv.settings.slow_micros()).map(Duration::from_micros) else { return };
        let took = begun.elapsed();
        if took < limit || calls.is_empty() {
            return;
        }
        let add = |duration, words| {
            let address = client.remote.map(|remote| remote.to_string()).unwrap_or_default();
            let name = client.labels.lock().name.chars().take(MAX_WORD_BYTES).collect();
            let entry = SlowEntry { id: 0, at: SystemClock.wall(), duration, words, address, name };
            self.add(entry, kv.settings.slow_entries());
        };
        let share = took / calls.len() as u32;
        if share >= limit {
            calls.iter().for_each(|call| add(share, words(call)));
        } else {
            let all = std::iter::once(group.as_bytes().to_vec()).chain(calls.iter().map(name_and_key));
            add(took, shortened(all, 1 + calls.len()));
        }
    }

    fn add(&self, entry: SlowEntry, max_entries: usize) {
        let mut entries = self.0.lock();
        let entry = Arc::new(SlowEntry { id: entries.next_id, ..entry });
        entries.next_id += 1;
        entries.bytes += entry.bytes();
        entries.all.push_front(entry);
        entries.trim(max_entries);
    }
}

impl Entries {
    fn trim(&mut self, max_entries: usize) {
        while (self.all.len() > max_entries || self.bytes > MAX_BYTES)
            && let Some(oldest) = self.all.pop_back()
        {
            self.bytes -= oldest.bytes();
        }
    }
}

impl SlowEntry {
    fn bytes(&self) -> usize {
        ENTRY_BYTES + self.name.len() + self.words.iter().map(|word| WORD_BYTES + word.len()).sum::<usize>()
    }
}

/// The words of a command. Logins and the commands of admins may hold a password, so only their names are kept.
fn words(Call { spec, request }: &Call<'_>) -> Vec<Vec<u8>> {
    let is_secret = spec.flags.has(Flags::NO_AUTH) || spec.flags.has(Flags::ADMIN);
    let shown = if is_secret { spec.name.split('|').count() } else { usize::MAX };
    let word = |(at, word): (usize, &[u8])| if at < shown { clipped(word) } else { REDACTED.to_vec() };
    shortened(request.words(0).enumerate().map(word), request.len())
}

fn name_and_key(call: &Call<'_>) -> Vec<u8> {
    let name = call.spec.name.as_bytes();
    call.key_names().next().map_or_else(|| name.to_vec(), |key| [name, b" ", &clipped(key)].concat())
}

/// The first of `count` words. The last one stands for the rest.
fn shortened(words: impl Iterator<Item = Vec<u8>>, count: usize) -> Vec<Vec<u8>> {
    if count <= MAX_WORDS {
        return words.collect();
    }
    let rest = format!("... ({} more arguments)", count - MAX_WORDS + 1);
    words.take(MAX_WORDS - 1).chain([rest.into_bytes()]).collect()
}

fn clipped(word: &[u8]) -> Vec<u8> {
    match word.split_at_checked(MAX_WORD_BYTES) {
        Some((start, rest)) if !rest.is_empty() => {
            [start, format!("... ({} more bytes)", rest.len()).as_bytes()].concat()
        }
        _ => word.to_vec(),
    }
}
