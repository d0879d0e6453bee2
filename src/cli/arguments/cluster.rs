//! Arguments of `cluster` and `lifecycle`.

use clap::builder::{
    BoolishValueParser, PossibleValue, PossibleValuesParser, StringValueParser, TypedValueParser,
};
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches, Subcommand, value_parser};
use serde_json::{Map, Value};

use super::home::Home;
use super::server::Server;
use crate::config::Size;
use crate::model::{Policy, Setting, SettingType};

#[derive(Debug, Subcommand)]
pub(crate) enum Cluster {
    /// Show the cluster's health, leader and members
    Status {
        /// Exit with status 1 unless the cluster is healthy, as a script needs before it restarts the next node
        #[arg(long)]
        check: bool,
        #[command(flatten)]
        server: Server,
    },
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
    #[command(flatten)]
    pub(crate) change: SettingFlags,
    /// Change nothing if the new settings would evict keys, or leave the policy noeviction
    #[arg(long, env = "KVORUM_KEEP_KEYS", value_parser = BoolishValueParser::new())]
    pub(crate) keep_keys: bool,
    /// Change nothing, and fail unless the cluster has these settings and its members have applied their files
    #[arg(long)]
    pub(crate) check: bool,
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
        /// Wait up to this many seconds instead, as long as the leader rejects the stop
        #[arg(long, env = "KVORUM_QUORUM_WAIT_S", value_name = "S", default_value_t = 0)]
        quorum_wait_s: u64,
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

/// A flag for each named row of the table of settings. The values are those of the HTTP API.
#[derive(Debug, Default)]
pub(crate) struct SettingFlags(pub(crate) Map<String, Value>);

impl Args for SettingFlags {
    fn augment_args(command: Command) -> Command {
        command.args(Setting::named().map(|(name, setting)| {
            let flag =
                Arg::new(name).long(&*name.replace('_', "-").leak()).help(setting.help.replace('`', ""));
            match setting.kind {
                SettingType::Size => flag
                    .value_name("SIZE")
                    .help(format!("{} [example: 8MiB]", setting.help))
                    .value_parser(|text: &str| text.parse().map(|Size(bytes)| Value::from(bytes))),
                SettingType::Integer => {
                    flag.value_name("N").value_parser(value_parser!(u64).map(Value::from))
                }
                SettingType::Policy => flag.value_name("POLICY").hide_possible_values(true).value_parser(
                    PossibleValuesParser::new(
                        Policy::ALL
                            .map(|policy| PossibleValue::new(policy.name()).alias(policy.redis_name())),
                    )
                    .map(Value::from),
                ),
                SettingType::Switch => flag
                    .value_name("yes|no")
                    .hide_possible_values(true)
                    .value_parser(BoolishValueParser::new().map(Value::from)),
                SettingType::Events | SettingType::Prefixes => {
                    flag.value_name("VALUE").value_parser(StringValueParser::new().map(Value::from))
                }
            }
        }))
    }

    fn augment_args_for_update(command: Command) -> Command {
        SettingFlags::augment_args(command)
    }
}

impl FromArgMatches for SettingFlags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<SettingFlags, clap::Error> {
        let mut flags = SettingFlags::default();
        flags.update_from_arg_matches(matches)?;
        Ok(flags)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.extend(
            Setting::named()
                .filter_map(|(name, _)| Some((name.to_owned(), matches.get_one::<Value>(name)?.clone()))),
        );
        Ok(())
    }
}
