//! Reads a key of any type in place, and changes it under a version check. The dashboard needs both: a command would
//! copy every element that it returns, and has no version.

use std::future::ready;
use std::iter::once;

use super::strings::Keys;
use crate::engine::commands::{Requests, Terms};
use crate::engine::store::{Collection, Value};
use crate::model::code::Code;
use crate::model::codec::{decode_import, encode_import};
use crate::model::limits::MAX_READ_BYTES;
use crate::model::{
    Access, Class, Database, HashSlot, Import, Imported, Key, Principal, Query, Reason, Rules, Timestamp,
    Version,
};
use crate::raft::{Consistency, Gone};
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::execute::{call, check, read_limit};
use crate::service::message::{GoneReply, KeyMessage, RecordsReply, ShardCall, Work};
use crate::service::request::{Entry, Removal, remaining};
use crate::service::shards::{MALFORMED, consistency_code, consistency_of, imports, reply_of};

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
struct Versioned {
    value: Value,
    version: Version,
    ttl_ms: Option<u64>,
}

impl Keys {
    /// Reads a key of any type. [`Error::NotFound`] if there is none.
    pub(crate) async fn content(
        &self,
        caller: &Requester,
        key: &Key,
        consistency: Consistency,
    ) -> Result<Content, Error> {
        let timed = self.begin(&self.counters.get, "get", caller, Some(key));
        let context = &timed.context;
        let call = || {
            let mut work = Work::encode_read(caller.principal, &Query::Get(key.clone()));
            work.consistency = consistency_code(consistency);
            ShardCall::Content(work)
        };
        let here = || self.content_here(context, key, consistency);
        let held = self
            .router
            .on_owner(context, || vec![key], here, call, |reply| assemble(reply_of!(reply, Records)?))
            .await?;
        self.counters.looked_up(held.is_some());
        let Some(Versioned { value, version, ttl_ms }) = held else {
            return Err(self.absent(context, &Query::Get(key.clone()), Timestamp(0)).await);
        };
        Ok(match value {
            Value::String(value) => Content::String(Entry { value, version, ttl_ms }),
            Value::Collection(elements) => Content::Collection(CollectionEntry { elements, version, ttl_ms }),
        })
    }

    pub(crate) async fn answer_content(
        &self,
        context: &Context<'_>,
        work: &Work,
    ) -> Result<RecordsReply, Error> {
        let Some((principal, Query::Get(key))) = work.decode_read() else { return Err(MALFORMED) };
        let held =
            self.content_here(&context.acting_as(&principal), &key, consistency_of(work.consistency)).await?;
        let Some(Versioned { value, version, ttl_ms }) = held else { return Ok(RecordsReply::default()) };
        if matches!(&value, Value::Collection(collection) if collection.cost() > MAX_READ_BYTES) {
            return Err(read_limit::exceeded());
        }
        Ok(RecordsReply {
            records: imports(&key, &value, version, ttl_ms).map(|import| encode_import(&import)).collect(),
        })
    }

    async fn content_here(
        &self,
        context: &Context<'_>,
        key: &Key,
        consistency: Consistency,
    ) -> Result<Option<Versioned>, Error> {
        let mut view = self.executor.view(context, || once(key.clone()), consistency).await?;
        view.is_touching = true;
        let version = view.version(key)?;
        let entry = view.get(key)?.cloned();
        self.node.reads().note_touches(view.take_touches());
        Ok(entry.map(|entry| Versioned {
            value: entry
                .collection()
                .and_then(|all| all.without_expired(view.now()))
                .map_or(entry.value, Value::Collection),
            version,
            ttl_ms: remaining(entry.deadline, view.now()),
        }))
    }

    /// The error for the key of a query that has found nothing at `now`. It says why, if the key's shard remembers.
    /// Only admins learn who has removed the key.
    pub(crate) async fn absent(&self, context: &Context<'_>, query: &Query, now: Timestamp) -> Error {
        let (Query::Get(key) | Query::Describe(key)) = query else {
            return Error::unexpected("a question that finds nothing");
        };
        let decode = |reply| {
            let GoneReply { reason, index, at_ms, ago_ms, class, by } = reply_of!(reply, Gone)?;
            let (at, class, by) = (Timestamp(at_ms), Class::named(&class), by.map(Into::into));
            Ok(Reason::named(&reason)
                .map(|reason| Removal { gone: Gone { reason, index, at, class, by }, ago_ms }))
        };
        let (here, call) =
            (|| ready(Ok(self.removal(key, now))), || ShardCall::Gone(KeyMessage::encode(key)));
        let mut removal =
            self.router.on_owner(context, || vec![key], here, call, decode).await.ok().flatten();
        if let Some(Removal { gone, .. }) = &mut removal {
            gone.by.take_if(|_| self.access.trusts(context.principal).is_err());
        }
        Error::NotFound(removal.map(Box::new))
    }

    pub(crate) fn answer_gone(&self, key: &Key) -> GoneReply {
        self.removal(key, Timestamp(0)).map_or_else(GoneReply::default, |Removal { gone, ago_ms }| {
            GoneReply {
                reason: gone.reason.name().to_owned(),
                index: gone.index,
                at_ms: gone.at.0,
                ago_ms,
                class: gone.class.map_or("", Class::name).to_owned(),
                by: gone.by.as_deref().map(str::to_owned),
            }
        })
    }

    /// The number of keys in a hash slot, from the tallies. `None` if those of this node cannot tell.
    pub(crate) async fn count_in_slot(
        &self,
        principal: &Principal,
        database: Database,
        slot: HashSlot,
    ) -> Result<Option<u32>, Error> {
        self.access.settle(principal, Consistency::Linearizable).await?;
        let sees_all = self
            .node
            .known_accounts(|accounts, now| accounts.rights(principal, now).on_all_keys(Access::Read));
        let count = self.node.inspect(|store| {
            let is_served = store.shard().is_none_or(|shard| {
                shard.owns_slot(slot)
                    && !shard.pins(slot)
                    && !shard.is_detached
                    && !shard.all_rules().any(Rules::keeps_any_together)
            });
            (is_served && sees_all.is_ok()).then(|| store.count_in_slot(database, slot))
        });
        Ok(count.flatten())
    }

    /// Why a key of this shard is gone, if this node remembers.
    fn removal(&self, key: &Key, now: Timestamp) -> Option<Removal> {
        // The time in the store stands still while nobody writes.
        let offset = self.node.clock_offset();
        let now = now.max(offset.to_wall(self.node.now()));
        let gone = self.node.gone(key).map(|gone| Gone { at: offset.to_wall(gone.at), ..gone })?;
        Some(Removal { ago_ms: now.millis_since(gone.at), gone })
    }

    /// Runs commands in the database of `key` as one transaction. Returns `false`, and runs nothing, if there is a
    /// `version` and the key has another one.
    ///
    /// # Errors
    /// The first error reply. As in MULTI, the other commands have run.
    pub(crate) async fn change(
        &self,
        caller: &Requester,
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
        let watched = version.map(|version| (key.clone(), version)).into_iter().collect();
        let terms = Terms { principal: caller.principal, is_atomic: true, watched, ..Terms::default() };
        let operation = calls.first().map_or("", |call| call.spec.name);
        let replies = self
            .execute(caller, operation, &calls, &terms, Consistency::Linearizable, Instant::now())
            .await?
            .into_replies();
        match check(&replies) {
            Err(Error::InvalidArgument(_))
                if replies.failure().is_some_and(|failure| failure.code == Code::ValueTooLarge) =>
            {
                Err(Error::ValueTooLarge { limit_bytes: self.node.max_value_bytes() })
            }
            checked => checked.map(|()| !replies.saw_change),
        }
    }
}

fn assemble(reply: RecordsReply) -> Result<Option<Versioned>, Error> {
    let mut held: Option<Versioned> = None;
    for record in &reply.records {
        let Import { version, ttl_ms, content, .. } = decode_import(record).map_err(|_| Error::Internal)?;
        let value = match (content, held.take().map(|held| held.value)) {
            (Imported::Absent | Imported::Tail(_) | Imported::Unpack, _) | (Imported::FieldTtls(_), None) => {
                continue;
            }
            (Imported::FieldTtls(_), Some(hash)) => hash,
            (Imported::String(string), _) => Value::String(string),
            (Imported::Part { kind, elements, .. }, before) => {
                let mut collection =
                    if let Some(Value::Collection(before)) = before { before } else { Collection::new(kind) };
                collection.append(elements);
                Value::Collection(collection)
            }
        };
        held = Some(Versioned { value, version, ttl_ms });
    }
    Ok(held)
}
