//! The shards and nodes that the Stats page names.

use super::view::View;
use crate::api::ui::context::Context;
use crate::api::ui::health::Names;
use crate::model::{NodeId, ShardId};
use crate::service::{ClusterStats, Error, Point, ShardsView, StatsScope};

/// A link to another view.
pub(super) struct Choice {
    pub(super) title: String,
    pub(super) view: View,
    pub(super) is_current: bool,
}

/// The names for one view.
pub(in crate::api::ui) struct Roster {
    view: View,
    /// The members of this node's shard.
    own: Names,
    /// `None` if there is only one.
    shards: Option<ShardsView>,
}

impl Roster {
    pub(in crate::api::ui) async fn new(context: &Context, view: View) -> Result<Roster, Error> {
        let kv = context.kv()?;
        Ok(Roster { view, own: context.pulse.names(kv).await, shards: kv.resharding.several_shards() })
    }

    /// The leader at a point, as its id and the label of its mark. `assets/charts.js` marks each change of the id.
    /// The view of all shards has no marks.
    pub(in crate::api::ui) fn leader(&self, point: &Point) -> Option<(u64, String)> {
        let (id, names) = (point.figure("leader") as u64, self.names(self.shown()?));
        (id > 0).then(|| (id, format!("{} elected", names.of_node(NodeId(id)))))
    }

    /// All shards together, and each of them. Empty if there is only one.
    pub(super) fn shard_choices(&self) -> Vec<Choice> {
        let Some(all) = &self.shards else { return Vec::new() };
        let shards = all.shards.iter().map(|shard| (Some(shard.id), format!("Shard {}", shard.id)));
        let choice = |(shard, title)| {
            let view = View { scope: StatsScope { shard, node: None }, ..self.view };
            Choice { title, view, is_current: shard == self.shown() }
        };
        [(None, "All shards".to_owned())].into_iter().chain(shards).map(choice).collect()
    }

    /// All nodes of the selected shard together, and each of them. Empty in the view of all shards.
    pub(super) fn node_choices(&self) -> Vec<Choice> {
        let Some(shown) = self.shown() else { return Vec::new() };
        let (shard, names) = (self.shards.as_ref().map(|_| shown), self.names(shown));
        let choice = |(node, title): (_, &str)| {
            let view = View { scope: StatsScope { shard, node }, ..self.view };
            Choice { title: title.to_owned(), view, is_current: node == self.view.scope.node }
        };
        let nodes = names.iter().map(|(node, name)| (Some(node), name));
        [(None, "All nodes")].into_iter().chain(nodes).map(choice).collect()
    }

    /// Names the nodes of the view.
    pub(super) fn selection(&self) -> String {
        match (self.shown(), self.view.scope.node) {
            (Some(shard), Some(node)) => self.name((shard, node)),
            (Some(shard), None) if self.shards.is_some() => format!("all nodes of shard {shard}"),
            _ => "all nodes".to_owned(),
        }
    }

    /// Says which shards the values cover. Empty if there is only one.
    pub(super) fn coverage(&self) -> String {
        match (&self.shards, self.shown()) {
            (None, _) => String::new(),
            (Some(_), Some(shard)) => format!("These values cover only shard {shard}."),
            (Some(_), None) => "These values are the totals of all shards that respond.".to_owned(),
        }
    }

    /// Names the shards and nodes that the values leave out. Empty if all respond.
    pub(super) fn warning(&self, stats: &ClusterStats) -> String {
        let shards = stats.missing.iter().map(|(shard, _)| {
            format!("Shard {shard} does not respond. Its keys and requests are not counted.")
        });
        let nodes =
            match stats.unresponsive.iter().map(|member| self.name(*member)).collect::<Vec<_>>().as_slice() {
                [] => None,
                [node] => Some(format!("{node} does not respond. Its requests are not counted.")),
                nodes => {
                    Some(format!("{} do not respond. Their requests are not counted.", nodes.join(", ")))
                }
            };
        shards.chain(nodes).collect::<Vec<_>>().join(" ")
    }

    /// Names the shards and nodes whose entries a log lacks. Empty if all respond.
    pub(in crate::api::ui) fn absent(&self, stats: &ClusterStats) -> String {
        let shards = stats.missing.iter().map(|(shard, _)| format!("shard {shard}"));
        shards
            .chain(stats.unresponsive.iter().map(|member| self.name(*member)))
            .collect::<Vec<_>>()
            .join(", ")
    }

    pub(in crate::api::ui) fn name(&self, (shard, node): (ShardId, NodeId)) -> String {
        let name = self.names(shard).of_node(node);
        if self.shards.is_some() { format!("{name} (shard {shard})") } else { name }
    }

    /// The shard of the view; `None` for all of several.
    fn shown(&self) -> Option<ShardId> {
        match &self.shards {
            None => Some(ShardId::FIRST),
            Some(all) => self.view.scope.shard_or(all.own),
        }
    }

    fn names(&self, shard: ShardId) -> Names {
        let mut shards = self.shards.iter().flat_map(|all| &all.shards);
        shards.find(|other| other.id == shard && !other.is_own).map_or_else(
            || self.own.clone(),
            |other| {
                Names::new(
                    other.members.iter().map(|member| (NodeId(member.node), member.peer.as_str())).collect(),
                )
            },
        )
    }
}
