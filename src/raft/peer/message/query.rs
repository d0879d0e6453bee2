//! A read within a forwarded transaction.

use bytes::Bytes;

use crate::model::{Database, Key, Query};

/// A [`Query`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct QueryMessage {
    /// 1 get, 2 describe, 3 scan, 4 many.
    #[prost(uint32, tag = "1")]
    kind: u32,
    /// The key, or the prefix.
    #[prost(bytes = "bytes", tag = "2")]
    key: Bytes,
    #[prost(uint64, tag = "3")]
    cursor: u64,
    #[prost(uint64, tag = "4")]
    limit: u64,
    #[prost(bool, tag = "5")]
    values: bool,
    #[prost(message, repeated, tag = "6")]
    many: Vec<QueryMessage>,
    /// The database of the key.
    #[prost(uint32, tag = "7")]
    database: u32,
}

// The kinds of queries, and of their answers.
pub(super) const GET: u32 = 1;
pub(super) const DESCRIBE: u32 = 2;
pub(super) const SCAN: u32 = 3;
pub(super) const MANY: u32 = 4;

impl From<&Query> for QueryMessage {
    fn from(query: &Query) -> QueryMessage {
        let blank = QueryMessage::default();
        let of_key = |kind, key: &Key| {
            let database = key.database().number().into();
            QueryMessage { kind, key: key.clone().into_bytes(), database, ..QueryMessage::default() }
        };
        match query {
            Query::Get(key) => of_key(GET, key),
            Query::Describe(key) => of_key(DESCRIBE, key),
            Query::Scan { cursor, limit, prefix, values } => QueryMessage {
                kind: SCAN,
                key: prefix.clone(),
                cursor: *cursor,
                limit: *limit as u64,
                values: *values,
                ..blank
            },
            Query::Many(queries) => {
                QueryMessage { kind: MANY, many: queries.iter().map(Into::into).collect(), ..blank }
            }
        }
    }
}

impl QueryMessage {
    /// The query, if it is one.
    pub(crate) fn query(&self) -> Option<Query> {
        let key = || Some(Key::new(self.key.clone()).ok()?.in_database(Database::new(self.database).ok()?));
        Some(match self.kind {
            GET => Query::Get(key()?),
            DESCRIBE => Query::Describe(key()?),
            SCAN => Query::Scan {
                cursor: self.cursor,
                limit: usize::try_from(self.limit).ok()?,
                prefix: self.key.clone(),
                values: self.values,
            },
            MANY => Query::Many(self.many.iter().map(QueryMessage::query).collect::<Option<_>>()?),
            _ => return None,
        })
    }
}
