//! The home of the settings that [`Config`](super::settings::Config) has no field for.
//!
//! That type and the types of its fields are public and released, so they cannot grow. A new setting gets its row in
//! `keys.rs` and its field in `raw.rs` like any other, and then a field here, in a crate-private type of its layer.

use std::path::PathBuf;
use std::time::Duration;

use super::raw::{Backup, Raw};
use super::settings::{Invalid, invalid};
use crate::bucket::{Location, Retention};
use crate::net::ProxyProtocol;
use crate::service::BackupSchedule;
use crate::sizing::MIN_CONTAINER_BYTES;
use crate::telemetry::Deployment;
use crate::{http, raft, resp};

/// Further settings, by layer.
#[derive(Clone, Debug)]
pub(crate) struct Extras {
    pub(crate) origins: http::Origins,
    pub(crate) resp: resp::Extras,
    pub(crate) proxies: ProxyProtocol,
    pub(crate) raft: raft::Extras,
    pub(crate) unix_socket: Option<PathBuf>,
    pub(crate) unix_socket_mode: u16,
    pub(crate) admin_name: String,
    pub(crate) follows_admin_password: bool,
    pub(crate) users_dir: Option<PathBuf>,
    pub(crate) settings_file: Option<PathBuf>,
    pub(crate) deployment: Deployment,
    pub(crate) backup: Option<BackupSchedule>,
    /// The memory limit of the container, for a process that cannot see it.
    pub(crate) memory_bytes: Option<u64>,
}

impl Extras {
    pub(super) fn from_raw(raw: &Raw) -> Result<Extras, Invalid> {
        // A balancer spreads the clients of one host over all members, so that they look like one client.
        let has_balancer = raw.kubernetes.leave
            || !raw.kubernetes.leader_label.is_empty()
            || !raw.proxy_protocol.from.is_empty();
        let path = |text: &String| (!text.is_empty()).then(|| PathBuf::from(text));
        let mode = match raw.resp.unix_socket_mode.as_str() {
            "" | "0" => Some(0o600),
            digits => u16::from_str_radix(digits, 8).ok().filter(|mode| *mode <= 0o777),
        };
        Ok(Extras {
            origins: http::Origins::parse(&raw.http.allowed_origins)
                .map_err(|reason| invalid("http.allowed_origins", reason))?,
            unix_socket: path(&raw.resp.unix_socket),
            unix_socket_mode: mode
                .ok_or_else(|| invalid("resp.unix_socket_mode", "expected octal digits, such as 660"))?,
            admin_name: raw.auth.admin_name.clone(),
            follows_admin_password: raw.auth.follow_admin_password,
            users_dir: path(&raw.auth.users_dir),
            settings_file: path(&raw.cluster.settings_file),
            deployment: Deployment {
                name: raw.telemetry.deployment.clone(),
                machine: raw.telemetry.machine.clone(),
            },
            backup: schedule_of(&raw.backup)?,
            memory_bytes: memory_of(raw.runtime.memory_bytes.0)?,
            resp: resp::Extras {
                is_protected: false,
                starts_with_login: false,
                has_peers: false,
                is_supervised: false,
                system_bytes: 0,
                close_on_unknown_outcome: raw.resp.close_on_unknown_outcome,
                glide_replicas: raw.resp.glide_replicas && !has_balancer,
                notifies_by_shard: match raw.resp.cluster_notifications.as_str() {
                    "all" => false,
                    "shard" => true,
                    _ => return Err(invalid("resp.cluster_notifications", "expected all or shard")),
                },
                has_shared_master: match raw.resp.sentinel_master.as_str() {
                    "self" => false,
                    "shared" => true,
                    _ => {
                        return Err(invalid("resp.sentinel_master", "expected self or shared"));
                    }
                },
            },
            proxies: ProxyProtocol::trusting(&raw.proxy_protocol.from)
                .map_err(|reason| invalid("proxy_protocol.from", reason))?,
            raft: raft::Extras {
                policy: raw.store.policy,
                sizing: Default::default(),
                restored_admin: None,
                obstacle: Default::default(),
                registry: raw.store.registry.clone(),
                undo_window: raft::UndoWindow {
                    span: Duration::from_secs(raw.snapshot.undo_window_s),
                    max_bytes: raw.snapshot.undo_max_bytes.0,
                },
            },
        })
    }
}

/// A number without a unit is often meant as mebibytes, and would make the node reject every write.
fn memory_of(bytes: u64) -> Result<Option<u64>, Invalid> {
    match bytes {
        0 => Ok(None),
        MIN_CONTAINER_BYTES.. => Ok(Some(bytes)),
        _ => Err(invalid(
            "runtime.memory_bytes",
            format!("expected 0, or at least {}MiB", MIN_CONTAINER_BYTES >> 20),
        )),
    }
}

fn schedule_of(raw: &Backup) -> Result<Option<BackupSchedule>, Invalid> {
    for (key, value) in [("backup.interval_s", raw.interval_s), ("backup.keep", raw.keep)] {
        if value == 0 {
            return Err(invalid(key, "expected at least 1"));
        }
    }
    if raw.url.is_empty() {
        return Ok(None);
    }
    let location = Location::parse(&raw.url).map_err(|reason| invalid("backup.url", reason))?;
    if location.is_file() {
        return Err(invalid("backup.url", "expected a prefix, not the name of a file"));
    }
    let retention = Retention { recent: raw.keep as usize, days: raw.keep_days as usize };
    Ok(Some(BackupSchedule { location, interval: Duration::from_secs(raw.interval_s), retention }))
}
