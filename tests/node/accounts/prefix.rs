//! Grants and deletions by prefix.

use serde_json::json;

use super::holder::first_admin;
use crate::harness::layout::alone;

/// Goal: a token deletes a prefix only if it may write all of it. No part is deleted, or reported as the whole.
#[test]
fn a_deletion_needs_the_whole_prefix() {
    let (_directory, node) = alone(&[]);
    let admin = first_admin(&node, "ada");
    for key in ["shop:cart:1", "shop:cart:2", "shop:price:1", "user:1"] {
        assert_eq!(admin.send(&node, "PUT", &format!("/v1/kv/{key}")).status, 201);
    }
    let grants =
        json!([{ "prefix": "shop:", "access": "read" }, { "prefix": "shop:cart:", "access": "write" }]);
    let (token, _) = admin.token(&node, &json!({ "label": "shop", "grants": grants }));
    let delete = |prefix| token.ask(&node, "POST", "/v1/prefix/delete", &json!({ "prefix": prefix }));
    for prefix in ["shop:", "shop:cart", "shop:price:", "user:"] {
        assert_eq!(delete(prefix).problem(403, "forbidden")["applied"], "no");
    }
    assert_eq!(delete("shop:cart:").json(), json!({ "keys": 2, "cursor": null }));
    assert_eq!(admin.send(&node, "GET", "/v1/stats").json()["store"]["keys"], 2);
}
