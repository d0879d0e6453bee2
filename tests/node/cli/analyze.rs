//! `kvorum analyze`.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::{Value, json};

use super::workspace::Workspace;
use crate::harness::layout::alone;
use crate::harness::require::require_script;
use crate::harness::{Node, PROGRAM, clean, wait};
use crate::watch::support::{Running, put, run};

/// Stands between the command and a node, and makes each step ten keys short.
struct Relay(TcpListener);

impl Relay {
    fn new() -> Relay {
        Relay(TcpListener::bind("127.0.0.1:0").expect("a port"))
    }

    fn start(&self, workspace: &Workspace) -> Running {
        let address = self.0.local_addr().expect("an address");
        Running::start(workspace.command(&format!("analyze --json --url http://{address}")))
    }

    /// The next request and its path.
    fn accept(&self) -> (TcpStream, String) {
        let (stream, _) = self.0.accept().expect("a request");
        let head: Vec<_> = BufReader::new(&stream)
            .lines()
            .map_while(Result::ok)
            .take_while(|line| !line.is_empty())
            .collect();
        (stream, head[0].split(' ').nth(1).expect("a path").to_owned())
    }

    /// Passes on a step. Returns whether another one follows.
    fn pass(&self, node: &Node) -> bool {
        let (mut stream, path) = self.accept();
        let step = node.get(&format!("{path}&limit=10")).json();
        let body = step.to_string();
        write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len())
            .expect("it is sent");
        step["cursor"].is_string()
    }
}

/// Goal: the sum of many steps equals one step over all keys. Ctrl-C prints the steps so far, even while the node hangs.
#[test]
fn steps_add_up_and_can_be_cancelled() {
    let ((_directory, node), workspace, relay) = (alone(&[]), Workspace::new(), Relay::new());
    for n in 0..50 {
        let command = if n % 3 == 0 { "SADD" } else { "SET" };
        run(&node, 0, json!([command, format!("p{}:{n}", n % 7), "v".repeat(1 + n * 37 % 23)]));
    }
    let mut whole = relay.start(&workspace);
    while relay.pass(&node) {}
    assert_eq!(serde_json::from_str::<Value>(&whole.line()).expect("JSON"), node.get("/v1/analysis").json());
    assert_eq!(wait(&mut whole.child).code(), Some(0));

    let mut cancelled = relay.start(&workspace);
    assert!(relay.pass(&node));
    let _unanswered = relay.accept();
    cancelled.signal(Signal::INT);
    assert_eq!(serde_json::from_str::<Value>(&cancelled.line()).expect("JSON")["keys"], 10);
    cancelled.wait_for("covers about 20 %");
    assert_eq!(wait(&mut cancelled.child).code(), Some(130));
}

/// Goal: a pipe gets one table of plain numbers, and a terminal gets units. No control character of a key reaches either.
#[test]
fn tables_are_for_programs_and_for_people() {
    let ((_directory, node), workspace) = (alone(&[]), Workspace::new());
    let cli = |line, status| workspace.run_with(&[("KVORUM_URL", &node.url())], line, status);
    put(&node, "a:1", &[b'v'; 2_000]);
    put(&node, "%1B%5B2J:", b"v");
    let rows = [
        "GROUP\tNAME\tKEYS\tBYTES",
        "total\t\t2\t2137",
        "prefix\ta:\t1\t2067",
        "other\t\t1\t70",
        "type\tstring\t2\t2137",
        "ttl\tnone\t2\t2137",
        "key\ta:1\t1\t2067",
        "key\tbase64:G1sySjo=\t1\t70",
    ];
    assert_eq!(cli("analyze --top 1", 0).lines().collect::<Vec<_>>(), rows);
    assert!(cli("analyze --prefix base64:G1sySjo=", 0).contains("total\t\t1\t70\n"));
    assert!(cli("analyze --database 1", 0).ends_with("total\t\t0\t0\n"));
    assert!(cli("analyze --delimiter=", 5).contains("the delimiter must have 1 to 16 characters"));
    if require_script() {
        let mut terminal = clean(Command::new("script"));
        terminal.args([
            "-qec",
            &format!("{PROGRAM} analyze --color never --url {}", node.url()),
            "/dev/null",
        ]);
        let shown = terminal.stdin(Stdio::null()).output().expect("it runs").stdout;
        let shown = String::from_utf8_lossy(&shown);
        assert!(
            shown.contains("a:               1     2.0 KiB   96.7 %") && !shown.contains('\u{1b}'),
            "{shown}"
        );
    }
}
