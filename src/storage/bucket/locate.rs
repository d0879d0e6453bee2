//! Finds the file that a URL stands for.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::folder::Folder;
use super::location::{Location, is_file_name};
use super::name::Name;

/// Resolves a prefix to its newest backup, and returns any other path as it is. `None` only for a prefix that shows no
/// sign of a backup, because a new cluster may then start empty.
pub(crate) fn locate(path: &Path) -> io::Result<Option<PathBuf>> {
    let location = Location::of_path(path).map_err(io::Error::other)?;
    let Some(location) = location.filter(|location| !location.is_file()) else {
        return Ok(Some(path.to_owned()));
    };
    let (parent, last) = location.split();
    // A policy that covers only the prefix rejects this request. The listing reports any other failure.
    let is_file =
        || Folder::open(&parent).and_then(|parent| parent.length(last)).is_ok_and(|bytes| bytes > Some(0));
    let folder = match Folder::open(&location) {
        Err(error) if error.kind() == ErrorKind::NotADirectory => return Ok(Some(path.to_owned())),
        folder => folder?,
    };
    let files = folder.files()?;
    if let Some(newest) = files.iter().filter_map(|(name, _)| Name::parse(name)).max() {
        return Ok(Some(location.join(&newest.to_string())));
    }
    if let Some(saved) = folder.owner()?.and_then(|owner| owner.saved) {
        return Err(io::Error::other(format!(
            "{:?} is missing; to start without it, delete owner.json",
            saved.name
        )));
    }
    if let Some((name, _)) = files.iter().find(|(name, _)| is_file_name(name)) {
        return Err(io::Error::other(format!(
            "no backup has its time in its name: add a file, such as {name:?}, to the URL"
        )));
    }
    Ok((!last.is_empty() && is_file()).then(|| path.to_owned()))
}

/// As [`locate`], but an empty prefix is an error.
pub(crate) fn require(path: &Path) -> io::Result<PathBuf> {
    locate(path)?.ok_or_else(|| io::Error::other("there is no backup"))
}
