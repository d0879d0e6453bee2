//! The fields of INFO mean what they mean in Redis.

use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::eventually;
use crate::harness::layout::{Layout, alone, layouts};
use crate::harness::link::Link;

/// The field of INFO with this name, if there is one.
pub(super) fn field(link: &mut Link, name: &str) -> Option<String> {
    let text = link.call("INFO everything");
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).map(str::to_owned)
}

#[track_caller]
fn check_policy(link: &mut Link, policy: &str) {
    link.check(&[("CONFIG GET maxmemory-policy", &format!("[maxmemory-policy {policy}]"))]);
    assert_eq!(field(link, "maxmemory_policy").as_deref(), Some(policy));
}

/// Goal: only a store whose policy was chosen reports a policy that evicts.
#[test]
fn a_store_reports_noeviction_unless_a_policy_was_chosen() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        check_policy(&mut link, "noeviction");
        assert_eq!(node.get("/v1/cluster/settings").json()["eviction"], "noeviction");
        link.check(&[("CONFIG SET maxmemory 100mb", "OK")]);
        check_policy(&mut link, "noeviction");
        link.check(&[("CONFIG SET maxmemory 0", "OK")]);
        check_policy(&mut link, "noeviction");
        for policy in ["volatile-ttl", "allkeys-lru"] {
            link.check(&[(&format!("CONFIG SET maxmemory-policy {policy}"), "OK")]);
            check_policy(&mut link, policy);
        }
    }
    let (_directory, mut node) = alone(&[("store.eviction", "lru")]);
    check_policy(&mut Link::to_node(&mut node), "allkeys-lru");
}

/// Goal: the ratio is small for an empty store too, the peak is that of `used_memory`, and TTLs have their mean.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn memory_and_keyspace_have_the_units_of_redis() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let ratio: f64 = field(&mut link, "mem_fragmentation_ratio").expect("a ratio").parse().expect("a number");
    assert!((0.5..20.0).contains(&ratio), "{ratio}");
    link.check(&[("SETRANGE large 1000000 x", "1000001")]);
    let used = link.info("memory", "used_memory");
    link.check(&[("DEL large", "1")]);
    assert_eq!([link.info("memory", "used_memory"), link.info("memory", "used_memory_peak")], [0, used]);
    link.check(&[("CONFIG RESETSTAT", "OK")]);
    assert_eq!(link.info("memory", "used_memory_peak"), 0);

    link.check(&[("SET a 1 EX 100000", "OK"), ("SET b 1 EX 300000", "OK"), ("SET c 1", "OK")]);
    let keyspace = field(&mut link, "db0").expect("keys");
    let ttl_ms = keyspace.strip_prefix("keys=3,expires=2,avg_ttl=").and_then(|ms| ms.parse::<u64>().ok());
    assert!(ttl_ms.is_some_and(|ms| (199_000_000..201_000_000).contains(&ms)), "{keyspace}");
}

/// Goal: CONFIG RESETSTAT resets every counter of INFO and none of the metrics, and counting goes on.
#[test]
fn a_reset_starts_all_statistics_at_zero() {
    let (_directory, mut node) = alone(&[("store.max_keys", "2"), ("store.eviction", "lru")]);
    let mut link = Link::to_node(&mut node);
    link.calls(&["SET gone 1 PX 1", "NOSUCH"]);
    eventually("the key expires", || (link.info("stats", "expired_keys") == 1).then_some(()));
    for line in ["SET a 1", "SET b 1", "SET c 1", "GET c", "GET none", "SAVE"] {
        link.call(line);
    }
    let counters = [
        "expired_keys",
        "evicted_keys",
        "keyspace_hits",
        "keyspace_misses",
        "total_error_replies",
        "rdb_saves",
    ];
    assert_eq!(counters.map(|name| link.info("all", name) > 0), [true; 6]);
    let latencies = field(&mut link, "latency_percentiles_usec_get").expect("percentiles");
    assert!(latencies.starts_with("p50=") && latencies.contains(",p99.9="), "{latencies}");

    link.check(&[("CONFIG RESETSTAT", "OK"), ("LATENCY HISTOGRAM get", "[]")]);
    assert_eq!(counters.map(|name| link.info("all", name)), [0; 6]);
    for name in ["cmdstat_get", "latency_percentiles_usec_get", "errorstat_ERR"] {
        assert_eq!(field(&mut link, name), None);
    }
    link.check(&[("GET c", "1")]);
    assert_eq!(link.info("stats", "keyspace_hits"), 1);
    assert!(link.call("LATENCY HISTOGRAM get").starts_with("[get [calls 1 "));
    link.call("CLIENT ID");
    let family = link.call("LATENCY HISTOGRAM CLIENT client|id");
    assert!(family.starts_with("[client|id [calls 1 ") && family.matches("calls").count() == 1, "{family}");
    let metrics = String::from_utf8(node.get("/metrics").body).expect("text");
    let is_gets =
        |line: &&str| line.starts_with("kvorum_commands_total") && line.contains(r#""resp",command="get""#);
    assert!(metrics.lines().find(is_gets).is_some_and(|line| line.ends_with(" 3")), "{metrics}");
}

/// Goal: the commands of scripts count at the client's node, whichever node runs them. Only reads are hits.
#[test]
fn commands_of_scripts_are_counted() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let script = "redis.call('hset', KEYS[1], 'f', 1) redis.call('hset', KEYS[1], 'g', 1) \
                      redis.pcall('lpush', KEYS[1], 1) return redis.call('hget', KEYS[1], 'f')";
        assert_eq!(link.eval(script, "1 h"), "1");
        let sha = link.load(script);
        assert_eq!(link.calls(&["MULTI", &format!("EVALSHA {sha} 1 h"), "EXEC"])[2], "[1]");
        for (name, calls, failed) in [("hset", 4, 0), ("lpush", 2, 2), ("hget", 2, 0), ("eval", 1, 0)] {
            let line = field(&mut link, &format!("cmdstat_{name}")).unwrap_or_default();
            let is_right = line.starts_with(&format!("calls={calls},"));
            assert!(is_right && line.ends_with(&format!("failed_calls={failed}")), "{name}: {line}");
        }
        assert_eq!([link.info("stats", "keyspace_hits"), link.info("stats", "keyspace_misses")], [2, 0]);
    }
}

/// Goal: an error counts under its own code, but INFO shows no value that a script has put into an error.
#[test]
fn errors_count_under_their_codes() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    link.call("SCRIPT KILL");
    link.eval("return {err='LOCKED by another worker'}", "0");
    link.eval("return {err='s3cret is wrong'}", "0");
    let errors = link.call("INFO errorstats").replace("\r\n", " ");
    assert_eq!(
        errors,
        "# Errorstats errorstat_ERR:count=1 errorstat_LOCKED:count=1 errorstat_NOTBUSY:count=1 "
    );
}

/// Goal: a script reads the version, the role, the policy and the keys of the node that runs it.
#[test]
fn a_script_reads_info() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[("SET k 1", "OK")]);
        let all = link.eval("return redis.call('info')", "1 k");
        for line in [
            "redis_version:7.",
            "role:master",
            "maxmemory_policy:noeviction",
            "db0:keys=1,",
            "raft_role:leader",
        ] {
            assert!(all.contains(line), "no {line} in {all}");
        }
        assert_eq!(
            link.eval("return redis.call('info', 'CLUSTER')", "0"),
            "# Cluster\r\ncluster_enabled:0\r\n"
        );
        assert!(link.calls(&["MULTI", "INFO replication", "EXEC"])[2].contains("connected_slaves:"));
    }
    let node = Layout::Single.start(&[("resp.listen", "")]);
    let script = "return string.match(redis.call('info', 'server'), 'server_name:%a+')";
    let output = node.client(&["command", "eval", script, "0"]);
    assert!(String::from_utf8_lossy(&output.stdout).contains("server_name:kvorum"), "{output:?}");
}

/// Goal: a GLIDE client finds exactly one master, whether it has the addresses of all members or that of one follower.
#[test]
fn glide_finds_one_master() {
    let places = Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0");
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    nodes.rotate_left(leader);
    let mut masters = |members: &[usize], library: &str| -> Vec<bool> {
        let mut links: Vec<_> = members.iter().map(|at| Link::to_node(&mut nodes[*at])).collect();
        let handshake = [format!("CLIENT SETINFO LIB-NAME {library}"), "INFO REPLICATION".to_owned()];
        links.iter_mut().for_each(|link| link.begin(&handshake));
        links.iter_mut().map(|link| link.text() == "OK" && link.text().contains("role:master")).collect()
    };
    // This comes first: until a new follower knows its leader and the feature level, it is a master to every client.
    eventually("the leader is the only master", || {
        (masters(&[0, 1, 2], "GlidePy") == [true, false, false]).then_some(())
    });
    assert_eq!(masters(&[0, 1, 2], "redis-py"), [true; 3]);
    eventually("the others forget the client", || (masters(&[1], "GlidePy") == [true]).then_some(()));
    // A follower is also a master if the others respond late, which one attempt could hit.
    for _ in 0..3 {
        assert_eq!(masters(&[1], "GlidePy"), [true]);
    }
    // On a busy machine, the third member may respond too late.
    eventually("two clients have one address each", || {
        (masters(&[0, 1], "GlidePy") == [true; 2]).then_some(())
    });
}

/// Goal: a transaction with a command on a whole database counts once as a request that a second shard would reject.
#[test]
fn a_flush_in_a_transaction_crosses_slots() {
    let directory = tempfile::tempdir().unwrap();
    let mut node = crate::harness::Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let mut link = Link::to_node(&mut node);
    link.calls(&["FLUSHDB", "MULTI", "FLUSHDB", "EXEC", "MULTI", "MSET a 1 b 2", "FLUSHDB", "EXEC"]);
    assert_eq!(node.metric("kvorum_cross_slot_requests_total"), 2.0);
}
