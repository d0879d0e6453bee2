//! Pages of the origins in `http.allowed_origins`. `tests/browser` has a real browser.

use serde_json::json;

use super::holder::{PASSWORD, first_admin};
use crate::harness::Node;
use crate::harness::http::Response;
use crate::harness::layout::alone;

const SHOP: &str = "https://shop.example";
const ALLOWED: (&str, &str) = ("http.allowed_origins", SHOP);
const JSON: (&str, &str) = ("Content-Type", "application/json");

/// Sends a request of the shop's page, which must be able to read the response and never gets a cookie.
#[track_caller]
fn fetch(node: &Node, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Response {
    let marks = [("Origin", SHOP), ("Sec-Fetch-Site", "same-site")];
    let response = node.send(method, path, &[&marks, headers].concat(), body.as_bytes());
    assert_eq!(response.header("access-control-allow-origin"), Some(SHOP), "{response:?}");
    assert_eq!(response.header("access-control-allow-credentials"), None);
    assert_eq!(response.header("set-cookie"), None);
    response
}

fn login() -> String {
    json!({ "name": "ada", "password": PASSWORD }).to_string()
}

/// Goal: a page has exactly the rights of its token, and only in the API. Other origins stay rejected.
#[test]
fn a_page_has_the_rights_of_its_token() {
    let (_directory, node) = alone(&[ALLOWED]);
    let admin = first_admin(&node, "ada");
    let grants = json!([{ "prefix": "cart", "access": "write" }]);
    let bearer =
        format!("Bearer {}", admin.token(&node, &json!({ "label": "shop", "grants": grants })).0.secret());
    let token = [("Authorization", bearer.as_str())];
    let asked =
        [("Access-Control-Request-Method", "PUT"), ("Access-Control-Request-Headers", "authorization")];
    let preflight = fetch(&node, "OPTIONS", "/v1/kv/cart", &asked, "");
    assert_eq!(
        (preflight.status, preflight.header("access-control-allow-headers")),
        (204, Some("authorization"))
    );
    assert_eq!(fetch(&node, "PUT", "/v1/kv/cart", &token, "x").status, 201);
    fetch(&node, "PUT", "/v1/kv/other", &token, "x").problem(403, "forbidden");
    fetch(&node, "GET", "/keys", &token, "").problem(404, "not-found");
    assert_eq!(fetch(&node, "POST", "/v1/auth/login", &[token[0], JSON], &login()).status, 200);
    for (method, headers) in [("DELETE", &token[..]), ("OPTIONS", &asked)] {
        let other = node.send(
            method,
            "/v1/kv/cart",
            &[&[("Origin", "https://other.example")], headers].concat(),
            b"",
        );
        other.problem(403, "forbidden");
        assert_eq!(other.header("access-control-allow-origin"), None);
    }
}

/// Goal: a page of the same site, whose browser sends the admin's cookie along, gains nothing by it.
#[test]
fn a_page_never_has_the_rights_of_a_cookie() {
    let (_directory, node) = alone(&[ALLOWED]);
    let cookie = format!("kvorum_session={}", first_admin(&node, "ada").secret());
    let cookie = ("Cookie", cookie.as_str());
    for headers in [&[cookie][..], &[cookie, ("Authorization", "Bearer of-a-proxy")]] {
        fetch(&node, "POST", "/v1/kv/count/incr", headers, "").problem(401, "unauthenticated");
    }
    fetch(&node, "POST", "/v1/auth/login", &[JSON], &login()).problem(401, "unauthenticated");
    node.send("GET", "/v1/kv/count", &[cookie], b"").problem(404, "not-found");
}

/// Goal: a page cannot use a node without users, or become its first admin.
#[test]
fn a_page_never_has_the_rights_of_an_open_node() {
    let (_directory, node) = alone(&[ALLOWED]);
    for headers in [&[JSON][..], &[JSON, ("Authorization", "Bearer any")]] {
        fetch(&node, "PUT", "/v1/kv/k", headers, "x").problem(401, "unauthenticated");
        fetch(&node, "GET", "/v1/kv", headers, "").problem(401, "unauthenticated");
        fetch(&node, "POST", "/v1/auth/register", headers, &login()).problem(401, "unauthenticated");
    }
    assert_eq!(fetch(&node, "GET", "/openapi.json", &[], "").status, 200);
    assert_eq!(node.get("/v1/kv").json()["items"], json!([]));
}
