//! The arguments of `import`.

use std::path::PathBuf;

use clap::{Args, ValueHint};

use super::server::Server;

pub(super) const EXAMPLES: &str = "\
Examples:
  kvorum import redis://old:6379 --url redis://kvorum-1:6379
  kvorum import rediss://reader@old:6380/2 --source-password-file password

--url is the target: redis://HOST:PORT or rediss://HOST:PORT. An HTTP URL stands for port 6379 of its host.
Exits with 1 if it lists keys that it could not copy.";

#[derive(Args, Debug)]
pub(crate) struct Import {
    /// Server to copy, as redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE] or rediss://... (default: all databases)
    #[arg(value_name = "SOURCE")]
    pub(crate) source: String,
    /// Replace keys that have another value or TTL in the target
    #[arg(long)]
    pub(crate) overwrite: bool,
    /// Copy the keys of one primary of a Redis Cluster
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
