//! Accounts hold on every shard.

use rustix::process::Signal;
use serde_json::{Value, json};

use super::rig::{accepted, add, column, fill, pair, places, post, rebalance, try_add};
use crate::harness::authority::Authority;
use crate::harness::http::Response;
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

fn send(node: &Node, (method, path): (&str, &str), header: (&str, &str), body: &Value) -> Response {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    node.send(method, path, &[("Content-Type", "application/json"), header], body.as_bytes())
}

/// Goal: a user who is added through any shard counts on all at once. A revocation that a shard has missed is reported
/// as unknown with the name of that shard, and reaches it later.
#[test]
fn a_revocation_succeeds_only_on_all_shards() {
    let (_places, [first, second]) = pair();
    let registered =
        post(&second, "/v1/auth/register", &json!({ "name": "ada", "password": "correct-horse" }));
    let cookie =
        registered.header("set-cookie").and_then(|cookie| cookie.split(';').next()).expect("a session");
    let session = ("Cookie", cookie);
    let read = |node: &Node, token: &Value| {
        let bearer = format!("Bearer {}", token["token"].as_str().expect("a secret"));
        node.send("GET", "/v1/kv/%7Ba%7Dkey", &[("Authorization", &bearer)], b"").status
    };
    let revoke = |token: &Value| {
        send(
            &first,
            ("DELETE", &format!("/v1/auth/tokens/{}", token["credential"]["id"])),
            session,
            &Value::Null,
        )
    };
    let [one, other] = ["one", "other"]
        .map(|name| accepted(&send(&first, ("POST", "/v1/auth/tokens"), session, &json!({ "label": name }))));
    for node in [&first, &second] {
        assert_eq!((node.get("/v1/kv/%7Ba%7Dkey").status, read(node, &one)), (401, 404));
    }
    assert!(revoke(&one).status < 300);
    assert_eq!(read(&second, &one), 401);

    second.signal(Signal::STOP);
    let unknown = revoke(&other);
    second.signal(Signal::CONT);
    let unknown = unknown.problem(504, "timeout-unknown-outcome");
    assert!(unknown["detail"].to_string().contains("shard 1 has not confirmed"), "{unknown}");
    eventually("the revocation arrives", || (read(&second, &other) == 401).then_some(()));
}

/// Goal: shards use the certificates of peers. A cluster of another authority is not admitted.
#[test]
fn shards_talk_by_tls() {
    let (ours, other) = (Authority::new(), Authority::new());
    let places = [&ours, &ours, &other].map(|authority| {
        let places = places(1);
        let [cert, key, ca] = ["cert", "key", "ca"].map(|name| places.directory_of(&format!("{name}.pem")));
        authority.give(&cert, &key);
        std::fs::write(&ca, &authority.pem).expect("it can be written");
        let files = [("peer.tls_cert_file", cert), ("peer.tls_key_file", key), ("peer.tls_ca_file", ca)];
        files.iter().fold(places, |places, (key, file)| places.with(key, &file.display().to_string()))
    });
    let mut nodes = places.each_ref().map(|places| places.start(0));
    fill(&mut Link::to_node(&mut nodes[0]), 100, 1);
    add(&nodes[0], &places[1]);
    assert_ne!(try_add(&nodes[0], &places[2]).status, 200);
    assert_eq!(column(&rebalance(&nodes[0]), "id"), [0, 1]);
    Link::to_node(&mut nodes[1]).check(&[("SET {b}k there", "OK"), ("DBSIZE", "101")]);
}
