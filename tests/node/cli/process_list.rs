//! The arguments of client commands in the process list.

use std::fs;
use std::net::TcpListener;
use std::process::Stdio;

use crate::harness::{eventually, program};

/// Goal: a command that waits for its server no longer shows a password.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn credentials_leave_the_process_list() {
    for line in [
        "get k --url http://ada:my-secret@ADDRESS",
        "bench --protocol resp --url=redis://:my-secret@ADDRESS",
        "import redis://ada:my-secret@ADDRESS --url redis://ADDRESS",
        "command --url http://ADDRESS ACL SETUSER ada >my-secret",
    ] {
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        silent.set_nonblocking(true).unwrap();
        let line = line.replace("ADDRESS", &silent.local_addr().unwrap().to_string());
        let mut command = program(&Vec::from_iter(line.split(' ')));
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let _connection = eventually("the command connects", || silent.accept().ok());
        let listed = fs::read_to_string(format!("/proc/{}/cmdline", child.id())).unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(listed.contains("kvorum") && !listed.contains("my-secret"), "{line}: {listed:?}");
    }
}
