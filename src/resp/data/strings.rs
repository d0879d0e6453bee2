//! Commands on values: GET, SET and their variants.

use super::expiry::Unit;
use super::failure::Failure;
use super::plan::{Plan, Results, Shape};
use super::words::Words;
use crate::model::{Command, Condition, Expiry, Key, Outcome, Query};
use crate::resp::wire::{Output, Request};
use crate::service::Draft;

/// The options of SET and GETEX.
#[derive(Debug, Default)]
struct Options {
    absent: bool,
    present: bool,
    get: bool,
    keep: bool,
    persist: bool,
    /// The form of the deadline, and the position of its word.
    deadline: Option<(Unit, usize)>,
    /// Position of the word that the value must equal.
    equal: Option<usize>,
}

impl Options {
    fn read(request: &Request<'_>, from: usize, is_set: bool) -> Result<Options, Failure> {
        let (mut options, mut at) = (Options::default(), from);
        while at < request.len() {
            let Options { absent, present, keep, persist, deadline, equal, .. } = &options;
            let is_conditional = *absent || *present || equal.is_some();
            let has_next = at + 1 < request.len();
            match () {
                () if is_set && request.is(at, "NX") && !present && equal.is_none() => options.absent = true,
                () if is_set && request.is(at, "XX") && !absent && equal.is_none() => options.present = true,
                () if is_set && request.is(at, "IFEQ") && !is_conditional && has_next => {
                    at += 1;
                    options.equal = Some(at);
                }
                () if is_set && request.is(at, "GET") => options.get = true,
                () if is_set && request.is(at, "KEEPTTL") && deadline.is_none() => options.keep = true,
                () if !is_set && request.is(at, "PERSIST") && deadline.is_none() => options.persist = true,
                () => {
                    let unit = unit(request, at).ok_or(Failure::SYNTAX)?;
                    let is_other = deadline.is_some_and(|(other, _)| other != unit);
                    if *keep || *persist || is_other || !has_next {
                        return Err(Failure::SYNTAX);
                    }
                    at += 1;
                    options.deadline = Some((unit, at));
                }
            }
            at += 1;
        }
        Ok(options)
    }

    fn expiry(&self, request: &Request<'_>, command: &str) -> Result<Expiry, Failure> {
        match self.deadline {
            Some((unit, at)) => unit.expiry(request, at, command),
            None if self.keep => Ok(Expiry::Keep),
            None => Ok(Expiry::Never),
        }
    }

    fn condition(&self) -> Condition {
        match (self.absent, self.present) {
            (true, _) => Condition::Absent,
            (_, true) => Condition::Present,
            _ => Condition::Always,
        }
    }
}

fn unit(request: &Request<'_>, at: usize) -> Option<Unit> {
    let units = [("EX", Unit::EX), ("PX", Unit::PX), ("EXAT", Unit::EXAT), ("PXAT", Unit::PXAT)];
    units.into_iter().find(|(name, _)| request.is(at, name)).map(|(_, unit)| unit)
}

/// A value, or null.
pub(super) fn value(results: &mut Results, _: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    match results.value() {
        Some(found) => output.value(&found.value),
        None => output.null(),
    }
    Ok(())
}

/// The value from before a command.
fn value_before(results: &mut Results, _: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    let before = results.value();
    results.outcome()?;
    match before {
        Some(found) => output.value(&found.value),
        None => output.null(),
    }
    Ok(())
}

/// OK, or null if the condition does not hold.
fn written(results: &mut Results, _: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    match results.outcome()? {
        Outcome::Written { .. } => output.simple("OK"),
        _ => output.null(),
    }
    Ok(())
}

/// GET.
pub(crate) fn get(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    plan.ask(Query::Get(request.key(1)?));
    Ok(Some(Shape::new(value)))
}

/// SET.
pub(crate) fn set(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let options = Options::read(request, 3, true)?;
    let expiry = options.expiry(request, "set")?;
    if options.equal.is_some() {
        return Ok(None);
    }
    let (key, value) = (request.key(1)?, request.share(2));
    if options.get {
        plan.ask(Query::Get(key.clone()));
    }
    plan.change(Command::Set { key, value, expiry, condition: options.condition() });
    Ok(Some(Shape::new(if options.get { value_before } else { written })))
}

/// SET .. IFEQ.
pub(crate) fn set_if(request: &Request<'_>, draft: &mut Draft, output: &mut Output) -> Result<(), Failure> {
    let options = Options::read(request, 3, true)?;
    let (key, expiry) = (request.key(1)?, options.expiry(request, "set")?);
    let before = draft.get(&key).map(|held| held.value.clone());
    let wanted = options.equal.map(|at| request.word(at));
    let is_equal = before.as_deref().is_some_and(|before| Some(before) == wanted);
    if is_equal {
        put(draft, &key, request.share(2), expiry)?;
    }
    match before {
        Some(before) if options.get => output.value(&before),
        _ if is_equal && !options.get => output.simple("OK"),
        _ => output.null(),
    }
    Ok(())
}

/// Writes a value into a draft if it is not too long.
pub(super) fn put(draft: &mut Draft, key: &Key, value: bytes::Bytes, expiry: Expiry) -> Result<(), Failure> {
    if value.len() as u64 > draft.max_value_bytes() {
        return Err(Failure::TOO_LONG);
    }
    draft.put(key, value, expiry);
    Ok(())
}

/// SETNX.
pub(crate) fn setnx(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let (key, value, expiry) = (request.key(1)?, request.share(2), Expiry::Never);
    plan.change(Command::Set { key, value, expiry, condition: Condition::Absent });
    Ok(Some(Shape::new(super::expiry::was_there)))
}

fn set_until(
    request: &Request<'_>,
    plan: &mut Plan,
    unit: Unit,
    name: &str,
) -> Result<Option<Shape>, Failure> {
    let expiry = unit.expiry(request, 2, name)?;
    let (key, value, condition) = (request.key(1)?, request.share(3), Condition::Always);
    plan.change(Command::Set { key, value, expiry, condition });
    Ok(Some(Shape::new(written)))
}

/// SETEX.
pub(crate) fn setex(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    set_until(request, plan, Unit::EX, "setex")
}

/// PSETEX.
pub(crate) fn psetex(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    set_until(request, plan, Unit::PX, "psetex")
}

/// GETSET.
pub(crate) fn getset(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let (key, value) = (request.key(1)?, request.share(2));
    plan.ask(Query::Get(key.clone()));
    plan.change(Command::Set { key, value, expiry: Expiry::Never, condition: Condition::Always });
    Ok(Some(Shape::new(value_before)))
}

/// GETDEL.
pub(crate) fn getdel(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let key = request.key(1)?;
    plan.ask(Query::Get(key.clone()));
    plan.change(Command::Delete { key, condition: Condition::Always });
    Ok(Some(Shape::new(value_before)))
}

/// GETEX. PERSIST and wrong times need a look at the key: only a present deadline can be removed, and a wrong time is
/// no error without the key.
pub(crate) fn getex(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let options = Options::read(request, 2, false)?;
    let (false, Ok(expiry)) = (options.persist, options.expiry(request, "getex")) else { return Ok(None) };
    let key = request.key(1)?;
    plan.ask(Query::Get(key.clone()));
    if options.deadline.is_none() {
        return Ok(Some(Shape::new(value)));
    }
    plan.change(Command::Expire { key, expiry, condition: Condition::Always });
    Ok(Some(Shape::new(value_before)))
}

/// GETEX .. PERSIST, or with a wrong time.
pub(crate) fn getex_persist(
    request: &Request<'_>,
    draft: &mut Draft,
    output: &mut Output,
) -> Result<(), Failure> {
    let key = request.key(1)?;
    let Some(held) = draft.get(&key).cloned() else {
        output.null();
        return Ok(());
    };
    Options::read(request, 2, false)?.expiry(request, "getex")?;
    if held.deadline.is_some() {
        draft.expire(&key, Expiry::Never);
    }
    output.value(&held.value);
    Ok(())
}

/// MGET.
pub(crate) fn mget(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let keys = (1..request.len()).map(|at| request.key(at)).collect::<Result<Vec<_>, _>>()?;
    let count = keys.len() as i64;
    keys.into_iter().for_each(|key| plan.ask(Query::Get(key)));
    Ok(Some(Shape::with(values, [count, 0])))
}

fn values(results: &mut Results, [count, _]: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    output.array(count as usize);
    (0..count).try_for_each(|_| value(results, [0; 2], output))
}

/// The keys and values of an MSET. One value that is too long refuses all of them.
fn pairs(
    request: &Request<'_>,
    name: &str,
    max_value_bytes: u64,
) -> Result<Vec<(Key, bytes::Bytes)>, Failure> {
    if request.len().is_multiple_of(2) {
        return Err(Failure::arity(name));
    }
    if request.words(2).step_by(2).any(|value| value.len() as u64 > max_value_bytes) {
        return Err(Failure::TOO_LONG);
    }
    (1..request.len()).step_by(2).map(|at| Ok((request.key(at)?, request.share(at + 1)))).collect()
}

/// MSET.
pub(crate) fn mset(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let pairs = pairs(request, "mset", plan.max_value_bytes)?;
    let count = pairs.len() as i64;
    plan.is_unit |= count > 1;
    for (key, value) in pairs {
        plan.change(Command::Set { key, value, expiry: Expiry::Never, condition: Condition::Always });
    }
    Ok(Some(Shape::with(all_written, [count, 0])))
}

fn all_written(results: &mut Results, [count, _]: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    results.outcomes(count)?;
    output.simple("OK");
    Ok(())
}

/// MSETNX.
pub(crate) fn msetnx(request: &Request<'_>, draft: &mut Draft, output: &mut Output) -> Result<(), Failure> {
    let pairs = pairs(request, "msetnx", draft.max_value_bytes())?;
    // Look at every key, so that one read fetches them all.
    let present = pairs.iter().filter(|(key, _)| draft.get(key).is_some()).count();
    if present == 0 {
        pairs.into_iter().try_for_each(|(key, value)| put(draft, &key, value, Expiry::Never))?;
    }
    output.integer(i64::from(present == 0));
    Ok(())
}

/// STRLEN.
pub(crate) fn strlen(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    plan.ask(Query::Describe(request.key(1)?));
    Ok(Some(Shape::new(|results, _, output| {
        output.integer(results.item().map_or(0, |item| item.size as i64));
        Ok(())
    })))
}

/// GETRANGE.
pub(crate) fn getrange(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let range = [request.integer(2)?, request.integer(3)?];
    plan.ask(Query::Get(request.key(1)?));
    Ok(Some(Shape::with(part, range)))
}

/// Negative positions count from the end. The last position is included.
fn part(results: &mut Results, [start, end]: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    let value = results.value().map(|found| found.value).unwrap_or_default();
    let length = value.len() as i64;
    let place = |at: i64| if at < 0 { length.saturating_add(at).max(0) } else { at };
    let (from, to) = (place(start), place(end).min(length - 1));
    let is_backwards = start < 0 && end < 0 && start > end;
    if is_backwards || from > to {
        output.bulk(b"");
    } else {
        output.value(&value.slice(from as usize..=to as usize));
    }
    Ok(())
}
