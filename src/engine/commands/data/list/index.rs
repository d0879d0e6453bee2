//! Commands that address the elements of a list by index. A negative index counts from the tail.

use std::ops::Range;

use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, View};
use crate::model::{Edit, Elements, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("list", &[
    row("lindex", 3, "key index", "1.0.0", "readonly list")
        .summary("Returns the element of a list at an index").key(1, "RO access").run(lindex),
    row("llen", 2, "key", "1.0.0", "readonly fast list")
        .summary("Counts the elements of a list").key(1, "RO").run(llen),
    row("lrange", 4, "key start stop", "1.0.0", "readonly list")
        .summary("Returns the elements of a list between two indexes").key(1, "RO access").run(lrange),
    row("lset", 4, "key index element", "1.0.0", "write denyoom list")
        .summary("Replaces the element of a list at an index").adds("lset").key(1, "RW update").run(lset),
    row("ltrim", 4, "key start stop", "1.0.0", "write list")
        .summary("Keeps only the elements of a list between two indexes").removes("ltrim").key(1, "RW delete").run(ltrim),
]);

/// The rank and the element at an index.
fn element(list: &Collection, index: i64) -> Option<(usize, &[u8])> {
    let rank = usize::try_from(if index < 0 { index + list.len() as i64 } else { index }).ok()?;
    list.at(rank).map(|(element, _)| (rank, element))
}

/// The existing ranks from `start` up to and including `stop`.
fn ranks(start: i64, stop: i64, length: usize) -> Range<usize> {
    let length = length as i64;
    let absolute = |index: i64| if index < 0 { index + length } else { index };
    let (start, stop) = (absolute(start).max(0), absolute(stop).min(length - 1));
    if start > stop { 0..0 } else { start as usize..stop as usize + 1 }
}

fn llen(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.count(view.collection(&request.key(1)?, Kind::List)?.len());
    Ok(())
}

fn lindex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let list = view.collection(&request.key(1)?, Kind::List)?;
    let found = if list.is_empty() { None } else { element(list, request.integer(2)?) };
    output.bulk_or_null(found.map(|(_, element)| element));
    Ok(())
}

fn lset(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (key, new) = (request.key(1)?, request.word(3));
    let list = view.collection(&key, Kind::List)?;
    if list.is_empty() {
        return Err(Failure::NO_SUCH_KEY);
    }
    let (rank, old) = element(list, request.integer(2)?).ok_or(Failure::of("ERR index out of range"))?;
    if old != new {
        view.edit(&key, Kind::List, Edit::Replace { rank, elements: Elements::from_names([new]) })?;
    }
    output.simple("OK");
    Ok(())
}

fn lrange(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (start, stop) = (request.integer(2)?, request.integer(3)?);
    let list = view.collection(&request.key(1)?, Kind::List)?;
    let elements = list.slice(ranks(start, stop, list.len()), false);
    output.array(elements.len());
    output.elements(elements, |(element, _), output| output.bulk(element));
    Ok(())
}

fn ltrim(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (start, stop) = (request.integer(2)?, request.integer(3)?);
    let key = request.key(1)?;
    let length = view.collection(&key, Kind::List)?.len();
    let kept = ranks(start, stop, length);
    let removed = [0..kept.start, kept.end..length].into_iter().filter(|ranks| !ranks.is_empty());
    view.edit(&key, Kind::List, Edit::RemoveRanges(removed.collect()))?;
    output.simple("OK");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_inclusive_and_clamped() {
        assert_eq!(ranks(0, -1, 5), 0..5);
        assert_eq!(ranks(-2, 3, 5), 3..4);
        assert_eq!(ranks(i64::MIN, i64::MAX, 5), 0..5);
        for (start, stop, length) in [(3, 2, 5), (5, 9, 5), (0, -6, 5), (0, 0, 0), (i64::MAX, i64::MIN, 5)] {
            assert_eq!(ranks(start, stop, length), 0..0, "{start} to {stop} of {length}");
        }
    }
}
