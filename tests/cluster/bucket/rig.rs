//! A bucket of SeaweedFS on loopback, behind a relay that can fail.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::SeqCst};
use std::sync::{Arc, Weak};
use std::time::{SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::cluster::{Cluster, await_ready};
use crate::harness::http::Connection;
use crate::harness::ports::free_port;
use crate::harness::require::{skip, tool_directories};
use crate::harness::{Ended, Node, eventually, program};

pub(super) const KEY: &str = "id-of-the-key";
pub(super) const SECRET: &str = "secret-of-the-key";
pub(super) const LAST_SUCCESS: &str = "kvorum_backup_last_success_timestamp_seconds";
pub(super) const REJECTED: &str = "kvorum_backup_rejected";
pub(super) const FAILING: &str = "scheduled backups fail; retrying";

struct Seaweed {
    child: Child,
    s3: SocketAddr,
    filer: SocketAddr,
    _directory: TempDir,
}

impl Seaweed {
    /// Tests that run at the same time share one server.
    fn shared() -> Option<Arc<Seaweed>> {
        static RUNNING: Mutex<Weak<Seaweed>> = Mutex::new(Weak::new());
        let mut running = RUNNING.lock();
        let server = running.upgrade().or_else(|| Seaweed::start().map(Arc::new))?;
        *running = Arc::downgrade(&server);
        Some(server)
    }

    fn start() -> Option<Seaweed> {
        let Some(weed) =
            tool_directories().into_iter().map(|path| path.join("weed")).find(|path| path.exists())
        else {
            skip("SeaweedFS is not installed");
            return None;
        };
        let directory = tempfile::tempdir().unwrap();
        let user = |key, actions| json!({ "name": key, "credentials": [{ "accessKey": key, "secretKey": SECRET }], "actions": actions });
        let users = [user(KEY, vec!["Read", "Write", "List"]), user("reader", vec!["Read", "List"])];
        std::fs::write(directory.path().join("s3.json"), json!({ "identities": users }).to_string()).unwrap();
        let mut command = Command::new(weed);
        command.args([
            "server",
            "-dir=.",
            "-ip=127.0.0.1",
            "-master.telemetry=false",
            "-master.peers=none",
            "-volume.max=100",
        ]);
        command.args([
            "-s3",
            "-s3.config=s3.json",
            "-s3.port.iceberg=0",
            "-s3.localSocket=s3.sock",
            "-filer.localSocket=filer.sock",
        ]);
        let [_, _, filer, s3] = ["master", "volume", "filer", "s3"].map(|part| {
            let address = free_port();
            command.args([
                format!("-{part}.port={}", address.port()),
                format!("-{part}.port.grpc={}", free_port().port()),
            ]);
            address
        });
        let child = command
            .env_clear()
            .current_dir(&directory)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let server = Seaweed { child, s3, filer, _directory: directory };
        eventually("SeaweedFS stores files", || {
            Connection::try_open(s3)?;
            Connection::try_open(filer)?
                .try_send("PUT", "/buckets/backups/first", &[], b"x")
                .filter(|put| put.status < 300)
        });
        Some(server)
    }
}

impl Drop for Seaweed {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

pub(super) struct Faults {
    /// A connection hangs once the requests have used up these bytes.
    pub(super) budget: AtomicI64,
    /// Flips a bit in long responses.
    pub(super) corrupts: AtomicBool,
}

/// Access to a prefix without S3. It does not keep the server running.
#[derive(Clone)]
pub(super) struct Files {
    filer: SocketAddr,
    prefix: String,
}

impl Files {
    pub(super) fn send(&self, method: &str, name: &str, body: &[u8]) -> Vec<u8> {
        let path = format!("/buckets/{}/{name}", self.prefix);
        let response =
            Connection::open(self.filer).send(method, &path, &[("Accept", "application/json")], body);
        assert!(response.status < 300, "{response:?}");
        response.body
    }
}

/// One prefix.
#[derive(Clone)]
pub(super) struct Bucket {
    _server: Arc<Seaweed>,
    pub(super) files: Files,
    pub(super) url: String,
    pub(super) faults: Arc<Faults>,
    /// A later entry overrides an earlier one.
    pub(super) variables: Vec<(&'static str, String)>,
}

impl Bucket {
    pub(super) fn new() -> Option<Bucket> {
        let server = Seaweed::shared()?;
        let relay = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = relay.local_addr().unwrap();
        let faults = Arc::new(Faults { budget: i64::MAX.into(), corrupts: false.into() });
        let (shared, s3) = (Arc::clone(&faults), server.s3);
        std::thread::spawn(move || {
            for client in relay.incoming().flatten() {
                let Ok(upstream) = TcpStream::connect(s3) else { return };
                pass(&client, &upstream, &shared, |faults, bytes| {
                    faults.budget.fetch_sub(bytes.len() as i64, SeqCst) > 0
                });
                pass(&upstream, &client, &shared, |faults, bytes| {
                    if let Some(byte) = bytes.get_mut(30_000) {
                        *byte ^= u8::from(faults.corrupts.load(SeqCst));
                    }
                    true
                });
            }
        });
        let prefix = format!("backups/shop/{}", address.port());
        let variables = vec![
            ("AWS_ENDPOINT_URL", format!("http://{address}")),
            ("AWS_ACCESS_KEY_ID", KEY.to_owned()),
            // As a Secret from a file has it, and as Compose passes a variable that is not set.
            ("AWS_SECRET_ACCESS_KEY", format!("{SECRET}\n")),
            ("AWS_REGION", String::new()),
        ];
        let url = format!("s3://{prefix}");
        Some(Bucket { files: Files { filer: server.filer, prefix }, _server: server, url, faults, variables })
    }

    pub(super) fn start(&self, places: &Cluster) -> Vec<Node> {
        let starting: Vec<_> =
            (0..places.peers.len()).map(|n| places.try_begin_with(n, &self.variables)).collect();
        starting.into_iter().map(|node| node.join().unwrap().unwrap()).inspect(await_ready).collect()
    }

    pub(super) fn failed_restore(&self, url: &str) -> Ended {
        let places = Cluster::of(1, 1).with("cluster.restore_from", url);
        let ended =
            places.try_begin_with(0, &self.variables).join().unwrap().map(drop).expect_err("it starts empty");
        assert!(!places.path(0).join("node.json").exists());
        ended
    }

    pub(super) fn run(&self, arguments: &[&str]) -> Output {
        program(arguments).envs(self.variables.clone()).output().unwrap()
    }

    /// Runs `config check` with the URL as the setting `key`.
    pub(super) fn check(&self, key: &str, data_dir: &Path) -> Output {
        let setting = format!("{key}={}", self.url);
        self.run(&["config", "check", "--set", &setting, "--data-dir", data_dir.to_str().unwrap()])
    }

    /// Changes a file without S3.
    pub(super) fn send(&self, method: &str, name: &str, body: &[u8]) -> Vec<u8> {
        self.files.send(method, name, body)
    }

    /// The files but `owner.json`, by name.
    pub(super) fn names(&self) -> Vec<String> {
        let listing: Value = serde_json::from_slice(&self.send("GET", "?limit=10000", b"")).unwrap();
        let paths =
            listing["Entries"].as_array().unwrap().iter().map(|entry| entry["FullPath"].as_str().unwrap());
        paths
            .map(|path| path.rsplit('/').next().unwrap().to_owned())
            .filter(|name| name != "owner.json")
            .collect()
    }
}

/// Copies bytes until `filter` returns false, and discards the rest.
fn pass(from: &TcpStream, to: &TcpStream, faults: &Arc<Faults>, filter: fn(&Faults, &mut [u8]) -> bool) {
    let (mut from, mut to, faults) = (from.try_clone().unwrap(), to.try_clone().unwrap(), Arc::clone(faults));
    std::thread::spawn(move || {
        let mut buffer = vec![0; 1 << 16];
        let mut is_open = true;
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            is_open = is_open && filter(&faults, &mut buffer[..length]);
            if is_open && to.write_all(&buffer[..length]).is_err() {
                break;
            }
        }
        _ = to.shutdown(Shutdown::Both);
    });
}

/// Nodes that back up every second.
pub(super) fn scheduled(nodes: usize, url: &str) -> Cluster {
    crate::harness::shards::places(nodes).with("backup.url", url).with("backup.interval_s", "1")
}

pub(super) fn gauge(node: &Node, name: &str) -> Option<f64> {
    let page = String::from_utf8(node.get("/metrics").body).unwrap();
    page.lines().find(|line| line.starts_with(name))?.rsplit(' ').next()?.parse().ok()
}

/// Waits until the node reports a backup with all writes so far.
pub(super) fn await_backup(node: &Node) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs_f64();
    eventually("a backup", || gauge(node, LAST_SUCCESS).filter(|at| *at > now));
}

pub(super) fn write(node: &Node, key: &str, value: &[u8]) {
    let response = node.put(&format!("/v1/kv/{key}"), value);
    assert!(response.status < 300, "{response:?}");
}

/// Writes so many MiB that do not compress.
pub(super) fn fill(node: &Node, mebibytes: usize) {
    let mut value = vec![0; 512 << 10];
    for n in 0..2 * mebibytes {
        getrandom::fill(&mut value).unwrap();
        write(node, &format!("random{n}"), &value);
    }
}

pub(super) fn cluster_page(node: &Node) -> String {
    String::from_utf8(node.get("/cluster").body).unwrap()
}

#[track_caller]
pub(super) fn printed(output: &Output) -> Value {
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[track_caller]
pub(super) fn fails(output: &Output, status: i32, reason: &str) {
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(status) && said.contains(reason), "{output:?}");
    assert!(!said.contains(SECRET) && !said.contains(KEY), "{said}");
}
