//! Commands that search a list for an element.

use std::ops::Range;

use bytes::Bytes;

use super::end::End;
use crate::engine::commands::protocol::{Args, Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, Fault, View};
use crate::model::{Edit, Element, Elements, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("list", &[
    row("linsert", 5, "key <BEFORE | AFTER> pivot element", "2.2.0", "write denyoom list")
        .summary("Inserts an element into a list next to another one").adds("linsert").key(1, "RW insert").run(linsert),
    row("lpos", -3, "key element [RANK rank] [COUNT num-matches] [MAXLEN len]", "6.0.6", "readonly list")
        .summary("Returns the indexes at which a list has an element").key(1, "RO access").run(lpos),
    row("lrem", 4, "key count element", "1.0.0", "write list")
        .summary("Removes occurrences of an element from a list").removes("lrem").key(1, "RW delete").run(lrem),
]);

/// The memory of one match.
const MATCH_BYTES: usize = size_of::<usize>();

/// LREM logs at most this many ranges. With more, it logs the element, and apply searches for it.
const MAX_RUNS: usize = 1_000;

const ZERO_RANK: Failure = Failure::of(
    "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start \
     from the end of the list",
);

const RANK_OUT_OF_RANGE: Failure =
    Failure::of("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");

struct Search<'a> {
    element: &'a [u8],
    from: End,
    /// The number of matches to pass over.
    skip: usize,
    max_matches: usize,
    max_comparisons: usize,
}

impl<'a> Search<'a> {
    /// A search for the match that is nearest to the head.
    fn first(element: &'a [u8]) -> Search<'a> {
        Search { element, from: End::Left, skip: 0, max_matches: 1, max_comparisons: usize::MAX }
    }

    /// The ranks of the matches, in the order of the search. Consumes the clone of the list, because a later edit
    /// would have to copy the nodes that they share.
    fn run(&self, list: Collection, view: &mut View<'_>) -> Result<Vec<usize>, Fault> {
        let ranks = self.from.ranks(self.max_comparisons, list.len());
        match self.from {
            End::Left => self.scan(ranks.clone().zip(list.range(ranks)), view),
            End::Right => self.scan(ranks.clone().rev().zip(list.range_rev(ranks)), view),
        }
    }

    fn scan<'e>(
        &self,
        elements: impl Iterator<Item = (usize, (&'e [u8], &'e [u8]))>,
        view: &mut View<'_>,
    ) -> Result<Vec<usize>, Fault> {
        let (mut matches, mut skip) = (Vec::new(), self.skip);
        for (rank, (element, _)) in elements {
            view.spend(1 + element.len() as u64 / 16)?;
            if element != self.element {
                continue;
            }
            if skip > 0 {
                skip -= 1;
                continue;
            }
            view.allocate(MATCH_BYTES)?;
            matches.push(rank);
            if matches.len() == self.max_matches {
                break;
            }
        }
        Ok(matches)
    }
}

/// The end of the list that the sign of a number selects, and its magnitude.
fn directed(number: i64) -> (End, usize) {
    (if number < 0 { End::Right } else { End::Left }, number.unsigned_abs() as usize)
}

fn zero_as_unlimited(maximum: usize) -> usize {
    if maximum == 0 { usize::MAX } else { maximum }
}

fn maximum(args: &mut Args<'_>, error: &'static str) -> Result<usize, Failure> {
    let number = integer(args.word()?).and_then(|number| usize::try_from(number).ok());
    number.map(zero_as_unlimited).ok_or(Failure::of(error))
}

fn lpos(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (mut args, mut search, mut has_count) = (request.args(3), Search::first(request.word(2)), false);
    while !args.is_empty() {
        if args.option("RANK", 1) {
            let (from, rank) = match args.integer()? {
                0 => return Err(ZERO_RANK),
                i64::MIN => return Err(RANK_OUT_OF_RANGE),
                rank => directed(rank),
            };
            search = Search { from, skip: rank - 1, ..search };
        } else if args.option("COUNT", 1) {
            search.max_matches = maximum(&mut args, "ERR COUNT can't be negative")?;
            has_count = true;
        } else if args.option("MAXLEN", 1) {
            search.max_comparisons = maximum(&mut args, "ERR MAXLEN can't be negative")?;
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    let matches = search.run(view.collection(&request.key(1)?, Kind::List)?.clone(), view)?;
    if has_count {
        output.array(matches.len());
    } else if matches.is_empty() {
        output.null();
    }
    matches.into_iter().for_each(|rank| output.count(rank));
    Ok(())
}

fn linsert(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let is_after = request.is(2, "AFTER");
    if !is_after && !request.is(2, "BEFORE") {
        return Err(Failure::SYNTAX);
    }
    let key = request.key(1)?;
    let list = view.collection(&key, Kind::List)?.clone();
    let length = list.len();
    let Some(pivot) = Search::first(request.word(3)).run(list, view)?.pop() else {
        output.integer(if length == 0 { 0 } else { -1 });
        return Ok(());
    };
    let elements = Elements::from_names([request.word(4)]);
    view.edit(&key, Kind::List, Edit::Insert { rank: pivot + usize::from(is_after), elements })?;
    output.count(length + 1);
    Ok(())
}

fn lrem(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (from, count) = directed(request.integer(2)?);
    let (key, element) = (request.key(1)?, request.word(3));
    let list = view.collection(&key, Kind::List)?;
    let mut matches = Matches::default();
    let is_match = |(rank, (name, _)): (usize, (&[u8], &[u8]))| (name == element).then_some(rank);
    let (ranks, count) = (0..list.len(), zero_as_unlimited(count));
    match from {
        End::Left => matches.extend(ranks.zip(list.iter()).filter_map(is_match).take(count)),
        End::Right => {
            matches.extend(ranks.clone().rev().zip(list.range_rev(ranks)).filter_map(is_match).take(count))
        }
    }
    output.count(matches.count);
    Ok(view.edit(&key, Kind::List, matches.removal(request.share(3)))?)
}

/// The ranks that LREM removes.
#[derive(Default)]
struct Matches {
    count: usize,
    /// Adjacent ranks, in the order of the search. Past [`MAX_RUNS`], the last run also covers elements that do not match.
    runs: Vec<Range<usize>>,
}

impl Matches {
    fn extend(&mut self, ranks: impl Iterator<Item = usize>) {
        for rank in ranks {
            self.count += 1;
            let is_full = self.runs.len() > MAX_RUNS;
            match self.runs.last_mut() {
                Some(run) if is_full || run.end == rank || run.start == rank + 1 => {
                    *run = run.start.min(rank)..run.end.max(rank + 1);
                }
                _ => self.runs.push(rank..rank + 1),
            }
        }
    }

    fn removal(mut self, element: Bytes) -> Edit {
        self.runs.sort_unstable_by_key(|run| run.start);
        match &self.runs[..] {
            [first, .., last] if self.runs.len() > MAX_RUNS => {
                Edit::RemoveEqual { ranks: first.start..last.end, element: Element(element) }
            }
            _ => Edit::RemoveRanges(self.runs),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn removal(ranks: &[usize]) -> Edit {
        let mut matches = Matches::default();
        matches.extend(ranks.iter().copied());
        assert_eq!(matches.count, ranks.len());
        matches.removal("e".into())
    }

    #[test]
    fn adjacent_ranks_form_one_range_and_many_ranges_one_span() {
        for ranks in [[1, 2, 3, 5, 7, 8, 11], [11, 8, 7, 5, 3, 2, 1]] {
            assert_eq!(removal(&ranks), Edit::RemoveRanges(vec![1..4, 5..6, 7..9, 11..12]));
        }
        let mut apart = Vec::from_iter((0..MAX_RUNS + 2).map(|run| 1 + 2 * run));
        let span = Edit::RemoveEqual { ranks: 1..2 * MAX_RUNS + 4, element: Element("e".into()) };
        assert_eq!(removal(&apart), span);
        apart.reverse();
        assert_eq!(removal(&apart), span);
        assert_eq!(removal(&[]).count(), 0);
    }
}
