//! [`RoleChanges`]: reports when the role, the vote, the leader or the membership of this node changes.
//!
//! openraft's server metrics also change with each append on a follower. One task filters those out, so that no other wakes
//! for them.

use openraft::async_runtime::{Watch as _, WatchReceiver, WatchSender};
use openraft::metrics::RaftServerMetrics;

use super::type_config::TypeConfig;
use super::watch::{Receiver, Watch};
use crate::platform::boxed::boxed;

pub(crate) struct RoleChanges(Receiver<()>);

impl RoleChanges {
    /// Starts the task, which ends with the raft core.
    pub(crate) fn start(mut metrics: Receiver<RaftServerMetrics<TypeConfig>>) -> RoleChanges {
        let (sender, receiver) = Watch::channel(());
        let mut last = metrics.borrow_and_update().clone();
        tokio::spawn(boxed(async move {
            while metrics.changed().await.is_ok() {
                let current = metrics.borrow_and_update();
                last.last_leader_contact = current.last_leader_contact;
                if *current != last {
                    last = current.clone();
                    _ = sender.send(());
                }
            }
        }));
        RoleChanges(receiver)
    }

    /// Reports the changes from now on. Call this before reading the metrics.
    pub(crate) fn subscribe(&self) -> RoleChanges {
        let mut receiver = self.0.clone();
        drop(receiver.borrow_and_update());
        RoleChanges(receiver)
    }

    /// Waits for a change. Returns `false` once the raft core has ended.
    pub(crate) async fn changed(&mut self) -> bool {
        self.0.changed().await.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use openraft::metrics::SerdeInstant;
    use openraft::type_config::TypeConfigExt;
    use tokio::time::{Duration, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_append_is_no_change() {
        let mut metrics = RaftServerMetrics::<TypeConfig> {
            id: 1,
            vote: openraft::Vote::new(1, 2),
            state: openraft::ServerState::Follower,
            current_leader: None,
            last_leader_contact: None,
            membership_config: Default::default(),
            committed_membership_config: Default::default(),
        };
        let (sender, receiver) = Watch::channel(metrics.clone());
        let mut roles = RoleChanges::start(receiver);
        let mut next = async || timeout(Duration::from_secs(1), roles.changed()).await.ok();
        metrics.last_leader_contact = Some(SerdeInstant::new(TypeConfig::now()));
        sender.send(metrics.clone()).unwrap();
        assert_eq!(next().await, None);
        metrics.current_leader = Some(2);
        sender.send(metrics).unwrap();
        assert_eq!(next().await, Some(true));
        drop(sender);
        assert_eq!(next().await, Some(false));
    }
}
