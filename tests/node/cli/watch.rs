//! `kvorum watch`.

use std::os::unix::process::ExitStatusExt;
use std::process::Stdio;

use rustix::process::Signal;
use serde_json::{Value, json};

use super::workspace::Workspace;
use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::layout::alone;
use crate::harness::ports::free_port;
use crate::harness::{Node, program, wait};
use crate::watch::support::{Running, SMALL_BUFFER, overflow, position, put};

/// Starts the command and waits until it watches.
fn watching(url: &str, arguments: &[&str]) -> Running {
    let running = Running::start(program(&[&["watch", "--url", url], arguments].concat()));
    running.wait_for("watching after");
    running
}

/// The columns of the next line, without the position.
fn columns(running: &Running) -> String {
    running.line().split_once('\t').expect("columns").1.to_owned()
}

/// Goal: a pipe gets each change at once as one line, whose position resumes a later run.
#[test]
fn a_pipe_gets_a_line_for_each_change() {
    let (directory, node) = alone(&[]);
    let mut plain = watching(&node.url(), &["--prefix", "a", "--values"]);
    let first = put(&node, "a", b"text");
    let line = plain.line();
    let (after, rest) = line.split_once('\t').expect("columns");
    assert_eq!(rest, format!("put\ta\t{first}\t\ttext"));
    put(&node, "b", b"other");
    let second = put(&node, "a%0A", b"\t");
    assert_eq!(columns(&plain), format!("put\tbase64:YQo=\t{second}\t\tbase64:CQ=="));
    let data_dir = directory.path().to_str().expect("text");
    let local = ["watch", "base64:YQo=", "--json", "--after", after, "--data-dir", data_dir];
    let mut event: Value = serde_json::from_str(&Running::start(program(&local)).line()).expect("JSON");
    assert!(event["position"].take().is_string());
    assert_eq!(event, json!({ "key": "a\n", "cause": "put", "version": second, "position": null }));
    // Not SIGINT: the background jobs of a shell inherit that signal as ignored.
    plain.signal(Signal::TERM);
    assert_eq!(wait(&mut plain.child).signal(), Some(Signal::TERM.as_raw()));
}

/// Goal: the command misses and repeats nothing when its node stops, or is killed, and starts again.
#[test]
fn the_command_resumes_through_a_restart() {
    let listen = free_port().to_string();
    let settings = [("http.listen", listen.as_str())];
    let (directory, mut node) = alone(&settings);
    assert_eq!(node.address().to_string(), listen);
    let running = watching(&node.url(), &[]);
    let stops: [fn(Node); 2] = [|node| drop(node.terminate()), Node::kill];
    for stop in stops {
        let before = put(&node, "before", b"v");
        assert_eq!(columns(&running), format!("put\tbefore\t{before}\t"));
        running.signal(Signal::STOP);
        stop(node);
        node = Node::start_with(directory.path(), &settings);
        let missed = put(&node, "missed", b"v");
        running.signal(Signal::CONT);
        assert_eq!(columns(&running), format!("put\tmissed\t{missed}\t"));
    }
}

/// Goal: the command leaves a node whose connection stays open but which sends no progress marks.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn the_command_leaves_a_silent_node() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let (silent, leader) = (&nodes[(leader + 1) % 3], &nodes[leader]);
    let running = watching(&format!("{},{}", silent.url(), leader.url()), &["k"]);
    silent.signal(Signal::STOP);
    let version = put(leader, "k", b"v");
    assert_eq!(columns(&running), format!("put\tk\t{version}\t"));
}

/// Goal: errors that a retry cannot fix end the command with their status, and a closed pipe ends it with success.
#[test]
fn the_command_ends_with_a_status() {
    let (_directory, node) = alone(&[SMALL_BUFFER]);
    let (old, url, workspace) = (position(&node), node.url(), Workspace::new());
    overflow(&node);
    let printed = workspace.run(&format!("watch --after {old} --url {url},{url}"), 7);
    assert!(printed.contains("scan again") && printed.contains("[compacted]"), "{printed}");
    assert!(workspace.run(&format!("watch --after x --url {url}"), 5).contains("invalid position"));
    workspace.run("watch k --prefix p", 2);
    workspace.run(&format!("watch --url {}", free_port()), 4);
    let mut command = program(&["watch", "--json", "--after", &position(&node), "--url", &url]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    drop(child.stdout.take());
    put(&node, "k", b"v");
    assert_eq!(wait(&mut child).code(), Some(0));
    assert_eq!(child.wait_with_output().expect("its output").stderr, b"");
}

/// Goal: the command sends its token, and does not retry without permission.
#[test]
fn the_command_needs_a_valid_token() {
    let workspace = Workspace::new();
    let node = workspace.node_with_admin();
    let watch = format!("watch --url {}", node.url());
    assert!(workspace.run(&watch, 5).contains("[unauthenticated]"));
    workspace.run("user add bob --read app: --password-file password --data-dir data", 0);
    let token = workspace.command("token create it --user bob --data-dir data").output().expect("it runs");
    workspace.save("token", token.stdout);
    assert!(workspace.run(&format!("{watch} --token-file token secret"), 5).contains("[forbidden]"));
    for command in ["watch --prefix secret", "keys --prefix secret"] {
        let line = format!("{command} --token-file token --url {}", node.url());
        assert!(workspace.run(&line, 5).contains("[forbidden]"));
    }
    let mut running = Running::start(workspace.command(&format!("{watch} --token-file token")));
    running.wait_for("watching after");
    workspace.run("user rm bob --data-dir data", 0);
    running.wait_for("[unauthenticated]");
    assert_eq!(wait(&mut running.child).code(), Some(5));
}
