//! Arguments of `cluster` and `lifecycle`.

use clap::builder::{
    BoolishValueParser, PossibleValue, PossibleValuesParser, StringValueParser, TypedValueParser,
};
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches, Subcommand, value_parser};
use serde_json::{Map, Value};

use super::accounts::Login;
use super::home::Home;
use super::server::Server;
use crate::model::{Policy, Setting, SettingType};
use crate::server::config::Size;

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
    PreStop(PreStop),
    /// Test a cluster after its deployment
    ///
    /// Writes a key on one node, reads it on another, and deletes it through --url. Then it checks the settings of each shard.
    /// With --name, it logs in first.
    Test(Box<DeploymentTest>),
}

#[derive(Args, Debug)]
pub(crate) struct PreStop {
    /// Stop waiting after this many seconds (lifecycle.wait_s)
    #[arg(long, value_name = "S")]
    pub(crate) wait_s: Option<u64>,
    /// Wait up to this many seconds instead, as long as the leader rejects the stop
    #[arg(long, env = "KVORUM_QUORUM_WAIT_S", value_name = "S", default_value_t = 0)]
    pub(crate) quorum_wait_s: u64,
    /// Use this URL instead of the socket in the data directory
    #[arg(long, env = "KVORUM_URL", value_name = "URL")]
    pub(crate) url: Option<String>,
    #[command(flatten)]
    pub(crate) home: Home,
    /// Print output as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Args, Debug)]
pub(crate) struct DeploymentTest {
    /// Key to write and delete
    #[arg(value_name = "KEY")]
    pub(crate) test_key: String,
    /// URL of the node that writes the key
    #[arg(long, value_name = "URL")]
    pub(crate) write_at: String,
    /// URL of the node that reads the key
    #[arg(long, value_name = "URL")]
    pub(crate) read_at: String,
    /// SHA-1 of the settings file of a shard, and the shard's URL; can be repeated
    #[arg(long, value_name = "SHA1=URL", value_parser = shard_file)]
    pub(crate) shard: Vec<(String, String)>,
    /// Wait this many seconds for a changed settings file or password to reach the nodes
    #[arg(long, value_name = "S", default_value_t = 150)]
    pub(crate) wait_s: u64,
    #[command(flatten)]
    pub(crate) login: Login,
    #[command(flatten, next_help_heading = "Expected settings")]
    pub(crate) settings: SettingFlags,
}

fn shard_file(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(sha1, url)| (sha1.to_owned(), url.to_owned())).ok_or("expected SHA1=URL")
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
