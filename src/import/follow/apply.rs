//! Turns the commands of the source into scripts that apply each of them once.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::{Cmd, ErrorKind, cmd};
use crate::commands::offline;
use crate::import::error::{Error, KeyError};
use crate::import::server::layout::Layout;
use crate::import::server::link::text;
use crate::import::server::store::Store;
use crate::import::server::value::{Words, is};
use crate::import::server::write;
use crate::model::{Database, HashSlot, sha1_hex};

/// The arguments are the last offset, and for each command its offset, database, length and words. Returns the first
/// error of a command.
pub(super) const SCRIPT: &str = "\
local done = tonumber(redis.call('GET', KEYS[1]) or 0)
if tonumber(ARGV[1]) <= done then return end
redis.call('SET', KEYS[1], ARGV[1])
local at, count, database, failure = 2, #ARGV
while at <= count do
  local last = at + 2 + ARGV[at + 2]
  if tonumber(ARGV[at]) > done then
    if ARGV[at + 1] ~= database then
      database = ARGV[at + 1]
      redis.call('SELECT', database)
    end
    local reply = redis.pcall(unpack(ARGV, at + 3, last))
    if not failure and type(reply) == 'table' and reply.err then failure = ARGV[at + 3] .. ': ' .. reply.err end
  end
  at = last + 1
end
return failure";

/// The label of the key that has the offset of a slot.
const LABEL: &str = "offset";

/// Lua passes at most 8,000 arguments, so a longer command is divided. The number is even, for pairs.
const MAX_WORDS: usize = 4_000;

/// The maximum for a command that cannot be divided. A longer one would end its script, with the commands after it.
const MAX_UNDIVIDED_WORDS: usize = 7_900;

/// Commands that end with `FIELDS count`, and the fields or pairs.
const WITH_FIELDS: [&str; 3] = ["hpexpireat", "hpersist", "hsetex"];

/// Commands with a key and any number of elements or pairs.
const VARIADIC: [&str; 12] =
    ["rpush", "lpush", "rpushx", "lpushx", "sadd", "srem", "hset", "hmset", "hdel", "zrem", "pfadd", "xdel"];

const ZADD_OPTIONS: [&str; 5] = ["nx", "xx", "gt", "lt", "ch"];

/// The commands of some whole transactions.
#[derive(Default)]
pub(super) struct Batch {
    /// The last offset and the further arguments of each script.
    scripts: BTreeMap<HashSlot, (u64, Words)>,
    pub(super) bytes: usize,
}

impl Batch {
    /// Adds a command that ends at `offset`, and returns its slots.
    pub(super) fn push(
        &mut self,
        layout: &Layout,
        offset: u64,
        database: u64,
        words: Words,
    ) -> Result<BTreeSet<HashSlot>, KeyError> {
        let database = Database::new(database).map_err(|_| write::no_database())?;
        write::check_sizes(&words)?;
        let mut all = BTreeSet::new();
        for part in divide(words, layout.is_split()) {
            if part.len() > MAX_UNDIVIDED_WORDS {
                let name = part[0].escape_ascii();
                return Err(
                    format!("{name} is skipped: it has more than {MAX_UNDIVIDED_WORDS} arguments").into()
                );
            }
            let slot = slot_of(layout, database, &part)?;
            let (last, arguments) = self.scripts.entry(slot).or_default();
            *last = offset;
            self.bytes += part.iter().map(|word| word.len() + 16).sum::<usize>();
            let head = [offset, database.number().into(), part.len() as u64];
            arguments.extend(head.map(|number| number.to_string().into_bytes()).into_iter().chain(part));
            all.insert(slot);
        }
        Ok(all)
    }

    /// Runs the scripts, and returns the errors of commands. It may be repeated after a failure.
    pub(super) fn run(&self, layout: &Layout, target: &mut Store) -> Result<Vec<String>, Error> {
        let (sha, mut commands) = (sha1_hex(SCRIPT.as_bytes()), Vec::<Cmd>::new());
        for (slot, (last, arguments)) in &self.scripts {
            let (database, key) = layout.in_slot(*slot, LABEL);
            let database = u32::from(database.number());
            if std::mem::replace(&mut target.database, database) != database {
                commands.push(cmd("SELECT").arg(database).take());
            }
            commands.push(cmd("EVALSHA").arg(&sha).arg(1).arg(key).arg(last).arg(arguments).take());
        }
        let replies = target.link.pipeline(&commands)?.into_iter();
        let replies = replies.collect::<Result<Vec<_>, _>>().map_err(|reason| match reason.kind {
            // A new connection loads the script again.
            ErrorKind::NoScript => Error::Unreachable(reason.text),
            _ => Error::Rejected(reason.text),
        })?;
        Ok(replies.into_iter().map(text).filter(|error| !error.is_empty()).collect())
    }
}

fn slot_of(layout: &Layout, database: Database, words: &Words) -> Result<HashSlot, KeyError> {
    if !layout.is_split() {
        return Ok(HashSlot::TOGETHER);
    }
    let slots = BTreeSet::from_iter(offline::keys(words)?.iter().map(|key| layout.slot(database, key)));
    if slots.len() > 1 {
        let message = format!(
            "the source has run {} on keys of several hash slots, which the shards of the target reject: keep those \
             keys together with `kvorum shard place`, and start again",
            words[0].escape_ascii()
        );
        return Err(Error::Rejected(message).into());
    }
    Ok(slots.first().copied().ok_or_else(|| format!("{} has no key", words[0].escape_ascii()))?)
}

/// Commands with the same effect, none of which is too long or, with several shards, has independent keys.
fn divide(words: Words, is_split: bool) -> Vec<Words> {
    let has = |names: &[&str]| names.iter().any(|name| is(&words, name));
    let (head, step) = if has(&["mset", "msetnx"]) {
        (1, if is_split { 2 } else { MAX_WORDS })
    } else if has(&["del", "unlink"]) {
        (1, if is_split { 1 } else { MAX_WORDS })
    } else if words.len() <= MAX_WORDS {
        return vec![words];
    } else if has(&WITH_FIELDS)
        && let Some(at) = (2..8).find(|at| is(&words[*at..], "fields"))
    {
        let width = if has(&["hsetex"]) { 2 } else { 1 };
        let counted = |part: &[Vec<u8>]| {
            [&words[..=at], &[(part.len() / width).to_string().into_bytes()], part].concat()
        };
        return words[at + 2..].chunks(MAX_WORDS).map(counted).collect();
    } else if has(&["zadd"]) {
        let is_option = |at: &usize| ZADD_OPTIONS.iter().any(|name| is(&words[*at..], name));
        (2 + (2..).take_while(is_option).count(), MAX_WORDS)
    } else if has(&["xack"]) {
        (3, MAX_WORDS)
    } else if has(&VARIADIC) {
        (2, MAX_WORDS)
    } else {
        return vec![words];
    };
    words[head..].chunks(step).map(|part| [&words[..head], part].concat()).collect()
}
