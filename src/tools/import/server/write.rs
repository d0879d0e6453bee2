//! The commands that write values to the target.

use super::link::Link;
use super::value::Kind;
use crate::model::Database;
use crate::model::limits::{MAX_LONG_KEY_BYTES, MAX_LONG_VALUE_BYTES, MAX_VALUE_BYTES};
use crate::tools::client::{Cmd, Value, cmd};
use crate::tools::import::error::KeyError;

pub(crate) const CONFLICT: &str = "the target has another value or TTL; --overwrite replaces it";

/// Most commands for one key in a pipeline.
const PIPELINE_COMMANDS: usize = 1_000;

/// A long string is written in pieces of this size, because its staging as a whole would delay other writes.
const PIECE_BYTES: usize = 1 << 20;

pub(crate) const COPY_EVICTED: &str = "its temporary copy was evicted or deleted while it was written";

/// Runs any number of commands for one key.
pub(crate) fn send(target: &mut Link, commands: impl IntoIterator<Item = Cmd>) -> Result<(), KeyError> {
    let mut commands = commands.into_iter().peekable();
    while commands.peek().is_some() {
        target.all(&commands.by_ref().take(PIPELINE_COMMANDS).collect::<Vec<_>>())?;
    }
    Ok(())
}

pub(crate) fn no_database() -> String {
    format!("Kvorum has the databases 0 to {}", Database::COUNT - 1)
}

pub(crate) fn check_key(key: &[u8]) -> Result<(), String> {
    match (1..=MAX_LONG_KEY_BYTES).contains(&key.len()) {
        true => Ok(()),
        false => Err(format!("the key has {} bytes; Kvorum allows 1 to {MAX_LONG_KEY_BYTES}", key.len())),
    }
}

/// Rejects a size that no setting allows.
pub(crate) fn check_size(bytes: u64) -> Result<(), String> {
    match bytes > MAX_LONG_VALUE_BYTES {
        true => Err(format!("a value of {bytes} bytes exceeds Kvorum's maximum of {MAX_LONG_VALUE_BYTES}")),
        false => Ok(()),
    }
}

/// Whether a string is written in [`pieces`].
pub(crate) fn is_long(string: &[u8]) -> bool {
    string.len() as u64 > MAX_VALUE_BYTES
}

/// The commands that write a string to the absent key `copy`. The last piece goes first, and gives the string its length. So
/// a later one that replies with another length shows that the copy was lost meanwhile.
pub(crate) fn pieces(copy: &[u8], string: &[u8]) -> impl Iterator<Item = Cmd> {
    let pieces = string.chunks(PIECE_BYTES).enumerate().rev();
    pieces.map(move |(number, piece)| cmd("SETRANGE").arg(copy).arg(number * PIECE_BYTES).arg(piece).take())
}

/// Writes a long string to `copy`.
pub(crate) fn long_string(target: &mut Link, copy: &[u8], string: &[u8]) -> Result<(), KeyError> {
    target.call(cmd("UNLINK").arg(copy))?;
    pieces(copy, string).try_for_each(|piece| match target.call(&piece)? == Value::Int(string.len() as i64) {
        true => Ok(()),
        false => Err(COPY_EVICTED.to_owned().into()),
    })
}

pub(crate) fn check_sizes(words: &[Vec<u8>]) -> Result<(), String> {
    words.iter().try_for_each(|word| check_size(word.len() as u64))
}

/// The commands that add elements to a collection. Each takes elements until it has `part_bytes`.
pub(crate) fn additions(key: &[u8], kind: Kind, words: &[Vec<u8>], part_bytes: usize) -> Vec<Cmd> {
    let name = match kind {
        Kind::Hash => "HSET",
        Kind::Set => "SADD",
        Kind::SortedSet => "ZADD",
        _ => "RPUSH",
    };
    let mut commands: Vec<Cmd> = Vec::new();
    let mut bytes = 0;
    for element in words.chunks(kind.width()) {
        let more: usize = element.iter().map(Vec::len).sum();
        if commands.is_empty() || bytes + more > part_bytes {
            commands.push(cmd(name).arg(key).take());
            bytes = 0;
        }
        bytes += more;
        let command = commands.last_mut().expect("the first element starts a command");
        match (kind, element) {
            (Kind::SortedSet, [member, score]) => command.arg(score).arg(member),
            _ => command.arg(element),
        };
    }
    commands
}

/// The command that writes a string with its deadline. It replies null if it keeps an existing key.
pub(crate) fn set(key: &[u8], deadline_ms: Option<u64>, value: &[Vec<u8>], overwrite: bool) -> Cmd {
    let mut set = cmd("SET").arg(key).arg(value).take();
    if let Some(deadline_ms) = deadline_ms {
        set.arg("PXAT").arg(deadline_ms);
    }
    if !overwrite {
        set.arg("NX");
    }
    set
}

/// The commands that give a complete copy its deadline and its name. The last replies 0 if it keeps an existing key.
pub(crate) fn publication(copy: &[u8], key: &[u8], deadline_ms: Option<u64>, overwrite: bool) -> Vec<Cmd> {
    let expire = deadline_ms.map(|deadline_ms| cmd("PEXPIREAT").arg(copy).arg(deadline_ms).take());
    let rename = cmd(if overwrite { "RENAME" } else { "RENAMENX" }).arg(copy).arg(key).take();
    expire.into_iter().chain([rename]).collect()
}
