//! Commands that combine several sorted sets. A plain set is a valid input, with a score of 1 for each member.

use crate::engine::commands::data::keyed::{self, Aggregate, Input, Listing, Operation};
use crate::engine::commands::protocol::{Failure, Output, Request, float};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, Value, View};
use crate::model::{Kind, Score};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("sorted-set", &[
    row("zdiff", -3, "numkeys key [key ...] [WITHSCORES]", "6.2.0", "readonly movablekeys sortedset")
        .summary("Lists the members that only the first sorted set has").counted_keys(1, "RO access").run(zdiff),
    row("zdiffstore", -4, "destination numkeys key [key ...]", "6.2.0", "write denyoom movablekeys sortedset")
        .summary("Stores the members that only the first sorted set has").adds("zdiffstore").key(1, "OW update").counted_keys(2, "RO access").run(zdiffstore),
    row("zinter", -3, LIST_SYNTAX, "6.2.0", "readonly movablekeys sortedset")
        .summary("Lists the members that all sorted sets have").counted_keys(1, "RO access").run(zinter),
    row("zintercard", -3, "numkeys key [key ...] [LIMIT limit]", "7.0.0", "readonly movablekeys sortedset")
        .summary("Counts the members that all sorted sets have").counted_keys(1, "RO access").run(zintercard),
    row("zinterstore", -4, STORE_SYNTAX, "2.0.0", "write denyoom movablekeys sortedset")
        .summary("Stores the members that all sorted sets have").adds("zinterstore").key(1, "OW update").counted_keys(2, "RO access").run(zinterstore),
    row("zunion", -3, LIST_SYNTAX, "6.2.0", "readonly movablekeys sortedset")
        .summary("Lists the members that any of the sorted sets has").counted_keys(1, "RO access").run(zunion),
    row("zunionstore", -4, STORE_SYNTAX, "2.0.0", "write denyoom movablekeys sortedset")
        .summary("Stores the members that any of the sorted sets has").adds("zunionstore").key(1, "OW update").counted_keys(2, "RO access").run(zunionstore),
]);

const LIST_SYNTAX: &str =
    "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]";
const STORE_SYNTAX: &str =
    "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]";

/// COUNT sums the weights of the inputs that have a member.
const AGGREGATES: [(&str, Aggregate); 4] =
    [("SUM", Aggregate::Sum), ("MIN", Aggregate::Min), ("MAX", Aggregate::Max), ("COUNT", Aggregate::Sum)];

/// The inputs and the options of a command.
struct Combination {
    inputs: Vec<Input>,
    aggregate: Aggregate,
    listing: Listing,
}

impl Combination {
    fn parse(
        operation: Operation,
        has_destination: bool,
        request: &Request<'_>,
        view: &mut View<'_>,
    ) -> Result<Combination, Failure> {
        let at = 1 + usize::from(has_destination);
        let mut inputs = inputs(request, at, view)?;
        let mut args = request.args(at + 1 + inputs.len());
        let (mut aggregate, mut listing) = (Aggregate::Sum, Listing::Names);
        let combines_scores = operation != Operation::Difference;
        while !args.is_empty() {
            if combines_scores && args.option("WEIGHTS", inputs.len()) {
                for input in &mut inputs {
                    input.weight =
                        float(args.word()?).ok_or(Failure::of("ERR weight value is not a float"))?;
                }
            } else if combines_scores && args.option("AGGREGATE", 1) {
                let name;
                (name, aggregate) =
                    AGGREGATES.into_iter().find(|(name, _)| args.flag(name)).ok_or(Failure::SYNTAX)?;
                inputs.iter_mut().for_each(|input| input.has_scores = name != "COUNT");
            } else if !has_destination && args.flag("WITHSCORES") {
                listing = Listing::WithScores;
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        Ok(Combination { inputs, aggregate, listing })
    }
}

/// Opens the keys that follow their number. Redis checks their types before it reads the options.
fn inputs(request: &Request<'_>, at: usize, view: &mut View<'_>) -> Result<Vec<Input>, Failure> {
    let count = request.integer(at)?;
    if count < 1 {
        let name = String::from_utf8_lossy(request.word(0)).to_lowercase();
        return Err(Failure::new(format!("ERR at least 1 input key is needed for '{name}' command")));
    }
    if count as usize >= request.len() - at {
        return Err(Failure::SYNTAX);
    }
    let open = |at| match view.get(&request.key(at)?)?.map(|entry| &entry.value) {
        None => Ok(Input::new(Collection::new(Kind::SortedSet))),
        Some(Value::Collection(set)) if matches!(set.kind(), Kind::Set | Kind::SortedSet) => {
            Ok(Input::new(set.clone()))
        }
        Some(_) => Err(Failure::WRONG_TYPE),
    };
    (at + 1..=at + count as usize).map(open).collect()
}

fn list(
    operation: Operation,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let Combination { inputs, aggregate, listing } = Combination::parse(operation, false, request, view)?;
    let mut members = operation.apply(&inputs, aggregate, view)?;
    members.sort_unstable_by_key(|(member, score)| (Score::new(*score), *member));
    let is_nested = listing.begin(members.len(), output);
    for (member, score) in members {
        if is_nested {
            output.array(2);
        }
        output.bulk(member);
        if listing == Listing::WithScores {
            output.double(score);
        }
    }
    Ok(())
}

fn store(
    operation: Operation,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let Combination { inputs, aggregate, .. } = Combination::parse(operation, true, request, view)?;
    let members = operation.apply(&inputs, aggregate, view)?;
    output.count(members.len());
    let members = members.iter().map(|(member, score)| (*member, Score::new(*score)));
    Ok(view.store(&request.key(1)?, Kind::SortedSet, members)?)
}

fn zdiff(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Operation::Difference, request, view, output)
}

fn zinter(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Operation::Intersection, request, view, output)
}

fn zunion(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    list(Operation::Union, request, view, output)
}

fn zdiffstore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    store(Operation::Difference, request, view, output)
}

fn zinterstore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    store(Operation::Intersection, request, view, output)
}

fn zunionstore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    store(Operation::Union, request, view, output)
}

fn zintercard(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let inputs = inputs(request, 1, view)?;
    let limit = keyed::parse_limit(request, 2 + inputs.len())?;
    output.count(keyed::count_common(&inputs, limit, view)?);
    Ok(())
}
