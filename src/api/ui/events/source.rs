//! The source of a live view's events: a watch, or a subscription.

use std::future::poll_fn;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::row::Item;
use crate::api::ui::fields::{Fields, link};
use crate::engine::commands::check_channel;
use crate::model::limits::MAX_LONG_KEY_BYTES;
use crate::model::{Bookmark, Database, Principal, Scope};
use crate::service::{Error, Gate, Listener, Mailbox, Watch, WatchKeys, Watcher};

/// Bytes of messages that are taken from the mailbox at a time.
const TAKEN_BYTES: usize = 128 << 10;

/// The events that a view shows.
#[derive(Clone)]
pub(super) enum Filter {
    Keys { database: Database, prefix: Vec<u8> },
    Channels { pattern: Vec<u8> },
}

impl Filter {
    /// The filter of an address. An empty pattern matches all channels.
    pub(super) fn of(query: &Fields) -> Result<Filter, Error> {
        let Some(pattern) = query.bytes("pattern") else {
            let prefix = query.bytes("prefix").unwrap_or_default();
            if prefix.len() > MAX_LONG_KEY_BYTES {
                return Err(Error::KeyTooLarge(prefix.len()));
            }
            return Ok(Filter::Keys { database: query.database()?, prefix: prefix.to_vec() });
        };
        check_channel(Scope::Pattern, pattern)?;
        Ok(Filter::Channels { pattern: if pattern.is_empty() { b"*".to_vec() } else { pattern.to_vec() } })
    }

    /// The number of columns of its table.
    pub(super) fn columns(&self) -> usize {
        if matches!(self, Filter::Keys { .. }) { 4 } else { 3 }
    }

    /// The address of `path` with this filter.
    pub(super) fn link(&self, path: &str) -> String {
        match self {
            Filter::Keys { database, prefix } => {
                link(path, &[("database", database.to_string().as_bytes()), ("prefix", prefix)])
            }
            Filter::Channels { pattern } => link(path, &[("pattern", pattern)]),
        }
    }
}

/// An open source.
pub(super) enum Source {
    Keys(Box<Watcher>),
    Channels {
        mailbox: Arc<Mailbox>,
        /// Cancelled when the hub drops the subscriber.
        closed: CancellationToken,
        _listener: Listener,
    },
}

impl Source {
    /// Starts a watch `after` a position, or a subscription. Messages have no positions.
    pub(super) async fn open(
        gate: &Arc<Gate>,
        principal: Principal,
        filter: &Filter,
        after: Option<Bookmark>,
    ) -> Result<Source, Error> {
        match filter {
            Filter::Keys { database, prefix } => {
                // People type `session:*` for the prefix `session:`.
                let keys = WatchKeys::Prefix(prefix.strip_suffix(b"*").unwrap_or(prefix).to_vec().into());
                let watch = Watch {
                    database: *database,
                    keys,
                    after,
                    until: None,
                    values: false,
                    skips_ttl_only: false,
                    limit: None,
                };
                Ok(Source::Keys(Box::new(gate.watch(&principal.into(), watch).await?)))
            }
            Filter::Channels { pattern } => {
                let kv = gate.kv()?;
                kv.subscriptions.prepare_listening(&principal).await?;
                let closed = CancellationToken::new();
                let close = closed.clone();
                let mailbox = Arc::new(Mailbox::new(move || close.cancel()));
                let mut listener = kv.subscriptions.listen(principal, Arc::clone(&mailbox), gate.memory());
                listener.subscribe(Scope::Pattern, pattern);
                // Patterns never match shard channels, so these are found by their whole name.
                if !pattern.iter().any(|byte| b"*?[\\".contains(byte)) {
                    listener.subscribe(Scope::Shard, pattern);
                }
                kv.subscriptions.report().await;
                Ok(Source::Channels { mailbox, closed, _listener: listener })
            }
        }
    }

    /// Waits for the next events, and returns the position after them. Cancel safe.
    ///
    /// # Errors
    /// Every error ends the source. After [`Error::Compacted`], events are missing.
    pub(super) async fn next(&mut self) -> Result<(Vec<Item>, Option<Bookmark>), Error> {
        match self {
            Source::Keys(watcher) => {
                let update = watcher.next().await?;
                Ok((update.events.into_iter().map(Item::Change).collect(), Some(update.position)))
            }
            Source::Channels { mailbox, closed, .. } => {
                closed
                    .run_until_cancelled(poll_fn(|context| mailbox.poll(context)))
                    .await
                    .ok_or(Error::Compacted)?;
                let pushes = mailbox.take(TAKEN_BYTES);
                Ok((pushes.iter().filter_map(|push| Item::of_push(push.bytes())).collect(), None))
            }
        }
    }
}
