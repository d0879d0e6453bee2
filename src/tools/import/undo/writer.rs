//! [`Writer`]: writes batches of old keys, directly or through temporary copies.

use std::collections::BTreeMap;
use std::slice;

use super::copies::CopyId;
use super::old::{Candidate, Old};
use super::room::{Need, Room};
use super::socket::{Mode, Socket, retry};
use super::tally::{Fate, is_out_of_memory};
use crate::engine::rdb::{self, Head, Item, payload};
use crate::engine::store::UNDO_RECORD_COST;
use crate::model::ClockOffset;
use crate::tools::client::{Cmd, Value, cmd};
use crate::tools::import::error::Error;
use crate::tools::import::server::layout::Layout;
use crate::tools::import::server::write;

/// A copy is built again this often if an eviction or another undo removes it.
const MAX_REBUILDS: usize = 2;

pub(super) struct Writer<'a> {
    pub(super) old: &'a Old<'a>,
    pub(super) layout: Layout,
    pub(super) socket: Socket,
    /// Present with `--evict`, for as long as evictions help.
    pub(super) room: Option<Room>,
    /// The whole copies, by the slots of their keys.
    pub(super) copies: BTreeMap<u32, CopyId>,
}

struct Write {
    command: Cmd,
    /// About the room that it takes.
    bytes: u64,
}

impl Writer<'_> {
    /// Returns the strings and hashes of a batch, and makes copies of the other keys. A key without a fate awaits
    /// [`Writer::publish`].
    pub(super) fn stage(&mut self, batch: &[Candidate]) -> Result<Vec<Option<Fate>>, Error> {
        if let [large] = batch
            && large.is_large()
        {
            return Ok(vec![match large.turn() {
                Some(_) => retry(|| self.build_copy(large))?.filter(|fate| *fate == Fate::NoRoom),
                None => Some(self.write_large(large)?),
            }]);
        }
        let ids = Vec::from_iter(batch.iter().map(|candidate| candidate.turn().map(|_| CopyId::random())));
        let writes = Vec::from_iter(batch.iter().zip(&ids).map(|(candidate, id)| match id {
            Some(id) => {
                let payload = candidate.payload(self.old.options.clock_offset);
                Write::of(candidate, self.restore(candidate, *id, &payload).arg("REPLACE").take())
            }
            None => self.direct(candidate),
        }));
        let replies = retry(|| self.send(batch[0].mode, &writes))?;
        let fates = batch.iter().zip(ids).zip(replies).map(|((candidate, id), reply)| {
            let Some(id) = id else { return Some(Fate::of(reply)) };
            // Without a copy, the key may still fit in the place of the value that it overwrites.
            if reply == Value::Okay {
                self.copies.insert(candidate.slot.0, id);
            }
            None
        });
        Ok(fates.collect())
    }

    /// Returns strings and hashes again if they are gone, whatever the records say. The result has those that stay away.
    pub(super) fn replace_lost(&mut self, batch: Vec<Candidate>) -> Result<Vec<Candidate>, Error> {
        let commands = Vec::from_iter(batch.iter().map(|job| cmd("EXISTS").arg(job.key.as_bytes()).take()));
        let replies = retry(|| self.socket.require(batch[0].mode, &commands))?;
        let lost = batch.into_iter().zip(replies).filter(|(_, reply)| *reply == Value::Int(0));
        let lost = Vec::from_iter(lost.map(|(job, _)| Candidate { is_recorded: false, ..job }));
        let fates = if lost.is_empty() { Vec::new() } else { self.stage(&lost)? };
        let failed = lost.into_iter().zip(fates).filter(|(_, fate)| !matches!(fate, Some(Fate::Judged(_))));
        Ok(failed.map(|(job, _)| job).collect())
    }

    /// Turns the copies of a batch into their keys. A key that has lost its copy is written anew.
    pub(super) fn publish(&mut self, batch: &[Candidate]) -> Result<Vec<Fate>, Error> {
        let mut fates = self.offer_copies(batch)?;
        let (lost, places): (Vec<_>, Vec<_>) =
            batch.iter().zip(&mut fates).filter(|(_, fate)| !matches!(fate, Fate::Judged(_))).unzip();
        let again = match lost[..] {
            [] => Vec::new(),
            [large] if large.is_large() => vec![self.write_large(large)?],
            [first, ..] => {
                let writes = Vec::from_iter(lost.iter().map(|candidate| self.direct(candidate)));
                retry(|| self.send(first.mode, &writes))?.into_iter().map(Fate::of).collect()
            }
        };
        places.into_iter().zip(again).for_each(|(place, fate)| *place = fate);
        Ok(fates)
    }

    /// Removes the copies that a batch has.
    pub(super) fn discard(&mut self, batch: &[Candidate]) -> Result<(), Error> {
        let commands = Vec::from_iter(batch.iter().filter_map(|candidate| {
            let id = self.copies.remove(&candidate.slot.0)?;
            Some(cmd("UNLINK").arg(self.name(candidate, id)).take())
        }));
        if commands.is_empty() {
            return Ok(());
        }
        retry(|| self.socket.require(batch[0].mode, &commands)).map(drop)
    }

    /// Leaves no copy of the batch behind. A key without one has no room.
    fn offer_copies(&mut self, batch: &[Candidate]) -> Result<Vec<Fate>, Error> {
        let mut fates = vec![Fate::NoRoom; batch.len()];
        let offer = |(at, candidate): (usize, &Candidate)| {
            let name = self.name(candidate, *self.copies.get(&candidate.slot.0)?);
            Some((at, self.old.command(candidate, b"").arg(name).take()))
        };
        let (places, commands): (Vec<_>, Vec<_>) = batch.iter().enumerate().filter_map(offer).unzip();
        if commands.is_empty() {
            return Ok(fates);
        }
        for (at, reply) in places.into_iter().zip(retry(|| self.socket.call(batch[0].mode, &commands))?) {
            fates[at] = Fate::of(reply);
            if fates[at].writes() {
                self.copies.remove(&batch[at].slot.0);
            }
        }
        self.discard(batch)?;
        Ok(fates)
    }

    fn write_large(&mut self, candidate: &Candidate) -> Result<Fate, Error> {
        let mut rebuilds = 0;
        loop {
            let fate = match retry(|| self.build_copy(candidate))? {
                Some(fate) => fate,
                None => self.offer_copies(slice::from_ref(candidate))?.remove(0),
            };
            if rebuilds == MAX_REBUILDS || !matches!(fate, Fate::Failed(_)) {
                return Ok(fate);
            }
            rebuilds += 1;
        }
    }

    /// Builds a copy in pieces. Returns the reason if that fails.
    fn build_copy(&mut self, candidate: &Candidate) -> Result<Option<Fate>, Error> {
        let id = CopyId::random();
        let reply = match candidate.entry.string() {
            Some(string) => self.copy_string(candidate, id, string),
            None => self.copy_collection(candidate, id),
        };
        self.copies.insert(candidate.slot.0, id);
        if matches!(reply, Ok(Value::Okay)) {
            return Ok(None);
        }
        self.discard(slice::from_ref(candidate))?;
        Ok(Some(Fate::of(reply?)))
    }

    /// Returns `OK`, or the reply to the piece that has failed.
    fn copy_collection(&mut self, candidate: &Candidate, id: CopyId) -> Result<Value, Error> {
        let mut reply = Ok(Value::Okay);
        let entry = candidate.entry.clone().shifted(self.old.options.clock_offset);
        // The reply tells why it has stopped.
        _ = rdb::visit_entry(&Head::default(), &entry, &mut |item| {
            if let Item::Piece(_, piece) | Item::Last(_, piece) = item {
                let payload = payload::encode_piece(&piece);
                let command = self.restore(candidate, id, &payload).arg("APPEND").take();
                let write = Write { command, bytes: payload.len() as u64 };
                reply = self.send(candidate.mode, &[write]).map(|mut replies| replies.remove(0));
            }
            if matches!(reply, Ok(Value::Okay)) { Ok(()) } else { Err(rdb::Error::Stopped) }
        });
        reply
    }

    /// As [`Writer::copy_collection`]. The first piece takes all the room.
    fn copy_string(&mut self, candidate: &Candidate, id: CopyId, string: &[u8]) -> Result<Value, Error> {
        let name = self.name(candidate, id);
        let mut expire =
            self.deadline_ms(candidate).map(|deadline| cmd("PEXPIREAT").arg(&name).arg(deadline).take());
        for piece in write::pieces(&name, string) {
            match self.send(candidate.mode, &[Write::of(candidate, piece)])?.remove(0) {
                Value::Int(length) if length == string.len() as i64 => {}
                Value::Int(_) => return Ok(Value::Error(write::COPY_EVICTED.to_owned())),
                error => return Ok(error),
            }
            if let Some(expire) = expire.take() {
                self.socket.require(candidate.mode, &[expire])?;
            }
        }
        Ok(Value::Okay)
    }

    /// Sends writes, and evicts for those that lack room if it may.
    fn send(&mut self, mode: Mode, writes: &[Write]) -> Result<Vec<Value>, Error> {
        let mut replies = vec![Value::Nil; writes.len()];
        let mut open = Vec::from_iter(0..writes.len());
        let mut has_evicted = false;
        loop {
            let commands = Vec::from_iter(open.iter().map(|at| writes[*at].command.clone()));
            for (at, reply) in open.iter().zip(self.socket.call(mode, &commands)?) {
                replies[*at] = reply;
            }
            open.retain(|at| is_out_of_memory(&replies[*at]));
            let Some(room) = self.room.as_mut().filter(|_| !open.is_empty()) else { return Ok(replies) };
            let is_futile = has_evicted && !room.raise_extra() && open.len() == commands.len();
            let need = Need { bytes: open.iter().map(|at| writes[*at].bytes).sum(), keys: open.len() as u64 };
            has_evicted = !is_futile && room.free(&mut self.socket, need)?;
            if !has_evicted {
                self.room = None;
                return Ok(replies);
            }
        }
    }

    fn direct(&self, candidate: &Candidate) -> Write {
        Write::of(candidate, self.old.command(candidate, &candidate.payload(ClockOffset::default())))
    }

    fn restore(&self, candidate: &Candidate, id: CopyId, payload: &[u8]) -> Cmd {
        let deadline = self.deadline_ms(candidate).unwrap_or(0);
        cmd("RESTORE").arg(self.name(candidate, id)).arg(deadline).arg(payload).arg("ABSTTL").take()
    }

    fn deadline_ms(&self, candidate: &Candidate) -> Option<u64> {
        candidate.entry.deadline.map(|deadline| self.old.options.clock_offset.to_wall(deadline).0)
    }

    fn name(&self, candidate: &Candidate, id: CopyId) -> Vec<u8> {
        id.name(&candidate.key, &self.layout, &self.old.rules)
    }
}

impl Write {
    fn of(Candidate { key, entry, .. }: &Candidate, command: Cmd) -> Write {
        Write { command, bytes: entry.cost(key) + UNDO_RECORD_COST }
    }
}
