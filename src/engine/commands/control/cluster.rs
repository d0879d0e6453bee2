//! Commands that clients of a Redis cluster send.

use crate::engine::commands::spec::{Control, Family, row};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("cluster", &[
    row("asking", 1, "", "3.0.0", "fast connection").summary("Has no effect: no node replies with ASK").control(Control::Ok),
    row("cluster", -2, "", "3.0.0", "never_waits").summary("Reports the cluster topology").control(Control::Container),
    row("cluster|countkeysinslot", 3, "slot", "3.0.0", "stale")
        .summary("Returns the number of keys in a hash slot").control(Control::ClusterCountkeysinslot),
    row("cluster|getkeysinslot", 4, "slot count", "3.0.0", "stale random")
        .summary("Returns keys in a hash slot").control(Control::ClusterGetkeysinslot),
    row("cluster|help", 2, "", "5.0.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("cluster|info", 2, "", "3.0.0", "stale random").summary("Returns the cluster state").control(Control::ClusterInfo),
    row("cluster|keyslot", 3, "key", "3.0.0", "stale")
        .summary("Returns the hash slot of a key").control(Control::ClusterKeyslot),
    row("cluster|myid", 2, "", "3.0.0", "stale").summary("Returns the ID of this node").control(Control::ClusterMyid),
    row("cluster|myshardid", 2, "", "7.2.0", "stale random")
        .summary("Returns the ID of this node's shard").control(Control::ClusterMyshardid),
    row("cluster|nodes", 2, "", "3.0.0", "stale random").summary("Lists the members of all shards").control(Control::ClusterNodes),
    row("cluster|replicas", 3, "node-id", "5.0.0", "stale random")
        .summary("Lists the replicas of a master").control(Control::ClusterReplicas),
    row("cluster|shards", 2, "", "7.0.0", "stale random loading")
        .summary("Lists the shards with their hash slots and members").control(Control::ClusterShards),
    row("cluster|slaves", 3, "node-id", "3.0.0", "stale random")
        .summary("The old name of REPLICAS").control(Control::ClusterReplicas),
    row("cluster|slots", 2, "", "3.0.0", "stale random loading")
        .summary("Returns the mapping of hash slots to members").control(Control::ClusterSlots),
    row("readonly", 1, "", "3.0.0", "loading stale fast connection sets_up")
        .summary("Allows stale reads from this node").control(Control::Readonly),
    row("readwrite", 1, "", "3.0.0", "loading stale fast connection sets_up")
        .summary("Disables stale reads for this connection").control(Control::Readwrite),
]);
