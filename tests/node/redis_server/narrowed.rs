//! ACL rules below feature level 10, and the users that have been stored there.

use std::fs;

use super::server::Server;
use crate::harness::http::Connection;
use crate::harness::link::Link;
use crate::harness::ports::free_port;

const FILE: [&str; 1] = ["--aclfile users.acl"];
const SHOP: &str = "user shop on >a ~shop:* &* +@all -@dangerous +slowlog\n";

/// A server at level 9 with these users. Its next start supports level 10.
fn at_level_9(users: &str) -> (Server, Link) {
    let mut server = Server::new();
    fs::write(server.path("users.acl"), users).unwrap();
    server.set("KVORUM_CLUSTER__MAX_LEVEL", 9);
    let admin = server.start(&FILE);
    server.set("KVORUM_CLUSTER__MAX_LEVEL", 0);
    (server, admin)
}

/// Whether a user has the channels and the command for admins that its rules name.
fn is_wide(server: &Server, login: &str) -> bool {
    let mut link = server.connect();
    link.check(&[(&format!("AUTH {login}"), "OK"), ("PUBLISH shop:1 m", "0")]);
    let [publishes, counts] = ["PUBLISH room m", "SLOWLOG LEN"].map(|line| !link.call(line).starts_with('-'));
    assert_eq!(publishes, counts);
    publishes
}

/// Goal: a raise, a start, an unchanged file, a new password and other commands widen nobody. Setting the rules does.
#[test]
fn only_new_rules_widen_a_user() {
    let (mut server, mut admin) = at_level_9(SHOP);
    let own = "ACL SETUSER own reset on >a ~shop:* &* +@all -@dangerous +slowlog";
    admin.check(&[(own, "OK")]);
    server.assert_logged("kvorum cluster level raise");
    for rule in ["~a*b", "%W~a", "resetchannels &news", "+config|get"] {
        let reply = admin.call(&format!("ACL SETUSER own {rule}"));
        assert!(reply.starts_with("-ERR") && reply.contains("kvorum cluster level raise"), "{rule}: {reply}");
    }
    server.start(&FILE);
    server.administer(&["cluster", "level", "raise"]);
    let mut admin = server.start(&FILE);
    admin.check(&[
        ("ACL LOAD", "OK"),
        ("ACL SETUSER own off", "OK"),
        ("ACL SETUSER own on >b -del ~b:*", "OK"),
    ]);
    assert_eq!(["shop a", "own b"].map(|login| is_wide(&server, login)), [false; 2]);
    let listed = admin.call("ACL LIST");
    assert!(
        listed.contains("shop on ~shop:* resetchannels &shop:* +@all -@dangerous +slowlog -@admin"),
        "{listed}"
    );

    admin.check(&[("ACL SETUSER shop >b", "OK"), ("ACL SAVE", "OK"), ("ACL LOAD", "OK")]);
    assert!(!is_wide(&server, "shop b"));

    fs::write(server.path("users.acl"), SHOP.replace(">a", ">c")).unwrap();
    admin.check(&[("ACL LOAD", "OK"), (own, "OK")]);
    assert_eq!(["shop c", "own a"].map(|login| is_wide(&server, login)), [false, true]);
    admin.check(&[("ACL SETUSER shop &* +slowlog", "OK")]);
    server.start(&FILE);
    assert!(is_wide(&server, "shop c"));
}

/// Goal: a server without peers stays at level 9, until its file has a rule that needs level 10.
#[test]
fn a_single_server_raises_itself_for_a_rule() {
    let (mut server, _) = at_level_9(SHOP);
    server.start(&FILE).check(&[("ACL SETUSER own ~a*b", "-ERR a key pattern")]);
    fs::write(server.path("users.acl"), format!("{SHOP}user cache on >a ~*:cache +get\n")).unwrap();
    server.start(&FILE).check(&[("AUTH cache a", "OK"), ("GET a:cache", "nil"), ("GET a", "-NOPERM")]);
    server.assert_logged("the feature level was raised");
    assert!(!is_wide(&server, "shop a"));
}

/// Goal: a member does not raise its cluster for a rule. It is not ready, and names the raise, until an admin has made it.
#[test]
fn a_member_waits_for_the_raise() {
    let mut servers = [(); 2].map(|()| Server::new());
    let [first, second, http] = [(); 3].map(|()| free_port());
    servers[0].set("KVORUM_HTTP__LISTEN", http);
    for (server, peer) in servers.iter_mut().zip([first, second]) {
        server.set("KVORUM_PEER__LISTEN", peer);
        server.set("KVORUM_CLUSTER__SEEDS", format!("{first},{second}"));
        server.set("KVORUM_CLUSTER__MAX_LEVEL", 9);
        server.spawn(&[]);
    }
    servers
        .iter_mut()
        .for_each(|server| server.wait_until(|server| server.log().contains("Ready to accept")));
    for server in &mut servers {
        server.set("KVORUM_CLUSTER__MAX_LEVEL", 0);
        server.spawn(&["--user cache on >a ~*:cache +get"]);
    }
    let readiness = || Connection::open(http).send("GET", "/readyz", &[], b"").status;
    servers[0].wait_until(|server| server.log().contains("kvorum cluster level raise"));
    assert_eq!(readiness(), 503);
    servers[0].administer(&["cluster", "level", "raise"]);
    servers[0].wait_until(|_| readiness() == 200);
    servers[0].connect().check(&[("AUTH cache a", "OK"), ("GET a:cache", "nil"), ("GET a", "-NOPERM")]);
}
