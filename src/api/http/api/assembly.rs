//! All groups of operations together.

use std::sync::Arc;
use std::time::Duration;

use super::accounts::Accounts;
use super::backups::Backups;
use super::cluster::Cluster;
use super::context::ApiContext;
use super::deadlines::Deadlines;
use super::eviction::Eviction;
use super::keys::Keys;
use super::many::Many;
use super::node::Node;
use super::probes::Probes;
use super::shards::Shards;
use super::upstash::Upstash;
use super::users::Users;
use super::watch::Watches;
use crate::service::{Consistency, Gate};

/// Every operation of one node.
pub(crate) type Api = (
    Keys,
    Deadlines,
    Many,
    Watches,
    Upstash,
    Cluster,
    Shards,
    Eviction,
    Accounts,
    Users,
    Node,
    Backups,
    Probes,
);

/// The operations on the service behind `gate`.
pub(crate) fn api(gate: Arc<Gate>, default_consistency: Consistency, body_timeout: Duration) -> Api {
    let context = Arc::new(ApiContext::new(gate, default_consistency, body_timeout));
    let context = || Arc::clone(&context);
    (
        Keys(context()),
        Deadlines(context()),
        Many(context()),
        Watches(context()),
        Upstash(context()),
        Cluster(context()),
        Shards(context()),
        Eviction(context()),
        Accounts(context()),
        Users(context()),
        Node(context()),
        Backups(context()),
        Probes(context()),
    )
}
