//! The arguments of `undo`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, ValueEnum, ValueHint};

use super::database;
use crate::cli::{key, time};
use crate::model::Timestamp;

pub(super) const EXAMPLES: &str = "\
Examples:
  kvorum undo --data-dir /var/lib/kvorum
  kvorum undo --data-dir /var/lib/kvorum --before-index 1234 --merge right
  kvorum undo --data-dir /var/lib/kvorum --at 10m --match 'user:*' --into-database 9

Without --at or --before-index, it lists the flushes that it can undo.
Exits with 1 if some keys are not back.";

#[derive(Args, Debug)]
pub(crate) struct Undo {
    /// Bring back the keys of this time, such as 2026-05-04T12:00:00Z, or of this long ago, such as 10m
    #[arg(long, value_name = "TIME", value_parser = time::past, group = "moment")]
    pub(crate) at: Option<Timestamp>,
    /// Bring back the keys as they were before this entry of the log
    #[arg(long, value_name = "N", group = "moment")]
    pub(crate) before_index: Option<u64>,
    /// Only this key
    #[arg(long, value_name = "KEY", value_parser = key::parser(), requires = "moment", conflicts_with = "pattern")]
    pub(crate) only: Option<OsString>,
    /// Only the keys that match this glob pattern
    #[arg(long = "match", value_name = "PATTERN", requires = "moment")]
    pub(crate) pattern: Option<String>,
    /// Only the keys of this database
    #[arg(long, value_name = "N", value_parser = database::parse, requires = "moment")]
    pub(crate) database: Option<u8>,
    /// Merge collections that were written since: a list gets its old elements at this end, others get their missing members
    #[arg(long, value_enum, value_name = "END", requires = "moment", conflicts_with = "overwrite")]
    pub(crate) merge: Option<End>,
    /// Replace keys that were written since
    #[arg(long, requires = "moment")]
    pub(crate) overwrite: bool,
    /// Write the old keys to this database
    #[arg(long, value_name = "N", value_parser = database::parse, requires = "moment")]
    pub(crate) into_database: Option<u8>,
    /// Use all free space, and then evict other keys of the class `normal`
    #[arg(long, requires = "moment")]
    pub(crate) evict: bool,
    /// Only show what would return
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long, requires = "moment")]
    pub(crate) yes: bool,
    /// Data directory of a running node
    #[arg(long, value_name = "DIR", env = "KVORUM_DATA__DIR", default_value = "data", value_hint = ValueHint::DirPath)]
    #[arg(value_parser = super::home::data_dir())]
    pub(crate) data_dir: PathBuf,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum End {
    /// The head, where LPOP takes
    Left,
    /// The tail, where RPOP takes
    Right,
}
