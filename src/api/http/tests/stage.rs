//! A router with a node behind it, and checks of its answers.

use std::sync::Arc;
use std::time::Duration;

use poem::test::{TestClient, TestResponse};

use crate::api::http::Hosts;
use crate::api::http::codec::status;
use crate::api::http::server::Router;
use crate::model::Settings;
use crate::platform::clock::SystemClock;
use crate::platform::disk::{Disk, Faulty};
use crate::raft::{Node, Options};
use crate::service::{self, Code, Consistency, Gate, Kv};
use crate::storage::wal;

pub(super) fn client(gate: &Arc<Gate>) -> TestClient<Router> {
    let (consistency, timeout) = (Consistency::Linearizable, Duration::from_secs(10));
    let router = Router::new(Arc::clone(gate), Hosts::default(), consistency, timeout);
    TestClient::new(router).default_header("host", "localhost")
}

pub(super) fn options(seed: Settings, disk: Arc<dyn Disk>) -> Options {
    Options {
        wal: wal::Config { segment_bytes: 1 << 20, ..wal::Config::default() },
        wal_keep_bytes: 1 << 20,
        seed,
        ..Options::new("/data", disk, Arc::new(SystemClock))
    }
}

/// A node on a disk in memory.
async fn node(seed: Settings) -> Arc<Node> {
    let options = options(seed, Arc::new(Faulty::new()));
    Node::open(options).await.expect("a node on a disk in memory opens")
}

pub(super) async fn serving(seed: Settings) -> (Arc<Gate>, Arc<Node>) {
    let (gate, node) = (Arc::new(Gate::new()), node(seed).await);
    gate.open(Kv::new(node.clone(), service::Config::default(), None));
    (gate, node)
}

pub(super) async fn assert_problem(response: TestResponse, code: Code) {
    response.assert_status(status(code));
    response.assert_header("content-type", "application/problem+json");
    response.json().await.value().object().get("code").assert_string(code.name());
}
