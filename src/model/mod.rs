//! Plain values that every floor above uses: keys, times, commands, outcomes.
//!
//! Nothing here does I/O, reads a clock or keeps state. Values are checked once, where they are made
//! (`Key::new`, `Ttl::from_millis`), and trusted from then on.
//!
//! ```text
//! front-end --Transaction--> raft --LogEntry (bytes)--> store --Outcome--> front-end
//!           --Query-------------------------------------------> Answer
//! ```

mod account;
mod classes;
mod clock_offset;
pub(crate) mod code;
pub mod codec;
mod command;
mod database;
mod elements;
mod entry;
mod event;
mod fields;
pub(crate) mod glob;
mod ids;
mod key;
mod level;
mod library;
pub mod limits;
mod log_room;
pub(crate) mod member;
mod message;
mod mutation;
mod order;
mod outcome;
mod parameters;
mod policy;
mod pops;
mod prefixes;
mod query;
mod registry;
mod scope;
mod setting_table;
mod settings;
mod shard;
pub(crate) mod sizing;
mod stream;
mod tag;
mod time;

pub use account::{
    Access, AccountChange, Accounted, CredentialId, CredentialKind, Denial, Grant, NewCredential,
    PasswordHash, Permissions, Principal, Role, SecretHash, UserId, UserName,
};
pub(crate) use account::{
    AllKeys, Channels, Credential, KeyPattern, Modes, Pattern, Patterns, PermissionError, Reach,
    Restrictions, Shape, User,
};
pub(crate) use classes::{Ceiling, Class, EvictionRules, RuleTarget, Victims};
pub(crate) use clock_offset::ClockOffset;
pub(crate) use codec::AccountRecord;
pub(crate) use command::TransactionTooLarge;
pub use command::{Check, Command, Condition, Expiry, Mode, Transaction};
pub(crate) use database::{Database, InvalidDatabase, Kind, Swap};
pub(crate) use elements::{Elements, Pairs, Score, element_bytes, element_frame, encode_element};
pub use entry::{LogEntry, Touch};
pub(crate) use event::{Bookmark, Cause, History, InvalidPosition, Position, Stamp};
pub(crate) use fields::{decode_deadline, encode_deadlines, shift_deadlines};
pub(crate) use ids::NodeId;
pub use ids::{Recency, Slot, Version};
pub use key::Key;
pub(crate) use key::KeyError;
pub use level::Level;
pub(crate) use library::{Declaration, FunctionFlags, KEY_LOCKING_FLAG, Library, LibraryChange};
pub(crate) use log_room::{LogRoom, WriteKind};
pub(crate) use message::{Message, Notifications, Scope};
pub(crate) use mutation::{Base, Edit, Element, Mutation, Patch, Premises, Round, Signal};
pub(crate) use order::{OrderedPage, OrderedScan, ShardPage, Window};
pub(crate) use outcome::FailedCheck;
pub use outcome::{Outcome, Reason};
pub(crate) use parameters::Parameter;
pub(crate) use policy::{Policy, StoreLimits};
pub(crate) use pops::{HeldPop, PopId, Receipts};
pub(crate) use prefixes::Prefixes;
pub use query::{Answer, Found, Item, Page, Query};
pub(crate) use query::{Demand, Listing};
pub(crate) use registry::{BackupLine, RegistryChange, UndoRecord, sha1_hex};
pub(crate) use scope::KeyScope;
pub(crate) use setting_table::{Assignment, SETTINGS, Setting, SettingType, SettingValue, Storage};
pub use settings::{Eviction, Settings, SettingsChange};
pub(crate) use shard::{
    AccountsCopy, Address, Attempt, Catalog, HashSlot, Import, Imported, Move, Operation, Phase, Placement,
    Rule, Rules, Shard, ShardId, ShardState, SlotRange, SlotSet, Transfer,
};
pub(crate) use stream::{Consumer, Delivery, Group, Section, StreamHeader, StreamId, shift_stream_times};
pub(crate) use tag::{FOREIGN_SENDER, Fence, Tag, TagRange, Tags};
pub use time::{Timestamp, Ttl};
