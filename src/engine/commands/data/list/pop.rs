//! Commands that remove and return the elements at an end of a list.

use std::ops::Range;

use super::end::End::{self, Left, Right};
use crate::engine::commands::protocol::{Failure, Output, Request, integer};
use crate::engine::commands::spec::{Blocking, Family, row};
use crate::engine::store::{Collection, View};
use crate::model::{Key, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("list", &[
    row("blmpop", -5, "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", "7.0.0", "write blocking movablekeys list")
        .summary("Pops elements from the first non-empty list, and waits for one if needed")
        .removes_by(|request| if request.is_after_keys(2, "LEFT") { "lpop" } else { "rpop" })
        .counted_keys(2, "RW access delete").blocks(Kind::List, 1).run(blmpop),
    row("blpop", -3, "key [key ...] timeout", "2.0.0", "write blocking list")
        .summary("Pops the head of the first non-empty list, and waits for one if needed").removes("lpop").keys(1, -2, 1, "RW access delete").blocks(Kind::List, -1).takes_one().run(|request, view, output| blocking_pop(request, view, output, Left)),
    row("brpop", -3, "key [key ...] timeout", "2.0.0", "write blocking list")
        .summary("Pops the tail of the first non-empty list, and waits for one if needed").removes("rpop").keys(1, -2, 1, "RW access delete").blocks(Kind::List, -1).takes_one().run(|request, view, output| blocking_pop(request, view, output, Right)),
    row("lmpop", -4, "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", "7.0.0", "write movablekeys list")
        .summary("Pops elements from the first non-empty list")
        .removes_by(|request| if request.is_after_keys(1, "LEFT") { "lpop" } else { "rpop" })
        .counted_keys(1, "RW access delete").run(lmpop),
    row("lpop", -2, "key [count]", "1.0.0", "write fast list takes_count")
        .summary("Pops elements from the head of a list").removes("lpop").key(1, "RW access delete").run(|request, view, output| pop(request, view, output, Left)),
    row("rpop", -2, "key [count]", "1.0.0", "write fast list takes_count")
        .summary("Pops elements from the tail of a list").removes("rpop").key(1, "RW access delete").run(|request, view, output| pop(request, view, output, Right)),
]);

/// The elements to pop.
#[derive(Clone, Copy)]
struct Pop {
    end: End,
    /// With a count the reply is an array. Without one it is a single element.
    count: Option<usize>,
}

impl Pop {
    /// Replies with the elements of a non-empty list, and returns their ranks.
    fn reply(self, list: &Collection, output: &mut Output) -> Range<usize> {
        let ranks = self.end.ranks(self.count.unwrap_or(1), list.len());
        if self.count.is_some() {
            output.array(ranks.len());
        }
        match self.end {
            Left => list.range(ranks.clone()).for_each(|(element, _)| output.bulk(element)),
            Right => list.range_rev(ranks.clone()).for_each(|(element, _)| output.bulk(element)),
        }
        ranks
    }
}

/// A large element is removed only once its reply has memory. That round is not brief.
fn remove(
    view: &mut View<'_>,
    key: &Key,
    ranks: Range<usize>,
    end: End,
    output: &Output,
) -> Result<(), Failure> {
    if !output.is_void() {
        view.pop(key, Kind::List, ranks, end == Left)?;
    }
    Ok(())
}

fn at_least(minimum: usize, word: &[u8], error: &'static str) -> Result<usize, Failure> {
    let number = integer(word).and_then(|number| usize::try_from(number).ok());
    number.filter(|number| *number >= minimum).ok_or(Failure::of(error))
}

fn pop(request: &Request<'_>, view: &mut View<'_>, output: &mut Output, end: End) -> Result<(), Failure> {
    let count = match request.len() {
        2 => None,
        3 => Some(at_least(0, request.word(2), "ERR value is out of range, must be positive")?),
        _ => return Err(Failure::arity(if end == Left { "lpop" } else { "rpop" })),
    };
    let key = request.key(1)?;
    let list = view.collection(&key, Kind::List)?;
    if !list.is_empty() {
        let ranks = Pop { end, count }.reply(list, output);
        remove(view, &key, ranks, end, output)?;
    } else if count.is_some() {
        output.null_array();
    } else {
        output.null();
    }
    Ok(())
}

fn blocking_pop(
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
    end: End,
) -> Result<(), Failure> {
    let last = request.len() - 1;
    Blocking::parse_timeout(request.word(last))?;
    pop_first(request, view, output, (1..last, Pop { end, count: None }))
}

fn lmpop(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    pop_first(request, view, output, parse_multiple(request, 1)?)
}

fn blmpop(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let parsed = parse_multiple(request, 2)?;
    Blocking::parse_timeout(request.word(1))?;
    pop_first(request, view, output, parsed)
}

/// Reads the arguments of LMPOP, starting at the number of keys. The range holds the positions of the keys.
fn parse_multiple(request: &Request<'_>, at: usize) -> Result<(Range<usize>, Pop), Failure> {
    let keys = at_least(1, request.word(at), "ERR numkeys should be greater than 0")?;
    let keys = at + 1..keys.saturating_add(at + 1);
    let mut args = request.args(keys.end);
    let end = End::parse(&mut args)?;
    let mut count = 1;
    if args.option("COUNT", 1) {
        count = at_least(1, args.word()?, "ERR count should be greater than 0")?;
    }
    args.finish()?;
    Ok((keys, Pop { end, count: Some(count) }))
}

/// Pops from the first list that exists, and replies with its key and the elements.
fn pop_first(
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
    (keys, pop): (Range<usize>, Pop),
) -> Result<(), Failure> {
    for at in keys {
        let key = request.key(at)?;
        let list = view.collection(&key, Kind::List)?;
        if !list.is_empty() {
            output.array(2);
            output.bulk(key.as_bytes());
            let ranks = pop.reply(list, output);
            return remove(view, &key, ranks, pop.end, output);
        }
    }
    output.null_array();
    Ok(())
}
