//! Grants and revoked logins on blocked Redis clients.

use serde_json::json;

use super::holder::first_admin;
use crate::harness::Node;
use crate::harness::link::Link;

/// Commands on the same key wait in one line, so some wait behind others.
const COMMANDS: [&str; 10] = [
    "BLPOP jobs:list 0",
    "BRPOP jobs:list 0",
    "BLMOVE jobs:list jobs:done LEFT LEFT 0",
    "BRPOPLPUSH jobs:list jobs:done 0",
    "BLMPOP 0 1 jobs:list LEFT",
    "BZPOPMIN jobs:set 0",
    "BZPOPMAX jobs:set 0",
    "BZMPOP 0 1 jobs:set MIN",
    "XREAD BLOCK 0 STREAMS jobs:stream $",
    "XREADGROUP GROUP g c BLOCK 0 STREAMS jobs:stream >",
];

/// Goal: every blocking command ends with its grant or its token, also behind a client that keeps waiting.
#[test]
fn a_wait_ends_with_its_grant_or_its_token() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let address = node.redis_address();
    let admin = first_admin(&node, "ada");
    let grants = |prefix: &str| json!([{ "prefix": prefix, "access": "write" }]);
    let label = json!({ "label": "worker" });
    let (own, _) = admin.token(&node, &label);
    let (narrowed, _) = admin.add(&node, "bob", "editor", &grants("jobs:")).token(&node, &label);
    let (revoked, id) = admin.add(&node, "eve", "editor", &grants("jobs:")).token(&node, &label);
    let begin = |token: &str, command: &str| {
        let mut link = Link::to_address(address);
        link.check(&[(&format!("AUTH {token}"), "OK")]);
        link.begin(&[command]);
        link
    };
    let mut observer = begin(own.secret(), "XGROUP CREATE jobs:stream g $ MKSTREAM");
    assert_eq!(observer.text(), "OK");
    let mut first = begin(own.secret(), COMMANDS[0]);
    observer.wait_for_blocked(1);
    let narrowed = COMMANDS.map(|command| begin(narrowed.secret(), command));
    let revoked = COMMANDS.map(|command| begin(revoked.secret(), command));
    observer.wait_for_blocked(21);

    assert_eq!(admin.send(&node, "DELETE", &format!("/v1/auth/tokens/{id}")).status, 204);
    observer.wait_for_blocked(11);
    for (mut link, command) in revoked.into_iter().zip(COMMANDS) {
        assert_eq!(link.rest(), b"", "{command}");
    }
    let user = json!({ "role": "editor", "grants": grants("other:") });
    assert_eq!(admin.ask(&node, "PUT", "/v1/users/bob", &user).status, 200);
    for (mut link, command) in narrowed.into_iter().zip(COMMANDS) {
        assert!(link.text().starts_with("-NOPERM"), "{command}");
    }
    observer.check(&[("RPUSH jobs:list a", "1")]);
    assert_eq!(first.text(), "[jobs:list a]");
}
