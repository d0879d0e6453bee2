//! The Redis commands, each written once against a view of the keys. No I/O happens here.
//!
//! ```text
//! evaluate   runs a batch on a view: rights, limits, and what happens when a command does not fit
//! script     runs Lua scripts and functions, whose calls come back to `dispatch`
//! dispatch   runs one command; `notify` names its keyspace notifications
//! access     checks a command against the rights of a user, without running it
//! target     decides on which shards commands run
//! describe   COMMAND and HELP
//! table      finds commands by name
//! data       one file for each family: its rows of the table, and their handlers
//! control    the commands that are not about values; a connection runs most of them by itself
//! spec       the properties of a command
//! leader     the state that only the leader has: subscriber counts, and the watchdog of scripts
//! lua        the sandboxed interpreter
//! protocol   requests, arguments, replies and errors
//! ```
//!
//! A command has a handler, a plan, or both. A handler reads and writes a [`View`](crate::engine::store::View). On the leader
//! its writes become mutations in the log. A plan turns a simple command into queries and commands of the store, which
//! go into the log without being evaluated first. A plan runs on a view too, so it needs no handler beside it.
//!
//! Replies are encoded in RESP, which callers pass on or convert. Error texts are those of Redis wherever Redis has one.
//!
//! A handler checks its arguments before it writes, and calls `View::spend` before work that the size of its request
//! does not bound.

mod access;
mod batch;
mod control;
mod data;
mod decimal;
mod describe;
mod dispatch;
mod evaluate;
mod invalid_keys;
mod leader;
mod lua;
mod notify;
pub(crate) mod offline;
mod page;
mod protocol;
pub(crate) mod renames;
mod script;
mod spec;
mod table;
mod target;
mod transactions;

pub(crate) use access::{
    Refusal, allows, check_admin, check_keys, check_restrictions, is_rule_name, may_monitor, names_singly,
    refusal,
};
pub(crate) use batch::{Absence, Batch, Call, Counts, Crossing, Replies, Status, Terms};
pub(crate) use control::absent::{advice, is_absent};
pub(crate) use control::connection::pong;
pub(crate) use control::functions::reply_to_repeat;
pub(crate) use control::generic::wait_timeout;
pub(crate) use control::pubsub::check_channel;
pub(crate) use control::search::ScanOptions;
pub(crate) use control::server::write_time;
pub(crate) use control::settings::{parse_setting, parse_size};
pub(crate) use data::{Conflict, Offer, Verdict, VictimRequest, cardinality, hyperloglog_registers};
pub(crate) use describe::{check_search, describer};
pub(crate) use evaluate::{Pace, evaluate};
pub(crate) use leader::{
    Census, InfoSource, Leader, Parking, Precedence, REPORT_INTERVAL, Report, ScriptCall, ScriptCalls,
    ScriptConfig, ScriptLimits, ScriptStops, Tap, Turn, Watchdog,
};
pub(crate) use lua::Stop;
pub use page::command_table;
pub use protocol::Requests;
pub(crate) use protocol::{
    Failure, Output, Protocol, Request, Span, Tail, Token, Tokens, error_code, integer, split_words,
};
pub(crate) use spec::{Control, Flags, Plan, Results, Shape, Spec, Spread, Wait, positioned};
pub(crate) use table::{Lookup, add_redis_server_commands, all, find, named};
pub(crate) use target::Target;
pub(crate) use transactions::{Transactions, Unit};
