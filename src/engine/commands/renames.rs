//! The names that `rename-command` has given to commands, or has taken away.
//!
//! Each place that takes a command from a user calls [`check`] and [`restore`]. All other code, the log and the peers know only
//! the original names.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use super::control::absent::is_absent;
use super::protocol::{Failure, Request, Requests};
use super::table::{named, unknown};

/// They hold for the whole process, as the table of commands does.
static INSTALLED: OnceLock<Renames> = OnceLock::new();

/// The original command of each changed name, in lower case. `None` if the name is gone.
#[derive(Clone, Default)]
pub(crate) struct Renames(BTreeMap<String, Option<String>>);

impl Renames {
    /// An empty `to` removes the command. No error shows a name, which may be a secret.
    pub(crate) fn rename(&mut self, from: &str, to: &str) -> Result<(), &'static str> {
        let from = from.to_ascii_lowercase();
        let to = to.to_ascii_lowercase();
        let original = self.command(&from).ok_or("no such command")?;
        self.0.insert(from, None);
        if self.command(&to).is_some_and(|taken| named(taken.as_bytes()).is_some()) {
            return Err("another command has the new name");
        }
        if !to.is_empty() {
            self.0.insert(to, Some(original));
        }
        Ok(())
    }

    /// Call this once, before the first command.
    pub(crate) fn install(self) {
        if !self.0.is_empty() {
            _ = INSTALLED.set(self);
        }
    }

    fn command(&self, name: &str) -> Option<String> {
        let exists = named(name.as_bytes()).is_some() || is_absent(name) && !name.contains(['|', '@']);
        self.0.get(name).cloned().unwrap_or_else(|| exists.then(|| name.to_owned()))
    }
}

pub(crate) fn exist() -> bool {
    INSTALLED.get().is_some()
}

fn change(name: &[u8]) -> Option<Option<&'static str>> {
    let mut changes = INSTALLED.get()?.0.iter();
    changes
        .find(|(changed, _)| changed.as_bytes().eq_ignore_ascii_case(name))
        .map(|(_, original)| original.as_deref())
}

/// The command that has got this name.
pub(crate) fn original(name: &[u8]) -> Option<&'static str> {
    change(name).flatten()
}

/// Whether a command, or the container of a subcommand, has lost its original name.
pub(crate) fn is_renamed(name: &str) -> bool {
    let command = name.split('|').next().unwrap_or(name);
    change(command.as_bytes()).is_some_and(|original| original != Some(command))
}

/// Rejects a name that is gone.
pub(crate) fn check(request: &Request<'_>) -> Result<(), Failure> {
    match change(request.word(0)) {
        Some(None) => Err(unknown(request)),
        _ => Ok(()),
    }
}

/// The requests with the original names of their commands. `None` if they have them already.
pub(crate) fn restore(requests: &Requests) -> Option<Requests> {
    requests.iter().find_map(|request| original(request.word(0)))?;
    let mut bytes = requests.bytes.to_vec();
    let mut spans = Vec::with_capacity(requests.spans.len());
    for request in requests.iter() {
        let first = spans.len();
        spans.extend_from_slice(request.spans);
        if let Some(name) = original(request.word(0)) {
            spans[first] = (bytes.len() as u32, (bytes.len() + name.len()) as u32);
            bytes.extend_from_slice(name.as_bytes());
        }
    }
    Some(Requests { bytes: bytes.into(), spans, ends: requests.ends.clone() })
}

/// [`check`] and [`restore`] in one step.
pub(crate) fn resolve(requests: Requests) -> Result<Requests, Failure> {
    if !exist() {
        return Ok(requests);
    }
    requests.iter().try_for_each(|request| check(&request))?;
    Ok(restore(&requests).unwrap_or(requests))
}

/// As [`resolve`], for the first word alone.
pub(crate) fn resolve_name(name: &[u8]) -> Result<&[u8], Failure> {
    Requests::of(&[name]).iter().try_for_each(|request| check(&request))?;
    Ok(original(name).map_or(name, str::as_bytes))
}
