//! A source and a target, and a proxy that acts at a chosen command.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Mutex;

use serde_json::Value;

use crate::cli::workspace::Workspace;
use crate::harness::Node;
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::redis::Redis;
use crate::harness::require::skip;

pub(super) struct Servers {
    pub(super) source: Link,
    pub(super) target: Link,
    pub(super) source_address: SocketAddr,
    pub(super) target_address: SocketAddr,
    pub(super) node: Node,
    _redis: Redis,
    pub(super) workspace: Workspace,
}

impl Servers {
    /// Starts Redis with `options` and a node with `settings`. `None` if Redis is not installed.
    pub(super) fn start(options: &[&str], settings: &[(&str, &str)]) -> Option<Servers> {
        let Some(program) = Redis::find("7.2") else {
            skip("redis-server 7.2 is not installed");
            return None;
        };
        let workspace = Workspace::new();
        let source_address = free_port();
        let port = source_address.port().to_string();
        let options = [&["--bind", "127.0.0.1", "--port", &port], options].concat();
        let redis = Redis::start_with(&program, &workspace.path(""), &options);
        let settings = [&[("resp.listen", "127.0.0.1:0")], settings].concat();
        let mut node = Node::start_with(&workspace.path("data"), &settings);
        let (source, target, target_address) =
            (redis.connect(), Link::to_node(&mut node), node.redis_address());
        Some(Servers { source, target, source_address, target_address, node, _redis: redis, workspace })
    }

    /// Runs an import with `arguments`, checks its exit status, and returns its output.
    pub(super) fn run(&self, arguments: &str, status: i32) -> String {
        self.workspace.run(&format!("import {arguments} --url redis://{}", self.target_address), status)
    }

    /// Imports from the source with further `options`.
    pub(super) fn import(&self, options: &str, status: i32) -> String {
        self.run(format!("redis://{} {options}", self.source_address).trim_end(), status)
    }

    /// Runs a command on both servers, and returns the reply, which must be the same.
    #[track_caller]
    pub(super) fn same(&mut self, line: &str) -> String {
        let (theirs, ours) = (self.source.call(line), self.target.call(line));
        assert!(theirs == ours, "{line}: {ours:.600}, not {theirs:.600}");
        ours
    }

    /// The address of a proxy to the source. Before it first passes on the word `trigger`, it calls `act` with a link to
    /// the source. If that returns false, it closes the connection instead.
    pub(super) fn proxy(&self, trigger: &str, act: impl FnOnce(Link) -> bool + Send + 'static) -> SocketAddr {
        Servers::proxy_to(self.source_address, trigger, act)
    }

    /// As [`Servers::proxy`], for any source.
    pub(super) fn proxy_to(
        source: SocketAddr,
        trigger: &str,
        act: impl FnOnce(Link) -> bool + Send + 'static,
    ) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let trigger = format!("\r\n{trigger}\r\n");
        let act = Mutex::new(Some(act));
        let relay = move |mut near: TcpStream| {
            let mut far = TcpStream::connect(source).unwrap();
            let (mut from, mut to) = (far.try_clone().unwrap(), near.try_clone().unwrap());
            std::thread::spawn(move || std::io::copy(&mut from, &mut to));
            let mut piece = vec![0; 1 << 16];
            while let Ok(length @ 1..) = near.read(&mut piece) {
                let due = act
                    .lock()
                    .unwrap()
                    .take_if(|_| String::from_utf8_lossy(&piece[..length]).contains(&trigger));
                if due.is_some_and(|act| !act(Link::to_address(source))) {
                    break;
                }
                far.write_all(&piece[..length]).unwrap();
            }
            let _ = (near.shutdown(Shutdown::Both), far.shutdown(Shutdown::Both));
        };
        std::thread::spawn(move || {
            std::thread::scope(|scope| {
                for near in listener.incoming().map_while(Result::ok) {
                    scope.spawn(|| relay(near));
                }
            });
        });
        address
    }
}

/// The counts of copied, already equal and verified keys in a JSON report.
pub(super) fn counts(report: &str) -> [u64; 3] {
    let report: Value = serde_json::from_str(report.lines().next().unwrap()).unwrap();
    ["copied", "already_equal", "verified"].map(|name| report[name].as_u64().unwrap())
}

/// The reason for which a JSON report lists a key.
#[track_caller]
pub(super) fn reason(report: &str, key: &str) -> String {
    let document: Value = serde_json::from_str(report.lines().next().unwrap()).unwrap();
    let listed = document["not_copied"].as_array().unwrap().iter().find(|one| one["key"] == key);
    listed.unwrap_or_else(|| panic!("{key:.20} is not listed: {report:.2000}"))["reason"].to_string()
}
