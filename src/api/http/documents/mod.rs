//! The documents of requests and answers, each with its description for the OpenAPI document.

mod analysis;
mod backups;
mod batch;
mod changes;
mod cluster;
mod command;
mod command_result;
mod credentials;
mod deadline;
mod event_texts;
mod events;
mod eviction;
mod history;
mod keys;
mod pages;
mod placement;
mod prefix;
mod results;
mod settings;
mod shards;
mod stats;
mod users;

pub(crate) use analysis::{AnalysisBody, Delimiter};
pub(crate) use backups::{SnapshotBody, Streamed};
pub(crate) use batch::{BatchBody, MAX_BATCH_BYTES, steps};
pub(crate) use changes::{ChangesPage, Wait, Waited};
pub(crate) use cluster::{ClusterBody, LevelBody, MemberIdBody, NewMember, TransferBody, WantedLevel};
pub(crate) use command::{CommandBody, words};
pub(crate) use command_result::CommandResult;
pub(crate) use credentials::{
    CredentialsBody, Done, LoggedIn, LoginBody, MeBody, NewTokenBody, PasswordBody, TokenBody,
};
pub(crate) use deadline::{DeadlineBody, ttl};
pub(crate) use event_texts::SharedTexts;
pub(crate) use events::{After, Events, LastEventId, WatchedKey, event_stream, event_stream_meta};
pub(crate) use eviction::{EvictionBody, EvictionChangeBody};
pub(crate) use history::{HistoryBody, Since, SlowBody, Step};
pub(crate) use keys::{Cleared, CountdownBody, Found, GetResult, Removed, Stored, SumBody};
pub(crate) use pages::{ByKey, ConfirmAll, Cursor, FolderEnd, Limit, ListCursor, PageBody, Prefix};
pub(crate) use placement::{PlacementBody, RulesBody};
pub(crate) use prefix::{PrefixDeletedBody, PrefixDeletionBody};
pub(crate) use results::Results;
pub(crate) use settings::{SettingsBody, SettingsChangeBody, setting_command};
pub(crate) use shards::{AdmissionBody, NewShard, PlanBody, RebalanceBody, RemovalBody, ShardsBody};
pub(crate) use stats::{Compaction, Stats, Totals};
pub(crate) use users::{AuditTrail, NewUserBody, UserBody, UserChangeBody, UsersBody};
