//! Loads a file into a store outside a node.

use std::path::Path;

use super::aof::{Replay, commands};
use super::error::Error;
use super::reader::Reader;
use super::server::store::now_ms;
use super::server::write::no_database;
use crate::engine::commands::offline::{Offline, library_name};
use crate::engine::rdb::{Head, Item, Origin};
use crate::engine::store::{Entry, Store, Value};
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{ClockOffset, Database, Key, RegistryChange, Timestamp};
use crate::platform::disk::Disk;

const SKIP_ADVICE: &str = "KVORUM_SKIP_UNSUPPORTED_KEYS=yes loads the rest";

/// Maximum number of keys in an error.
const MAX_LISTED: usize = 20;

/// The treatment of keys and libraries that Kvorum cannot hold.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unsupported {
    Fail,
    Skip,
}

/// The first keys that cannot be loaded, and the number of all.
#[derive(Default)]
struct Failures {
    listed: Vec<String>,
    count: usize,
    /// The database and the name of the last one.
    last: Option<(u64, Vec<u8>)>,
}

/// Adds the contents of a file to `store`. The error, or else a warning, names the keys that cannot be loaded.
pub(crate) fn into_store(
    disk: &dyn Disk,
    path: &Path,
    mut store: Offline,
    offset: ClockOffset,
    unsupported: Unsupported,
) -> Result<Store, Error> {
    let now = offset.to_cluster(Timestamp(now_ms()));
    let mut warnings = Vec::new();
    let mut failures = Failures::default();
    let mut origin = Origin::default();
    let replay =
        Reader::open(disk, path, |_, _| Box::new(|_, _| {}))?.read_or_replay(&mut warnings, &mut |item| {
            item.in_cluster_time(offset, |item| match item {
                Item::Aux(..) => origin.note(&item),
                Item::Library(source) => {
                    if let Err(reason) = store.add_library(source) {
                        failures
                            .add(format!("the library {}: {reason}", library_name(source).escape_ascii()));
                    }
                }
                Item::String(head, _)
                | Item::Piece(head, _)
                | Item::Last(head, _)
                | Item::Skipped(head, _) => {
                    if head.deadline.is_none_or(|deadline| deadline > now)
                        && !failures.is_last(head)
                        && let Err(reason) = add_key(&mut store, head.database, item, now)
                    {
                        failures.add_key(head, &reason);
                        remove_key(&mut store, head, now);
                    }
                }
            });
            Ok(())
        })?;
    for (key, entry) in replay.into_iter().flat_map(Replay::into_entries) {
        let entry = entry.shifted(offset.reversed());
        match Offline::check_size(&entry) {
            _ if entry.deadline.is_some_and(|deadline| deadline <= now) => {}
            Ok(()) => store.insert(&key, entry),
            Err(reason) => {
                let head = Head {
                    database: key.database().number().into(),
                    key: key.as_bytes().to_vec(),
                    deadline: None,
                };
                failures.add_key(&head, &reason);
            }
        }
    }
    if store.is_new() {
        store.register(origin.announces_cluster.map(RegistryChange::announce_cluster).as_slice());
    }
    warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    match unsupported {
        _ if failures.count == 0 => {}
        Unsupported::Fail => {
            return Err(Error::Rejected(format!("cannot load {}. {SKIP_ADVICE}", failures.list())));
        }
        Unsupported::Skip => tracing::warn!(count = failures.count, "skipped {}", failures.list()),
    }
    Ok(store.into_store(now))
}

impl Failures {
    fn add(&mut self, failure: String) {
        self.count += 1;
        if self.count <= MAX_LISTED {
            self.listed.push(failure);
        }
    }

    fn add_key(&mut self, Head { database, key, .. }: &Head, reason: &str) {
        self.add(format!(
            "the key '{:.200}' of database {database}: {reason}",
            key.escape_ascii().to_string()
        ));
        self.last = Some((*database, key.clone()));
    }

    fn is_last(&self, head: &Head) -> bool {
        self.last.as_ref().is_some_and(|(database, key)| *database == head.database && *key == head.key)
    }

    fn list(&self) -> String {
        match self.count - self.listed.len() {
            0 => self.listed.join("; "),
            further => format!("{}; {further} further keys", self.listed.join("; ")),
        }
    }
}

/// Removes the pieces that a key had before one failed.
fn remove_key(store: &mut Offline, head: &Head, now: Timestamp) {
    if let Ok(database) = Database::new(head.database) {
        _ = store.run(database, &[b"DEL".to_vec(), head.key.clone()], now);
    }
}

fn add_key(store: &mut Offline, database: u64, item: Item<'_>, now: Timestamp) -> Result<(), String> {
    let database = Database::new(database).map_err(|_| no_database());
    match item {
        Item::Skipped(_, reason) => Err(reason),
        // A command takes several times as long. It still gives the error for a bad name, and checks the elements of a collection.
        Item::String(head, string) if let Ok(key) = Key::new(head.key.clone()) => {
            let deadline = head.deadline.map(|deadline| deadline.min(Timestamp(MAX_DEADLINE_MS)));
            let entry = Entry { value: Value::String(string.to_vec().into()), deadline };
            Offline::check_size(&entry)?;
            store.insert(&key.in_database(database?), entry);
            Ok(())
        }
        item => {
            let database = database?;
            commands(&item).iter().try_for_each(|words| store.run(database, words, now))
        }
    }
}
