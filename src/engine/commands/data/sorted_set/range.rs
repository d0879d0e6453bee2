//! Commands on an interval of a sorted set.

use std::ops::Range;

use super::interval::{By, Interval};
use crate::engine::commands::data::keyed::Listing;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, View};
use crate::model::{Edit, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("sorted-set", &[
    row("zcount", 4, "key min max", "2.0.0", "readonly fast sortedset")
        .summary("Counts the members between two scores").key(1, "RO access").run(zcount),
    row("zlexcount", 4, "key min max", "2.8.9", "readonly fast sortedset")
        .summary("Counts the members between two names").key(1, "RO access").run(zlexcount),
    row("zrange", -4, "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]", "1.2.0", "readonly sortedset")
        .summary("Lists the members between two ranks, scores or names").key(1, "RO access").run(zrange),
    row("zrangebylex", -4, "key min max [LIMIT offset count]", "2.8.9", "readonly sortedset")
        .summary("Lists the members between two names").key(1, "RO access").run(zrangebylex),
    row("zrangebyscore", -4, "key min max [WITHSCORES] [LIMIT offset count]", "1.0.5", "readonly sortedset")
        .summary("Lists the members between two scores").key(1, "RO access").run(zrangebyscore),
    row("zrangestore", -5, "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]", "6.2.0", "write denyoom sortedset")
        .summary("Stores the members between two ranks, scores or names").adds("zrangestore").key(1, "OW update").key(2, "RO access").run(zrangestore),
    row("zremrangebylex", 4, "key min max", "2.8.9", "write sortedset")
        .summary("Removes the members between two names").removes("zremrangebylex").key(1, "RW delete").run(zremrangebylex),
    row("zremrangebyrank", 4, "key start stop", "2.0.0", "write sortedset")
        .summary("Removes the members between two ranks").removes("zremrangebyrank").key(1, "RW delete").run(zremrangebyrank),
    row("zremrangebyscore", 4, "key min max", "1.2.0", "write sortedset")
        .summary("Removes the members between two scores").removes("zremrangebyscore").key(1, "RW delete").run(zremrangebyscore),
    row("zrevrange", -4, "key start stop [WITHSCORES]", "1.2.0", "readonly sortedset")
        .summary("Lists the members between two ranks, highest first").key(1, "RO access").run(zrevrange),
    row("zrevrangebylex", -4, "key max min [LIMIT offset count]", "2.8.9", "readonly sortedset")
        .summary("Lists the members between two names, highest first").key(1, "RO access").run(zrevrangebylex),
    row("zrevrangebyscore", -4, "key max min [WITHSCORES] [LIMIT offset count]", "2.2.0", "readonly sortedset")
        .summary("Lists the members between two scores, highest first").key(1, "RO access").run(zrevrangebyscore),
]);

/// The way in which a command takes its arguments.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// ZRANGE: options choose the bounds and the direction.
    General,
    /// ZRANGESTORE: the same after a destination, and without WITHSCORES.
    Store,
    Ascending(By),
    Descending(By),
}

/// The members that a command selects.
struct Selection<'a> {
    interval: Interval<'a>,
    is_reverse: bool,
    /// The number of members to skip, and the maximum to take.
    offset: usize,
    count: usize,
    listing: Listing,
}

impl<'a> Selection<'a> {
    fn parse(form: Form, request: &Request<'a>) -> Result<Selection<'a>, Failure> {
        let (mut by, mut is_reverse) = match form {
            Form::General | Form::Store => (None, None),
            Form::Ascending(by) => (Some(by), Some(false)),
            Form::Descending(by) => (Some(by), Some(true)),
        };
        let mut args = request.args(if form == Form::Store { 3 } else { 2 });
        let (first, second) = (args.word()?, args.word()?);
        let (mut offset, mut count, mut listing) = (0, -1, Listing::Names);
        while !args.is_empty() {
            if form != Form::Store && args.flag("WITHSCORES") {
                listing = Listing::WithScores;
            } else if args.option("LIMIT", 2) {
                (offset, count) = (args.integer()?, args.integer()?);
            } else if is_reverse.is_none() && args.flag("REV") {
                is_reverse = Some(true);
            } else if by.is_none() && args.flag("BYSCORE") {
                by = Some(By::Score);
            } else if by.is_none() && args.flag("BYLEX") {
                by = Some(By::Name);
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        let (by, is_reverse) = (by.unwrap_or(By::Rank), is_reverse.unwrap_or(false));
        let interval = match by {
            By::Rank if count != -1 => Err(Failure::of(
                "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
            )),
            By::Name if listing == Listing::WithScores => {
                Err(Failure::of("ERR syntax error, WITHSCORES not supported in combination with BYLEX"))
            }
            By::Score | By::Name if is_reverse => Interval::parse(by, second, first),
            _ => Interval::parse(by, first, second),
        }?;
        // A negative offset skips all members, and a negative count takes all.
        let [offset, count] = [offset, count].map(|number| usize::try_from(number).unwrap_or(usize::MAX));
        Ok(Selection { interval, is_reverse, offset, count, listing })
    }

    /// The selected ranks, counted from the lowest score.
    fn ranks(&self, set: &Collection) -> Range<usize> {
        let ranks = self.interval.ranks(set);
        if let Interval::Ranks(..) = self.interval {
            return if self.is_reverse { set.len() - ranks.end..set.len() - ranks.start } else { ranks };
        }
        let skipped = self.offset.min(ranks.len());
        let taken = self.count.min(ranks.len() - skipped);
        let start = if self.is_reverse { ranks.end - skipped - taken } else { ranks.start + skipped };
        start..start + taken
    }
}

fn list(form: Form, request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let selection = Selection::parse(form, request)?;
    let set = view.collection(&request.key(1)?, Kind::SortedSet)?;
    selection.listing.write_slice(set.slice(selection.ranks(set), selection.is_reverse), output);
    Ok(())
}

fn zrange(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Form::General, request, view, output)
}

fn zrangebylex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Form::Ascending(By::Name), request, view, output)
}

fn zrangebyscore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Form::Ascending(By::Score), request, view, output)
}

fn zrevrange(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Form::Descending(By::Rank), request, view, output)
}

fn zrevrangebylex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Form::Descending(By::Name), request, view, output)
}

fn zrevrangebyscore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Form::Descending(By::Score), request, view, output)
}

fn zrangestore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (selection, destination) = (Selection::parse(Form::Store, request)?, request.key(1)?);
    let set = view.collection(&request.key(2)?, Kind::SortedSet)?.clone();
    let members = set.range(selection.ranks(&set));
    output.count(members.len());
    Ok(view.store(&destination, Kind::SortedSet, members)?)
}

/// The ranks between the two bounds that follow the key.
fn ranks(by: By, request: &Request<'_>, view: &mut View<'_>) -> Result<Range<usize>, Failure> {
    let interval = Interval::parse(by, request.word(2), request.word(3))?;
    Ok(interval.ranks(view.collection(&request.key(1)?, Kind::SortedSet)?))
}

fn zcount(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.count(ranks(By::Score, request, view)?.len());
    Ok(())
}

fn zlexcount(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.count(ranks(By::Name, request, view)?.len());
    Ok(())
}

fn remove(by: By, request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let ranks = ranks(by, request, view)?;
    output.count(ranks.len());
    Ok(view.edit(&request.key(1)?, Kind::SortedSet, Edit::remove_range(ranks))?)
}

fn zremrangebylex(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    remove(By::Name, request, view, output)
}

fn zremrangebyrank(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    remove(By::Rank, request, view, output)
}

fn zremrangebyscore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    remove(By::Score, request, view, output)
}
