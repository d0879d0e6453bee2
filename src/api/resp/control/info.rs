//! INFO: the fields that clients, exporters and dashboards read, as far as they mean something here.

use std::cell::LazyCell;
use std::fmt::{Display, Write as _};
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;

use super::cluster::glide;
use super::cluster::topology::{Other, member_id, others, replicas};
use super::placeholders::placeholders;
use super::version::REDIS;
use crate::api::resp::Usage;
use crate::api::resp::session::{Session, Shared, Totals};
use crate::engine::commands::{Failure, Output, Request, all};
use crate::model::{Database, NodeId, Principal, Rule};
use crate::platform::allocator;
use crate::platform::clock::{Clock, SystemClock};
use crate::platform::telemetry::network;
use crate::service::{ClusterView, Kv, PubSubStats, Stats, quantile};

/// The sections in their order, and whether INFO without arguments shows them.
const SECTIONS: [(&str, bool); 15] = [
    ("server", true),
    ("clients", true),
    ("memory", true),
    ("persistence", true),
    ("stats", true),
    ("replication", true),
    ("cpu", true),
    ("modules", true),
    ("commandstats", false),
    ("errorstats", true),
    ("latencystats", false),
    ("cluster", true),
    ("raft", true),
    ("placement", false),
    ("keyspace", true),
];

/// The lines of a section.
struct Lines(String);

impl Lines {
    fn add(&mut self, name: impl Display, value: impl Display) {
        // A write to a `String` cannot fail.
        let _ = write!(self.0, "{name}:{value}\r\n");
    }
}

/// The node, as one client or script sees it.
struct Report<'a> {
    shared: &'a Shared,
    port: u16,
    is_on_cluster_port: bool,
    database: Database,
    /// `None` while the node starts.
    service: Option<(&'a Kv, Stats)>,
    /// The leader's view of the members, and the replicas among them. A script cannot wait for it.
    cluster: Option<(&'a ClusterView, Vec<Other<'a>>)>,
}

pub(super) async fn info(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let sections = sections(request);
    let kv = session.shared.gate.kv().ok();
    let stats = kv.map(|kv| kv.stats(&session.principal())).transpose()?;
    let master = glide::master(session, request).await;
    // Only these sections ask the leader.
    let asks = sections.contains(&"replication") || sections.contains(&"raft");
    let view = match kv {
        Some(kv) if asks => Some(kv.members.cluster(&session.principal()).await?),
        _ => None,
    };
    if let Some((master, view)) = master.zip(view.as_ref()) {
        output.text(&as_replica(session, master, view));
        return Ok(());
    }
    let report = Report {
        shared: &session.shared,
        port: session.listener_address().port(),
        is_on_cluster_port: session.is_on_cluster_port(),
        database: session.database,
        service: kv.zip(stats),
        cluster: view.as_ref().map(|view| (view, replicas(session, view))),
    };
    output.text(&report.text(&sections));
    Ok(())
}

/// The section `replication` of a replica of `master`.
fn as_replica(session: &Session, master: NodeId, view: &ClusterView) -> String {
    let mut lines = Lines("# Replication\r\n".to_owned());
    lines.add("role", "slave");
    if let Some(master) = others(session, view).iter().find(|other| other.member.node == master) {
        lines.add("master_host", &master.host);
        lines.add("master_port", master.port);
    }
    lines.add("master_link_status", "up");
    lines.add("connected_slaves", 0);
    lines.0
}

/// The text of INFO for a script, whose user is known to be at least a reader.
pub(crate) fn info_for_script(shared: &Shared, request: &Request<'_>) -> Option<String> {
    let kv = shared.gate.kv().ok()?;
    let service = Some((kv, kv.stats(&Principal::Node).ok()?));
    let report = Report {
        shared,
        port: shared.address.port(),
        is_on_cluster_port: false,
        database: request.database,
        service,
        cluster: None,
    };
    Some(report.text(&sections(request)))
}

/// The sections that a request asks for, in their order.
fn sections(request: &Request<'_>) -> Vec<&'static str> {
    let wants = |name: &str| request.words(1).any(|word| word.eq_ignore_ascii_case(name.as_bytes()));
    let (is_default, is_all) = (request.len() == 1 || wants("default"), wants("all") || wants("everything"));
    let wanted =
        SECTIONS.into_iter().filter(|(name, by_default)| is_all || is_default && *by_default || wants(name));
    wanted.map(|(name, _)| name).collect()
}

/// The placement rules. `kvorum import` reads them, to keep its own keys in the right hash slots. `kvorum undo` also
/// needs the eviction rules for its own keys.
fn placement(kv: &Kv, lines: &mut Lines) {
    lines.add("placement_split", u8::from(kv.shards.is_split()));
    lines.add("eviction_rules", format!("{:x}", bytes::Bytes::from(kv.eviction.known_rules().encode())));
    for (number, Rule { scope, mode: placement }) in kv.shards.rules().list().iter().enumerate() {
        let database = scope.database.map(|database| database.to_string()).unwrap_or_default();
        let (name, prefix) = (placement.name(), &scope.prefix);
        lines.add(
            format!("placement_rule{number}"),
            format!("placement={name},database={database},prefix={prefix:x}"),
        );
    }
}

impl Report<'_> {
    fn text(&self, sections: &[&str]) -> String {
        let usage = LazyCell::new(|| (self.shared.usage)());
        let text = |name: &&str| {
            let (first, rest) = name.split_at(if *name == "cpu" { 3 } else { 1 });
            let mut lines = Lines(format!("# {}{rest}\r\n", first.to_uppercase()));
            self.preamble(name, &mut lines);
            if let Some((kv, stats)) = &self.service {
                self.section(name, kv, stats, &|| *usage, &mut lines);
                placeholders(name).for_each(|(field, value)| lines.add(field, value));
            }
            lines.0
        };
        sections.iter().map(text).collect::<Vec<_>>().join("\r\n")
    }

    /// The first fields of a section, which clients read when they connect. A starting node reports only these: it cannot
    /// check logins yet.
    fn preamble(&self, name: &str, lines: &mut Lines) {
        let is_cluster_mode = self.shared.is_cluster_mode() || self.is_on_cluster_port;
        match name {
            "server" => {
                lines.add("redis_version", REDIS);
                lines.add("server_name", "kvorum");
                lines.add("server_version", env!("CARGO_PKG_VERSION"));
                lines.add("redis_mode", if is_cluster_mode { "cluster" } else { "standalone" });
            }
            "persistence" => lines.add("loading", u8::from(self.shared.gate.loaded().is_err())),
            "replication" => lines.add("role", "master"),
            "cluster" => lines.add("cluster_enabled", u8::from(is_cluster_mode)),
            _ => {}
        }
    }

    fn section(&self, name: &str, kv: &Kv, stats: &Stats, usage: &dyn Fn() -> Usage, lines: &mut Lines) {
        let shared = self.shared;
        let totals = || shared.figures.since_reset(Totals::of(kv, stats));
        match name {
            "server" => server(shared, self.port, kv, stats, lines),
            "clients" => clients(shared, kv, lines),
            "memory" => memory(shared, kv, self.database, stats, usage().resident_bytes, lines),
            "persistence" => persistence(kv, stats, totals(), lines),
            "stats" => counters(shared, kv, totals(), lines),
            "replication" => replication(stats, self.cluster.as_ref().map(|(_, all)| all.as_slice()), lines),
            "cpu" => processor(usage(), lines),
            "commandstats" => commands(shared, lines),
            "errorstats" => {
                for (word, count) in shared.figures.errors() {
                    lines.add(format!("errorstat_{word}"), format!("count={count}"));
                }
            }
            "latencystats" => latencies(shared, lines),
            "raft" => raft(stats, self.cluster.as_ref().map(|(view, _)| *view), lines),
            "placement" => placement(kv, lines),
            "keyspace" => keyspace(kv, self.is_on_cluster_port, lines),
            _ => {}
        }
    }
}

fn server(shared: &Shared, port: u16, kv: &Kv, stats: &Stats, lines: &mut Lines) {
    let uptime = stats.uptime.as_secs();
    lines.add("os", std::env::consts::OS);
    lines.add("arch_bits", usize::BITS);
    lines.add("process_id", std::process::id());
    // Tools detect a restart by a new id. `kvorum import` finds the cluster in its first 32 digits.
    lines.add("run_id", format!("{:032x}{:08x}", stats.node.cluster, kv.boot_id() as u32));
    lines.add("tcp_port", port);
    lines.add("server_time_usec", SystemClock.wall().0 * 1_000);
    // `kvorum import` corrects deadlines by the first offset, which is left over by commands, and reads backups with the second.
    let agreed_ms = stats.node.voters_clock_offset_ms;
    lines.add("clock_offset_ms", if agreed_ms.is_some() { 0 } else { stats.node.clock_offset_ms });
    lines.add("voters_clock_offset_ms", agreed_ms.unwrap_or(0));
    lines.add("uptime_in_seconds", uptime);
    lines.add("uptime_in_days", uptime / 86_400);
    lines.add("monotonic_clock", "POSIX clock_gettime");
    lines.add("multiplexing_api", if cfg!(target_os = "linux") { "epoll" } else { "kqueue" });
    lines.add("process_supervised", if shared.is_supervised { "systemd" } else { "no" });
    lines.add("lru_clock", (SystemClock.wall().0 / 1_000) % (1 << 24));
    // A line break in a path would forge a field.
    let text = |path: &Path| path.to_string_lossy().replace(['\r', '\n'], " ");
    lines.add("executable", std::env::current_exe().as_deref().map(text).unwrap_or_default());
    lines.add(
        "config_file",
        kv.redis.as_ref().and_then(|redis| redis.config_file()).map(text).unwrap_or_default(),
    );
    lines.add("listener0", format!("name=tcp,bind={},port={port}", shared.address.ip()));
}

fn clients(shared: &Shared, kv: &Kv, lines: &mut Lines) {
    lines.add("connected_clients", shared.clients.len());
    lines.add("maxclients", shared.max_connections);
    let clients = shared.clients.list();
    let blocked: Vec<_> = clients.iter().filter(|client| client.is_blocked()).collect();
    lines.add("blocked_clients", blocked.len());
    lines.add(
        "clients_in_timeout_table",
        blocked.iter().filter(|client| client.has_timeout.load(Relaxed)).count(),
    );
    lines.add(
        "total_blocking_keys",
        blocked.iter().map(|client| client.blocking_keys.load(Relaxed)).sum::<usize>(),
    );
    let watched = clients.iter().map(|client| client.watched_keys.load(Relaxed));
    lines.add("watching_clients", watched.clone().filter(|keys| *keys > 0).count());
    lines.add("total_watched_keys", watched.sum::<usize>());
    lines.add("held_pops", kv.blocked.held_pops());
    let pubsub = kv.subscriptions.pubsub_stats();
    lines.add("tracking_clients", pubsub.trackers);
    lines.add("pubsub_clients", pubsub.subscribers);
}

/// A size as people read it.
fn human(bytes: u64) -> String {
    let units = [("G", 1_u64 << 30), ("M", 1 << 20), ("K", 1 << 10)];
    match units.into_iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) => format!("{:.2}{name}", bytes as f64 / unit as f64),
        None => format!("{bytes}B"),
    }
}

/// The policy that clients see. Libraries refuse to work or warn unless it is `noeviction`, the default of Redis.
pub(super) fn reported_policy(kv: &Kv, database: Database) -> &'static str {
    if kv.eviction.known_rules().never_evicts(database) {
        "noeviction"
    } else {
        kv.eviction_policy().redis_name()
    }
}

fn memory(shared: &Shared, kv: &Kv, database: Database, stats: &Stats, resident: u64, lines: &mut Lines) {
    let store = &stats.store;
    let peak = kv.peak_bytes().max(store.bytes);
    for (name, bytes) in [
        ("used_memory", store.bytes),
        ("used_memory_rss", resident),
        ("used_memory_peak", peak),
        ("total_system_memory", shared.system_bytes),
        ("used_memory_scripts", kv.scripts().1 as u64),
        ("maxmemory", store.max_bytes),
    ] {
        lines.add(name, bytes);
        lines.add(format!("{name}_human"), human(bytes));
    }
    let of_peak = if peak == 0 { 1.0 } else { store.bytes as f64 / peak as f64 };
    lines.add("used_memory_peak_perc", format!("{:.2}%", 100.0 * of_peak));
    lines.add("used_memory_dataset", store.bytes);
    lines.add("used_memory_dataset_perc", if store.bytes == 0 { "0.00%" } else { "100.00%" });
    lines.add("maxmemory_policy", reported_policy(kv, database));
    let (scripts, script_bytes) = kv.scripts();
    // As in Redis, the memory in use includes that of an empty server.
    let needed = shared.startup_bytes + store.bytes + script_bytes as u64;
    lines.add("mem_fragmentation_ratio", format!("{:.2}", resident as f64 / needed.max(1) as f64));
    lines.add("mem_fragmentation_bytes", resident as i64 - needed as i64);
    lines.add("mem_allocator", allocator::NAME);
    lines.add("number_of_cached_scripts", scripts);
    let (libraries, functions) = kv.libraries();
    lines.add("number_of_functions", functions);
    lines.add("number_of_libraries", libraries);
    lines.add("used_memory_scripts_eval", script_bytes);
    lines.add("used_memory_functions", kv.library_bytes());
    lines.add("used_memory_startup", shared.startup_bytes);
    lines.add("mem_clients_normal", shared.gate.client_bytes());
}

/// Snapshots stand for RDB files, and the log for the AOF.
fn persistence(kv: &Kv, stats: &Stats, totals: Totals, lines: &mut Lines) {
    let saves = kv.saves();
    let status = |has_failed: bool| if has_failed { "err" } else { "ok" };
    let unsaved_entries = stats.node.applied_index.saturating_sub(stats.node.snapshot_index);
    lines.add("async_loading", 0);
    lines.add(
        "rdb_changes_since_last_save",
        kv.redis.as_ref().map_or(unsaved_entries, |redis| redis.unsaved_changes()),
    );
    lines.add("rdb_bgsave_in_progress", u8::from(saves.is_running));
    lines.add("rdb_last_save_time", saves.last_at.0 / 1_000);
    lines.add("rdb_last_bgsave_status", status(saves.has_failed));
    lines.add("rdb_last_bgsave_time_sec", saves.last_duration.map_or(-1, |took| took.as_secs() as i64));
    lines.add("rdb_saves", totals.saves);
    lines.add("aof_enabled", u8::from(kv.redis.as_ref().is_none_or(|redis| redis.is_append_only())));
    lines.add("aof_rewrite_in_progress", u8::from(saves.is_compacting));
    lines.add("aof_rewrite_scheduled", 0);
    lines.add("aof_last_bgrewrite_status", status(saves.has_compaction_failed));
    lines.add("aof_last_write_status", status(stats.node.is_out_of_disk));
    lines.add("aof_current_size", stats.log.bytes);
    lines.add("wal_durability", &stats.log.durability);
    lines.add("wal_segments", stats.log.segments);
    lines.add("undo_oldest_time", kv.oldest_state().map_or(-1, |base| (base.at.0 / 1_000) as i64));
}

fn counters(shared: &Shared, kv: &Kv, totals: Totals, lines: &mut Lines) {
    let figures = &shared.figures;
    let [calls, received, sent] = figures.rates();
    lines.add("total_connections_received", figures.connections.load(Relaxed));
    lines.add("total_commands_processed", figures.calls());
    lines.add("instantaneous_ops_per_sec", calls);
    lines.add("total_net_input_bytes", figures.received_bytes.load(Relaxed));
    lines.add("total_net_output_bytes", figures.sent_bytes.load(Relaxed));
    lines.add("instantaneous_input_kbps", format!("{:.2}", received as f64 / 1_024.0));
    lines.add("instantaneous_output_kbps", format!("{:.2}", sent as f64 / 1_024.0));
    lines.add("rejected_connections", figures.turned_away.load(Relaxed));
    lines.add("expired_keys", totals.expirations);
    lines.add("evicted_keys", totals.evictions);
    lines.add("keyspace_hits", totals.hits);
    lines.add("keyspace_misses", totals.misses);
    let PubSubStats {
        names: [channels, patterns, shards],
        tracked_keys,
        tracked_items,
        tracked_prefixes,
        ..
    } = kv.subscriptions.pubsub_stats();
    lines.add("pubsub_channels", channels);
    lines.add("pubsub_patterns", patterns);
    lines.add("pubsubshard_channels", shards);
    lines.add("tracking_total_keys", tracked_keys);
    lines.add("tracking_total_items", tracked_items);
    lines.add("tracking_total_prefixes", tracked_prefixes);
    lines.add(
        "client_output_buffer_limit_disconnections",
        totals.slow_clients + figures.overflows.load(Relaxed),
    );
    lines.add("total_net_repl_input_bytes", network::PEER.received_bytes());
    lines.add("total_net_repl_output_bytes", network::PEER.sent_bytes());
    for (field, reason) in [("auth", "auth"), ("cmd", "command"), ("key", "key"), ("channel", "channel")] {
        lines.add(format!("acl_access_denied_{field}"), shared.clients.denials.count(reason));
    }
    lines.add("total_error_replies", figures.errors().values().sum::<u64>());
}

/// Every node takes reads and writes, so it reports itself as a master, and the others as its replicas.
fn replication(stats: &Stats, replicas: Option<&[Other<'_>]>, lines: &mut Lines) {
    if let Some(replicas) = replicas {
        lines.add("connected_slaves", replicas.len());
    }
    for (n, Other { member, host, port }) in replicas.unwrap_or_default().iter().enumerate() {
        let offset = member.matched_index.unwrap_or(0);
        let lag = member.silent.map_or(0, |silent| silent.as_secs());
        lines.add(
            format!("slave{n}"),
            format!("ip={host},port={port},state=online,offset={offset},lag={lag}"),
        );
    }
    lines.add("master_failover_state", "no-failover");
    // The members of a shard share one history.
    lines.add("master_replid", member_id(&stats.node, NodeId(0)));
    lines.add("master_repl_offset", stats.node.commit_index);
}

fn processor(usage: Usage, lines: &mut Lines) {
    lines.add("used_cpu_sys", format!("{:.6}", usage.system.as_secs_f64()));
    lines.add("used_cpu_user", format!("{:.6}", usage.user.as_secs_f64()));
}

fn commands(shared: &Shared, lines: &mut Lines) {
    for spec in all() {
        let Some(figures) = shared.figures.of(spec) else { continue };
        let (calls, micros) = (figures.calls.load(Relaxed), figures.nanos.load(Relaxed) / 1_000);
        let (rejected, failed) = (figures.rejected.load(Relaxed), figures.failed.load(Relaxed));
        if calls + rejected > 0 {
            let each = micros as f64 / calls.max(1) as f64;
            let text = format!(
                "calls={calls},usec={micros},usec_per_call={each:.2},rejected_calls={rejected},failed_calls={failed}"
            );
            lines.add(format!("cmdstat_{}", spec.name), text);
        }
    }
}

fn latencies(shared: &Shared, lines: &mut Lines) {
    for spec in all() {
        let Some(durations) = shared.figures.durations(spec) else { continue };
        let [p50, p99, p999] =
            [0.5, 0.99, 0.999].map(|share| quantile(&durations.counts, durations.count() as f64 * share));
        let text = format!("p50={p50:.3},p99={p99:.3},p99.9={p999:.3}");
        lines.add(format!("latency_percentiles_usec_{}", spec.name), text);
    }
}

fn raft(stats: &Stats, cluster: Option<&ClusterView>, lines: &mut Lines) {
    let node = &stats.node;
    lines.add("raft_node", node.node);
    lines.add("raft_role", node.role);
    lines.add("raft_term", node.term);
    lines.add("raft_leader", node.leader.map_or_else(|| "none".to_owned(), |leader| leader.to_string()));
    lines.add("raft_commit_index", node.commit_index);
    lines.add("raft_applied_index", node.applied_index);
    if let Some(members) = cluster.map(|view| &view.cluster.members) {
        lines.add("raft_members", members.len());
        lines.add("raft_voters", members.iter().filter(|member| member.is_voter).count());
    }
    lines.add("raft_level", node.level);
    lines.add("raft_ready", u8::from(node.ready));
}

fn keyspace(kv: &Kv, is_on_cluster_port: bool, lines: &mut Lines) {
    for (database, keys, expiring) in kv.databases(&Principal::Node).unwrap_or_default() {
        let ttl_ms = if expiring == 0 { 0 } else { kv.mean_ttl_ms(database) };
        lines.add(format!("db{database}"), format!("keys={keys},expires={expiring},avg_ttl={ttl_ms}"));
    }
    // Clients of the plain port see all shards, but the lines above count one.
    if !kv.shards.is_split() || is_on_cluster_port {
        return;
    }
    let view = kv.resharding.known_shards();
    lines.add("keyspace_shard", view.own);
    lines.add("keyspace_shards", view.shards.len());
    let owners = view.shards.iter().filter(|shard| !shard.slots.is_empty());
    if let Some(keys) = owners.map(|shard| shard.status.map(|status| status.keys)).sum::<Option<u64>>() {
        lines.add("keyspace_total_keys", keys);
    }
}
