//! The flags of the server in the process list.

use std::fs;

use super::server::Server;

/// Goal: each secret works and is gone from the list, in every form of its flag. The flags before it stay.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn secret_directives_leave_the_process_list() {
    let mut server = Server::new();
    let cases: [(&[&str], &str); 6] = [
        (&["--requirepass", "--my-secret"], "AUTH --my-secret"),
        (&["--RequirePass my-secret"], "AUTH my-secret"),
        (&["--user", "app", "on", ">my-secret", "~*", "+get"], "AUTH app my-secret"),
        (&["--rename-command", "FLUSHALL", "my-secret"], "my-secret"),
        (&["--masterauth", "my-secret"], "SET k v"),
        (&["--tls-client-key-file-pass", "my-secret"], "SET k v"),
    ];
    for (flags, command) in cases {
        server.start(flags).check(&[(command, "OK")]);
        let listed = fs::read_to_string(format!("/proc/{}/cmdline", server.pid().as_raw_nonzero())).unwrap();
        let port = server.address.port();
        let public = format!("/usr/bin/redis-server --bind 127.0.0.1 --port {port}");
        assert_eq!(listed.replace('\0', " ").trim_end(), public, "{flags:?}");
    }
}
