//! The holder of a session or a token, who sends requests to any node.

use serde_json::{Value, json};

use crate::harness::http::Response;
use crate::harness::{Node, eventually};

/// The password of every user in these tests.
pub(crate) const PASSWORD: &str = "correct horse";

const JSON: (&str, &str) = ("Content-Type", "application/json");

/// Credentials, as the header that shows them.
#[derive(Clone)]
pub(crate) struct Holder {
    header: &'static str,
    value: String,
}

impl Holder {
    /// Nobody in particular.
    pub(crate) fn nobody() -> Holder {
        Holder { header: "X-Nothing", value: String::new() }
    }

    /// The holder of a token.
    pub(crate) fn of_token(token: &str) -> Holder {
        Holder { header: "Authorization", value: format!("Bearer {token}") }
    }

    /// The browser that gets the session in this answer.
    pub(crate) fn of_session(answer: &Response) -> Holder {
        assert_eq!(answer.status, 200, "{answer:?}");
        let cookie = answer.header("set-cookie").and_then(|cookie| cookie.split(';').next());
        Holder { header: "Cookie", value: cookie.expect("a cookie").to_owned() }
    }

    /// The secret in the header.
    pub(crate) fn secret(&self) -> &str {
        self.value.split(['=', ' ']).nth(1).expect("a secret")
    }

    /// Sends a request without a body.
    pub(crate) fn send(&self, node: &Node, method: &str, path: &str) -> Response {
        self.send_with(node, method, path, &[], b"")
    }

    /// Sends a document.
    pub(crate) fn ask(&self, node: &Node, method: &str, path: &str, document: &Value) -> Response {
        self.send_with(node, method, path, &[JSON], document.to_string().as_bytes())
    }

    /// Sends a request with further headers.
    pub(crate) fn send_with(
        &self,
        node: &Node,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Response {
        let headers = [&[(self.header, self.value.as_str())], headers].concat();
        node.send(method, path, &headers, body)
    }

    /// Makes a user, and logs them in.
    pub(crate) fn add(&self, node: &Node, name: &str, role: &str, grants: &Value) -> Holder {
        let user = json!({ "name": name, "password": PASSWORD, "role": role, "grants": grants });
        let added = self.ask(node, "POST", "/v1/users", &user);
        assert_eq!(added.status, 200, "{added:?}");
        log_in(node, name)
    }

    /// Makes a token for oneself. Returns its id too.
    pub(crate) fn token(&self, node: &Node, token: &Value) -> (Holder, u64) {
        let made = self.ask(node, "POST", "/v1/auth/tokens", token);
        assert_eq!(made.status, 200, "{made:?}");
        let made = made.json();
        let id = made["credential"]["id"].as_u64().expect("an id");
        (Holder::of_token(made["token"].as_str().expect("a token")), id)
    }
}

/// Tries to log in.
pub(crate) fn try_log_in(node: &Node, name: &str, password: &str) -> Response {
    let login = json!({ "name": name, "password": password });
    Holder::nobody().ask(node, "POST", "/v1/auth/login", &login)
}

/// Logs in with the password of these tests.
pub(crate) fn log_in(node: &Node, name: &str) -> Holder {
    Holder::of_session(&try_log_in(node, name, PASSWORD))
}

/// Makes the first user of a cluster, an admin.
pub(crate) fn first_admin(node: &Node, name: &str) -> Holder {
    let user = json!({ "name": name, "password": PASSWORD });
    // A node that serves may still have to hear of its leader.
    let made = eventually("the first user is made", || {
        Some(Holder::nobody().ask(node, "POST", "/v1/auth/register", &user)).filter(|made| made.status != 503)
    });
    Holder::of_session(&made)
}
