//! Follows the changes of keys, for watchers, subscribers and tracking clients.

mod events;
mod follow;
mod listen;
mod ordered;
mod positions;
mod shards;
mod watcher;

pub(crate) use events::{Changes, Event, Update, Watch, WatchKeys};
pub(crate) use listen::Subscriptions;
pub(crate) use positions::Watches;
pub(crate) use watcher::{EventStream, Watcher};
