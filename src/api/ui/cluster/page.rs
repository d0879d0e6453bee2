//! Shows the cluster page.

use askama::Template;
use poem::Response;

use super::members::{Member, members};
use super::placement::RuleRow;
use super::recovery::Recovery;
use super::settings::SettingsForm;
use super::shards::Shards;
use crate::api::ui::context::Context;
use crate::api::ui::frame::{Frame, Section, page_with};
use crate::api::ui::health::Names;
use crate::api::ui::notice::{Notice, sentence};
use crate::api::ui::visit::Visit;
use crate::api::ui::words::number;
use crate::service::{BackupStatus, Error};

/// The cluster page.
#[derive(Template)]
#[template(path = "cluster.html", config = "src/api/ui/templates/askama.toml")]
struct ClusterPage {
    frame: Frame,
    notice: Option<Notice>,
    backup_notice: Option<Notice>,
    members: Vec<Member>,
    /// `None` unless there are several.
    shards: Option<Shards>,
    /// The most specific first. Rules may exist before the second shard.
    rules: Vec<RuleRow>,
    /// Whether the state of the members comes from the leader.
    is_told: bool,
    /// The members that stop all writes although a majority responds.
    outage: Option<String>,
    facts: Vec<(&'static str, String)>,
    settings: SettingsForm,
    recovery: Recovery,
    /// The address of a new node as it was typed, if it was refused.
    address: String,
}

impl ClusterPage {
    /// Only a node with a memory limit measures its memory.
    fn has_memory(&self) -> bool {
        self.members.iter().any(|member| member.memory.is_some())
    }
}

/// Shows the cluster.
pub(in crate::api::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    render(context, visit, None, None).await
}

/// Renders the page with a message. `typed` holds the settings of a rejected form.
pub(super) async fn render(
    context: &Context,
    visit: &Visit,
    notice: Option<Notice>,
    typed: Option<SettingsForm>,
) -> Result<Response, Error> {
    let kv = context.kv()?;
    let (view, latencies) = kv.members.cluster_with_latencies(&visit.principal).await?;
    let node = &view.node;
    let names = Names::of(&view.cluster);
    let hash = view.cluster.checkpoint.as_ref();
    let facts = vec![
        ("Cluster ID", format!("{:032x}", node.cluster)),
        ("Term", number(node.term)),
        ("Last log index", number(view.cluster.last_log_index)),
        ("Applied index", number(node.applied_index)),
        (
            "State hash",
            hash.map_or("–".to_owned(), |(index, hash)| format!("{hash} at index {}", number(*index))),
        ),
        ("Feature level", format!("{} of {}", node.level.0, node.max_level.0)),
    ];
    let backups = kv.backups.scheduled();
    let settings = typed.unwrap_or_else(|| SettingsForm::current(kv));
    let recovery = Recovery::read(context, visit).await?;
    let address = visit.typed("/cluster/add", notice.as_ref()).shown("address").to_owned();
    let frame = Frame::new(context, visit, Section::Cluster).await;
    let is_in_header = frame.health.as_ref().is_some_and(|health| !health.backups.is_empty());
    Ok(page_with(
        Notice::error(notice.as_ref()),
        &ClusterPage {
            frame,
            notice,
            address,
            backup_notice: backups.filter(|_| !is_in_header).and_then(backup_notice),
            members: members(&view, &latencies),
            shards: kv.resharding.several_shards().as_ref().map(Shards::new),
            rules: kv.resharding.known_shards().rules.iter().map(RuleRow::new).collect(),
            is_told: view.cluster.is_of_leader && node.leader.is_some(),
            outage: view.outage(|node| names.of_node(node)),
            facts,
            settings,
            recovery,
        },
    ))
}

/// The header shows the failure of the leader. That of a follower matters after the next election.
fn backup_notice(status: BackupStatus) -> Option<Notice> {
    let reason = status.own_report().filter(|reason| !reason.is_empty())?;
    Some(Notice::warning("This node cannot upload backups", sentence(&reason)))
}
