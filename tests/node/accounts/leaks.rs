//! Secrets are where they must be, and nowhere else.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kvorum::platform::disk::Real;
use kvorum::storage::wal::{self, Kind, Wal};
use serde_json::json;

use super::holder::{Holder, PASSWORD, first_admin, try_log_in};
use crate::harness::{Node, eventually, program};

/// A password that is typed into the field of the name.
const MISTYPED: &str = "battery-staple";

/// Payloads of the entries in the log of a stopped node.
fn logged(directory: &Path) -> Vec<u8> {
    let (mut identity, mut last) = (None, 0);
    let inspected = wal::inspect(&Real, directory, &mut |line| match line.kind {
        Kind::Head { identity: of_head, .. } => identity = Some(of_head),
        Kind::Entry { id, .. } => last = id.index,
        _ => {}
    });
    inspected.expect("the log can be read");
    let config = wal::Config { segment_bytes: 1 << 20, ..wal::Config::default() };
    let identity = identity.expect("a segment has a head");
    let wal = Wal::open(Arc::new(Real), directory, identity, config).expect("the log opens");
    let entries = wal.read(0, 1..last + 1, usize::MAX).expect("its entries can be read");
    entries.into_iter().flat_map(|entry| entry.payload.to_vec()).collect()
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

fn has(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|part| part == text.as_bytes())
}

/// Goal: no password, session or token stands in the log of the process, its arguments, its files, the replicated log or
/// the output of `config show`.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn secrets_are_written_nowhere() {
    let home = tempfile::tempdir().expect("a directory");
    let (data, file) = (home.path().join("data"), home.path().join("password"));
    fs::write(&file, PASSWORD).expect("a file");
    let file = file.display().to_string();
    let settings = [("log.level", "info,kvorum=trace"), ("auth.admin_password_file", &file)];
    let mut node = Node::start_with(&data, &settings);
    let admin = eventually("the admin of the configuration logs in", || {
        let answer = try_log_in(&node, "admin", PASSWORD);
        (answer.status == 200).then(|| Holder::of_session(&answer))
    });
    let (token, _) = admin.token(&node, &json!({ "label": "it" }));
    assert_eq!(token.send_with(&node, "PUT", "/v1/kv/k", &[], b"v").status, 201);
    assert_eq!(try_log_in(&node, MISTYPED, PASSWORD).status, 401);
    assert_eq!(try_log_in(&node, "admin", "wrong horse").status, 401);
    let arguments = fs::read(format!("/proc/{}/cmdline", node.id())).expect("the process runs");
    let said = node.said().to_owned();
    assert!(said.contains("login-failed"), "the log has the audit trail:\n{said}");
    let shown = program(&["config", "show", "--set", &format!("auth.admin_password_file={file}")]).output();
    let shown = shown.expect("it runs").stdout;
    let said = node.terminate().said + &said;

    let log = logged(&data.join("wal"));
    assert!(has(&log, "admin") && has(&log, "$argon2id$"), "the log has users, and hashes of passwords");
    let mut places = vec![("its log", said.into_bytes()), ("its arguments", arguments)];
    places.extend([("config show", shown), ("the replicated log", log)]);
    places.extend(files(&data).iter().map(|file| ("its files", fs::read(file).expect("a file"))));
    let secrets = [PASSWORD, MISTYPED, "wrong horse", admin.secret(), token.secret()];
    for (place, bytes) in places {
        for secret in secrets {
            assert!(!has(&bytes, secret), "{secret:?} is in {place}");
        }
    }
}

/// Goal: an old answer about accounts does not come out of a cache, and no answer shows a hash.
#[test]
fn answers_show_no_hashes() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let admin = first_admin(&node, "ada");
    for path in ["/v1/auth/me", "/v1/auth/sessions", "/v1/auth/tokens", "/v1/users", "/v1/users/ada"] {
        let answer = admin.send(&node, "GET", path);
        assert_eq!((answer.status, answer.header("cache-control")), (200, Some("no-store")), "{path}");
        assert!(!has(&answer.body, "argon2") && !has(&answer.body, admin.secret()), "{answer:?}");
    }
}
