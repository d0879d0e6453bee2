//! Arguments of `cluster` and `lifecycle`.

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};

use super::home::Home;
use super::server::Server;
use crate::config::Size;
use crate::model::Policy;

#[derive(Debug, Subcommand)]
pub(crate) enum Cluster {
    /// Show the cluster's health, leader and members
    Status(Server),
    /// List members
    Members(Server),
    /// Add a node that is waiting to join a cluster
    Add {
        /// Peer address of the node, as HOST:PORT
        address: String,
        #[command(flatten)]
        server: Server,
    },
    /// Remove a member permanently
    Remove(OfMember),
    /// Promote a learner to voter
    Promote(OfMember),
    /// Transfer leadership
    Transfer {
        /// ID of the new leader (default: the most up-to-date voter)
        to: Option<u64>,
        #[command(flatten)]
        server: Server,
    },
    /// Remove the target node from the cluster permanently and shut it down
    Leave(Server),
    /// Show or change the cluster-wide settings
    Settings(ClusterSettings),
    /// Show or raise the feature level
    Level {
        #[command(subcommand)]
        action: LevelAction,
    },
}

#[derive(Args, Debug)]
pub(crate) struct OfMember {
    /// Member ID
    pub(crate) id: u64,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct ClusterSettings {
    /// Maximum accounted bytes, as in 1GiB; 0 for no limit
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_bytes: Option<Size>,
    /// Maximum number of keys; 0 for no limit
    #[arg(long, value_name = "N")]
    pub(crate) max_keys: Option<u64>,
    /// Eviction policy when a limit is reached
    #[arg(long, value_name = "POLICY", value_parser = PossibleValuesParser::new(Policy::ALL.map(Policy::name)))]
    pub(crate) eviction: Option<String>,
    /// Maximum value size, as in 8MiB
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_value_bytes: Option<Size>,
    /// Target number of voters (odd); 0 for the largest odd number of eligible members
    #[arg(long, value_name = "N")]
    pub(crate) voters: Option<u64>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Debug, Subcommand)]
pub(crate) enum LevelAction {
    /// Show the current feature level
    Show(Server),
    /// Raise the feature level (irreversible)
    Raise {
        /// New feature level (default: the highest that the target node supports)
        level: Option<u16>,
        #[command(flatten)]
        server: Server,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum Lifecycle {
    /// Wait until the node can stop without the cluster losing quorum
    ///
    /// Orchestrators run this before they stop a node. It uses the socket in the data directory and needs no URL or login.
    PreStop {
        /// Stop waiting after this many seconds (lifecycle.wait_s)
        #[arg(long, value_name = "S")]
        wait_s: Option<u64>,
        /// Use this URL instead of the socket in the data directory
        #[arg(long, env = "KVORUM_URL", value_name = "URL")]
        url: Option<String>,
        #[command(flatten)]
        home: Home,
        /// Print output as JSON
        #[arg(long)]
        json: bool,
    },
}
