//! The sample of recently read keys, on its way to the LRU order.
//!
//! A read moves no key in the LRU order. It leaves a note here. The sample is a reservoir of at most
//! [`SAMPLE_SIZE`] notes a second, in which each read of that second has the same chance (Vitter's algorithm
//! R). So hot keys are almost always in it. At the end of the second the notes are gathered, and the leader
//! adds them to its next entries.
//!
//! The policy `lfu` must learn of a read before a new key has aged out, which may take milliseconds. So under it a read
//! first tries a queue, from which each entry takes notes in proportion to its writes.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::model::{Slot, Touch, Version};
use crate::platform::system::random_id;

/// Most notes of one second.
pub(crate) const SAMPLE_SIZE: usize = 4_096;

/// The most prompt notes that an entry takes for each of its commands.
const NOTES_PER_COMMAND: usize = 16;

/// A reservoir sample of the reads in this second, and the notes of the last one.
#[derive(Default)]
pub(crate) struct LruSample {
    /// Reads in this second.
    seen: AtomicU64,
    reservoir: Mutex<Vec<Touch>>,
    /// Notes of the last second that are not in an entry yet.
    gathered: Mutex<Vec<Touch>>,
    /// Notes that other members have sent since then. They join `gathered` at the end of this node's own
    /// second. So no note is lost because no entry came in the moment between.
    added: Mutex<Vec<Touch>>,
    /// The reads of this node in the last second.
    last: Mutex<LastSecond>,
    is_prompt: AtomicBool,
    /// Notes for the very next entries, of all members.
    prompt: Mutex<Vec<Touch>>,
}

/// The reads of one second.
#[derive(Default)]
struct LastSecond {
    seen: u64,
    /// Their sample, sorted.
    notes: Vec<Touch>,
}

impl LruSample {
    /// Notes a read. This costs an atomic addition. It takes the lock only if the note enters the sample and
    /// the lock is free.
    pub(crate) fn note(&self, touch: Touch) {
        if self.is_prompt()
            && let Some(mut prompt) = self.prompt.try_lock()
            && prompt.len() < SAMPLE_SIZE
        {
            prompt.push(touch);
        }
        let seen = self.seen.fetch_add(1, Ordering::Relaxed);
        let place = if seen < SAMPLE_SIZE as u64 { None } else { Some(random_below(seen + 1)) };
        if place.is_some_and(|place| place >= SAMPLE_SIZE as u64) {
            return;
        }
        // A reader does not wait for the lock. The sample may miss a note.
        let Some(mut reservoir) = self.reservoir.try_lock() else { return };
        match place {
            Some(place) if reservoir.len() == SAMPLE_SIZE => reservoir[place as usize] = touch,
            _ if reservoir.len() < SAMPLE_SIZE => reservoir.push(touch),
            _ => {}
        }
    }

    pub(crate) fn is_prompt(&self) -> bool {
        self.is_prompt.load(Ordering::Relaxed)
    }

    pub(crate) fn set_prompt(&self, is_prompt: bool) {
        self.is_prompt.store(is_prompt, Ordering::Relaxed);
    }

    /// Takes the newest prompt notes, for an entry with this many commands.
    pub(crate) fn take_prompt(&self, commands: usize) -> Vec<Touch> {
        let mut prompt = self.prompt.lock();
        let rest = prompt.len().saturating_sub(commands.saturating_mul(NOTES_PER_COMMAND));
        prompt.split_off(rest)
    }

    /// Ends the second. If `wanted`, its notes go into the next entries, and the result says whether there
    /// are any.
    pub(crate) fn gather(&self, wanted: bool) -> bool {
        let mut notes = std::mem::take(&mut *self.reservoir.lock());
        let seen = self.seen.swap(0, Ordering::Relaxed);
        let mut sorted = notes.clone();
        sorted.sort_unstable_by_key(order);
        *self.last.lock() = LastSecond { seen, notes: sorted };
        notes.append(&mut self.added.lock());
        let mut gathered = self.gathered.lock();
        *gathered = if wanted { notes } else { Vec::new() };
        !gathered.is_empty()
    }

    /// How often this node read an entry in the last second, estimated from the sample.
    pub(crate) fn reads(&self, touch: &Touch) -> u64 {
        let last = self.last.lock();
        let from = last.notes.partition_point(|note| order(note) < order(touch));
        let found = last.notes.iter().skip(from).take_while(|note| *note == touch).count() as u64;
        (found * last.seen).checked_div(last.notes.len() as u64).unwrap_or(0)
    }

    /// Adds notes from another member. Drops those beyond twice the size of the sample.
    pub(crate) fn add(&self, notes: impl Iterator<Item = Touch>) {
        let mut added = if self.is_prompt() { self.prompt.lock() } else { self.added.lock() };
        let room = (2 * SAMPLE_SIZE).saturating_sub(added.len());
        added.extend(notes.take(room));
    }

    /// Takes up to `most` gathered notes for an entry. The rest stays.
    pub(crate) fn take(&self, most: usize) -> Vec<Touch> {
        let mut gathered = self.gathered.lock();
        let rest = gathered.len().saturating_sub(most);
        gathered.split_off(rest)
    }
}

fn order(touch: &Touch) -> (Slot, Version) {
    (touch.slot, touch.version)
}

/// A random number below `bound`, from a generator of this thread (xorshift64*, Vigna 2016). It decides only
/// which reads are sampled. Replicas need not agree on that.
fn random_below(bound: u64) -> u64 {
    thread_local! {
        static STATE: Cell<u64> = Cell::new(random_id() as u64 | 1);
    }
    STATE.with(|state| {
        let mut x = state.get();
        x ^= x >> 12;
        x ^= x << 25;
        x ^= x >> 27;
        state.set(x);
        let random = x.wrapping_mul(0x2545_F491_4F6C_DD1D);
        ((u128::from(random) * u128::from(bound)) >> 64) as u64
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn touch(slot: u32) -> Touch {
        Touch { slot: Slot(slot), version: Version(1) }
    }

    #[test]
    fn a_hot_key_is_in_the_sample_whenever_in_the_second_it_was_read() {
        let touches = LruSample::default();
        for n in 0..200_000 {
            touches.note(if n % 100 == 99 { touch(0) } else { touch(n) });
        }
        assert!(touches.take(usize::MAX).is_empty(), "the second is not over");
        assert!(touches.gather(true));
        let sample = touches.take(usize::MAX);
        assert_eq!(sample.len(), SAMPLE_SIZE);
        assert!(sample.contains(&touch(0)), "1 % of the reads and not one of 4,096 notes");
        let late = sample.iter().filter(|t| t.slot.0 >= 100_000).count();
        assert!(late > SAMPLE_SIZE / 4, "late reads have the same chance: {late}");
        let estimate = touches.reads(&touch(0));
        assert!((500..5_000).contains(&estimate), "2,000 reads of the hot key, estimated as {estimate}");
        touches.gather(true);
        assert_eq!(touches.reads(&touch(0)), 0, "nobody read it in the next second");
    }

    #[test]
    fn what_others_have_gathered_goes_along_although_the_second_ends_before_an_entry_is_made() {
        let touches = LruSample::default();
        touches.add((0..3).map(touch));
        assert!(touches.gather(true), "it is a reason for an entry by itself");
        assert_eq!(touches.take(100).len(), 3);
        assert!(!touches.gather(true), "it is taken along once");
        touches.add((0..3).map(touch));
        assert!(!touches.gather(false), "they are not wanted");
        assert!(!touches.gather(true), "and not kept");
    }

    #[test]
    fn what_is_taken_is_gone_and_the_rest_stays_until_the_next_second() {
        let touches = LruSample::default();
        (0..10).for_each(|n| touches.note(touch(n)));
        assert!(touches.gather(true));
        assert_eq!(touches.take(4).len(), 4);
        assert_eq!(touches.take(100).len(), 6);
        (0..10).for_each(|n| touches.note(touch(n)));
        assert!(!touches.gather(false), "they are not wanted");
        assert!(touches.take(100).is_empty());
    }
}
