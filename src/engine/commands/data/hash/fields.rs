//! Reads and writes the fields of a hash.

use super::expiry::put_keeping_deadlines;
use crate::engine::commands::data::keyed::{self, Listing};
use crate::engine::commands::decimal::{Decimal, Number};
use crate::engine::commands::protocol::{Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, View};
use crate::model::Kind;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("hash", &[
    row("hdel", -3, "key field [field ...]", "2.0.0", "write fast hash")
        .summary("Deletes fields of a hash").removes("hdel").key(1, "RW delete").run(hdel),
    row("hexists", 3, "key field", "2.0.0", "readonly fast hash")
        .summary("Checks whether a hash has a field").key(1, "RO").run(hexists),
    row("hget", 3, "key field", "2.0.0", "readonly fast hash")
        .summary("Returns the value of a field").key(1, "RO access").run(hget),
    row("hgetall", 2, "key", "2.0.0", "readonly hash unordered")
        .summary("Returns the fields of a hash with their values").key(1, "RO access").run(hgetall),
    row("hincrby", 4, "key field increment", "2.0.0", "write denyoom fast hash")
        .summary("Adds an integer to the value of a field").adds("hincrby").key(1, "RW access update").run(hincrby),
    row("hincrbyfloat", 4, "key field increment", "2.6.0", "write denyoom fast hash")
        .summary("Adds a floating-point number to the value of a field").adds("hincrbyfloat").key(1, "RW access update").run(hincrbyfloat),
    row("hkeys", 2, "key", "2.0.0", "readonly hash unordered")
        .summary("Lists the field names of a hash").key(1, "RO access").run(hkeys),
    row("hlen", 2, "key", "2.0.0", "readonly fast hash")
        .summary("Counts the fields of a hash").key(1, "RO").run(hlen),
    row("hmget", -3, "key field [field ...]", "2.0.0", "readonly fast hash")
        .summary("Returns the values of several fields").key(1, "RO access").run(hmget),
    row("hmset", -4, "key field value [field value ...]", "2.0.0", "write denyoom fast hash")
        .summary("Sets fields of a hash and returns OK").adds("hset").key(1, "RW update").run(hmset),
    row("hrandfield", -2, "key [count [WITHVALUES]]", "6.2.0", "readonly hash random")
        .summary("Picks fields of a hash at random").key(1, "RO access").run(hrandfield),
    row("hscan", -3, "key cursor [MATCH pattern] [COUNT count] [NOVALUES]", "2.8.0", "readonly hash random")
        .summary("Returns a page of the fields of a hash").key(1, "RO access").run(hscan),
    row("hset", -4, "key field value [field value ...]", "2.0.0", "write denyoom fast hash")
        .summary("Sets fields of a hash and counts the new ones").adds("hset").key(1, "RW update").run(hset),
    row("hsetnx", 4, "key field value", "2.0.0", "write denyoom fast hash")
        .summary("Sets a field unless it exists").adds("hset").key(1, "RW insert").run(hsetnx),
    row("hstrlen", 3, "key field", "3.2.0", "readonly fast hash")
        .summary("Returns the size of a field's value in bytes").key(1, "RO").run(hstrlen),
    row("hvals", 2, "key", "2.0.0", "readonly hash unordered")
        .summary("Lists the values of a hash").key(1, "RO access").run(hvals),
]);

/// The whole hash, without its expired fields.
fn hash<'v>(request: &Request<'_>, view: &'v mut View<'_>) -> Result<&'v Collection, Failure> {
    Ok(view.collection(&request.key(1)?, Kind::Hash)?)
}

/// The value of the field that follows the key.
fn field<'v>(request: &Request<'_>, view: &'v mut View<'_>) -> Result<Option<&'v [u8]>, Failure> {
    let (hash, now) = view.hash(&request.key(1)?)?;
    Ok(hash.field(request.word(2), now).map(|field| field.value))
}

fn set_field(request: &Request<'_>, view: &mut View<'_>, value: &[u8]) -> Result<(), Failure> {
    put_keeping_deadlines(view, &request.key(1)?, [(request.word(2), value)].into_iter())
}

fn set_fields(name: &str, request: &Request<'_>, view: &mut View<'_>) -> Result<usize, Failure> {
    if !request.len().is_multiple_of(2) {
        return Err(Failure::arity(name));
    }
    let pairs = request.words(2).step_by(2).zip(request.words(3).step_by(2));
    keyed::put(view, &request.key(1)?, Kind::Hash, pairs)
}

fn hset(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.count(set_fields("hset", request, view)?);
    Ok(())
}

fn hmset(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    set_fields("hmset", request, view)?;
    output.simple("OK");
    Ok(())
}

fn hsetnx(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let is_new = field(request, view)?.is_none();
    if is_new {
        set_field(request, view, request.word(3))?;
    }
    output.integer(i64::from(is_new));
    Ok(())
}

fn hincrby(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let by = request.integer(3)?;
    let present = field(request, view)?.map_or(Some(0), integer);
    let present = present.ok_or(Failure::of("ERR hash value is not an integer"))?;
    let sum = present.checked_add(by).ok_or(Failure::of("ERR increment or decrement would overflow"))?;
    output.integer(sum);
    set_field(request, view, sum.to_string().as_bytes())
}

fn hincrbyfloat(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let Number::Finite(by) = Decimal::parse(request.word(3)).ok_or(Failure::NOT_A_FLOAT)? else {
        return Err(Failure::of("ERR value is NaN or Infinity"));
    };
    let present = Decimal::parse(field(request, view)?.unwrap_or(b"0"));
    let sum = match present.ok_or(Failure::of("ERR hash value is not a float"))? {
        Number::Finite(present) => present.add(by),
        Number::Infinite => None,
    };
    let sum = sum.ok_or(Failure::of("ERR increment would produce NaN or Infinity"))?.write();
    output.bulk(sum.as_bytes());
    set_field(request, view, sum.as_bytes())
}

fn hdel(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::remove(Kind::Hash, request, view, output)
}

fn hget(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.bulk_or_null(field(request, view)?);
    Ok(())
}

fn hmget(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (hash, now) = view.hash(&request.key(1)?)?;
    output.array(request.len() - 2);
    request.words(2).for_each(|name| output.bulk_or_null(hash.field(name, now).map(|field| field.value)));
    Ok(())
}

fn hexists(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.integer(i64::from(field(request, view)?.is_some()));
    Ok(())
}

fn hstrlen(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.count(field(request, view)?.map_or(0, <[u8]>::len));
    Ok(())
}

fn hlen(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (hash, now) = view.hash(&request.key(1)?)?;
    output.count(hash.len() - hash.count_expired(now));
    Ok(())
}

fn hgetall(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let hash = hash(request, view)?;
    output.map(hash.len());
    output.elements(hash.slice(0..usize::MAX, false), Listing::WithValues.writer(false));
    Ok(())
}

fn hkeys(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    Listing::Names.write_slice(hash(request, view)?.slice(0..usize::MAX, false), output);
    Ok(())
}

fn hvals(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let hash = hash(request, view)?;
    output.array(hash.len());
    output.elements(hash.slice(0..usize::MAX, false), |(_, value), output| output.bulk(value));
    Ok(())
}

fn hrandfield(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::random(Kind::Hash, request, view, output)
}

fn hscan(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::scan(Kind::Hash, request, view, output)
}
