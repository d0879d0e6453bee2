//! The arguments of the command line.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};

use super::accounts::{Audit, Login, Token, User};
use super::cluster::{Cluster, Lifecycle};
use super::home::Home;
pub(crate) use super::home::Settings;
pub(crate) use super::server::Server;
use crate::cli::key;
use crate::cli::load::{Lengths, Mix, Time};
use crate::cli::time::{self, TimeToLive};
use crate::model::Ttl as Lifetime;
use crate::raft::Lifetimes;

/// A replicated in-memory key-value store. Without a command it serves.
#[derive(Debug, Parser)]
#[command(name = "kvorum", version, args_conflicts_with_subcommands = true, after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    /// When to use colours; `auto`: on a terminal, unless NO_COLOR is set
    #[arg(long, global = true, value_enum, default_value_t, value_name = "WHEN")]
    pub(crate) color: Colour,
    #[command(flatten)]
    pub(crate) settings: Settings,
}

const EXAMPLES: &str = "\
Examples:
  kvorum                                  run a node with its data in ./data
  kvorum set greeting hello --ttl 60s
  kvorum get greeting
  kvorum keys --prefix user: --long
  kvorum batch steps.json
  kvorum backup store.backup

Client commands ask the server of --url or KVORUM_URL. Once there are users they need `kvorum login`, or --data-dir on the node's machine. Exit statuses are in the manual: kvorum man";

/// When to use colours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Colour {
    /// On a terminal, unless NO_COLOR is set
    #[default]
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a node (the default)
    Serve(Settings),
    /// Print the value of a key, byte for byte
    Get(Get),
    /// Write a key
    #[command(visible_alias = "put")]
    Set(Set),
    /// Remove keys
    #[command(visible_alias = "delete")]
    Del(Del),
    /// Add to a number
    Incr(Incr),
    /// Print how long a key has left (in milliseconds, unless on a terminal), or "none"; or change it
    Ttl(Ttl),
    /// List keys
    #[command(visible_alias = "list")]
    Keys(Keys),
    /// Remove every key
    Clear(Clear),
    /// Do several steps, or none of them
    Batch(Batch),
    /// Log in, and keep a token for the commands that follow
    Login(Login),
    /// End the token that `login` kept
    Logout(Server),
    /// Look at users, and change them
    #[command(subcommand)]
    User(User),
    /// Make tokens for programs, and end them
    #[command(subcommand)]
    Token(Token),
    /// Print the actions on accounts, members and settings through the node
    Audit(Audit),
    /// Print figures of the node
    Stats(Server),
    /// Look at the cluster, and change it
    #[command(subcommand)]
    Cluster(Cluster),
    /// Commands for orchestrators
    #[command(subcommand)]
    Lifecycle(Lifecycle),
    /// Take a snapshot and drop the log behind it
    Compact(Server),
    /// Put load on servers and measure what they do
    Bench(Bench),
    /// Stream a backup of the store into a file, and check it
    Backup(Backup),
    /// Create a new cluster from a backup, in an empty data directory
    Restore(Restore),
    /// Last resort when most voters are lost for good: make this node a cluster of its own
    Recover(Recover),
    /// Run no node, but keep its container alive while somebody works in its data directory
    Maintenance(Settings),
    /// Ask whether the node is ready; for container health checks
    #[command(visible_alias = "ping")]
    Healthcheck(Healthcheck),
    /// Check or show the configuration
    Config(Config),
    /// Print the OpenAPI document of the HTTP API
    Openapi,
    /// Look at the log of a stopped node
    Wal(Wal),
    /// Take a snapshot on a node, or check a snapshot file
    Snapshot(Snapshot),
    /// Create the secret or the certificates that a new cluster needs
    Generate(Generate),
    /// Print the script that completes this command line in a shell
    Completions(Completions),
    /// Print the manual page, or write one for each command
    Man(Man),
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Consistency {
    /// The answer has every write that was acknowledged before
    Linearizable,
    /// The leader trusts its lease
    Lease,
    /// The state of the asked node, which may be behind
    Stale,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Protocol {
    /// The HTTP API
    Http,
    /// RESP, the protocol of Redis
    Resp,
}

#[derive(Args, Debug)]
pub(crate) struct Get {
    /// The key, as `kvorum keys` prints it
    #[arg(value_parser = key::parser())]
    pub(crate) key: OsString,
    /// How fresh the answer must be
    #[arg(long)]
    pub(crate) consistency: Option<Consistency>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// The key, as `kvorum keys` prints it
    #[arg(value_parser = key::parser())]
    pub(crate) key: OsString,
    /// The value, or - to read it from standard input
    #[arg(allow_hyphen_values = true, required_unless_present = "file")]
    pub(crate) value: Option<OsString>,
    /// Read the value from this file
    #[arg(long, value_name = "FILE", conflicts_with = "value")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) ttl: TimeToLive,
    /// Keep the deadline that the key has
    #[arg(long, conflicts_with_all = ["time", "ttl_ms"])]
    pub(crate) keep_ttl: bool,
    /// Write only if the key has this version
    #[arg(long, value_name = "VERSION", conflicts_with = "if_absent")]
    pub(crate) if_version: Option<u64>,
    /// Write only if the key is absent
    #[arg(long)]
    pub(crate) if_absent: bool,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Del {
    /// The keys, each removed on its own
    #[arg(required = true, value_name = "KEY", value_parser = key::parser())]
    pub(crate) keys: Vec<OsString>,
    /// Remove only if the key has this version
    #[arg(long, value_name = "VERSION")]
    pub(crate) if_version: Option<u64>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Incr {
    /// The key, as `kvorum keys` prints it
    #[arg(value_parser = key::parser())]
    pub(crate) key: OsString,
    /// The number to add
    #[arg(long, value_name = "N", default_value_t = 1, allow_negative_numbers = true)]
    pub(crate) by: i64,
    #[command(flatten)]
    pub(crate) ttl: TimeToLive,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Keys {
    /// Only keys that begin with this
    #[arg(long, value_name = "PREFIX", default_value = "")]
    pub(crate) prefix: OsString,
    /// Stop after this many keys
    #[arg(long, value_name = "N")]
    pub(crate) limit: Option<u64>,
    /// Show size, version and time to live too
    #[arg(short, long)]
    pub(crate) long: bool,
    /// Print the values too (with --json only)
    #[arg(long, requires = "json")]
    pub(crate) values: bool,
    /// How fresh the answers must be
    #[arg(long)]
    pub(crate) consistency: Option<Consistency>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Clear {
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Batch {
    /// The steps as JSON: a document {"steps": [...]}, a list, or a step a line; - for standard input
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Completions {
    /// The shell
    pub(crate) shell: clap_complete::Shell,
}

#[derive(Args, Debug)]
pub(crate) struct Man {
    /// Write a page for each command into this directory
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
}

#[derive(Args, Debug)]
pub(crate) struct Ttl {
    /// The key, as `kvorum keys` prints it
    #[arg(value_parser = key::parser())]
    pub(crate) key: OsString,
    /// Let the key expire after this time, as in 500ms, 60s, 5m, 12h or 7d
    #[arg(long, value_name = "TIME", value_parser = time::ttl, conflicts_with_all = ["persist", "consistency"])]
    pub(crate) set: Option<Lifetime>,
    /// Let the key expire after this many milliseconds
    #[arg(long, value_name = "MS", value_parser = time::ttl_ms, hide = true)]
    #[arg(conflicts_with_all = ["set", "persist", "consistency"])]
    pub(crate) set_ms: Option<Lifetime>,
    /// Remove the deadline, so that the key stays
    #[arg(long, conflicts_with = "consistency")]
    pub(crate) persist: bool,
    /// How fresh the answer must be
    #[arg(long)]
    pub(crate) consistency: Option<Consistency>,
    #[command(flatten)]
    pub(crate) server: Server,
}

/// Without --requests and --duration it runs for ten seconds. Several servers are given as a list with commas.
#[derive(Args, Debug)]
pub(crate) struct Bench {
    /// Connections, each with one request at a time, or as many as --pipeline says
    #[arg(short, long, value_name = "N", default_value_t = 50)]
    pub(crate) connections: usize,
    /// Protocol; for resp, --url is redis://HOST:PORT, and an http:// URL gives only the host
    #[arg(long, value_enum, default_value_t = Protocol::Http)]
    pub(crate) protocol: Protocol,
    /// Send this many requests at a time on each connection; only with --protocol resp
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) pipeline: usize,
    /// End after this many requests
    #[arg(short = 'n', long, value_name = "N", conflicts_with = "duration")]
    pub(crate) requests: Option<u64>,
    /// End after this time, as in 30s
    #[arg(short, long, value_name = "TIME")]
    pub(crate) duration: Option<Time>,
    /// Send this many requests a second, whatever the server does, and measure from when each was due
    #[arg(short, long, value_name = "N")]
    pub(crate) rate: Option<u64>,
    /// Operations with their weights: get, set, del, incr and ttl
    #[arg(short, long, value_name = "MIX", default_value = "get=80,set=20")]
    pub(crate) mix: Mix,
    /// Bytes of a value, or a range of them, as in 64-1024
    #[arg(long, value_name = "BYTES", default_value = "64")]
    pub(crate) value_size: Lengths,
    /// How many keys there are
    #[arg(short, long, value_name = "N", default_value_t = 100_000)]
    pub(crate) keys: u64,
    /// Prefix of all keys
    #[arg(long, value_name = "TEXT", default_value = "bench:")]
    pub(crate) key_prefix: String,
    /// Choose keys by Zipf's law with this theta, between 0 and 1, instead of all equally often
    #[arg(long, value_name = "THETA")]
    pub(crate) zipf: Option<f64>,
    #[command(flatten)]
    pub(crate) ttl: TimeToLive,
    /// How fresh answers must be
    #[arg(long)]
    pub(crate) consistency: Option<Consistency>,
    /// Runs with the same seed send the same requests
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) seed: u64,
    /// Write every key once before the run
    #[arg(long)]
    pub(crate) preload: bool,
    /// Run this long before counting
    #[arg(long, value_name = "TIME")]
    pub(crate) warmup: Option<Time>,
    /// Give up if no server could be reached for this long
    #[arg(long, value_name = "TIME", default_value = "30s")]
    pub(crate) max_outage: Time,
    /// Threads; by default half as many as there are cores
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<usize>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Backup {
    /// The file, or - for standard output (which checks nothing but the length of the backup)
    pub(crate) file: PathBuf,
    /// Replace the file if it exists
    #[arg(long)]
    pub(crate) force: bool,
    /// FILE is a directory: name the backup after its time, and keep only the newest N there
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..), conflicts_with = "force")]
    pub(crate) keep: Option<u16>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Restore {
    /// The backup; DIR/latest is the newest one in DIR. The data directory must be empty, or not exist yet
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) home: Home,
    /// When the keys of the backup expire
    #[arg(long, value_enum, default_value_t)]
    pub(crate) ttl: RestoredTtl,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// The new cluster has exactly the data on the disk of this stopped node. It may have writes that were never
/// acknowledged, and lacks acknowledged ones that only the lost nodes had. The other nodes must be emptied before they
/// join again. The old files move into a directory below the data directory; nothing is deleted.
#[derive(Args, Debug)]
pub(crate) struct Recover {
    #[command(flatten)]
    pub(crate) home: Home,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Clone, Copy, Debug, Default, ValueEnum)]
pub(crate) enum RestoredTtl {
    /// At their old deadlines: keys whose time ran out since the backup are gone
    #[default]
    Deadline,
    /// Each key has as long left as when the backup was taken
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
    /// Ask only whether the process lives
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
    /// Check the configuration, and the files that it names
    Check(Settings),
    /// Print every setting with its value and its source
    Show(Settings),
}

#[derive(Args, Debug)]
pub(crate) struct Generate {
    #[command(subcommand)]
    pub(crate) action: GenerateAction,
}

#[derive(Debug, Subcommand)]
pub(crate) enum GenerateAction {
    /// Write a random secret to each file that does not exist, as for cluster.secret_file
    Secret(SecretFiles),
    /// Write an authority and a certificate for all nodes, unless there is one that holds for two more months
    Certificates(Certificates),
}

#[derive(Args, Debug)]
pub(crate) struct Certificates {
    /// The directory for ca.pem, ca-key.pem, cert.pem and key.pem; only the owner can read them
    #[arg(value_hint = clap::ValueHint::DirPath)]
    pub(crate) dir: PathBuf,
    /// Names and addresses by which clients and members reach the nodes, separated by commas
    #[arg(long, value_name = "HOST", value_delimiter = ',', default_value = "localhost,127.0.0.1")]
    pub(crate) host: Vec<String>,
    /// Make a new certificate even if the old one holds, for example because there are new names
    #[arg(long)]
    pub(crate) renew: bool,
}

#[derive(Args, Debug)]
pub(crate) struct SecretFiles {
    /// The files; only their owner can read them
    #[arg(required = true)]
    pub(crate) files: Vec<PathBuf>,
    /// Replace the secret while the nodes run. It takes ten seconds, and all nodes must read this one file
    #[arg(long)]
    pub(crate) exchange: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Wal {
    #[command(subcommand)]
    pub(crate) action: WalAction,
}

#[derive(Debug, Subcommand)]
pub(crate) enum WalAction {
    /// Print segments and records
    Inspect(Files),
    /// Check every record
    Verify(Files),
}

#[derive(Args, Debug)]
pub(crate) struct Snapshot {
    #[command(subcommand)]
    pub(crate) action: SnapshotAction,
}

#[derive(Debug, Subcommand)]
pub(crate) enum SnapshotAction {
    /// Have a node take a snapshot into its data directory, without touching the log
    Take(Server),
    /// Check a whole snapshot file, or a backup
    Verify(Files),
}

#[derive(Args, Debug)]
pub(crate) struct Files {
    /// The file or directory
    pub(crate) path: PathBuf,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
