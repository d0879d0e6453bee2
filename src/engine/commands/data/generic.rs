//! Commands on keys, whatever they hold.

use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, Plan, Results, Shape, Spread, row};
use crate::engine::store::View;
use crate::model::{Command, Condition, Key, Outcome, Query};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("generic", &[
    row("copy", -3, "source destination [DB destination-db] [REPLACE]", "6.2.0", "write denyoom keyspace")
        .summary("Copies a key and its TTL").key(1, "RO access").key(2, "OW update").run(copy),
    row("del", -2, "key [key ...]", "1.0.0", "write keyspace")
        .summary("Deletes one or more keys").spread(Spread::Keys).keys(1, -1, 1, "RM delete").plan(del),
    row("exists", -2, "key [key ...]", "1.0.0", "readonly fast keyspace")
        .summary("Counts the keys that exist").spread(Spread::Keys).keys(1, -1, 1, "RO").plan(exists),
    row("move", 3, "key db", "1.0.0", "write fast keyspace").summary("Moves a key to another database").adds("move_to").removes("move_from")
        .key(1, "RW access update").run(move_key),
    row("rename", 3, "key newkey", "1.0.0", "write keyspace")
        .summary("Renames a key").key(1, "RW access delete").key(2, "OW update").run(rename),
    row("renamenx", 3, "key newkey", "1.0.0", "write fast keyspace")
        .summary("Renames a key if the new name does not exist").key(1, "RW access delete").key(2, "OW insert").run(renamenx),
    row("touch", -2, "key [key ...]", "3.2.1", "readonly fast keyspace")
        .summary("Marks keys as recently used and counts those that exist").spread(Spread::Keys).keys(1, -1, 1, "RO").plan(touch),
    row("type", 2, "key", "1.0.0", "readonly fast keyspace")
        .summary("Returns the type of a key").key(1, "RO").run(kind),
    row("unlink", -2, "key [key ...]", "4.0.0", "write fast keyspace")
        .summary("Deletes one or more keys").spread(Spread::Keys).keys(1, -1, 1, "RM delete").plan(del),
]);

const SAME_KEY: Failure = Failure::of("ERR source and destination objects are the same");

fn keys(request: &Request<'_>) -> Result<Vec<Key>, Failure> {
    (1..request.len()).map(|at| request.key(at)).collect()
}

fn del(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let keys = keys(request)?;
    let count = keys.len() as i64;
    keys.into_iter().for_each(|key| plan.change(Command::Delete { key, condition: Condition::Always }));
    Ok(Some(Shape::with(deleted, [count, 0])))
}

fn deleted(results: &mut Results, [count, _]: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    let outcomes = results.outcomes(count)?;
    output.count(outcomes.iter().filter(|outcome| **outcome == Outcome::Deleted).count());
    Ok(())
}

/// EXISTS: a key that is named twice counts twice.
fn exists(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let keys = keys(request)?;
    let count = keys.len() as i64;
    keys.into_iter().for_each(|key| plan.ask(Query::Describe(key)));
    Ok(Some(Shape::with(
        |results, [count, _], output| {
            output.count((0..count).filter(|_| results.item().is_some()).count());
            Ok(())
        },
        [count, 0],
    )))
}

/// TOUCH: reads the values, as only that counts as a use.
fn touch(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    let keys = keys(request)?;
    let count = keys.len() as i64;
    keys.into_iter().for_each(|key| plan.ask(Query::Get(key)));
    Ok(Some(Shape::with(
        |results, [count, _], output| {
            output.count((0..count).filter(|_| results.value() != Ok(None)).count());
            Ok(())
        },
        [count, 0],
    )))
}

fn kind(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.simple(view.peek(&request.key(1)?)?.map_or("none", |entry| entry.kind().name()));
    Ok(())
}

fn rename(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (from, to) = (request.key(1)?, request.key(2)?);
    view.peek(&from)?.ok_or(Failure::NO_SUCH_KEY)?;
    if from != to {
        view.rename(&from, &to)?;
    }
    output.simple("OK");
    Ok(())
}

fn renamenx(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (from, to) = (request.key(1)?, request.key(2)?);
    view.peek(&from)?.ok_or(Failure::NO_SUCH_KEY)?;
    rename_if_free(&from, &to, view, output)
}

fn move_key(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let database = request.args(2).database()?;
    if database == request.database {
        return Err(SAME_KEY);
    }
    let from = request.key(1)?;
    rename_if_free(&from, &from.clone().in_database(database), view, output)
}

fn rename_if_free(from: &Key, to: &Key, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let is_possible = view.peek(from)?.is_some() && view.peek(to)?.is_none();
    if is_possible {
        view.rename(from, to)?;
    }
    output.integer(i64::from(is_possible));
    Ok(())
}

fn copy(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (mut args, mut replace, mut database) = (request.args(3), false, request.database);
    while !args.is_empty() {
        if args.flag("REPLACE") {
            replace = true;
        } else if args.option("DB", 1) {
            database = args.database()?;
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    let (from, to) = (request.key(1)?, request.key(2)?.in_database(database));
    if from == to {
        return Err(SAME_KEY);
    }
    let is_possible = (view.peek(&to)?.is_none() || replace) && view.peek(&from)?.is_some();
    if is_possible {
        view.copy(&from, &to)?;
    }
    output.integer(i64::from(is_possible));
    Ok(())
}
