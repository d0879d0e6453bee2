//! Commands on whole databases.

use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, Plan, Shape, Spread, row};
use crate::engine::store::View;
use crate::model::code::Code;
use crate::model::{Command, Database, Swap};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("server", &[
    row("dbsize", 1, "", "1.0.0", "readonly fast keyspace").summary("Returns the number of keys in the database").spread(Spread::Keyspace).run(dbsize),
    row("flushall", -1, "[ASYNC | SYNC]", "1.0.0", "write keyspace dangerous flushes")
        .summary("Deletes the keys of all databases").spread(Spread::Keyspace).plan(plan_flushall).run(flushall),
    row("flushdb", -1, "[ASYNC | SYNC]", "1.0.0", "write keyspace dangerous flushes")
        .summary("Deletes the keys of the database").spread(Spread::Keyspace).plan(plan_flushdb).run(flushdb),
    row("swapdb", 3, "index1 index2", "4.0.0", "write fast keyspace dangerous")
        .summary("Exchanges the keys of two databases").run(swapdb),
]);

fn dbsize(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.integer(view.len(request.database)? as i64);
    Ok(())
}

/// Plans a flush if it concerns the first database alone.
fn plan_flush(request: &Request<'_>, plan: &mut Plan, is_first: bool) -> Result<Option<Shape>, Failure> {
    let mut args = request.args(1);
    let _ = args.flag("SYNC") || args.flag("ASYNC");
    args.finish()?;
    if !is_first {
        return Ok(None);
    }
    plan.change(Command::Clear);
    Ok(Some(Shape::new(|results, _, output| {
        results.outcome()?;
        output.simple("OK");
        Ok(())
    })))
}

fn plan_flushall(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    plan_flush(request, plan, false)
}

fn plan_flushdb(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    plan_flush(request, plan, request.database == Database::DEFAULT)
}

fn flushall(_: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    for database in Database::all() {
        if database == Database::DEFAULT || view.len(database)? > 0 {
            view.clear(database)?;
        }
    }
    output.simple("OK");
    Ok(())
}

fn flushdb(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    view.clear(request.database)?;
    output.simple("OK");
    Ok(())
}

fn swapdb(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    for (at, text) in [(1, "ERR invalid first DB index"), (2, "ERR invalid second DB index")] {
        if !request.integer(at).is_ok_and(|number| i32::try_from(number).is_ok()) {
            return Err(Failure::of(text));
        }
    }
    let mut args = request.args(1);
    if let Some(reason) = view.swap(Swap(args.database()?, args.database()?))? {
        return Err(Failure::with_code(Code::Conflict, format!("ERR SWAPDB is not allowed: {reason}")));
    }
    output.simple("OK");
    Ok(())
}
