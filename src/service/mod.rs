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
mod batch;
mod bodies;
mod caller;
mod cluster;
mod cluster_stats;
mod command;
mod condition;
mod content;
mod counters;
mod draft;
mod edit_locks;
mod error;
mod events;
mod execute;
mod figures;
mod gate;
mod history;
mod kv;
mod listen;
mod logins;
mod memory;
mod moves;
mod own_pops;
mod percentiles;
mod pipeline;
mod prefix;
mod pubsub;
mod quorum;
mod read_limit;
mod request;
mod routing;
mod scripts;
mod search;
mod shards;
mod startup;
mod stats;
mod steps;
mod traffic;
mod watch;
mod watchers;

pub use crate::model::code::Code;
pub use accounts::{
    CredentialView, Credentials, Door, Identity, Me, NewToken, NewUser, UserChange, UserView,
};
pub(crate) use analysis::{
    Analysis, Analyze, DEFAULT_DELIMITER, LargeKey, MAX_DELIMITER_CHARS, MAX_PREFIXES, MAX_STEP_KEYS,
    TTL_RANGES, Usage,
};
pub use backup::Backup;
pub use batch::{Step, StepDone};
pub(crate) use bodies::{Bodies, Chunk, TooSlow};
pub use caller::{Caller, Origin, SessionChange};
pub(crate) use caller::{Forwarded, with_deadline};
pub use cluster::{ClusterView, MAX_VOTERS};
pub(crate) use cluster_stats::{ClusterStats, StatsScope};
pub use condition::{MemberState, Quorum};
pub(crate) use content::{CollectionEntry, Content};
pub use counters::Operations;
pub use draft::{Draft, Held};
pub(crate) use error::Rejection;
pub use error::{Applied, Error};
pub(crate) use events::{Event, Update, Watch, WatchKeys};
pub use gate::{Gate, ReadExpiry};
pub use history::{MAX_POINTS, Point, Series, StatsHistory};
pub use kv::{Config, Kv};
pub use logins::AccountsConfig;
pub(crate) use memory::{FREE_BYTES, FREE_STREAM_BYTES, Part, Share};
pub use memory::{MemoryBudget, Reservation};
pub(crate) use moves::{AddOptions, Admission, MoveView, ShardView, ShardsView};
pub use moves::{MoveStep, Reshard};
pub(crate) use own_pops::OpenPop;
pub use percentiles::Percentiles;
pub use pipeline::{Edit, Edited};
pub use prefix::Tally;
pub(crate) use pubsub::{Listener, Mailbox, PubSubStats, Push, PushKind};
pub use request::{
    Consistencies, Countdown, Delete, Describe, Entry, Expire, Get, Incr, Page, Precondition, Put, Removal,
    Scan, Sum, Written, remaining,
};
pub(crate) use request::{KeyPage, ListKeys};
pub(crate) use routing::{LAYOUT_CHANGED, Waiter};
pub(crate) use search::Search;
pub(crate) use shards::{is_own_shard_only, own_shard_only};
pub use stats::{Log, Stats};
pub use traffic::{Connected, Traffic, failure};
pub(crate) use watch::{EventStream, Watcher};
pub use watchers::WatchConfig;

pub use crate::commands::{ScriptConfig, integer};
pub(crate) use crate::history::SlowDetails;
pub use crate::history::{Audit, FIGURES, Kind, Sample, Slow};
pub(crate) use crate::raft::for_client;
pub use crate::raft::{
    Cluster, Compaction, Consistency, Gone, MemberStatus, Read, Reply, Status, StoreStatus, Taken,
    entry_bytes,
};
pub(crate) use crate::raft::{Collection, KeyScan, Stream};
