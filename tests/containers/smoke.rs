//! The gate's step `smoke`: testcontainers starts three nodes from the image alone, as an application's own tests would.

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};

use serde_json::Value;
use testcontainers::bollard::models::{HostConfig, PortBinding};
use testcontainers::runners::AsyncRunner;
use testcontainers::{ContainerAsync, GenericImage, ImageExt};

use crate::cluster::{NODES, PORT, eventually, generic_image, say, send};

const SECRET: &[u8] = b"the secret of the three nodes of the smoke test";

struct Node {
    container: ContainerAsync<GenericImage>,
    address: SocketAddr,
}

impl Node {
    /// Starts a member. `seeds` are the addresses of all members on the network.
    async fn start(network: &str, name: &str, seeds: &str) -> Node {
        let container = generic_image()
            .with_network(network)
            .with_container_name(name)
            .with_cap_drop("ALL")
            .with_host_config_modifier(publish_on_loopback)
            .with_copy_to("/cluster-secret", SECRET.to_vec())
            .with_env_var("KVORUM_CLUSTER__SECRET_FILE", "/cluster-secret")
            .with_env_var("KVORUM_CLUSTER__SEEDS", seeds)
            .with_env_var("KVORUM_PEER__LISTEN", "0.0.0.0:7000")
            .with_env_var("KVORUM_PEER__ADVERTISE", format!("{name}:7000"))
            .with_env_var("KVORUM_HTTP__LISTEN", format!("0.0.0.0:{PORT}"))
            .with_env_var("KVORUM_AUTH__ALLOW_ANONYMOUS", "true")
            .start()
            .await
            .expect("the node starts");
        Node { address: published(&container).await, container }
    }

    /// Starts the container again, which gives it another port. The leader may not have noticed so short an absence, so
    /// only the node itself can tell that it is back.
    async fn restart(&mut self) {
        self.container.start().await.expect("the node starts again");
        self.address = published(&self.container).await;
        eventually("a ready node", || self.get("/readyz"));
    }

    fn get(&self, path: &str) -> Option<String> {
        let (status, body) = send(self.address, "", "GET", path, "").ok()?;
        (status == 200).then_some(body)
    }

    fn document(&self, path: &str) -> Value {
        self.get(path).and_then(|body| serde_json::from_str(&body).ok()).unwrap_or_default()
    }

    /// Writes the key as its own value. An election may reject the first attempts.
    fn write(&self, key: &str) {
        let put = || send(self.address, "", "PUT", &format!("/v1/kv/{key}"), key).ok();
        eventually("an acknowledged write", || put().filter(|(status, _)| matches!(status, 200 | 201)));
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let mut logs = std::process::Command::new("docker");
            if let Ok(log) = logs.args(["logs", "--tail", "40", self.container.id()]).output() {
                say(&String::from_utf8_lossy(&[log.stdout, log.stderr].concat()));
            }
        }
    }
}

/// testcontainers would publish all ports on all addresses, and these nodes have no logins.
fn publish_on_loopback(host: &mut HostConfig) {
    let binding = PortBinding { host_ip: Some(Ipv4Addr::LOCALHOST.to_string()), host_port: None };
    host.publish_all_ports = Some(false);
    host.port_bindings = Some(HashMap::from([(format!("{PORT}/tcp"), Some(vec![binding]))]));
}

async fn published(container: &ContainerAsync<GenericImage>) -> SocketAddr {
    let port = container.get_host_port_ipv4(PORT).await.expect("the node runs and has a port");
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

/// Waits until a leader has all nodes as healthy voters, and returns its position.
fn settled_leader(nodes: &[Node]) -> usize {
    eventually("a leader with three healthy voters", || {
        let leader = nodes.iter().position(|node| node.document("/v1/stats")["role"] == "leader")?;
        let cluster = nodes[leader].document("/v1/cluster");
        let members = cluster["members"].as_array()?.iter();
        let voters = members.filter(|member| member["state"] == "ok" && member["role"] != "learner");
        (voters.count() == nodes.len()).then_some(leader)
    })
}

/// Goal: three containers form a cluster that takes writes after a kill of its leader, and then has all keys on all nodes.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Docker: tests/containers/run"]
async fn three_containers_outlive_their_leader() {
    let network = format!("kvorum-smoke-{}", std::process::id());
    let names = NODES.map(|node| format!("{network}-{node}"));
    let seeds = names.each_ref().map(|name| format!("{name}:7000")).join(",");
    let mut nodes = Vec::new();
    for name in &names {
        nodes.push(Node::start(&network, name, &seeds).await);
    }

    let leader = settled_leader(&nodes);
    nodes[leader].write("before");
    nodes[leader].container.stop_with_timeout(Some(0)).await.expect("the leader is killed");
    nodes[(leader + 1) % NODES.len()].write("after");
    nodes[leader].restart().await;
    settled_leader(&nodes);
    for node in &nodes {
        for key in ["before", "after"] {
            assert_eq!(node.get(&format!("/v1/kv/{key}")).as_deref(), Some(key));
        }
    }
}
