//! `backup`, `restore`.
//!
//! ```text
//! server --stream--> FILE.<process>.tmp --synced--> verified whole --> FILE
//! ```
//!
//! A file under its final name is whole: a damaged or incomplete backup never gets that name.

use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::json;

use super::download::{Download, Request};
use super::files::{about_snapshot, failed, location, of_snapshot, resolve};
use super::settings::loaded;
use super::{past, rotation};
use crate::cli::arguments::backup::Backup;
use crate::cli::arguments::root::{Recover, Restore};
use crate::cli::exit::{Exit, Failure, of_open};
use crate::cli::terminal::progress::Progress;
use crate::cli::terminal::{input, output};
use crate::model::{ClockOffset, ShardId};
use crate::platform::clock::{Clock, SystemClock};
use crate::platform::disk::{Disk, File, Real, TEMPORARY};
use crate::platform::text::shell_word;
use crate::raft::{self, Moment};
use crate::storage::snapshot;

/// The file is synced each time after this many bytes, so that the last sync is short.
const SYNC_BYTES: u64 = 8 << 20;

/// Maximum number of backups that an error lists.
const MAX_LISTED: usize = 20;

/// Fetches a backup into a local file.
pub(super) fn backup(backup: &Backup) -> Result<Exit, Failure> {
    let moment = backup.at.map(Moment::At).or(backup.before_index.map(Moment::BeforeIndex));
    let request = Request::new(&backup.server, backup.local);
    if backup.file.as_os_str() == "-" {
        if moment.is_some() {
            return Err(Failure::new(Exit::Usage, "--at and --before-index need a file to write to"));
        }
        if io::stdout().is_terminal() {
            return Err(Failure::new(
                Exit::Usage,
                "cannot write a binary backup to a terminal: redirect the output or specify a file",
            ));
        }
        let to_stdout = |error| failed(Path::new("standard output"), &error);
        request.send()?.copy(&mut |piece| io::stdout().write_all(piece).map_err(to_stdout))?;
        return io::stdout().flush().map(|()| Exit::Done).map_err(to_stdout);
    }
    let dated = backup.keep.map(|_| rotation::path(&backup.file, SystemClock.wall()));
    let path = dated.as_ref().unwrap_or(&backup.file);
    check_free(path, backup.force)?;
    let summary = match moment.zip(backup.server.data_dir.as_ref()) {
        Some((moment, data_dir)) => past::save(data_dir, moment, path)?,
        None => download(&request, path)?.0.keep(path)?,
    };
    if let Some(keep) = backup.keep {
        // The new backup stays even if a wrong clock has given others a later time.
        let removed = rotation::newest_first(&Real, &backup.file).and_then(|names| {
            let later = names.iter().position(|name| path.ends_with(name)).unwrap_or(0);
            rotation::remove_old(&Real, &backup.file, later + usize::from(keep))
        });
        removed.map_err(|error| failed(&backup.file, &error))?;
    }
    about_snapshot(path, &summary, "saved and verified", backup.server.json)
}

pub(super) fn check_free(path: &Path, force: bool) -> Result<(), Failure> {
    if !force && Real.exists(path).map_err(|error| failed(path, &error))? {
        let there = format!("{} already exists; use --force to overwrite it", path.display());
        return Err(Failure::new(Exit::Refused, there));
    }
    Ok(())
}

/// Fetches a backup into a temporary file. A stopped node also gives its offset of the wall clock.
pub(super) fn download(
    request: &Request<'_>,
    beside: &Path,
) -> Result<(Arriving, Option<ClockOffset>), Failure> {
    let mut arriving = Arriving::create(beside)?;
    let mut download = request.send()?;
    download.copy(&mut |piece| arriving.write(piece))?;
    Ok((arriving, if let Download::Stopped(_, offset) = download { Some(offset) } else { None }))
}

/// A file that is arriving, under a temporary name beside its final path. Dropping it without [`Arriving::publish`]
/// removes it.
pub(super) struct Arriving {
    path: PathBuf,
    file: Arc<dyn File>,
    at: u64,
    synced: u64,
    kept: bool,
}

impl Arriving {
    pub(super) fn create(beside: &Path) -> Result<Arriving, Failure> {
        Arriving::create_with(beside, |path| Real.create(path))
    }

    pub(super) fn create_with(
        beside: &Path,
        create: fn(&Path) -> io::Result<Arc<dyn File>>,
    ) -> Result<Arriving, Failure> {
        let mut name = beside
            .file_name()
            .map(OsString::from)
            .ok_or_else(|| Failure::new(Exit::Usage, format!("{} is not a file name", beside.display())))?;
        name.push(format!(".{}{TEMPORARY}", std::process::id()));
        let path = beside.with_file_name(name);
        let file = create(&path).map_err(|error| match (error.kind(), beside.parent()) {
            (io::ErrorKind::NotFound, Some(directory)) => {
                Failure::new(Exit::Io, format!("the directory {} does not exist", directory.display()))
            }
            _ => failed(&path, &error),
        })?;
        Ok(Arriving { path, file, at: 0, synced: 0, kept: false })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn write(&mut self, piece: &[u8]) -> Result<(), Failure> {
        let written = self.file.write_at(self.at, piece);
        self.at += piece.len() as u64;
        let synced = written.and_then(|()| {
            if self.at - self.synced < SYNC_BYTES {
                return Ok(());
            }
            self.synced = self.at;
            self.file.sync_data()
        });
        synced.map_err(|error| failed(&self.path, &error))
    }

    /// Verifies the backup, and publishes it.
    fn keep(self, path: &Path) -> Result<snapshot::Verified, Failure> {
        let summary = snapshot::verify_backup(&Real, &self.path)
            .map_err(|error| Failure::of(of_snapshot(&error), &error))?;
        self.publish(path).map(|()| summary)
    }

    /// Gives the file its name, durably.
    pub(super) fn publish(mut self, path: &Path) -> Result<(), Failure> {
        self.file.sync_all().map_err(|error| failed(&self.path, &error))?;
        Real.rename(&self.path, path).map_err(|error| failed(path, &error))?;
        self.kept = true;
        let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        Real.sync_dir(parent.unwrap_or(Path::new("."))).map_err(|error| failed(path, &error))
    }
}

impl Drop for Arriving {
    fn drop(&mut self) {
        if !self.kept {
            // A file that stays does no harm.
            let _ = Real.remove(&self.path);
        }
    }
}

/// Creates a new cluster from a backup.
pub(crate) fn restore(restore: &Restore) -> Result<Exit, Failure> {
    let Restore { file, home, ttl, shard, json } = restore;
    let file = if location(file)?.is_some() { resolve(file)? } else { find(file)? };
    input::expect_regular(&file)?;
    reject_rdb(&file)?;
    let loaded = loaded(&home.settings())?;
    let config = &loaded.config;
    let what = raft::Restore { file, lifetimes: (*ttl).into(), motive: raft::Motive::Request };
    let what = (&what, shard.map(ShardId));
    let mut progress = Progress::new("restore");
    let restored = raft::restore(
        Arc::new(Real),
        &config.data_dir,
        loaded.sized_wal(),
        &SystemClock,
        what,
        &mut |done, of| {
            progress.at(done, of);
        },
    );
    drop(progress);
    let exit = tell(restored, &config.data_dir, *json)?;
    if *json { Ok(exit) } else { output::line(raft::OLD_LOGINS) }
}

fn reject_rdb(file: &Path) -> Result<(), Failure> {
    let mut start = [0; 6];
    if Real.open_read(file).and_then(|opened| opened.read_at(0, &mut start)).is_ok()
        && crate::engine::rdb::is_rdb(&start)
    {
        let name = shell_word(file);
        let advice =
            format!("{name} is a file of Redis or Valkey: start a node, and run `kvorum import {name}`");
        return Err(Failure::new(Exit::Damaged, advice));
    }
    Ok(())
}

/// The backup that `file` names. `DIR/latest` is the newest backup in `DIR`, unless a file has that name.
#[expect(clippy::print_stderr, reason = "the choice is a note, not the result")]
fn find(file: &Path) -> Result<PathBuf, Failure> {
    if Real.exists(file).map_err(|error| failed(file, &error))? {
        return Ok(file.to_owned());
    }
    let directory = file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let names = rotation::newest_first(&Real, directory).map_err(|error| failed(file, &error))?;
    if let Some(newest) = names.first().filter(|_| file.ends_with("latest")) {
        eprintln!("restoring the newest backup: {}", newest.escape_debug());
        return Ok(directory.join(newest));
    }
    let listed: Vec<_> = names.iter().take(MAX_LISTED).map(|name| name.escape_debug().to_string()).collect();
    let found = match listed.is_empty() {
        true => format!("no backups in {}", directory.display()),
        false => format!("newest backups in {}: {}", directory.display(), listed.join(", ")),
    };
    Err(Failure::new(Exit::Io, format!("{}: no such file; {found}", file.display())))
}

/// Makes one of the remaining nodes a cluster of its own.
pub(crate) fn recover(recover: &Recover) -> Result<Exit, Failure> {
    let Recover { home, yes, json } = recover;
    let loaded = loaded(&home.settings())?;
    let config = &loaded.config;
    let directory = config.data_dir.display();
    let question = format!(
        "This turns {directory} into a new single-node cluster. Acknowledged writes that only other nodes \
             hold will be lost. Those nodes must be wiped before they rejoin."
    );
    if !*yes && !input::confirmed(&question, "cannot confirm without a terminal: use --yes to recover")? {
        return Ok(Exit::Negative);
    }
    output::show_warnings();
    let mut progress = Progress::new("recover");
    let recovered =
        raft::recover(Arc::new(Real), &config.data_dir, loaded.sized_wal(), &SystemClock, &mut |done, of| {
            progress.at(done, of);
        });
    drop(progress);
    tell(recovered, &config.data_dir, *json)
}

fn tell(
    restored: Result<raft::Created, raft::OpenError>,
    data_dir: &Path,
    json: bool,
) -> Result<Exit, Failure> {
    let (restored, detached) = restored.map_err(|error| Failure::of(of_open(&error), &error))?;
    let directory = data_dir.display().to_string();
    let cluster = format!("{:032x}", restored.cluster);
    if json {
        let mut document = json!({
            "data_dir": directory,
            "cluster": cluster,
            "index": restored.index,
            "keys": restored.keys,
            "revision": restored.revision,
        });
        if let Some(ShardId(shard)) = detached {
            document["detached_shard"] = shard.into();
        }
        return output::line(&document.to_string());
    }
    output::line(&format!(
        "{directory}: a new cluster {cluster}; {} keys, revision {}. Start it: kvorum serve --data-dir {}{}",
        restored.keys,
        restored.revision,
        shell_word(data_dir),
        detached.map(readmission_hint).unwrap_or_default(),
    ))
}

/// A further line that explains how a detached shard gets its hash slots back.
fn readmission_hint(shard: ShardId) -> String {
    let (server, order) = match shard {
        ShardId::FIRST => {
            ("the new node", "If other shards are lost too, add `--force`, and readmit them afterwards.")
        }
        _ => ("a node of shard 0", "If shard 0 is restored too, readmit it first."),
    };
    format!(
        "\nIt is shard {shard}, and serves nothing until it is readmitted. Stop the old nodes of the shard for good, then \
         run `kvorum shard add PEER_ADDRESS` against {server}, with the new node's peer address. {order}"
    )
}
