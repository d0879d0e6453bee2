//! The arguments of `import` and `export`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, ValueEnum, ValueHint};

use super::database;
use super::server::Server;
use crate::cli::key;

pub(super) const EXAMPLES: &str = "\
Examples:
  kvorum import redis://old:6379 --url redis://kvorum-1:6379
  kvorum import rediss://reader@old:6380/2 --source-password-file password
  kvorum import redis://old:6379 --follow --url redis://kvorum-1:6379,redis://kvorum-2:6379
  kvorum import dump.rdb
  kvorum import before.snap --match 'user:*'

--url is the target: redis://HOST:PORT or rediss://HOST:PORT. With an HTTP URL, the node names the port.
Exits with 1 if it lists keys that it could not copy.";

#[derive(Args, Clone, Debug)]
pub(crate) struct Import {
    /// A server, as redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE] or rediss://...; an RDB file, an append-only file or
    /// directory, a backup, s3://BUCKET/PREFIX, or - for standard input
    #[arg(value_name = "SOURCE")]
    pub(crate) source: String,
    /// Replace keys that have another value or TTL in the target; with --follow, empty the followed databases and start
    /// again whenever the stream cannot be continued, even if the source has lost its keys
    #[arg(long)]
    pub(crate) overwrite: bool,
    /// Attach as a replica and apply the writes of the source until Ctrl-C, then compare both sides
    #[arg(long, conflicts_with_all = ["pattern", "shard"])]
    pub(crate) follow: bool,
    /// Copy only the keys that match this glob pattern, and no functions
    #[arg(long = "match", value_name = "PATTERN")]
    pub(crate) pattern: Option<String>,
    /// Copy only this key of a file, and no functions
    #[arg(long, value_name = "KEY", value_parser = key::parser(), conflicts_with = "pattern")]
    pub(crate) only: Option<OsString>,
    /// Copy only this database
    #[arg(long, value_name = "N", value_parser = database::parse)]
    pub(crate) database: Option<u8>,
    /// Copy only the given primary of a Redis Cluster (default: all primaries)
    #[arg(long)]
    pub(crate) shard: bool,
    /// Read the password of the source from this file, or from standard input for -
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) source_password_file: Option<PathBuf>,
    /// CA certificates (PEM) to verify the source (default: the system's CAs)
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) source_ca: Option<PathBuf>,
    /// Client certificate (PEM) for the source
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "source_key")]
    pub(crate) source_cert: Option<PathBuf>,
    /// Private key (PEM) of that certificate
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "source_cert")]
    pub(crate) source_key: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Export {
    /// Output file, or - for standard output
    pub(crate) file: PathBuf,
    /// The server that will load the file; the export tells you if it needs this
    #[arg(long = "for", value_enum, value_name = "SERVER")]
    pub(crate) reader: Option<Reader>,
    /// Convert this backup instead of fetching one
    #[arg(long, value_name = "BACKUP", value_hint = ValueHint::FilePath)]
    pub(crate) from: Option<PathBuf>,
    /// Save this node's own state, even without a quorum; it may lack acknowledged writes
    #[arg(long, conflicts_with = "from")]
    pub(crate) local: bool,
    /// Overwrite the file if it exists
    #[arg(long)]
    pub(crate) force: bool,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Reader {
    /// Redis 5 or later
    #[value(name = "redis-5")]
    Redis5,
    /// Redis 7.0 or later
    #[value(name = "redis-7.0")]
    Redis70,
    /// Redis 7.4 or later
    Redis,
    /// Valkey 9 or later
    Valkey,
    /// Redis 8.8 or later
    #[value(name = "redis-8.8")]
    Redis88,
    /// Valkey 9.1 or later
    #[value(name = "valkey-9.1")]
    Valkey91,
}
