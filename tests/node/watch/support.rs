//! Opens watches, and reads the output of programs that run until they are stopped.

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::Instant;

use rustix::process::{Pid, Signal};
use serde_json::{Value, json};

use crate::harness::events::{Event, Events};
use crate::harness::{Node, PATIENCE};

/// The smallest buffer, which [`overflow`] fills.
pub(crate) const SMALL_BUFFER: (&str, &str) = ("watch.buffer_bytes", "64KiB");

/// Opens a watch and reads its acknowledgement.
#[track_caller]
pub(crate) fn watch(node: &Node, query: &str, headers: &[(&str, &str)]) -> Events {
    let mut events = Events::open(node.address(), &format!("/v1/watch?{query}"), headers).expect("a stream");
    assert_eq!(events.next().expect("an acknowledgement").name, "progress");
    events
}

/// The next event that is not a progress mark.
#[track_caller]
pub(crate) fn change(events: &mut Events) -> Event {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let event = events.next().expect("the stream goes on");
        if event.name != "progress" {
            return event;
        }
        assert!(Instant::now() < deadline, "no change arrived");
    }
}

/// Checks that the stream ends with this error.
#[track_caller]
pub(crate) fn assert_ends(events: &mut Events, code: &str) {
    let last = change(events);
    assert_eq!((last.name.as_str(), last.data["code"].as_str()), ("error", Some(code)), "{last:?}");
    assert_eq!(events.next(), None);
}

/// Writes a key and returns its version.
#[track_caller]
pub(crate) fn put(node: &Node, key: &str, value: &[u8]) -> u64 {
    node.put(&format!("/v1/kv/{key}"), value).json()["version"].as_u64().expect("a version")
}

/// Sets keys in one batch.
pub(crate) fn set_all(node: &Node, keys: &[&str]) {
    let steps: Vec<_> = keys.iter().map(|key| json!({ "op": "set", "key": key, "value": "v" })).collect();
    send(node, "POST", "/v1/batch", &json!({ "steps": steps }));
}

#[track_caller]
pub(crate) fn send(node: &Node, method: &str, path: &str, document: &Value) -> Value {
    let response = node.send(method, path, &[], document.to_string().as_bytes());
    assert_eq!(response.status, 200, "{response:?}");
    response.json()
}

/// The result of a Redis command.
#[track_caller]
pub(crate) fn run(node: &Node, database: u8, words: Value) -> Value {
    send(node, "POST", "/v1/command", &json!({ "command": words, "database": database }))["result"].take()
}

/// The position of a scan.
pub(crate) fn position(node: &Node) -> String {
    node.get("/v1/kv").json()["position"].as_str().expect("a position").to_owned()
}

/// Pushes all earlier events out of a [`SMALL_BUFFER`].
pub(crate) fn overflow(node: &Node) {
    for _ in 0..3 {
        put(node, "filler", &[b'x'; 40 << 10]);
    }
}

/// The sum of the series of a metric whose lines contain all `labels`.
pub(crate) fn metric(node: &Node, name: &str, labels: &[&str]) -> u64 {
    let text = String::from_utf8(node.get("/metrics").body).expect("text");
    let lines = text.lines().filter(|line| line.starts_with(name) && labels.iter().all(|l| line.contains(l)));
    lines.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum()
}

/// A program that ends with the test.
pub(crate) struct Running {
    pub(crate) child: Child,
    output: Receiver<String>,
    errors: Receiver<String>,
}

impl Running {
    pub(crate) fn start(mut command: Command) -> Running {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
        let output = lines(child.stdout.take().expect("a pipe"));
        let errors = lines(child.stderr.take().expect("a pipe"));
        Running { child, output, errors }
    }

    /// The next line of standard output.
    #[track_caller]
    pub(crate) fn line(&self) -> String {
        let line = self.output.recv_timeout(PATIENCE);
        line.unwrap_or_else(|_| panic!("no output: {:?}", self.errors.try_iter().collect::<Vec<_>>()))
    }

    /// Waits for a line of standard error that contains `text`.
    #[track_caller]
    pub(crate) fn wait_for(&self, text: &str) {
        let mut seen = Vec::new();
        while let Ok(line) = self.errors.recv_timeout(PATIENCE) {
            if line.contains(text) {
                return;
            }
            seen.push(line);
        }
        panic!("no {text:?} in {seen:?}");
    }

    pub(crate) fn signal(&self, signal: Signal) {
        rustix::process::kill_process(Pid::from_child(&self.child), signal).expect("it runs");
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn lines(pipe: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, lines) = mpsc::channel();
    let mut pipe = BufReader::new(pipe).lines().map_while(Result::ok);
    std::thread::spawn(move || pipe.try_for_each(|line| sender.send(line)));
    lines
}
