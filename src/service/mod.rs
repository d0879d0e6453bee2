//! Every operation once, for all front-ends.
//!
//! A front-end translates its protocol into a request of this floor and the result back, nothing else. Here a request
//! gets its deadline, its principal, its counters and, if it fails, an [`Error`] whose [`Code`] is the same in
//! problem documents, RESP, metrics and documentation.
//!
//! ```text
//! front-end --Requester--> Keys --Context--> Router --> Executor --WriteOptions--> raft::Node
//!                                               '-----> Shards ------------------> the executor of another shard
//! ```
//!
//! [`Kv`] holds these parts, and those for accounts, blocked clients, watches, backups and administration. A part holds only
//! parts below it.
//!
//! Invariants: the error of a write tells whether the write may have happened ([`Error::applied`]): only after
//! [`Error::UnknownOutcome`] or [`Error::Internal`]. The text of an error holds no key, no value and no internals.
//!
//! This floor deliberately keeps only counters. The store judges the limits that replicas must agree on; a front-end
//! may only refuse earlier.

mod access;
mod accounts;
mod analysis;
mod backup;
mod blocking;
mod caller;
mod client_options;
mod cluster;
mod config;
mod context;
mod error;
mod execute;
mod failover;
mod gate;
mod keys;
mod kv;
mod logins;
mod memory;
pub(crate) mod message;
mod moves;
mod pubsub;
mod redis_process;
mod request;
mod routing;
mod shards;
mod stats;
mod watch;
mod watchers;

pub(crate) use access::{DeclaredUser, DeclaredUsers};
pub(crate) use accounts::{
    AclUser, CredentialView, Credentials, Door, Identity, Me, NewToken, NewUser, UserChange, UserView,
};
pub(crate) use analysis::{
    Analysis, Analyze, DEFAULT_DELIMITER, LargeKey, MAX_DELIMITER_CHARS, MAX_PREFIXES, MAX_STEP_KEYS,
    TTL_RANGES, Usage, protect, protect_command,
};
pub(crate) use backup::{Backup, BackupSchedule, BackupStatus, Standing};
pub(crate) use blocking::{OpenPop, Waiter, Woken};
pub(crate) use caller::{Caller, Forwarded, Origin, SessionChange};
pub(crate) use client_options::{ClientOptions, OutputLimit, OutputLimits};
pub(crate) use cluster::{ClusterView, EvictionView, FollowedFile, MemberState, NoReply, Quorum};
pub use config::Config;
pub(crate) use context::Requester;
pub(crate) use error::Rejection;
pub use error::{Applied, Error};
pub(crate) use execute::Executed;
pub use gate::Gate;
pub(crate) use gate::{
    Bodies, Chunk, ClusterPoint, ClusterStats, Convert, RedisSessions, SessionCommands, StatsScope, TooSlow,
};
pub(crate) use keys::{
    CollectionEntry, Content, DeletePrefix, PrefixDeleted, Search, Sighting, Step, StepDone, Traced,
};
pub use kv::{Kv, MoveStep, Reshard};
pub(crate) use logins::AccountsConfig;
pub(crate) use memory::{FREE_BYTES, FREE_STREAM_BYTES, MemoryBudget, Part, Pressure, Reservation, Share};
pub(crate) use moves::{AddOptions, Admission, MoveView, ShardView, ShardsView};
pub(crate) use pubsub::{Listener, Mailbox, PubSubStats, Push, PushKind};
pub(crate) use redis_process::{RedisFile, RedisProcess, Shutdown};
pub(crate) use request::{
    Consistencies, Countdown, Describe, Entry, Expire, Removal, Sum, Written, remaining,
};
pub use request::{Delete, Get, Incr, Precondition, Put};
pub(crate) use request::{KeyPage, ListKeys, Order, PageCursor};
pub(crate) use stats::{
    Connected, Log, Operations, Percentiles, Point, Series, Stats, StatsHistory, Traffic, failure, quantile,
};
pub(crate) use watch::{Changes, Event, EventStream, Update, Watch, WatchKeys, Watcher};
pub(crate) use watchers::WatchConfig;

pub(crate) use crate::engine::commands::{ScriptConfig, integer};
pub(crate) use crate::engine::store::{ClassStats, Collection, Fault, KeyScan, Stream, cost as entry_bytes};
pub use crate::model::code::Code;
pub use crate::raft::Consistency;
pub(crate) use crate::raft::{
    Base, Cluster, Compaction, Gone, Latencies, Latency, Liveness, MemberStatus, Status, StoreStatus, Taken,
};
pub(crate) use crate::storage::history::{Audit, Slow, SlowDetails};
pub(crate) use accounts::AdminPassword;
pub(crate) use message::{ClientsReply, ClientsRequest, HistoryEntry, Invalidations};
