//! Bounded memory of recent events.

use std::collections::HashMap;
use std::hash::Hash;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Maximum entries of a map. Those that expire first are dropped first.
pub(super) const MAX_ENTRIES: usize = 20_000;

/// How long an event is recent: ten minutes.
const WINDOW: Duration = Duration::from_secs(600);

/// A set whose members expire.
#[derive(Debug, Default)]
pub(super) struct Recent<K>(Mutex<HashMap<K, Instant>>);

impl<K: Eq + Hash> Recent<K> {
    pub(super) fn contains(&self, key: &K) -> bool {
        self.0.lock().get(key).is_some_and(|expiry| *expiry > Instant::now())
    }

    /// Adds `key` and returns `true`, unless it is a member already.
    pub(super) fn insert(&self, key: K) -> bool {
        let now = Instant::now();
        let mut members = self.0.lock();
        make_room(&mut members, now);
        let expiry = members.entry(key).or_insert(now);
        let is_new = *expiry <= now;
        if is_new {
            *expiry = now + WINDOW;
        }
        is_new
    }
}

/// Makes room in a full map: drops all that has faded, else the half that fades first.
pub(super) fn make_room<K: Eq + Hash>(kept: &mut HashMap<K, Instant>, now: Instant) {
    // An attempt adds up to three entries.
    if kept.len() + 3 <= MAX_ENTRIES {
        return;
    }
    kept.retain(|_, faded| *faded > now);
    if kept.len() > MAX_ENTRIES / 2 {
        let mut times: Vec<Instant> = kept.values().copied().collect();
        times.sort_unstable();
        let middle = times.get(times.len() / 2).copied();
        kept.retain(|_, faded| Some(*faded) > middle);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an event that keeps repeating is new once in each window.
    #[tokio::test(start_paused = true)]
    async fn repeats_do_not_extend_the_window() {
        let recent = Recent::default();
        assert!(recent.insert(1));
        tokio::time::advance(WINDOW / 2).await;
        assert!(recent.contains(&1) && !recent.insert(1));
        tokio::time::advance(WINDOW / 2).await;
        assert!(!recent.contains(&1) && recent.insert(1));
    }
}
