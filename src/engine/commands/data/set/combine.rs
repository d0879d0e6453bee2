//! Commands that combine several sets.

use std::ops::Range;

use super::members::write_set;
use crate::engine::commands::data::keyed::{self, Aggregate, Input, Operation};
use crate::engine::commands::protocol::{Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::View;
use crate::model::Kind;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("set", &[
    row("sdiff", -2, "key [key ...]", "1.0.0", "readonly set unordered")
        .summary("Lists the members that only the first set has").keys(1, -1, 1, "RO access").run(sdiff),
    row("sdiffstore", -3, "destination key [key ...]", "1.0.0", "write denyoom set")
        .summary("Stores the members that only the first set has").adds("sdiffstore").key(1, "OW update").keys(2, -1, 1, "RO access").run(sdiffstore),
    row("sinter", -2, "key [key ...]", "1.0.0", "readonly set unordered")
        .summary("Lists the members that all sets have").keys(1, -1, 1, "RO access").run(sinter),
    row("sintercard", -3, "numkeys key [key ...] [LIMIT limit]", "7.0.0", "readonly movablekeys set")
        .summary("Counts the members that all sets have").counted_keys(1, "RO access").run(sintercard),
    row("sinterstore", -3, "destination key [key ...]", "1.0.0", "write denyoom set")
        .summary("Stores the members that all sets have").adds("sinterstore").key(1, "RW update").keys(2, -1, 1, "RO access").run(sinterstore),
    row("sunion", -2, "key [key ...]", "1.0.0", "readonly set unordered")
        .summary("Lists the members that any of the sets has").keys(1, -1, 1, "RO access").run(sunion),
    row("sunionstore", -3, "destination key [key ...]", "1.0.0", "write denyoom set")
        .summary("Stores the members that any of the sets has").adds("sunionstore").key(1, "OW update").keys(2, -1, 1, "RO access").run(sunionstore),
]);

fn inputs(
    request: &Request<'_>,
    positions: Range<usize>,
    view: &mut View<'_>,
) -> Result<Vec<Input>, Failure> {
    positions.map(|at| Ok(Input::new(view.collection(&request.key(at)?, Kind::Set)?.clone()))).collect()
}

fn list(
    operation: Operation,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let inputs = inputs(request, 1..request.len(), view)?;
    let mut members = operation.apply(&inputs, Aggregate::Sum, view)?;
    keyed::sort_intset(&mut members);
    write_set(members.into_iter(), output);
    Ok(())
}

fn store(
    operation: Operation,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (destination, inputs) = (request.key(1)?, inputs(request, 2..request.len(), view)?);
    let members = operation.apply(&inputs, Aggregate::Sum, view)?;
    output.count(members.len());
    Ok(view.store(&destination, Kind::Set, members.iter().map(|(member, _)| (*member, [])))?)
}

fn sdiff(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Operation::Difference, request, view, output)
}

fn sinter(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Operation::Intersection, request, view, output)
}

fn sunion(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Operation::Union, request, view, output)
}

fn sdiffstore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    store(Operation::Difference, request, view, output)
}

fn sinterstore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    store(Operation::Intersection, request, view, output)
}

fn sunionstore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    store(Operation::Union, request, view, output)
}

fn sintercard(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let count = integer(request.word(1)).filter(|count| *count > 0);
    let count = count.ok_or(Failure::of("ERR numkeys should be greater than 0"))? as usize;
    if count > request.len() - 2 {
        return Err(Failure::of("ERR Number of keys can't be greater than number of args"));
    }
    let limit = keyed::parse_limit(request, 2 + count)?;
    let inputs = inputs(request, 2..2 + count, view)?;
    output.count(keyed::count_common(&inputs, limit, view)?);
    Ok(())
}
