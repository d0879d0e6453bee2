//! The duties of a running node for Kubernetes: it labels its pod, and the leader removes members whose pods are gone
//! for good.
//!
//! A node that scaling removes leaves the cluster by itself before it stops. If it could not (its machine died, or its
//! time was over), it remains as a dead voter, and the leader removes it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, MissedTickBehavior, interval};

use super::{ApiServer, Config, Pod};
use crate::model::Principal;
use crate::service::{Gate, Kv};

/// Time between two looks at the node's role.
const LOOK: Duration = Duration::from_secs(1);

/// Time between two looks at the members, and between two labels for the same role. The API server may refuse or lose a
/// label, so it is sent again and again; one that a pod has already changes nothing.
const SURVEY: Duration = Duration::from_secs(10);

/// A member that was silent for this long may be removed.
const SILENT: Duration = Duration::from_secs(60);

/// A node and its pod.
pub(crate) struct Duties {
    gate: Arc<Gate>,
    api: ApiServer,
    config: Config,
    own: Pod,
    /// Whether the node led when it last sent labels.
    labelled: Option<bool>,
    /// The time of the next labels, unless the role changes before.
    next_label: Instant,
    next_survey: Instant,
}

impl Duties {
    /// The duties of the node behind `gate`, which runs in the pod `own`.
    pub(crate) fn new(gate: Arc<Gate>, api: ApiServer, config: Config, own: Pod) -> Duties {
        let now = Instant::now();
        Duties { gate, api, config, own, labelled: None, next_label: now, next_survey: now + SURVEY }
    }

    /// Does its duties until `stop` ends.
    pub(crate) async fn run(mut self, stop: impl Future<Output = ()>) {
        let mut looks = interval(LOOK);
        looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut stop = std::pin::pin!(stop);
        loop {
            tokio::select! {
                () = &mut stop => return,
                _ = looks.tick() => {}
            }
            tokio::select! {
                () = &mut stop => return,
                () = self.look() => {}
            }
        }
    }

    async fn look(&mut self) {
        let gate = Arc::clone(&self.gate);
        let Ok(kv) = gate.kv() else { return };
        let Ok(stats) = kv.stats(&Principal::Node) else { return };
        let leads = stats.node.role == "leader";
        if let Some(label) = self.config.leader_label.clone()
            && (self.labelled != Some(leads) || Instant::now() >= self.next_label)
        {
            self.labelled = Some(leads);
            self.next_label = Instant::now() + SURVEY;
            if let Err(reason) = self.label(kv, &label, leads).await {
                tracing::warn!(pod = self.own.name(), reason, "the pod of this node could not be labelled");
            }
        }
        if self.config.leave && leads && Instant::now() >= self.next_survey {
            self.next_survey = Instant::now() + SURVEY;
            self.remove_lost(kv).await;
        }
    }

    /// Labels this node's pod. A leader also labels the pods of the other voters: the old leader may be cut off.
    async fn label(&self, kv: &Kv, label: &str, leads: bool) -> Result<(), String> {
        if leads {
            let view = kv.members.cluster(&Principal::Node).await.map_err(|error| error.to_string())?;
            let members = view.cluster.members;
            let pods = members
                .iter()
                .filter(|member| member.is_voter)
                .filter_map(|member| Pod::of_member(&member.name));
            for pod in pods.filter(|pod| pod.is_beside(&self.own) && *pod != self.own) {
                // A pod that is gone has no label either.
                if let Err(reason) = self.api.label(&pod, label, false).await {
                    tracing::debug!(
                        pod = pod.name(),
                        reason,
                        "the pod of another node could not be labelled"
                    );
                }
            }
        }
        self.api.label(&self.own, label, leads).await
    }

    async fn remove_lost(&self, kv: &Kv) {
        let Ok(view) = kv.members.cluster(&Principal::Node).await else { return };
        let lost =
            view.cluster.members.iter().filter(|member| member.silent.is_some_and(|silent| silent >= SILENT));
        for member in lost {
            let Some(pod) = Pod::of_member(&member.name).filter(|pod| pod.is_beside(&self.own)) else {
                continue;
            };
            match self.api.is_surplus(&pod, member.is_learner_by_role).await {
                Ok(false) => {}
                Ok(true) => match kv.members.remove_member(&Principal::Node.into(), member.node).await {
                    Ok(()) => tracing::info!(
                        node = member.node.0,
                        pod = pod.name(),
                        "removed a member whose pod was scaled away before it could leave"
                    ),
                    Err(error) => {
                        tracing::warn!(pod = pod.name(), %error, "a lost member could not be removed")
                    }
                },
                Err(reason) => tracing::debug!(pod = pod.name(), reason, "a silent member stays"),
            }
        }
    }
}
