//! Reads a key of any type in place, and changes it under a version check. The dashboard needs both: a command would
//! copy every element that it returns, and has no version.

use std::iter::once;

use super::command::{call, check, error};
use super::error::Error;
use super::kv::Kv;
use super::request::{Entry, remaining};
use crate::commands::{Failure, Requests, Terms};
use crate::model::{Access, Key, Level, Principal, Query, Role, Version};
use crate::raft::{Collection, Consistency, Value};

/// A key of any type.
pub(crate) enum Content {
    String(Entry),
    Collection(CollectionEntry),
}

/// A collection as it was at one version. It shares its memory with the store.
pub(crate) struct CollectionEntry {
    pub(crate) elements: Collection,
    pub(crate) version: Version,
    pub(crate) ttl_ms: Option<u64>,
}

impl Kv {
    /// Reads a key of any type. [`Error::NotFound`] if there is none.
    pub(crate) async fn content(
        &self,
        principal: &Principal,
        key: &Key,
        consistency: Consistency,
    ) -> Result<Content, Error> {
        let timed = self.begin(&self.counters.get, "get");
        self.require_database(key.database()).await?;
        let mut view = self.view(principal, || once(key.clone()), consistency, self.deadline(&timed)).await?;
        view.is_touching = true;
        let failed = |fault| error(Failure::from(fault).text());
        let version = view.version(key).map_err(failed)?;
        let entry = view.get(key).map_err(failed)?.cloned();
        self.node.note_touches(view.take_touches());
        self.counters.looked_up(entry.is_some());
        let entry = entry.ok_or_else(|| self.absent(&Query::Get(key.clone()), view.now()))?;
        let ttl_ms = remaining(entry.deadline, view.now());
        Ok(match entry.value {
            Value::String(value) => Content::String(Entry { value, version, ttl_ms }),
            Value::Collection(elements) => Content::Collection(CollectionEntry { elements, version, ttl_ms }),
        })
    }

    /// Runs commands in the database of `key` as one transaction. Returns `false`, and runs nothing, if there is a
    /// `version` and the key has another one.
    ///
    /// # Errors
    /// The first error reply. As in MULTI, the other commands have run.
    pub(crate) async fn change(
        &self,
        principal: &Principal,
        key: &Key,
        version: Option<Version>,
        commands: &[Vec<&[u8]>],
    ) -> Result<bool, Error> {
        let ends = commands.iter().scan(0, |end, words| {
            *end += words.len() as u32;
            Some(*end)
        });
        let requests = Requests { ends: ends.collect(), ..Requests::of(&commands.concat()) };
        let calls = requests.iter().map(|request| call(request.in_database(key.database())));
        let calls = calls.collect::<Result<Vec<_>, _>>()?;
        self.require_types("a collection").await?;
        let watched = version.map(|version| (key.clone(), version)).into_iter().collect();
        let terms = Terms { principal: *principal, is_atomic: true, watched, ..Terms::default() };
        let operation = calls.first().map_or("", |call| call.spec.name);
        let replies = self.execute(operation, &calls, terms, Consistency::Linearizable).await?;
        match check(&replies) {
            Err(failed) if failed == error(Failure::TOO_LONG.text()) => {
                Err(Error::ValueTooLarge { limit_bytes: self.max_value_bytes() })
            }
            checked => checked.map(|()| !replies.saw_change),
        }
    }

    /// Whether this node knows that the cluster has collections and databases.
    pub(crate) fn has_types(&self) -> bool {
        self.node.level() >= Level::TYPES
    }

    /// Whether `principal` may write a key, or for `None` has a role that writes. This only selects the controls of
    /// a page: the store checks each write.
    pub(crate) fn may_write(&self, principal: &Principal, key: Option<&[u8]>) -> bool {
        self.node.known_accounts(|accounts, now| {
            let rights = accounts.rights(principal, now);
            key.map_or_else(|| rights.as_role(Role::Editor), |key| rights.on_key(Access::Write, key)).is_ok()
        })
    }
}
