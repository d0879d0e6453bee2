//! Converts request messages into the requests of the service, and rejects invalid fields.

use bytes::Bytes;

use super::messages::{self as pb, condition, expire_request, put_request, step, watch_request};
use crate::model::limits::{MAX_DEADLINE_MS, MAX_KEY_BYTES, MAX_SCAN_ITEMS};
use crate::model::{Check, Condition, Database, Expiry, Key, Kind, Timestamp, Ttl, Version};
use crate::service::{
    Consistency, Delete, Error, Expire, Get, Incr, KeyScan, ListKeys, Order, Precondition, Put, Step, Watch,
    WatchKeys,
};

/// Items of a page unless the request sets a limit.
const DEFAULT_SCAN_ITEMS: usize = 100;

pub(super) fn get(request: pb::GetRequest, default: Consistency) -> Result<Get, Error> {
    let key = key_in(request.key, request.database)?;
    Ok(Get { key, consistency: consistency(request.consistency, default)? })
}

pub(super) fn put(request: pb::PutRequest) -> Result<Put, Error> {
    let pb::PutRequest { key, value, condition, expiry, database } = request;
    let key = key_in(key, database)?;
    Ok(Put { key, value, expiry: put_expiry(expiry)?, condition: precondition(condition)? })
}

pub(super) fn delete(request: pb::DeleteRequest) -> Result<Delete, Error> {
    Ok(Delete { key: key_in(request.key, request.database)?, condition: precondition(request.condition)? })
}

pub(super) fn increment(request: pb::IncrementRequest) -> Result<Incr, Error> {
    let pb::IncrementRequest { key, by, condition, ttl_ms, database } = request;
    let ttl = ttl_ms.map(ttl).transpose()?;
    Ok(Incr { key: key_in(key, database)?, by: by.unwrap_or(1), ttl, condition: precondition(condition)? })
}

pub(super) fn expire(request: pb::ExpireRequest) -> Result<Expire, Error> {
    let expiry = match request.expiry {
        Some(expire_request::Expiry::TtlMs(ttl_ms)) => Expiry::After(ttl(ttl_ms)?),
        Some(expire_request::Expiry::ExpiresAt(at)) => expires_at(at)?,
        Some(expire_request::Expiry::Persist(true)) => Expiry::Never,
        _ => return Err(invalid("one of ttl_ms, expires_at and persist = true is required")),
    };
    let key = key_in(request.key, request.database)?;
    Ok(Expire { key, expiry, condition: precondition(request.condition)? })
}

/// The steps of a batch. An error names the step.
pub(super) fn batch(request: pb::BatchRequest) -> Result<Vec<Step>, Error> {
    let database = Database::new(request.database)?;
    let convert = |(at, one)| match step(one) {
        Ok(step) => Ok(step.in_database(database)),
        Err(error) => Err(Error::Step { at, error: Box::new(error) }),
    };
    request.steps.into_iter().enumerate().map(convert).collect()
}

pub(super) fn scan(request: pb::ScanRequest, default: Consistency) -> Result<ListKeys, Error> {
    let pb::ScanRequest { prefix, cursor, limit, values, consistency: asked, database, r#type, .. } = request;
    let order = Order {
        delimiter: Some(request.delimiter).filter(|text| !text.is_empty()),
        start_after: Some(checked(request.start_after)?).filter(|name| !name.is_empty()),
        cursor: checked(request.ordered_cursor)?,
    };
    let is_implied = order.delimiter.is_some() || order.start_after.is_some() || !order.cursor.is_empty();
    let order = (request.ordered || is_implied).then_some(order);
    if order.is_some() && cursor != 0 {
        return Err(invalid("an ordered listing continues with ordered_cursor: do not set cursor"));
    }
    let limit = match limit as usize {
        0 => DEFAULT_SCAN_ITEMS,
        limit @ 1..=MAX_SCAN_ITEMS => limit,
        _ => return Err(invalid(format!("limit must be at most {MAX_SCAN_ITEMS}"))),
    };
    let scan = KeyScan {
        database: Database::new(database)?,
        prefix: checked(prefix)?,
        cursor,
        limit,
        values,
        ..KeyScan::default()
    };
    Ok(ListKeys { scan, kind: kind(r#type)?, order, consistency: consistency(asked, default)? })
}

pub(super) fn watch(request: pb::WatchRequest) -> Result<Watch, Error> {
    let keys = match request.keys {
        None => WatchKeys::Prefix(Bytes::new()),
        Some(watch_request::Keys::Prefix(prefix)) => WatchKeys::Prefix(checked(prefix)?),
        Some(watch_request::Keys::Key(key)) => WatchKeys::Key(Key::new(key)?),
    };
    let position = |token: &str| (!token.is_empty()).then(|| token.parse()).transpose();
    Ok(Watch {
        database: Database::new(request.database)?,
        keys,
        after: position(&request.after)?,
        until: position(&request.until)?,
        values: request.values,
        skips_ttl_only: request.skip_ttl_only,
        limit: None,
    })
}

fn step(step: pb::Step) -> Result<Step, Error> {
    use step::Operation;
    Ok(match step.operation.ok_or_else(|| invalid("a step requires an operation"))? {
        Operation::Get(pb::GetRequest { database: 1.., .. })
        | Operation::Put(pb::PutRequest { database: 1.., .. })
        | Operation::Delete(pb::DeleteRequest { database: 1.., .. })
        | Operation::Increment(pb::IncrementRequest { database: 1.., .. })
        | Operation::Expire(pb::ExpireRequest { database: 1.., .. }) => {
            return Err(invalid("a step takes no database: set that of the batch"));
        }
        Operation::Check(pb::Check { key, condition: None, value: Some(value) }) => {
            Step::Check(Check::of_value(Key::new(key)?, value))
        }
        Operation::Check(check) if check.condition.is_some() == check.value.is_some() => {
            return Err(invalid("a check requires a condition or a value, but not both"));
        }
        Operation::Check(check) => Step::Check(Check::new(Key::new(check.key)?, condition(check.condition)?)),
        Operation::Get(pb::GetRequest { key, consistency: 0, .. }) => Step::Get(Key::new(key)?),
        Operation::Get(_) => return Err(invalid("a batch is always linearizable: do not set consistency")),
        Operation::Put(put) => Step::Set {
            key: Key::new(put.key)?,
            value: put.value,
            expiry: put_expiry(put.expiry)?,
            condition: condition(put.condition)?,
        },
        Operation::Delete(delete) => {
            Step::Delete { key: Key::new(delete.key)?, condition: condition(delete.condition)? }
        }
        Operation::Increment(request @ pb::IncrementRequest { condition: None, .. }) => {
            let Incr { key, by, ttl, .. } = increment(request)?;
            Step::Incr { key, by, ttl }
        }
        Operation::Expire(request @ pb::ExpireRequest { condition: None, .. }) => {
            let Expire { key, expiry, .. } = expire(request)?;
            Step::Expire { key, expiry }
        }
        Operation::Increment(_) | Operation::Expire(_) => {
            return Err(invalid("increment and expire take no condition in a batch: use a check"));
        }
    })
}

fn key_in(key: Bytes, database: u32) -> Result<Key, Error> {
    Ok(Key::new(key)?.in_database(Database::new(database)?))
}

fn kind(asked: i32) -> Result<Option<Kind>, Error> {
    Ok(match pb::Type::try_from(asked).map_err(|_| invalid("unknown type"))? {
        pb::Type::Unspecified => None,
        pb::Type::String => Some(Kind::String),
        pb::Type::List => Some(Kind::List),
        pb::Type::Set => Some(Kind::Set),
        pb::Type::Zset => Some(Kind::SortedSet),
        pb::Type::Hash => Some(Kind::Hash),
        pb::Type::Stream => Some(Kind::Stream),
    })
}

fn consistency(asked: i32, default: Consistency) -> Result<Consistency, Error> {
    Ok(match pb::Consistency::try_from(asked).map_err(|_| invalid("unknown consistency"))? {
        pb::Consistency::Unspecified => default,
        pb::Consistency::Linearizable => Consistency::Linearizable,
        pb::Consistency::Lease => Consistency::Lease,
        pb::Consistency::Stale => Consistency::Stale,
    })
}

fn precondition(asked: Option<pb::Condition>) -> Result<Precondition, Error> {
    condition(asked).map(Precondition::Is)
}

fn condition(asked: Option<pb::Condition>) -> Result<Condition, Error> {
    match asked.map(|asked| asked.kind) {
        None => Ok(Condition::Always),
        // It may be a kind of a later version. Ignoring it would make the write unconditional.
        Some(None) => Err(invalid("a condition requires one of version and present")),
        Some(Some(condition::Kind::Version(version))) => Ok(Condition::Version(Version(version))),
        Some(Some(condition::Kind::Present(true))) => Ok(Condition::Present),
        Some(Some(condition::Kind::Present(false))) => Ok(Condition::Absent),
    }
}

fn put_expiry(asked: Option<put_request::Expiry>) -> Result<Expiry, Error> {
    match asked {
        None | Some(put_request::Expiry::KeepTtl(false)) => Ok(Expiry::Never),
        Some(put_request::Expiry::KeepTtl(true)) => Ok(Expiry::Keep),
        Some(put_request::Expiry::TtlMs(ttl_ms)) => ttl(ttl_ms).map(Expiry::After),
        Some(put_request::Expiry::ExpiresAt(at)) => expires_at(at),
    }
}

fn ttl(ttl_ms: u64) -> Result<Ttl, Error> {
    Ttl::from_millis(ttl_ms).map_err(|error| invalid(error.to_string()))
}

fn expires_at(at: u64) -> Result<Expiry, Error> {
    if at > MAX_DEADLINE_MS {
        return Err(invalid(format!("expires_at must be at most {MAX_DEADLINE_MS}")));
    }
    Ok(Expiry::At(Timestamp(at)))
}

fn checked(prefix: Bytes) -> Result<Bytes, Error> {
    if prefix.len() > MAX_KEY_BYTES {
        return Err(invalid(format!("prefix must be at most {MAX_KEY_BYTES} bytes")));
    }
    Ok(prefix)
}

fn invalid(reason: impl Into<String>) -> Error {
    Error::InvalidArgument(reason.into())
}
