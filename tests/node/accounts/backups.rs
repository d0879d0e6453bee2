//! Backups with accounts in them.

use std::path::Path;
use std::process::Output;

use serde_json::json;

use super::holder::{Holder, PASSWORD, first_admin, log_in, try_log_in};
use crate::harness::{Node, program};

fn backup(node: &Node, holder: &Holder, file: &Path) -> Output {
    let mut command = program(&["backup", &file.display().to_string()]);
    command.env("KVORUM_URL", node.url()).env("KVORUM_TOKEN", holder.secret());
    command.output().expect("it runs")
}

/// Goal: only admins can take a backup, because it has all keys and hashed passwords. A restored cluster has
/// the users, their roles and their tokens; sessions have ended, and everybody has to log in from the start.
#[test]
fn a_backup_has_users_and_tokens_and_no_sessions() {
    let home = tempfile::tempdir().expect("a directory");
    let (file, data) = (home.path().join("the.backup"), home.path().join("restored"));
    let node = Node::start(&home.path().join("data"));
    let admin = first_admin(&node, "ada");
    assert_eq!(admin.send_with(&node, "PUT", "/v1/kv/k", &[], b"v").status, 201);
    let bob = admin.add(&node, "bob", "editor", &json!([{ "prefix": "app:", "access": "write" }]));
    let (of_bob, _) = bob.token(&node, &json!({ "label": "it" }));
    let (of_admin, _) = admin.token(&node, &json!({ "label": "backup" }));
    let refused = backup(&node, &of_bob, &file);
    assert!(!refused.status.success() && !file.exists(), "{refused:?}");
    let taken = backup(&node, &of_admin, &file);
    assert!(taken.status.success(), "{taken:?}");
    node.kill();

    let [file, path] = [&file, &data].map(|path| path.display().to_string());
    let restored = program(&["restore", &file, "--data-dir", &path]).output().expect("it runs");
    assert!(restored.status.success(), "{restored:?}");
    let node = Node::start(&data);
    for ended in [&admin, &bob, &Holder::nobody()] {
        ended.send(&node, "GET", "/v1/kv/k").problem(401, "unauthenticated");
    }
    assert_eq!(of_admin.send(&node, "GET", "/v1/kv/k").body, b"v");
    of_bob.send(&node, "GET", "/v1/kv/k").problem(403, "forbidden");
    log_in(&node, "bob").send(&node, "GET", "/v1/kv/k").problem(403, "forbidden");
    assert_eq!(log_in(&node, "ada").send(&node, "GET", "/v1/users").status, 200);
}

/// Goal: the admin of a restored cluster gets the configured password once. Tokens and other users stay as they were.
#[test]
fn a_restored_admin_gets_the_configured_password() {
    let home = tempfile::tempdir().expect("a directory");
    let [file, secret] = ["the.backup", "secret"].map(|name| home.path().join(name).display().to_string());
    let node = Node::start(&home.path().join("data"));
    let admin = first_admin(&node, "admin");
    admin.add(&node, "bob", "editor", &json!([{ "prefix": "", "access": "write" }]));
    let (token, _) = admin.token(&node, &json!({ "label": "backup" }));
    assert!(backup(&node, &token, file.as_ref()).status.success());
    node.kill();

    let settings = [("cluster.restore_from", file.as_str()), ("auth.admin_password_file", &secret)];
    for configured in ["at the restore", "at a restart"] {
        std::fs::write(&secret, configured).expect("a file");
        let node = Node::start_with(&home.path().join("restored"), &settings);
        let passwords = ["at the restore", "at a restart", PASSWORD];
        assert_eq!(passwords.map(|password| try_log_in(&node, "admin", password).status), [200, 401, 401]);
        assert_eq!(try_log_in(&node, "bob", PASSWORD).status, 200);
        assert_eq!(token.send(&node, "GET", "/v1/users").status, 200);
        node.kill();
    }
}
