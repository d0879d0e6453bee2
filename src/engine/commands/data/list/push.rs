//! Commands that add an element to an end of a list: a new one, or one from another list.

use super::end::End::{self, Left, Right};
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Blocking, Family, row};
use crate::engine::store::View;
use crate::model::{Edit, Elements, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("list", &[
    row("blmove", 6, "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout", "6.2.0", "write denyoom blocking list drains")
        .summary("Moves an element between lists, and waits for one if needed")
        .adds_by(|request| if request.is(4, "LEFT") { "lpush" } else { "rpush" })
        .removes_by(|request| if request.is(3, "LEFT") { "lpop" } else { "rpop" })
        .key(1, "RW access delete").key(2, "RW insert").blocks(Kind::List, -1).takes_one().run(blmove),
    row("brpoplpush", 4, "source destination timeout", "2.2.0", "write denyoom blocking list drains")
        .summary("Moves the tail of a list to the head of another, and waits for one if needed").adds("lpush").removes("rpop").key(1, "RW access delete").key(2, "RW insert").blocks(Kind::List, -1).takes_one().run(brpoplpush),
    row("lmove", 5, "source destination <LEFT | RIGHT> <LEFT | RIGHT>", "6.2.0", "write denyoom list drains")
        .summary("Moves an element between lists")
        .adds_by(|request| if request.is(4, "LEFT") { "lpush" } else { "rpush" })
        .removes_by(|request| if request.is(3, "LEFT") { "lpop" } else { "rpop" })
        .key(1, "RW access delete").key(2, "RW insert").takes_one().run(lmove),
    row("lpush", -3, "key element [element ...]", "1.0.0", "write denyoom fast list")
        .summary("Adds elements to the head of a list").adds("lpush").key(1, "RW insert").run(|request, view, output| push(request, view, output, Left, true)),
    row("lpushx", -3, "key element [element ...]", "2.2.0", "write denyoom fast list")
        .summary("Adds elements to the head of an existing list").adds("lpush").key(1, "RW insert").run(|request, view, output| push(request, view, output, Left, false)),
    row("rpoplpush", 3, "source destination", "1.2.0", "write denyoom list drains")
        .summary("Moves the tail of a list to the head of another").adds("lpush").removes("rpop").key(1, "RW access delete").key(2, "RW insert").takes_one().run(rpoplpush),
    row("rpush", -3, "key element [element ...]", "1.0.0", "write denyoom fast list")
        .summary("Adds elements to the tail of a list").adds("rpush").key(1, "RW insert").run(|request, view, output| push(request, view, output, Right, true)),
    row("rpushx", -3, "key element [element ...]", "2.2.0", "write denyoom fast list")
        .summary("Adds elements to the tail of an existing list").adds("rpush").key(1, "RW insert").run(|request, view, output| push(request, view, output, Right, false)),
]);

fn push(
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
    end: End,
    creates: bool,
) -> Result<(), Failure> {
    let key = request.key(1)?;
    let mut length = view.length_to_push(&key)?;
    if length > 0 || creates {
        let elements = match end {
            Left => Elements::from_names((2..request.len()).rev().map(|at| request.word(at))),
            Right => Elements::from_names(request.words(2)),
        };
        let rank = end.edge(length);
        length += elements.len();
        view.push(&key, rank, elements)?;
    }
    output.count(length);
    Ok(())
}

fn ends(request: &Request<'_>) -> Result<(End, End), Failure> {
    let mut args = request.args(3);
    Ok((End::parse(&mut args)?, End::parse(&mut args)?))
}

fn lmove(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    transfer(request, view, output, ends(request)?)
}

fn blmove(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let ends = ends(request)?;
    Blocking::parse_timeout(request.word(5))?;
    transfer(request, view, output, ends)
}

fn rpoplpush(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    transfer(request, view, output, (Right, Left))
}

fn brpoplpush(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    Blocking::parse_timeout(request.word(3))?;
    rpoplpush(request, view, output)
}

fn transfer(
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
    (from, to): (End, End),
) -> Result<(), Failure> {
    let (source, destination) = (request.key(1)?, request.key(2)?);
    let list = view.collection(&source, Kind::List)?;
    let length = list.len();
    let Some((element, _)) = list.range(from.ranks(1, length)).next() else {
        output.null();
        return Ok(());
    };
    output.bulk(element);
    let is_rotation = source == destination;
    if output.is_void() || is_rotation && (from == to || length == 1) {
        return Ok(());
    }
    let elements = Elements::from_names([element]);
    let rank = to.edge(view.length_to_push(&destination)?);
    // Insert first, because only that edit can be rejected.
    view.push(&destination, rank, elements)?;
    view.edit(&source, Kind::List, Edit::remove_range(from.ranks(1, length + usize::from(is_rotation))))?;
    Ok(())
}
