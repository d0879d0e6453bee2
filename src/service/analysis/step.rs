//! One step of an analysis.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;

use super::report::{Analysis, LargeKey};
use crate::engine::store::KeyScan;
use crate::engine::store::cost as entry_bytes;
use crate::model::Database;
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::raft::Consistency;
use crate::service::context::Requester;
use crate::service::error::Error;
use crate::service::keys::Keys;
use crate::service::request::remaining;

/// A step begins no further page after this time.
const STEP_TIME: Duration = Duration::from_millis(250);

/// Most keys of a step.
pub(crate) const MAX_STEP_KEYS: usize = 1_000_000;

/// Longest prefix that a delimiter ends. It bounds the size of an analysis.
const MAX_PREFIX_BYTES: usize = 512;

pub(crate) const DEFAULT_DELIMITER: &str = ":";

/// Longest delimiter, in characters.
pub(crate) const MAX_DELIMITER_CHARS: usize = 16;

/// Asks for a step of an analysis.
#[derive(Clone)]
pub(crate) struct Analyze {
    pub(crate) database: Database,
    /// Only keys that begin with this.
    pub(crate) prefix: Bytes,
    /// Ends the prefix under which a key is counted.
    pub(crate) delimiter: String,
    /// 0, or the cursor of the step before.
    pub(crate) cursor: u64,
    /// Most keys to read.
    pub(crate) limit: usize,
    pub(crate) consistency: Consistency,
}

impl Analyze {
    /// The prefix under which a key is counted. It ends with the first delimiter after the requested prefix, if that
    /// lies within [`MAX_PREFIX_BYTES`]. Otherwise it is the requested prefix.
    fn prefix_of<'k>(&self, key: &'k [u8]) -> &'k [u8] {
        let (start, delimiter) = (self.prefix.len(), self.delimiter.as_bytes());
        let rest = key.get(start..key.len().min(MAX_PREFIX_BYTES)).unwrap_or_default();
        let found = rest.windows(delimiter.len()).position(|window| window == delimiter);
        key.get(..found.map_or(start, |at| start + at + delimiter.len())).unwrap_or(key)
    }
}

/// Rejects a delimiter that is empty or too long.
pub(in crate::service) fn check_delimiter(delimiter: &str) -> Result<(), Error> {
    if (1..=MAX_DELIMITER_CHARS).contains(&delimiter.chars().count()) {
        return Ok(());
    }
    Err(Error::InvalidArgument(format!("the delimiter must have 1 to {MAX_DELIMITER_CHARS} characters")))
}

impl Keys {
    /// Analyzes the next keys that the caller may read.
    pub(crate) async fn analyze(&self, caller: &Requester, request: &Analyze) -> Result<Analysis, Error> {
        check_delimiter(&request.delimiter)?;
        let Analyze { database, cursor, mut consistency, .. } = *request;
        let mut scan = KeyScan {
            database,
            cursor,
            limit: 0,
            prefix: request.prefix.clone(),
            values: false,
            ..KeyScan::default()
        };
        let (mut analysis, until) = (Analysis::default(), Instant::now() + STEP_TIME);
        let rules = self.node.registry().eviction_rules().clone();
        loop {
            scan.limit = MAX_SCAN_ITEMS.min(request.limit - analysis.total.keys as usize);
            let (page, now) = self.list(caller, &scan, consistency).await?;
            for (item, kind) in &page.items {
                let key = item.key.as_bytes();
                let bytes = entry_bytes(key.len(), item.size as usize);
                let ttl_ms = remaining(item.deadline, now);
                let class = rules.class(database, key, *kind, item.deadline.is_some());
                analysis.add(request.prefix_of(key), &LargeKey { key, kind: *kind, bytes, ttl_ms, class });
            }
            (analysis.cursor, analysis.progress_percent) = (page.cursor, page.progress_percent());
            let has_room = (analysis.total.keys as usize) < request.limit && Instant::now() < until;
            let Some(next) = page.cursor.filter(|_| has_room) else { return Ok(analysis) };
            (scan.cursor, consistency) = (next, self.later_consistency(consistency));
            tokio::task::yield_now().await;
        }
    }
}
