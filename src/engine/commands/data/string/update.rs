//! Commands that compute a new value from the present one.

use bytes::Bytes;

use crate::engine::commands::decimal::{Decimal, Number};
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, Plan, Results, Shape, row};
use crate::engine::store::View;
use crate::model::{Command, Expiry, Outcome};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("string", &[
    row("append", 3, "key value", "2.0.0", "write denyoom fast string")
        .summary("Appends a string to the value of a key").adds("append").key(1, "RW insert").run(append),
    row("decr", 2, "key", "1.0.0", "write denyoom fast string")
        .summary("Decrements the integer value of a key by one").key(1, "RW access update").plan(decr),
    row("decrby", 3, "key decrement", "1.0.0", "write denyoom fast string")
        .summary("Decrements the integer value of a key by a number").key(1, "RW access update").plan(decrby),
    row("delifeq", 3, "key value", "9.0.0", "write fast string")
        .summary("Deletes a key if its value matches").key(1, "RW access delete").run(delifeq),
    row("incr", 2, "key", "1.0.0", "write denyoom fast string")
        .summary("Increments the integer value of a key by one").key(1, "RW access update").plan(incr),
    row("incrby", 3, "key increment", "1.0.0", "write denyoom fast string")
        .summary("Increments the integer value of a key by a number").key(1, "RW access update").plan(incrby),
    row("incrbyfloat", 3, "key increment", "2.6.0", "write denyoom fast string")
        .summary("Increments the value of a key by a floating-point number").adds("incrbyfloat").key(1, "RW access update").run(incrbyfloat),
    row("setrange", 4, "key offset value", "2.2.0", "write denyoom string")
        .summary("Overwrites part of a value at an offset").adds("setrange").key(1, "RW update").run(setrange),
]);

fn add(request: &Request<'_>, plan: &mut Plan, by: i64) -> Result<Option<Shape>, Failure> {
    plan.change(Command::Add { key: request.key(1)?, by });
    Ok(Some(Shape::new(sum)))
}

fn sum(results: &mut Results, _: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    if let Outcome::Number { value, .. } = results.outcome()? {
        output.integer(value);
    }
    Ok(())
}

fn incr(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    add(request, plan, 1)
}

fn decr(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    add(request, plan, -1)
}

fn incrby(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    add(request, plan, request.integer(2)?)
}

fn decrby(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let by = request.integer(2)?.checked_neg();
    add(request, plan, by.ok_or(Failure::of("ERR decrement would overflow"))?)
}

fn append(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (key, more) = (request.key(1)?, request.share(2));
    let offset = view.string_length(&key)?;
    output.count(offset + more.len());
    view.splice(&key, offset, more)?;
    Ok(())
}

fn setrange(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (key, piece) = (request.key(1)?, request.share(3));
    let offset =
        usize::try_from(request.integer(2)?).map_err(|_| Failure::of("ERR offset is out of range"))?;
    let mut length = view.string_length(&key)?;
    if !piece.is_empty() {
        length = length.max(offset.saturating_add(piece.len()));
        view.splice(&key, offset, piece)?;
    }
    output.count(length);
    Ok(())
}

fn incrbyfloat(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let key = request.key(1)?;
    let present = Decimal::parse(view.string(&key)?.map_or(b"0", |string| string));
    let (present, by) =
        (present.ok_or(Failure::NOT_A_FLOAT)?, Decimal::parse(request.word(2)).ok_or(Failure::NOT_A_FLOAT)?);
    let sum = match (present, by) {
        (Number::Finite(present), Number::Finite(by)) => present.add(by),
        _ => None,
    };
    let sum = sum.ok_or(Failure::of("ERR increment would produce NaN or Infinity"))?;
    let value = Bytes::from(sum.write());
    view.put(&key, value.clone(), Expiry::Keep)?;
    output.bulk(&value);
    Ok(())
}

fn delifeq(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let key = request.key(1)?;
    let is_equal = view.string(&key)?.is_some_and(|string| string == request.word(2));
    if is_equal {
        view.delete(&key)?;
    }
    output.integer(i64::from(is_equal));
    Ok(())
}
