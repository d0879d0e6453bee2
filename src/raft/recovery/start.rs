//! Recovery at the start of a node: finds its identity, and reads its snapshots and its log.
//!
//! All checks come before the first write to the log. So a directory that is refused keeps its log.

use std::path::Path;
use std::sync::Arc;

use super::install::{replace_log, replaces_log};
use super::rewind::Rewind;
use crate::engine::store::Store;
use crate::model::sizing::resident_store_bytes;
use crate::platform::clock::SystemClock;
use crate::platform::disk::{Disk, Lock};
use crate::raft::log::GroupLog;
use crate::raft::peer::{Secret, Tls};
use crate::raft::replica::Applied;
use crate::raft::types::{GROUP, decode_membership, from_wal};
use crate::raft::{OpenError, Options, PeerConfig, Restore};
use crate::storage::directory::Directory;
use crate::storage::snapshot::{self, Folder, Found, Loaded};
use crate::storage::wal::{self, Survey, Wal};

/// A data directory that this process has locked, and the node in it, if there is one.
pub(crate) struct Claimed {
    pub(crate) directory: Directory,
    pub(super) lock: Lock,
    pub(crate) known: Option<wal::Identity>,
    /// A node that may have lost acknowledged writes. It takes no part in the cluster under its old identity.
    pub(crate) unclean: Option<UncleanNode>,
}

/// A node that must rejoin its cluster as a new member.
pub(crate) struct UncleanNode {
    pub(crate) identity: wal::Identity,
    /// The error of the start if no other member can admit the node.
    pub(crate) error: OpenError,
}

/// A recovered node: its directory, log and store.
pub(crate) struct Recovered {
    pub(crate) directory: Directory,
    pub(crate) lock: Lock,
    pub(crate) wal: Wal,
    /// The part of the log that belongs to the node's raft group.
    pub(crate) log: GroupLog,
    pub(crate) folder: Folder,
    pub(crate) recovery: Recovery,
    pub(crate) rewind: Rewind,
}

pub(crate) fn claim(options: &Options) -> Result<Claimed, OpenError> {
    let directory = Directory::new(Arc::clone(&options.disk), &options.data_dir);
    let lock = directory.lock()?;
    directory.finish_replacement()?;
    directory.check_retired(options.peer.rejoin)?;
    // An unfinished restore for a new cluster is repeated, once it is certain again that this node creates
    // the cluster.
    let again = options.restore_from.is_some()
        && directory.is_being_restored()?
        && !directory.has_node()?
        && !directory.is_being_recovered()?;
    let known = if again { None } else { directory.known()? };
    if let Some(identity) = &known {
        directory.keep_to_last_stop(identity, options.peer.listen.is_some())?;
    }
    if let Err(error) = directory.check_last_stop(&options.wal) {
        return match (known, &error) {
            (Some(_), OpenError::UncleanBoot(window_ms, _)) if directory.is_standalone()? => {
                tracing::warn!(
                    window_ms,
                    "the machine has restarted: the writes of the last sync interval may be lost"
                );
                Ok(Claimed { directory, lock, known, unclean: None })
            }
            (Some(identity), OpenError::UncleanBoot(..)) => {
                let unclean = Some(UncleanNode { identity, error });
                Ok(Claimed { directory, lock, known: None, unclean })
            }
            _ => Err(error),
        };
    }
    if known.is_some() && options.restore_from.is_some() {
        tracing::info!(
            "cluster.restore_from is ignored: it is for a new cluster, and this node already has one"
        );
    }
    if known.is_none() && !again && !directory.log_is_blank()? {
        return Err(directory.foreign("the log has content but there is no node.json: restore it"));
    }
    Ok(Claimed { directory, lock, known, unclean: None })
}

pub(crate) fn recover_node(
    options: &Options,
    claimed: Claimed,
    identity: wal::Identity,
) -> Result<Recovered, OpenError> {
    let disk = Arc::clone(&options.disk);
    let config = options.wal;
    let Claimed { directory, lock, known, .. } = claimed;
    if known.is_none() && !directory.has_node()? {
        directory.abandon_restore()?;
    }
    let rewind = match known {
        Some(_) => Rewind::find(&directory, &identity, options.clock.wall())?,
        None => Rewind::None,
    };
    let folder = Folder::open(Arc::clone(&disk), &directory.snapshots()).map_err(OpenError::from)?;
    let survey = Survey::of(disk.as_ref(), &directory.wal(), &identity).map_err(OpenError::from)?;
    directory.check_one_log(&survey, &identity)?;
    let log = survey.state(GROUP.0);
    announce_oversized_snapshot(options, &folder);
    let (loaded, damaged) = load_snapshot(&folder, identity.cluster, &log)?;
    let stand_in = if loaded.is_some() { "an older one" } else { "the log" };
    for error in &damaged {
        tracing::error!(%error, "a snapshot is corrupt; falling back to {stand_in}");
    }
    let snapshot = loaded.as_ref().map(|loaded| loaded.meta.last_log);
    if let Some(what) = missing_entries(&log, snapshot) {
        // A damaged snapshot explains the gap, so the error names its file.
        return Err(damaged.into_iter().next().map_or_else(|| directory.foreign(&what), unusable));
    }
    let recovery = recovery_from(loaded)?;
    let level = recovery.store.level();
    let max_level = options.max_level;
    if level > max_level {
        return Err(OpenError::LevelTooHigh(format!(
            "{} is at feature level {level}, but this node supports only up to {max_level}",
            directory.root().display()
        )));
    }
    if let Some((meta, _)) = &recovery.current {
        directory.check_snapshot(meta, recovery.applied.membership.voter_ids(), &identity, &log)?;
    }
    let replacing =
        snapshot.filter(|last| replaces_log(*last, &recovery.applied.membership, &survey, &identity));
    // The first write to the directory follows.
    let open = |survey| Wal::open_surveyed(Arc::clone(&disk), &directory.wal(), identity, config, survey);
    let wal = match open(survey) {
        // The disk is full: use the reserved space now.
        Err(wal::Error::NoSpace { .. }) if directory.ballast().give(u64::MAX).unwrap_or(false) => {
            Survey::of(disk.as_ref(), &directory.wal(), &identity).and_then(open)
        }
        opened => opened,
    }
    .map_err(OpenError::from)?;
    if known.is_none() {
        directory.finish(&identity)?;
    }
    directory.finish_restore()?;
    directory.mark_running(&config)?;
    if rewind != Rewind::Due {
        // On a full disk, the last record stays.
        _ = directory.mark_as_original();
    }
    if options.peer.listen.is_some() {
        directory.end_standalone()?;
    }
    let log = GroupLog::new(&wal, GROUP);
    if let Some(last) = replacing {
        replace_log(&log, last, &identity);
    }
    Ok(Recovered { directory, lock, wal, log, folder, recovery, rewind })
}

/// The kernel gives no reason when it kills a process for its memory. The size is an estimate, so the start goes on.
fn announce_oversized_snapshot(options: &Options, folder: &Folder) {
    if let Some(container_bytes) = options.sizing().container_bytes
        && let Some(newest) = folder.list().unwrap_or_default().first()
        && let Ok(header) = snapshot::header(options.disk.as_ref(), &newest.path)
        && resident_store_bytes(header.globals.bytes) > container_bytes
    {
        tracing::error!(
            needed_mib = resident_store_bytes(header.globals.bytes) >> 20,
            container_mib = container_bytes >> 20,
            "the snapshot does not fit into this container, which will probably be killed: raise its memory limit, and lower \
             it again only after the store has shrunk"
        );
    }
}

/// Loads the newest whole snapshot, and lists the damaged ones. If all are damaged, the log alone is enough,
/// provided that it reaches from the first entry to the last snapshot.
fn load_snapshot(
    folder: &Folder,
    cluster: u128,
    log: &wal::GroupState,
) -> Result<(Option<Loaded>, Vec<snapshot::Error>), OpenError> {
    match folder.load_newest(cluster) {
        Ok(None) => Ok((None, Vec::new())),
        Ok(Some(mut loaded)) => {
            let damaged = std::mem::take(&mut loaded.damaged);
            Ok((Some(loaded), damaged))
        }
        Err(snapshot::Error::NoneValid(damaged)) => {
            let newest = folder.list().map_err(OpenError::from)?.first().map(|found| found.last_log);
            if log.purged.is_none() && log.last >= newest {
                return Ok((None, damaged));
            }
            Err(unusable(snapshot::Error::NoneValid(damaged)))
        }
        Err(error) => Err(error.into()),
    }
}

/// The error for a damaged snapshot that neither another one nor the log can replace. It names the way out.
fn unusable(error: snapshot::Error) -> OpenError {
    match OpenError::from(error) {
        OpenError::Damaged { file, offset, what } => {
            let what = format!(
                "{what}. There is no fallback. Move the data directory away: a cluster node then joins as \
                 a new member; restore a single node from a backup"
            );
            OpenError::Damaged { file, offset, what }
        }
        error => error,
    }
}

/// Describes the entries that are missing between the newest usable snapshot and the log, if any are.
fn missing_entries(log: &wal::GroupState, snapshot: Option<wal::LogId>) -> Option<String> {
    let purged = log.purged.filter(|purged| snapshot.map(|id| id.index) < Some(purged.index))?;
    let end = snapshot.map_or("nowhere".to_owned(), |id| format!("at entry {}", id.index));
    Some(format!(
        "the log begins after entry {} and the newest usable snapshot ends {end}: the entries between are \
         lost. Move the data directory away: a cluster node then joins as a new member; restore a single \
         node from a backup",
        purged.index
    ))
}

/// The store of the newest snapshot, and its position in the log.
#[derive(Default)]
pub(crate) struct Recovery {
    pub(crate) store: Store,
    pub(crate) applied: Applied,
    pub(crate) current: Option<(snapshot::Meta, Found)>,
}

fn recovery_from(loaded: Option<Loaded>) -> Result<Recovery, OpenError> {
    let Some(Loaded { meta, store, path, bytes, .. }) = loaded else { return Ok(Recovery::default()) };
    let membership = decode_membership(meta.membership_log.map(from_wal), &meta.membership);
    let membership = membership.map_err(|error| OpenError::io(&path, error))?;
    let applied = Applied { last: Some(from_wal(meta.last_log)), membership };
    let found = Found { path, last_log: meta.last_log, bytes };
    Ok(Recovery { store, applied, current: Some((meta, found)) })
}

/// Checks that the files which a configuration names can be read and used.
///
/// # Errors
/// The configuration key of the first file that cannot be used, and the reason.
pub(crate) fn check_files(
    disk: &Arc<dyn Disk>,
    peer: &PeerConfig,
    restore_from: Option<&Restore>,
) -> Result<(), (&'static str, String)> {
    Secret::load(disk, peer.secret_file.clone()).map_err(|what| ("cluster.secret_file", what))?;
    if let Some(files) = &peer.tls {
        let tls = Tls::load(disk, files.clone(), Arc::new(SystemClock));
        tls.map_err(|what| ("peer.tls_cert_file", what))?;
    }
    if let Some(Restore { file, .. }) = restore_from {
        let level = snapshot::level(disk.as_ref(), file);
        level.map_err(|error| ("cluster.restore_from", error.to_string()))?;
    }
    Ok(())
}

/// Checks the identity in a data directory that has one. Takes no lock, so a node may be running there.
pub(crate) fn check_identity(disk: &Arc<dyn Disk>, data_dir: &Path) -> Result<(), OpenError> {
    let directory = Directory::new(Arc::clone(disk), data_dir);
    if directory.has_node()? {
        directory.known()?;
    }
    Ok(())
}
