//! [`Serving`]: a round's work on the [lines](Lines) of blocked clients.
//!
//! A pop for a client that has gone loses its element. So a round runs the parked attempt only of this node's own clients, which
//! leave their lines at once, and of those whose pop the store holds. Any other client gets an offer, and its node checks it first.

use std::cell::Cell;
use std::sync::Arc;

use tokio::sync::oneshot;
use tokio::time::{Duration, Instant};

use crate::engine::commands::{Batch, Call, Parking, Replies, Requests, Terms, Turn};
use crate::engine::store::{Fault, Rights, View};
use crate::model::{Demand, Key, Kind, Mutation, Tag, Timestamp, Victims};
use crate::raft::consensus::outbound::Roster;
use crate::raft::pending::{Held, LineState, Lines, RoundReceiver, Way};
use crate::raft::replica::Replica;

/// The longest reply to a parked attempt. Its client has set no memory aside, so it gets an offer for a longer one.
const MAX_REPLY_BYTES: usize = 64 << 10;

/// The clients of a key with more elements get offers, because their pops could keep the round's thread for long.
const MAX_SERVED_SUPPLY: usize = 2_048;

/// The most keys of its former place that an attempt keeps.
const MAX_KEPT_KEYS: usize = 16;

/// A parked attempt has no deadline, so it never ends the staging of its round.
const SERVED_TIMEOUT: Duration = Duration::from_secs(3_600);

/// A round removes the places of absent clients at most this often.
const SWEEP_INTERVAL_MS: u64 = 1_000;

pub(super) struct Serving {
    pub(super) lines: Arc<Lines>,
    pub(super) roster: Roster,
    /// That of the lines at the start of the round.
    pub(super) generation: u64,
    pub(super) now: Timestamp,
    pub(super) replica: Arc<Replica>,
}

/// The way of an attempt through a round.
pub(super) enum Admission {
    Run,
    /// Older clients need all elements that there are.
    Yield,
    /// Older clients are about to take their elements. It runs after them, so that they get the first ones.
    Delay,
}

/// The demands of a batch with a turn.
pub(super) fn demands(calls: &[Call<'_>]) -> Vec<(Key, Demand)> {
    calls.first().and_then(|call| call.spec.wait(&call.request)).map(|wait| wait.demands).unwrap_or_default()
}

impl Serving {
    /// `None` if the round was abandoned.
    fn with<T>(&self, work: impl FnOnce(&mut LineState) -> T) -> Option<T> {
        let mut lines = self.lines.lock();
        (lines.generation == self.generation).then(|| work(&mut lines))
    }

    fn is_own(&self, turn: &Turn) -> bool {
        turn.boot == self.roster.me().boot as u64
    }

    pub(super) fn admit(&self, view: &mut View<'_>, terms: &Terms, demands: &[(Key, Demand)]) -> Admission {
        let Some(turn) = &terms.turn else { return Admission::Run };
        let older = |demand| self.with(|lines| lines.older_offers(turn, demand)).unwrap_or(0);
        if demands.iter().all(|demand| older(demand) == 0) {
            return Admission::Run;
        }
        view.begin();
        // The command itself reports a fault.
        let is_kept = |demand @ (key, kind): &'_ (Key, Demand)| {
            let older = self.with(|lines| lines.older_offers(turn, demand)).unwrap_or(0);
            view.supply(key, kind).is_ok_and(|supply| supply <= older)
        };
        let yields = terms.parking != Parking::Nothing && demands.iter().all(is_kept);
        view.begin();
        if yields { Admission::Yield } else { Admission::Delay }
    }

    /// Whether a pop has to wait: for a client that the mutations of its own batch have made due, or for an offer up to the
    /// number `horizon`. The latter sets `is_delayed`.
    pub(super) fn precedes(
        &self,
        key: &Key,
        mutations: &[Mutation],
        horizon: u64,
        is_delayed: &Cell<bool>,
    ) -> bool {
        let precedes = |lines: &mut LineState| {
            is_delayed.set(lines.of(key).any(|line| line.offers.values().any(|number| *number <= horizon)));
            is_delayed.get()
                || lines.of(key).any(|line| !line.waiting.is_empty())
                    && mutations.iter().any(|mutation| mutation.filled_key() == Some(key))
        };
        self.with(precedes).unwrap_or(false)
    }

    /// The number of the last offer so far.
    pub(super) fn horizon(&self) -> u64 {
        self.lines.lock().offers
    }

    /// Replaces the place of an attempt that has these replies. Returns the way to its later replies, if it is parked.
    pub(super) fn conclude(
        &self,
        (batch, tag): (&Arc<Batch>, Option<Tag>),
        mut demands: Vec<(Key, Demand)>,
        replies: &mut Replies,
        has_written: bool,
    ) -> Option<RoundReceiver> {
        let Terms { turn, parking, .. } = &batch.terms;
        // An attempt that lacks the memory for its reply returns at once.
        let (turn, bytes) = (turn.filter(|_| replies.wanted_bytes == 0)?, batch.size());
        self.with(|lines| {
            let former = lines.remove(&turn);
            replies.had_place = former.is_some();
            // A pop that is divided among shards has an attempt for each key.
            let kept =
                former.into_iter().filter(|place| place.is_unaddressed).flat_map(|place| place.demands);
            let kept = Vec::from_iter(kept.take(MAX_KEPT_KEYS).filter(|demand| !demands.contains(demand)));
            let has_command = !demands.is_empty();
            demands.extend(kept);
            let waits = replies.is_null() && *parking != Parking::Nothing && turn.until > self.now;
            if !waits || !has_command || !lines.has_space(demands.len(), bytes) {
                return None;
            }
            // The log has each tag once.
            if *parking == Parking::Place || has_written {
                lines.enter(turn, demands, bytes, None);
                return None;
            }
            let (sender, receiver) = oneshot::channel();
            let batch = match self.is_own(&turn) {
                true => Some(Arc::clone(batch)),
                false => batch.terms.pop_id.and_then(|_| compact(batch)),
            };
            lines.enter(turn, demands, bytes, Some(Way { sender, tag, batch }));
            (replies.is_parked, replies.has_yielded) = (true, false);
            Some(receiver)
        })?
    }

    /// Serves the lines that are due after the view's mutations from `first` on. `run` evaluates a batch. Returns `false` if
    /// some have to wait for the next round, and with them all further batches.
    pub(super) fn serve(
        &self,
        view: &mut View<'_>,
        mut first: usize,
        is_full: impl Fn(&View<'_>) -> bool,
        run: impl Fn(&mut View<'_>, &[Call<'_>], Terms) -> Replies,
    ) -> bool {
        loop {
            let filled = view.mutations()[first..].iter().filter_map(Mutation::filled_key);
            let take = |lines: &mut LineState| {
                filled.take(if lines.is_empty() { 0 } else { usize::MAX }).for_each(|key| lines.mark(key));
                lines.take_due()
            };
            let Some(due @ (key, demand)) = &self.with(take).flatten() else { return true };
            first = view.mutations().len();
            view.begin();
            view.act_as(Rights::All.permit());
            let supply = match view.supply(key, demand) {
                _ if is_full(view) => None,
                Err(Fault::Deferred) => None,
                // The consumers of a stream that is gone must get their error.
                Err(Fault::WrongType) if demand.kind() == Kind::Stream => Some(usize::MAX),
                supply => Some(supply.unwrap_or(0)),
            };
            view.begin();
            let Some(supply) = supply else {
                self.with(|lines| lines.mark(key));
                return false;
            };
            // The attempt of a sole voter has no tag, and so could not be settled once another node can take over.
            let is_alone = self.replica.applied.lock().membership.voter_ids().nth(1).is_none();
            let may_run = |turn: &Turn, place: &[(Key, Demand)], way: &Way| {
                let is_safe = match self.is_own(turn) {
                    true => way.tag.is_some() || is_alone,
                    false => !place.iter().any(|(key, _)| view.lacks_prefix(key)),
                };
                is_safe && view.log_room.is_none() && supply <= MAX_SERVED_SUPPLY
            };
            if let Some((turn, way, batch)) =
                self.with(|lines| self.advance(lines, due, supply, may_run)).flatten()
            {
                let terms = Terms { reply_bytes: MAX_REPLY_BYTES, ..batch.terms.clone() };
                let replies = run(view, &batch.calls().unwrap_or_default(), terms);
                let has_written = view.mutations().len() > first;
                self.with(|lines| end_run(lines, (turn, way), due, has_written.then_some(replies)));
            }
        }
    }

    /// Makes offers for all lines that are due, while no round may run.
    pub(super) fn offer_all(&self) {
        let store = self.replica.read();
        self.with(|lines| {
            while let Some(due) = lines.take_due() {
                self.advance(lines, &due, store.supply(&due.0, &due.1), |_, _, _| false);
            }
        });
    }

    /// Makes offers in a line until they cover the supply, or the next client may be served. Returns that one.
    fn advance(
        &self,
        lines: &mut LineState,
        due: &(Key, Demand),
        supply: usize,
        may_run: impl Fn(&Turn, &[(Key, Demand)], &Way) -> bool,
    ) -> Option<(Turn, Way, Arc<Batch>)> {
        loop {
            let turn =
                *lines.line(&due.0, &due.1).filter(|line| line.offers.len() < supply)?.waiting.first()?;
            let place = lines.place(&turn)?;
            if self.is_absent(&turn, place.way.as_ref()) {
                lines.remove(&turn).and_then(|place| place.way).into_iter().for_each(Way::call);
                continue;
            }
            let is_served = |way: &mut Way| {
                way.batch.as_ref().is_some_and(|batch| batch.terms.victims == Victims::Any)
                    && may_run(&turn, &place.demands, way)
            };
            match place.way.take_if(is_served) {
                Some(mut way) => return way.batch.take().map(|batch| (turn, way, batch)),
                None => lines.offer(turn, due),
            }
        }
    }

    /// Whether an element would wait in vain for this client.
    fn is_absent(&self, turn: &Turn, way: Option<&Way>) -> bool {
        match way {
            Some(way) => {
                way.sender.is_closed() || !self.is_own(turn) && !self.roster.is_responsive(turn.boot)
            }
            None => turn.until <= self.now,
        }
    }

    /// Removes the places of absent clients, if the last sweep was long enough ago. Keys without pushes would keep them for ever.
    pub(super) fn sweep(&self, last: &mut Timestamp) {
        if self.now.millis_since(*last) >= SWEEP_INTERVAL_MS {
            *last = self.now;
            self.with(|lines| {
                let is_full = !lines.has_space(1, MAX_REPLY_BYTES);
                lines.remove_if(|turn, place| {
                    self.is_absent(turn, place.way.as_ref()) || is_full && place.is_unaddressed
                });
            });
        }
    }
}

/// Keeps the replies of a parked attempt that has popped. Any other one gets an offer, and its own attempt tells the reason.
fn end_run(lines: &mut LineState, (turn, way): (Turn, Way), due: &(Key, Demand), replies: Option<Replies>) {
    match replies {
        Some(replies) => {
            lines.remove(&turn);
            let Way { sender, tag, .. } = way;
            let deadline = Instant::now() + SERVED_TIMEOUT;
            lines.served.push(Held { replies, has_written: true, tag, deadline, sender, budget: None });
        }
        None => {
            way.call();
            lines.offer(turn, due);
        }
    }
    lines.mark(&due.0);
}

/// A copy of an attempt that does not keep the whole message of its member in memory.
fn compact(batch: &Batch) -> Option<Arc<Batch>> {
    let requests = Requests::of(&Vec::from_iter(batch.iter().next()?.words(0)));
    Some(Arc::new(Batch { requests, databases: batch.databases.clone(), terms: batch.terms.clone() }))
}
