//! INFO: the fields that clients, exporters and dashboards read, as far as they mean something here.

use std::fmt::{Display, Write as _};
use std::sync::atomic::Ordering::Relaxed;

use super::cluster::topology::{Other, member_id, replicas};
use super::version::REDIS;
use crate::commands::{Failure, Output, Request, all};
use crate::model::Eviction;
use crate::resp::session::Session;
use crate::service::{ClusterView, Kv, PubSubStats, Stats};

/// The sections in their order, and whether INFO without arguments shows them.
const SECTIONS: [(&str, bool); 12] = [
    ("server", true),
    ("clients", true),
    ("memory", true),
    ("persistence", true),
    ("stats", true),
    ("replication", true),
    ("cpu", true),
    ("commandstats", false),
    ("errorstats", true),
    ("cluster", true),
    ("raft", true),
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

pub(super) async fn info(
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let wanted: Vec<String> =
        request.words(1).map(|word| String::from_utf8_lossy(word).to_lowercase()).collect();
    let wants = |name: &str| wanted.iter().any(|wanted| wanted == name);
    let (is_default, is_all) = (wanted.is_empty() || wants("default"), wants("all") || wants("everything"));
    let kv = session.shared.gate.kv().ok();
    let stats = kv.map(|kv| kv.stats(&session.principal())).transpose()?;
    // Only these sections ask the leader.
    let asks = is_default || is_all || wants("replication") || wants("raft");
    let cluster = match kv {
        Some(kv) if asks => Some(kv.cluster(&session.principal()).await?),
        _ => None,
    };
    let mut text = String::new();
    for (name, by_default) in SECTIONS {
        if !(is_all || is_default && by_default || wants(name)) {
            continue;
        }
        let mut lines = Lines(String::new());
        preamble(name, session, &mut lines);
        if let Some(stats) = &stats {
            section(name, session, stats, cluster.as_ref(), &mut lines);
        }
        if !text.is_empty() {
            text += "\r\n";
        }
        let (first, rest) = name.split_at(if name == "cpu" { 3 } else { 1 });
        text += &format!("# {}{rest}\r\n{}", first.to_uppercase(), lines.0);
    }
    output.text(&text);
    Ok(())
}

/// The first fields of a section, which clients read when they connect. A starting node reports only these: it cannot
/// check logins yet.
fn preamble(name: &str, session: &Session, lines: &mut Lines) {
    match name {
        "server" => {
            lines.add("redis_version", REDIS);
            lines.add("server_name", "kvorum");
            lines.add("server_version", env!("CARGO_PKG_VERSION"));
            lines.add("redis_mode", session.mode());
        }
        "persistence" => lines.add("loading", u8::from(session.shared.gate.loaded().is_err())),
        "replication" => lines.add("role", "master"),
        "cluster" => lines.add("cluster_enabled", u8::from(session.is_cluster_mode())),
        _ => {}
    }
}

fn section(name: &str, session: &Session, stats: &Stats, cluster: Option<&ClusterView>, lines: &mut Lines) {
    match name {
        "server" => server(session, stats, lines),
        "clients" => clients(session, lines),
        "memory" => memory(session, stats, lines),
        "persistence" => persistence(stats, lines),
        "stats" => counters(session, stats, lines),
        "replication" => replication(session, stats, cluster, lines),
        "cpu" => processor(session, lines),
        "commandstats" => commands(session, lines),
        "errorstats" => {
            let errors = session.shared.figures.errors();
            errors.for_each(|(word, n)| lines.add(format!("errorstat_{word}"), format!("count={n}")));
        }
        "cluster" => {}
        "raft" => raft(stats, cluster, lines),
        _ => keyspace(session, lines),
    }
}

fn server(session: &Session, stats: &Stats, lines: &mut Lines) {
    let uptime = stats.uptime.as_secs();
    lines.add("os", std::env::consts::OS);
    lines.add("arch_bits", usize::BITS);
    lines.add("process_id", std::process::id());
    lines.add("run_id", member_id(&stats.node, stats.node.node));
    lines.add("tcp_port", session.listener_address().port());
    lines.add("uptime_in_seconds", uptime);
    lines.add("uptime_in_days", uptime / 86_400);
}

fn clients(session: &Session, lines: &mut Lines) {
    lines.add("connected_clients", session.shared.clients.len());
    lines.add("maxclients", session.shared.max_connections);
    lines.add(
        "blocked_clients",
        session.shared.clients.list().iter().filter(|client| client.is_blocked()).count(),
    );
    lines.add("held_pops", session.shared.gate.kv().map_or(0, |kv| kv.held_pops()));
    let pubsub = pubsub(session);
    lines.add("tracking_clients", pubsub.trackers);
    lines.add("pubsub_clients", pubsub.subscribers);
}

fn pubsub(session: &Session) -> PubSubStats {
    session.shared.gate.kv().map(Kv::pubsub_stats).unwrap_or_default()
}

/// A size as people read it.
fn human(bytes: u64) -> String {
    let units = [("G", 1_u64 << 30), ("M", 1 << 20), ("K", 1 << 10)];
    match units.into_iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) => format!("{:.2}{name}", bytes as f64 / unit as f64),
        None => format!("{bytes}B"),
    }
}

/// The name of an eviction policy in Redis.
pub(super) fn policy(eviction: Eviction) -> &'static str {
    match eviction {
        Eviction::Lru => "allkeys-lru",
        Eviction::Lfu => "allkeys-lfu",
        Eviction::VolatileLru => "volatile-lru",
        Eviction::VolatileTtl => "volatile-ttl",
        Eviction::NoEviction => "noeviction",
    }
}

fn memory(session: &Session, stats: &Stats, lines: &mut Lines) {
    let store = &stats.store;
    let usage = (session.shared.usage)();
    for (name, bytes) in [
        ("used_memory", store.bytes),
        ("used_memory_rss", usage.resident_bytes),
        ("used_memory_peak", usage.peak_bytes),
        ("maxmemory", store.max_bytes),
    ] {
        lines.add(name, bytes);
        lines.add(format!("{name}_human"), human(bytes));
    }
    lines.add("used_memory_dataset", store.bytes);
    lines.add("maxmemory_policy", policy(store.eviction));
    let ratio = usage.resident_bytes as f64 / store.bytes.max(1) as f64;
    lines.add("mem_fragmentation_ratio", format!("{ratio:.2}"));
    lines.add("mem_allocator", "mimalloc");
    let (scripts, script_bytes) = session.shared.gate.kv().map(Kv::scripts).unwrap_or_default();
    lines.add("number_of_cached_scripts", scripts);
    lines.add("used_memory_scripts", script_bytes);
}

fn persistence(stats: &Stats, lines: &mut Lines) {
    lines.add(
        "rdb_changes_since_last_save",
        stats.node.applied_index - stats.node.snapshot_index.min(stats.node.applied_index),
    );
    lines.add("rdb_bgsave_in_progress", 0);
    lines.add("rdb_last_bgsave_status", "ok");
    lines.add("aof_enabled", 1);
    lines.add("aof_rewrite_in_progress", 0);
    lines.add("aof_last_bgrewrite_status", "ok");
    lines.add("aof_last_write_status", if stats.node.is_out_of_disk { "err" } else { "ok" });
    lines.add("aof_current_size", stats.log.bytes);
    lines.add("wal_durability", &stats.log.durability);
    lines.add("wal_segments", stats.log.segments);
}

fn counters(session: &Session, stats: &Stats, lines: &mut Lines) {
    let figures = &session.shared.figures;
    lines.add("total_connections_received", figures.connections.load(Relaxed));
    lines.add("total_commands_processed", figures.calls());
    lines.add("instantaneous_ops_per_sec", figures.pace());
    lines.add("total_net_input_bytes", figures.received_bytes.load(Relaxed));
    lines.add("total_net_output_bytes", figures.sent_bytes.load(Relaxed));
    lines.add("rejected_connections", figures.turned_away.load(Relaxed));
    lines.add("expired_keys", stats.store.expirations);
    lines.add("evicted_keys", stats.store.evictions);
    lines.add("keyspace_hits", stats.operations.hits);
    lines.add("keyspace_misses", stats.operations.misses);
    let PubSubStats { names: [channels, patterns, shards], tracked_keys, slow_clients, .. } = pubsub(session);
    lines.add("pubsub_channels", channels);
    lines.add("pubsub_patterns", patterns);
    lines.add("pubsubshard_channels", shards);
    lines.add("tracking_total_keys", tracked_keys);
    lines.add("client_output_buffer_limit_disconnections", slow_clients);
    lines.add("total_error_replies", figures.errors().map(|(_, count)| count).sum::<u64>());
}

/// Every node takes reads and writes, so it reports itself as a master, and the others as its replicas.
fn replication(session: &Session, stats: &Stats, cluster: Option<&ClusterView>, lines: &mut Lines) {
    let others = cluster.map_or_else(Vec::new, |view| replicas(session, view));
    lines.add("connected_slaves", others.len());
    for (n, other) in others.iter().enumerate() {
        let Other { member, host, port } = other;
        let offset = member.matched_index.unwrap_or(0);
        let lag = member.silent.map_or(0, |silent| silent.as_secs());
        lines.add(
            format!("slave{n}"),
            format!("ip={host},port={port},state=online,offset={offset},lag={lag}"),
        );
    }
    lines.add("master_replid", member_id(&stats.node, stats.node.node));
    lines.add("master_repl_offset", stats.node.commit_index);
}

fn processor(session: &Session, lines: &mut Lines) {
    let usage = (session.shared.usage)();
    lines.add("used_cpu_sys", format!("{:.6}", usage.system.as_secs_f64()));
    lines.add("used_cpu_user", format!("{:.6}", usage.user.as_secs_f64()));
}

fn commands(session: &Session, lines: &mut Lines) {
    for spec in all() {
        let Some(figures) = session.shared.figures.of(spec) else { continue };
        let (calls, micros) = (figures.calls.load(Relaxed), figures.micros.load(Relaxed));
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

fn raft(stats: &Stats, cluster: Option<&ClusterView>, lines: &mut Lines) {
    let node = &stats.node;
    lines.add("raft_node", node.node);
    lines.add("raft_role", node.role);
    lines.add("raft_term", node.term);
    lines.add("raft_leader", node.leader.map_or_else(|| "none".to_owned(), |leader| leader.to_string()));
    lines.add("raft_commit_index", node.commit_index);
    lines.add("raft_applied_index", node.applied_index);
    let members = cluster.map_or(&[][..], |view| &view.cluster.members);
    lines.add("raft_members", members.len());
    lines.add("raft_voters", members.iter().filter(|member| member.is_voter).count());
    lines.add("raft_level", node.level);
    lines.add("raft_ready", u8::from(node.ready));
}

fn keyspace(session: &Session, lines: &mut Lines) {
    let databases = session.shared.gate.kv().and_then(|kv| kv.databases(&session.principal()));
    for (database, keys, expiring) in databases.unwrap_or_default() {
        lines.add(format!("db{database}"), format!("keys={keys},expires={expiring},avg_ttl=0"));
    }
    // Clients of the plain port see all shards, but the lines above count one.
    let Some(kv) = session.shared.gate.kv().ok().filter(|kv| kv.is_split() && !session.is_on_cluster_port())
    else {
        return;
    };
    let view = kv.known_shards();
    lines.add("keyspace_shard", view.own);
    lines.add("keyspace_shards", view.shards.len());
    let owners = view.shards.iter().filter(|shard| !shard.slots.is_empty());
    if let Some(keys) = owners.map(|shard| shard.status.map(|status| status.keys)).sum::<Option<u64>>() {
        lines.add("keyspace_total_keys", keys);
    }
}
