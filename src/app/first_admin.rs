//! Creates the admin that a cluster without users begins with, as soon as its password file is usable.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use super::check::admin_password;
use crate::config::FirstAdmin;
use crate::service::{Gate, Kv};

/// Interval between two reads of a file that is missing or invalid.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Tries until the cluster has a user. Returns when `stopped` ends.
pub(super) async fn create(gate: Arc<Gate>, admin: FirstAdmin, stopped: impl Future<Output = ()>) {
    let mut stopped = pin!(stopped);
    if let Ok(kv) = gate.kv() {
        tokio::select! {
            () = retry(kv, &admin) => {}
            () = &mut stopped => return,
        }
    }
    stopped.await;
}

async fn retry(kv: &Kv, admin: &FirstAdmin) {
    let mut logged = None;
    while let Err(error) = attempt(kv, admin).await {
        if kv.accounts.end_admin_wait() {
            return;
        }
        if logged.as_ref() != Some(&error) {
            tracing::error!(error, "cannot create the first admin from auth.admin_password_file");
            logged = Some(error);
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

async fn attempt(kv: &Kv, admin: &FirstAdmin) -> Result<(), String> {
    let file = admin.password_file.clone();
    let read = tokio::task::spawn_blocking(move || admin_password(&file));
    let password = read.await.map_err(|panic| panic.to_string())??;
    let created = kv.accounts.begin_with_admin(&admin.name, password).await;
    created.map_err(|error| format!("{}: {error}", admin.password_file.display()))
}
