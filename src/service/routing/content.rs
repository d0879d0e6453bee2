//! Reads of another shard that no query expresses: a whole value, the last ids of streams, and why a key is gone.

use tokio::time::Instant;

use super::keys::keys_of;
use crate::model::codec::{decode_import, encode_import};
use crate::model::limits::MAX_READ_BYTES;
use crate::model::{HashSlot, Import, Imported, Key, Principal, Query, Reason, StreamId, Timestamp, Version};
use crate::raft::message::{GoneReply, KeyMessage, RecordsReply, ShardCall, Work};
use crate::raft::{Assembler, Collection, Consistency, Gone, Value, parts};
use crate::service::content::Versioned;
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::read_limit;
use crate::service::request::Removal;
use crate::service::shards::{MALFORMED, consistency_code, consistency_of, reply_of};

const REASONS: [Reason; 4] = [Reason::Deleted, Reason::Expired, Reason::Evicted, Reason::Cleared];

impl Kv {
    pub(in crate::service) async fn content_routed(
        &self,
        principal: &Principal,
        key: &Key,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Option<Versioned>, Error> {
        let mut route = self.route(deadline)?;
        loop {
            let shard = route.shard(Some(HashSlot::of(key.as_bytes())))?;
            let held = if self.shards.is_own(shard) {
                self.content_here(principal, key, consistency, deadline).await
            } else {
                let mut work = Work::encode_read(*principal, &Query::Get(key.clone()));
                work.consistency = consistency_code(consistency);
                let reply = self.shards.call(shard, ShardCall::Content(work), deadline).await;
                reply.and_then(|reply| assemble(reply_of!(reply, Records)?))
            };
            match held {
                Err(Error::Misrouted) => route.retry().await?,
                other => return other,
            }
        }
    }

    pub(super) async fn answer_content(&self, work: &Work, deadline: Instant) -> Result<RecordsReply, Error> {
        let Some((principal, Query::Get(key))) = work.decode_read() else { return Err(MALFORMED) };
        let held = self.content_here(&principal, &key, consistency_of(work.consistency), deadline).await?;
        let Some(Versioned { value, version, ttl_ms }) = held else { return Ok(RecordsReply::default()) };
        if matches!(&value, Value::Collection(collection) if collection.cost() > MAX_READ_BYTES) {
            return Err(read_limit::exceeded());
        }
        Ok(RecordsReply {
            records: imports(&key, &value, version, ttl_ms).map(|import| encode_import(&import)).collect(),
        })
    }

    pub(in crate::service) async fn last_ids_routed(
        &self,
        principal: &Principal,
        keys: &[Key],
    ) -> Result<Vec<StreamId>, Error> {
        let deadline = self.patience();
        let mut route = self.route(deadline)?;
        let work =
            Work::encode_read(*principal, &Query::Many(keys.iter().cloned().map(Query::Get).collect()));
        loop {
            let shard = route.shard_of(keys.iter().map(Key::as_bytes))?;
            match self.call_shard(shard, ShardCall::LastIds(work.clone()), deadline).await {
                Err(Error::Misrouted) => route.retry().await?,
                reply => {
                    let ids = reply_of!(reply?, Records)?.records;
                    return ids.iter().map(|id| StreamId::parse(id, 0).ok_or(Error::Internal)).collect();
                }
            }
        }
    }

    pub(super) async fn answer_last_ids(&self, work: &Work) -> Result<RecordsReply, Error> {
        let (principal, query) = work.decode_read().ok_or(MALFORMED)?;
        let keys: Vec<_> = keys_of([&query]).into_iter().cloned().collect();
        let ids = self.last_ids_here(&principal, &keys).await?;
        Ok(RecordsReply { records: ids.iter().map(|id| id.to_string().into()).collect() })
    }

    /// Why a key is gone, if its shard remembers and answers.
    pub(in crate::service) async fn removal_routed(&self, key: &Key) -> Option<Removal> {
        let map = self.shards.map().ok()?;
        let (owner, call) =
            (map.owner(HashSlot::of(key.as_bytes())), ShardCall::Gone(KeyMessage::encode(key)));
        let reply = reply_of!(self.call_shard(owner, call, self.patience()).await.ok()?, Gone).ok()?;
        let reason = REASONS.into_iter().find(|reason| reason.name() == reply.reason)?;
        Some(Removal {
            gone: Gone { reason, index: reply.index, at: Timestamp(reply.at_ms) },
            ago_ms: reply.ago_ms,
        })
    }

    pub(super) fn answer_gone(&self, key: &Key) -> GoneReply {
        self.removal(key, Timestamp(0)).map_or_else(GoneReply::default, |Removal { gone, ago_ms }| {
            GoneReply { reason: gone.reason.name().to_owned(), index: gone.index, at_ms: gone.at.0, ago_ms }
        })
    }
}

/// A value in parts that each fit into a message.
pub(in crate::service) fn imports<'a>(
    key: &'a Key,
    value: &'a Value,
    version: Version,
    ttl_ms: Option<u64>,
) -> impl Iterator<Item = Import> + Send {
    let (string, collection) = match value {
        Value::String(string) => (Some(Imported::String(string.clone())), None),
        Value::Collection(collection) => (None, Some(collection)),
    };
    let parts = collection.into_iter().flat_map(parts).enumerate().map(|(number, part)| {
        let (kind, _, elements) = Assembler::decode(&part).expect("a part decodes");
        Imported::Part { kind, is_first: number == 0, elements }
    });
    string.into_iter().chain(parts).map(move |content| Import { key: key.clone(), version, ttl_ms, content })
}

fn assemble(reply: RecordsReply) -> Result<Option<Versioned>, Error> {
    let mut held: Option<Versioned> = None;
    for record in &reply.records {
        let Import { version, ttl_ms, content, .. } = decode_import(record).map_err(|_| Error::Internal)?;
        let value = match (content, held.take().map(|held| held.value)) {
            (Imported::Absent, _) => continue,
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
