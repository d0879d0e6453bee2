//! Commands on how a key is stored. They are no use of the key.

use crate::engine::commands::protocol::{Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, Value, View};
use crate::model::Kind;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("generic", &[
    row("object|encoding", 3, "key", "2.2.3", "readonly keyspace random")
        .summary("Returns the encoding that Redis would use for the value").key(2, "RO").run(encoding),
    row("object|idletime", 3, "key", "2.2.3", "readonly keyspace random")
        .summary("Fails for an existing key: Kvorum tracks LRU order, not access times").key(2, "RO").run(idle_time),
    row("object|refcount", 3, "key", "2.2.3", "readonly keyspace random")
        .summary("Always returns 1").key(2, "RO").run(reference_count),
]);

#[rustfmt::skip]
pub(crate) const SERVER_COMMANDS: Family = Family::new("server", &[
    row("memory|usage", -3, "key [SAMPLES count]", "4.0.0", "readonly")
        .summary("Returns the accounted bytes of a key").key(2, "RO").run(memory_usage),
]);

/// The thresholds at which Redis changes its encodings by default.
const EMBSTR_BYTES: usize = 44;
const LISTPACK_ELEMENTS: usize = 128;
const LISTPACK_FIELDS: usize = 512;
const LISTPACK_ELEMENT_BYTES: usize = 64;
const LIST_NODE_BYTES: u64 = 8 << 10;
const INTSET_ELEMENTS: usize = 512;

/// The encoding that Redis would choose for the value, because clients rely on it.
fn encoding(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.bulk_or_null(view.peek(&request.key(2)?)?.map(|entry| match &entry.value {
        Value::String(string) if integer(string).is_some() => "int",
        Value::String(string) if string.len() <= EMBSTR_BYTES => "embstr",
        Value::String(_) => "raw",
        Value::Collection(collection) => collection_encoding(collection),
    }));
    Ok(())
}

fn collection_encoding(collection: &Collection) -> &'static str {
    let maximum = if collection.kind() == Kind::Hash { LISTPACK_FIELDS } else { LISTPACK_ELEMENTS };
    let is_small = collection.len() <= maximum
        && collection.iter().all(|(name, value)| name.len().max(value.len()) <= LISTPACK_ELEMENT_BYTES);
    match collection.kind() {
        Kind::List if collection.cost() <= LIST_NODE_BYTES => "listpack",
        Kind::List => "quicklist",
        Kind::Stream => "stream",
        Kind::Set if is_intset(collection) => "intset",
        _ if is_small && collection.has_deadlines() => "listpackex",
        _ if is_small => "listpack",
        Kind::SortedSet => "skiplist",
        _ => "hashtable",
    }
}

/// Whether Redis would keep a set as a sorted array of integers.
pub(super) fn is_intset(set: &Collection) -> bool {
    fits_intset(set.iter().map(|(member, _)| member))
}

/// As [`is_intset`], for members that are not stored.
pub(super) fn fits_intset<'a>(mut members: impl ExactSizeIterator<Item = &'a [u8]>) -> bool {
    members.len() <= INTSET_ELEMENTS && members.all(|member| integer(member).is_some())
}

fn integer_or_null(number: Option<u64>, output: &mut Output) -> Result<(), Failure> {
    match number {
        Some(number) => output.integer(number as i64),
        None => output.null(),
    }
    Ok(())
}

/// Redis replies in the same way under LFU.
fn idle_time(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    if view.peek(&request.key(2)?)?.is_some() {
        return Err(Failure::of(
            "ERR idle time not tracked: Kvorum records the order of uses, but not their times",
        ));
    }
    integer_or_null(None, output)
}

fn reference_count(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    integer_or_null(view.peek(&request.key(2)?)?.map(|_| 1), output)
}

fn memory_usage(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut args = request.args(3);
    while args.option("SAMPLES", 1) {
        if args.integer()? < 0 {
            return Err(Failure::SYNTAX);
        }
    }
    args.finish()?;
    let key = request.key(2)?;
    integer_or_null(view.peek(&key)?.map(|entry| entry.cost(&key)), output)
}
