//! DUMP and RESTORE. `rdb::payload` has the format.

use super::stream::check_piece;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::rdb::payload::{self, Invalid};
use crate::engine::store::{Collection, Entry, Fault, Stream, Value, View};
use crate::model::limits::{MAX_DEADLINE_MS, MAX_RESULT_BYTES};
use crate::model::{ClockOffset, Edit, Elements, Expiry, Key, Kind, Timestamp};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("generic", &[
    row("dump", 2, "key", "2.6.0", "readonly keyspace random")
        .summary("Returns the value of a key as a payload for RESTORE").key(1, "RO access").run(dump),
    row("restore", -4, "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]", "2.6.0", "write denyoom keyspace dangerous")
        .summary("Creates a key from a payload of DUMP").adds("restore").key(1, "OW update").run(restore),
]);

#[derive(Default)]
struct Options {
    replaces: bool,
    is_absolute: bool,
    /// Adds the elements to the key. `kvorum import` builds large collections this way.
    appends: bool,
}

fn dump(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let now = view.now();
    let entry = view.get(&request.key(1)?)?;
    let (bytes, value) = (entry.map_or(0, Entry::size), entry.map(|entry| live(entry.value.clone(), now)));
    view.reserve(bytes)?;
    output.bulk_or_null(value.map(|value| payload::encode(&value.shifted(view.clock_offset))));
    Ok(())
}

fn restore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (options, key, now) = (options(request)?, request.key(1)?, view.now());
    if !options.replaces && !options.appends && view.peek(&key)?.is_some() {
        return Err(Failure::of("BUSYKEY Target key name already exists."));
    }
    let ttl =
        u64::try_from(request.integer(2)?).map_err(|_| Failure::of("ERR Invalid TTL value, must be >= 0"))?;
    let offset = view.clock_offset;
    let start = if options.is_absolute { 0 } else { view.wall_time().0 };
    let deadline = (ttl > 0).then(|| offset.to_cluster(Timestamp((start + ttl).min(MAX_DEADLINE_MS))));
    let mut value = decode(request.word(3), offset, view)?;
    if deadline.is_some_and(|deadline| deadline <= now) {
        view.delete(&key)?;
    } else {
        complete_stream(&mut value, options.appends.then_some(&key), view)?;
        put(view, &key, Entry { value, deadline }, options.appends)?;
    }
    output.simple("OK");
    Ok(())
}

/// The clock of the payload is ahead of cluster time by `offset`.
pub(super) fn decode(payload: &[u8], offset: ClockOffset, view: &mut View<'_>) -> Result<Value, Failure> {
    let decoded = payload::decode_within(payload, &mut |bytes| view.reserve(bytes).is_ok());
    view.check()?;
    let value = decoded.map_err(|invalid| match invalid {
        Invalid::Checksum => Failure::of("ERR DUMP payload version or checksum are wrong"),
        Invalid::TooLarge => Fault::TooLarge(MAX_RESULT_BYTES).into(),
        Invalid::Type | Invalid::Format => Failure::of("ERR Bad data format"),
    })?;
    Ok(live(value.shifted(offset.reversed()), view.now()))
}

/// Checks a stream, or a piece of the stream at `base`, and adds the elements that it lacks.
pub(super) fn complete_stream(
    value: &mut Value,
    base: Option<&Key>,
    view: &mut View<'_>,
) -> Result<(), Failure> {
    if let Value::Collection(collection) = value
        && collection.kind() == Kind::Stream
        && !collection.is_empty()
    {
        if collection.iter().any(|(_, value)| value.len() as u64 > view.max_value_bytes()) {
            return Err(Failure::TOO_LONG);
        }
        let base = match base {
            Some(key) => view.collection(key, Kind::Stream)?.clone(),
            None => Collection::new(Kind::Stream),
        };
        collection.append(check_piece(&Stream::new(base), collection)?);
    }
    Ok(())
}

pub(super) fn put(
    view: &mut View<'_>,
    key: &Key,
    Entry { value, deadline }: Entry,
    appends: bool,
) -> Result<(), Fault> {
    match value {
        Value::String(string) => view.put(key, string, deadline.map_or(Expiry::Never, Expiry::At)),
        Value::Collection(collection) => {
            write(view, key, &collection, appends)?;
            deadline.map_or(Ok(()), |deadline| view.expire(key, Expiry::At(deadline)))
        }
    }
}

fn options(request: &Request<'_>) -> Result<Options, Failure> {
    let (mut args, mut options) = (request.args(4), Options::default());
    let (mut has_idle_time, mut has_frequency) = (false, false);
    while !args.is_empty() {
        if args.flag("REPLACE") {
            options.replaces = true;
        } else if args.flag("ABSTTL") {
            options.is_absolute = true;
        } else if args.flag("APPEND") {
            options.appends = true;
        } else if !has_frequency && args.option("IDLETIME", 1) {
            has_idle_time = true;
            if args.integer()? < 0 {
                return Err(Failure::of("ERR Invalid IDLETIME value, must be >= 0"));
            }
        } else if !has_idle_time && args.option("FREQ", 1) {
            has_frequency = true;
            if !(0..=255).contains(&args.integer()?) {
                return Err(Failure::of("ERR Invalid FREQ value, must be >= 0 and <= 255"));
            }
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    Ok(options)
}

fn write(view: &mut View<'_>, key: &Key, collection: &Collection, appends: bool) -> Result<(), Fault> {
    let (kind, elements) = (collection.kind(), || Elements::from_pairs(collection.iter()));
    if appends || collection.has_deadlines() {
        // The view checks an edit only once it is encoded.
        view.reserve(collection.cost() as usize)?;
    }
    match kind {
        _ if !appends => view.store(key, kind, collection.iter())?,
        _ if collection.is_empty() => {}
        Kind::List => {
            let rank = view.length_to_push(key)?;
            view.push(key, rank, elements())?;
        }
        _ => view.edit(key, kind, Edit::Put(elements()))?,
    }
    if collection.has_deadlines() {
        view.edit(key, kind, Edit::Expire(Elements::from_pairs(collection.deadline_pairs())))?;
    }
    Ok(())
}

/// The value without its expired fields.
fn live(value: Value, now: Timestamp) -> Value {
    match &value {
        Value::Collection(collection) => collection.without_expired(now).map_or(value, Value::Collection),
        Value::String(_) => value,
    }
}
