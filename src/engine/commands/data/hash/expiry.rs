//! The deadlines of the fields of a hash: HEXPIRE and its family, and the commands that also read or write values.

use std::collections::BTreeMap;
use std::ops::Range;

use super::syntax::{Access, Expire, Lifetime, only_fields};
use crate::engine::commands::data::expiry::Unit;
use crate::engine::commands::data::keyed;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Field, View};
use crate::model::{Edit, Elements, Key, Kind, Notifications, Timestamp, encode_deadlines};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("hash", &[
    row("hexpire", -6, "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]", "7.4.0", "write fast hash")
        .summary("Sets the TTL of fields in seconds").key(1, "RW update").run(|r, v, o| expire(Unit::EX, r, v, o)),
    row("hexpireat", -6, "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]", "7.4.0", "write fast hash")
        .summary("Sets the expiration time of fields in Unix seconds").key(1, "RW update").run(|r, v, o| expire(Unit::EXAT, r, v, o)),
    row("hexpiretime", -5, "key FIELDS numfields field [field ...]", "7.4.0", "readonly fast hash")
        .summary("Returns the expiration time of fields in Unix seconds").key(1, "RO access").run(|r, v, o| times(Unit::EXAT, r, v, o)),
    row("hgetdel", -5, "key FIELDS numfields field [field ...]", "8.0.0", "write fast hash")
        .summary("Returns the values of fields and deletes them").key(1, "RW access delete").run(hgetdel),
    row("hgetex", -5, "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]", "8.0.0", "write fast hash")
        .summary("Returns the values of fields and sets their TTL").key(1, "RW access update").run(hgetex),
    row("hpersist", -5, "key FIELDS numfields field [field ...]", "7.4.0", "write fast hash")
        .summary("Removes the TTL of fields").key(1, "RW update").run(hpersist),
    row("hpexpire", -6, "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]", "7.4.0", "write fast hash")
        .summary("Sets the TTL of fields in milliseconds").key(1, "RW update").run(|r, v, o| expire(Unit::PX, r, v, o)),
    row("hpexpireat", -6, "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]", "7.4.0", "write fast hash")
        .summary("Sets the expiration time of fields in Unix milliseconds").key(1, "RW update").run(|r, v, o| expire(Unit::PXAT, r, v, o)),
    row("hpexpiretime", -5, "key FIELDS numfields field [field ...]", "7.4.0", "readonly fast hash")
        .summary("Returns the expiration time of fields in Unix milliseconds").key(1, "RO access").run(|r, v, o| times(Unit::PXAT, r, v, o)),
    row("hpttl", -5, "key FIELDS numfields field [field ...]", "7.4.0", "readonly fast hash random")
        .summary("Returns the TTL of fields in milliseconds").key(1, "RO access").run(|r, v, o| times(Unit::PX, r, v, o)),
    row("hsetex", -6, "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]", "8.0.0", "write denyoom fast hash")
        .summary("Sets fields of a hash with a TTL").key(1, "RW update").run(hsetex),
    row("httl", -5, "key FIELDS numfields field [field ...]", "7.4.0", "readonly fast hash random")
        .summary("Returns the TTL of fields in seconds").key(1, "RO access").run(|r, v, o| times(Unit::EX, r, v, o)),
]);

/// The replies about a field.
const NO_FIELD: i64 = -2;
const NO_DEADLINE: i64 = -1;
const UNMET: i64 = 0;
const CHANGED: i64 = 1;
const DELETED: i64 = 2;

/// The effect of a command on a field.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Expire(Timestamp),
    Persist,
    Delete,
}

impl Change {
    /// A deadline that has passed deletes the field.
    fn until(deadline: Timestamp, now: Timestamp) -> Change {
        if deadline > now { Change::Expire(deadline) } else { Change::Delete }
    }

    fn deadline(self) -> Option<Timestamp> {
        if let Change::Expire(deadline) = self { Some(deadline) } else { None }
    }

    fn event(self) -> &'static str {
        match self {
            Change::Expire(_) => "hexpire",
            Change::Persist => "hpersist",
            Change::Delete => "hdel",
        }
    }
}

/// Shows `meets` each field in turn, and makes `change` to the present ones that it accepts. A repeated field is shown
/// as changed.
fn change_fields<'a>(
    view: &mut View<'_>,
    key: &Key,
    (names, change): (impl Iterator<Item = &'a [u8]>, Change),
    mut meets: impl FnMut(Option<Field<'_>>) -> bool,
) -> Result<(), Failure> {
    let (hash, now) = view.hash(key)?;
    let mut changed = BTreeMap::new();
    for name in names {
        let field = match changed.get(name) {
            Some(_) if change == Change::Delete => None,
            Some(&deadline) => hash.field(name, now).map(|field| Field { deadline, ..field }),
            None => hash.field(name, now),
        };
        if meets(field) && field.is_some_and(|field| change != Change::Persist || field.deadline.is_some()) {
            changed.insert(name, change.deadline());
        }
    }
    if changed.is_empty() {
        return Ok(());
    }
    let edit = match change {
        Change::Delete => Edit::Remove(Elements::from_names(changed.keys())),
        _ => Edit::Expire(encode_deadlines(changed.into_iter())),
    };
    view.edit(key, Kind::Hash, edit)?;
    notify(view, key, change.event());
    Ok(())
}

fn notify(view: &mut View<'_>, key: &Key, event: &'static str) {
    if view.notifications().sends(Notifications::HASH) {
        view.notify(key.clone(), event);
    }
}

/// Sets fields, which keep their deadlines.
pub(super) fn put_keeping_deadlines<'a>(
    view: &mut View<'_>,
    key: &Key,
    pairs: impl ExactSizeIterator<Item = keyed::Pair<'a>> + Clone,
) -> Result<(), Failure> {
    let (hash, now) = view.hash(key)?;
    let kept = pairs.clone().filter(|_| hash.has_deadlines());
    let kept =
        encode_deadlines(kept.filter_map(|(name, _)| Some((name, Some(hash.field(name, now)?.deadline?)))));
    keyed::put(view, key, Kind::Hash, pairs)?;
    if !kept.is_empty() {
        view.edit(key, Kind::Hash, Edit::Expire(kept))?;
    }
    Ok(())
}

/// The key, and the time. Redis reports a wrong type before wrong arguments.
fn checked_key(request: &Request<'_>, view: &mut View<'_>) -> Result<(Key, Timestamp), Failure> {
    let key = request.key(1)?;
    match view.peek(&key)? {
        Some(entry) if entry.kind() != Kind::Hash => Err(Failure::WRONG_TYPE),
        _ => Ok((key, view.now())),
    }
}

fn words<'a>(
    request: &Request<'a>,
    at: &Range<usize>,
) -> impl ExactSizeIterator<Item = &'a [u8]> + Clone + use<'a> {
    request.words(at.start).take(at.len())
}

fn expire(
    unit: Unit,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (key, now) = checked_key(request, view)?;
    let Expire { deadline, condition, fields } = Expire::parse(request, unit, view)?;
    let change = Change::until(deadline, now);
    output.array(fields.len());
    change_fields(view, &key, (words(request, &fields), change), |field| {
        let reply = match field {
            None => NO_FIELD,
            Some(field) if condition.is_some_and(|only| !only.holds(field.deadline, deadline)) => UNMET,
            Some(_) if change == Change::Delete => DELETED,
            Some(_) => CHANGED,
        };
        output.integer(reply);
        reply != UNMET
    })
}

fn times(unit: Unit, request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let offset = view.clock_offset;
    let (hash, now) = view.hash(&request.key(1)?)?;
    let fields = only_fields(request)?;
    let time = |deadline: Timestamp| {
        let millis = if unit.is_absolute { offset.to_wall(deadline).0 } else { deadline.millis_since(now) };
        millis.div_ceil(if unit.is_seconds { 1_000 } else { 1 }) as i64
    };
    output.array(fields.len());
    for name in words(request, &fields) {
        output.integer(
            hash.field(name, now).map_or(NO_FIELD, |field| field.deadline.map_or(NO_DEADLINE, time)),
        );
    }
    Ok(())
}

fn hpersist(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (key, _) = checked_key(request, view)?;
    let fields = only_fields(request)?;
    output.array(fields.len());
    change_fields(view, &key, (words(request, &fields), Change::Persist), |field| {
        output.integer(field.map_or(NO_FIELD, |field| field.deadline.map_or(NO_DEADLINE, |_| CHANGED)));
        true
    })
}

/// Replies with the values of fields, and changes them.
fn get_and_change(
    (request, fields): (&Request<'_>, Range<usize>),
    (key, change): (&Key, Option<Change>),
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.array(fields.len());
    change_fields(view, key, (words(request, &fields), change.unwrap_or(Change::Persist)), |field| {
        output.bulk_or_null(field.map(|field| field.value));
        change.is_some()
    })
}

fn hgetdel(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (key, _) = checked_key(request, view)?;
    get_and_change((request, only_fields(request)?), (&key, Some(Change::Delete)), view, output)
}

fn hgetex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (key, now) = checked_key(request, view)?;
    let Access { lifetime, fields, .. } = Access::parse(request, false, view)?;
    let change = lifetime.map(|lifetime| match lifetime {
        Lifetime::Until(deadline) => Change::until(deadline, now),
        Lifetime::Keyword => Change::Persist,
    });
    get_and_change((request, fields), (&key, change), view, output)
}

fn hsetex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let Access { lifetime, must_exist, key_must_exist, fields } = Access::parse(request, true, view)?;
    let key = request.key(1)?;
    let names = words(request, &fields).step_by(2);
    let exists = view.peek(&key)?.is_some();
    let (hash, now) = view.hash(&key)?;
    let is_met = |must_exist| names.clone().all(|name| hash.field(name, now).is_some() == must_exist);
    if key_must_exist == Some(!exists) || !must_exist.is_none_or(is_met) {
        output.integer(UNMET);
        return Ok(());
    }
    let pairs = names.clone().zip(words(request, &fields).skip(1).step_by(2));
    match lifetime {
        Some(Lifetime::Keyword) => put_keeping_deadlines(view, &key, pairs)?,
        _ => _ = keyed::put(view, &key, Kind::Hash, pairs)?,
    }
    notify(view, &key, "hset");
    if let Some(Lifetime::Until(deadline)) = lifetime {
        change_fields(view, &key, (names, Change::until(deadline, now)), |_| true)?;
    }
    output.integer(CHANGED);
    Ok(())
}
