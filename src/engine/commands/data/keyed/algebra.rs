//! Union, intersection and difference of sets and sorted sets.
//!
//! Floating-point sums depend on their order. Scores are combined from the smallest input to the largest, as in Redis.

use std::collections::HashSet;

use super::listing::{Pair, score};
use crate::engine::commands::protocol::{Failure, Request, integer};
use crate::engine::store::{Collection, View};

/// The work of one lookup, besides the bytes of the member.
const LOOKUP_BYTES: u64 = 16;

/// This many bytes of a member count as one byte of work.
const NAME_BYTES: usize = 8;

/// A difference copies the members of an input that is this many times smaller than its first. Each takes this memory.
const SMALL_SHARE: usize = 4;
const EXCLUDED_BYTES: usize = 40;

/// A member of a result, and its score.
pub(crate) type Member<'a> = (&'a [u8], f64);

/// A set or a sorted set, and the factor for its scores.
pub(crate) struct Input {
    pub(crate) members: Collection,
    pub(crate) weight: f64,
    /// Without scores, each member counts as 1.
    pub(crate) has_scores: bool,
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
        Input { members, weight: 1.0, has_scores: true }
    }

    /// In the order that makes lookups in another input fast.
    fn iter_by_hash(&self) -> impl Iterator<Item = Member<'_>> {
        self.members.iter_by_hash().map(|pair| self.weigh(pair))
    }

    fn weigh<'a>(&self, (member, value): Pair<'a>) -> Member<'a> {
        (member, zero_if_nan(self.weighted(value)))
    }

    fn weighted(&self, value: &[u8]) -> f64 {
        if self.has_scores { score(value) * self.weight } else { self.weight }
    }

    /// The weighted score of a member, which may be NaN.
    fn find(&self, member: &[u8], view: &mut View<'_>) -> Result<Option<f64>, Failure> {
        view.spend(lookup_bytes(member))?;
        Ok(self.members.get(member).map(|value| self.weighted(value)))
    }
}

impl Operation {
    /// The members of the result. Small inputs give them in the order in which they list them.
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
                let mut members =
                    result(inputs.iter().map(|input| input.members.len()).min().unwrap_or(0), view)?;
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

/// An empty result with room for this many members.
fn result<'a>(count: usize, view: &mut View<'_>) -> Result<Vec<Member<'a>>, Failure> {
    view.allocate(count * size_of::<Member<'_>>())?;
    Ok(Vec::with_capacity(count))
}

fn lookup_bytes(member: &[u8]) -> u64 {
    LOOKUP_BYTES + (member.len() / NAME_BYTES) as u64
}

fn union<'a>(
    inputs: &'a [Input],
    aggregate: Aggregate,
    view: &mut View<'_>,
) -> Result<Vec<Member<'a>>, Failure> {
    let count = inputs.iter().map(|input| input.members.len()).sum();
    inputs.iter().try_for_each(|input| view.spend(input.members.cost() / NAME_BYTES as u64))?;
    let mut members = result(count, view)?;
    members.extend(smallest_first(inputs).into_iter().flat_map(Input::iter_by_hash));
    // Equal members are found by sorting, which takes far less memory than a hash table.
    view.allocate(count * size_of::<(u32, u32)>())?;
    let mut order: Vec<_> =
        members.iter().zip(0..).map(|((member, _), at)| (Collection::member_hash(member), at)).collect();
    order.sort_unstable();
    for same_hash in order.chunk_by_mut(|a, b| a.0 == b.0).filter(|places| places.len() > 1) {
        same_hash.sort_by_key(|(_, at): &(u32, u32)| members[*at as usize].0);
        let mut first = same_hash[0].1 as usize;
        for at in same_hash[1..].iter().map(|(_, at)| *at as usize) {
            if members[at].0 == members[first].0 {
                // No score is NaN, so that marks a repeat.
                let score = std::mem::replace(&mut members[at].1, f64::NAN);
                members[first].1 = aggregate.combine(members[first].1, score);
            } else {
                first = at;
            }
        }
    }
    members.retain(|(_, score)| !score.is_nan());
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
    'members: for (member, mut total) in smallest.iter_by_hash() {
        if others.is_empty() {
            view.spend(lookup_bytes(member))?;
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

/// Searches the other inputs for each member. Many small inputs are joined first, so that each costs its own size.
fn difference<'a>(inputs: &'a [Input], view: &mut View<'_>) -> Result<Vec<Member<'a>>, Failure> {
    let Some((first, others)) = inputs.split_first() else { return Ok(Vec::new()) };
    let mut members = result(first.members.len(), view)?;
    view.spend(first.members.cost() / NAME_BYTES as u64)?;
    let (smaller, larger): (Vec<_>, Vec<_>) =
        others.iter().partition(|other| SMALL_SHARE * other.members.len() < first.members.len());
    let count: usize = smaller.iter().map(|other| other.members.len()).sum();
    view.allocate(count * EXCLUDED_BYTES)?;
    smaller.iter().try_for_each(|other| view.spend(other.members.cost() / NAME_BYTES as u64))?;
    let excluded: HashSet<_> =
        smaller.into_iter().flat_map(Input::iter_by_hash).map(|(member, _)| member).collect();
    'members: for (member, score) in first.iter_by_hash().filter(|(member, _)| !excluded.contains(member)) {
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
