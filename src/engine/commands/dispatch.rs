//! Runs one command on a view.

use tokio::time::Instant;

use super::access::{check_keys, check_restrictions};
use super::batch::Call;
use super::leader::Leader;
use super::notify;
use super::protocol::{Failure, Output};
use super::spec::Plan;
use crate::engine::store::View;
use crate::model::{Key, Mutation};

/// Checks the rights to the declared keys. Returns whether one of them is empty or overlong.
pub(super) fn admit(call @ Call { request, .. }: &Call<'_>, view: &mut View<'_>) -> Result<bool, Failure> {
    check_restrictions(view.rights(), call)?;
    // The view checks each access too, but a command may need a right that it happens not to use.
    check_keys(view.rights(), call).map_err(|denial| view.deny(denial))?;
    let mut has_invalid_key = false;
    for key in call.key_names() {
        view.locate(request.database, key)?;
        has_invalid_key |= !Key::is_valid(key);
    }
    Ok(has_invalid_key)
}

/// Runs a command that is no script, and sends its notifications.
pub(super) fn dispatch(
    call: &Call<'_>,
    view: &mut View<'_>,
    leader: Option<&Leader<'_>>,
    output: &mut Output,
) -> Result<(), Failure> {
    let has_invalid_key = admit(call, view)?;
    let mutations = view.mutations().len();
    let lenient = if has_invalid_key { call.with_invalid_keys() } else { None };
    if has_invalid_key && lenient.is_none() {
        call.check_key_lengths()?;
    }
    let result = run(lenient.as_ref().unwrap_or(call), view, leader, output);
    view.end_command();
    result?;
    if lenient.is_some() {
        // No node could decode the entry if a row were wrong. The error rolls the unit back.
        let mut written = view.mutations()[mutations..].iter().flat_map(Mutation::keys);
        if written.any(|key| !Key::is_valid(key.as_bytes())) {
            return Err(Failure::INTERNAL);
        }
    }
    if view.notifications().is_enabled() {
        notify::send(call, view, mutations);
    }
    Ok(())
}

/// As [`dispatch`], for a command that a script calls. It counts in the statistics as a client's command does.
pub(super) fn dispatch_in_script(
    call: &Call<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let (begun, lookups) = (Instant::now(), view.lookups);
    let result = dispatch(call, view, Some(leader), output);
    if call.spec.writes() && call.spec.planner.is_none() {
        // A write is neither a hit nor a miss.
        view.lookups = lookups;
    }
    leader.called.add(call.spec.name, result.is_err(), begun.elapsed());
    result
}

fn run(
    Call { spec, request }: &Call<'_>,
    view: &mut View<'_>,
    leader: Option<&Leader<'_>>,
    output: &mut Output,
) -> Result<(), Failure> {
    if let Some(planner) = spec.planner {
        let mut plan = Plan::new(view.max_value_bytes());
        if let Some(shape) = planner(request, &mut plan)? {
            shape.render(&mut plan.run(view)?, output);
            return Ok(());
        }
    }
    match (spec.handler, spec.leader_handler.zip(leader)) {
        (Some(handler), _) => handler(request, view, output),
        (None, Some((handler, leader))) => handler(request, view, leader, output),
        (None, None) => Err(Failure::NOT_HERE),
    }
}
