//! Commands that remove the lowest or the highest members of a sorted set. The connection waits for the blocking ones.

use std::ops::Range;

use crate::engine::commands::data::keyed::{self, Listing, Pair};
use crate::engine::commands::protocol::{Failure, Output, Protocol, Request, integer};
use crate::engine::commands::spec::{Blocking, Family, row};
use crate::engine::store::View;
use crate::model::{Key, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("sorted-set", &[
    row("bzmpop", -5, "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]", "7.0.0", "write blocking movablekeys sortedset")
        .summary("As ZMPOP, but waits for a member")
        .removes_by(|request| if request.is_after_keys(2, "MIN") { "zpopmin" } else { "zpopmax" })
        .counted_keys(2, "RW access delete").blocks(Kind::SortedSet, 1).run(bzmpop),
    row("bzpopmax", -3, "key [key ...] timeout", "5.0.0", "write blocking fast sortedset")
        .summary("Pops the highest member of the first sorted set that has one, or waits").removes("zpopmax")
        .keys(1, -2, 1, "RW access delete").blocks(Kind::SortedSet, -1).run(bzpopmax),
    row("bzpopmin", -3, "key [key ...] timeout", "5.0.0", "write blocking fast sortedset")
        .summary("Pops the lowest member of the first sorted set that has one, or waits").removes("zpopmin")
        .keys(1, -2, 1, "RW access delete").blocks(Kind::SortedSet, -1).run(bzpopmin),
    row("zmpop", -4, "numkeys key [key ...] <MIN | MAX> [COUNT count]", "7.0.0", "write movablekeys sortedset")
        .summary("Pops members of the first sorted set that has any")
        .removes_by(|request| if request.is_after_keys(1, "MIN") { "zpopmin" } else { "zpopmax" })
        .counted_keys(1, "RW access delete").run(zmpop),
    row("zpopmax", -2, "key [count]", "5.0.0", "write fast sortedset takes_count")
        .summary("Removes and returns the members with the highest scores").removes("zpopmax").key(1, "RW access delete").run(zpopmax),
    row("zpopmin", -2, "key [count]", "5.0.0", "write fast sortedset takes_count")
        .summary("Removes and returns the members with the lowest scores").removes("zpopmin").key(1, "RW access delete").run(zpopmin),
]);

#[derive(Clone, Copy)]
enum End {
    Min,
    Max,
}

/// The shape of a reply.
#[derive(Clone, Copy)]
enum Shape {
    /// `[member, score, ...]`
    Flat,
    /// `[[member, score], ...]`
    Nested,
    /// `[key, member, score]`
    FlatAfterKey,
    /// `[key, [[member, score], ...]]`
    NestedAfterKey,
}

#[derive(Clone, Copy)]
struct Pop {
    end: End,
    count: usize,
    shape: Shape,
}

impl Pop {
    /// Reads the arguments of ZMPOP from the number of keys on. Returns the positions of the keys too.
    fn parse(request: &Request<'_>, at: usize) -> Result<(Pop, Range<usize>), Failure> {
        let positive = |word, error| {
            integer(word).filter(|number| *number > 0).map(|number| number as usize).ok_or(Failure::of(error))
        };
        let keys = at + 1..at + 1 + positive(request.word(at), "ERR numkeys should be greater than 0")?;
        let mut args = request.args(keys.end);
        let end = if args.flag("MIN") {
            End::Min
        } else if args.flag("MAX") {
            End::Max
        } else {
            return Err(Failure::SYNTAX);
        };
        let count = if args.option("COUNT", 1) {
            positive(args.word()?, "ERR count should be greater than 0")?
        } else {
            1
        };
        args.finish()?;
        Ok((Pop { end, count, shape: Shape::NestedAfterKey }, keys))
    }

    /// Pops from the first key that exists.
    fn first_of(
        self,
        positions: Range<usize>,
        request: &Request<'_>,
        view: &mut View<'_>,
        output: &mut Output,
    ) -> Result<(), Failure> {
        for at in positions {
            let key = request.key(at)?;
            if !view.collection(&key, Kind::SortedSet)?.is_empty() {
                return self.run(&key, view, output);
            }
        }
        output.null_array();
        Ok(())
    }

    fn run(self, key: &Key, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
        let set = view.collection(key, Kind::SortedSet)?;
        let (len, count) = (set.len(), self.count.min(set.len()));
        let ranks = match self.end {
            End::Min => 0..count,
            End::Max => len - count..len,
        };
        match self.end {
            End::Min => self.shape.write(key, set.range(ranks.clone()), output),
            End::Max => self.shape.write(key, set.range_rev(ranks.clone()), output),
        }
        Ok(view.pop(key, Kind::SortedSet, ranks, matches!(self.end, End::Min))?)
    }
}

impl Shape {
    fn write<'a>(self, key: &Key, members: impl ExactSizeIterator<Item = Pair<'a>>, output: &mut Output) {
        match self {
            Shape::Flat => output.array(2 * members.len()),
            Shape::Nested => output.array(members.len()),
            Shape::FlatAfterKey => {
                output.array(1 + 2 * members.len());
                output.bulk(key.as_bytes());
            }
            Shape::NestedAfterKey => {
                output.array(2);
                output.bulk(key.as_bytes());
                output.array(members.len());
            }
        }
        Listing::WithScores.write_elements(
            members,
            matches!(self, Shape::Nested | Shape::NestedAfterKey),
            output,
        );
    }
}

fn pop(end: End, request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let count = keyed::parse_pop_count(request)?;
    let shape =
        if count.is_some() && output.protocol == Protocol::Three { Shape::Nested } else { Shape::Flat };
    Pop { end, count: count.unwrap_or(1), shape }.run(&request.key(1)?, view, output)
}

fn zpopmin(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    pop(End::Min, request, view, output)
}

fn zpopmax(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    pop(End::Max, request, view, output)
}

fn blocking_pop(
    end: End,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let last = request.len() - 1;
    Blocking::parse_timeout(request.word(last))?;
    Pop { end, count: 1, shape: Shape::FlatAfterKey }.first_of(1..last, request, view, output)
}

fn bzpopmin(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    blocking_pop(End::Min, request, view, output)
}

fn bzpopmax(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    blocking_pop(End::Max, request, view, output)
}

fn zmpop(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (pop, keys) = Pop::parse(request, 1)?;
    pop.first_of(keys, request, view, output)
}

fn bzmpop(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (pop, keys) = Pop::parse(request, 2)?;
    Blocking::parse_timeout(request.word(1))?;
    pop.first_of(keys, request, view, output)
}
