//! Commands on values: GET, SET and their variants.

use std::ops::Range;

use bytes::Bytes;

use super::condition::Comparison;
use crate::engine::commands::data::expiry::{Unit, was_there};
use crate::engine::commands::protocol::{Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, Plan, Results, Shape, Spread, finders, row};
use crate::engine::store::View;
use crate::model::{Command, Condition, Expiry, Key, Outcome, Query};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("string", &[
    row("get", 2, "key", "1.0.0", "readonly fast string")
        .summary("Returns the value of a key").key(1, "RO access").plan(get),
    row("getdel", 2, "key", "6.2.0", "write fast string")
        .summary("Returns the value of a key and deletes the key").key(1, "RW access delete").plan(getdel),
    row("getex", -2, "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]", "6.2.0", "write fast string")
        .summary("Returns the value of a key and sets its expiration time").key(1, "RW access update").plan(getex).run(getex_persist),
    row("getrange", 4, "key start end", "2.4.0", "readonly string")
        .summary("Returns a substring of a value").key(1, "RO access").plan(getrange),
    row("getset", 3, "key value", "1.0.0", "write denyoom fast string")
        .summary("Sets a key and returns its previous value").key(1, "RW access update").plan(getset),
    row("mget", -2, "key [key ...]", "1.0.0", "readonly fast string")
        .summary("Returns the values of one or more keys").routed("multi_shard", "").spread(Spread::Keys).keys(1, -1, 1, "RO access").plan(mget),
    row("mset", -3, "key value [key value ...]", "1.0.1", "write denyoom string")
        .summary("Atomically sets one or more keys").spread(Spread::Pairs).keys(1, -1, 2, "OW update").plan(mset),
    row("msetex", -4, "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]", "8.4.0", "write denyoom movablekeys string")
        .summary("Atomically sets one or more keys with a shared expiration time").counted_pairs(1, "OW update").run(msetex),
    row("msetnx", -3, "key value [key value ...]", "1.0.1", "write denyoom string")
        .summary("Atomically sets one or more keys if none of them exists").keys(1, -1, 2, "OW insert").run(msetnx),
    row("psetex", 4, "key milliseconds value", "2.6.0", "write denyoom string")
        .summary("Sets a key with a TTL in milliseconds").key(1, "OW update").plan(psetex),
    row("set", -3, "key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]", "1.0.0", "write denyoom string")
        .summary("Sets the value of a key").find_keys(finders::set).key(1, "RW access update").plan(set).run(set_if),
    row("setex", 4, "key seconds value", "2.0.0", "write denyoom string")
        .summary("Sets a key with a TTL in seconds").key(1, "OW update").plan(setex),
    row("setnx", 3, "key value", "1.0.0", "write denyoom fast string")
        .summary("Sets a key if it does not exist").key(1, "OW insert").plan(setnx),
    row("strlen", 2, "key", "2.2.0", "readonly fast string")
        .summary("Returns the length of a value").key(1, "RO").run(strlen),
    row("substr", 4, "key start end", "1.0.0", "readonly string")
        .summary("Returns a substring of a value").key(1, "RO access").plan(getrange),
]);

/// The commands that share their options.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Set,
    MSetEx,
    GetEx,
}

/// The options of SET, MSETEX and GETEX.
#[derive(Debug, Default)]
struct Options {
    absent: bool,
    present: bool,
    get: bool,
    keep: bool,
    persist: bool,
    /// The form of the deadline, and the position of its word.
    deadline: Option<(Unit, usize)>,
    comparison: Option<Comparison>,
}

impl Options {
    fn read(request: &Request<'_>, from: usize, form: Form) -> Result<Options, Failure> {
        let (mut options, mut args) = (Options::default(), request.args(from));
        let is_set = form != Form::GetEx;
        while !args.is_empty() {
            let Options { absent, present, keep, persist, deadline, comparison, .. } = options;
            if is_set && !present && comparison.is_none() && args.flag("NX") {
                options.absent = true;
            } else if is_set && !absent && comparison.is_none() && args.flag("XX") {
                options.present = true;
            } else if form == Form::Set
                && !absent
                && !present
                && comparison.is_none()
                && let Some(comparison) = Comparison::read(&mut args)
            {
                options.comparison = Some(comparison);
            } else if form == Form::Set && args.flag("GET") {
                options.get = true;
            } else if is_set && deadline.is_none() && args.flag("KEEPTTL") {
                options.keep = true;
            } else if !is_set && deadline.is_none() && args.flag("PERSIST") {
                options.persist = true;
            } else {
                let unit = Unit::named(request, args.skip()?).ok_or(Failure::SYNTAX)?;
                if keep || persist || deadline.is_some_and(|(other, _)| other != unit) {
                    return Err(Failure::SYNTAX);
                }
                options.deadline = Some((unit, args.skip()?));
            }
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

/// A value, or null.
fn value(results: &mut Results, _: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    match results.value()? {
        Some(found) => output.value(&found.value),
        None => output.null(),
    }
    Ok(())
}

/// The value from before a command.
fn value_before(results: &mut Results, _: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    let before = results.value();
    results.outcome()?;
    match before? {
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

fn get(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    plan.ask(Query::Get(request.key(1)?));
    Ok(Some(Shape::new(value)))
}

fn set(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let options = Options::read(request, 3, Form::Set)?;
    let expiry = options.expiry(request, "set")?;
    if options.comparison.is_some() {
        return Ok(None);
    }
    let (key, value) = (request.key(1)?, request.share(2));
    let mut condition = options.condition();
    if options.get {
        plan.ask(Query::Get(key.clone()));
        // The command leaves a collection alone.
        condition = match condition {
            Condition::Always => Condition::AbsentOrString,
            Condition::Present => Condition::String,
            other => other,
        };
    }
    plan.change(Command::Set { key, value, expiry, condition });
    Ok(Some(Shape::new(if options.get { value_before } else { written })))
}

/// SET with a condition on the value.
fn set_if(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let options = Options::read(request, 3, Form::Set)?;
    let (key, expiry) = (request.key(1)?, options.expiry(request, "set")?);
    let before = view.string(&key)?.cloned();
    let holds = options.comparison.ok_or(Failure::INTERNAL)?.holds(before.as_deref(), request, view)?;
    if holds {
        view.put(&key, request.share(2), view.clock_offset.expiry_to_cluster(expiry))?;
    }
    match before {
        Some(before) if options.get => output.value(&before),
        _ if holds && !options.get => output.simple("OK"),
        _ => output.null(),
    }
    Ok(())
}

fn setnx(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let (key, value, expiry) = (request.key(1)?, request.share(2), Expiry::Never);
    plan.change(Command::Set { key, value, expiry, condition: Condition::Absent });
    Ok(Some(Shape::new(was_there)))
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

fn setex(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    set_until(request, plan, Unit::EX, "setex")
}

fn psetex(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    set_until(request, plan, Unit::PX, "psetex")
}

fn getset(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let (key, value) = (request.key(1)?, request.share(2));
    plan.ask(Query::Get(key.clone()));
    let condition = Condition::AbsentOrString;
    plan.change(Command::Set { key, value, expiry: Expiry::Never, condition });
    Ok(Some(Shape::new(value_before)))
}

fn getdel(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let key = request.key(1)?;
    plan.ask(Query::Get(key.clone()));
    plan.change(Command::Delete { key, condition: Condition::AbsentOrString });
    Ok(Some(Shape::new(value_before)))
}

/// GETEX. PERSIST and wrong times need a look at the key: only a present deadline can be removed, and a wrong time is
/// no error without the key.
fn getex(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let options = Options::read(request, 2, Form::GetEx)?;
    let (false, Ok(expiry)) = (options.persist, options.expiry(request, "getex")) else { return Ok(None) };
    let key = request.key(1)?;
    plan.ask(Query::Get(key.clone()));
    if options.deadline.is_none() {
        return Ok(Some(Shape::new(value)));
    }
    plan.change(Command::Expire { key, expiry, condition: Condition::AbsentOrString });
    Ok(Some(Shape::new(value_before)))
}

/// GETEX .. PERSIST, or with a wrong time.
fn getex_persist(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let key = request.key(1)?;
    let Some(string) = view.string(&key)?.cloned() else {
        output.null();
        return Ok(());
    };
    Options::read(request, 2, Form::GetEx)?.expiry(request, "getex")?;
    view.execute(Command::Expire { key, expiry: Expiry::Never, condition: Condition::Volatile })?;
    output.value(&string);
    Ok(())
}

fn mget(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let keys = (1..request.len()).map(|at| request.key(at)).collect::<Result<Vec<_>, _>>()?;
    let count = keys.len() as i64;
    keys.into_iter().for_each(|key| plan.ask(Query::Get(key)));
    Ok(Some(Shape::with(values, [count, 0])))
}

fn values(results: &mut Results, [count, _]: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    output.array(count as usize);
    for _ in 0..count {
        // A key of another type counts as absent.
        value(results, [0; 2], output).unwrap_or_else(|_| output.null());
    }
    Ok(())
}

/// The keys and values of an MSET. One value that is too long refuses all of them.
fn pairs(request: &Request<'_>, name: &str, max_value_bytes: u64) -> Result<Vec<(Key, Bytes)>, Failure> {
    if request.len().is_multiple_of(2) {
        return Err(Failure::arity(name));
    }
    pairs_at(request, 1..request.len(), max_value_bytes)
}

fn pairs_at(
    request: &Request<'_>,
    words: Range<usize>,
    max_value_bytes: u64,
) -> Result<Vec<(Key, Bytes)>, Failure> {
    if words.clone().step_by(2).any(|at| request.word(at + 1).len() as u64 > max_value_bytes) {
        return Err(Failure::TOO_LONG);
    }
    words.step_by(2).map(|at| Ok((request.key(at)?, request.share(at + 1)))).collect()
}

fn mset(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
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

fn msetnx(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let pairs = pairs(request, "msetnx", view.max_value_bytes())?;
    put_all(pairs, Expiry::Never, Condition::Absent, view, output)
}

fn msetex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let count = integer(request.word(1)).filter(|count| (1..=i64::from(i32::MAX)).contains(count));
    let end = 2 + 2 * count.ok_or(Failure::of("ERR invalid numkeys value"))? as usize;
    if end > request.len() {
        return Err(Failure::of("ERR wrong number of key-value pairs"));
    }
    let options = Options::read(request, end, Form::MSetEx)?;
    let expiry = view.clock_offset.expiry_to_cluster(options.expiry(request, "msetex")?);
    put_all(pairs_at(request, 2..end, view.max_value_bytes())?, expiry, options.condition(), view, output)
}

/// Sets all keys if each of them meets the condition, and otherwise none.
fn put_all(
    pairs: Vec<(Key, Bytes)>,
    expiry: Expiry,
    condition: Condition,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut holds = true;
    if condition != Condition::Always {
        for (key, _) in &pairs {
            holds &= view.peek(key)?.is_some() == (condition == Condition::Present);
        }
    }
    if holds {
        pairs.into_iter().try_for_each(|(key, value)| view.put(&key, value, expiry))?;
    }
    output.integer(i64::from(holds));
    Ok(())
}

fn strlen(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let string = view.peek(&request.key(1)?)?.map(|entry| entry.string().ok_or(Failure::WRONG_TYPE));
    output.count(string.transpose()?.map_or(0, Bytes::len));
    Ok(())
}

fn getrange(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let range = [request.integer(2)?, request.integer(3)?];
    plan.ask(Query::Get(request.key(1)?));
    Ok(Some(Shape::with(part, range)))
}

/// Negative positions count from the end. The last position is included.
fn part(results: &mut Results, [start, end]: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    let value = results.value()?.map(|found| found.value).unwrap_or_default();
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
