//! Converts the results of the service into response messages.

use bytes::Bytes;
use prost::Message;

use super::messages::{self as pb, step_result};
use super::stats;
use crate::model::{Cause, Database, Item, Kind, Policy};
use crate::service::{
    Base, Countdown, Entry, Event, KeyPage, Log, Operations, PageCursor, Stats, Status, StepDone,
    StoreStatus, Sum, Update, Written, remaining,
};

/// The events of one watch response take at most this much, unless there is only one. Clients accept 4 MiB by default.
const MAX_WATCH_BYTES: usize = 3 << 20;

/// The tag and the length before an event, at most.
const EVENT_HEAD_BYTES: usize = 6;

pub(super) fn entry(Entry { value, version, ttl_ms }: Entry) -> pb::GetResponse {
    pb::GetResponse { value, version: version.0, ttl_ms }
}

pub(super) fn written(Written { version, created }: Written) -> pb::PutResponse {
    pb::PutResponse { version: version.0, created }
}

pub(super) fn sum(Sum { value, version }: Sum) -> pb::IncrementResponse {
    pb::IncrementResponse { value, version: version.0 }
}

pub(super) fn countdown(Countdown { ttl_ms, expires_at, version }: Countdown) -> pb::ExpireResponse {
    pb::ExpireResponse { version: version.0, ttl_ms, expires_at: expires_at.map(|at| at.0) }
}

pub(super) fn step(done: StepDone) -> pb::StepResult {
    use step_result::Result;
    let result = match done {
        StepDone::Check => None,
        StepDone::Get(found) => Some(Result::Get(found.map(entry).unwrap_or_default())),
        StepDone::Set(put) => Some(Result::Put(written(put))),
        StepDone::Delete { deleted } => Some(Result::Delete(pb::DeleteResponse { deleted })),
        StepDone::Incr(added) => Some(Result::Increment(sum(added))),
        StepDone::Expire(found) => Some(Result::Expire(found.map(countdown).unwrap_or_default())),
    };
    pb::StepResult { result }
}

pub(super) fn page(KeyPage { items, folders, cursor, now, position }: KeyPage) -> pb::ScanResponse {
    let item = |(item, kind): (Item, Kind)| pb::Item {
        r#type: value_type(kind).into(),
        key: item.key.into_bytes(),
        value: item.value,
        size: item.size,
        version: item.version.0,
        ttl_ms: remaining(item.deadline, now),
    };
    let items = items.into_iter().map(item).collect();
    let (cursor, ordered_cursor) = match cursor {
        Some(PageCursor::Slot(slot)) => (slot, Bytes::new()),
        Some(PageCursor::Name(name)) => (0, name),
        None => (0, Bytes::new()),
    };
    let prefixes = folders.unwrap_or_default();
    pb::ScanResponse { items, cursor, position: position.to_string(), prefixes, ordered_cursor }
}

/// The responses for an update. All but the last end at the position of their last event.
pub(super) fn updates(Update { events: all, position }: Update) -> Vec<pb::WatchResponse> {
    let (mut responses, mut events, mut bytes) = (Vec::new(), Vec::<pb::Event>::new(), 0);
    for next in all.into_iter().map(event) {
        let length = EVENT_HEAD_BYTES + next.encoded_len();
        if let Some(last) = events.last().filter(|_| bytes + length > MAX_WATCH_BYTES) {
            let position = last.position.clone();
            responses.push(pb::WatchResponse { events: std::mem::take(&mut events), position });
            bytes = 0;
        }
        bytes += length;
        events.push(next);
    }
    responses.push(pb::WatchResponse { events, position: position.to_string() });
    responses
}

fn event(event: Event) -> pb::Event {
    let cause = match event.cause {
        Cause::Put => pb::Cause::Put,
        Cause::Delete => pb::Cause::Delete,
        Cause::Expire => pb::Cause::Expire,
        Cause::Evict => pb::Cause::Evict,
        Cause::Clear => pb::Cause::Clear,
    };
    pb::Event {
        key: event.key,
        cause: cause.into(),
        version: event.version.0,
        value: event.value,
        expires_at: event.deadline.map(|at| at.0),
        position: event.position.to_string(),
        more: event.more,
        ttl_only: event.is_ttl_only,
        database: event.database.number().into(),
        r#type: event.kind.map_or(pb::Type::Unspecified, value_type).into(),
    }
}

fn value_type(kind: Kind) -> pb::Type {
    match kind {
        Kind::String => pb::Type::String,
        Kind::List => pb::Type::List,
        Kind::Set => pb::Type::Set,
        Kind::SortedSet => pb::Type::Zset,
        Kind::Hash => pb::Type::Hash,
        Kind::Stream => pb::Type::Stream,
    }
}

pub(super) fn stats(
    Stats { node, log, store, operations, uptime }: Stats,
    policy: Policy,
    databases: Vec<(Database, u64, u64)>,
    oldest: Option<Base>,
) -> stats::StatsResponse {
    let database = |(database, keys, keys_with_ttl)| stats::DatabaseStats {
        database: Database::number(database).into(),
        keys,
        keys_with_ttl,
    };
    stats::StatsResponse {
        node: node.node.0,
        cluster: format!("{:032x}", node.cluster),
        role: node.role.to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        uptime_seconds: uptime.as_secs(),
        store: Some(store_stats(&store, policy)),
        ops: Some(operation_stats(&operations)),
        hits: operations.hits,
        misses: operations.misses,
        evictions: store.evictions,
        expirations: store.expirations,
        wal: Some(wal_stats(log)),
        raft: Some(raft_stats(&node)),
        databases: databases.into_iter().map(database).collect(),
        undo: oldest.map(|base| stats::UndoStats { oldest_index: base.index, oldest_at: base.at.0 }),
    }
}

fn store_stats(store: &StoreStatus, policy: Policy) -> stats::StoreStats {
    let StoreStatus { keys, bytes, max_bytes, max_keys, max_value_bytes, revision, .. } = *store;
    let eviction = policy.name().to_owned();
    stats::StoreStats { keys, bytes, max_bytes, max_keys, eviction, max_value_bytes, revision }
}

fn operation_stats(operations: &Operations) -> stats::OperationStats {
    let Operations { get, set, delete, ttl, incr, expire, scan, clear, batch, .. } = *operations;
    stats::OperationStats {
        total: operations.total(),
        get,
        set,
        delete,
        ttl,
        incr,
        expire,
        scan,
        clear,
        batch,
    }
}

fn wal_stats(Log { bytes, segments, syncs, first_index, last_index, durability }: Log) -> stats::WalStats {
    stats::WalStats { bytes, segments, first_index, last_index, syncs, durability }
}

fn raft_stats(status: &Status) -> stats::RaftStats {
    stats::RaftStats {
        term: status.term,
        leader: status.leader.map(|leader| leader.0),
        last_log_index: status.last_log_index,
        commit_index: status.commit_index,
        applied_index: status.applied_index,
        snapshot_index: status.snapshot_index,
        purged_index: status.purged_index,
        level: status.level.0.into(),
        clock_offset_ms: status.clock_offset_ms,
        voters_clock_offset_ms: status.voters_clock_offset_ms,
        ready: status.ready,
    }
}
