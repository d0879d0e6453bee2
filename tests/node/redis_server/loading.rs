//! The commands that Redis serves while it loads, on a node that cannot serve: each takes effect, or says that it has not.

use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::server::Server;
use crate::harness::cluster::{Cluster, settled};
use crate::harness::link::Link;
use crate::harness::redis::Redis;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, eventually};

/// Commands with valid arguments. Any other gets as many as it needs.
const SAMPLES: &str = "select 2, hello 3, auth default x, client tracking on, client no-evict on, client no-touch on, \
    client reply on, client setinfo lib-name x, client pause 0, client kill id 999999, client unblock 999999, config get port, \
    config set timeout 0, command getkeys get k, command getkeysandflags get k, acl dryrun default get k, shutdown abort, \
    acl setuser default nonsense";

const SETUP: [&str; 8] = ["select", "hello", "auth", "readonly", "client", "monitor", "subscribe", "multi"];

/// A call of each command with the flag `loading`.
fn commands(link: &mut Link) -> Vec<String> {
    let names = link.call("COMMAND LIST");
    let call = |name: &str| {
        let info = link.call(&format!("COMMAND INFO {name}"));
        let words: Vec<_> =
            info.split(']').next().unwrap().split([' ', '[']).filter(|word| !word.is_empty()).collect();
        let name = name.replace('|', " ");
        let missing = words[1].parse::<isize>().unwrap().unsigned_abs() - name.split(' ').count();
        let sample = SAMPLES.split(", ").find(|sample| sample.starts_with(&format!("{name} ")));
        words.contains(&"loading").then(|| sample.map_or_else(|| name + &" x".repeat(missing), str::to_owned))
    };
    let all: Vec<_> = names.trim_matches(['[', ']']).split(' ').filter_map(call).collect();
    assert!(all.len() > 90, "{all:?}");
    all
}

fn sent(address: SocketAddr, lines: &[&str]) -> Link {
    let mut link = Link::to_address(address);
    link.begin(lines);
    link
}

/// Starts the server on a disk that is too slow for the start to end.
pub(super) fn begin_slowly(server: &mut Server, flags: &[&str]) -> SlowDisk {
    let disk = SlowDisk::at(server.path("delay"));
    for (name, value) in shim::variables(Some(&disk), &[]) {
        server.set(name, value);
    }
    disk.take(Duration::from_secs(3));
    server.spawn(flags);
    server.wait_until(|server| TcpStream::connect(server.address).is_ok());
    server.connect().check(&[("GET k", "-LOADING")]);
    disk
}

/// Goal: what a loading Redis serves succeeds here too, and what it denies without a login is denied.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_start_serves_what_redis_serves() {
    let Some(program) = Redis::find("7.2") else { return };
    let commands = commands(&mut Server::new().start(&[]));
    let real = Server::new();
    real.with_real(&program, "--appendonly no", |link| {
        link.eval("for n = 1, 200000 do redis.call('SET', n, ('%99d'):format(n)) end", "0")
    });
    for password in ["", "secret"] {
        let slowly = ["--key-load-delay", "300", "--loading-process-events-interval-bytes", "1024"];
        let redis = Redis::start_with(
            &program,
            &real.path(""),
            &[&slowly[..], &["--requirepass", password]].concat(),
        );
        let mut server = Server::new();
        let disk = begin_slowly(&mut server, &["--requirepass", password]);
        let links = Vec::from_iter(commands.iter().map(|command| sent(server.address, &[command])));
        server.connect().check(&[("GET k", "-LOADING")]);
        disk.take(Duration::ZERO);
        for (command, mut link) in commands.iter().zip(links) {
            let [expected, reply] = [redis.connect().call(command), link.text()];
            assert!(expected.starts_with('-') || !reply.starts_with('-'), "{command}: {reply}");
            assert!(!expected.starts_with("-NOAUTH") || reply.starts_with("-NOAUTH"), "{command}: {reply}");
        }
        assert!(redis.connect().calls(&["AUTH default secret", "GET k"])[1].starts_with("-LOADING"));
    }
}

/// Goal: the commands take effect, with the rights of users that only the store knows.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_connection_is_set_up_during_a_start() {
    let mut server = Server::new();
    server.start(&[]).check(&[
        ("ACL SETUSER app on >a ~* &* +@read", "OK"),
        ("ACL SETUSER default resetpass >secret", "OK"),
    ]);
    server.stop();
    let disk = begin_slowly(&mut server, &[]);
    let mut writer = sent(server.address, &["HELLO 2 AUTH default secret", "SELECT 2", "SET mine v"]);
    let mut subscriber = sent(server.address, &["AUTH secret", "SUBSCRIBE news"]);
    let mut reader = sent(server.address, &["AUTH app a", "SELECT 2"]);
    let strangers = ["SELECT 2", "READONLY", "SUBSCRIBE news", "SHUTDOWN"]
        .map(|command| sent(server.address, &[command]));
    drop(sent(server.address, &["AUTH secret", "SET abandoned v"]));
    server.connect().check(&[("GET k", "-LOADING")]);
    disk.take(Duration::ZERO);
    assert_eq!([(); 3].map(|()| writer.text())[1..], ["OK", "OK"]);
    assert_eq!([subscriber.text(), subscriber.text()], ["OK", "[subscribe news 1]"]);
    assert!(reader.text() == "OK" && reader.text().starts_with("-NOPERM"));
    for mut stranger in strangers {
        assert!(stranger.text().starts_with("-NOAUTH"));
    }
    writer.check(&[("PUBLISH news hello", "1"), ("SELECT 0", "OK"), ("DBSIZE", "0")]);
    assert_eq!(subscriber.text(), "[message news hello]");
}

/// Returns the commands that have closed their connections.
fn closing(node: &mut Node, commands: &[String]) -> Vec<String> {
    let links = Vec::from_iter(commands.iter().map(|command| sent(node.redis_address(), &[command, "QUIT"])));
    let mut closed = Vec::new();
    for (command, mut link) in commands.iter().zip(links) {
        let reply = link.text();
        let is_outage =
            ["-LOADING", "-TRYAGAIN", "-CLUSTERDOWN", "-SKIPPED"].iter().any(|word| reply.starts_with(word));
        let name = command.split(' ').next().unwrap();
        let must_close = is_outage && SETUP.iter().any(|setup| name.ends_with(setup));
        assert_eq!(link.rest().is_empty(), must_close || name == "quit", "{command}: {reply}");
        closed.extend(must_close.then(|| command.clone()));
    }
    closed
}

#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn without_a_quorum_a_subscriber_waits_and_is_closed() {
    let places = Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0").with_default_timeouts();
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let mut node = nodes.remove(0);
    let mut first = Link::to_node(&mut node);
    let commands = commands(&mut first);
    nodes.iter().for_each(|other| other.signal(Signal::STOP));
    assert_eq!(first.rest(), b"");
    let began = Instant::now();
    let mut subscriber = sent(node.redis_address(), &["SUBSCRIBE news"]);
    assert!(subscriber.text().starts_with("-CLUSTERDOWN") && began.elapsed() >= Duration::from_millis(2_500));
    let transactions = ["SELECT 2", "CLIENT TRACKING ON"].map(|command| {
        sent(node.redis_address(), &["MULTI", command, "SET k v", "EXEC", "ECHO next", "QUIT"])
    });
    let closed = closing(&mut node, &commands);
    assert_eq!(closed, ["client tracking on", "psubscribe x", "ssubscribe x", "subscribe x"]);
    for mut link in transactions {
        assert!(!String::from_utf8(link.rest()).unwrap().contains("next"));
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_member_that_waits_for_a_snapshot_closes_its_subscribers() {
    let places = Cluster::of(2, 1).with("resp.listen", "127.0.0.1:0").with("wal.keep_bytes", "0");
    let mut leader = places.start(0);
    let commands = commands(&mut Link::to_node(&mut leader));
    let disk = SlowDisk::at(places.directory_of("slow"));
    let mut variables = shim::variables(Some(&disk), &[]);
    variables.extend([
        ("KVORUM_CLUSTER__ROLE", "learner".into()),
        ("KVORUM_HTTP__REQUEST_TIMEOUT_MS", "500".into()),
    ]);
    let start = || places.try_begin_with(1, &variables).join().unwrap().unwrap();
    settled(&start(), 1, 2);
    for _ in 0..2 {
        leader.put("/v1/kv/k", b"v");
        assert!(leader.client(&["compact"]).status.success());
    }
    leader.signal(Signal::STOP);
    let mut learner = start();
    disk.take(Duration::from_secs(60));
    leader.signal(Signal::CONT);
    eventually("the snapshot arrives", || (disk.slow_syncs() > 0).then_some(()));
    assert!(closing(&mut learner, &commands).contains(&"subscribe x".to_owned()));
}

#[test]
fn a_stopping_member_sets_connections_up() {
    let places = Cluster::of(2, 1).with("resp.listen", "127.0.0.1:0");
    let _leader = places.start(0);
    let slowly = [("shutdown.drain_ms", "60000"), ("shutdown.deadline_ms", "90000")];
    let mut node = places.try_begin(1, &slowly).join().unwrap().unwrap();
    settled(&node, 1, 2);
    let commands = commands(&mut Link::to_node(&mut node));
    node.signal(Signal::TERM);
    node.wait_for("stopping");
    assert_eq!(closing(&mut node, &commands), [""; 0]);
}

#[test]
fn a_denied_watch_stops_its_transaction() {
    Server::new().start(&[]).check(&[
        ("ACL SETUSER app on >a ~* +@all -watch", "OK"),
        ("AUTH app a", "OK"),
        ("WATCH k", "-NOPERM"),
        ("MULTI", "OK"),
        ("SET k v", "QUEUED"),
        ("EXEC", "-EXECABORT"),
        ("GET k", "nil"),
    ]);
}
