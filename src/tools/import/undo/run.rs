//! [`Undo`]: the steps of an undo, in their order.

use super::copies;
use super::jobs::Jobs;
use super::old::{Old, Options};
use super::room::Room;
use super::socket::{Mode, Socket, retry};
use super::space::Space;
use super::tally::{Fate, Tally};
use super::writer::Writer;
use crate::engine::commands::Verdict;
use crate::engine::store::{Store, UNDO_RECORD_COST};
use crate::model::{Class, Database, EvictionRules, Slot};
use crate::tools::client::cmd;
use crate::tools::import::error::Error;
use crate::tools::import::server::layout::{Layout, from_hex};
use crate::tools::import::server::link::text;
use crate::tools::import::server::store::Info;

/// A key that the undo would write.
struct Write {
    slot: Slot,
    verdict: Verdict,
    /// Whether the value that it overwrites holds its room.
    has_room: bool,
}

pub(crate) struct Undo<'a> {
    old: Old<'a>,
    layout: Layout,
    socket: Socket,
    room: Option<Room>,
    plan: Plan,
}

/// The slots of the old keys.
#[derive(Default)]
struct Plan {
    /// All that are selected, by priority.
    all: Vec<Slot>,
    /// Those that take their room in this order.
    staged: Vec<Slot>,
    /// Those that appear at the end.
    queues: Vec<Slot>,
}

impl<'a> Undo<'a> {
    pub(crate) fn new(store: &'a Store, options: Options) -> Result<Undo<'a>, Error> {
        let mut socket = Socket::new(options.data_dir.clone());
        let request = [cmd("INFO").arg("placement").take()];
        let info =
            Info::parse(&text(retry(|| socket.require(Mode::of(Database::DEFAULT), &request))?.remove(0)));
        let rules = from_hex(info.text("eviction_rules")).and_then(|bytes| EvictionRules::decode(&bytes));
        let rules = rules.ok_or_else(|| Error::Rejected("the node reports no eviction rules".to_owned()))?;
        let room = options.evicts.then(|| Room::new(options.space));
        let old = Old { store, options, rules };
        Ok(Undo {
            plan: Plan { all: old.select()?, ..Plan::default() },
            old,
            layout: Layout::new(&info),
            socket,
            room,
        })
    }

    /// Judges all keys without a write, and keeps those that would be written. The result counts as written only the keys
    /// that fit.
    pub(crate) fn preview(&mut self, progress: &mut dyn FnMut(u64, u64)) -> Result<Tally, Error> {
        let Undo { old, socket, room, plan: Plan { all, staged, queues }, .. } = self;
        let mut tally = Tally::default();
        let mut space = old.options.space;
        let mut writes = Vec::new();
        for batch in old.batches(all) {
            let commands = Vec::from_iter(batch.iter().map(|candidate| old.command(candidate, b"")));
            for (candidate, reply) in batch.iter().zip(retry(|| socket.call(batch[0].mode, &commands))?) {
                let fate = Fate::of(reply);
                // Without a flush, the value that it overwrites holds its room. Copies of all would double the store.
                let has_room = fate == Fate::Judged(Verdict::Overwritten)
                    && !old.options.flushed.contains(&candidate.key.database());
                if let Some(room) = room
                    && !matches!(fate, Fate::Judged(Verdict::Differs | Verdict::Expired))
                {
                    room.spare(&candidate.key);
                    if candidate.class == Class::Normal && (has_room || fate == Fate::Judged(Verdict::Equal))
                    {
                        space.hold(candidate.entry.cost(&candidate.key));
                    }
                }
                match fate {
                    Fate::Judged(verdict) if verdict.writes() => {
                        let list =
                            if has_room && candidate.turn().is_some() { &mut *queues } else { &mut *staged };
                        list.push(candidate.slot);
                        writes.push(Write { slot: candidate.slot, verdict, has_room });
                    }
                    _ => tally.add(fate, &candidate.key, &candidate.entry),
                }
            }
            progress(tally.keys() + writes.len() as u64, all.len() as u64);
        }
        self.predict(&writes, space, &mut tally);
        Ok(tally)
    }

    /// Adds the fates that writes will have in this space.
    fn predict(&self, writes: &[Write], mut space: Space, tally: &mut Tally) {
        let find = |slot: &Slot| self.old.candidate(*slot);
        let mut missing = Vec::new();
        let mut queues = Vec::new();
        for write in writes {
            let candidate = find(&write.slot);
            let bytes = candidate.entry.cost(&candidate.key);
            let record_bytes = if candidate.is_recorded { UNDO_RECORD_COST } else { 0 };
            if !write.has_room && !space.take(bytes, record_bytes, candidate.mode.victims) {
                missing.push(write.slot);
                tally.add(Fate::NoRoom, &candidate.key, &candidate.entry);
            } else if candidate.turn().is_some() {
                queues.push(write);
            } else {
                tally.add(Fate::Judged(write.verdict), &candidate.key, &candidate.entry);
            }
        }
        // Only the jobs that are missing hold a queue back.
        let mut jobs = Jobs::new(missing.iter().map(find), std::iter::empty());
        missing.iter().for_each(|slot| jobs.note_missing(&find(slot)));
        queues.sort_by_cached_key(|write| find(&write.slot).turn());
        for write in queues {
            let queue = find(&write.slot);
            let fate = if missing.is_empty() || jobs.admit(&queue) {
                Fate::Judged(write.verdict)
            } else {
                Fate::HeldBack
            };
            tally.add(fate, &queue.key, &queue.entry);
        }
    }

    /// Whether [`Undo::restore`] has a key to try.
    pub(crate) fn has_writes(&self) -> bool {
        !self.plan.staged.is_empty() || !self.plan.queues.is_empty()
    }

    /// Removes the temporary copies of an undo that was killed.
    pub(crate) fn remove_copies(&mut self) -> Result<(), Error> {
        copies::remove_all(&mut self.socket)
    }

    /// Writes the keys, and replaces their part of the preview by the results.
    pub(crate) fn restore(self, tally: &mut Tally, progress: &mut dyn FnMut(u64, u64)) -> Result<(), Error> {
        let Undo { old, layout, socket, room, plan } = self;
        let mut writer = Writer { old: &old, layout, socket, room, copies: Default::default() };
        tally.0.retain(|fate, _| !fate.writes() && !matches!(fate, Fate::NoRoom | Fate::HeldBack));
        let settled = tally.keys();
        let total = (plan.staged.len() + plan.queues.len()) as u64;
        match plan.run(&mut writer, tally, &mut |tally| progress(tally.keys() - settled, total)) {
            Err(outage @ Error::Unreachable(_)) => Err(outage),
            // A failure leaves copies, and so does a piece that arrives late after a failover.
            result => result.and(copies::remove_all(&mut writer.socket)),
        }
    }
}

impl Plan {
    fn run(
        self,
        writer: &mut Writer<'_>,
        tally: &mut Tally,
        progress: &mut dyn FnMut(&Tally),
    ) -> Result<(), Error> {
        let Plan { mut all, staged, mut queues } = self;
        let old = writer.old;
        let find = |slot: &Slot| old.candidate(*slot);
        let mut jobs = Jobs::new(all.iter().map(find), staged.iter().chain(&queues).map(find));
        for batch in old.batches(&staged) {
            for (candidate, fate) in batch.iter().zip(writer.stage(&batch)?) {
                let Some(fate) = fate else {
                    queues.push(candidate.slot);
                    continue;
                };
                if !matches!(fate, Fate::Judged(_)) {
                    jobs.note_missing(candidate);
                }
                tally.add(fate, &candidate.key, &candidate.entry);
            }
            progress(tally);
        }

        // A cache may have evicted a job since this run or an earlier one has returned it.
        all.retain(|slot| jobs.expects(&old.candidate(*slot)));
        for batch in old.batches(&all) {
            writer.replace_lost(batch)?.iter().for_each(|job| jobs.note_missing(job));
        }

        queues.sort_by_cached_key(|slot| old.candidate(*slot).turn());
        for batch in old.batches(&queues) {
            let (ready, held): (Vec<_>, Vec<_>) = batch.into_iter().partition(|queue| jobs.admit(queue));
            writer.discard(&held)?;
            held.iter().for_each(|queue| tally.add(Fate::HeldBack, &queue.key, &queue.entry));
            for (queue, fate) in ready.iter().zip(writer.publish(&ready)?) {
                tally.add(fate, &queue.key, &queue.entry);
            }
            progress(tally);
        }
        Ok(())
    }
}
