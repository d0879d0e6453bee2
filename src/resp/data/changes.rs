//! Commands that compute a new value from the present one.

use bytes::{Bytes, BytesMut};

use super::decimal::{Decimal, Number};
use super::failure::Failure;
use super::plan::{Plan, Results, Shape};
use super::strings::put;
use super::words::Words;
use crate::model::{Command, Expiry, Outcome};
use crate::resp::wire::{Output, Request};
use crate::service::Draft;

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

/// INCR.
pub(crate) fn incr(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    add(request, plan, 1)
}

/// DECR.
pub(crate) fn decr(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    add(request, plan, -1)
}

/// INCRBY.
pub(crate) fn incrby(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    add(request, plan, request.integer(2)?)
}

/// DECRBY.
pub(crate) fn decrby(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let by = request.integer(2)?.checked_neg();
    add(request, plan, by.ok_or(Failure::of("ERR decrement would overflow"))?)
}

/// APPEND.
pub(crate) fn append(request: &Request<'_>, draft: &mut Draft, output: &mut Output) -> Result<(), Failure> {
    let (key, more) = (request.key(1)?, request.share(2));
    let max_value_bytes = draft.max_value_bytes();
    let value = match draft.get(&key) {
        None => more,
        Some(held) if (held.value.len() + more.len()) as u64 > max_value_bytes => {
            return Err(Failure::TOO_LONG);
        }
        Some(held) => {
            let mut value = BytesMut::with_capacity(held.value.len() + more.len());
            value.extend_from_slice(&held.value);
            value.extend_from_slice(&more);
            value.freeze()
        }
    };
    let length = value.len();
    put(draft, &key, value, Expiry::Keep)?;
    output.count(length);
    Ok(())
}

/// SETRANGE.
pub(crate) fn setrange(request: &Request<'_>, draft: &mut Draft, output: &mut Output) -> Result<(), Failure> {
    let (key, piece) = (request.key(1)?, request.word(3));
    let offset = u64::try_from(request.integer(2)?).map_err(|_| Failure::of("ERR offset is out of range"))?;
    let before = draft.get(&key).map(|held| held.value.clone()).unwrap_or_default();
    if piece.is_empty() {
        output.count(before.len());
        return Ok(());
    }
    let end = offset.saturating_add(piece.len() as u64);
    if end > draft.max_value_bytes() {
        return Err(Failure::TOO_LONG);
    }
    let (start, end) = (offset as usize, end as usize);
    let mut value = Vec::from(before);
    value.resize(value.len().max(end), 0);
    if let Some(place) = value.get_mut(start..end) {
        place.copy_from_slice(piece);
    }
    output.count(value.len());
    put(draft, &key, Bytes::from(value), Expiry::Keep)
}

/// INCRBYFLOAT.
pub(crate) fn incrbyfloat(
    request: &Request<'_>,
    draft: &mut Draft,
    output: &mut Output,
) -> Result<(), Failure> {
    const NO_NUMBER: Failure = Failure::of("ERR value is not a valid float");
    let key = request.key(1)?;
    let present = draft.get(&key).map_or_else(|| Decimal::parse(b"0"), |held| Decimal::parse(&held.value));
    let (present, by) = (present.ok_or(NO_NUMBER)?, Decimal::parse(request.word(2)).ok_or(NO_NUMBER)?);
    let sum = match (present, by) {
        (Number::Finite(present), Number::Finite(by)) => present.add(by),
        _ => None,
    };
    let sum = sum.ok_or(Failure::of("ERR increment would produce NaN or Infinity"))?;
    let value = Bytes::from(sum.write());
    put(draft, &key, value.clone(), Expiry::Keep)?;
    output.bulk(&value);
    Ok(())
}

/// DELIFEQ.
pub(crate) fn delifeq(request: &Request<'_>, draft: &mut Draft, output: &mut Output) -> Result<(), Failure> {
    let key = request.key(1)?;
    let is_equal = draft.get(&key).is_some_and(|held| held.value == request.word(2));
    if is_equal {
        draft.remove(&key);
    }
    output.integer(i64::from(is_equal));
    Ok(())
}
