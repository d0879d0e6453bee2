//! Every operation once, for all front-ends.
//!
//! A front-end translates its protocol into a request of this floor and the result back, nothing else. Here a request
//! gets its deadline, its principal, its counters and, if it fails, an [`Error`] whose [`Code`] is the same in
//! problem documents, RESP, metrics and documentation.
//!
//! ```text
//! http, resp  --(&Principal, Get | Put | ..)-->  Kv  --Transaction, Query-->  raft::Node
//!             <--Entry, Written, Error---------      <--Outcome, Answer-----
//! ```
//!
//! Invariants: the error of a write tells whether the write may have happened ([`Error::applied`]): only after
//! [`Error::UnknownOutcome`] or [`Error::Internal`]. The text of an error holds no key, no value and no internals.
//!
//! This floor deliberately keeps only counters. The store judges the limits that replicas must agree on; a front-end
//! may only refuse earlier.

mod accounts;
mod analysis;
mod backup;
mod blocking;
mod bodies;
mod caller;
mod cluster;
mod edit_locks;
mod error;
mod execute;
mod gate;
mod keys;
mod kv;
mod logins;
mod memory;
mod moves;
mod pubsub;
mod quorum;
mod read_limit;
mod request;
mod routing;
mod shards;
mod stats;
mod watch;
mod watchers;

pub(crate) use accounts::AclUser;
pub use accounts::{
    CredentialView, Credentials, Door, Identity, Me, NewToken, NewUser, UserChange, UserView,
};
pub(crate) use analysis::{
    Analysis, Analyze, DEFAULT_DELIMITER, LargeKey, MAX_DELIMITER_CHARS, MAX_PREFIXES, MAX_STEP_KEYS,
    TTL_RANGES, Usage,
};
pub use backup::Backup;
pub(crate) use blocking::Waiter;
pub(crate) use bodies::{Bodies, Chunk, TooSlow};
pub use caller::{Caller, Origin, SessionChange};
pub(crate) use caller::{Forwarded, with_deadline};
pub(crate) use cluster::{ClusterStats, StatsScope};
pub use cluster::{ClusterView, MAX_VOTERS, MemberState, MoveStep, Quorum, Reshard};
pub(crate) use error::Rejection;
pub use error::{Applied, Error};
pub(crate) use execute::Executed;
pub use execute::{Draft, Edit, Edited, Held};
pub use gate::{Gate, ReadExpiry};
pub(crate) use keys::{CollectionEntry, Content, Search};
pub use keys::{Step, StepDone, Tally};
pub use kv::{Config, Kv};
pub use logins::AccountsConfig;
pub(crate) use memory::{FREE_BYTES, FREE_STREAM_BYTES, Part, Share};
pub use memory::{MemoryBudget, Reservation};
pub(crate) use moves::{AddOptions, Admission, MoveView, ShardView, ShardsView};
pub(crate) use pubsub::{Listener, Mailbox, PubSubStats, Push, PushKind};
pub use request::{
    Consistencies, Countdown, Delete, Describe, Entry, Expire, Get, Incr, Page, Precondition, Put, Removal,
    Scan, Sum, Written, remaining,
};
pub(crate) use request::{KeyPage, ListKeys};
pub(crate) use routing::LAYOUT_CHANGED;
pub(crate) use shards::{is_own_shard_only, own_shard_only};
pub(crate) use stats::quantile;
pub use stats::{
    Connected, Log, MAX_POINTS, Operations, Percentiles, Point, Series, Stats, StatsHistory, Traffic, failure,
};
pub(crate) use watch::{Event, EventStream, Update, Watch, WatchKeys, Watcher};
pub(crate) use watchers::OpenPop;
pub use watchers::WatchConfig;

pub use crate::commands::{ScriptConfig, integer};
pub(crate) use crate::history::SlowDetails;
pub use crate::history::{Audit, FIGURES, Kind, Sample, Slow};
pub use crate::model::code::Code;
pub(crate) use crate::raft::{Base, Collection, KeyScan, Stream, for_client};
pub use crate::raft::{
    Cluster, Compaction, Consistency, Gone, MemberStatus, Read, Reply, Status, StoreStatus, Taken,
    entry_bytes,
};
