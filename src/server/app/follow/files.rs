//! [`Followed`]: keeps the record of the followed files, and reports what was not applied.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::password::FollowedPassword;
use super::settings::FollowedSettings;
use crate::raft::Node;
use crate::server::app::due_flags::Record;
use crate::server::app::notes::SavedRecord;
use crate::server::app::open::Opened;
use crate::service::Kv;
use crate::storage::directory::Applied;

/// The delay after a failure. An attempt may cost a hash or a request to the API server.
const RETRY_DELAY: Duration = Duration::from_secs(3);

/// The reason travels with each heartbeat.
const MAX_REASON_CHARS: usize = 600;

pub(in crate::server::app) struct Followed {
    node: Arc<Node>,
    password: Option<FollowedPassword>,
    settings: Option<FollowedSettings>,
    record: Record,
    saved: SavedRecord,
    /// The reason of the last attempt if it has failed, and the last one in the log.
    failure: Option<String>,
    logged: Option<String>,
    retry_at: Instant,
}

impl Followed {
    /// `None` if the node follows no file.
    pub(in crate::server::app) fn new(opened: &Opened) -> Option<Followed> {
        let password = FollowedPassword::new(&opened.setup);
        let settings = FollowedSettings::new(opened);
        (password.is_some() || settings.is_some()).then(|| {
            let saved = SavedRecord::read(&opened.setup, Applied::Flags);
            let record = opened.followed.clone();
            Followed {
                node: opened.node.clone(),
                password,
                settings,
                record,
                saved,
                failure: None,
                logged: None,
                retry_at: Instant::now(),
            }
        })
    }

    /// Applies what has changed. Waits for a quorum if anything has.
    pub(in crate::server::app) async fn apply(&mut self, kv: &Kv) {
        if Instant::now() < self.retry_at {
            return;
        }
        let mut errors = Vec::new();
        if let Some(password) = &mut self.password {
            let applied = password.apply(kv, &mut self.record).await;
            errors.extend(applied.err().map(|error| format!("the admin's password: {error}")));
        }
        if let Some(settings) = &mut self.settings {
            errors.extend(settings.apply(kv, &mut self.record).await.err());
        }
        // A full disk has its own warnings, and the next call tries again.
        if let Err(error) = self.saved.update(&self.record).await {
            tracing::debug!(error, "cannot note what this node has applied");
            self.retry_at = Instant::now() + RETRY_DELAY;
        }
        self.report((!errors.is_empty()).then(|| errors.join("; ").chars().take(MAX_REASON_CHARS).collect()));
    }

    /// Reports a failure once it has repeated. The first one is often a race with another member.
    fn report(&mut self, failure: Option<String>) {
        let had_failed = std::mem::replace(&mut self.failure, failure.clone()).is_some();
        let failure = failure.filter(|_| had_failed);
        // The figures in a reason change with the store.
        let outline =
            failure.as_ref().map(|reason| reason.replace(|c: char| c.is_ascii_digit() || c == ',', ""));
        if std::mem::replace(&mut self.logged, outline) != self.logged {
            match &failure {
                Some(reason) => tracing::warn!(reason, "this node has not applied a file that it follows"),
                None => tracing::info!("this node has applied the files that it follows"),
            }
        }
        if failure.is_some() {
            self.retry_at = Instant::now() + RETRY_DELAY;
        }
        self.node.report().set_unapplied(failure);
    }
}
