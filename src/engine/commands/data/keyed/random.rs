//! Chooses elements at random. Every element is equally likely, and a choice costs O(log n).

use std::cell::RefCell;
use std::collections::BTreeSet;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::listing::{Listing, Pair, sort_intset};
use crate::engine::commands::protocol::{Failure, Output, Request, integer};
use crate::engine::store::{Collection, View};
use crate::model::Kind;

/// The work of finding one element by its rank.
const CHOICE_BYTES: u64 = 32;

thread_local! {
    /// Seeded on first use, which saves a system call for each command. Not for secrets.
    static GENERATOR: RefCell<Option<Xoshiro256PlusPlus>> = const { RefCell::new(None) };
}

/// HRANDFIELD, SRANDMEMBER and ZRANDMEMBER. A negative count allows repeats.
pub(crate) fn random(
    kind: Kind,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if request.len() == 2 {
        output.bulk_or_null(choose_one(view.collection(&request.key(1)?, kind)?)?);
        return Ok(());
    }
    let (count, listing) = parse_count(kind, request)?;
    let collection = view.collection(&request.key(1)?, kind)?.clone();
    let (len, wanted) = (collection.len(), count.unsigned_abs() as usize);
    if count < 0 && len > 0 {
        view.spend(CHOICE_BYTES.saturating_mul(wanted as u64))?;
        with_generator(|generator| {
            let ranks = (0..wanted).map(|_| generator.random_range(0..len));
            listing.write(ranks.map(|rank| element(&collection, rank)), output);
        })?;
    } else if kind == Kind::SortedSet && wanted >= len {
        listing.write(collection.range_rev(0..len), output);
    } else {
        listing.write(choose(&collection, wanted, view)?.into_iter(), output);
    }
    Ok(())
}

/// The name of one element, unless the collection is empty.
pub(crate) fn choose_one(collection: &Collection) -> Result<Option<&[u8]>, Failure> {
    if collection.is_empty() {
        return Ok(None);
    }
    with_generator(|generator| Some(element(collection, generator.random_range(0..collection.len())).0))
}

/// Up to `count` distinct elements. Their order is not random.
pub(crate) fn choose<'a>(
    collection: &'a Collection,
    count: usize,
    view: &mut View<'_>,
) -> Result<Vec<Pair<'a>>, Failure> {
    let len = collection.len();
    view.allocate(CHOICE_BYTES as usize * count.min(len))?;
    let mut chosen: Vec<_> = if count >= len {
        collection.iter().collect()
    } else {
        let ranks = with_generator(|generator| distinct_ranks(generator, count, len))?;
        ranks.into_iter().map(|rank| element(collection, rank)).collect()
    };
    if collection.kind() == Kind::Set {
        sort_intset(&mut chosen);
    }
    Ok(chosen)
}

/// The optional count of SPOP, ZPOPMIN and ZPOPMAX.
pub(crate) fn parse_pop_count(request: &Request<'_>) -> Result<Option<usize>, Failure> {
    match request.len() {
        2 => Ok(None),
        3 => {
            let count = integer(request.word(2)).and_then(|count| usize::try_from(count).ok());
            count.map(Some).ok_or(Failure::of("ERR value is out of range, must be positive"))
        }
        _ => Err(Failure::SYNTAX),
    }
}

fn parse_count(kind: Kind, request: &Request<'_>) -> Result<(i64, Listing), Failure> {
    let mut args = request.args(2);
    if kind == Kind::Set && args.len() > 1 {
        return Err(Failure::SYNTAX);
    }
    let count = args.integer()?;
    if count == i64::MIN {
        return Err(Failure::of(
            "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
        ));
    }
    let listing = match kind {
        Kind::Hash if args.flag("WITHVALUES") => Listing::WithValues,
        Kind::SortedSet if args.flag("WITHSCORES") => Listing::WithScores,
        _ => Listing::Names,
    };
    args.finish()?;
    if listing != Listing::Names && count.abs() > i64::MAX / 2 {
        return Err(Failure::of("ERR value is out of range"));
    }
    Ok((count, listing))
}

fn element(collection: &Collection, rank: usize) -> Pair<'_> {
    collection.at(rank).expect("the rank is below the length")
}

/// Floyd's algorithm: `count` draws give `count` distinct ranks below `len`.
fn distinct_ranks(generator: &mut Xoshiro256PlusPlus, count: usize, len: usize) -> BTreeSet<usize> {
    let mut ranks = BTreeSet::new();
    for highest in len - count..len {
        if !ranks.insert(generator.random_range(0..=highest)) {
            ranks.insert(highest);
        }
    }
    ranks
}

fn with_generator<T>(draw: impl FnOnce(&mut Xoshiro256PlusPlus) -> T) -> Result<T, Failure> {
    GENERATOR.with_borrow_mut(|generator| match generator {
        Some(generator) => Ok(draw(generator)),
        None => {
            let seed = getrandom::u64().map_err(|_| Failure::of("ERR the system has no random numbers"))?;
            Ok(draw(generator.insert(Xoshiro256PlusPlus::seed_from_u64(seed))))
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a choice has as many ranks as asked for, and each rank is equally likely.
    #[test]
    fn distinct_ranks_are_even() {
        let (mut generator, mut counts) = (Xoshiro256PlusPlus::seed_from_u64(1), [0; 10]);
        for _ in 0..10_000 {
            let ranks = distinct_ranks(&mut generator, 3, counts.len());
            assert_eq!(ranks.len(), 3);
            ranks.into_iter().for_each(|rank| counts[rank] += 1);
        }
        assert!(counts.iter().all(|count| (2_800..3_200).contains(count)), "{counts:?}");
    }
}
