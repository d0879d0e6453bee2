//! Union, intersection and difference of sets and sorted sets.
//!
//! Floating-point sums depend on their order. Scores are combined from the smallest input to the largest, as in Redis.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};

use super::listing::score;
use crate::commands::protocol::{Failure, Request, integer};
use crate::store::{Collection, View};

/// The work of one lookup, besides the bytes of the member.
const LOOKUP_BYTES: u64 = 16;

/// A member of a result, and its score.
pub(crate) type Member<'a> = (&'a [u8], f64);

/// A set or a sorted set, and the factor for its scores.
pub(crate) struct Input {
    pub(crate) members: Collection,
    pub(crate) weight: f64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Union,
    Intersection,
    /// The members of the first input that no other input has.
    Difference,
}

/// Combines the scores that a member has in several inputs.
#[derive(Clone, Copy)]
pub(crate) enum Aggregate {
    Sum,
    Min,
    Max,
}

impl Input {
    pub(crate) fn new(members: Collection) -> Input {
        Input { members, weight: 1.0 }
    }

    fn iter(&self) -> impl Iterator<Item = Member<'_>> {
        self.members.iter().map(|(member, value)| (member, zero_if_nan(score(value) * self.weight)))
    }

    /// The weighted score of a member, which may be NaN.
    fn find(&self, member: &[u8], view: &mut View<'_>) -> Result<Option<f64>, Failure> {
        view.spend(LOOKUP_BYTES + member.len() as u64)?;
        Ok(self.members.get(member).map(|value| score(value) * self.weight))
    }
}

impl Operation {
    /// The members of the result, in the order in which the inputs list them.
    pub(crate) fn apply<'a>(
        self,
        inputs: &'a [Input],
        aggregate: Aggregate,
        view: &mut View<'_>,
    ) -> Result<Vec<Member<'a>>, Failure> {
        match self {
            Operation::Union => union(inputs, aggregate, view),
            Operation::Difference => difference(inputs, view),
            Operation::Intersection => {
                let mut members = Vec::new();
                intersect(inputs, aggregate, view, |member| {
                    members.push(member);
                    true
                })?;
                Ok(members)
            }
        }
    }
}

impl Aggregate {
    fn combine(self, total: f64, score: f64) -> f64 {
        match self {
            Aggregate::Sum => zero_if_nan(total + score),
            Aggregate::Min if score < total => score,
            Aggregate::Max if score > total => score,
            Aggregate::Min | Aggregate::Max => total,
        }
    }
}

/// The size of the intersection. Stops at `limit`, unless that is 0.
pub(crate) fn count_common(inputs: &[Input], limit: usize, view: &mut View<'_>) -> Result<usize, Failure> {
    let mut count = 0;
    intersect(inputs, Aggregate::Sum, view, |_| {
        count += 1;
        count != limit
    })?;
    Ok(count)
}

/// The LIMIT of SINTERCARD and ZINTERCARD, whose options begin at `from`.
pub(crate) fn parse_limit(request: &Request<'_>, from: usize) -> Result<usize, Failure> {
    let (mut args, mut limit) = (request.args(from), 0);
    while args.option("LIMIT", 1) {
        let number = integer(args.word()?).and_then(|number| number.try_into().ok());
        limit = number.ok_or(Failure::of("ERR LIMIT can't be negative"))?;
    }
    args.finish().map(|()| limit)
}

fn union<'a>(
    inputs: &'a [Input],
    aggregate: Aggregate,
    view: &mut View<'_>,
) -> Result<Vec<Member<'a>>, Failure> {
    inputs.iter().try_for_each(|input| view.spend(input.members.cost()))?;
    let inputs = smallest_first(inputs);
    let largest = inputs.last().map_or(0, |input| input.members.len());
    let mut members: Vec<Member<'_>> = Vec::with_capacity(largest);
    let mut positions = HashMap::with_capacity(largest);
    for (member, score) in inputs.into_iter().flat_map(Input::iter) {
        match positions.entry(member) {
            Entry::Vacant(position) => {
                position.insert(members.len());
                members.push((member, score));
            }
            Entry::Occupied(position) => {
                let total = &mut members[*position.get()].1;
                *total = aggregate.combine(*total, score);
            }
        }
    }
    Ok(members)
}

/// Calls `visit` for each common member, while that returns true.
fn intersect<'a>(
    inputs: &'a [Input],
    aggregate: Aggregate,
    view: &mut View<'_>,
    mut visit: impl FnMut(Member<'a>) -> bool,
) -> Result<(), Failure> {
    let inputs = smallest_first(inputs);
    let Some((smallest, others)) = inputs.split_first() else { return Ok(()) };
    'members: for (member, mut total) in smallest.iter() {
        if others.is_empty() {
            view.spend(LOOKUP_BYTES + member.len() as u64)?;
        }
        for other in others {
            let Some(score) = other.find(member, view)? else { continue 'members };
            total = aggregate.combine(total, score);
        }
        if !visit((member, total)) {
            break;
        }
    }
    Ok(())
}

/// Reads the inputs that are smaller than the first, and searches the rest. Each costs the smaller of the two sizes.
fn difference<'a>(inputs: &'a [Input], view: &mut View<'_>) -> Result<Vec<Member<'a>>, Failure> {
    let Some((first, others)) = inputs.split_first() else { return Ok(Vec::new()) };
    view.spend(first.members.cost())?;
    let (smaller, larger): (Vec<_>, Vec<_>) =
        others.iter().partition(|other| other.members.cost() < first.members.cost());
    smaller.iter().try_for_each(|other| view.spend(other.members.cost()))?;
    let excluded: HashSet<_> = smaller.into_iter().flat_map(Input::iter).map(|(member, _)| member).collect();
    let mut members = Vec::new();
    'members: for (member, score) in first.iter().filter(|(member, _)| !excluded.contains(member)) {
        for other in &larger {
            if other.find(member, view)?.is_some() {
                continue 'members;
            }
        }
        members.push((member, score));
    }
    Ok(members)
}

fn smallest_first(inputs: &[Input]) -> Vec<&Input> {
    let mut inputs: Vec<_> = inputs.iter().collect();
    inputs.sort_by_key(|input| input.members.len());
    inputs
}

/// Infinity times zero and the sum of opposite infinities count as zero.
fn zero_if_nan(score: f64) -> f64 {
    if score.is_nan() { 0.0 } else { score }
}
