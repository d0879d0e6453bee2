//! Arguments of `cluster` and `lifecycle`.

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};

use super::home::Home;
use super::server::Server;
use crate::config::Size;
use crate::model::Eviction;

#[derive(Debug, Subcommand)]
pub(crate) enum Cluster {
    /// Print the leader, the state of the cluster and its members
    Status(Server),
    /// List the members
    Members(Server),
    /// Admit a node that waits for a cluster
    Add {
        /// Host and port at which the node listens for peers
        address: String,
        #[command(flatten)]
        server: Server,
    },
    /// Remove a member for good
    Remove(OfMember),
    /// Make a learner a voter
    Promote(OfMember),
    /// Transfer leadership
    Transfer {
        /// Id of the new leader; by default the voter that has most of the log
        to: Option<u64>,
        #[command(flatten)]
        server: Server,
    },
    /// Make the asked node leave the cluster for good; its process ends
    Leave(Server),
    /// Print the settings that all members share, or change some
    Settings(ClusterSettings),
    /// Print the level, or raise it
    Level {
        #[command(subcommand)]
        action: LevelAction,
    },
}

#[derive(Args, Debug)]
pub(crate) struct OfMember {
    /// The id of the member
    pub(crate) id: u64,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Args, Debug)]
pub(crate) struct ClusterSettings {
    /// Most accounted bytes, as in 1GiB; 0: no limit
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_bytes: Option<Size>,
    /// Most keys; 0: no limit
    #[arg(long, value_name = "N")]
    pub(crate) max_keys: Option<u64>,
    /// Policy that makes room at the limits
    #[arg(long, value_name = "POLICY", value_parser = PossibleValuesParser::new(Eviction::ALL.map(Eviction::name)))]
    pub(crate) eviction: Option<String>,
    /// Longest value, as in 8MiB
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_value_bytes: Option<Size>,
    /// How many members are to vote, an odd number; 0: as many as there are
    #[arg(long, value_name = "N")]
    pub(crate) voters: Option<u64>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Debug, Subcommand)]
pub(crate) enum LevelAction {
    /// Print the level in force
    Show(Server),
    /// Raise the level; there is no way back
    Raise {
        /// The new level; by default the highest that the asked node understands
        level: Option<u16>,
        #[command(flatten)]
        server: Server,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum Lifecycle {
    /// Wait until the node may stop without the others losing their quorum; for orchestrators, before they stop it.
    ///
    /// It asks the node over the socket in its data directory, without URL and credentials.
    PreStop {
        /// Go on without permission after this many seconds (lifecycle.wait_s)
        #[arg(long, value_name = "S")]
        wait_s: Option<u64>,
        /// Ask the API of a node, instead of the socket in the data directory
        #[arg(long, env = "KVORUM_URL", value_name = "URL")]
        url: Option<String>,
        #[command(flatten)]
        home: Home,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
}
