//! Requests of clients on their way to another shard, and their results. Each `decode` gives `None` for an invalid
//! message.

use bytes::Bytes;
use prost::Message;

use crate::engine::commands::Batch;
use crate::engine::store::KeyScan;
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::model::{
    Database, Key, Kind, Level, Listing, LogEntry, Mode, OrderedPage, OrderedScan, Principal, Query,
    ShardPage, Timestamp, Transaction, codec,
};
use crate::raft::Reply;
use crate::raft::message::{AbsenceMessage, BatchMessage, Forwarded, ItemMessage, Parts, ReadAt, frames};

/// A transaction with its reads. A read by itself is a transaction without commands.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Work {
    /// A log entry with the transaction.
    #[prost(bytes = "bytes", tag = "1")]
    entry: Bytes,
    #[prost(message, repeated, tag = "2")]
    reads: Vec<ReadAt>,
    /// 0 linearizable, 1 lease, 2 stale.
    #[prost(uint32, tag = "3")]
    pub(crate) consistency: u32,
    /// Whether the keys count as used in the LRU order.
    #[prost(bool, tag = "4")]
    pub(crate) is_use: bool,
    /// Asks how often the key was read, in place of its value.
    #[prost(bool, tag = "5")]
    pub(crate) wants_uses: bool,
    /// Whether the read is that of a WATCH.
    #[prost(bool, tag = "6")]
    pub(crate) is_watch: bool,
}

/// A key or a prefix.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct KeyMessage {
    #[prost(uint32, tag = "1")]
    pub(crate) database: u32,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) bytes: Bytes,
}

/// A [`Reply`].
#[derive(Clone, PartialEq, Message)]
pub(crate) struct ReplyMessage {
    #[prost(message, repeated, tag = "1")]
    frames: Vec<Forwarded>,
    /// For the read of a WATCH.
    #[prost(message, optional, tag = "2")]
    pub(crate) absence: Option<AbsenceMessage>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct ListRequest {
    /// The scan, as the only read.
    #[prost(message, required, tag = "1")]
    pub(crate) work: Work,
    #[prost(uint32, tag = "2")]
    database: u32,
    /// The digest of the hash slots that the shard must have.
    #[prost(fixed64, tag = "3")]
    pub(crate) digest: u64,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct ListReply {
    #[prost(message, repeated, tag = "1")]
    items: Vec<ItemMessage>,
    /// One for each item.
    #[prost(bytes = "vec", tag = "2")]
    kinds: Vec<u8>,
    #[prost(uint64, optional, tag = "3")]
    cursor: Option<u64>,
    #[prost(uint64, tag = "4")]
    now_ms: u64,
    #[prost(uint32, tag = "5")]
    passed_percent: u32,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct OrderedRequest {
    #[prost(message, required, tag = "1")]
    pub(crate) list: ListRequest,
    #[prost(string, tag = "2")]
    delimiter: String,
    #[prost(bytes = "bytes", tag = "3")]
    from: Bytes,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct OrderedReply {
    #[prost(message, required, tag = "1")]
    list: ListReply,
    #[prost(bytes = "bytes", repeated, tag = "2")]
    folders: Vec<Bytes>,
    #[prost(bytes = "bytes", optional, tag = "3")]
    next: Option<Bytes>,
    #[prost(string, tag = "4")]
    position: String,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct ExecuteRequest {
    #[prost(message, required, tag = "1")]
    pub(crate) work: Work,
    #[prost(message, required, tag = "2")]
    batch: BatchMessage,
    #[prost(bool, tag = "3")]
    pub(crate) may_write: bool,
}

impl Work {
    pub(crate) fn encode(transaction: &Transaction, reads: &[(usize, Query)]) -> Work {
        let entry = LogEntry {
            // The other shard may be at another level.
            level: Level::FLOOR,
            at: Timestamp(0),
            touches: Vec::new(),
            transactions: vec![transaction],
        };
        let read = |(before, query): &(usize, Query)| ReadAt {
            transaction: 0,
            before: *before as u32,
            query: query.into(),
        };
        Work { entry: codec::encode(&entry), reads: reads.iter().map(read).collect(), ..Work::default() }
    }

    pub(crate) fn decode(&self) -> Option<(Transaction, Vec<(usize, Query)>)> {
        let reads = self.reads.iter().map(|read| Some((read.before as usize, read.query.query()?)));
        Some((codec::decode(&self.entry).ok()?.transactions.pop()?, reads.collect::<Option<_>>()?))
    }

    pub(crate) fn encode_read(principal: Principal, query: &Query) -> Work {
        let transaction =
            Transaction { mode: Mode::Each, principal, checks: Vec::new(), commands: Vec::new() };
        let reads = vec![ReadAt { transaction: 0, before: 0, query: query.into() }];
        Work { reads, ..Work::encode(&transaction, &[]) }
    }

    pub(crate) fn decode_read(&self) -> Option<(Principal, Query)> {
        let (transaction, mut reads) = self.decode()?;
        Some((transaction.principal, reads.pop()?.1))
    }
}

impl KeyMessage {
    pub(crate) fn encode(key: &Key) -> KeyMessage {
        KeyMessage { database: key.database().number().into(), bytes: key.clone().into_bytes() }
    }

    pub(crate) fn decode(self) -> Option<Key> {
        Some(Key::new(self.bytes).ok()?.in_database(Database::new(self.database).ok()?))
    }
}

impl ReplyMessage {
    pub(crate) fn encode(reply: Reply) -> ReplyMessage {
        ReplyMessage { frames: frames(0, Ok(reply)), absence: None }
    }

    pub(crate) fn decode(self) -> Option<Reply> {
        let mut parts = Parts::default();
        self.frames.into_iter().find_map(|frame| parts.take(frame))?.ok()
    }
}

impl ListRequest {
    pub(crate) fn encode(principal: Principal, scan: &KeyScan, digest: u64) -> ListRequest {
        let KeyScan { database, cursor, limit, prefix, values, .. } = scan.clone();
        let work = Work::encode_read(principal, &Query::Scan { cursor, limit, prefix, values });
        ListRequest { work, database: database.number().into(), digest }
    }

    pub(crate) fn decode(&self) -> Option<(Principal, KeyScan)> {
        let (principal, query) = self.work.decode_read()?;
        Some((
            principal,
            KeyScan { database: Database::new(self.database).ok()?, ..KeyScan::from_query(&query)? },
        ))
    }
}

impl ListReply {
    pub(crate) fn encode((listing, now): (Listing, Timestamp)) -> ListReply {
        let (items, kinds) =
            listing.items.iter().map(|(item, kind)| (ItemMessage::from(item), *kind as u8)).unzip();
        let passed_percent = listing.passed_percent.into();
        ListReply { items, kinds, cursor: listing.cursor, now_ms: now.0, passed_percent }
    }

    pub(crate) fn decode(self, database: Database) -> Option<(Listing, Timestamp)> {
        let items = self.items.into_iter().zip(self.kinds).map(|(item, kind)| {
            let mut item = item.item()?;
            item.key = item.key.in_database(database);
            Some((item, Kind::from_code(kind)?))
        });
        let (items, passed_percent) = (items.collect::<Option<_>>()?, self.passed_percent.try_into().ok()?);
        Some((Listing { items, cursor: self.cursor, passed_percent }, Timestamp(self.now_ms)))
    }
}

impl OrderedRequest {
    pub(crate) fn encode(principal: Principal, scan: &OrderedScan, digest: u64) -> OrderedRequest {
        let OrderedScan { database, prefix, delimiter, from, limit, values } = scan.clone();
        let list = ListRequest::encode(
            principal,
            &KeyScan { database, cursor: 0, limit, prefix, values, ..KeyScan::default() },
            digest,
        );
        OrderedRequest { list, delimiter, from }
    }

    pub(crate) fn decode(self) -> Option<(Principal, OrderedScan)> {
        let OrderedRequest { list, delimiter, from } = self;
        let (principal, KeyScan { database, limit, prefix, values, .. }) = list.decode()?;
        let limit = limit.clamp(1, MAX_SCAN_ITEMS);
        Some((principal, OrderedScan { database, prefix, delimiter, from, limit, values }))
    }
}

impl OrderedReply {
    pub(crate) fn encode(ShardPage { page, position, now }: ShardPage) -> OrderedReply {
        let OrderedPage { items, folders, next } = page;
        let list = ListReply::encode((Listing { items, ..Listing::default() }, now));
        OrderedReply { list, folders, next, position: position.to_string() }
    }

    pub(crate) fn decode(self, database: Database) -> Option<ShardPage> {
        let OrderedReply { list, folders, next, position } = self;
        let (Listing { items, .. }, now) = list.decode(database)?;
        Some(ShardPage { page: OrderedPage { items, folders, next }, position: position.parse().ok()?, now })
    }
}

impl ExecuteRequest {
    pub(crate) fn encode(batch: &Batch, may_write: bool) -> ExecuteRequest {
        let (transaction, batch) = BatchMessage::encode(batch);
        ExecuteRequest { work: Work::encode(&transaction, &[]), batch, may_write }
    }

    pub(crate) fn decode(self) -> Option<Batch> {
        self.batch.decode(self.work.decode()?.0)
    }
}
