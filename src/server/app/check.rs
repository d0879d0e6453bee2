//! Finds the faults of a configuration that loading it does not find, without starting a node.
//!
//! Every file is read by the function that reads it at a start. Nothing is bound, and only a probe file at
//! `backup.url` is written, so the check can run beside the node.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use rustix::fs::{Access, access};

use super::first_admin::FirstAdmin;
use super::settings_file::read_settings;
use crate::api::resp;
use crate::model::ShardId;
use crate::platform::clock::SystemClock;
use crate::platform::disk::{Disk, Real};
use crate::platform::net::ServerTls;
use crate::raft;
use crate::server::config::{Config, Loaded, SettingsFile, read_users};
use crate::storage::snapshot;

/// The key of a setting, and the reason why it is rejected.
type Rejection = (&'static str, String);

/// Checks the files, the data directory and the listen addresses of a configuration.
pub(crate) fn check(loaded: &Loaded) -> Result<(), Rejection> {
    let config = &loaded.config;
    config.export.log_warnings();
    let disk: Arc<dyn Disk> = Arc::new(Real);
    raft::check_files(&disk, &config.peer, None)?;
    if let Some(restore) = &config.restore_from {
        check_restore(restore, config.cluster.restore_shard.map(ShardId))?;
    }
    if let Some(schedule) = &config.backup {
        let is_first_shard =
            config.cluster.restore_shard.map(ShardId).is_none_or(|shard| shard == ShardId::FIRST);
        let original = raft::original_cluster(&disk, &config.data_dir).filter(|_| is_first_shard);
        schedule
            .check(original)
            .map_err(|error| ("backup.url", format!("{}: {error}", schedule.location)))?;
    }
    let resp_tls = config.resp.listen.and(config.resp.tls.as_ref());
    for (key, files) in [("http.tls_*", config.http.tls.as_ref()), ("resp.tls_*", resp_tls)] {
        let load = |files| ServerTls::load(files, &[], Arc::clone(&disk), Arc::new(SystemClock));
        files.cloned().map(load).transpose().map_err(|reason| (key, reason))?;
    }
    if let Some(admin) = FirstAdmin::configured(config) {
        admin.password().map_err(|reason| (admin.source(), reason))?;
    }
    if let Some(directory) = &config.auth.users_dir {
        let read = read_users(&Real, directory)
            .and_then(|files| files.users.into_values().try_for_each(|user| user.map(drop)));
        read.map_err(|reason| ("auth.users_dir", reason))?;
    }
    if let Some(path) = &config.cluster.settings_file {
        let parsed = read_settings(path).and_then(|bytes| SettingsFile::parse(path, &bytes));
        parsed.map_err(|reason| ("cluster.settings_file", reason))?;
    }
    check_data_dir(&disk, &config.data_dir).map_err(|reason| ("data.dir", reason))?;
    check_listeners(config)
}

fn check_restore(restore: &raft::Restore, shard: Option<ShardId>) -> Result<(), Rejection> {
    let found = raft::find_backup(&Real, restore, shard)
        .map_err(|error| ("cluster.restore_from", error.to_string()))?;
    let Some(file) = found else { return Ok(()) };
    let unusable = |error: snapshot::Error| ("cluster.restore_from", error.to_string());
    snapshot::verify_backup(&Real, &file).map_err(unusable)?;
    match shard {
        Some(shard) if !snapshot::has_shard(&Real, &file, shard).map_err(unusable)? => {
            Err(("cluster.restore_shard", format!("{} has no shard {shard}", file.display())))
        }
        _ => Ok(()),
    }
}

/// Checks that the node can write to its data directory or create it, and that the directory's identity is readable.
fn check_data_dir(disk: &Arc<dyn Disk>, data_dir: &Path) -> Result<(), String> {
    let absolute = std::path::absolute(data_dir).map_err(|error| error.to_string())?;
    for path in absolute.ancestors() {
        let usable = disk.read_dir(path).and_then(|_| Ok(access(path, Access::WRITE_OK | Access::EXEC_OK)?));
        match usable {
            Ok(()) => break,
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(format!("{}: {error}", path.display())),
        }
    }
    raft::check_identity(disk, data_dir).map_err(|error| error.to_string())
}

/// Rejects two listeners on one port.
fn check_listeners(config: &Config) -> Result<(), Rejection> {
    // A cluster without shards never binds the default cluster port.
    let default_cluster = config.resp.listen.map(resp::Config::default_cluster_listen);
    let listeners = [
        ("http.listen", Some(config.http.listen)),
        ("ops.listen", config.http.ops_listen),
        ("resp.listen", config.resp.listen.filter(|_| !config.resp.may_be_taken)),
        ("peer.listen", config.peer.listen),
        (
            "resp.cluster_listen",
            config.resp.cluster_listen.filter(|address| Some(*address) != default_cluster),
        ),
    ];
    let mut taken = Vec::new();
    for (key, address) in listeners {
        let Some(address) = address.filter(|address| address.port() != 0) else { continue };
        if let Some((other, _)) =
            taken.iter().find(|(_, used)| covers(*used, address) || covers(address, *used))
        {
            return Err((key, format!("{address} is already used by `{other}`")));
        }
        taken.push((key, address));
    }
    Ok(())
}

fn covers(one: SocketAddr, other: SocketAddr) -> bool {
    let is_wildcard = one.ip().is_unspecified() && one.is_ipv4() == other.is_ipv4();
    one.port() == other.port() && (is_wildcard || one.ip() == other.ip())
}
