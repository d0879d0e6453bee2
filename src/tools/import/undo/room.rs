//! [`Room`]: evicts keys for `--evict`, the least recently used first.
//!
//! The store's policy would also evict the keys that this undo or an earlier one has returned. So no write of an undo may
//! evict, and this names each victim instead. The leader checks that the policy and the rules allow its eviction.

use std::collections::HashSet;
use std::hash::BuildHasher;

use super::copies::is_copy;
use super::socket::{BATCH_KEYS, Mode, Scan, Socket, retry};
use super::space::Space;
use crate::engine::commands::VictimRequest;
use crate::model::Key;
use crate::tools::client::cmd;
use crate::tools::import::error::Error;
use crate::tools::import::server::link::{count, tuple};

/// The size of the keys that are ranked against each other, in this process.
const SAMPLE_BYTES: usize = 8 << 20;

/// A pass over the shard is lean if less than this fraction of the keys are victims. A busy cache never runs out of victims,
/// so the search ends after some lean passes.
const LEAN_DIVISOR: usize = 16;
const MAX_LEAN_PASSES: usize = 4;

/// The samples for one need. Their victims may all be gone before their turn.
const MAX_SAMPLES: usize = 8;

/// Other clients take a part of the room that an eviction makes. So it frees up to so many more keys, and as many more KiB.
const MIN_EXTRA: u64 = 16;
const MAX_EXTRA: u64 = 16 << 10;

/// The room that writes lack.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Need {
    pub(super) bytes: u64,
    pub(super) keys: u64,
}

pub(super) struct Room {
    limits: Space,
    /// The hashes of the keys that are back, or about to return.
    spared: HashSet<u64>,
    /// The next victim is the last.
    victims: Vec<Victim>,
    scan: Scan,
    pass: Pass,
    is_first_pass: bool,
    lean_passes: usize,
    extra: u64,
}

/// The numbers of keys in the present pass.
#[derive(Default)]
struct Pass {
    scanned: usize,
    found: usize,
}

struct Victim {
    key: Key,
    recency: u64,
    bytes: u64,
}

impl Need {
    fn less(self, victim: &Victim) -> Need {
        Need { bytes: self.bytes.saturating_sub(victim.bytes), keys: self.keys.saturating_sub(1) }
    }

    fn is_met(self, limits: Space) -> bool {
        (self.bytes == 0 || limits.max_bytes == 0) && (self.keys == 0 || limits.max_keys == 0)
    }
}

impl Room {
    pub(super) fn new(limits: Space) -> Room {
        Room {
            limits,
            spared: HashSet::new(),
            victims: Vec::new(),
            scan: Scan::all(),
            pass: Pass::default(),
            is_first_pass: true,
            lean_passes: 0,
            extra: 0,
        }
    }

    pub(super) fn spare(&mut self, key: &Key) {
        self.spared.insert(self.hash(key));
    }

    fn hash(&self, key: &Key) -> u64 {
        self.spared.hasher().hash_one((key.database().number(), key.as_bytes()))
    }

    /// Notes that the last eviction was not enough. Returns whether the next one frees more.
    pub(super) fn raise_extra(&mut self) -> bool {
        let before = self.extra;
        self.extra = (4 * before).clamp(MIN_EXTRA, MAX_EXTRA);
        self.extra > before
    }

    /// Evicts until the need is met, or no victim is left. Returns whether it has evicted a key.
    pub(super) fn free(&mut self, socket: &mut Socket, need: Need) -> Result<bool, Error> {
        let need = Need { bytes: need.bytes + (self.extra << 10), keys: need.keys + self.extra };
        let mut left = need;
        for _ in 0..MAX_SAMPLES {
            if left.is_met(self.limits) || !self.find_victims(socket)? {
                break;
            }
            left = self.evict(socket, left)?;
        }
        Ok(left != need)
    }

    /// Evicts the victims at hand. Returns the remaining need.
    fn evict(&mut self, socket: &mut Socket, mut need: Need) -> Result<Need, Error> {
        let mut skipped = 0;
        while !need.is_met(self.limits) && !self.victims.is_empty() {
            let mut keys = Vec::new();
            let mut expected = need;
            while !expected.is_met(self.limits)
                && let Some(victim) = self.victims.pop()
            {
                expected = expected.less(&victim);
                keys.push(victim.key);
            }
            let asked = keys.len();
            let evicted = ask(socket, VictimRequest::Evict, keys)?;
            need = evicted.iter().fold(need, Need::less);
            // A busy cache evicts in the same order, so get ahead of it.
            skipped = if evicted.is_empty() { 2 * skipped + asked } else { 0 };
            self.victims.truncate(self.victims.len().saturating_sub(skipped));
        }
        Ok(need)
    }

    /// Returns whether a victim is left.
    fn find_victims(&mut self, socket: &mut Socket) -> Result<bool, Error> {
        while self.victims.is_empty() && self.lean_passes < MAX_LEAN_PASSES {
            let is_first_pass = self.is_first_pass;
            let mut sample = self.sample(socket)?;
            sample.sort_unstable_by_key(|victim| victim.recency);
            // The rest of the shard may have older keys than the newer half of this sample.
            if is_first_pass {
                sample.truncate(sample.len().div_ceil(2));
            }
            sample.reverse();
            self.victims = sample;
        }
        Ok(!self.victims.is_empty())
    }

    /// The next keys of the scan that may be evicted.
    fn sample(&mut self, socket: &mut Socket) -> Result<Vec<Victim>, Error> {
        let mut sample = Vec::new();
        let mut bytes = 0;
        while bytes < SAMPLE_BYTES {
            let Some(mut keys) = self.scan.next_page(socket)? else {
                self.end_pass();
                break;
            };
            self.pass.scanned += keys.len();
            keys.retain(|key| !self.spared.contains(&self.hash(key)) && !is_copy(key.as_bytes()));
            for victim in ask(socket, VictimRequest::Rank, keys)? {
                self.pass.found += 1;
                bytes += size_of::<Victim>() + victim.key.as_bytes().len();
                sample.push(victim);
            }
        }
        Ok(sample)
    }

    fn end_pass(&mut self) {
        let Pass { scanned, found } = std::mem::take(&mut self.pass);
        self.lean_passes +=
            if found == 0 { MAX_LEAN_PASSES } else { usize::from(found * LEAN_DIVISOR < scanned) };
        self.is_first_pass = false;
        self.scan = Scan::all();
    }
}

/// Sends a request for each key. Returns the keys that the leader accepts as victims.
fn ask(socket: &mut Socket, request: VictimRequest, mut keys: Vec<Key>) -> Result<Vec<Victim>, Error> {
    keys.sort_by_key(Key::database);
    let databases = keys.chunk_by(|one, other| one.database() == other.database());
    let mut victims = Vec::new();
    for batch in databases.flat_map(|keys| keys.chunks(BATCH_KEYS)) {
        let command = |key: &Key| cmd("UNDO").arg(request.name()).arg("").arg(key.as_bytes()).take();
        let commands = Vec::from_iter(batch.iter().map(command));
        for (key, reply) in batch.iter().zip(retry(|| socket.call(Mode::of(batch[0].database()), &commands))?)
        {
            if let [Some(recency), Some(bytes)] = tuple(reply).each_ref().map(count) {
                victims.push(Victim { key: key.clone(), recency, bytes });
            }
        }
    }
    Ok(victims)
}
