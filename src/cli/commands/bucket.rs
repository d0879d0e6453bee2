//! `backup` with a URL, and `backup --list`.

use bytes::Bytes;
use rustix::fs::Mode;
use rustix::process::umask;
use serde_json::json;

use super::download::Request;
use super::files::{about_snapshot, failed, location, of_snapshot};
use crate::cli::arguments::backup::Backup;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::figures::{Unit, shown};
use crate::cli::terminal::output::{self, Table};
use crate::platform::clock::{Clock, SystemClock};
use crate::storage::bucket::{Folder, Location, Name, Retention, Upload};
use crate::storage::snapshot;

pub(crate) fn backup(backup: &Backup) -> Result<Exit, Failure> {
    match location(&backup.file)? {
        Some(location) if backup.list => list(&location, backup),
        Some(location) => upload(&location, backup),
        None if backup.list => {
            Err(Failure::new(Exit::Usage, "--list needs s3://BUCKET/PREFIX or file:///PATH"))
        }
        None => super::backup::backup(backup),
    }
}

fn list(location: &Location, backup: &Backup) -> Result<Exit, Failure> {
    let files = Folder::open(location)
        .and_then(|folder| folder.files())
        .map_err(|error| failed(&backup.file, &error))?;
    let mut backups: Vec<_> =
        files.iter().filter_map(|(name, bytes)| Some((Name::parse(name)?, *bytes))).collect();
    backups.sort_unstable_by(|one, other| other.cmp(one));
    let url = |name: &Name| location.join(&name.to_string()).display().to_string();
    if backup.server.json {
        let backups = backups
            .iter()
            .map(|(name, bytes)| json!({ "file": url(name), "at": name.time().0, "bytes": bytes }));
        return output::line(&json!({ "backups": backups.collect::<Vec<_>>() }).to_string());
    }
    if backups.is_empty() {
        output::notice(&format!("{location} has no backups"));
        return Ok(Exit::Done);
    }
    let size = |bytes: u64| {
        if output::is_terminal() { shown(&json!(bytes), Unit::Bytes) } else { bytes.to_string() }
    };
    let row = |(name, bytes): &(Name, u64)| [url(name), output::date(name.time().0), size(*bytes)];
    Table::new(["FILE", "TIME", "SIZE"]).rows(&backups.iter().map(row).collect::<Vec<_>>())
}

fn upload(location: &Location, backup: &Backup) -> Result<Exit, Failure> {
    check_options(location, backup).map_err(|reason| Failure::new(Exit::Usage, reason))?;
    // A backup has the hashes of passwords, and the library creates files with the default mode.
    umask(Mode::RWXG | Mode::RWXO);
    let io = |error| failed(&backup.file, &error);
    let (parent, last) = location.split();
    let folder = Folder::open(if location.is_file() { &parent } else { location }).map_err(io)?;
    let names = folder.backups().map_err(io)?;
    let dated = Name::new(SystemClock.wall(), None, names.first());
    let name = if location.is_file() { last.to_owned() } else { dated.to_string() };
    if !backup.force && folder.length(&name).map_err(io)?.is_some() {
        return Err(Failure::new(
            Exit::Refused,
            format!("{location} already exists; use --force to overwrite it"),
        ));
    }
    // A restore takes the newest regular backup.
    let owner = if Name::parse(&name).is_some() { folder.owner().map_err(io)? } else { None };
    let request = Request::new(&backup.server, backup.local);
    let mut download = request.send()?;
    if let Some(owner) = owner.filter(|owner| download.cluster().as_ref() != Some(&owner.cluster)) {
        return Err(Failure::new(
            Exit::Refused,
            format!("{location} belongs to cluster {}: use another prefix", owner.cluster),
        ));
    }
    let mut upload = Upload::begin(&folder, &name, download.length()).map_err(io)?;
    download.copy(&mut |piece| upload.write(Bytes::copy_from_slice(piece)).map_err(io))?;
    upload.finish().map_err(io)?;
    let summary =
        snapshot::verify_upload(&folder, &name).map_err(|error| Failure::of(of_snapshot(&error), &error))?;
    if let Some(keep) = backup.keep {
        folder.delete(&Retention { recent: keep.into(), days: 0 }.obsolete(&names, dated)).map_err(io)?;
    }
    about_snapshot(&folder.location.join(&name), &summary, "saved and verified", backup.server.json)
}

fn check_options(location: &Location, backup: &Backup) -> Result<(), &'static str> {
    if backup.at.is_some() || backup.before_index.is_some() {
        Err("--at and --before-index need a local file to write to")
    } else if location.is_file() && backup.keep.is_some() {
        Err("--keep needs the URL of a prefix")
    } else if !location.is_file() && backup.local {
        Err("--local may lack writes, so it must not become the newest backup: end the URL with NAME.backup")
    } else {
        Ok(())
    }
}
