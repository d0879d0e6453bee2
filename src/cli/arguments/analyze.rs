//! The arguments of `analyze`.

use std::ffi::OsString;

use clap::Args;

use super::database::Database;
use super::server::Server;
use crate::cli::key;
use crate::service::{DEFAULT_DELIMITER, MAX_PREFIXES};

#[derive(Args, Debug)]
pub(crate) struct Analyze {
    /// Analyze only keys with this prefix, and group them by their next part
    #[arg(long, value_name = "PREFIX", value_parser = key::parser())]
    pub(crate) prefix: Option<OsString>,
    /// Text that separates the parts of a key
    #[arg(long, value_name = "TEXT", default_value = DEFAULT_DELIMITER, allow_hyphen_values = true)]
    pub(crate) delimiter: String,
    /// Number of prefixes in the table
    #[arg(long, value_name = "N", default_value_t = 20, conflicts_with = "json")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=MAX_PREFIXES as i64))]
    pub(crate) top: u16,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}
