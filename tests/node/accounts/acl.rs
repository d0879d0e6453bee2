//! ACL SETUSER and its relatives: a user can do what the rules allow and no more, on every node and protocol.

use std::net::SocketAddr;

use serde_json::json;

use super::holder::{Holder, PASSWORD, first_admin, try_log_in};
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

const NO_COMMAND: &str = "-NOPERM User";
const NO_KEY: &str = "-NOPERM No permissions to access a key";
const NO_CHANNEL: &str = "-NOPERM No permissions to access a channel";
const BAD_RULE: &str = "-ERR Error in ACL SETUSER modifier";

/// Makes the first user, `root`, and returns its connection.
pub(super) fn root(address: SocketAddr) -> Link {
    let mut link = Link::to_address(address);
    link.check(&[("ACL SETUSER root on >root-password allkeys allcommands", "OK"), ("ACL WHOAMI", "root")]);
    link
}

/// Logs in with the password `NAME-password`.
pub(super) fn user(address: SocketAddr, name: &str) -> Link {
    let mut link = Link::to_address(address);
    link.check(&[(&format!("AUTH {name} {name}-password"), "OK")]);
    link
}

pub(super) fn listed(admin: &mut Link) -> Vec<String> {
    admin.begin(&["ACL LIST"]);
    admin.tree().items().iter().map(|line| line.text()).collect()
}

/// Goal: rules hold for planned, evaluated and connection commands, in pipelines, transactions and scripts.
#[test]
fn rules_hold_on_every_path() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let mut admin = root(address);
        admin.check(&[
            ("ACL SETUSER app on >app-password ~app:* &* +@all -@dangerous -del -hdel", "OK"),
            ("ACL SETUSER app -debug -module|load -json.set -lolwut -@search", "OK"),
            ("ACL SETUSER app -flushal", BAD_RULE),
            ("ACL SETUSER look on >look-password +@read ~*", "OK"),
        ]);
        let mut app = user(address, "app");
        app.check(&[("SET app:1 a", "OK"), ("HSET app:h f v", "1"), ("PUBLISH app:c m", "0")]);
        app.check(&[("GET other", NO_KEY), ("PUBLISH other m", "0")]);
        for line in ["DEL app:1", "HDEL app:h f", "KEYS *", "INFO", "SORT app:l", "FLUSHALL", "ACL LIST"] {
            app.check(&[(line, "-NOPERM")]);
        }
        let replies = app.calls(&["SET app:2 b", "DEL app:1", "GET app:1"]);
        assert!(replies[0] == "OK" && replies[1].starts_with(NO_COMMAND) && replies[2] == "a", "{replies:?}");
        app.check(&[
            ("MULTI", "OK"),
            ("SET app:2 c", "QUEUED"),
            ("DEL app:1", NO_COMMAND),
            ("EXEC", "-EXECABORT"),
        ]);
        assert!(app.eval("return redis.call('del', KEYS[1])", "1 app:1").contains("no permissions"));
        assert_eq!(app.eval("return redis.acl_check_cmd('del', 'app:1')", "0"), "nil");
        // A rule that arrives after a command was queued holds too.
        app.check(&[("MULTI", "OK"), ("SET app:2 d", "QUEUED")]);
        admin.check(&[("ACL SETUSER app -set", "OK")]);
        assert!(app.call("EXEC").contains("NOPERM"));

        let mut look = user(address, "look");
        look.check(&[("MGET app:1 app:2", "[a b]"), ("HGET app:h f", "v")]);
        for line in ["SET k v", "INFO", "SUBSCRIBE c", "EVAL return 0"] {
            look.check(&[(line, NO_COMMAND)]);
        }
        admin.check(&[("ACL SETUSER look +set +@pubsub", "OK")]);
        look.check(&[("SET k v", "OK"), ("PUBLISH c m", NO_CHANNEL), ("PSUBSCRIBE *", NO_CHANNEL)]);
        admin.check(&[("ACL SETUSER look allchannels", "OK")]);
        look.check(&[("SUBSCRIBE c", "[subscribe c 1]")]);
        admin.check(&[("ACL SETUSER look resetchannels", "OK")]);
        assert_eq!(look.rest(), b"");

        admin.check(&[("ACL SETUSER app off", "OK")]);
        app.check(&[("GET app:1", "-NOAUTH"), ("AUTH app app-password", "-WRONGPASS")]);
        admin.check(&[("ACL SETUSER app on resetkeys", "OK")]);
        app.check(&[("AUTH app app-password", "OK"), ("GET app:1", NO_KEY)]);
        assert!(!app.call("SCAN 0").contains("app:"));
        admin.check(&[("ACL DELUSER app nobody look app", "2"), ("ACL USERS", "[root]")]);
        app.check(&[("PING", "-NOAUTH")]);
    }
}

/// Goal: a rule that cannot be kept changes nothing, and its error repeats no password.
#[test]
fn a_rejected_command_changes_nothing() {
    let (_directory, mut node) = alone(&[]);
    let address = node.redis_address();
    Link::to_address(address).check(&[
        ("ACL SETUSER default on nopass ~* &* +@all", "OK"),
        ("ACL DRYRUN default FLUSHALL", "OK"),
        ("ACL SETUSER default off", "-ERR the first user"),
        ("ACL SETUSER app on >app-password ~app:* &* +@all", "-ERR the first user"),
        ("ACL USERS", "[default]"),
    ]);
    let mut admin = root(address);
    admin.check(&[("ACL SETUSER app on >app-password ~app:* &* +@all", "OK")]);
    let before = listed(&mut admin);
    assert_eq!(before, ["user app on ~app:* &* +@all -@admin", "user root on ~* &* +@all"]);
    let rules = "%X~a* (~a*) +nosuch +@nosuch +select|0 db=1 nopass #abc !abc word";
    for rule in rules.split(' ').chain([">secret-two", "<secret-wrong"]) {
        let reply = admin.call(&format!("ACL SETUSER app >secret-one ~more:* {rule}"));
        assert!(reply.starts_with(BAD_RULE) && !reply.contains("secret-"), "{rule}: {reply}");
    }
    admin.check(&[
        ("ACL SETUSER app allkeys >short", "-ERR a password must have at least"),
        ("ACL SETUSER app &news:*", BAD_RULE),
        ("ACL SETUSER root >secret-one -flushall", "-ERR this is the only admin"),
        ("ACL SETUSER root resetpass", "-ERR this is the only admin"),
        ("ACL DELUSER app root", "-ERR this is the only admin"),
        ("ACL DELUSER default", "-ERR The 'default' user"),
        ("ACL SAVE", "OK"),
        ("ACL LOAD", "-ERR there is no ACL file"),
    ]);
    assert_eq!(listed(&mut admin), before);
    user(address, "app").check(&[("ACL SETUSER app allkeys", NO_COMMAND), ("ACL DELUSER root", NO_COMMAND)]);
}

/// Goal: only another password ends logins, and a change of both password and rights is one step.
#[test]
fn passwords_change() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let mut admin = root(address);
        let provision = "ACL SETUSER app reset on >app-password ~app:* &* +@all -@admin";
        admin.check(&[(provision, "OK")]);
        let mut app = user(address, "app");
        admin.check(&[(provision, "OK")]);
        app.check(&[("GET app:1", "nil")]);
        admin.check(&[("ACL SETUSER app >new-password <app-password ~new:*", "OK")]);
        app.check(&[("GET app:1", "-NOAUTH"), ("AUTH app app-password", "-WRONGPASS")]);
        app.check(&[("AUTH app new-password", "OK"), ("SET new:1 a", "OK")]);
        admin.check(&[("ACL SETUSER app resetpass", "OK"), ("ACL SETUSER root >other-password", "OK")]);
        app.check(&[("GET app:1", "-NOAUTH"), ("AUTH app new-password", "-WRONGPASS")]);
        admin.check(&[("ACL WHOAMI", "root"), ("GET new:1", "a")]);
    }
}

/// Goal: each line of ACL LIST makes the same user again, and users survive a restart from log and snapshot.
#[test]
fn listed_rules_are_accepted_and_stored() {
    let (directory, mut node) = alone(&[]);
    let mut admin = root(node.redis_address());
    let users = [
        "off resetchannels -@all",
        "on %R~* &* +@all -@admin -@write",
        "on ~a:* %R~b\\** &* +@all -@admin",
        "on ~a:* resetchannels &a:* +@all -@dangerous +info",
        "on ~* resetchannels -@all +config|get +client -client|kill",
        "on %R~* ~a:* &* -@all +get",
        "on %R~a:* &* +@all -@admin",
        "on ~a:*:[bc]? %W~in:* resetchannels &news &x:* -@all +@read +config|get",
    ];
    for (number, rules) in users.iter().enumerate() {
        admin.check(&[(&format!("ACL SETUSER u{number} {rules} >u{number}-password"), "OK")]);
        if number == 3 {
            let root = Holder::of_session(&try_log_in(&node, "root", "root-password"));
            assert_eq!(root.ask(&node, "POST", "/v1/admin/snapshot", &json!({})).status, 200);
        }
    }
    let expected: Vec<_> =
        users.iter().enumerate().map(|(number, rules)| format!("user u{number} {rules}")).collect();
    assert_eq!(listed(&mut admin)[1..], expected);
    node.kill();
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let address = node.redis_address();
    let mut admin = user(address, "root");
    assert_eq!(listed(&mut admin)[1..], expected);
    let shown = "[flags [on] passwords [] commands -@all +get keys %R~* ~a:* channels &* selectors []]";
    admin.check(&[("ACL GETUSER u5", shown), ("ACL SETUSER u6 ~b:*", "OK")]);
    user(address, "u6").check(&[("SET b:1 x", "OK"), ("SET a:1 x", "-NOPERM")]);
    user(address, "u4").check(&[("CONFIG GET timeout", "[timeout 0]"), ("CLIENT KILL ID 1", NO_COMMAND)]);
}

/// Goal: HTTP knows no command rules, so a user who has some cannot use it, and it drops none by accident.
#[test]
fn rules_cannot_be_avoided_over_http() {
    let (_directory, mut node) = alone(&[]);
    let address = node.redis_address();
    let ada = first_admin(&node, "ada");
    let session = ada.add(&node, "bob", "editor", &json!([]));
    let (token, _) = session.token(&node, &json!({ "label": "app" }));
    let mut admin = Link::to_address(address);
    assert_eq!(admin.ask(&["AUTH", "ada", PASSWORD]), b"+OK\r\n");
    admin.check(&[("SET k v", "OK"), ("ACL SETUSER bob -del", "OK")]);
    for holder in [&session, &token] {
        assert_eq!(holder.send(&node, "DELETE", "/v1/kv/k").status, 401);
    }
    assert_eq!(try_log_in(&node, "bob", PASSWORD).status, 409);
    let login = format!("AUTH {}", token.secret());
    Link::to_address(address).check(&[(&login, "OK"), ("DEL k", NO_COMMAND), ("GET k", "v")]);
    assert_eq!(ada.ask(&node, "PUT", "/v1/users/bob", &json!({ "role": "reader" })).status, 409);
    assert_eq!(
        ada.ask(&node, "PUT", "/v1/users/bob", &json!({ "role": "editor", "grants": [] })).status,
        200
    );
    assert_eq!(token.send(&node, "GET", "/v1/kv/k").status, 200);
    admin.check(&[("ACL SETUSER bob >bob-password", "OK"), ("ACL DELUSER bob", "1")]);
    for (action, about) in
        [("user-change", "bob, editor with ACL rules"), ("user-password", "bob"), ("user-remove", "bob")]
    {
        wait_for_audit(&node, &ada, action, about);
    }
}

fn wait_for_audit(node: &Node, admin: &Holder, action: &str, about: &str) {
    eventually(action, || {
        let trail = admin.send(node, "GET", "/v1/audit").json()["items"].as_array().cloned()?;
        let has = |entry: &serde_json::Value, text: &str| {
            entry.as_object().is_some_and(|fields| fields.values().any(|value| value == text))
        };
        trail.iter().any(|entry| has(entry, action) && has(entry, about) && has(entry, "ada")).then_some(())
    });
}

/// Goal: DRYRUN predicts the denials, and ACL LOG has each of them once.
#[test]
fn denials_are_predicted_and_logged() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let mut admin = root(address);
        admin.check(&[("ACL SETUSER app on >app-password ~app:* &app:* +@all -incr -keys", "OK")]);
        let mut app = user(address, "app");
        let denials = [
            ("GET a", "key", "a"),
            ("SET b v", "key", "b"),
            ("HSET c f v", "key", "c"),
            ("INCR app:n", "command", "incr"),
            ("KEYS *", "command", "keys"),
            ("CLIENT LIST", "command", "client|list"),
            ("FLUSHALL", "command", "flushall"),
            ("PUBLISH d m", "channel", "d"),
            ("SUBSCRIBE e", "channel", "e"),
        ];
        for (line, reason, object) in denials {
            let predicted = admin.call(&format!("ACL DRYRUN app {line}"));
            assert!(predicted.ends_with(&format!("the '{object}' {reason}")), "{line}: {predicted}");
            app.check(&[(line, "-NOPERM"), (line, "-NOPERM")]);
            let (logged, start) =
                (admin.call("ACL LOG 1"), format!("[[count 2 reason {reason} context toplevel"));
            assert!(
                logged.starts_with(&format!("{start} object {object} username app ")),
                "{line}: {logged}"
            );
        }
        app.calls(&["MULTI", "SET app:1 v", "HSET f f v", "EXEC"]);
        assert!(admin.call("ACL LOG 1").contains("reason key context multi object f "));
        app.check(&[("AUTH typed-password x", "-WRONGPASS")]);
        assert!(
            admin.call("ACL LOG 1").contains("reason auth context toplevel object AUTH username (unknown) ")
        );
        admin.check(&[
            ("ACL LOG RESET", "OK"),
            ("ACL LOG", "[]"),
            ("ACL DRYRUN app SET app:1 v", "OK"),
            ("ACL DRYRUN app GET", "-ERR wrong number of arguments for 'get'"),
            ("ACL DRYRUN app nosuch", "-ERR Command 'nosuch' not found"),
            ("ACL DRYRUN nobody GET a", "-ERR User 'nobody' not found"),
            ("ACL GENPASS 0", "-ERR ACL GENPASS argument"),
            ("ACL GENPASS 4097", "-ERR ACL GENPASS argument"),
        ]);
        let passwords = app.calls(&["ACL GENPASS", "ACL GENPASS", "ACL GENPASS 5"]);
        assert_eq!(passwords.iter().map(String::len).collect::<Vec<_>>(), [64, 64, 2]);
        assert_ne!(passwords[0], passwords[1]);
    }
}

/// The SHA-256 of `abc`.
const DIGEST: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

/// Goal: a line of Redis's ACL LIST gives the same password and the same keys, also after a restart.
#[test]
fn hashes_and_exact_keys_hold() {
    let (_directory, mut node) = alone(&[]);
    let line = format!(
        "ACL SETUSER app on sanitize-payload #{DIGEST} ~jobs ~app:* %R~flag resetchannels -@all +@read +@write"
    );
    root(node.redis_address()).check(&[(&line, "OK"), ("MSET flag 1 flags 2", "OK")]);
    let directory = node.directory().to_owned();
    node.kill();
    let mut node = Node::start_with(&directory, &[("resp.listen", "127.0.0.1:0")]);
    let mut app = Link::to_node(&mut node);
    app.check(&[(&format!("AUTH app {DIGEST}"), "-WRONGPASS"), ("AUTH app abc", "OK")]);
    let mut admin = user(node.redis_address(), "root");
    admin.check(&[(&line, "OK")]);
    assert_eq!(listed(&mut admin)[0], "user app on ~jobs ~app:* %R~flag resetchannels -@all +@read +@write");
    app.check(&[("RPUSH jobs a", "1"), ("SET app:1 v", "OK"), ("GET flag", "1"), ("KEYS f*", "[flag]")]);
    app.check(&[
        ("RPUSH jobs2 a", NO_KEY),
        ("SET jobs2 a", NO_KEY),
        ("GET flags", NO_KEY),
        ("DEL flag", NO_KEY),
    ]);
    admin.check(&[(&format!("ACL SETUSER app !{DIGEST}"), "OK")]);
    app.check(&[("AUTH app abc", "-WRONGPASS")]);
}
