//! Real servers, a data set with every encoding, and a comparison of all contents.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use crate::cli::workspace::Workspace;
use crate::harness::Node;
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::redis::Redis;
use crate::harness::replies::words;
use crate::harness::require::skip;

pub(super) const REDIS_7: (&str, &str) = ("Redis", "7.2");
pub(super) const REDIS_8: (&str, &str) = ("Redis", "8.8");
pub(super) const VALKEY_9: (&str, &str) = ("Valkey", "9.1");

pub(super) const LIBRARY: &str = "#!lua name=own\nredis.register_function('f', function() return 7 end)";

/// A deadline in the year 2100.
pub(super) const FAR_MS: u64 = 4_102_444_800_000;

/// A real server with a directory of its own.
pub(super) struct Real {
    pub(super) link: Link,
    pub(super) address: SocketAddr,
    _server: Redis,
    pub(super) workspace: Workspace,
}

impl Real {
    /// `None` if the server is not installed.
    pub(super) fn start(product: (&str, &str), options: &[&str]) -> Option<Real> {
        Real::start_in(Workspace::new(), product, options)
    }

    pub(super) fn start_in(
        workspace: Workspace,
        (name, version): (&str, &str),
        options: &[&str],
    ) -> Option<Real> {
        let Some(program) = Redis::find_product(name, version) else {
            skip(&format!("{name} {version} is not installed"));
            return None;
        };
        let address = free_port();
        let port = address.port().to_string();
        let own = ["--bind", "127.0.0.1", "--port", &port, "--repl-diskless-sync-delay", "0"];
        let server = Redis::start_with(&program, &workspace.path(""), &[&own, options].concat());
        let mut link = server.connect();
        crate::harness::eventually("the server has loaded its file", || {
            (link.call("PING") == "PONG").then_some(())
        });
        Some(Real { link, address, _server: server, workspace })
    }

    /// Runs an import in the server's directory, checks its exit status, and returns its output.
    pub(super) fn import(&self, arguments: &str, node: &mut Node, status: i32) -> String {
        self.workspace.run(&format!("import {arguments} --url redis://{}", node.redis_address()), status)
    }
}

/// A node with its directory.
pub(super) fn node() -> (Node, Workspace) {
    let workspace = Workspace::new();
    (Node::start_with(&workspace.path("data"), &[("resp.listen", "127.0.0.1:0")]), workspace)
}

#[track_caller]
pub(super) fn succeed(link: &mut Link, lines: &[&str]) {
    let replies = link.calls(lines);
    let failed =
        lines.iter().zip(&replies).find(|(_, reply)| reply.starts_with("-ERR") || reply.starts_with("-NO"));
    assert!(failed.is_none(), "{failed:.200?}");
}

/// Writes each type in its small and its large encoding. The large ones take several pieces.
pub(crate) fn fill(link: &mut Link, has_field_ttls: bool) {
    let long = |n: usize| format!("{n:0200}");
    let numbers = "0 12 127 128 -1 -4096 4095 32767 -32768 8388607 2147483647 -9223372036854775808";
    succeed(
        link,
        &[
            &format!("SET text hello PXAT {FAR_MS}"),
            &format!("MSET i8 -5 i16 300 i32 -70000 compressed {}", "ab".repeat(50_000)),
            &format!("RPUSH list {numbers} {} {} {}", long(1), "x".repeat(5_000), "y".repeat(16_378)),
            &format!("RPUSH large-list {}", words(3_000, long)),
            &format!("PEXPIREAT large-list {FAR_MS}"),
            &format!("SADD integers {numbers}"),
            "SADD set a b 1",
            &format!("SADD large-set {}", words(3_000, long)),
            "ZADD scores -inf a 0.5 b 3 c inf d",
            &format!("ZADD large-scores {}", words(3_000, |n| format!("{n}.5 {}", long(n)))),
            "HSET hash a 1 b two",
            &format!("HSET large-hash {}", words(3_000, |n| format!("{n} {}", long(n)))),
            "XGROUP CREATE empty group 0 MKSTREAM",
        ],
    );
    let fields = |n: usize| if n % 7 == 3 { format!("other {n} more 1") } else { format!("f {}", long(n)) };
    let entries =
        Vec::from_iter((1..3_000).map(|n| format!("XADD stream {}-{} {}", n / 3, n % 3, fields(n))));
    succeed(link, &entries.iter().map(String::as_str).collect::<Vec<_>>());
    succeed(
        link,
        &[
            "XGROUP CREATE stream workers 0",
            "XREADGROUP GROUP workers ann COUNT 5 STREAMS stream >",
            "XREADGROUP GROUP workers bob COUNT 2 STREAMS stream >",
            "XGROUP CREATECONSUMER stream workers idle",
            "XDEL stream 1-0 500-1",
            "SELECT 3",
            "RPUSH text other",
            "SELECT 0",
        ],
    );
    link.ask(&["FUNCTION", "LOAD", LIBRARY]);
    if has_field_ttls {
        succeed(
            link,
            &[
                &format!("HPEXPIREAT hash {FAR_MS} FIELDS 1 b"),
                &format!("HPEXPIREAT large-hash {FAR_MS} FIELDS 2 1 2999"),
                &format!("HPEXPIREAT large-hash {} FIELDS 1 7", FAR_MS + 5),
            ],
        );
    }
}

/// Each key with its deadline and its value, read with ordinary commands. Names and values have no spaces.
pub(crate) fn contents(link: &mut Link) -> BTreeMap<String, String> {
    // Unoptimised code searches quickly only for a single character.
    let items = |reply: String| {
        let text = reply.split('[').flat_map(|part| part.split(']')).collect::<String>();
        text.split(' ').filter(|word| !word.is_empty()).map(String::from).collect::<Vec<_>>()
    };
    let mut all = BTreeMap::new();
    for database in (0..16).rev() {
        link.call(&format!("SELECT {database}"));
        for key in items(link.call("KEYS *")) {
            let mut read = |line: &str| items(link.call(&line.replace('$', &key)));
            let mut value = match read("TYPE $")[0].as_str() {
                "string" => read("GET $"),
                "list" => read("LRANGE $ 0 -1"),
                "zset" => read("ZRANGE $ 0 -1 WITHSCORES"),
                "set" => sorted(read("SMEMBERS $")),
                "hash" => {
                    let fields = sorted(read("HKEYS $"));
                    let names = fields.join(" ");
                    let mut deadlines = read(&format!("HPEXPIRETIME $ FIELDS {} {names}", fields.len()));
                    if deadlines[0] == "-ERR" {
                        deadlines = vec!["-1".to_owned(); fields.len()];
                    }
                    [fields, read(&format!("HMGET $ {names}")), deadlines].concat()
                }
                _ => {
                    let consumers = read("XINFO CONSUMERS $ workers");
                    let names =
                        consumers.windows(2).filter(|pair| pair[0] == "name").map(|pair| pair[1].clone());
                    let groups = read("XINFO GROUPS $").into_iter().take(8);
                    let pending = Some(read("XPENDING $ workers")).filter(|reply| reply[0] != "-NOGROUP");
                    read("XRANGE $ - +")
                        .into_iter()
                        .chain(groups)
                        .chain(names)
                        .chain(pending.unwrap_or_default())
                        .collect()
                }
            };
            value.extend(read("PEXPIRETIME $"));
            all.insert(format!("{database} {key}"), value.join(" "));
        }
    }
    all
}

fn sorted(mut words: Vec<String>) -> Vec<String> {
    words.sort();
    words
}

#[track_caller]
pub(super) fn assert_same(theirs: &mut Link, ours: &mut Link) {
    let (theirs, ours) = (contents(theirs), contents(ours));
    assert!(!theirs.is_empty());
    assert_eq!(Vec::from_iter(theirs.keys()), Vec::from_iter(ours.keys()));
    for (key, value) in &theirs {
        let end = |text: &str| text[text.len().saturating_sub(300)..].to_owned();
        assert!(*value == ours[key], "{key}: …{}, not …{}", end(&ours[key]), end(value));
    }
}
