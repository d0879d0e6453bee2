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
pub(crate) use accounts::AclUser;
pub use accounts::{
    CredentialView, Credentials, Door, Identity, Me, NewToken, NewUser, UserChange, UserView,
};
pub(crate) use analysis::{
    Analysis, Analyze, DEFAULT_DELIMITER, LargeKey, MAX_DELIMITER_CHARS, MAX_PREFIXES, MAX_STEP_KEYS,
    TTL_RANGES, Usage, protect, protect_command,
};
pub use backup::Backup;
pub(crate) use backup::{BackupSchedule, BackupStatus, Standing};
pub(crate) use blocking::{OpenPop, Waiter};
pub(crate) use caller::Forwarded;
pub use caller::{Caller, Origin, SessionChange};
pub(crate) use client_options::{ClientOptions, OutputLimit, OutputLimits};
pub use cluster::{ClusterView, MAX_VOTERS, MemberState, Quorum};
pub(crate) use cluster::{EvictionView, NoReply};
pub use config::Config;
pub(crate) use context::Requester;
pub(crate) use error::Rejection;
pub use error::{Applied, Error};
pub(crate) use execute::Executed;
pub(crate) use gate::{
    Bodies, Chunk, ClusterPoint, ClusterStats, Convert, RedisSessions, SessionCommands, StatsScope, TooSlow,
};
pub use gate::{Gate, ReadExpiry};
pub(crate) use keys::{CollectionEntry, Content, Search, Sighting};
pub(crate) use keys::{DeletePrefix, PrefixDeleted, Traced};
pub use keys::{Step, StepDone, Tally};
pub use kv::{Kv, MoveStep, Reshard};
pub use logins::AccountsConfig;
pub(crate) use memory::{FREE_BYTES, FREE_STREAM_BYTES, Part, Pressure, Share};
pub use memory::{MemoryBudget, Reservation};
pub(crate) use moves::{AddOptions, Admission, MoveView, ShardView, ShardsView};
pub(crate) use pubsub::{Listener, Mailbox, PubSubStats, Push, PushKind};
pub(crate) use redis_process::{RedisFile, RedisProcess, Shutdown};
pub use request::{
    Consistencies, Countdown, Delete, Describe, Entry, Expire, Get, Incr, Page, Precondition, Put, Removal,
    Scan, Sum, Written, remaining,
};
pub(crate) use request::{KeyPage, ListKeys};
pub(crate) use stats::quantile;
pub use stats::{
    Connected, Log, MAX_POINTS, Operations, Percentiles, Point, Series, Stats, StatsHistory, Traffic, failure,
};
pub(crate) use watch::{Changes, Event, EventStream, Update, Watch, WatchKeys, Watcher};
pub use watchers::WatchConfig;

pub use crate::commands::{ScriptConfig, integer};
pub(crate) use crate::history::SlowDetails;
pub use crate::history::{Audit, FIGURES, Kind, Sample, Slow};
pub use crate::model::code::Code;
pub(crate) use crate::raft::message::{ClientsReply, ClientsRequest, HistoryEntry, Invalidations};
pub(crate) use crate::raft::{
    Base, ClassStats, Collection, Fault, KeyScan, Latencies, Latency, Liveness, Stream,
};
pub use crate::raft::{
    Cluster, Compaction, Consistency, Gone, MemberStatus, Read, Reply, Status, StoreStatus, Taken,
    entry_bytes,
};
pub(crate) use accounts::AdminPassword;
