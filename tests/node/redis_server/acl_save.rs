//! ACL SAVE, and the way back to Redis with its file.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};

use super::server::Server;
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::redis::Redis;
use crate::harness::require::skip;

const FLAG: &str = "--aclfile users.acl";

fn with_file(text: &str) -> Server {
    let server = Server::new();
    fs::write(server.path("users.acl"), text).unwrap();
    server
}

fn saved(server: &Server) -> String {
    fs::read_to_string(server.path("users.acl")).unwrap()
}

/// Runs Redis 8.8 with a copy of the file.
fn in_redis(server: &Server, work: impl FnOnce(&mut Link)) {
    let Some(program) = Redis::find("8.8") else { return skip("no Redis 8.8") };
    let other = with_file(&saved(server));
    work(&mut Redis::start_with(&program, &other.path(""), &["--aclfile", "users.acl"]).connect());
}

#[track_caller]
fn assert_save_fails(server: &Server, admin: &mut Link, reason: &str) {
    let before = saved(server);
    let reply = admin.call("ACL SAVE");
    assert!(reply.starts_with("-ERR cannot save") && reply.contains(reason), "{reply}");
    assert_eq!(saved(server), before);
}

/// Goal: Redis and the next start have the users as they were, and the save ends no login.
#[test]
fn redis_follows_a_saved_file() {
    let mut server = with_file(
        "# users\nuser Copy on >a >b ~* +get +psync\nuser ops on >o ~* &* +@all -@admin -migrate\nuser gone on >g\n",
    );
    let mut admin = server.start(&[FLAG, "--requirepass secret"]);
    admin.check(&[
        ("AUTH secret", "OK"),
        ("ACL SETUSER app on >app ~app:* &* +@all -@admin -vadd", "OK"),
        ("ACL SETUSER ops >new -del", "OK"),
        ("ACL DELUSER gone", "1"),
    ]);
    let mut app = server.connect();
    app.check(&[("AUTH app app", "OK")]);
    admin.check(&[("ACL SAVE", "OK")]);
    app.check(&[("SET app:k v", "OK")]);
    let users = [
        ("GET k", "-NOAUTH"),
        ("AUTH gone g", "-WRONGPASS"),
        ("AUTH ops o", "-WRONGPASS"),
        ("AUTH ops new", "OK"),
        ("DEL k", "-NOPERM"),
        ("AUTH Copy b", "OK"),
        ("SET k v", "-NOPERM"),
        ("AUTH app app", "OK"),
        ("SET app:k v", "OK"),
        ("GET k", "-NOPERM"),
        ("AUTH secret", "OK"),
    ];
    in_redis(&server, |redis| {
        redis.check(&users);
        redis.check(&[("ACL DRYRUN Copy PSYNC ? -1", "OK")]);
        for denied in ["ops MIGRATE host 1 k 0 1", "app VADD app:v VALUES 1 1 a"] {
            assert!(redis.call(&format!("ACL DRYRUN {denied}")).contains("no permissions"), "{denied}");
        }
    });
    let first = saved(&server);
    let mut admin = server.start(&[FLAG]);
    admin.check(&users);
    admin.check(&[("ACL SAVE", "OK")]);
    assert_eq!(saved(&server), first);
}

/// Goal: a user without all keys lacks the admin commands here anyway, but Redis needs the rule that denies them.
#[test]
fn an_edit_without_an_effect_reaches_redis() {
    let mut server = with_file("user app on >app ~app:* &* +@all\n");
    server.start(&[FLAG]).check(&[("ACL SETUSER app -@admin", "OK"), ("ACL SAVE", "OK")]);
    in_redis(&server, |redis| redis.check(&[("AUTH app app", "OK"), ("CONFIG GET dir", "-NOPERM")]));
}

/// Goal: stored users without `default` close the server, and Redis would add an open one.
#[test]
fn a_closed_server_is_closed_in_redis() {
    let mut server = with_file("");
    server.set("KVORUM_ADMIN_PASSWORD", "long-enough");
    let mut admin = server.start(&[FLAG]);
    admin.check(&[
        ("AUTH admin long-enough", "OK"),
        ("ACL SETUSER admin >long-enough", "OK"),
        ("ACL SAVE", "OK"),
    ]);
    let closed = [("GET k", "-NOAUTH"), ("AUTH admin long-enough", "OK")];
    in_redis(&server, |redis| redis.check(&closed));
    server.start(&[FLAG]).check(&closed);
}

#[test]
fn a_saved_user_goes_with_its_line() {
    let mut server = with_file("");
    let mut admin = server.start(&[FLAG]);
    let save_and_delete = |server: &Server, admin: &mut Link| {
        admin.check(&[
            ("ACL SETUSER app on >app ~* +get", "OK"),
            ("ACL SAVE", "OK"),
            ("ACL SETUSER own on >own", "OK"),
        ]);
        fs::write(server.path("users.acl"), "").unwrap();
    };
    let removed = [("ACL USERS", "[default own]"), ("AUTH app app", "-WRONGPASS"), ("ACL DELUSER own", "1")];
    save_and_delete(&server, &mut admin);
    admin.check(&[("ACL LOAD", "OK")]);
    admin.check(&removed);
    save_and_delete(&server, &mut admin);
    server.start(&[FLAG]).check(&removed);
}

#[test]
fn a_save_that_would_change_a_user_fails() {
    let mut server = with_file("");
    server.start(&[FLAG]).check(&[("ACL SETUSER app on >app ~* +get", "OK")]);
    let mut admin = server.start(&[FLAG]);
    assert_save_fails(&server, &mut admin, "user app: the file needs the SHA-256");
    admin.check(&[("ACL SETUSER app >app", "OK"), ("ACL SAVE", "OK")]);
    server.administer(&[
        "user",
        "add",
        "odd",
        "--no-password",
        "--role",
        "editor",
        "--write",
        "a\nuser evil",
    ]);
    assert_save_fails(&server, &mut admin, "user odd: the file cannot hold a pattern");
    server.start(&["--user app on >app"]).check(&[
        ("ACL SAVE", "-ERR cannot save the users: there is no `aclfile`"),
        ("ACL DELUSER odd", "1"),
        ("ACL SAVE", "OK"),
    ]);
}

/// Goal: each command and category of Kvorum is either known to Redis, or fails the save.
#[test]
fn no_rule_keeps_redis_from_starting() {
    let mut server = with_file("");
    let mut admin = server.start(&[FLAG]);
    let names = |link: &mut Link| {
        let [commands, categories] = ["COMMAND LIST", "ACL CAT"].map(|command| link.call(command));
        let words = |list: &str| Vec::from_iter(list.trim_matches(['[', ']']).split(' ').map(str::to_owned));
        [words(&commands), words(&categories).iter().map(|name| format!("@{name}")).collect()].concat()
    };
    let mut unknown = vec!["json.set".to_owned(), "@search".to_owned(), "debug|sleep".to_owned()];
    in_redis(&server, |redis| {
        let known = names(redis);
        unknown.extend(names(&mut admin).into_iter().filter(|name| !known.contains(name)));
    });
    for name in unknown {
        admin.check(&[(&format!("ACL SETUSER app reset ~* +@read -{name}"), "OK")]);
        assert_save_fails(&server, &mut admin, &format!("Redis would not start with its rule -{name}"));
    }
}

/// Goal: a reader never sees a part of the file, a link and the mode stay, and a read-only file is left alone.
#[test]
fn the_file_is_replaced_in_one_step() {
    let mut server = Server::new();
    let real = server.path("real.acl");
    fs::write(&real, "").unwrap();
    symlink(&real, server.path("users.acl")).unwrap();
    let set_mode = |mode| fs::set_permissions(&real, fs::Permissions::from_mode(mode)).unwrap();
    set_mode(0o440);
    let mut admin = server.start(&[FLAG]);
    admin.check(&[("ACL SAVE", "OK"), ("ACL SETUSER app on >app", "OK")]);
    assert_save_fails(&server, &mut admin, "read-only");
    set_mode(0o640);
    let reader = fs::File::open(&real).unwrap();
    admin.check(&[("ACL SAVE", "OK")]);
    assert_eq!(reader.metadata().unwrap().len(), 0);
    assert!(fs::read_to_string(&real).unwrap().contains("user app on #"));
    assert_eq!(fs::metadata(&real).unwrap().mode() & 0o777, 0o640);
}

/// Goal: the other members would delete a user that only one file has. A first member may get others at any time.
#[test]
fn a_member_writes_no_file() {
    let mut server = with_file("user app on >a ~* +get\n");
    server.set("KVORUM_PEER__LISTEN", free_port());
    server.start(&[FLAG, "--requirepass secret"]);
    server.wait_until(|server| server.connect().call("AUTH secret") == "OK");
    let mut admin = server.connect();
    admin.check(&[("AUTH secret", "OK"), ("ACL SAVE", "OK")]);
    for change in ["SETUSER app >b", "SETUSER app +set", "DELUSER app", "SETUSER own on >o"] {
        admin.check(&[("ACL LOAD", "OK")]);
        assert!(!admin.call(&format!("ACL {change}")).starts_with('-'), "{change}");
        assert_save_fails(&server, &mut admin, "a member of a cluster");
    }
    assert_eq!(saved(&server), "user app on >a ~* +get\n");
}
