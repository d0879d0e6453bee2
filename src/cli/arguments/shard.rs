//! Arguments of `shard`.

use clap::{Args, Subcommand};

use super::server::Server;
use crate::cli::load::Time;
use crate::config::Size;

#[derive(Debug, Subcommand)]
pub(crate) enum Shard {
    /// List shards and running moves
    List(Server),
    /// Add an empty cluster as a shard, or readmit a restored shard
    ///
    /// A new shard owns no hash slots until `kvorum shard rebalance`. With two or more shards, MULTI, scripts, MSET,
    /// RENAME and batches must keep to one hash slot.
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
    /// Only check that the cluster can be added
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
