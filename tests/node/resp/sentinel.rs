//! SENTINEL on a single node.

use crate::harness::Node;
use crate::harness::link::Link;

fn node(settings: &[(&str, &str)]) -> (Node, Link, tempfile::TempDir) {
    let directory = tempfile::tempdir().unwrap();
    let mut node =
        Node::start_with(directory.path(), &[&[("resp.listen", "127.0.0.1:0")], settings].concat());
    let link = Link::to_node(&mut node);
    (node, link, directory)
}

/// Goal: the node is the master of every name, at its advertised address, and lists the configured names.
#[test]
fn the_node_names_itself() {
    let (_node, mut link, _directory) =
        node(&[("resp.sentinel_names", "a, b"), ("resp.advertise", "cache:7")]);
    let id = link.call("SENTINEL MYID");
    let master = |name: &str| {
        format!(
            "[name {name} ip cache port 7 runid {id} flags master role-reported master config-epoch 0 num-slaves 0 \
             num-other-sentinels 0 quorum 1]"
        )
    };
    link.check(&[
        ("sentinel get-master-addr-by-name any", "[cache 7]"),
        ("SENTINEL MASTER any", &master("any")),
        ("SENTINEL MASTERS", &format!("[{} {}]", master("a"), master("b"))),
        ("SENTINEL GET-PRIMARY-ADDR-BY-NAME any", "[cache 7]"),
        ("SENTINEL PRIMARY any", &master("any")),
        ("SENTINEL PRIMARIES", &format!("[{} {}]", master("a"), master("b"))),
        ("SENTINEL REPLICAS a", "[]"),
        ("SENTINEL SLAVES a", "[]"),
        ("SENTINEL SENTINELS a", "[]"),
        ("SENTINEL CKQUORUM a", "OK this node reaches a majority of the voters"),
        ("SENTINEL FAILOVER a", "-ERR unknown subcommand 'FAILOVER'. Try SENTINEL HELP."),
    ]);
    assert_eq!(id.len(), 40);
    assert!(link.call("SENTINEL HELP").contains("GET-MASTER-ADDR-BY-NAME"));
    link.ask(&["HELLO", "3"]);
    assert!(link.ask(&["SENTINEL", "MASTERS"]).starts_with(b"*2\r\n%10\r\n"));
}

/// Goal: a client without a login gets through its handshake and learns the node's address, but no more.
#[test]
fn discovery_needs_no_login() {
    let (mut node, mut link, _directory) = node(&[("auth.enabled", "true")]);
    let port = node.redis_address().port();
    link.check(&[
        ("HELLO 3", "-NOAUTH"),
        ("CLIENT SETINFO LIB-NAME redis-py", "-NOAUTH"),
        ("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", &format!("[127.0.0.1 {port}]")),
        ("SENTINEL SENTINELS mymaster", "[]"),
        ("SENTINEL MYID", "-NOAUTH"),
        ("PSUBSCRIBE *", "-NOAUTH"),
        ("SENTINEL CKQUORUM mymaster", "-NOAUTH"),
    ]);
    let masters = link.call("SENTINEL MASTERS");
    assert!(
        masters.starts_with(&format!("[[name mymaster ip 127.0.0.1 port {port} runid  flags")),
        "{masters}"
    );
}

/// Goal: the setting opens the handshake to a client without a login, and nothing else.
#[test]
fn the_handshake_can_be_anonymous() {
    let (_node, mut link, _directory) =
        node(&[("auth.enabled", "true"), ("resp.anonymous_handshake", "true")]);
    link.check(&[("CLIENT SETINFO LIB-NAME redis-py", "OK"), ("CLIENT SETNAME app", "OK")]);
    assert!(link.ask(&["HELLO", "3"]).starts_with(b"%7"));
    link.check(&[("GET key", "-NOAUTH"), ("INFO", "-NOAUTH"), ("CLIENT LIST", "-NOAUTH")]);
}

/// Goal: without names, a client without a login learns nothing.
#[test]
fn an_empty_setting_disables_discovery() {
    let (_node, mut link, _directory) = node(&[("auth.enabled", "true"), ("resp.sentinel_names", "")]);
    link.check(&[
        ("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "-ERR SENTINEL is disabled"),
        ("SENTINEL MASTERS", "-ERR SENTINEL is disabled"),
        ("SUBSCRIBE +switch-master", "-NOAUTH"),
    ]);
}

/// Goal: a client without a login may subscribe as Sentinel clients do. It gets nothing that others publish.
#[test]
fn a_subscription_to_the_switch_needs_no_login_and_shows_no_messages() {
    let (mut node, mut stranger, _directory) = node(&[("resp.anonymous_handshake", "true")]);
    let user = br#"{"name": "ada", "password": "correct-horse"}"#;
    assert_eq!(
        node.send("POST", "/v1/auth/register", &[("Content-Type", "application/json")], user).status,
        200
    );
    stranger.check(&[("SUBSCRIBE news", "-NOAUTH"), ("PSUBSCRIBE n*", "-NOAUTH"), ("PING", "-NOAUTH")]);
    stranger.check(&[("SSUBSCRIBE +switch-master", "-NOAUTH"), ("PSUBSCRIBE *", "[psubscribe * 1]")]);
    assert_eq!(stranger.call("SUBSCRIBE +switch-master news"), "[subscribe +switch-master 2]");
    assert_eq!(stranger.text(), "[subscribe news 3]");
    Link::to_node(&mut node).check(&[
        ("AUTH ada correct-horse", "OK"),
        ("PUBLISH news secret", "0"),
        ("PUBLISH +switch-master secret", "0"),
    ]);
    stranger.check(&[
        ("PING", "[pong ]"),
        ("SUBSCRIBE more", "-NOAUTH"),
        ("UNSUBSCRIBE news", "[unsubscribe news 2]"),
        ("PUNSUBSCRIBE", "[punsubscribe * 1]"),
        ("UNSUBSCRIBE", "[unsubscribe +switch-master 0]"),
        ("PING", "-NOAUTH"),
    ]);
    let is_rejected = |n: usize| {
        stranger
            .call(&format!("SUBSCRIBE +switch-master {n}"))
            .starts_with("-ERR a connection may have at most 32")
            || stranger.text().is_empty()
    };
    assert_eq!((0..40).position(is_rejected), Some(30));
}

#[test]
fn info_and_scripts_report_the_same_version() {
    let (_node, mut link, _directory) = node(&[]);
    assert_eq!(link.eval("return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}", "0"), "[7.4.0 459776]");
    assert!(link.call("INFO server").contains("redis_version:7.4.0"));
}
