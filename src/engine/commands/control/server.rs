//! Commands on the node.

use super::settings::parse_setting;
use crate::engine::commands::leader::Leader;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Control, Family, Spread, row};
use crate::engine::store::{Fault, View};
use crate::model::code::Code;
use crate::model::{Parameter, RegistryChange, Role, Setting, Storage, Timestamp};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("server", &[
    row("bgrewriteaof", 1, "", "1.0.0", "admin noscript")
        .summary("Compacts the log of this node in the background; redis-server writes its append-only files instead").control(Control::Bgrewriteaof),
    row("bgsave", -1, "[SCHEDULE]", "1.0.0", "admin noscript")
        .summary("Runs SAVE in the background").control(Control::Bgsave),
    row("command", -1, "", "2.8.13", "loading stale connection unordered never_waits")
        .summary("Returns details of all commands").control(Control::Command),
    row("command|count", 2, "", "2.8.13", "loading stale connection")
        .summary("Returns the number of commands").control(Control::CommandCount),
    row("command|docs", -2, "[command-name [command-name ...]]", "7.0.0", "loading stale connection unordered")
        .summary("Returns documentation for commands").control(Control::CommandDocs),
    row("command|getkeys", -3, "command [arg [arg ...]]", "2.8.13", "loading stale connection")
        .summary("Extracts the keys from a command").control(Control::CommandGetkeys),
    row("command|getkeysandflags", -3, "command [arg [arg ...]]", "7.0.0", "loading stale connection")
        .summary("Extracts the keys and their access flags from a command").control(Control::CommandGetkeysandflags),
    row("command|help", 2, "", "5.0.0", "loading stale connection")
        .summary("Lists the subcommands").control(Control::Help),
    row("command|info", -2, "[command-name [command-name ...]]", "2.8.13", "loading stale connection unordered")
        .summary("Returns details of the given commands").control(Control::CommandInfo),
    row("command|list", -2, "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]", "7.0.0", "loading stale connection unordered")
        .summary("Lists command names").control(Control::CommandList),
    row("config", -2, "", "2.0.0", "").summary("Reads and changes settings").control(Control::Container),
    row("config|get", -3, "parameter [parameter ...]", "2.0.0", "admin noscript loading stale")
        .summary("Returns settings by their Redis names").control(Control::ConfigGet),
    row("config|help", 2, "", "5.0.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("config|resetstat", 2, "", "2.0.0", "admin noscript loading stale")
        .summary("Resets the Redis statistics of this node").routed("all_nodes", "all_succeeded").control(Control::ConfigResetstat),
    row("config|rewrite", 2, "", "2.8.0", "admin noscript loading stale")
        .summary("Always fails: cluster settings are stored in the Raft log, node settings in the node's file").routed("all_nodes", "all_succeeded").control(Control::ConfigRewrite),
    row("config|set", -4, "parameter value [parameter value ...]", "2.0.0", "admin noscript loading stale")
        .summary("Changes cluster settings").spread(Spread::Shards).control(Control::ConfigSet).on_leader(set_in_registry),
    row("info", -1, "[section [section ...]]", "1.0.0", "loading stale dangerous random never_waits")
        .summary("Returns node and cluster information and statistics").routed("all_shards", "special").control(Control::Info).on_leader(info),
    row("lastsave", 1, "", "1.0.0", "loading stale fast dangerous random")
        .summary("Returns the Unix time of this node's last snapshot, or of the dump of redis-server").control(Control::Lastsave),
    row("latency", -2, "", "2.8.13", "").summary("Reports latency statistics").control(Control::Container),
    row("latency|doctor", 2, "", "2.8.13", "admin noscript loading stale random")
        .summary("Refers to SLOWLOG and LATENCY HISTOGRAM").routed("all_nodes", "special").control(Control::LatencyDoctor),
    row("latency|help", 2, "", "2.8.13", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("latency|histogram", -2, "[command [command ...]]", "7.0.0", "admin noscript loading stale random")
        .summary("Returns latency histograms of commands").routed("all_nodes", "special").control(Control::LatencyHistogram),
    row("latency|history", 3, "event", "2.8.13", "admin noscript loading stale random")
        .summary("Returns an empty list; use SLOWLOG").routed("all_nodes", "special").control(Control::LatencyHistory),
    row("latency|latest", 2, "", "2.8.13", "admin noscript loading stale random")
        .summary("Returns an empty list; use SLOWLOG").routed("all_nodes", "special").control(Control::LatencyLatest),
    row("latency|reset", -2, "[event [event ...]]", "2.8.13", "admin noscript loading stale")
        .summary("Has no effect; use SLOWLOG RESET").routed("all_nodes", "agg_sum").control(Control::LatencyReset),
    row("memory", -2, "", "4.0.0", "").summary("Reports memory usage").control(Control::Container),
    row("memory|doctor", 2, "", "4.0.0", "random")
        .summary("Reports store usage against the memory limit").routed("all_shards", "special").control(Control::MemoryDoctor),
    row("memory|help", 2, "", "4.0.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("memory|purge", 2, "", "4.0.0", "")
        .summary("Has no effect: memory is released automatically").routed("all_shards", "all_succeeded").control(Control::MemoryPurge),
    row("memory|stats", 2, "", "4.0.0", "random").summary("Returns memory usage details").routed("all_shards", "special").control(Control::MemoryStats),
    row("module", -2, "", "4.0.0", "").summary("Reports modules").control(Control::Container),
    row("module|help", 2, "", "5.0.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("module|list", 2, "", "4.0.0", "admin noscript unordered")
        .summary("Returns an empty list: Kvorum has no modules").control(Control::ModuleList),
    row("replconf", -1, "[CAPA capability] [RDB-ONLY flag]", "3.0.0", "admin noscript loading stale allow_busy")
        .summary("Prepares SYNC for redis-cli --rdb").control(Control::Replconf),
    row("replicaof", 3, "<host port | NO ONE>", "5.0.0", "admin noscript stale").summary("Accepts only NO ONE: every node is a master").control(Control::Replicaof),
    row("role", 1, "", "2.8.12", "noscript loading stale fast dangerous")
        .summary("Returns the replication role, which is always master").control(Control::Role),
    row("save", 1, "", "1.0.0", "admin noscript").summary("Takes a snapshot of this node; redis-server writes its dump instead").control(Control::Save),
    row("slaveof", 3, "<host port | NO ONE>", "1.0.0", "admin noscript stale").summary("Accepts only NO ONE: every node is a master").control(Control::Replicaof),
    row("slowlog", -2, "", "2.2.12", "").summary("Inspects the slow log").control(Control::Container),
    row("slowlog|get", -2, "[count]", "2.2.12", "admin loading stale random")
        .summary("Returns the latest slow log entries").routed("all_nodes", "").control(Control::SlowlogGet),
    row("slowlog|help", 2, "", "6.2.0", "loading stale").summary("Lists the subcommands").control(Control::Help),
    row("slowlog|len", 2, "", "2.2.12", "admin loading stale random")
        .summary("Returns the number of slow log entries").routed("all_nodes", "agg_sum").control(Control::SlowlogLen),
    row("slowlog|reset", 2, "", "2.2.12", "admin loading stale")
        .summary("Removes all slow log entries").routed("all_nodes", "all_succeeded").control(Control::SlowlogReset),
    row("sync", 1, "", "1.0.0", "admin noscript").summary("Sends an RDB file of all shards to redis-cli --rdb").control(Control::Sync),
    row("time", 1, "", "2.6.0", "loading stale fast random never_waits")
        .summary("Returns the current time of this node").control(Control::Time).run(time),
]);

#[rustfmt::skip]
pub(crate) const REDIS_SERVER_COMMANDS: Family = Family::new("server", &[
    row("shutdown", -1, "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]", "1.0.0", "admin noscript loading stale allow_busy")
        .summary("Writes the files of Redis, and stops this node").control(Control::Shutdown),
]);

/// CONFIG SET of one setting that is part of the registry, as the service passes it on.
fn set_in_registry(
    request: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    view.rights().as_role(Role::Admin).map_err(Fault::Denied)?;
    let setting = Setting::in_redis(request.word(2)).ok_or(Failure::SYNTAX)?;
    let change = match (setting.storage, parse_setting(setting, request.word(3))) {
        // The policy itself is not in the registry: see `Parameter::PolicyNamed`.
        (Storage::Policy, _) => RegistryChange::Parameter(Parameter::PolicyNamed, Some(1)),
        (_, value) => value.ok().and_then(|value| setting.registry_change(value)).ok_or(Failure::SYNTAX)?,
    };
    view.change_registry(change);
    output.simple("OK");
    Ok(())
}

/// INFO inside a script: that of the leader, without the changes of the script's round.
fn info(
    request: &Request<'_>,
    _: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let text = leader.info.and_then(|info| info(request));
    output.text(&text.ok_or(Failure::coded(
        Code::Unavailable,
        "ERR INFO is unavailable while the leader starts or stops",
    ))?);
    Ok(())
}

/// TIME inside a script: the time of its round, from which its TTLs count.
fn time(_: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    write_time(view.wall_time(), output);
    Ok(())
}

/// Writes the reply to TIME.
pub(crate) fn write_time(now: Timestamp, output: &mut Output) {
    output.array(2);
    output.bulk((now.0 / 1_000).to_string().as_bytes());
    output.bulk((now.0 % 1_000 * 1_000).to_string().as_bytes());
}
