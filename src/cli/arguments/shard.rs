//! Arguments of `shard`.

use std::ffi::OsString;

use clap::{Args, Subcommand, ValueEnum};

use super::database;
use super::server::Server;
use super::units::Time;
use crate::cli::key;
use crate::server::config::Size;

#[derive(Debug, Subcommand)]
pub(crate) enum Shard {
    /// List shards, running moves and placement rules
    List(Server),
    /// Set or remove the placement rule for a database, a key prefix, or all keys
    ///
    /// The rule with the longest prefix applies to a key, and at equal length the rule with a database. Keys without a
    /// rule are spread. A rule moves no key, so set it before you add the second shard.
    Place(Placement),
    /// Add an empty cluster as a shard, or readmit a restored shard
    ///
    /// A new shard owns no hash slots until `kvorum shard rebalance`. With two or more shards, MULTI, scripts, MSET,
    /// RENAME and batches must keep to one hash slot, unless `kvorum shard place` has set a rule for their keys.
    Add(Addition),
    /// Move hash slots until the shards hold equal bytes, and wait for the moves
    ///
    /// The shards carry out the moves, so Ctrl-C does not stop them. Run the command again to follow them.
    Rebalance(Moves),
    /// Move all hash slots off a shard, and wait until it has left
    Remove {
        /// Shard ID
        id: u8,
        /// Skip the confirmation prompt
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        moves: Moves,
    },
    /// Cancel the moves that have not finished
    Cancel(Server),
}

#[derive(Args, Debug)]
pub(crate) struct Placement {
    /// Placement of the keys
    pub(crate) mode: Mode,
    #[command(flatten)]
    pub(crate) scope: Scope,
    /// Retry for this long while a node is unreachable or has no leader, as in 30s or 10m
    #[arg(long, env = "KVORUM_WAIT", value_name = "TIME")]
    pub(crate) wait: Option<Time>,
    /// Only check that the rule can be changed
    #[arg(long)]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) server: Server,
}

/// The keys of a placement or eviction rule.
#[derive(Args, Debug)]
pub(crate) struct Scope {
    /// Cover only this database, from 0 to 15 (default: all databases)
    #[arg(long, value_name = "N", value_parser = database::parse)]
    pub(crate) database: Option<u8>,
    /// Cover only the keys with this prefix; write a binary prefix as base64:DATA (default: all keys)
    #[arg(long, value_name = "PREFIX", value_parser = key::parser())]
    pub(crate) prefix: Option<OsString>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Mode {
    /// On shard 0; transactions, scripts and blocking pops may use any of these keys
    Together,
    /// By hash slot; MSET, MULTI and blocking pops are divided, and are atomic within each shard only
    Split,
    /// By hash slot; an atomic request must keep to one hash slot
    Spread,
    /// Remove the rule
    None,
}

impl Mode {
    /// The name in the HTTP API.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Mode::Together => "together",
            Mode::Split => "split",
            Mode::Spread => "spread",
            Mode::None => "none",
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct Addition {
    /// Peer address of a member of the cluster, as HOST:PORT
    #[arg(value_name = "PEER_ADDRESS")]
    pub(crate) address: String,
    /// Skip the confirmation prompt
    #[arg(long)]
    pub(crate) yes: bool,
    /// Readmit shard 0 although other shards do not respond; they must be lost for good
    #[arg(long)]
    pub(crate) force: bool,
    /// Retry for this long while a node is unreachable or has no leader, as in 30s or 10m
    #[arg(long, env = "KVORUM_WAIT", value_name = "TIME")]
    pub(crate) wait: Option<Time>,
    /// Only check that the cluster can be added, and suggest placement rules
    #[arg(long)]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct Moves {
    /// Only print the planned moves
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Maximum bytes per second, as in 20MiB; at least 64KiB (default: no limit)
    #[arg(long, value_name = "SIZE")]
    pub(crate) rate: Option<Size>,
    #[command(flatten)]
    pub(crate) server: Server,
}
