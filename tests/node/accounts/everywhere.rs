//! Accounts belong to the cluster: each node knows them, and none knows what was revoked.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::json;

use super::holder::{Holder, first_admin, log_in};
use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::network::Network;
use crate::harness::{Node, PATIENCE, eventually};

/// Checks that no node takes these credentials, at once.
#[track_caller]
fn assert_ended(nodes: &[Node], holder: &Holder) {
    for node in nodes {
        holder.send(node, "GET", "/v1/kv/k").problem(401, "unauthenticated");
        holder.send(node, "GET", "/v1/auth/me").problem(401, "unauthenticated");
    }
}

/// Checks that each node takes these credentials, at once.
#[track_caller]
fn assert_known(nodes: &[Node], holder: &Holder) {
    for node in nodes {
        assert_eq!(holder.send(node, "GET", "/v1/kv/k").body, b"v");
        assert_eq!(holder.send(node, "GET", "/v1/auth/me").status, 200);
    }
}

/// Goal: accounts are made, used and ended through any node, followers included, and each answer holds on all nodes. A
/// session that was ended on one node cannot be replayed on another.
#[test]
fn accounts_hold_on_every_node() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let follower = (leader_of(&nodes) + 1) % 3;
    let admin = first_admin(&nodes[follower], "ada");
    assert_eq!(admin.send_with(&nodes[0], "PUT", "/v1/kv/k", &[], b"v").status, 201);
    assert_known(&nodes, &admin);
    assert_ended(&nodes, &Holder::nobody());
    for (n, node) in nodes.iter().enumerate() {
        let (name, other) = (format!("user-{n}"), &nodes[(n + 1) % 3]);
        admin.add(node, &name, "reader", &json!([]));
        let session = log_in(other, &name);
        let (token, id) = session.token(node, &json!({ "label": "it" }));
        assert_known(&nodes, &session);
        assert_known(&nodes, &token);
        assert_eq!(session.send(other, "DELETE", &format!("/v1/auth/tokens/{id}")).status, 204);
        assert_ended(&nodes, &token);
        assert_eq!(session.send(node, "POST", "/v1/auth/logout").status, 204);
        assert_ended(&nodes, &session);
        let session = log_in(node, &name);
        assert_eq!(admin.send(other, "DELETE", &format!("/v1/users/{name}")).status, 204);
        assert_ended(&nodes, &session);
    }
    assert_known(&nodes, &admin);
}

/// Goal: a follower accepts the first user's token before it has applied that user.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_lagging_follower_accepts_the_first_token() {
    let places = Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0").with("auth.max_stale_ms", "60000");
    let network = Network::between(&places);
    let mut nodes = network.start_all(&places);
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let follower = (leader + 1) % 3;
    let addresses = [nodes[follower].address(), nodes[follower].redis_address()];
    let mut sockets = addresses.map(|address| TcpStream::connect(address).expect("a connection"));

    network.cut(&[(leader, follower)]);
    let leader = &nodes[leader];
    let made =
        first_admin(leader, "ada").ask(leader, "POST", "/v1/auth/tokens", &json!({ "label": "it" })).json();
    let token = made["token"].as_str().expect("a token");
    let head = "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1";
    write!(sockets[0], "{head}\r\nAuthorization: Bearer {token}\r\n\r\nv").expect("it is sent");
    write!(sockets[1], "AUTH {token}\r\nSET b v\r\n").expect("it is sent");
    for socket in &sockets {
        socket.set_read_timeout(Some(Duration::from_millis(200))).expect("a socket");
        assert!(socket.peek(&mut [0]).is_err(), "it responds before it has the entries");
    }
    network.heal();

    let [http, redis] = sockets.map(|socket| {
        socket.set_read_timeout(Some(PATIENCE)).expect("a socket");
        BufReader::new(socket).lines().map(|line| line.expect("a response"))
    });
    let lines: Vec<_> = http.take(1).chain(redis.take(2)).collect();
    assert_eq!(lines, ["HTTP/1.1 201 Created", "+OK", "+OK"]);
}

/// Goal: a node that the others cannot reach does not go on taking a token that they have revoked.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_node_alone_does_not_trust_what_it_knows() {
    let places = Cluster::of(3, 3).with("auth.max_stale_ms", "1000").with("http.request_timeout_ms", "1000");
    let network = Network::between(&places);
    let nodes = network.start_all(&places);
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let (away, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let lost = &nodes[away];
    let admin = first_admin(&nodes[leader], "ada");
    assert_eq!(admin.send_with(lost, "PUT", "/v1/kv/k", &[], b"v").status, 201);
    let (token, id) = admin.token(lost, &json!({ "label": "it" }));
    assert_eq!(token.send(lost, "GET", "/v1/kv/k?consistency=stale").body, b"v");

    // A process that is only stopped would find the revocation in its sockets.
    network.cut(&[(leader, away), (away, leader), (other, away), (away, other)]);
    let path = format!("/v1/auth/tokens/{id}");
    eventually("it is revoked", || {
        matches!(admin.send(&nodes[leader], "DELETE", &path).status, 204 | 404).then_some(())
    });
    // It may believe for `auth.max_stale_ms` that it has heard its leader a moment ago.
    eventually("stale reads are refused", || {
        (token.send(lost, "GET", "/v1/kv/k?consistency=stale").status == 503).then_some(())
    });
    for query in ["", "?consistency=lease", "?consistency=stale"] {
        let answer = token.send(lost, "GET", &format!("/v1/kv/k{query}"));
        assert!(matches!(answer.status, 503 | 504), "{query}: {answer:?}");
    }
    network.heal();
    eventually("it hears that the token has ended", || {
        (token.send(lost, "GET", "/v1/kv/k?consistency=stale").status == 401).then_some(())
    });
}

/// Goal: the audit trail names action, user, object and address, for actions on accounts and for all others. Only admins
/// read it.
#[test]
fn the_audit_trail_tells_who_did_what_from_where() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let admin = first_admin(&node, "ada");
    let bob = admin.add(&node, "bob", "editor", &json!([]));
    let (_, id) = bob.token(&node, &json!({ "label": "shop" }));
    assert_eq!(super::holder::try_log_in(&node, "bob", "wrong horse").status, 401);
    assert_eq!(bob.send(&node, "DELETE", &format!("/v1/auth/tokens/{id}")).status, 204);
    assert_eq!(admin.ask(&node, "PUT", "/v1/cluster/settings", &json!({ "max_keys": 9 })).status, 200);
    assert_eq!(admin.send(&node, "POST", "/v1/admin/compact").status, 200);
    admin.send(&node, "POST", "/v1/cluster/leave").problem(409, "conflict");
    bob.send(&node, "GET", "/v1/audit").problem(403, "forbidden");
    assert_eq!(bob.send(&node, "POST", "/v1/auth/logout").status, 204);
    assert_eq!(admin.send(&node, "DELETE", "/v1/users/bob").status, 204);
    let expected = [
        ("user-remove", "ada", "bob"),
        ("logout", "bob", ""),
        ("leave-failed", "ada", "conflict"),
        ("leave", "ada", ""),
        ("compact", "ada", ""),
        ("settings", "ada", "max_keys=9"),
        ("revoke", "bob", &id.to_string()),
        ("login-failed", "bob", ""),
        ("token-create", "bob", "shop"),
        ("login", "bob", ""),
        ("user-add", "ada", "bob"),
        ("register", "ada", ""),
    ];
    let trail = eventually("all of it is written", || {
        let trail = admin.send(&node, "GET", "/v1/audit").json()["items"].as_array().cloned()?;
        (trail.len() >= expected.len()).then_some(trail)
    });
    assert_eq!(trail.len(), expected.len(), "{trail:?}");
    for (entry, (action, user, about)) in trail.iter().zip(expected) {
        assert_eq!((&entry["action"], &entry["user"]), (&action.into(), &user.into()), "{entry}");
        assert!(entry["about"].as_str().is_some_and(|text| text.contains(about)), "{entry}");
        assert_eq!(entry["address"], "127.0.0.1", "{entry}");
    }
}
