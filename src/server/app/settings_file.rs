//! Reads `cluster.settings_file`.

use std::path::Path;
use std::time::Duration;

use tokio::time::sleep;

use crate::platform::boxed::spawn_blocking;
use crate::platform::disk::Real;
use crate::platform::text;
use crate::server::config::SettingsFile;

/// How often a first start reads an invalid file again.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Blocks.
pub(super) fn read_settings(path: &Path) -> Result<Vec<u8>, String> {
    text::read(&Real, path).map_err(|error| format!("{}: {error}", path.display()))
}

/// Waits until the file is valid. A first start does that before it creates anything, so a restart waits again.
pub(super) async fn await_valid_settings(path: &Path) {
    let mut logged = None;
    while let Err(error) = read(path).await.and_then(|contents| SettingsFile::parse(path, &contents)) {
        if logged.as_ref() != Some(&error) {
            tracing::error!(error, "this node does not start until cluster.settings_file is valid");
        }
        logged = Some(error);
        sleep(RETRY_DELAY).await;
    }
}

pub(super) async fn read(path: &Path) -> Result<Vec<u8>, String> {
    let path = path.to_owned();
    spawn_blocking(move || read_settings(&path)).await.map_err(|panic| panic.to_string())?
}
