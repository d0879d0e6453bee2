//! Changes of the members and the settings.

use askama::Template;
use poem::Response;

use super::members::without;
use super::page::render;
use super::settings::SettingsForm;
use crate::api::ui::context::Context;
use crate::api::ui::frame::{Frame, Section, page, see_other};
use crate::api::ui::health::{Names, Tone};
use crate::api::ui::notice::{Notice, sentence};
use crate::api::ui::visit::Visit;
use crate::model::NodeId;
use crate::service::{Error, Kv};

/// Asks before a member is removed for good.
#[derive(Template)]
#[template(path = "remove.html", config = "src/api/ui/templates/askama.toml")]
struct RemovePage {
    frame: Frame,
    id: u64,
    name: String,
    /// Describes the voters that remain.
    rest: String,
    is_own: bool,
}

/// Hands leadership to a member.
pub(in crate::api::ui) async fn transfer(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let done = context.kv()?.members.transfer_leadership(&visit.caller, node(visit)).await;
    tell(context, visit, done, |name| (format!("{name} is now the leader"), String::new())).await
}

/// Admits a node.
pub(in crate::api::ui) async fn add(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let address = visit.form.text("address").unwrap_or_default().trim().to_owned();
    let done = context.kv()?.members.add_member(&visit.caller, address).await;
    let text = "It replicates the log now. It becomes a voter once it has caught up and the cluster needs another voter.";
    tell(context, visit, done, |name| (format!("{name} joins"), text.to_owned())).await
}

/// Makes a learner a voter.
pub(in crate::api::ui) async fn promote(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let Some(node) = node(visit) else { return Ok(see_other("/cluster")) };
    let done = context.kv()?.members.promote_member(&visit.caller, node).await;
    tell(context, visit, done, |name| (format!("{name} is now a voter"), String::new())).await
}

/// Asks before a member is removed.
pub(in crate::api::ui) async fn confirm(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let view = context.kv()?.members.cluster(&visit.principal).await?;
    let known = visit.query.number("node").map(NodeId);
    let Some(node) = known.filter(|node| view.cluster.members.iter().any(|member| member.node == *node))
    else {
        return Ok(see_other("/cluster"));
    };
    Ok(page(&RemovePage {
        frame: Frame::new(context, visit, Section::Cluster).await,
        id: node.0,
        name: Names::of(&view.cluster).of_node(node),
        rest: without(&view, node),
        is_own: node == view.node.node,
    }))
}

/// Removes a member for good.
pub(in crate::api::ui) async fn remove(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let Some(node) = node(visit) else { return Ok(see_other("/cluster")) };
    let name = Names::of(&context.kv()?.members.cluster(&visit.principal).await?.cluster).of_node(node);
    let done = context.kv()?.members.remove_member(&visit.caller, node).await.map(|()| node);
    tell(context, visit, done, |_| (format!("{name} was removed"), String::new())).await
}

/// Changes settings.
pub(in crate::api::ui) async fn configure(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let kv = context.kv()?;
    let typed = SettingsForm::submitted(&visit.form);
    let assignments = match typed.assignments() {
        Ok(assignments) => assignments,
        Err(what) => {
            let notice = Notice::wrong("Not saved", sentence(&what));
            return render(context, visit, Some(notice), Some(typed)).await;
        }
    };
    if assignments.is_empty() {
        return render(context, visit, Some(Notice::new(Tone::Good, "Nothing to change", "")), None).await;
    }
    match kv.settings.change(&visit.caller, assignments).await {
        Ok(()) => render(context, visit, Some(saved(kv, visit).await), None).await,
        Err(error) => render(context, visit, Some(Notice::of_write(&error)), Some(typed)).await,
    }
}

/// The member that a form names.
fn node(visit: &Visit) -> Option<NodeId> {
    visit.form.number("node").map(NodeId)
}

/// Shows the page with the result of a change.
async fn tell(
    context: &Context,
    visit: &Visit,
    done: Result<NodeId, Error>,
    words: impl FnOnce(String) -> (String, String),
) -> Result<Response, Error> {
    context.pulse.forget().await;
    let notice = match done {
        Ok(node) => {
            let (title, text) = words(context.pulse.names(context.kv()?).await.of_node(node));
            Notice::new(Tone::Good, title, text)
        }
        Err(error) => Notice::of_write(&error),
    };
    render(context, visit, Some(notice), None).await
}

/// The notice after a change of the settings. A new limit may not fit the container of a member.
async fn saved(kv: &Kv, visit: &Visit) -> Notice {
    let warning =
        kv.members.cluster_with_latencies(&visit.principal).await.ok().and_then(|(view, latencies)| {
            let names = Names::of(&view.cluster);
            latencies.iter().find_map(|(node, latency)| {
                Some(format!("{}: {}.", names.of_node(*node), latency.warning.as_ref()?))
            })
        });
    match warning {
        Some(warning) => Notice::warning("Saved, but a member needs attention", warning),
        None => Notice::new(
            Tone::Good,
            "Saved",
            "The settings apply to all members. After a limit is lowered, keys are evicted in steps.",
        ),
    }
}
