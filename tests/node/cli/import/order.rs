//! The order in which an import makes keys appear.

use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::redis::Redis;
use crate::harness::require::skip;
use crate::harness::{Node, program};

/// Goal: from every source, a worker finds no queue before its jobs. The versions of the keys show the order of their writes.
#[test]
fn jobs_precede_their_queues() {
    let Some(real) = Redis::find("7.2") else { return skip("no Redis 7.2") };
    let directory = tempfile::tempdir().unwrap();
    let port = free_port().port().to_string();
    let redis = Redis::start_with(
        &real,
        directory.path(),
        &["--bind", "127.0.0.1", "--port", &port, "--appendonly", "yes", "--appendfsync", "always"],
    );
    let mut link = redis.connect();
    let kinds = [
        "HSET 0:N f v",
        "SADD 1:N a",
        "ZADD 2:N 1 a",
        "XADD 3:N * f v",
        "RPUSH 4:N a",
        "ZADD 5:N:marker 0 0",
    ];
    let lines = Vec::from_iter((0..20).flat_map(|n| kinds.map(|line| line.replace('N', &n.to_string()))));
    link.calls(&lines);
    link.eval("for n = 1, 3000 do redis.call('RPUSH', '4:0', ('%999d'):format(n)) end", "0");
    link.check(&[("SAVE", "OK")]);
    let server = format!("redis://127.0.0.1:{port}");
    let mut node = Node::start_with(&directory.path().join("data"), &[("resp.listen", "127.0.0.1:0")]);
    let url = format!("redis://{}", node.redis_address());
    for source in [&server, "dump.rdb", "appendonlydir"] {
        Link::to_node(&mut node).call("FLUSHALL");
        let output = program(&["import", source, "--url", &url]).current_dir(&directory).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let mut keys = Vec::from_iter(lines.iter().map(|line| line.split(' ').nth(1).unwrap()));
        keys.sort_by_cached_key(|key| {
            node.get(&format!("/v1/kv/{key}/ttl")).json()["version"].as_u64().unwrap()
        });
        assert!(keys.is_sorted_by_key(|key| &key[..1]), "{source}: {keys:?}");
    }
}
