//! Changes of the configuration while the process runs.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use crate::platform::boxed::spawn_blocking;
use crate::platform::shutdown::HangUps;
use crate::platform::telemetry;
use crate::server::config::Loaded;

/// The only setting that SIGHUP changes in a running node.
const LOG_LEVEL: &str = "log.level";

/// How often a node under maintenance looks whether it may start.
const MAINTENANCE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Reads the configuration again. Its error is a text for the log.
pub(crate) type Reread = Box<dyn Fn() -> Result<Loaded, String> + Send + Sync>;

/// Reads the configuration again at each SIGHUP. Secrets and certificates need none: they are read again each second.
pub(super) async fn follow_hang_ups(
    mut hang_ups: HangUps,
    mut loaded: Loaded,
    reread: Reread,
    stopped: impl Future<Output = ()>,
) {
    let reread = Arc::new(reread);
    let mut stopped = std::pin::pin!(stopped);
    loop {
        tokio::select! {
            () = &mut stopped => return,
            () = hang_ups.next() => {}
        }
        let again = Arc::clone(&reread);
        match spawn_blocking(move || again()).await {
            Ok(Ok(new)) => {
                change(&loaded, &new);
                loaded = new;
            }
            Ok(Err(error)) => {
                tracing::warn!(error, "SIGHUP: the configuration is invalid and was not applied");
            }
            Err(panic) => tracing::warn!(error = %panic, "SIGHUP: the configuration was not reloaded"),
        }
    }
}

/// Applies a new log level, and logs which other settings change only at the next start.
fn change(old: &Loaded, new: &Loaded) {
    let level = &new.config.telemetry.level;
    if let Err(error) = telemetry::set_level(level) {
        tracing::warn!(error, "SIGHUP: the log level is unchanged");
    }
    let mut waiting = old.differences(new);
    waiting.retain(|key| *key != LOG_LEVEL);
    let waiting = waiting.join(", ");
    tracing::info!(level, at_the_next_start = waiting, "SIGHUP: configuration reloaded");
}

/// Waits until the configuration says that the node may start, and returns it. In Kubernetes the file changes under a
/// running pod.
pub(super) async fn end_of_maintenance(reread: &Reread) -> Loaded {
    loop {
        sleep(MAINTENANCE_CHECK_INTERVAL).await;
        // Somebody may be writing the file. The next start reports a lasting error in it.
        if let Ok(loaded) = reread()
            && !loaded.config.is_under_maintenance
        {
            return loaded;
        }
    }
}
