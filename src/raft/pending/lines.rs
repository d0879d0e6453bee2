//! [`Lines`]: the blocked clients of all nodes, in a line for each key. Only the leader has them, in memory.
//!
//! ```text
//! attempt finds nothing --> waits in its lines --+-- served: the round of the push runs its attempt
//!                                                '-- offered: an element is kept, and its node sends a new attempt
//! ```
//!
//! Invariants:
//!
//! * A turn has one place. It waits in the line of each of its keys, or has an offer in one.
//! * A line is due whenever its key may have more elements than offers, and a client waits there.
//! * A parked attempt runs at most once, and not after its fence or its term. Its caller learns when its place ends otherwise.
//! * An offer lapses, because its client may never come.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::{Duration, sleep};

use super::held::{Held, RoundSender};
use crate::engine::commands::{Batch, Turn};
use crate::engine::store::{Events, Store};
use crate::model::{Cause, Demand, Key, Kind, Tag};
use crate::raft::WriteError;

/// An offer lapses after this time, or at most twice that.
const OFFER_TIME: Duration = Duration::from_millis(150);

/// The memory of all places. It takes about 80,000 clients that wait for one key.
const MAX_BYTES: usize = 32 << 20;

/// The memory of a place for each of its keys, beside its request.
const KEY_BYTES: usize = 384;

#[derive(Default)]
pub(crate) struct Lines {
    state: Mutex<State>,
    /// Wakes the proposer.
    pub(crate) changed: Arc<Notify>,
}

#[derive(Default)]
pub(crate) struct State {
    /// Rises whenever all places end. A round that was abandoned may go on, and must then change nothing.
    pub(crate) generation: u64,
    places: BTreeMap<Turn, Place>,
    /// By the name of the key.
    lines: BTreeMap<Bytes, Vec<Line>>,
    /// The number of lines of consumer groups.
    groups: usize,
    bytes: usize,
    due: Vec<(Key, Demand)>,
    /// The number of offers so far, which is that of the last one.
    pub(crate) offers: u64,
    /// The numbers of the offers that hold, with their turns.
    open_offers: BTreeMap<u64, Turn>,
    /// Whether an offer has ended, so that the pops that it has delayed may run.
    pub(crate) has_freed: bool,
    /// The replies that the running round has for parked attempts.
    pub(crate) served: Vec<Held>,
    has_offers: Arc<Notify>,
}

/// The clients that compete for the same elements.
pub(crate) struct Line {
    key: Key,
    demand: Demand,
    pub(crate) waiting: BTreeSet<Turn>,
    /// With the number of each.
    pub(crate) offers: BTreeMap<Turn, u64>,
    is_due: bool,
}

pub(crate) struct Place {
    pub(crate) demands: Vec<(Key, Demand)>,
    /// `None` if its node watches the keys itself: a node of another shard, or of version 0.7.
    pub(crate) way: Option<Way>,
    /// Whether it has had no way from the start.
    pub(crate) is_unaddressed: bool,
    bytes: usize,
}

/// A parked attempt, and the way back to its caller.
pub(crate) struct Way {
    pub(crate) sender: RoundSender,
    pub(crate) tag: Option<Tag>,
    /// `None` if no round may run it.
    pub(crate) batch: Option<Arc<Batch>>,
}

impl Way {
    /// Tells the caller to send the attempt again.
    pub(crate) fn call(self) {
        // The caller may have gone away.
        _ = self.sender.send(Err(WriteError::NoLeader));
    }
}

impl Line {
    fn is(&self, key: &Key, demand: &Demand) -> bool {
        self.key.database() == key.database() && self.demand == *demand
    }

    fn mark(&mut self, due: &mut Vec<(Key, Demand)>) {
        if !self.waiting.is_empty() && !std::mem::replace(&mut self.is_due, true) {
            due.push((self.key.clone(), self.demand.clone()));
        }
    }

    fn mark_if_filled(&mut self, store: &Store, due: &mut Vec<(Key, Demand)>) {
        if !self.is_due && store.supply(&self.key, &self.demand) > self.offers.len() {
            self.mark(due);
        }
    }
}

impl Lines {
    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Changes the lines outside a round, and wakes the proposer if that has work then.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.lock();
        let result = change(&mut state);
        if state.is_due() || state.has_freed {
            self.changed.notify_one();
        }
        result
    }

    /// Finds the elements that an entry has added without its round seeing them, and the groups that it has removed.
    pub(crate) fn note_entry(&self, events: &Events, store: &Store) {
        self.change(|state| {
            if state.lines.is_empty() {
                return;
            }
            if events.headers().iter().any(|header| header.cause == Cause::Clear) {
                return state.check_all(store);
            }
            let State { lines, due, groups, .. } = state;
            for header in events.headers().iter().filter(|header| header.kind != Kind::String || *groups > 0)
            {
                let named = lines.get_mut(events.key(header)).into_iter().flatten();
                named.for_each(|line| line.mark_if_filled(store, due));
            }
        });
    }

    /// Ends the offers whose clients have not come. Never returns.
    pub(crate) async fn lapse_offers(self: Arc<Self>) {
        let has_offers = Arc::clone(&self.lock().has_offers);
        loop {
            has_offers.notified().await;
            while let Some(last) = self.change(|state| state.open_offers.keys().next_back().copied()) {
                sleep(OFFER_TIME).await;
                self.change(|state| state.lapse(last));
            }
        }
    }
}

impl State {
    pub(crate) fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    pub(crate) fn is_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub(crate) fn has_space(&self, keys: usize, request_bytes: usize) -> bool {
        self.bytes + request_bytes + keys * KEY_BYTES <= MAX_BYTES
    }

    pub(crate) fn place(&mut self, turn: &Turn) -> Option<&mut Place> {
        self.places.get_mut(turn)
    }

    /// The lines of a key.
    pub(crate) fn of(&self, key: &Key) -> impl Iterator<Item = &Line> {
        let database = key.database();
        self.lines
            .get(key.as_bytes())
            .into_iter()
            .flatten()
            .filter(move |line| line.key.database() == database)
    }

    pub(crate) fn line(&self, key: &Key, demand: &Demand) -> Option<&Line> {
        self.of(key).find(|line| line.demand == *demand)
    }

    /// The offers in a line to clients that come before this one. A node that watches the keys wakes its own clients in order,
    /// so their offers do not count.
    pub(crate) fn older_offers(&self, turn: &Turn, (key, demand): &(Key, Demand)) -> usize {
        let older = self.line(key, demand).into_iter().flat_map(|line| line.offers.range(..turn));
        older.filter(|(other, _)| other.boot != turn.boot || !self.places[other].is_unaddressed).count()
    }

    /// Gives a turn that has no place one in each of these lines.
    pub(crate) fn enter(
        &mut self,
        turn: Turn,
        mut demands: Vec<(Key, Demand)>,
        request_bytes: usize,
        way: Option<Way>,
    ) {
        for (key, demand) in &mut demands {
            let line = match find(&mut self.lines, key, demand) {
                Some(line) => line,
                None => self.add_line(key, demand),
            };
            line.waiting.insert(turn);
            key.clone_from(&line.key);
        }
        let bytes = request_bytes + demands.len() * KEY_BYTES;
        self.bytes += bytes;
        self.places.insert(turn, Place { demands, is_unaddressed: way.is_none(), way, bytes });
    }

    fn add_line(&mut self, key: &Key, demand: &Demand) -> &mut Line {
        // A copy, because a line may outlive the request that it would keep in memory.
        let name = Bytes::copy_from_slice(key.as_bytes());
        let key = Key::unchecked(name.clone()).in_database(key.database());
        self.groups += usize::from(demand.kind() == Kind::Stream);
        let (waiting, offers) = Default::default();
        let lines = self.lines.entry(name).or_insert_with(|| Vec::with_capacity(1));
        lines.push_mut(Line { key, demand: demand.clone(), waiting, offers, is_due: false })
    }

    /// Ends the place of a turn, and tells nobody. The element of its offer is free again.
    pub(crate) fn remove(&mut self, turn: &Turn) -> Option<Place> {
        let place = self.places.remove(turn)?;
        self.bytes -= place.bytes;
        place.demands.iter().for_each(|(key, demand)| self.leave(turn, key, demand));
        Some(place)
    }

    /// Ends these places, and calls their clients.
    pub(crate) fn remove_if(&mut self, has_ended: impl Fn(&Turn, &Place) -> bool) {
        let ended = self.places.iter().filter(|(turn, place)| has_ended(turn, place));
        for turn in Vec::from_iter(ended.map(|(turn, _)| *turn)) {
            self.remove(&turn).and_then(|place| place.way).into_iter().for_each(Way::call);
        }
    }

    /// Ends all places, and calls their clients.
    pub(crate) fn clear(&mut self) {
        self.generation += 1;
        self.served.drain(..).for_each(|held| held.fail(WriteError::NoLeader));
        self.remove_if(|_, _| true);
        self.due.clear();
    }

    fn leave(&mut self, turn: &Turn, key: &Key, demand: &Demand) {
        let Some(lines) = self.lines.get_mut(key.as_bytes()) else { return };
        let Some(at) = lines.iter().position(|line| line.is(key, demand)) else { return };
        let line = &mut lines[at];
        line.waiting.remove(turn);
        if let Some(number) = line.offers.remove(turn) {
            self.open_offers.remove(&number);
            self.has_freed = true;
            line.mark(&mut self.due);
        }
        if line.waiting.is_empty() && line.offers.is_empty() {
            self.groups -= usize::from(demand.kind() == Kind::Stream);
            lines.swap_remove(at);
            if lines.is_empty() {
                self.lines.remove(key.as_bytes());
            }
        }
    }

    /// Keeps an element of this line for a turn that waits there, and calls its client. It leaves its other lines.
    pub(crate) fn offer(&mut self, turn: Turn, offered: &(Key, Demand)) {
        let Some(place) = self.places.get_mut(&turn) else { return };
        place.way.take().into_iter().for_each(Way::call);
        let others = Vec::from_iter(place.demands.extract_if(.., |demand| demand != offered));
        others.iter().for_each(|(key, demand)| self.leave(&turn, key, demand));
        let Some(line) = find(&mut self.lines, &offered.0, &offered.1) else { return };
        self.offers += 1;
        line.waiting.remove(&turn);
        line.offers.insert(turn, self.offers);
        self.open_offers.insert(self.offers, turn);
        self.has_offers.notify_one();
    }

    /// Ends the offer of a client that will not come.
    pub(crate) fn end_offer(&mut self, turn: &Turn) {
        if self.places.get(turn).is_some_and(|place| place.way.is_none() && !place.is_unaddressed) {
            self.remove(turn);
        }
    }

    /// Ends the offers up to this number.
    fn lapse(&mut self, last: u64) {
        while let Some((_, &turn)) = self.open_offers.first_key_value().filter(|(number, _)| **number <= last)
        {
            if self.remove(&turn).is_some_and(|place| place.is_unaddressed) {
                // Its node may be dead, and each of its clients would delay an element. The others take new places when they wake.
                self.remove_if(|other, place| other.boot == turn.boot && place.is_unaddressed);
            }
        }
    }

    /// Makes the lines of a key due.
    pub(crate) fn mark(&mut self, key: &Key) {
        let named = self.lines.get_mut(key.as_bytes()).into_iter().flatten();
        named.filter(|line| line.key.database() == key.database()).for_each(|line| line.mark(&mut self.due));
    }

    /// Makes the lines due whose keys have elements in the store. Call it if the pops of a round may not have applied.
    pub(crate) fn check_all(&mut self, store: &Store) {
        self.lines.values_mut().flatten().for_each(|line| line.mark_if_filled(store, &mut self.due));
    }

    /// Takes a line that is due.
    pub(crate) fn take_due(&mut self) -> Option<(Key, Demand)> {
        let due = self.due.pop()?;
        find(&mut self.lines, &due.0, &due.1).into_iter().for_each(|line| line.is_due = false);
        Some(due)
    }
}

fn find<'a>(lines: &'a mut BTreeMap<Bytes, Vec<Line>>, key: &Key, demand: &Demand) -> Option<&'a mut Line> {
    lines.get_mut(key.as_bytes())?.iter_mut().find(|line| line.is(key, demand))
}
