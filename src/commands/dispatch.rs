//! Runs one command on a view.

use super::batch::Call;
use super::leader::Leader;
use super::notify;
use super::protocol::{Failure, Output};
use super::spec::Plan;
use crate::store::View;

/// Checks the feature level, and the rights to the declared keys.
pub(super) fn admit(Call { spec, request }: &Call<'_>, view: &mut View<'_>) -> Result<(), Failure> {
    if spec.level > view.level() {
        return Err(Failure::level(&format!("the '{}' command", spec.name)));
    }
    // The view checks each access too, but a command may need a right that it happens not to use.
    for keys in spec.declared_keys() {
        for key in keys.positions(request).map(|at| request.word(at)) {
            view.authorize(keys.right(), key)?;
            view.locate(key)?;
        }
    }
    Ok(())
}

/// Runs a command that is no script, and sends its notifications.
pub(super) fn dispatch(
    call: &Call<'_>,
    view: &mut View<'_>,
    leader: Option<&Leader<'_>>,
    output: &mut Output,
) -> Result<(), Failure> {
    admit(call, view)?;
    let mutations = view.mutations().len();
    let result = run(call, view, leader, output);
    view.end_command();
    result?;
    if view.notifications().is_enabled() {
        notify::send(call, view, mutations);
    }
    Ok(())
}

fn run(
    Call { spec, request }: &Call<'_>,
    view: &mut View<'_>,
    leader: Option<&Leader<'_>>,
    output: &mut Output,
) -> Result<(), Failure> {
    if let Some(planner) = spec.planner {
        let mut plan = Plan::new(view.max_value_bytes(), view.level());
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
