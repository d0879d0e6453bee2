//! The arguments of `watch`.

use std::ffi::OsString;

use clap::Args;

use super::database::Database;
use super::server::Server;
use crate::cli::key;

#[derive(Args, Debug)]
pub(crate) struct Watch {
    /// Key to watch (default: all keys); write a binary key as base64:DATA
    #[arg(value_parser = key::parser())]
    pub(crate) key: Option<OsString>,
    /// Watch the keys with this prefix
    #[arg(long, value_name = "PREFIX", conflicts_with = "key")]
    pub(crate) prefix: Option<OsString>,
    /// Start after this position, from an earlier watch or a scan (default: now)
    #[arg(long, value_name = "POSITION")]
    pub(crate) after: Option<String>,
    /// Include the values of strings
    #[arg(long)]
    pub(crate) values: bool,
    /// Leave out changes of the TTL alone, such as the renewals of a lock
    #[arg(long)]
    pub(crate) skip_ttl_only: bool,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}
