//! [`Turns`]: the order in which the blocked clients of all nodes get elements.
//!
//! Every node wakes its first waiter for an element, and the leader's own waiter would always be the fastest. So the
//! leader remembers each waiter whose attempt found nothing. A later attempt yields while older waiters of other nodes
//! need all the elements.
//!
//! The order is only a hint. A waiter that yields tries again, and passes older waiters that have not come within
//! [`OFFER_MS`]. A new leader starts without waiters, and learns of them from their next attempts.

use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

use parking_lot::Mutex;

use crate::model::{Demand, Key, Timestamp};

/// How long an element waits for an older waiter, which may have left or died.
const OFFER_MS: u64 = 30;

/// The leader forgets all waiters at this number, because it never learns that one has disconnected.
const MAX_WAITERS: usize = 1 << 16;

/// An attempt looks at no more older waiters than this.
const MAX_COMPARED: usize = 1_024;

/// A blocked client. Turns sort by their start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Turn {
    /// The cluster time at which it began to wait.
    pub(crate) since: Timestamp,
    /// The boot id of its node.
    pub(crate) boot: u64,
    pub(crate) client: u64,
    /// The cluster time of its timeout.
    pub(crate) until: Timestamp,
}

/// The waiters that the leader knows.
#[derive(Default)]
pub(crate) struct Turns(Mutex<Lines>);

#[derive(Default)]
struct Lines {
    /// By [`line_id`]. Each waiter has the time at which another one first yielded to it.
    lines: HashMap<u64, BTreeMap<Turn, Option<Timestamp>>>,
    len: usize,
}

impl Turns {
    /// Whether `turn` must leave the `supply` elements of a key to older waiters.
    pub(crate) fn must_yield(
        &self,
        turn: &Turn,
        demand: &(Key, Demand),
        supply: usize,
        now: Timestamp,
    ) -> bool {
        let (mut lines, id) = (self.0.lock(), line_id(demand));
        let Some(line) = lines.lines.get_mut(&id).filter(|line| supply <= line.len()) else { return false };
        let older = line.iter_mut().take_while(|(other, _)| other.since < turn.since).take(MAX_COMPARED);
        let mut rivals = older.filter(|(other, _)| other.boot != turn.boot && other.until > now);
        let Some((_, offered)) = rivals.next() else { return false };
        if 1 + rivals.take(supply).count() < supply {
            return false;
        }
        if now.millis_since(*offered.get_or_insert(now)) < OFFER_MS {
            return true;
        }
        // All of them, or each waiter of a dead node would delay an element.
        lines.remove_older(id, turn, |_| true);
        false
    }

    /// Records a waiter whose attempt has taken nothing.
    pub(crate) fn enter(&self, turn: &Turn, demands: &[(Key, Demand)], now: Timestamp) {
        let mut lines = self.0.lock();
        if lines.len + demands.len() > MAX_WAITERS {
            *lines = Lines::default();
        }
        for id in demands.iter().take(MAX_WAITERS).map(line_id) {
            // Workers that poll an empty queue with a timeout would otherwise fill its line.
            lines.remove_timed_out(id, now);
            let is_new = lines.lines.entry(id).or_default().insert(*turn, None).is_none();
            lines.len += usize::from(is_new);
        }
    }

    /// Forgets a waiter that has its reply. `served` is the demand that had elements.
    pub(crate) fn leave(&self, turn: &Turn, demands: &[(Key, Demand)], served: Option<&(Key, Demand)>) {
        let mut lines = self.0.lock();
        if lines.len == 0 {
            return;
        }
        demands.iter().for_each(|demand| lines.remove(line_id(demand), turn));
        if let Some(served) = served {
            // A node serves its own waiters in order, so the older ones have left.
            lines.remove_older(line_id(served), turn, |other| other.boot == turn.boot);
        }
    }

    pub(crate) fn clear(&self) {
        *self.0.lock() = Lines::default();
    }
}

impl Lines {
    fn remove(&mut self, id: u64, turn: &Turn) {
        let Some(line) = self.lines.get_mut(&id) else { return };
        self.len -= usize::from(line.remove(turn).is_some());
        if line.is_empty() {
            self.lines.remove(&id);
        }
    }

    fn remove_older(&mut self, id: u64, turn: &Turn, has_left: impl Fn(&Turn) -> bool) {
        let older = self.lines.get(&id).into_iter().flat_map(|line| line.range(..turn)).take(MAX_COMPARED);
        let gone: Vec<_> = older.map(|(other, _)| *other).filter(has_left).collect();
        gone.iter().for_each(|other| self.remove(id, other));
    }

    /// Looks only at the front of the line, which takes constant time for each waiter.
    fn remove_timed_out(&mut self, id: u64, now: Timestamp) {
        while let Some(first) = self.lines.get(&id).and_then(|line| line.keys().next().copied())
            && first.until <= now
        {
            self.remove(id, &first);
        }
    }
}

/// Equal for waiters that compete for the same elements. A collision only delays an element.
fn line_id((key, demand): &(Key, Demand)) -> u64 {
    let mut hasher = DefaultHasher::new();
    (key, demand.kind()).hash(&mut hasher);
    if let Demand::Undelivered(group) = demand {
        group.hash(&mut hasher);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Kind;

    const NOW: Timestamp = Timestamp(1_000);

    fn queue() -> (Key, Demand) {
        (Key::new("q").unwrap(), Demand::Elements(Kind::List))
    }

    fn turn(since: u64, boot: u64) -> Turn {
        Turn { since: Timestamp(since), boot, client: since, until: Timestamp(2_000) }
    }

    fn waiting(waiters: &[Turn]) -> Turns {
        let turns = Turns::default();
        waiters.iter().for_each(|turn| turns.enter(turn, &[queue()], NOW));
        turns
    }

    /// Goal: a waiter yields only the elements that older waiters of other nodes need.
    #[test]
    fn a_waiter_yields_only_scarce_elements_to_other_nodes() {
        let turns = waiting(&[turn(1, 7), turn(2, 8), turn(3, 7), turn(4, 8)]);
        let yields = |turn, supply| turns.must_yield(&turn, &queue(), supply, NOW);
        assert_eq!([1, 2, 3].map(|supply| yields(turn(4, 8), supply)), [true, true, false]);
        assert!(!yields(turn(1, 7), 1));
        assert!(!turns.must_yield(&turn(4, 8), &queue(), 1, Timestamp(2_000)), "the others have timed out");
        turns.leave(&turn(3, 7), &[queue()], Some(&queue()));
        assert!(!yields(turn(4, 8), 1), "only waiters of its own node are left");
    }

    /// Goal: the waiters of a dead node delay one element once, however many they are.
    #[test]
    fn waiters_that_do_not_come_are_passed_together() {
        let turns = waiting(&Vec::from_iter((1..100).map(|since| turn(since, 7))));
        let yields = |ms| turns.must_yield(&turn(100, 8), &queue(), 1, Timestamp(NOW.0 + ms));
        assert_eq!([0, OFFER_MS - 1, OFFER_MS, OFFER_MS].map(yields), [true, true, false, false]);
        assert!(turns.0.lock().lines.is_empty());
    }

    /// Goal: waiters that never return take bounded memory.
    #[test]
    fn departed_waiters_do_not_pile_up() {
        let turns = waiting(&Vec::from_iter((0..MAX_WAITERS as u64 + 5).map(|since| turn(since, 7))));
        assert_eq!(turns.0.lock().len, 5);
        turns.enter(&turn(9, 8), &[queue()], Timestamp(2_000));
        assert_eq!(turns.0.lock().lines.values().map(BTreeMap::len).sum::<usize>(), 1);
    }
}
