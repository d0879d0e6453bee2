//! Commands that name the members of a sorted set.

use crate::engine::commands::data::keyed;
use crate::engine::commands::protocol::{Failure, Output, Request, float};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::View;
use crate::model::{Edit, Elements, Kind, Score};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("sorted-set", &[
    row("zadd", -4, "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]", "1.2.0", "write denyoom fast sortedset")
        .summary("Sets the scores of members of a sorted set").adds_by(zadd_event).key(1, "RW update").run(zadd),
    row("zcard", 2, "key", "1.2.0", "readonly fast sortedset")
        .summary("Counts the members of a sorted set").key(1, "RO").run(zcard),
    row("zincrby", 4, "key increment member", "1.2.0", "write denyoom fast sortedset")
        .summary("Adds a number to the score of a member").adds("zincr").key(1, "RW access update").run(zincrby),
    row("zmscore", -3, "key member [member ...]", "6.2.0", "readonly fast sortedset")
        .summary("Returns the scores of several members").key(1, "RO access").run(zmscore),
    row("zrandmember", -2, "key [count [WITHSCORES]]", "6.2.0", "readonly sortedset random")
        .summary("Picks members of a sorted set at random").key(1, "RO access").run(zrandmember),
    row("zrank", -3, "key member [WITHSCORE]", "2.0.0", "readonly fast sortedset")
        .summary("Returns the rank of a member, counted from the lowest score").key(1, "RO access").run(zrank),
    row("zrem", -3, "key member [member ...]", "1.2.0", "write fast sortedset")
        .summary("Removes members from a sorted set").removes("zrem").key(1, "RW delete").run(zrem),
    row("zrevrank", -3, "key member [WITHSCORE]", "2.0.0", "readonly fast sortedset")
        .summary("Returns the rank of a member, counted from the highest score").key(1, "RO access").run(zrevrank),
    row("zscan", -3, "key cursor [MATCH pattern] [COUNT count] [NOSCORES]", "2.8.0", "readonly sortedset random")
        .summary("Returns a page of the members of a sorted set").key(1, "RO access").run(zscan),
    row("zscore", 3, "key member", "1.2.0", "readonly fast sortedset")
        .summary("Returns the score of a member").key(1, "RO access").run(zscore),
]);

/// The options of ZADD.
#[derive(Clone, Copy, Default)]
struct Options {
    only_new: bool,
    only_existing: bool,
    only_greater: bool,
    only_less: bool,
    counts_updates: bool,
    increments: bool,
}

impl Options {
    /// Adds the options of a request. Returns the position of the first score.
    fn parse(&mut self, request: &Request<'_>) -> Result<usize, Failure> {
        let mut args = request.args(2);
        loop {
            let mut flags = [
                ("NX", &mut self.only_new),
                ("XX", &mut self.only_existing),
                ("GT", &mut self.only_greater),
                ("LT", &mut self.only_less),
                ("CH", &mut self.counts_updates),
                ("INCR", &mut self.increments),
            ]
            .into_iter();
            let Some((_, is_set)) = flags.find(|(name, _)| args.flag(name)) else { break };
            *is_set = true;
        }
        if args.is_empty() || !args.len().is_multiple_of(2) {
            Err(Failure::SYNTAX)
        } else if self.only_new && self.only_existing {
            Err(Failure::of("ERR XX and NX options at the same time are not compatible"))
        } else if u8::from(self.only_new) + u8::from(self.only_greater) + u8::from(self.only_less) > 1 {
            Err(Failure::of("ERR GT, LT, and/or NX options at the same time are not compatible"))
        } else if self.increments && args.len() > 2 {
            Err(Failure::of("ERR INCR option supports a single increment-element pair"))
        } else {
            args.skip()
        }
    }

    /// Whether a member may go from the score `old` to `new`.
    fn allow(self, old: Option<f64>, new: f64) -> bool {
        match old {
            None => !self.only_existing,
            Some(old) => !(self.only_new || self.only_greater && new <= old || self.only_less && new >= old),
        }
    }
}

/// A ZADD with the option INCR has one score and one member.
fn zadd_event(request: &Request<'_>) -> &'static str {
    let has_increment = (2..request.len() - 2).take(6).any(|at| request.is(at, "INCR"))
        && (2..request.len() - 2).all(|at| request.word(at).iter().all(u8::is_ascii_alphabetic));
    if has_increment { "zincr" } else { "zadd" }
}

fn zadd(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    add(Options::default(), request, view, output)
}

fn zincrby(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    add(Options { increments: true, ..Options::default() }, request, view, output)
}

fn add(
    mut options: Options,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let first = options.parse(request)?;
    let score_at = |at| float(request.word(at)).ok_or(Failure::NOT_A_FLOAT);
    let first_score = score_at(first)?;
    if options.increments {
        return increment(options, first_score, request, view, output);
    }
    // The first score stays out of the vector, so that one member needs no allocation.
    let later_scores = (first + 2..request.len()).step_by(2).map(score_at).collect::<Result<Vec<_>, _>>()?;
    let inputs = request.words(first + 1).step_by(2).enumerate();
    let score = |n: usize| Score::new(if n == 0 { first_score } else { later_scores[n - 1] });
    let inputs = inputs.map(|(n, member)| (member, score(n)));
    let allows = |old: Option<&[u8]>, new: &Score| options.allow(old.map(keyed::score), new.number());
    let (changed, added) = view.put_elements(&request.key(1)?, Kind::SortedSet, inputs, allows)?;
    output.count(if options.counts_updates { changed } else { added });
    Ok(())
}

fn increment(
    options: Options,
    by: f64,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (key, member) = (request.key(1)?, request.word(request.len() - 1));
    let old = view.collection(&key, Kind::SortedSet)?.score(member);
    let new = old.map_or(by, |old| old + by);
    if !options.allow(old, new) {
        output.null();
        return Ok(());
    }
    if new.is_nan() {
        return Err(Failure::of("ERR resulting score is not a number (NaN)"));
    }
    if old != Some(new) {
        view.edit(&key, Kind::SortedSet, Edit::Put(Elements::from_pairs([(member, Score::new(new))])))?;
    }
    output.double(new);
    Ok(())
}

fn zrem(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::remove(Kind::SortedSet, request, view, output)
}

fn zcard(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::length(Kind::SortedSet, request, view, output)
}

fn score_or_null(score: Option<f64>, output: &mut Output) {
    match score {
        Some(score) => output.double(score),
        None => output.null(),
    }
}

fn zscore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    score_or_null(view.collection(&request.key(1)?, Kind::SortedSet)?.score(request.word(2)), output);
    Ok(())
}

fn zmscore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let set = view.collection(&request.key(1)?, Kind::SortedSet)?;
    output.array(request.len() - 2);
    request.words(2).for_each(|member| score_or_null(set.score(member), output));
    Ok(())
}

fn zrank(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    rank(false, request, view, output)
}

fn zrevrank(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    rank(true, request, view, output)
}

fn rank(
    is_reverse: bool,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if request.len() > 4 {
        return Err(Failure::arity(if is_reverse { "zrevrank" } else { "zrank" }));
    }
    let (member, mut args) = (request.word(2), request.args(3));
    let with_score = args.flag("WITHSCORE");
    args.finish()?;
    let set = view.collection(&request.key(1)?, Kind::SortedSet)?;
    match set.rank(member).map(|rank| if is_reverse { set.len() - 1 - rank } else { rank }) {
        Some(rank) if with_score => {
            output.array(2);
            output.count(rank);
            score_or_null(set.score(member), output);
        }
        Some(rank) => output.count(rank),
        None if with_score => output.null_array(),
        None => output.null(),
    }
    Ok(())
}

fn zrandmember(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::random(Kind::SortedSet, request, view, output)
}

fn zscan(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::scan(Kind::SortedSet, request, view, output)
}
