//! Reads a key of any type in place, and changes it under a version check. The dashboard needs both: a command would
//! copy every element that it returns, and has no version.

use std::iter::once;

use super::command::{call, check};
use super::error::Error;
use super::kv::Kv;
use super::request::{Entry, Removal, remaining};
use crate::commands::{Failure, Requests, Terms};
use crate::model::{Access, Key, Level, Principal, Query, Role, Timestamp, Version};
use crate::raft::{Collection, Consistency, Value};
use tokio::time::Instant;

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

/// The value of a key that is present.
pub(super) struct Versioned {
    pub(super) value: Value,
    pub(super) version: Version,
    pub(super) ttl_ms: Option<u64>,
}

impl Kv {
    /// Reads a key of any type. [`Error::NotFound`] if there is none.
    pub(crate) async fn content(
        &self,
        principal: &Principal,
        key: &Key,
        consistency: Consistency,
    ) -> Result<Content, Error> {
        let timed = self.begin(&self.counters.get, "get", principal, Some(key));
        self.require_database(key.database()).await?;
        let deadline = self.deadline(&timed);
        let held = match self.node.is_sharded() {
            true => Box::pin(self.content_routed(principal, key, consistency, deadline)).await?,
            false => self.content_here(principal, key, consistency, deadline).await?,
        };
        self.counters.looked_up(held.is_some());
        let Some(Versioned { value, version, ttl_ms }) = held else {
            return Err(self.absent(&Query::Get(key.clone()), Timestamp(0)).await);
        };
        Ok(match value {
            Value::String(value) => Content::String(Entry { value, version, ttl_ms }),
            Value::Collection(elements) => Content::Collection(CollectionEntry { elements, version, ttl_ms }),
        })
    }

    /// Reads a key of this shard.
    pub(super) async fn content_here(
        &self,
        principal: &Principal,
        key: &Key,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Option<Versioned>, Error> {
        let mut view = self.view(principal, || once(key.clone()), consistency, deadline).await?;
        view.is_touching = true;
        let version = view.version(key)?;
        let entry = view.get(key)?.cloned();
        self.node.note_touches(view.take_touches());
        Ok(entry.map(|entry| Versioned {
            value: entry.value,
            version,
            ttl_ms: remaining(entry.deadline, view.now()),
        }))
    }

    /// The error for the key of a query that has found nothing at `now`.
    pub(super) async fn absent(&self, query: &Query, now: Timestamp) -> Error {
        match query {
            Query::Get(key) | Query::Describe(key) if self.node.is_sharded() => {
                Error::NotFound(Box::pin(self.removal_routed(key)).await)
            }
            Query::Get(key) | Query::Describe(key) => Error::NotFound(self.removal(key, now)),
            Query::Scan { .. } | Query::Many(_) => Error::unexpected("a question that finds nothing"),
        }
    }

    /// Why a key of this shard is gone, if this node remembers.
    pub(super) fn removal(&self, key: &Key, now: Timestamp) -> Option<Removal> {
        // The time in the store stands still while nobody writes.
        let now = now.max(self.node.now());
        self.node.gone(key).map(|gone| Removal { ago_ms: now.millis_since(gone.at), gone })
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
            Err(Error::InvalidArgument(_)) if replies.failure() == Some(Failure::TOO_LONG) => {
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
