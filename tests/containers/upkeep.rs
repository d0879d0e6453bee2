//! The upkeep that the manual describes: upgrades, more nodes and fewer, new secrets and certificates.

use serde_json::Value;

use crate::cluster::{Cluster, NODES, docker};
use crate::image;

/// Goal: the upgrade node by node keeps data and secret. Clients that try once more notice
/// nothing. And a node that is stopped ends by itself and in time.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn nodes_are_replaced_one_by_one() {
    let image = image();
    let cluster = Cluster::up(&image, "upgrade");
    let containers = || NODES.map(|node| cluster.inspect(node)["Id"].clone());
    let before = containers();
    let written = cluster.loaded(|| {
        // The image is the same, so Compose would keep the containers.
        for node in NODES {
            cluster.compose(&["up", "-d", "--wait", "--force-recreate", node]).expect("the node is replaced");
        }
        cluster.compose(&["up", "-d", "--wait"]).expect("the other services run");
    });
    assert!(containers().iter().zip(&before).all(|(new, old)| new != old), "all containers are others");
    assert_eq!(written.failed, Vec::<String>::new());
    NODES.iter().for_each(|node| cluster.assert_keeps(node, &written));
    let said = cluster.compose(&["run", "--rm", "secret"]).expect("the secret is asked for again");
    assert!(said.contains("stays as it is"), "{said}");

    cluster.compose(&["stop", NODES[0]]).expect("it is stopped");
    let state = cluster.inspect(NODES[0])["State"].clone();
    assert_eq!((&state["ExitCode"], &state["OOMKilled"]), (&0.into(), &false.into()), "{state}");
}

/// Goal: three nodes become five without a restart of the three, and three again. It works twice, if the volume of a removed
/// node goes with it.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn three_nodes_become_five_and_three_again() {
    let image = image();
    let cluster = Cluster::up(&image, "five");
    cluster.put(NODES[0], "k", "v");
    let containers = || NODES.map(|node| cluster.inspect(node)["Id"].clone());
    let before = containers();
    let five = |arguments: &[&str]| {
        cluster.compose(&[&["--profile", "five"], arguments].concat()).expect("it is done");
    };
    for _ in 0..2 {
        five(&["up", "-d", "--wait"]);
        let all = [&NODES[..], &["kvorum-4", "kvorum-5"]].concat();
        let members = cluster.settled(NODES[0], &all);
        assert_eq!(cluster.inside("kvorum-5", &["get", "k"]).as_deref(), Ok("v"));
        for node in ["kvorum-5", "kvorum-4"] {
            five(&["rm", "--stop", "--force", node]);
            let id = members.iter().find(|(name, _)| name == node).expect("it was a member").1;
            cluster
                .shell(&format!("docker compose exec kvorum-1 kvorum cluster remove {id} --data-dir /data"))
                .expect("it is removed");
            let volume = node.replace("kvorum", "data");
            docker(&["volume", "rm", &format!("{}_{volume}", cluster.project)]).expect("it is not in use");
        }
        cluster.settled(NODES[0], &NODES);
    }
    assert_eq!(containers(), before);
    cluster.assert_holds(NODES[2], "k", "v");
}

/// Goal: with docker/tls.yaml everything is encrypted. Secret and certificates are exchanged under load without one failed
/// request, and a node that starts afterwards is let in.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn secrets_and_certificates_are_exchanged_under_load() {
    let image = image();
    let cluster = Cluster::with(&image, "tls", &["docker/tls.yaml"]);
    assert!(cluster.send(NODES[0], "GET", "/v1/kv/k", "").is_err(), "it speaks HTTPS only");
    let once = |service: &str, arguments: &[&str]| {
        cluster.compose(&[&["run", "--rm", "--no-deps", "-T", service], arguments].concat())
    };
    once("load-token", &[]).expect("a token for the load");
    let report = std::thread::scope(|scope| {
        let size = ["--rate", "50", "--connections", "6", "--duration", "25s"];
        let bench = [&["bench", "--key-prefix", "load:", "--json"], &size[..]].concat();
        let load = scope.spawn(move || once("load", &bench));
        let exchanged = once("secret", &["generate", "secret", "/secrets/cluster", "--exchange"]);
        assert!(
            exchanged.as_ref().is_ok_and(|said| said.contains("the secret was exchanged")),
            "{exchanged:?}"
        );
        let hosts = format!("--host=localhost,127.0.0.1,kvorum,{}", NODES.join(","));
        let renew = ["generate", "certificates", "/secrets", "--renew", &hosts];
        once("certificates", &renew).expect("new certificates");
        load.join().expect("no panic").expect("the load runs to its end")
    });
    let report: Value = serde_json::from_str(&report).expect("JSON");
    assert_eq!(report["errors"], serde_json::json!({}), "{report}");
    for node in NODES {
        let log = cluster.compose(&["logs", "--no-color", node]).expect("a log");
        assert!(log.contains("the certificates for peers were rotated"), "{log}");
    }
    cluster.compose(&["restart", NODES[1]]).expect("it is stopped and started");
    cluster.compose(&["up", "-d", "--no-deps", "--wait", NODES[1]]).expect("the others let it in");
    assert!(cluster.inside(NODES[1], &["set", "k", "v"]).is_ok());
}
