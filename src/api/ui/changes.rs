//! Tells an open Keys page which of its parts are out of date.
//!
//! A page carries the position from before its first read, so no change falls between the page and its stream. A
//! part needs only the first change: its watch then ends, and the next one starts when the browser is told. So the
//! cost of a page does not grow with the rate of writes.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::visit::Visit;
use crate::model::{Bookmark, Key, Principal};
use crate::platform::boxed::boxed;
use crate::service::{Error, Gate, Watch, WatchKeys};

/// Delay after a watch has failed, for example without a leader.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The parts of one page. Other pages than Keys have none.
pub(super) struct Changes {
    gate: Arc<Gate>,
    principal: Principal,
    parts: Vec<Part>,
}

struct Part {
    /// The ID of its element.
    id: &'static str,
    watch: Watch,
    /// Ends when the part is out of date.
    task: AbortOnDropHandle<()>,
}

impl Changes {
    /// Follows the list with the `prefix` and the open `key` of the address, in its `database`, from its position `after`.
    pub(super) fn new(gate: &Arc<Gate>, visit: &Visit) -> Result<Changes, Error> {
        let mut changes = Changes { gate: Arc::clone(gate), principal: visit.principal, parts: Vec::new() };
        let Some(after) = visit.query.text("after") else { return Ok(changes) };
        let after: Bookmark = after.parse()?;
        let list = WatchKeys::Prefix(visit.query.bytes("prefix").unwrap_or_default().to_owned().into());
        let key = visit.query.bytes("key").map(|key| Key::new(key.to_owned())).transpose()?;
        let database = visit.query.database()?;
        for (id, keys) in [("list", list)].into_iter().chain(key.map(|key| ("detail", WatchKeys::Key(key)))) {
            let watch = Watch {
                database,
                keys,
                after: Some(after.clone()),
                until: None,
                values: false,
                skips_ttl_only: false,
                limit: Some(1),
            };
            let task = follow(gate, visit.principal, &watch);
            changes.parts.push(Part { id, watch, task });
        }
        Ok(changes)
    }

    /// The IDs of the parts that have changed since the last call.
    pub(super) fn take(&mut self) -> Vec<&'static str> {
        let Ok(kv) = self.gate.kv() else { return Vec::new() };
        let mut changed = Vec::new();
        for part in self.parts.iter_mut().filter(|part| part.task.is_finished()) {
            // The browser reads the part after this, and so sees all changes up to the position.
            part.watch.after = Some(kv.watches.position());
            part.task = follow(&self.gate, self.principal, &part.watch);
            changed.push(part.id);
        }
        changed
    }
}

/// Starts a task that ends at the first change after the watch's position, or when it cannot rule one out.
fn follow(gate: &Arc<Gate>, principal: Principal, watch: &Watch) -> AbortOnDropHandle<()> {
    let (gate, watch) = (Arc::clone(gate), watch.clone());
    AbortOnDropHandle::new(tokio::spawn(boxed(async move {
        while first_change(&gate, principal, watch.clone())
            .await
            .is_err_and(|error| error != Error::Compacted)
        {
            sleep(RETRY_DELAY).await;
        }
    })))
}

async fn first_change(gate: &Arc<Gate>, principal: Principal, watch: Watch) -> Result<(), Error> {
    let mut watcher = gate.watch(&principal.into(), watch).await?;
    while watcher.next().await?.events.is_empty() {}
    Ok(())
}
