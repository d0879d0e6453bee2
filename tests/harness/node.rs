//! Starts a real `kvorum` process for a test: on a free port, in a directory of the test, ended with the
//! test.
//!
//! No code here sleeps. It follows the log of the process (JSON on standard error), and every wait has a
//! deadline.

use std::fmt::Debug;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use super::http::{Connection, Response};

/// Limit for every wait.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The program under test.
pub const PROGRAM: &str = env!("CARGO_BIN_EXE_kvorum");

/// A failed test prints this many lines of the log of each node.
const SHOWN_LOG_LINES: usize = 12;

/// A running node.
pub struct Node {
    child: Child,
    log: Log,
    address: SocketAddr,
    directory: PathBuf,
}

/// A node that ended by itself.
#[derive(Debug)]
pub struct Ended {
    /// How.
    pub status: Option<i32>,
    /// Its output on standard error.
    pub said: String,
}

impl Node {
    /// Starts a node with its data in `directory` and waits until it serves.
    pub fn start(directory: &Path) -> Node {
        Node::start_with(directory, &[])
    }

    /// As [`Node::start`], with settings.
    pub fn start_with(directory: &Path, settings: &[(&str, &str)]) -> Node {
        Node::try_start(Command::new(PROGRAM), directory, settings).expect("the node starts")
    }

    /// Starts a node that may refuse to start. `command` is the program, or another one that runs it.
    pub fn try_start(command: Command, directory: &Path, settings: &[(&str, &str)]) -> Result<Node, Ended> {
        let (mut child, mut log) = spawn(command, "serve", directory, settings);
        let address = log.wait_for("http listens").map(|line| line["address"].as_str().map(str::parse));
        if log.wait_for("serving").is_none() {
            let status = wait(&mut child);
            return Err(Ended { status: status.code(), said: log.said });
        }
        let address = address.flatten().expect("the log says where").expect("an address");
        Ok(Node { child, log, address, directory: directory.to_owned() })
    }

    /// Starts a node, and waits only until it listens.
    pub fn begin(command: Command, directory: &Path) -> Node {
        let (child, mut log) = spawn(command, "serve", directory, &[]);
        let line = log.wait_for("http listens").expect("the log says where");
        let address = line["address"].as_str().and_then(|text| text.parse().ok()).expect("an address");
        Node { child, log, address, directory: directory.to_owned() }
    }

    /// Starts a process that runs in place of a node. It answers the probes of a node.
    pub fn maintain(directory: &Path) -> Node {
        Node::stand_in(Command::new(PROGRAM), "maintenance", directory)
    }

    /// As [`Node::maintain`], with a command that does so because the configuration says it.
    pub fn stand_in(command: Command, what: &str, directory: &Path) -> Node {
        let anywhere = [("ops.listen", "127.0.0.1:0")];
        let (child, mut log) = spawn(command, what, directory, &anywhere);
        let address = log.wait_for("ops listens").map(|line| line["address"].as_str().map(str::parse));
        let there = log.wait_for("under maintenance; the node is not running");
        assert!(there.is_some(), "it did not start:\n{}", log.said);
        let address = address.flatten().expect("the log says where").expect("an address");
        Node { child, log, address, directory: directory.to_owned() }
    }

    /// Where its API is.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Where it listens for Redis clients, if its settings say so.
    pub fn redis_address(&mut self) -> SocketAddr {
        let address = self.wait_for("resp listens")["address"].as_str().map(str::parse);
        address.expect("the log says where").expect("an address")
    }

    /// Where its API is, for clients.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Where its data is.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// The process.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// A new connection.
    pub fn connect(&self) -> Connection {
        Connection::open(self.address)
    }

    /// One request on a connection of its own.
    pub fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Response {
        self.connect().send(method, path, headers, body)
    }

    /// Reads.
    pub fn get(&self, path: &str) -> Response {
        self.send("GET", path, &[], b"")
    }

    /// The value of a metric with one series.
    pub fn metric(&self, name: &str) -> f64 {
        let page = String::from_utf8(self.get("/metrics").body).expect("text");
        let series = page.lines().filter_map(|line| line.strip_prefix(name));
        let value =
            series.filter(|rest| rest.starts_with([' ', '{'])).find_map(|rest| rest.rsplit(' ').next());
        value.and_then(|value| value.parse().ok()).unwrap_or_else(|| panic!("no metric {name}"))
    }

    /// Waits until a gauge has this value.
    #[track_caller]
    pub fn wait_for_gauge(&self, name: &str, expected: f64) {
        wait_for_value(name, expected, || self.metric(name));
    }

    /// Writes.
    pub fn put(&self, path: &str, body: &[u8]) -> Response {
        self.send("PUT", path, &[], body)
    }

    /// Runs the program as a client of this node.
    pub fn client(&self, arguments: &[&str]) -> Output {
        program(arguments).env("KVORUM_URL", self.url()).output().expect("the program runs")
    }

    /// Kills the process, as the system would.
    pub fn kill(mut self) {
        self.child.kill().expect("the process can be killed");
        wait(&mut self.child);
    }

    /// Sends a signal.
    pub fn signal(&self, signal: rustix::process::Signal) {
        let id = i32::try_from(self.child.id()).ok().and_then(rustix::process::Pid::from_raw);
        rustix::process::kill_process(id.expect("a process id"), signal)
            .expect("the process can be signalled");
        if signal == rustix::process::Signal::STOP {
            // The other threads run on until the one that takes the signal gets a core.
            eventually("the process stops", || matches!(self.state()?, 'T' | 't' | 'Z').then_some(()));
        }
    }

    /// The kernel's letter for the state of the process.
    fn state(&self) -> Option<char> {
        let id = self.id().to_string();
        if cfg!(target_os = "linux") {
            let stat = std::fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
            return stat.rsplit_once(") ")?.1.chars().next();
        }
        let listed = Command::new("ps").args(["-o", "state=", "-p", &id]).output().expect("ps runs");
        listed.stdout.trim_ascii().first().copied().map(char::from)
    }

    /// Asks the process to end and waits for it.
    pub fn terminate(self) -> Ended {
        self.signal(rustix::process::Signal::TERM);
        self.ended()
    }

    /// Waits until the process has ended by itself.
    pub fn ended(mut self) -> Ended {
        let ended = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| wait(&mut self.child)));
        let status = ended.unwrap_or_else(|_| {
            let _ = self.child.kill();
            self.log.wait_for("(nothing)");
            panic!("the process did not end; it said:\n{}", self.log.said)
        });
        self.log.wait_for("(nothing)");
        Ended { status: status.code(), said: std::mem::take(&mut self.log.said) }
    }

    /// The output of the node on standard error so far.
    pub fn said(&mut self) -> &str {
        for line in self.log.lines.try_iter() {
            self.log.said += &format!("{line}\n");
        }
        &self.log.said
    }

    /// Waits until the node logs this message, unless it has done so before. Returns the whole line.
    pub fn wait_for(&mut self, message: &str) -> serde_json::Value {
        let before = self.log.said.lines().filter_map(|line| serde_json::from_str(line).ok());
        let before = before.rev().find(|line: &serde_json::Value| line["message"] == message);
        let line = before.or_else(|| self.log.wait_for(message));
        line.unwrap_or_else(|| panic!("the node never said {message:?}:\n{}", self.log.said))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            println!("the end of the log of the node at {}:", self.address);
            let lines = Vec::from_iter(self.said().lines());
            for line in &lines[lines.len().saturating_sub(SHOWN_LOG_LINES)..] {
                println!("  {line:.400}");
            }
        }
    }
}

/// The program with arguments, without the settings in the environment of the tests.
pub fn program(arguments: &[&str]) -> Command {
    let mut command = clean(Command::new(PROGRAM));
    command.args(arguments).stdin(Stdio::null());
    command
}

/// Hides the developer's settings and saved tokens from the program, or from another one that runs it.
pub fn clean(mut command: Command) -> Command {
    if !command.get_envs().any(|(given, _)| given == "XDG_CONFIG_HOME") {
        command.env("XDG_CONFIG_HOME", env!("CARGO_TARGET_TMPDIR"));
    }
    for (name, _) in std::env::vars_os() {
        let is_given = command.get_envs().any(|(given, _)| given == name);
        if name.to_string_lossy().starts_with("KVORUM_")
            || ["AWS_", "REDIS_", "VALKEY_"].iter().any(|start| name.to_string_lossy().starts_with(start))
                && !is_given
        {
            command.env_remove(name);
        }
    }
    command
}

/// The command for a node with its data in `directory`. `command` is the program, or another one that runs
/// it.
pub fn serve(command: Command, directory: &Path, settings: &[(&str, &str)]) -> Command {
    prepared(command, "serve", directory, settings)
}

fn prepared(command: Command, what: &str, directory: &Path, settings: &[(&str, &str)]) -> Command {
    let mut command = clean(command);
    command.args([
        what,
        "--listen",
        "127.0.0.1:0",
        "--set",
        "log.format=json",
        "--set",
        "ops.listen=",
        "--set",
        "resp.listen=",
    ]);
    command.args(["--set", "shutdown.drain_ms=0", "--set", "wal.segment_bytes=1MiB"]);
    // Each new shard would listen for seconds. An earlier release does not know the setting.
    if command.get_program() == PROGRAM {
        command.args(["--set", "cluster.force_new=true"]);
    }
    command.arg("--data-dir").arg(directory);
    for (key, value) in settings {
        command.args(["--set", &format!("{key}={value}")]);
    }
    command.stdin(Stdio::null()).stdout(Stdio::null());
    command
}

fn spawn(command: Command, what: &str, directory: &Path, settings: &[(&str, &str)]) -> (Child, Log) {
    // The connections of parallel tests exceed the usual soft limit of 1,024.
    kvorum::server::config::raise_open_files();
    let mut command = prepared(command, what, directory, settings);
    command.stderr(Stdio::piped());
    let mut child = command.spawn().expect("the program runs");
    let stderr = BufReader::new(child.stderr.take().expect("a pipe"));
    let (sender, lines) = mpsc::channel();
    std::thread::spawn(move || {
        for line in stderr.lines().map_while(Result::ok) {
            if sender.send(line).is_err() {
                break;
            }
        }
    });
    (child, Log { lines, said: String::new() })
}

/// Waits for a process to end; panics if it does not.
pub fn wait(child: &mut Child) -> ExitStatus {
    let deadline = Instant::now() + PATIENCE;
    let (sender, ticks) = mpsc::channel::<()>();
    loop {
        if let Some(status) = child.try_wait().expect("a child can be waited for") {
            drop(sender);
            return status;
        }
        assert!(Instant::now() < deadline, "the process did not end");
        // The system has no wait with a deadline: look every few milliseconds.
        let _ = ticks.recv_timeout(Duration::from_millis(5));
    }
}

/// Waits until `condition` returns a value. Panics with `what` if it does not.
pub fn eventually<T>(what: &str, mut condition: impl FnMut() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        if let Some(value) = condition() {
            return value;
        }
        assert!(started.elapsed() < PATIENCE, "not in time: {what}");
        back_off(started);
    }
}

/// Pauses between two polls. Most are requests, so a long wait would otherwise take the CPU from other tests.
fn back_off(started: Instant) {
    let delay = (started.elapsed() / 10).clamp(Duration::from_millis(5), Duration::from_millis(50));
    std::thread::park_timeout(delay);
}

/// Waits until `read` returns `expected`. A gauge may change shortly after the response that the test has seen.
#[track_caller]
pub fn wait_for_value<T: PartialEq + Debug>(what: &str, expected: T, mut read: impl FnMut() -> T) {
    let started = Instant::now();
    let mut value = read();
    while value != expected && started.elapsed() < PATIENCE {
        back_off(started);
        value = read();
    }
    assert_eq!(value, expected, "not in time: {what}");
}

struct Log {
    lines: Receiver<String>,
    said: String,
}

impl Log {
    /// The next line with this message; `None` if the process ends first.
    fn wait_for(&mut self, message: &str) -> Option<serde_json::Value> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.lines.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(line) => {
                    self.said += &format!("{line}\n");
                    let line: serde_json::Value = serde_json::from_str(&line).unwrap_or_default();
                    if line["message"] == message {
                        return Some(line);
                    }
                }
                Err(RecvTimeoutError::Disconnected) => return None,
                Err(RecvTimeoutError::Timeout) => panic!("{message:?} was not said in time:\n{}", self.said),
            }
        }
    }
}
