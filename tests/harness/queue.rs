//! Checks the history of a queue whose elements are all different.
//!
//! Such a history needs no search for an order. These rules judge it:
//!
//! * A popped element was pushed, and its push was not rejected.
//! * No element is popped twice.
//! * An element is gone by the time that a later pop finds the queue empty, or finds an element that was pushed later.
//! * If no answer shows such an element, a pop of unknown outcome took it, and each of those took at most one.
//!
//! The history must end with a pop that finds the queue empty. An empty result is judged against each element alone,
//! so the rules miss one during which the queue always had some element, but never the same.
//!
//! Source of the first three rules: Henzinger, Sezgin and Vafeiadis, "Aspect-oriented linearizability proofs" (2013).

use std::collections::BTreeMap;

/// An operation as its client saw it. A pop that was rejected, or whose wait timed out, is not recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Pushed(u64),
    MaybePushed(u64),
    NotPushed(u64),
    Popped(u64),
    MaybePopped,
    FoundEmpty,
}

/// An operation, with the moments at which it was invoked and returned.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    pub(crate) event: Event,
    pub(crate) invoked: u64,
    pub(crate) returned: u64,
}

/// Calls by their element.
type Elements<'a> = BTreeMap<u64, &'a Call>;

/// Returns the first violation.
pub(crate) fn check(calls: &[Call]) -> Result<(), String> {
    let (mut pushes, mut pops) = (Elements::new(), Elements::new());
    for call in calls {
        match call.event {
            Event::Pushed(element) | Event::MaybePushed(element) => _ = pushes.insert(element, call),
            Event::Popped(element) => {
                if let Some(first) = pops.insert(element, call) {
                    return Err(format!("popped twice: {first:?} and {call:?}"));
                }
            }
            Event::NotPushed(_) | Event::MaybePopped | Event::FoundEmpty => {}
        }
    }
    for (element, pop) in &pops {
        if pushes.get(element).is_none_or(|push| push.invoked > pop.returned) {
            return Err(format!("never pushed: {pop:?}"));
        }
    }
    let (witnesses, mut missing) = (witnesses(calls, &pushes), Vec::new());
    for (element, push) in pushes.iter().filter(|(_, push)| matches!(push.event, Event::Pushed(_))) {
        let Some((_, witness)) =
            witnesses.get(witnesses.partition_point(|(since, _)| *since <= push.returned))
        else {
            return Err(format!("the queue was not drained after {push:?}"));
        };
        match pops.get(element) {
            Some(pop) if pop.invoked > witness.returned => {
                return Err(format!(
                    "out of order: {witness:?} passed over {push:?}, which waited for {pop:?}"
                ));
            }
            Some(_) => {}
            None => missing.push((*witness, *push)),
        }
    }
    explain(missing, calls)
}

/// For each moment, the first pop to return among those that show every element pushed before that moment as gone.
fn witnesses<'a>(calls: &'a [Call], pushes: &Elements<'_>) -> Vec<(u64, &'a Call)> {
    let since = |call: &'a Call| match call.event {
        Event::FoundEmpty => Some((call.invoked, call)),
        Event::Popped(element) => Some((pushes[&element].invoked, call)),
        _ => None,
    };
    let mut witnesses: Vec<_> = calls.iter().filter_map(since).collect();
    witnesses.sort_by_key(|(since, _)| *since);
    for n in (1..witnesses.len()).rev() {
        if witnesses[n].1.returned < witnesses[n - 1].1.returned {
            witnesses[n - 1].1 = witnesses[n].1;
        }
    }
    witnesses
}

/// Finds a pop of unknown outcome for each missing element, given as its witness and its push.
fn explain(mut missing: Vec<(&Call, &Call)>, calls: &[Call]) -> Result<(), String> {
    let unknown = calls.iter().filter(|call| call.event == Event::MaybePopped);
    let mut unknown: Vec<_> = unknown.map(|call| call.invoked).collect();
    unknown.sort_unstable();
    missing.sort_by_key(|(witness, _)| witness.returned);
    for (n, (witness, push)) in missing.into_iter().enumerate() {
        if unknown.get(n).is_none_or(|invoked| *invoked > witness.returned) {
            return Err(format!("lost: {push:?} was gone at {witness:?}"));
        }
    }
    Ok(())
}
