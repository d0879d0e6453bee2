//! The two loops of the schedule: one follows the owner of the prefix, also during an upload, and one saves.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::claim::Claim;
use super::prefix::Prefix;
use super::save::TIMEOUT;
use crate::model::ShardId;
use crate::raft::Consistency;
use crate::service::backup::status::{BackupSchedule, Standing};
use crate::service::backup::whole::Backups;

const TICK: Duration = Duration::from_millis(250);

/// How often a node looks at the prefix while the first backup is outstanding.
const FIRST_INTERVAL: Duration = Duration::from_secs(5);

/// The delay after a failed backup doubles up to this, or up to the interval.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(900);

/// Backups that go on failing are logged once in this time.
const WARNING_INTERVAL: Duration = Duration::from_secs(600);

impl Backups {
    /// Never returns.
    pub(crate) async fn follow_schedule(&self, schedule: BackupSchedule) {
        let prefix = Arc::new(Prefix::new(schedule, self.node.identity().0, Arc::clone(&self.status)));
        tokio::join!(self.follow_owner(&prefix), self.save_when_due(&prefix), self.follow_leader());
    }

    async fn follow_owner(&self, prefix: &Arc<Prefix>) {
        let mut claim = Claim::default();
        let mut logged = Standing::Unclaimed;
        loop {
            if self.node.shard().is_some_and(|state| state.id != ShardId::FIRST || state.is_detached) {
                *prefix.status.lock() = None;
                sleep(TICK).await;
                continue;
            }
            prefix.change_status(|_| {});
            let term = self.node.leading_term();
            claim.is_leader = term.is_some();
            let leader_report = prefix.status().leader_report;
            if let Err(error) = self.look(prefix, &mut claim).await {
                // The owner may be cut off from the bucket too.
                claim.watched_since = None;
                report_error(prefix, &error);
            }
            let status = prefix.status();
            if claim.is_leader && status.standing != logged {
                logged = status.standing.clone();
                log_standing(prefix, &logged);
            }
            let is_first = status.current_at.is_none() && !matches!(status.standing, Standing::Rejected(_));
            let interval = prefix.schedule.renewal_interval();
            let next = Instant::now()
                + if is_first && status.error.is_none() { interval.min(FIRST_INTERVAL) } else { interval };
            let is_unchanged =
                || self.node.leading_term() == term && prefix.status().leader_report == leader_report;
            while Instant::now() < next && is_unchanged() {
                sleep(TICK).await;
            }
        }
    }

    async fn look(&self, prefix: &Arc<Prefix>, claim: &mut Claim) -> io::Result<()> {
        // Missing credentials show before the first election ends.
        prefix.with(|_, _| Ok(())).await?;
        // A node without the whole store would miss the record. The lack of a quorum has its own warning.
        if self.node.reads().barrier(Consistency::Linearizable, Instant::now() + TIMEOUT).await.is_err() {
            return Ok(());
        }
        claim.record = self.node.registry().backup_line;
        let before = claim.clone();
        *claim = prefix.with(|prefix, folder| before.look(prefix, folder)).await?;
        match claim.record.filter(|record| record.cluster == prefix.cluster && claim.is_leader) {
            Some(record) => self.record_line(record).await,
            None => Ok(()),
        }
    }

    async fn save_when_due(&self, prefix: &Arc<Prefix>) {
        let mut delay = TICK;
        loop {
            sleep(delay).await;
            let term = self.node.leading_term().filter(|_| prefix.status().is_due(self.node.wall_time()));
            let deposed = async {
                while term.is_some() && self.node.leading_term() == term {
                    sleep(TICK).await;
                }
            };
            let saved = tokio::select! {
                biased;
                () = deposed => Ok(()),
                saved = self.save(prefix) => saved,
            };
            let Err(error) = saved else {
                delay = TICK;
                continue;
            };
            report_error(prefix, &error);
            delay = (delay * 2).max(FIRST_INTERVAL).min(prefix.schedule.interval.min(MAX_RETRY_DELAY));
            // The next leader knows the reason too, if the bucket takes it.
            _ = prefix
                .with(move |prefix, folder| {
                    prefix.update(folder, |owner| owner.error = Some(error.to_string()))
                })
                .await;
        }
    }
}

fn report_error(prefix: &Prefix, error: &io::Error) {
    prefix.change_status(|status| status.error = Some(error.to_string()));
    let mut warned_at = prefix.warned_at.lock();
    if warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
        *warned_at = Some(Instant::now());
        tracing::warn!(url = %prefix.schedule.location, %error, "scheduled backups fail; retrying");
    }
}

fn log_standing(prefix: &Prefix, standing: &Standing) {
    let url = &prefix.schedule.location;
    match standing {
        Standing::Unclaimed => {}
        Standing::Owner => tracing::info!(%url, "this node uploads the scheduled backups"),
        Standing::Waiting => {
            tracing::info!(%url, "backups continue once the previous cluster is known to be gone")
        }
        Standing::Rejected(reason) => {
            tracing::error!(%url, reason, "this cluster gets no backups: change backup.url")
        }
    }
}
