//! Commands that clients of Redis Sentinel send.

use crate::engine::commands::spec::{Control, Family, row};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("sentinel", &[
    row("sentinel", -2, "", "2.8.4", "never_waits").summary("Reports the nodes as Sentinel does").control(Control::Container),
    row("sentinel|ckquorum", 3, "master-name", "2.8.4", "noscript loading stale")
        .summary("Checks whether this node reaches a majority").control(Control::SentinelCkquorum),
    row("sentinel|get-master-addr-by-name", 3, "master-name", "2.8.4", "noscript loading stale no_auth")
        .summary("Returns the address of this node, or null without a quorum").control(Control::SentinelAddress),
    row("sentinel|get-primary-addr-by-name", 3, "primary-name", "8.0.0", "noscript loading stale no_auth")
        .summary("The name of Valkey for GET-MASTER-ADDR-BY-NAME").control(Control::SentinelAddress),
    row("sentinel|help", 2, "", "6.2.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("sentinel|master", 3, "master-name", "2.8.4", "noscript loading stale no_auth")
        .summary("Describes this node as the master").control(Control::SentinelMaster),
    row("sentinel|masters", 2, "", "2.8.4", "noscript loading stale no_auth")
        .summary("Describes this node as the master of each configured name").control(Control::SentinelMasters),
    row("sentinel|myid", 2, "", "6.2.0", "noscript loading stale")
        .summary("Returns the ID of this node").control(Control::ClusterMyid),
    row("sentinel|primaries", 2, "", "8.0.0", "noscript loading stale no_auth")
        .summary("The name of Valkey for MASTERS").control(Control::SentinelMasters),
    row("sentinel|primary", 3, "primary-name", "8.0.0", "noscript loading stale no_auth")
        .summary("The name of Valkey for MASTER").control(Control::SentinelMaster),
    row("sentinel|replicas", 3, "master-name", "5.0.0", "noscript loading stale no_auth")
        .summary("Lists the followers if the leader is the master").control(Control::SentinelReplicas),
    row("sentinel|sentinels", 3, "master-name", "2.8.4", "noscript loading stale no_auth")
        .summary("Lists the other members").control(Control::SentinelSentinels),
    row("sentinel|slaves", 3, "master-name", "2.8.0", "noscript loading stale no_auth")
        .summary("Lists the followers if the leader is the master").control(Control::SentinelReplicas),
]);
