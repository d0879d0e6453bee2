//! The arguments of the commands on keys.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::database::Database;
use super::server::Server;
use crate::cli::key;
use crate::cli::time::{self, TimeToLive};
use crate::model::{Kind, Ttl as Lifetime};

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Consistency {
    /// See every write acknowledged before the read
    Linearizable,
    /// Rely on the leader's lease instead of a quorum check
    Lease,
    /// Read the node's local state, which may lag
    Stale,
}

impl Consistency {
    /// The name in the HTTP API.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Consistency::Linearizable => "linearizable",
            Consistency::Lease => "lease",
            Consistency::Stale => "stale",
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct Get {
    /// Key; write a binary key as base64:DATA
    #[arg(value_parser = key::parser())]
    pub(crate) key: OsString,
    /// Read consistency
    #[arg(long)]
    pub(crate) consistency: Option<Consistency>,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// Key; write a binary key as base64:DATA
    #[arg(value_parser = key::parser())]
    pub(crate) key: OsString,
    /// Value, or - to read it from standard input
    #[arg(allow_hyphen_values = true, required_unless_present = "file")]
    pub(crate) value: Option<OsString>,
    /// Read the value from this file
    #[arg(long, value_name = "FILE", conflicts_with = "value")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) ttl: TimeToLive,
    /// Keep the key's current TTL
    #[arg(long, conflicts_with = "time")]
    pub(crate) keep_ttl: bool,
    /// Set only if the key has this version
    #[arg(long, value_name = "VERSION", conflicts_with = "if_absent")]
    pub(crate) if_version: Option<u64>,
    /// Set only if the key does not exist
    #[arg(long)]
    pub(crate) if_absent: bool,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Del {
    /// Keys to delete, one at a time (not atomically)
    #[arg(required_unless_present = "prefix", value_name = "KEY", value_parser = key::parser())]
    pub(crate) keys: Vec<OsString>,
    /// Delete all keys with this prefix
    #[arg(long, value_name = "PREFIX", conflicts_with_all = ["keys", "if_version"])]
    pub(crate) prefix: Option<OsString>,
    /// Skip the confirmation prompt of --prefix
    #[arg(long, conflicts_with = "keys")]
    pub(crate) yes: bool,
    /// Delete only if the key has this version
    #[arg(long, value_name = "VERSION")]
    pub(crate) if_version: Option<u64>,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Incr {
    /// Key; write a binary key as base64:DATA
    #[arg(value_parser = key::parser())]
    pub(crate) key: OsString,
    /// Increment; may be negative
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true)]
    pub(crate) by: i64,
    #[command(flatten)]
    pub(crate) ttl: TimeToLive,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Keys {
    /// List only keys with this prefix
    #[arg(long, value_name = "PREFIX", default_value = "")]
    pub(crate) prefix: OsString,
    /// List only keys of this type
    #[arg(long = "type", value_name = "TYPE", value_parser = Kind::ALL.map(Kind::name))]
    pub(crate) kind: Option<String>,
    /// List the keys in byte order
    #[arg(long)]
    pub(crate) sorted: bool,
    /// Group the keys with this text after the prefix into folders (implies --sorted)
    #[arg(long, value_name = "TEXT")]
    pub(crate) delimiter: Option<OsString>,
    /// List only what follows this name (implies --sorted)
    #[arg(long, value_name = "NAME")]
    pub(crate) start_after: Option<OsString>,
    /// Maximum number of keys
    #[arg(long, value_name = "N")]
    pub(crate) limit: Option<u64>,
    /// Also show size, version and TTL
    #[arg(short, long)]
    pub(crate) long: bool,
    /// Include the values of strings (requires --json)
    #[arg(long, requires = "json")]
    pub(crate) values: bool,
    /// Read consistency
    #[arg(long)]
    pub(crate) consistency: Option<Consistency>,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Clear {
    /// Skip the confirmation prompt
    #[arg(long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Batch {
    /// JSON file with {"steps": [...]}, an array, or one step per line; - for standard input
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Ttl {
    /// Key; write a binary key as base64:DATA
    #[arg(value_parser = key::parser())]
    pub(crate) key: OsString,
    /// Set the TTL, as in 500ms, 60s, 5m, 12h or 7d
    #[arg(long, value_name = "TIME", value_parser = time::ttl, conflicts_with_all = ["persist", "consistency"])]
    pub(crate) set: Option<Lifetime>,
    /// Remove the TTL
    #[arg(long, conflicts_with = "consistency")]
    pub(crate) persist: bool,
    /// Read consistency
    #[arg(long)]
    pub(crate) consistency: Option<Consistency>,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}
