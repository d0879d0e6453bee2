//! The card for backups and undo.

use std::time::Duration;

use tokio::time::timeout;

use crate::api::ui::context::Context;
use crate::api::ui::notice::sentence;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::{Moment, ago, count, size, span};
use crate::model::{ShardId, Timestamp};
use crate::platform::boxed::boxed;
use crate::service::{BackupStatus, Consistency, Error, Kv, Standing};

const MAX_ROWS: usize = 5;

/// The page matters most when the bucket or the cluster is in trouble. This outlasts the wait for a shard that hangs.
const LIST_TIMEOUT: Duration = Duration::from_millis(2_500);

pub(super) struct Recovery {
    pub(super) backup_facts: Vec<(&'static str, String)>,
    /// The earliest time that an undo can return to.
    pub(super) undo_since: String,
    /// Only for admins, as are the lists.
    pub(super) undo_command: Option<String>,
    pub(super) files: Listing,
    pub(super) flushes: Listing,
}

#[derive(Default)]
pub(super) struct Listing {
    pub(super) rows: Vec<Row>,
    pub(super) note: String,
}

pub(super) struct Row {
    pub(super) at: Moment,
    pub(super) name: String,
    pub(super) detail: String,
}

impl Recovery {
    pub(super) async fn read(context: &Context, visit: &Visit) -> Result<Recovery, Error> {
        let kv = context.kv()?;
        let now = context.gate.measure()?.at;
        let is_admin = kv.access.trusts(&visit.principal).is_ok();
        // An open page asks each second, and a bucket charges for each listing.
        let (files, flushes) = if is_admin && visit.query.text("only") != Some("live") {
            tokio::join!(files(kv, now), flushes(context, visit))
        } else {
            (Listing::default(), Listing::default())
        };
        Ok(Recovery {
            backup_facts: backup_facts(kv, is_admin, now),
            undo_since: match kv.oldest_state() {
                Some(oldest) if oldest.index == 0 => "the start of the cluster".to_owned(),
                Some(oldest) => ago(now.millis_since(oldest.at)),
                None => "–".to_owned(),
            },
            undo_command: is_admin.then(|| context.undo.for_shard(kv.shards.shard_id().0)),
            files,
            flushes,
        })
    }
}

impl Listing {
    fn note(note: &str) -> Listing {
        Listing { rows: Vec::new(), note: sentence(note) }
    }
}

fn backup_facts(kv: &Kv, is_admin: bool, now: Timestamp) -> Vec<(&'static str, String)> {
    if kv.shards.shard_id() != ShardId::FIRST {
        return vec![("Backups", "shown by the nodes of shard 0".to_owned())];
    }
    let status = kv.backups.scheduled();
    let mut facts = vec![("Last backup", last_backup(status.as_ref(), now))];
    if let Some(status) = status {
        facts.push(("Interval", span(status.interval.as_millis() as u64)));
        facts.extend(status.location.filter(|_| is_admin).map(|url| ("URL", url.to_string())));
    }
    facts
}

fn last_backup(status: Option<&BackupStatus>, now: Timestamp) -> String {
    match status {
        None => "no schedule in backup.url".to_owned(),
        Some(BackupStatus { current_at: Some(at), .. }) => ago(now.millis_since(*at)),
        Some(BackupStatus { standing: Standing::Waiting, .. }) => {
            "none yet: checking that the previous cluster is gone".to_owned()
        }
        Some(BackupStatus { standing: Standing::Unclaimed, error: Some(_), .. }) => "unknown".to_owned(),
        Some(_) => "none yet".to_owned(),
    }
}

async fn files(kv: &Kv, now: Timestamp) -> Listing {
    let files = match timeout(LIST_TIMEOUT, kv.backups.files()).await {
        Ok(Ok(files)) if files.is_empty() => return Listing::default(),
        Ok(Ok(files)) => files,
        Ok(Err(error)) => return Listing::note(&format!("the files cannot be listed: {error}")),
        Err(_) => return Listing::note("the bucket has not listed its files in time"),
    };
    let bytes = files.iter().map(|file| file.bytes).sum();
    let note = format!("The URL holds {} with {}.", count(files.len() as u64, "backup"), size(bytes));
    let rows = files.into_iter().take(MAX_ROWS).map(|file| Row {
        at: Moment::new(file.taken_at, now),
        name: file.name,
        detail: size(file.bytes),
    });
    Listing { rows: rows.collect(), note }
}

async fn flushes(context: &Context, visit: &Visit) -> Listing {
    if context.consistency() == Consistency::Stale {
        return Listing::note("the flushes cannot be listed without a leader");
    }
    let trail = boxed(context.gate.cluster_audit(&visit.principal, None, "clear"));
    let Ok(Ok((stats, next_page))) = timeout(LIST_TIMEOUT, trail).await else {
        return Listing::note("the flushes cannot be listed now");
    };
    let rows = stats.log.into_iter().filter_map(|(_, entry)| {
        let outcome = match entry.action.as_str() {
            "clear" => "",
            "clear-failed" => " (failed)",
            _ => return None,
        };
        let user = if entry.user.is_empty() { "anonymous" } else { &entry.user };
        let target = String::from_utf8_lossy(&entry.target);
        let token = if target.starts_with("token ") { format!(", {target}") } else { String::new() };
        Some(Row {
            at: Moment::new(Timestamp(entry.at_ms), stats.now),
            name: format!("{user}{token}{outcome}"),
            detail: entry.address,
        })
    });
    let rows: Vec<_> = rows.take(MAX_ROWS).collect();
    let note = if !stats.missing.is_empty() || !stats.unresponsive.is_empty() {
        "Flushes through nodes that do not respond are not listed."
    } else if next_page.is_some() && rows.len() < MAX_ROWS {
        "The audit log may have earlier flushes."
    } else if rows.is_empty() {
        "The audit log has no flush."
    } else {
        ""
    };
    Listing { rows, note: note.to_owned() }
}
