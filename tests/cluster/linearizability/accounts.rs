//! Linearizability with accounts: every request shows a token, which the node looks up in its replicated
//! state.

use std::net::SocketAddr;
use std::sync::OnceLock;
use std::time::Duration;

use serde_json::json;

use super::client::{Refusal, Wire};
use super::history::{Answer, Operation};
use super::live::{MIN_ANSWERS, kill_and_stop_leader, run};
use super::nemesis::Cluster;
use crate::harness::http::Connection;
use crate::harness::{Node, eventually};

/// The token of all clients.
static TOKEN: OnceLock<String> = OnceLock::new();

/// A connection that shows the token.
struct LoggedIn(Connection);

impl Wire for LoggedIn {
    fn open(address: SocketAddr, patience: Duration) -> Option<LoggedIn> {
        let mut connection = Connection::try_open_for(address, patience)?;
        connection.log_in(TOKEN.get().expect("somebody has logged in"));
        Some(LoggedIn(connection))
    }

    fn ask(&mut self, key: &str, operation: &Operation, reads: &str) -> Option<Result<Answer, Refusal>> {
        let answer = self.0.ask(key, operation, reads);
        if let Some(Err(refusal)) = &answer {
            // A node that has just come back still knows the users' rights.
            assert!(!matches!(refusal.code.as_str(), "unauthenticated" | "forbidden"), "{}", refusal.code);
        }
        answer
    }
}

/// Makes the first user of a cluster, and a token for them.
fn token(node: &Node) -> String {
    let json = ("Content-Type", "application/json");
    let user = json!({ "name": "ada", "password": "correct horse" }).to_string();
    let registered = eventually("the first user is made", || {
        let made = node.send("POST", "/v1/auth/register", &[json], user.as_bytes());
        (made.status == 200).then_some(made)
    });
    let cookie = registered.header("set-cookie").and_then(|cookie| cookie.split(';').next());
    let headers = [json, ("Cookie", cookie.expect("a session"))];
    let made = node.send("POST", "/v1/auth/tokens", &headers, br#"{"label": "clients"}"#);
    made.json()["token"].as_str().expect("a token").to_owned()
}

/// Goal: answers are linearizable and nobody is turned away while the leader of a cluster with accounts is killed and stopped.
#[test]
fn clients_with_a_login_get_linearizable_answers_while_the_leader_is_killed_and_stopped() {
    let mut cluster = Cluster::start();
    let token = TOKEN.get_or_init(|| token(cluster.node(0)));
    cluster.log_in(token);
    run::<LoggedIn>(&mut cluster, "accounts", MIN_ANSWERS, kill_and_stop_leader);
}
