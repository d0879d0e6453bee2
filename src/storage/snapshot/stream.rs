//! Streams a snapshot of the running store without a file.
//!
//! A reader needs the length before the first byte, and compression makes it unpredictable. So the same cut is encoded twice:
//!
//! ```text
//! walk, displaced records --merge by slot--> blocks --> first pass:  count the bytes
//!                                                   `-> second pass: pipe --> Sending
//! ```
//!
//! Invariants:
//!
//! * The bytes depend only on the state at the cut, not on the writes that follow it.
//! * The reader gets its last byte only if both passes have the same length.
//! * The displaced records stay in memory until the end. Above their limit the stream fails, so no writer waits for a reader.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::mem::take;
use std::rc::Rc;

use parking_lot::RwLock;

use super::block::Kind;
use super::build::{Copy, Progress};
use super::cut::Cut;
use super::error::Error;
use super::header::{Header, Meta};
use super::pace::Pace;
use super::pipe::pipe;
use super::transfer::Sending;
use super::writer::{Output, Writer};
use crate::engine::store::{Globals, Held, RecordRef, Store, Walk};
use crate::model::Slot;

/// A piece goes to the reader once it has this length.
const PIECE_BYTES: usize = 128 << 10;

/// Encodes the cut that `store` has begun, and gives its reader to `ready` once the length is known. Blocks until that
/// reader has taken nearly all of it.
///
/// # Errors
/// [`Error::Abandoned`] if writes displace more than `max_displaced_bytes`, [`Error::Cancelled`] if the reader is gone or
/// `progress` was cancelled.
pub(crate) fn stream(
    store: &RwLock<Store>,
    (globals, meta): (Globals, Meta),
    max_displaced_bytes: u64,
    progress: &Progress,
    ready: impl FnOnce(Sending),
) -> Result<(), Error> {
    let header = Header { meta, globals };
    let records = RefCell::new(Records::new(Cut::new(store), max_displaced_bytes));
    let (_, registry) = store.read().cut_tables().ok_or(Error::Abandoned)?;
    let mut length = 0;
    records.borrow_mut().rewind(true);
    encode(&header, &records, progress, &mut |bytes| {
        length += bytes.len() as u64;
        Ok(())
    })?;
    records.borrow_mut().rewind(false);
    let (inlet, outlet) = pipe();
    ready(Sending::of_stream(header.clone(), registry.shard().cloned(), length, outlet));
    let meanwhile = || progress.check().and_then(|()| records.borrow_mut().collect());
    let (mut piece, mut written) = (Vec::new(), 0);
    encode(&header, &records, progress, &mut |bytes| {
        piece.extend_from_slice(bytes);
        written += bytes.len() as u64;
        let is_due = piece.len() >= PIECE_BYTES && written < length;
        if is_due { inlet.send(take(&mut piece), meanwhile) } else { Ok(()) }
    })?;
    records.into_inner().cut.end()?;
    if written != length {
        return Err(Error::corrupt("the stream".as_ref(), written, "its two passes differ in length"));
    }
    inlet.send(piece, || progress.check())
}

/// One pass. `write` may borrow the records.
fn encode(
    header: &Header,
    records: &RefCell<Records<'_>>,
    progress: &Progress,
    write: &mut dyn FnMut(&[u8]) -> Result<(), Error>,
) -> Result<(), Error> {
    let mut copy = Copy::new(Writer::begin(Output::Stream(write), header)?, progress, Pace::full());
    let store = records.borrow().cut.store;
    copy.tables(store)?;
    loop {
        let (chunk, walk) = records.borrow_mut().next_chunk()?;
        progress.check()?;
        for Record { head, key, value, held } in chunk.iter().map(Rc::as_ref) {
            copy.record(Kind::Walked, RecordRef { key, value, ..*head }, held.clone())?;
        }
        if walk == Walk::Done {
            return copy.finish();
        }
    }
}

/// A record that was copied out of the store.
struct Record {
    head: RecordRef<'static>,
    key: Box<[u8]>,
    value: Box<[u8]>,
    held: Option<Held>,
}

impl Record {
    fn of(record: RecordRef<'_>, held: Option<Held>) -> Rc<Record> {
        Rc::new(Record { head: record.head(), key: record.key.into(), value: record.value.into(), held })
    }
}

/// The records of a cut, in the order of their slots.
struct Records<'a> {
    cut: Cut<'a>,
    displaced: BTreeMap<Slot, Rc<Record>>,
    /// How much more memory the displaced records may take.
    spare_bytes: u64,
    /// This pass has returned all records before this slot.
    next: Slot,
}

impl<'a> Records<'a> {
    fn new(cut: Cut<'a>, spare_bytes: u64) -> Records<'a> {
        Records { cut, displaced: BTreeMap::new(), spare_bytes, next: Slot(0) }
    }

    fn rewind(&mut self, is_repeated: bool) {
        self.cut.store.write().rewind_cut(is_repeated);
        self.next = Slot(0);
    }

    fn next_chunk(&mut self) -> Result<(Vec<Rc<Record>>, Walk), Error> {
        let mut chunk = Vec::new();
        let walk =
            self.cut.walk(&mut Pace::full(), &mut |record, held| chunk.push(Record::of(record, held)))?;
        // A write has displaced each record that the walk has skipped. It may also have displaced one of this chunk since.
        self.collect()?;
        let last =
            if walk == Walk::Done { Some(Slot(u32::MAX)) } else { chunk.last().map(|last| last.head.slot) };
        if let Some(last) = last {
            chunk.extend(self.displaced.range(self.next..=last).map(|(_, record)| Rc::clone(record)));
            chunk.sort_by_key(|record| record.head.slot);
            chunk.dedup_by_key(|record| record.head.slot);
            self.next = Slot(last.0.saturating_add(1));
        }
        Ok((chunk, walk))
    }

    /// Takes the displaced records from the store, which slows its writers while it holds many.
    fn collect(&mut self) -> Result<(), Error> {
        if self.cut.store.read().side_bytes() == 0 {
            return Ok(());
        }
        let side = self.cut.side()?;
        self.spare_bytes = self.spare_bytes.checked_sub(side.bytes() as u64).ok_or(Error::Abandoned)?;
        side.visit_all(&mut |record, held| _ = self.displaced.insert(record.slot, Record::of(record, held)));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::engine::store::Effects;
    use crate::model::{Command, Condition, Expiry, Key, Settings, Timestamp, Touch, Transaction};
    use crate::storage::wal::LogId;

    const KEYS: u32 = 3_000;

    fn apply(store: &RwLock<Store>, touches: &[Touch], command: Command) {
        let (mut store, mut effects) = (store.write(), Effects::new());
        store.open_entry(Timestamp(1_000), touches, &mut effects);
        store.transact(&Transaction::single(command), &[], &mut effects);
    }

    fn key(number: u32) -> Key {
        Key::new(format!("k{}", number % KEYS)).unwrap()
    }

    fn set(number: u32) -> Command {
        let value = format!("{number:0200}").into();
        Command::Set { key: key(number), value, expiry: Expiry::Never, condition: Condition::Always }
    }

    fn store_with_cut() -> (RwLock<Store>, Header) {
        let store = RwLock::new(Store::new());
        apply(&store, &[], Command::Initialize { hash_seed: 7, settings: Settings::default() });
        (0..KEYS).for_each(|number| apply(&store, &[], set(number)));
        let globals = store.write().begin_cut(usize::MAX).unwrap();
        let last_log = LogId { term: 1, leader: 1, index: 1 };
        let meta = Meta { cluster: 1, last_log, membership: Bytes::new(), membership_log: None };
        (store, Header { meta, globals })
    }

    /// Both passes. `write` gets the store and the number of each block.
    fn passes(max_bytes: u64, write: impl Fn(&RwLock<Store>, u32)) -> Result<Vec<Vec<u8>>, Error> {
        let (store, header) = store_with_cut();
        let records = RefCell::new(Records::new(Cut::new(&store), max_bytes));
        let mut blocks = 0;
        let pass = |is_repeated| {
            let mut bytes = Vec::new();
            records.borrow_mut().rewind(is_repeated);
            let encoded = encode(&header, &records, &Progress::default(), &mut |block| {
                bytes.extend_from_slice(block);
                blocks += 1;
                write(&store, blocks);
                Ok(())
            });
            encoded.map(|()| bytes)
        };
        [true, false].into_iter().map(pass).collect()
    }

    /// Changes, deletes and touches keys before and behind the walk.
    fn churn(store: &RwLock<Store>, block: u32) {
        for number in (0..20).map(|step| KEYS + block * 7 + step * 149) {
            let slot = Slot((number + 2) % KEYS);
            let touch = store.read().entry(slot).map(|entry| Touch { slot, version: entry.version });
            apply(store, touch.as_slice(), set(number));
            apply(store, &[], Command::Delete { key: key(number + 1), condition: Condition::Always });
        }
    }

    /// Goal: both passes have the bytes of an idle store, whatever is written during either.
    #[test]
    fn writes_change_no_byte_of_either_pass() {
        let idle = passes(0, |_, _| {}).unwrap();
        for flush_at in [0, 5, 17] {
            let busy = passes(u64::MAX, |store, block| match block == flush_at {
                true => apply(store, &[], Command::Clear),
                false => churn(store, block),
            });
            assert!(busy.unwrap().iter().all(|pass| *pass == idle[0]), "a flush at block {flush_at}");
        }
    }

    #[test]
    fn displaced_records_are_bounded() {
        assert!(matches!(passes(20_000, churn), Err(Error::Abandoned)));
    }
}
