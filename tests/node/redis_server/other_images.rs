//! Passwords in the variables of other images, which the server does not read.

use super::server::Server;

/// Goal: no such variable leaves a server open, and a first start that fails leaves no store behind.
#[test]
fn an_ignored_password_ends_the_start() {
    for (variable, value) in [
        ("REDIS_PASSWORD", "my-secret"),
        ("VALKEY_PASSWORD_FILE", "/run/secrets/password"),
        ("REDIS_ACLFILE", "/etc/users.acl"),
        ("REDIS_ARGS", "--save 60 1 --requirepass my-secret"),
        ("REDIS_ARGS", "--requirepass #my-secret"),
        ("REDIS_ARGS", "--requirepass my-secret's"),
        ("REDIS_EXTRA_FLAGS", "'--requirepass my-secret'"),
        ("VALKEY_EXTRA_FLAGS", "--user default on >my-secret"),
    ] {
        let mut server = Server::new();
        server.set(variable, value);
        server.exits(&[], 78, &format!("{variable} is set"));
        assert!(!server.log().contains("my-secret"));
        assert!(!server.path("kvorum").exists());
    }
}

#[test]
fn a_variable_without_a_password_is_harmless() {
    let mut server = Server::new();
    server.set("REDIS_PASSWORD", "null");
    server.set("VALKEY_PASSWORD", "");
    server.set("REDIS_ARGS", "--requirepass '' --appendonly yes");
    // The entry point passes these flags on.
    server.set("VALKEY_EXTRA_FLAGS", "--user app on >a ~* +get");
    server.start(&["--user app on >a ~* +get"]).check(&[("SET k v", "OK")]);
}

/// Goal: a server starts if anything closes it, or if an empty `requirepass` leaves it open on purpose.
#[test]
fn only_an_open_server_exits() {
    let mut server = Server::new();
    server.set("REDIS_PASSWORD", "secret");
    for flag in ["--user default on >secret ~* +@all", "--requirepass secret"] {
        server.start(&[flag]).check(&[("GET k", "-NOAUTH"), ("AUTH secret", "OK")]);
    }
    server.exits(&[], 78, "REDIS_PASSWORD is set");
    server.start(&["--requirepass", ""]).check(&[("SET k v", "OK"), ("ACL SETUSER default >stored", "OK")]);
    server.start(&[]).check(&[("GET k", "-NOAUTH"), ("AUTH stored", "OK"), ("GET k", "v")]);

    let mut server = Server::new();
    server.set("REDIS_PASSWORD", "secret");
    server.set("KVORUM_ADMIN_PASSWORD", "long enough");
    server.start(&[]).check(&[("GET k", "-NOAUTH")]);
}
