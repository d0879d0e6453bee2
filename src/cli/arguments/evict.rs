//! Arguments of `evict`.

use clap::{Args, Subcommand, ValueEnum};

use super::server::Server;
use super::shard::Scope;
use super::units::Time;

#[derive(Debug, Subcommand)]
pub(crate) enum Evict {
    /// List the eviction rules, and the keys, bytes and evictions of each class
    List(Server),
    /// Set or remove the eviction rule for a database, a key prefix, collections, or all keys
    ///
    /// The rule with the longest prefix applies to a key, and at equal length the rule with a database. Keys without a
    /// rule are normal. The command returns once every key has its class, which can take a minute on a large store.
    Rule(Rule),
}

#[derive(Args, Debug)]
pub(crate) struct Rule {
    /// Eviction class of the keys
    pub(crate) class: Mode,
    #[command(flatten)]
    pub(crate) scope: Scope,
    /// Cover the keys that are not strings, have no TTL and match no other rule
    #[arg(long, conflicts_with_all = ["database", "prefix"])]
    pub(crate) collections: bool,
    /// Retry for this long while a node is unreachable or has no leader, as in 30s or 10m
    #[arg(long, env = "KVORUM_WAIT", value_name = "TIME")]
    pub(crate) wait: Option<Time>,
    #[command(flatten)]
    pub(crate) server: Server,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Mode {
    /// Never evicted, but they still expire; a write that finds nothing to evict fails
    Never,
    /// Evicted only while they take over half of the space that `never` keys leave, or no normal key can be evicted
    Last,
    /// Evicted by the policy
    Normal,
    /// Remove the rule
    None,
}

impl Mode {
    /// The name in the HTTP API.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Mode::Never => "never",
            Mode::Last => "last",
            Mode::Normal => "normal",
            Mode::None => "none",
        }
    }
}
