//! The arguments of the command line.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};

use super::accounts::{Audit, Login, Token, User};
use super::analyze::Analyze;
use super::backup::Backup;
use super::cluster::{Cluster, Lifecycle};
use super::database::DataCommand;
use super::evict::Evict;
use super::generate::{Completions, Generate, Man};
use super::home::Home;
pub(crate) use super::home::Settings;
use super::import::{self, Import};
use super::keys::{Batch, Clear, Consistency, Del, Get, Incr, Keys, Set, Ttl};
pub(crate) use super::server::Server;
use super::shard::Shard;
use super::units::{Lengths, Time};
use super::watch::Watch;
use crate::cli::time::TimeToLive;
use crate::raft::Lifetimes;
use crate::tools::bench::Mix;

/// A replicated, Redis-compatible in-memory key-value store. Runs a node if no command is given.
#[derive(Debug, Parser)]
#[command(name = "kvorum", version, args_conflicts_with_subcommands = true, after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    /// When to color the output
    #[arg(long, global = true, value_enum, default_value_t, value_name = "WHEN")]
    pub(crate) color: Colour,
    #[command(flatten)]
    pub(crate) settings: Settings,
}

const EXAMPLES: &str = "\
Examples:
  kvorum                                  # run a node with its data in ./data
  kvorum set greeting hello --ttl 60s
  kvorum get greeting
  kvorum keys --prefix user: --long
  kvorum command HSET user:1 name Ada
  kvorum batch steps.json
  kvorum backup store.backup

Client commands connect to --url or KVORUM_URL. `kvorum man` lists the exit codes.
If authentication is enabled, run `kvorum login`, or use --data-dir on the node's machine.";

/// When to use colours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Colour {
    /// Only on a terminal, unless NO_COLOR is set
    #[default]
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a node (default)
    Serve(Settings),
    /// Run a node with the configuration file and the flags of Redis
    #[command(alias = "valkey-server")]
    RedisServer {
        /// A redis.conf, and directives as flags, as in --port 6380 --requirepass PASSWORD
        #[arg(allow_hyphen_values = true, trailing_var_arg = true, value_name = "ARGUMENT")]
        arguments: Vec<String>,
    },
    /// Get the value of a string key
    Get(Get),
    /// Set the value of a key
    #[command(visible_alias = "put")]
    Set(Set),
    /// Delete one or more keys
    #[command(visible_alias = "delete")]
    Del(Del),
    /// Increment the integer value of a key; --ttl applies only to a new key
    Incr(Incr),
    /// Get or change a key's time to live; prints milliseconds when piped, or "none"
    Ttl(Ttl),
    /// List keys
    #[command(visible_alias = "list")]
    Keys(Keys),
    /// Show memory usage by prefix, type and TTL, and the largest keys
    Analyze(Analyze),
    /// Print changes of keys as they happen
    Watch(Watch),
    /// Delete all keys of a database
    Clear(Clear),
    /// Run operations atomically
    Batch(Batch),
    /// Run a Redis command, such as HSET or LRANGE
    #[command(name = "command")]
    Data(DataCommand),
    /// Log in and save a token for later commands
    Login(Login),
    /// Revoke the token saved by `login`
    Logout(Server),
    /// Manage users
    #[command(subcommand)]
    User(User),
    /// Create and revoke API tokens
    #[command(subcommand)]
    Token(Token),
    /// Show a node's audit log of account, membership and settings changes
    Audit(Audit),
    /// Show the statistics of the cluster and of one node
    Stats {
        /// Show only the totals of all nodes; without this, scripts get only the figures of one node
        #[arg(long)]
        totals: bool,
        #[command(flatten)]
        server: Server,
    },
    /// Manage the cluster
    #[command(subcommand)]
    Cluster(Cluster),
    /// Add, remove and rebalance shards, and set placement rules
    #[command(subcommand)]
    Shard(Shard),
    /// Set and list the rules that protect keys from eviction
    #[command(subcommand)]
    Evict(Evict),
    /// Run lifecycle hooks for orchestrators
    #[command(subcommand)]
    Lifecycle(Lifecycle),
    /// Take a snapshot and truncate the WAL
    Compact(Server),
    /// Run a benchmark against one or more servers (10 seconds by default)
    Bench(Bench),
    /// Save a backup to a file and verify it
    Backup(Backup),
    /// Bring flushed, deleted or overwritten keys back into the running cluster
    #[command(after_help = super::undo::EXAMPLES)]
    Undo(super::undo::Undo),
    /// Copy the keys of a Redis or Valkey server, of its files, or of a backup
    #[command(after_help = import::EXAMPLES)]
    Import(Import),
    /// Write all keys to an RDB file for Redis or Valkey
    Export(import::Export),
    /// Create a new cluster from a backup
    Restore(Restore),
    /// Force a new single-node cluster after a permanent loss of quorum
    ///
    /// A last resort. Keeps exactly this stopped node's data, which may include unacknowledged writes and lack acknowledged
    /// ones. Wipe the other nodes before they rejoin. Old files move to a subdirectory of the data directory; none is deleted.
    Recover(Recover),
    /// Keep a container alive without a node, for work on its data directory
    Maintenance(Settings),
    /// Check whether a node is ready
    #[command(visible_alias = "ping")]
    Healthcheck(Healthcheck),
    /// Validate or show the configuration
    Config(Config),
    /// Print the OpenAPI document of the HTTP API
    Openapi,
    /// Inspect or verify the write-ahead log (WAL) of a stopped node
    Wal(Wal),
    /// Take or verify a snapshot
    Snapshot(Snapshot),
    /// Generate a cluster secret or TLS certificates
    Generate(Generate),
    /// Print a shell completion script
    Completions(Completions),
    /// Print the man page, or write one per command
    Man(Man),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Protocol {
    /// HTTP API
    Http,
    /// Redis protocol (RESP)
    Resp,
}

#[derive(Args, Debug)]
pub(crate) struct Bench {
    /// Number of parallel connections
    #[arg(short, long, value_name = "N", default_value_t = 50)]
    pub(crate) connections: usize,
    /// Protocol; with resp, --url is redis://HOST:PORT, and an http:// URL supplies only the host
    #[arg(long, value_enum, default_value_t = Protocol::Http)]
    pub(crate) protocol: Protocol,
    /// Requests in flight per connection (requires --protocol resp)
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) pipeline: usize,
    /// Total number of requests
    #[arg(short = 'n', long, value_name = "N", conflicts_with = "duration")]
    pub(crate) requests: Option<u64>,
    /// Duration of the run, as in 30s
    #[arg(short, long, value_name = "TIME")]
    pub(crate) duration: Option<Time>,
    /// Fixed rate in requests per second; latency counts from each request's scheduled time
    #[arg(short, long, value_name = "N")]
    pub(crate) rate: Option<u64>,
    /// Weights of the operations get, set, del, incr and ttl
    #[arg(short, long, value_name = "MIX", default_value = "get=80,set=20")]
    pub(crate) mix: Mix,
    /// Value size in bytes, or a range such as 64-1024
    #[arg(long, value_name = "BYTES", default_value = "64")]
    pub(crate) value_size: Lengths,
    /// Number of distinct keys
    #[arg(short, long, value_name = "N", default_value_t = 100_000)]
    pub(crate) keys: u64,
    /// Key prefix
    #[arg(long, value_name = "TEXT", default_value = "bench:")]
    pub(crate) key_prefix: String,
    /// Use a Zipf key distribution with this exponent, between 0 and 1 (default: uniform)
    #[arg(long, value_name = "THETA")]
    pub(crate) zipf: Option<f64>,
    #[command(flatten)]
    pub(crate) ttl: TimeToLive,
    /// Read consistency
    #[arg(long)]
    pub(crate) consistency: Option<Consistency>,
    /// Random seed; the same seed sends the same requests
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) seed: u64,
    /// Write every key once before the run
    #[arg(long)]
    pub(crate) preload: bool,
    /// Warm-up time, excluded from the results
    #[arg(long, value_name = "TIME")]
    pub(crate) warmup: Option<Time>,
    /// Abort if no server is reachable for this long
    #[arg(long, value_name = "TIME", default_value = "30s")]
    pub(crate) max_outage: Time,
    /// Number of threads (default: half the CPU cores)
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<usize>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Restore {
    /// Backup file or URL; DIR/latest and s3://BUCKET/PREFIX select the newest backup. The data directory must be empty or absent
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) home: Home,
    /// How to restore TTLs
    #[arg(long, value_enum, default_value_t)]
    pub(crate) ttl: RestoredTtl,
    /// Restore only this shard, instead of merging all shards into one cluster
    #[arg(long, value_name = "N")]
    pub(crate) shard: Option<u8>,
    /// Print output as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Recover {
    #[command(flatten)]
    pub(crate) home: Home,
    /// Skip the confirmation prompt
    #[arg(long)]
    pub(crate) yes: bool,
    /// Print output as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Clone, Copy, Debug, Default, ValueEnum)]
pub(crate) enum RestoredTtl {
    /// Keep the original expiry times; keys that expired since the backup are dropped
    #[default]
    Deadline,
    /// Give each key the TTL it had when the backup was taken
    Remaining,
}

impl From<RestoredTtl> for Lifetimes {
    fn from(ttl: RestoredTtl) -> Lifetimes {
        match ttl {
            RestoredTtl::Deadline => Lifetimes::Deadline,
            RestoredTtl::Remaining => Lifetimes::Remaining,
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct Healthcheck {
    /// Check liveness instead of readiness
    #[arg(long)]
    pub(crate) live: bool,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Config {
    #[command(subcommand)]
    pub(crate) action: ConfigAction,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigAction {
    /// Validate the configuration and the files it refers to
    Check(Settings),
    /// Show every setting with its value and source
    Show(Settings),
}

#[derive(Args, Debug)]
pub(crate) struct Wal {
    #[command(subcommand)]
    pub(crate) action: WalAction,
}

#[derive(Debug, Subcommand)]
pub(crate) enum WalAction {
    /// List segments and records
    Inspect(Files),
    /// Verify every record
    Verify(Files),
}

#[derive(Args, Debug)]
pub(crate) struct Snapshot {
    #[command(subcommand)]
    pub(crate) action: SnapshotAction,
}

#[derive(Debug, Subcommand)]
pub(crate) enum SnapshotAction {
    /// Take a snapshot in the node's data directory without truncating the WAL
    Take(Server),
    /// Verify a snapshot or backup file
    Verify(Files),
}

#[derive(Args, Debug)]
pub(crate) struct Files {
    /// Snapshot, backup file or URL (snapshot verify), or WAL or data directory (wal)
    pub(crate) path: PathBuf,
    /// Print output as JSON
    #[arg(long)]
    pub(crate) json: bool,
}
