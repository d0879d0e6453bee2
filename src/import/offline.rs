//! Loads a file into a store outside a node: all of its keys, or none.

use std::path::Path;

use super::aof::commands;
use super::error::Error;
use super::reader::Reader;
use super::server::store::now_ms;
use super::server::write::no_database;
use crate::commands::offline::{Offline, library_name};
use crate::model::{Database, RegistryChange, Timestamp};
use crate::rdb::Item;
use crate::store::Store;

/// Maximum number of keys in an error.
const MAX_LISTED: usize = 20;

/// `registry` has the first settings of the store. The error names the keys that cannot be loaded.
pub(crate) fn into_store(path: &Path, registry: &[RegistryChange]) -> Result<Store, Error> {
    let mut store = Offline::default();
    store.register(registry);
    let now = Timestamp(now_ms());
    let mut warnings = Vec::new();
    let mut failures = Vec::new();
    Reader::open(path, |_, _| Box::new(|_, _| {}))?.read(&mut warnings, &mut |item| {
        let failure = match item {
            Item::Aux(..) => None,
            Item::Library(source) => store
                .add_library(source)
                .err()
                .map(|reason| format!("the library {}: {reason}", library_name(source).escape_ascii())),
            Item::String(head, _) | Item::Piece(head, _) | Item::Last(head, _) | Item::Skipped(head, _) => {
                if head.deadline.is_some_and(|deadline| deadline <= now) {
                    return Ok(());
                }
                add_key(&mut store, head.database, item, now).err().map(|reason| {
                    format!(
                        "the key '{:.200}' of database {}: {reason}",
                        head.key.escape_ascii().to_string(),
                        head.database
                    )
                })
            }
        };
        if failures.len() <= MAX_LISTED && failure.as_ref() != failures.last() {
            failures.extend(failure);
        }
        Ok(())
    })?;
    warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    if let Some(last) = failures.get_mut(MAX_LISTED) {
        *last = "further keys".to_owned();
    }
    match failures.is_empty() {
        true => Ok(store.into_store(now)),
        false => Err(Error::Rejected(format!("cannot load {}", failures.join("; ")))),
    }
}

fn add_key(store: &mut Offline, database: u64, item: Item<'_>, now: Timestamp) -> Result<(), String> {
    let commands = match item {
        Item::Skipped(_, reason) => return Err(reason),
        item => commands(&item),
    };
    let database = Database::new(database).map_err(|_| no_database())?;
    commands.iter().try_for_each(|words| store.run(database, words, now))
}
