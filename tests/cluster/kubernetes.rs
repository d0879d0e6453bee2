//! The API server of Kubernetes, as a pod meets it: TLS by the authority of the cluster, a token, and answers of all kinds.
//!
//! The server here answers each connection once and records the request. tests/kubernetes uses a real one.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, LazyLock};

use kvorum::platform::disk::Real;
use kvorum::server::kubernetes::{ApiServer, Config, Pod};
use rustls::{ServerConnection, StreamOwned};
use tokio::runtime::Runtime;

use crate::followed::{Followers, await_unapplied, fill};
use crate::harness::authority::{Authority, server_config};
use crate::harness::cluster::{Cluster, await_ready, keys};
use crate::harness::{PATIENCE, wait_for_value};

const SET: &str = r#"{"metadata":{"name":"kv"},"spec":{"replicas":3}}"#;

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime"));

/// The API server as a pod reaches it.
fn api(directory: &Path, answers: &'static [(&str, &str)]) -> (ApiServer, Receiver<String>) {
    let (port, requests) = server(directory, answers);
    let config = Config { leave: true, leader_label: None, account_dir: directory.to_owned() };
    (ApiServer::new(Arc::new(Real), config, "127.0.0.1", &port.to_string()), requests)
}

/// Starts an API server that gives these answers in turn, and writes the files that Kubernetes puts into a pod. Returns
/// its port, and the requests that it gets.
fn server(directory: &Path, answers: &'static [(&str, &str)]) -> (u16, Receiver<String>) {
    let (authority, own) = (Authority::new(), directory.join("own"));
    let (cert, key) = (own.with_extension("crt"), own.with_extension("key"));
    authority.give(&cert, &key);
    for (name, text) in [("ca.crt", authority.pem.as_str()), ("token", "the-token\n"), ("namespace", "shop")]
    {
        std::fs::write(directory.join(name), text).expect("it can be written");
    }
    let config = server_config(&cert, &key);
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = listener.local_addr().expect("an address").port();
    let (asked, requests) = channel();
    std::thread::spawn(move || {
        for (status, body) in answers {
            let (stream, _) = listener.accept().expect("a client");
            let connection = ServerConnection::new(Arc::clone(&config)).expect("a connection");
            let mut stream = StreamOwned::new(connection, stream);
            let mut request = vec![0; 4_096];
            // A client that does not trust the server sends nothing.
            let Ok(read) = stream.read(&mut request) else { continue };
            asked.send(String::from_utf8_lossy(&request[..read]).into_owned()).expect("somebody looks");
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}"
            )
            .expect("an answer");
            stream.conn.send_close_notify();
            let _ = stream.flush();
        }
    });
    (port, requests)
}

fn pod(number: u64) -> Pod {
    Pod::of_member(&format!("kv-{number}.kv-headless.shop.svc:7000")).expect("a pod")
}

/// Goal: a node learns whether scaling takes it away, and takes nothing but a clear answer for that.
#[test]
fn only_a_clear_answer_takes_a_node_away() {
    let directory = tempfile::tempdir().expect("a directory");
    let answers = &[
        ("200 OK", SET),
        ("200 OK", SET),
        ("404 Not Found", r#"{"message":"statefulsets.apps \"kv\" not found"}"#),
        ("403 Forbidden", r#"{"message":"not allowed"}"#),
        ("200 OK", "no JSON"),
    ];
    let (api, requests) = api(directory.path(), answers);
    let surplus = |number| RUNTIME.block_on(api.is_surplus(&pod(number), false));
    assert_eq!((surplus(3), surplus(2)), (Ok(true), Ok(false)));
    let request = requests.recv().expect("it was asked");
    assert!(
        request.starts_with("GET /apis/apps/v1/namespaces/shop/statefulsets/kv HTTP/1.1\r\n"),
        "{request}"
    );
    assert!(request.contains("authorization: Bearer the-token\r\n"), "{request}");
    assert!(surplus(3).is_err_and(|reason| reason.contains("not found")));
    assert!(surplus(3).is_err_and(|reason| reason.contains("not allowed")));
    assert!(surplus(3).is_err());
    assert!(surplus(3).is_err_and(|reason| reason.contains("no response from the API server")), "it is gone");
}

/// Goal: a server that another authority signed gets no token.
#[test]
fn a_foreign_server_is_told_nothing() {
    let directory = tempfile::tempdir().expect("a directory");
    let (api, requests) = api(directory.path(), &[("200 OK", SET)]);
    std::fs::write(directory.path().join("ca.crt"), Authority::new().pem).expect("it can be written");
    assert!(RUNTIME.block_on(api.is_surplus(&pod(3), false)).is_err());
    assert!(requests.recv().is_err(), "nothing was sent");
}

/// Goal: a label is changed and nothing else of the pod.
#[test]
fn a_label_is_a_small_change() {
    let directory = tempfile::tempdir().expect("a directory");
    let (api, requests) = api(directory.path(), &[("200 OK", "{}")]);
    assert_eq!(RUNTIME.block_on(api.label(&pod(1), "kvorum-leader", true)), Ok(()));
    let request = requests.recv().expect("it was asked");
    assert!(request.starts_with("PATCH /api/v1/namespaces/shop/pods/kv-1 HTTP/1.1\r\n"), "{request}");
    assert!(request.contains("content-type: application/merge-patch+json\r\n"), "{request}");
    assert!(request.ends_with(r#"{"metadata":{"labels":{"kvorum-leader":"true"}}}"#), "{request}");
}

/// Goal: the leader's pod gets its label back after the API server has lost it, though the leader stays the same.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn the_label_of_the_leader_is_repeated() {
    let directory = tempfile::tempdir().expect("a directory");
    let (port, requests) = server(directory.path(), &[("200 OK", "{}"), ("200 OK", "{}")]);
    let places = Cluster::of(1, 0)
        .with("peer.advertise", "kv-0.kv-headless.shop.svc:7000")
        .with("kubernetes.leader_label", "kvorum-leader")
        .with("kubernetes.account_dir", &directory.path().display().to_string());
    let variables =
        [("KUBERNETES_SERVICE_HOST", "127.0.0.1".to_owned()), ("KUBERNETES_SERVICE_PORT", port.to_string())];
    let _node = places.try_begin_with(0, &variables).join().expect("no panic").expect("it starts");
    for _ in 0..2 {
        let request = requests.recv_timeout(PATIENCE).expect("a label");
        assert!(request.starts_with("PATCH /api/v1/namespaces/shop/pods/kv-0 "), "{request}");
        assert!(request.ends_with(r#"{"kvorum-leader":"true"}}}"#), "{request}");
    }
}

/// Goal: a lower limit that a start finds evicts under the same StatefulSet, and not under a new one.
#[test]
fn a_node_tells_an_upgrade_from_a_reinstall() {
    const FIRST: (&str, &str) = ("200 OK", r#"{"metadata":{"uid":"first"}}"#);
    let directory = tempfile::tempdir().expect("a directory");
    let (port, _requests) =
        server(directory.path(), &[FIRST, FIRST, ("200 OK", r#"{"metadata":{"uid":"second"}}"#)]);
    let (places, variables) = pod_of(directory.path(), port);
    let start = |max_keys: u64| {
        places.write(0, "settings", &format!("keep_keys = true\neviction = 'lru'\nmax_keys = {max_keys}"));
        let node = places.0.try_begin_with(0, &variables).join().expect("no panic").expect("it starts");
        await_ready(&node);
        node
    };
    let node = start(10);
    fill(&node, 5);
    node.terminate();
    let node = start(3);
    wait_for_value("the limit of the upgrade", 3, || keys(&node).len());
    node.terminate();
    let node = start(1);
    await_unapplied(&node, "would evict keys");
    assert_eq!(keys(&node).len(), 3);
}

/// The place of a node that reads its StatefulSet from this port, and its variables.
fn pod_of(account: &Path, port: u16) -> (Followers, Vec<(&'static str, String)>) {
    let places = Followers(
        Cluster::of(1, 0)
            .with("peer.advertise", "kv-0.kv-headless.shop.svc:7000")
            .with("kubernetes.leave", "true")
            .with("kubernetes.account_dir", &account.display().to_string()),
    );
    let mut variables = places.variables(0);
    variables.push(("KUBERNETES_SERVICE_HOST", "127.0.0.1".to_owned()));
    variables.push(("KUBERNETES_SERVICE_PORT", port.to_string()));
    (places, variables)
}

/// Goal: a file that its StatefulSet does not carry evicts nothing. A stopping node applies the file that it does carry, and
/// waits for a snapshot of the smaller store.
#[test]
fn only_an_accepted_release_evicts() {
    const SMALL: (&str, &str) = (
        "200 OK",
        r#"{"metadata":{"uid":"a","annotations":{"kvorum-settings":"needs_stateful_set = true\nmax_bytes = 3000000"}}}"#,
    );
    let directory = tempfile::tempdir().expect("a directory");
    let (port, _requests) = server(directory.path(), &[SMALL; 100]);
    let (places, variables) = pod_of(directory.path(), port);
    places.write(0, "settings", "eviction = 'lru'\nmax_bytes = '64MiB'");
    let node = places.0.try_begin_with(0, &variables).join().expect("no panic").expect("it starts");
    await_ready(&node);
    (0..40).for_each(|n| assert_eq!(node.put(&format!("/v1/kv/{n}"), &vec![7; 500_000]).status, 201));
    assert!(node.client(&["compact"]).status.success());
    places.write(0, "settings", "needs_stateful_set = true\nmax_bytes = '1MiB'");
    await_unapplied(&node, "Kubernetes has rejected");
    assert_eq!(keys(&node).len(), 40);

    let stop = node.client(&["lifecycle", "pre-stop", "--wait-s", "60"]);
    assert!(String::from_utf8_lossy(&stop.stdout).contains("may stop"), "{stop:?}");
    let snapshot_index = node.get("/v1/stats").json()["raft"]["snapshot_index"].as_u64();
    let evicted_index = node.get("/v1/kv/30").json()["gone"]["index"].as_u64();
    assert!(keys(&node).len() == 5 && evicted_index.is_some() && snapshot_index >= evicted_index);
}
