//! Turns the commands of the source into scripts that apply each of them once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use super::notices::Notices;
use super::replica::Position;
use super::scope::{Scope, select};
use crate::engine::commands::offline;
use crate::model::limits::{MAX_STAGED_BYTES, MAX_TRANSACTION_BYTES};
use crate::model::{Database, HashSlot, sha1_hex};
use crate::tools::client::{Cmd, ErrorKind, cmd};
use crate::tools::import::error::{Error, KeyError};
use crate::tools::import::replay::{Failures, divide};
use crate::tools::import::server::layout::Layout;
use crate::tools::import::server::link::{Reply, words};
use crate::tools::import::server::store::Store;
use crate::tools::import::server::value::{Words, number};
use crate::tools::import::server::write;

/// The first key has the offset. The arguments are the last offset, the database of the keys, and for each command its
/// offset, database, length and words. Further keys are lists of more commands, in which a repeated push is harmless.
/// Returns the offset and the error of each command that has failed.
pub(super) const SCRIPT: &str = "\
local done, database, failures = tonumber(redis.call('GET', KEYS[1]) or 0), ARGV[2], {}
if tonumber(ARGV[1]) <= done then return failures end
for part = 2, #KEYS do
  if redis.call('EXISTS', KEYS[part]) == 0 then return redis.error_reply('ERR a staged part is missing') end
end
redis.call('SET', KEYS[1], ARGV[1])
local function use(wanted)
  if wanted ~= database then
    database = wanted
    redis.call('SELECT', database)
  end
end
local function run(words, at)
  while words[at] do
    local offset, last = tonumber(words[at]), at + 2 + words[at + 2]
    if offset > done then
      done = offset
      use(words[at + 1])
      local reply = redis.pcall(unpack(words, at + 3, last))
      if type(reply) == 'table' and reply.err then
        table.insert(failures, words[at])
        table.insert(failures, reply.err)
      end
    end
    at = last + 1
  end
end
run(ARGV, 3)
for part = 2, #KEYS do
  use(ARGV[2])
  run(redis.call('LRANGE', KEYS[part], 0, -1), 1)
  use(ARGV[2])
  redis.call('DEL', KEYS[part])
  collectgarbage()
end
return failures";

static SHA: LazyLock<String> = LazyLock::new(|| sha1_hex(SCRIPT.as_bytes()));

/// The maximum for a command that cannot be divided. A longer one would end its script, with the commands after it.
const MAX_UNDIVIDED_WORDS: usize = 7_900;

/// The size of a request, unless it has a single command. Counting [`WORD_BYTES`] also bounds its arguments.
const PART_BYTES: usize = 1 << 20;
const WORD_BYTES: usize = 16;

/// A script that times out this often is too slow for the target.
const MAX_TIMEOUTS: u32 = 2;

const IN_PARTS: &str = "a large transaction or command of the source was applied in parts";

struct Command {
    /// Commands of one transaction have the same number.
    unit: u64,
    offset: u64,
    database: u64,
    words: Words,
}

/// The positions in a batch of the commands of one request.
#[derive(Clone, Default)]
struct Part {
    commands: Vec<usize>,
    bytes: usize,
}

/// The commands of some whole transactions.
#[derive(Default)]
pub(super) struct Batch {
    commands: Vec<Command>,
    /// The parts that have yet to run.
    slots: BTreeMap<HashSlot, Vec<Part>>,
    /// By the offset of the command.
    errors: BTreeMap<u64, String>,
    timeouts: u32,
    units: u64,
    pub(super) bytes: usize,
}

impl Batch {
    /// Starts a transaction, or a command outside of any.
    pub(super) fn begin_unit(&mut self) {
        self.units += 1;
    }

    /// Adds a command that ends at `end`, and returns its slots.
    pub(super) fn push(
        &mut self,
        layout: &Layout,
        end: &Position,
        words: Words,
    ) -> Result<BTreeSet<HashSlot>, Error> {
        let (divided, mut all) = (divide(words, layout.is_split()), BTreeSet::new());
        // A command has more bytes than divisions, so each of them gets an offset within it.
        for (offset, words) in (end.offset + 1 - divided.len() as u64..).zip(divided) {
            let bytes = size(&words) + WORD_BYTES * (words.len() + 3);
            match admit(layout, end.database, &words) {
                Ok(slot) => {
                    let parts = self.slots.entry(slot).or_default();
                    let mut part = parts.pop_if(|last| last.bytes + bytes <= PART_BYTES).unwrap_or_default();
                    part.commands.push(self.commands.len());
                    part.bytes += bytes;
                    parts.push(part);
                    all.insert(slot);
                }
                Err(error) => _ = self.errors.insert(offset, error.into_reason()?),
            }
            self.bytes += bytes;
            self.commands.push(Command { unit: self.units, offset, database: end.database, words });
        }
        Ok(all)
    }

    /// Runs one script for each slot. It may be repeated after a failure.
    pub(super) fn run(
        &mut self,
        scope: &Scope,
        target: &mut Store,
        notices: &mut Notices<'_>,
    ) -> Result<(), KeyError> {
        let (mut commands, mut sent) = (Vec::new(), Vec::new());
        for (slot, parts) in &self.slots {
            let [part] = &parts[..] else { continue };
            let (database, key) = scope.offset_key(*slot);
            if std::mem::replace(&mut target.database, database) != database {
                commands.push(cmd("SELECT").arg(database).take());
                sent.push(None);
            }
            commands.push(self.inline_script(database, &key, &part.commands));
            sent.push(Some(*slot));
        }
        for (slot, reply) in sent.into_iter().zip(target.link.pipeline(&commands)?) {
            match (slot, self.record(reply)) {
                (Some(slot), Ok(())) => _ = self.slots.remove(&slot),
                (Some(_), Err(KeyError::Omit(_))) => {}
                (_, result) => result?,
            }
        }
        for (slot, parts) in self.slots.clone() {
            let (database, key) = scope.offset_key(slot);
            select(target, database)?;
            if parts.len() == 1 || !self.run_whole(&key, &parts, target, notices)? {
                self.run_in_steps(&key, &parts, target, notices)?;
            }
            self.slots.remove(&slot);
        }
        Ok(())
    }

    /// Reports the commands that have failed, and follows their keys.
    pub(super) fn track(self, failures: &mut Failures, notices: &mut Notices<'_>) {
        for Command { offset, database, words, .. } in &self.commands {
            let error = self.errors.get(offset);
            let left = failures.track(*database, words, error.map(String::as_str));
            if let Some(error) = error {
                failures.0.extend(left.into_iter().map(|place| (place, error.clone())));
                notices.warn(format!("{} is skipped: {error}", words[0].escape_ascii()));
            }
        }
    }

    /// Runs the parts in one script. Returns false if the limits of the target forbid that.
    fn run_whole(
        &mut self,
        key: &[u8],
        parts: &[Part],
        target: &mut Store,
        notices: &mut Notices<'_>,
    ) -> Result<bool, Error> {
        let name = |part: &Part| {
            let first = self.commands[part.commands[0]].offset;
            [key, format!(":{first}-{}", self.last_offset(&part.commands)).as_bytes()].concat()
        };
        let keys = Vec::from_iter([key.to_vec()].into_iter().chain(parts.iter().map(name)));
        let staged = self.run_staged(&keys, parts, target, notices);
        if !matches!(&staged, Err(KeyError::Stop(error)) if error.is_unreachable()) {
            target.link.require(cmd("UNLINK").arg(&keys[1..]))?;
        }
        let Err(error) = staged else { return Ok(true) };
        notices.warn(format!("{IN_PARTS}: {}", error.into_reason()?));
        Ok(false)
    }

    /// Runs scripts that shrink until the target accepts them. They end between transactions where they can.
    ///
    /// A pipeline could apply a script after an earlier one has failed, whose commands would then count as done.
    fn run_in_steps(
        &mut self,
        key: &[u8],
        parts: &[Part],
        target: &mut Store,
        notices: &mut Notices<'_>,
    ) -> Result<(), KeyError> {
        let mut step = usize::MAX;
        for mut rest in parts.iter().map(|part| &part.commands[..]) {
            while !rest.is_empty() {
                let unit = |at: usize| rest.get(at).map(|command| self.commands[*command].unit);
                let boundary = (1..=step.min(rest.len())).rfind(|at| unit(*at) != unit(at - 1));
                if boundary.is_none() && parts.len() == 1 {
                    notices.warn(IN_PARTS.to_owned());
                }
                let (now, later) = rest.split_at(boundary.unwrap_or(step));
                let script = self.inline_script(target.database, key, now);
                match self.record(target.link.pipeline(&[script])?.remove(0)) {
                    Ok(()) => rest = later,
                    Err(KeyError::Omit(_)) if now.len() > 1 => step = now.len() / 2,
                    Err(error) => return Err(error),
                }
                notices.ending.step();
            }
        }
        Ok(())
    }

    fn run_staged(
        &mut self,
        keys: &[Vec<u8>],
        parts: &[Part],
        target: &mut Store,
        notices: &Notices<'_>,
    ) -> Result<(), KeyError> {
        let commands = parts.iter().flat_map(|part| &part.commands);
        if self.timeouts >= MAX_TIMEOUTS
            || commands.map(|at| size(&self.commands[*at].words)).sum::<usize>() > MAX_STAGED_BYTES
        {
            return Err("the target cannot write it in one step".to_owned().into());
        }
        for (key, part) in keys[1..].iter().zip(parts) {
            target.link.call(&self.with_commands(cmd("RPUSH").arg(key).take(), &part.commands))?;
            notices.ending.step();
        }
        let script = self.script(target.database, keys, &parts[parts.len() - 1].commands);
        let replies = target.link.pipeline(&[script]).inspect_err(|_| self.timeouts += 1);
        notices.ending.step();
        self.record(replies?.remove(0))
    }

    fn inline_script(&self, database: u32, key: &[u8], commands: &[usize]) -> Cmd {
        self.with_commands(self.script(database, &[key.to_vec()], commands), commands)
    }

    fn script(&self, database: u32, keys: &[Vec<u8>], last: &[usize]) -> Cmd {
        cmd("EVALSHA").arg(&*SHA).arg(keys.len()).arg(keys).arg(self.last_offset(last)).arg(database).take()
    }

    fn with_commands(&self, mut request: Cmd, commands: &[usize]) -> Cmd {
        for Command { offset, database, words, .. } in commands.iter().map(|at| &self.commands[*at]) {
            request.arg(offset).arg(database).arg(words.len()).arg(words);
        }
        request
    }

    fn last_offset(&self, commands: &[usize]) -> u64 {
        commands.last().map_or(0, |at| self.commands[*at].offset)
    }

    /// Keeps the errors that a script returns.
    fn record(&mut self, reply: Reply) -> Result<(), KeyError> {
        let failures = words(reply.map_err(|reason| match reason.kind {
            // A new connection loads the script again.
            ErrorKind::NoScript => Error::Unreachable(reason.text).into(),
            _ => KeyError::Omit(reason),
        })?);
        for [offset, error] in failures.as_chunks().0 {
            let error = format!(
                "the target replied {}",
                String::from_utf8_lossy(error).replace(char::is_control, " ")
            );
            self.errors.extend(number(offset).map(|offset| (offset, error)));
        }
        Ok(())
    }
}

pub(super) fn size(words: &[Vec<u8>]) -> usize {
    words.iter().map(Vec::len).sum()
}

/// The slot of a command that a script can run.
fn admit(layout: &Layout, database: u64, words: &Words) -> Result<HashSlot, KeyError> {
    let database = Database::new(database).map_err(|_| write::no_database())?;
    write::check_sizes(words)?;
    if words.len() > MAX_UNDIVIDED_WORDS {
        return Err(format!("it has more than {MAX_UNDIVIDED_WORDS} arguments").into());
    }
    if size(words) > MAX_TRANSACTION_BYTES {
        return Err(format!("it has more than {MAX_TRANSACTION_BYTES} bytes").into());
    }
    slot_of(layout, database, words)
}

fn slot_of(layout: &Layout, database: Database, words: &Words) -> Result<HashSlot, KeyError> {
    if !layout.is_split() {
        return Ok(HashSlot::TOGETHER);
    }
    let slots =
        BTreeSet::from_iter(offline::effects(words)?.iter().map(|(key, _)| layout.slot(database, key)));
    if slots.len() > 1 {
        let message = format!(
            "the source has run {} on keys of several hash slots, which the shards of the target reject: keep those \
             keys together with `kvorum shard place`, and start again",
            words[0].escape_ascii()
        );
        return Err(Error::Rejected(message).into());
    }
    Ok(slots.first().copied().ok_or_else(|| "it has no key".to_owned())?)
}
