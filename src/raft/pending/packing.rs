//! Packs waiting transactions into parcels, in order of arrival, and limits the parcels under way.
//!
//! ```text
//!  push --> small, in order --(full, or few parcels under way)--> parcel
//!       \-> large, in order --(few large ones under way)-------> parcel of one
//! ```
//!
//! Packing uses no timer. A waiting transaction goes as soon as the sending task runs, so an idle CPU holds nothing back.
//! On a busy one, transactions gather meanwhile, and share the messages of one log entry. Entries share their syncs in the log.
//!
//! While no parcel is answered, transactions stay in the queue. Their callers can withdraw them there, with a certain outcome.
//!
//! A large transaction delays everything behind it until all members have it on disk. So at most
//! [`MAX_LARGE`] large ones are under way, and small and large ones take turns. Small and large transactions
//! that wait at the same time have no order among them.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Duration, Instant};

/// A parcel is full with this many commands. A transaction with more travels alone.
const MAX_PARCEL_COMMANDS: usize = 512;

/// A parcel is full with this many bytes of keys and values. A transaction with more travels alone.
const MAX_PARCEL_BYTES: usize = 256 << 10;

/// A transaction with more bytes than this is large.
const MAX_SMALL_BYTES: usize = 1 << 20;

/// Most parcels under way. A sync of a few milliseconds covers this many lone writes.
const MAX_IN_FLIGHT: usize = 32;

/// While this many parcels are under way, a full one waits.
const MAX_FULL: usize = 8;

/// While this many parcels are under way, an empty one waits. During a stall, so does one that is not full.
const MAX_PARTIAL: usize = 2;

/// A stall begins when no parcel has been answered for this long.
const STALL_TIME: Duration = Duration::from_millis(25);

/// Most large transactions under way. The second one is sent while the first is synced.
const MAX_LARGE: usize = 2;

/// Whether a transaction with this many bytes of keys and values is large, so that it would delay others.
pub(super) fn is_large(bytes: usize) -> bool {
    bytes > MAX_SMALL_BYTES
}

/// The waiting transactions, small and large.
pub(crate) struct Packing<T> {
    small: Fifo<T>,
    large: Fifo<T>,
    next_number: u64,
    /// If both kinds may go, a large transaction is next.
    is_turn_of_large: bool,
}

/// Waiting transactions of one kind, oldest first.
struct Fifo<T> {
    /// Numbers ascend.
    waiting: VecDeque<Queued<T>>,
    /// Sums over the waiting transactions.
    commands: usize,
    bytes: usize,
}

struct Queued<T> {
    number: u64,
    commands: usize,
    bytes: usize,
    item: T,
}

/// Names a queued transaction, to withdraw it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ticket {
    number: u64,
    is_large: bool,
}

/// How full a parcel is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ParcelKind {
    /// It has room for more transactions, or is a round.
    Part,
    /// It is full.
    Full,
    /// It holds one large transaction.
    Large,
    /// It is empty, and waits for no transactions.
    Tick,
}

impl<T> Default for Fifo<T> {
    fn default() -> Fifo<T> {
        Fifo { waiting: VecDeque::new(), commands: 0, bytes: 0 }
    }
}

impl<T> Default for Packing<T> {
    fn default() -> Packing<T> {
        Packing { small: Fifo::default(), large: Fifo::default(), next_number: 0, is_turn_of_large: false }
    }
}

impl<T> Packing<T> {
    /// Queues a transaction with its number of commands and its bytes of keys and values.
    pub(crate) fn push(&mut self, item: T, commands: usize, bytes: usize) -> Ticket {
        let ticket = Ticket { number: self.next_number, is_large: is_large(bytes) };
        self.next_number += 1;
        self.queue(ticket).push(Queued { number: ticket.number, commands, bytes, item });
        ticket
    }

    /// Removes a transaction from the queue. Returns `false` if it has left already.
    pub(crate) fn withdraw(&mut self, ticket: Ticket) -> bool {
        let queue = self.queue(ticket);
        let found = queue.waiting.binary_search_by_key(&ticket.number, |waiting| waiting.number);
        let Some(waiting) = found.ok().and_then(|at| queue.waiting.remove(at)) else { return false };
        queue.take_off(&waiting);
        true
    }

    fn queue(&mut self, ticket: Ticket) -> &mut Fifo<T> {
        if ticket.is_large { &mut self.large } else { &mut self.small }
    }

    /// Whether a waiting transaction may go now.
    pub(crate) fn may_go(&self, flight: &InFlight) -> bool {
        [self.small.next_kind(), self.large.next_kind().and(Some(ParcelKind::Large))]
            .into_iter()
            .flatten()
            .any(|next_kind| flight.is_open(next_kind))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.small.waiting.is_empty() && self.large.waiting.is_empty()
    }

    /// Whether transactions wait that do not fill a parcel.
    pub(crate) fn is_partial(&self) -> bool {
        self.small.next_kind() == Some(ParcelKind::Part)
    }

    /// Whether the small transactions fill a parcel.
    pub(crate) fn is_full(&self) -> bool {
        self.small.next_kind() == Some(ParcelKind::Full)
    }

    /// Takes the next parcel, if one may go now.
    pub(crate) fn take(&mut self, flight: &InFlight) -> Option<(Vec<T>, InFlightSlot)> {
        let small = self.small.next_kind().filter(|next_kind| flight.is_open(*next_kind));
        let large = self
            .large
            .next_kind()
            .and(Some(ParcelKind::Large))
            .filter(|next_kind| flight.is_open(*next_kind));
        let next_kind = if self.is_turn_of_large { large.or(small)? } else { small.or(large)? };
        let place = flight.enter(next_kind)?;
        self.is_turn_of_large = next_kind != ParcelKind::Large;
        let parcel = if next_kind == ParcelKind::Large { self.large.take() } else { self.small.take() };
        let place = place.with_callers(parcel.len());
        Some((parcel, place))
    }

    /// Takes all waiting transactions.
    pub(crate) fn take_all(&mut self) -> Vec<T> {
        let small = std::mem::take(&mut self.small);
        let large = std::mem::take(&mut self.large);
        small.waiting.into_iter().chain(large.waiting).map(|waiting| waiting.item).collect()
    }
}

impl<T> Fifo<T> {
    fn push(&mut self, waiting: Queued<T>) {
        self.commands += waiting.commands;
        self.bytes += waiting.bytes;
        self.waiting.push_back(waiting);
    }

    fn take_off(&mut self, waiting: &Queued<T>) {
        self.commands -= waiting.commands;
        self.bytes -= waiting.bytes;
    }

    /// The kind of the next parcel; `None` if no transaction waits.
    fn next_kind(&self) -> Option<ParcelKind> {
        self.waiting.front()?;
        let is_full = self.commands >= MAX_PARCEL_COMMANDS || self.bytes >= MAX_PARCEL_BYTES;
        Some(if is_full { ParcelKind::Full } else { ParcelKind::Part })
    }

    /// Takes as many transactions as fit into a parcel.
    fn take(&mut self) -> Vec<T> {
        let (mut commands, mut bytes) = (0, 0);
        let mut parcel = Vec::with_capacity(self.waiting.len().min(MAX_PARCEL_COMMANDS));
        while let Some(waiting) = self.waiting.front() {
            commands += waiting.commands;
            bytes += waiting.bytes;
            if !parcel.is_empty() && (commands > MAX_PARCEL_COMMANDS || bytes > MAX_PARCEL_BYTES) {
                break;
            }
            let Some(waiting) = self.waiting.pop_front() else { break };
            self.take_off(&waiting);
            parcel.push(waiting.item);
        }
        parcel
    }
}

/// Counts the parcels under way. One task sends them.
pub(crate) struct InFlight {
    under_way: Arc<UnderWay>,
    /// Notified when a parcel has been answered.
    changed: Arc<Notify>,
}

#[derive(Default)]
struct UnderWay {
    all: AtomicUsize,
    large: AtomicUsize,
    /// The start of a stall, unless a parcel is answered before.
    stalls_at: Mutex<Option<Instant>>,
    /// Callers of the parcel that was answered last.
    answered: AtomicUsize,
    /// Whether the sender has nothing to do after the next response.
    is_unawaited: AtomicBool,
}

impl UnderWay {
    fn note_progress(&self) {
        *self.stalls_at.lock() = Some(Instant::now() + STALL_TIME);
    }
}

impl InFlight {
    pub(crate) fn new(changed: Arc<Notify>) -> InFlight {
        InFlight { under_way: Arc::default(), changed }
    }

    /// Whether a parcel of this kind may go. If not, the next answered parcel wakes the sender.
    pub(crate) fn is_open(&self, next_kind: ParcelKind) -> bool {
        let large = self.under_way.large.load(Ordering::SeqCst);
        let all = self.under_way.all.load(Ordering::SeqCst);
        // Large parcels take long. A lone small one does not wait for them.
        let has_few = all.saturating_sub(large) < MAX_PARTIAL;
        match next_kind {
            ParcelKind::Part => {
                has_few || all < MAX_IN_FLIGHT && *self.under_way.stalls_at.lock() > Some(Instant::now())
            }
            ParcelKind::Tick => has_few,
            ParcelKind::Full => all < MAX_FULL,
            ParcelKind::Large => large < MAX_LARGE && all < MAX_IN_FLIGHT,
        }
    }

    /// Sets whether work is queued. If not, the response to a single caller does not wake the sender. Call this under the
    /// lock of the queue, before the look at the parcels in flight.
    pub(crate) fn set_awaited(&self, is_awaited: bool) {
        self.under_way.is_unawaited.store(!is_awaited, Ordering::SeqCst);
    }

    /// The number of callers of the parcel that was answered last; 0 if none was since the last call.
    pub(crate) fn take_answered(&self) -> usize {
        self.under_way.answered.swap(0, Ordering::Relaxed)
    }

    /// Whether nothing is in flight. If something is, its response wakes the sender.
    pub(crate) fn is_idle(&self) -> bool {
        self.under_way.all.load(Ordering::SeqCst) == 0
    }

    /// Counts a parcel as under way, if it may go.
    pub(crate) fn enter(&self, next_kind: ParcelKind) -> Option<InFlightSlot> {
        if !self.is_open(next_kind) {
            return None;
        }
        let is_large = next_kind == ParcelKind::Large;
        if self.under_way.all.fetch_add(1, Ordering::AcqRel) == 0 {
            self.under_way.note_progress();
        }
        self.under_way.large.fetch_add(usize::from(is_large), Ordering::AcqRel);
        Some(InFlightSlot {
            under_way: Arc::clone(&self.under_way),
            changed: Arc::clone(&self.changed),
            is_large,
            callers: 0,
            unapplied: Some(Arc::default()),
        })
    }
}

/// One parcel under way. Dropped once it has been answered.
pub(crate) struct InFlightSlot {
    under_way: Arc<UnderWay>,
    changed: Arc<Notify>,
    is_large: bool,
    callers: usize,
    unapplied: Option<Arc<()>>,
}

impl InFlightSlot {
    /// A reference that lives until the parcel has applied or failed.
    pub(crate) fn watch(&self) -> Weak<()> {
        self.unapplied.as_ref().map(Arc::downgrade).unwrap_or_default()
    }

    /// Ends the references of [`InFlightSlot::watch`], but wakes nobody.
    pub(super) fn mark_applied(&mut self) {
        self.unapplied = None;
    }

    pub(crate) fn with_callers(mut self, callers: usize) -> InFlightSlot {
        self.callers = callers;
        self
    }
}

impl Drop for InFlightSlot {
    fn drop(&mut self) {
        self.under_way.note_progress();
        self.under_way.answered.store(self.callers, Ordering::Relaxed);
        self.under_way.large.fetch_sub(usize::from(self.is_large), Ordering::SeqCst);
        self.under_way.all.fetch_sub(1, Ordering::SeqCst);
        if self.callers > 1 || !self.under_way.is_unawaited.load(Ordering::SeqCst) {
            self.changed.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flight() -> InFlight {
        InFlight::new(Arc::default())
    }

    #[test]
    fn a_parcel_takes_as_much_as_fits_and_a_larger_transaction_travels_alone() {
        let mut packing = Packing::default();
        for (item, (commands, bytes)) in
            [(1, 10), (400, 10), (200, 10), (9_000, 10), (1, MAX_PARCEL_BYTES), (1, 1)]
                .into_iter()
                .enumerate()
        {
            packing.push(item, commands, bytes);
        }
        let parcels: Vec<Vec<usize>> =
            std::iter::from_fn(|| packing.take(&flight()).map(|(parcel, _)| parcel)).collect();
        assert_eq!(parcels, [vec![0, 1], vec![2], vec![3], vec![4], vec![5]]);
        assert!(!packing.may_go(&flight()));
    }

    #[test]
    fn what_has_gone_cannot_be_withdrawn() {
        let mut packing = Packing::default();
        let tickets: Vec<Ticket> = (0..3).map(|item| packing.push(item, 200, 0)).collect();
        assert_eq!(packing.small.next_kind(), Some(ParcelKind::Full));
        assert!(packing.withdraw(tickets[1]) && !packing.withdraw(tickets[1]));
        assert_eq!(packing.small.next_kind(), Some(ParcelKind::Part));
        assert_eq!(packing.take(&flight()).map(|(parcel, _)| parcel), Some(vec![0, 2]));
        assert!(!packing.withdraw(tickets[0]));
        let large = packing.push(3, 1, MAX_SMALL_BYTES + 1);
        assert!(packing.withdraw(large) && !packing.withdraw(large));
        packing.push(4, 1, MAX_SMALL_BYTES + 1);
        packing.push(5, 600, 0);
        assert_eq!((packing.take_all(), packing.may_go(&flight())), (vec![5, 4], false));
    }

    /// Goal: small parcels go at once up to the limit, but only two during a stall. An answer ends the stall.
    #[tokio::test(start_paused = true)]
    async fn parcels_wait_only_at_the_limit_or_in_a_stall() {
        let changed = Arc::new(Notify::new());
        let flight = InFlight::new(Arc::clone(&changed));
        let fill = |kind| Vec::from_iter(std::iter::from_fn(|| flight.enter(kind)));
        assert_eq!(fill(ParcelKind::Full).len(), MAX_FULL);
        assert_eq!(fill(ParcelKind::Part).len(), MAX_IN_FLIGHT);
        changed.notified().await;
        let first = flight.enter(ParcelKind::Part);
        tokio::time::sleep(STALL_TIME).await;
        let second = fill(ParcelKind::Part);
        assert_eq!(second.len(), MAX_PARTIAL - 1);
        drop(first);
        assert_eq!(fill(ParcelKind::Part).len(), MAX_IN_FLIGHT - 1);
    }

    /// Goal: a small write waits for two large ones at most, however many came before it. Large ones also
    /// make progress while small ones keep coming.
    #[test]
    fn large_ones_let_small_ones_pass_and_have_their_turn() {
        let flight = flight();
        let mut packing = Packing::default();
        for _ in 0..5 {
            packing.push("large", 1, MAX_SMALL_BYTES + 1);
        }
        let mut under_way: Vec<_> = std::iter::from_fn(|| packing.take(&flight)).collect();
        assert_eq!(under_way.len(), MAX_LARGE);
        // They take so long that a stall begins.
        flight.under_way.stalls_at.lock().take();
        packing.push("small", 1, 1);
        let (passed, place) = packing.take(&flight).expect("it may pass");
        assert_eq!(passed, ["small"]);
        assert!(!packing.may_go(&flight), "the other large ones wait");
        drop(place);
        under_way.pop();
        for _ in 0..5 {
            packing.push("small", MAX_PARCEL_COMMANDS, 1);
        }
        assert_eq!(packing.take(&flight).map(|(parcel, _)| parcel), Some(vec!["large"]));
    }

    #[test]
    fn a_lone_response_wakes_the_sender_only_if_work_is_queued() {
        let changed = Arc::<Notify>::default();
        let flight = InFlight::new(Arc::clone(&changed));
        for is_awaited in [false, true] {
            let slot = flight.enter(ParcelKind::Part);
            flight.set_awaited(is_awaited);
            drop(slot);
            assert_eq!(futures_util::FutureExt::now_or_never(changed.notified()).is_some(), is_awaited);
        }
    }
}
