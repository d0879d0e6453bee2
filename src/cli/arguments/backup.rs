//! The arguments of `backup`.

use std::path::PathBuf;

use clap::Args;

use super::server::Server;
use crate::cli::time;
use crate::model::Timestamp;

#[derive(Args, Debug)]
pub(crate) struct Backup {
    /// Output file, s3://BUCKET/PREFIX, file:///PATH, or - for standard output (only the length is verified)
    pub(crate) file: PathBuf,
    /// Overwrite the file if it exists
    #[arg(long)]
    pub(crate) force: bool,
    /// Treat FILE as a directory: write a timestamped backup and keep only the newest N
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..), conflicts_with = "force")]
    pub(crate) keep: Option<u16>,
    /// Rebuild the store as it was at this time, such as 2026-05-04T12:00:00Z, or this long ago, such as 10m
    #[arg(long, value_name = "TIME", value_parser = time::past, requires = "data_dir")]
    pub(crate) at: Option<Timestamp>,
    /// Rebuild the store as it was before this entry of the log
    #[arg(long, value_name = "N", requires = "data_dir", conflicts_with = "at")]
    pub(crate) before_index: Option<u64>,
    /// Save this node's own state, even without a quorum; it may lack acknowledged writes
    #[arg(long, conflicts_with_all = ["keep", "at", "before_index"])]
    pub(crate) local: bool,
    /// List the backups at the URL, the newest first, instead of taking one
    #[arg(long, conflicts_with_all = ["force", "keep", "at", "before_index", "local"])]
    pub(crate) list: bool,
    #[command(flatten)]
    pub(crate) server: Server,
}
