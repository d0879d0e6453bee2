//! Data commands, which a node in this process runs. Each line is a command, and spaces separate its words.
//!
//! Every command gets exactly one well-formed reply, none is an internal error, and the node goes on serving.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use kvorum::api::resp;
use kvorum::model::Settings;
use kvorum::platform::clock::SystemClock;
use kvorum::platform::disk::Faulty;
use kvorum::raft::{Node, Options};
use kvorum::service;
use kvorum::service::{Gate, Kv};
use kvorum::storage::wal;
use tokio::runtime::Runtime;

/// The maximum wait for a reply.
const PATIENCE: Duration = Duration::from_secs(60);

/// Commands that change how later commands run. The other connection commands can close or mute a connection.
const SESSION: [&str; 7] = ["discard", "exec", "hello", "multi", "select", "unwatch", "watch"];

/// Errors that mean a fault of the node, whatever the command was.
pub(crate) const FAULTS: [&str; 7] =
    ["ERR internal error", "CLUSTERDOWN", "LOADING", "MISCONF", "SKIPPED", "TRYAGAIN", "UNKNOWN"];

static SERVER: LazyLock<Server> = LazyLock::new(Server::start);

/// A node on a disk in memory, and the names of its commands.
struct Server {
    address: SocketAddr,
    allowed: BTreeSet<Vec<u8>>,
    blocking: BTreeSet<Vec<u8>>,
    _runtime: Runtime,
}

impl Server {
    fn start() -> Server {
        let runtime = Runtime::new().expect("a runtime");
        let address = runtime.block_on(listen());
        let mut client = Client::connect(address);
        let [read, write, blocking] = ["read", "write", "blocking"].map(|name| client.category(name));
        let session = SESSION.map(|name| name.as_bytes().to_vec());
        let allowed = read.into_iter().chain(write).chain(session).chain([b"eval".to_vec()]).collect();
        Server { address, allowed, blocking, _runtime: runtime }
    }
}

async fn listen() -> SocketAddr {
    let options = Options {
        wal: wal::Config { segment_bytes: 1 << 20, ..wal::Config::default() },
        wal_keep_bytes: 1 << 20,
        // Short values keep the commands fast that pad a string up to an offset.
        seed: Settings { max_value_bytes: 64 << 10, ..Settings::default() },
        ..Options::new("/data", Arc::new(Faulty::new()), Arc::new(SystemClock))
    };
    let gate = Arc::new(Gate::new());
    gate.open(Kv::new(Node::open(options).await.expect("the node opens"), service::Config::default(), None));
    let anywhere = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let server = resp::Server::bind(anywhere, resp::Config::default(), None, Box::new(resp::Usage::default));
    let server = server.await.expect("a free port");
    let address = server.address();
    tokio::spawn(server.serve(gate, std::future::pending(), PATIENCE));
    address
}

pub(crate) struct Client(BufReader<TcpStream>);

impl Client {
    /// Starts a node for one target, and returns a connection to it with the node's runtime.
    pub(crate) fn with_own_node() -> (Client, Runtime) {
        let runtime = Runtime::new().expect("a runtime");
        (Client::connect(runtime.block_on(listen())), runtime)
    }

    fn connect(address: SocketAddr) -> Client {
        let stream = TcpStream::connect(address).expect("the node listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
        Client(BufReader::new(stream))
    }

    fn send(&mut self, lines: &[&[u8]]) {
        self.send_words(lines.iter().map(|line| line.split(|byte| *byte == b' ').collect()));
    }

    pub(crate) fn send_words<'a>(&mut self, commands: impl IntoIterator<Item = Vec<&'a [u8]>>) {
        let mut bytes = Vec::new();
        for words in commands {
            bytes.extend(format!("*{}\r\n", words.len()).bytes());
            for word in words {
                bytes.extend(format!("${}\r\n", word.len()).bytes());
                bytes.extend(word);
                bytes.extend(b"\r\n");
            }
        }
        self.0.get_mut().write_all(&bytes).expect("the node reads");
    }

    /// Reads one RESP value, and passes the type and the text of each scalar to `visit`.
    pub(crate) fn read(&mut self, visit: &mut impl FnMut(u8, &[u8])) {
        let mut line = Vec::new();
        self.0.read_until(b'\n', &mut line).expect("the node replies");
        let [kind, text @ .., b'\r', b'\n'] = line.as_slice() else {
            panic!("no reply: {}", line.escape_ascii())
        };
        let number = || String::from_utf8_lossy(text);
        let length = || number().parse::<usize>().expect("a length");
        match kind {
            b'$' | b'*' if text == b"-1" => {}
            b'_' if text.is_empty() => {}
            b'+' | b'-' if !text.contains(&b'\r') => visit(*kind, text),
            b':' if number().parse::<i64>().is_ok() => visit(*kind, text),
            b',' if number().parse::<f64>().is_ok_and(|number| !number.is_nan()) => visit(*kind, text),
            b'$' | b'=' => {
                let mut string = vec![0; length() + 2];
                self.0.read_exact(&mut string).expect("the node replies");
                visit(*kind, string.strip_suffix(b"\r\n").expect("a string has its announced length"));
            }
            b'*' | b'~' => (0..length()).for_each(|_| self.read(visit)),
            b'%' => (0..2 * length()).for_each(|_| self.read(visit)),
            _ => panic!("no RESP value: {}", line.escape_ascii()),
        }
    }

    /// The commands of an ACL category. A subcommand counts as its container.
    fn category(&mut self, name: &str) -> BTreeSet<Vec<u8>> {
        let mut names = BTreeSet::new();
        self.send(&[format!("COMMAND LIST FILTERBY ACLCAT {name}").as_bytes()]);
        self.read(&mut |kind, name| {
            assert_eq!(kind, b'$', "the node lists its commands: {}", name.escape_ascii());
            names.extend(name.split(|byte| *byte == b'|').next().map(<[u8]>::to_vec));
        });
        names
    }
}

/// Runs the commands on an empty store. Accepts them if all are data commands and none fails.
pub fn check(bytes: &[u8]) -> bool {
    let (mut lines, mut is_accepted) = (vec![&b"FLUSHALL"[..]], true);
    for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        let name = line.split(|byte| *byte == b' ').next().unwrap_or_default().to_ascii_lowercase();
        if SERVER.blocking.contains(&name) {
            // In a transaction it does not wait.
            lines.extend([b"MULTI", line, b"EXEC"]);
        } else if SERVER.allowed.contains(&name) {
            lines.push(line);
        } else {
            is_accepted = false;
        }
    }
    let mut client = Client::connect(SERVER.address);
    client.send(&[&lines[..], &[b"RESET", b"FLUSHALL", b"ECHO end"]].concat());
    for line in lines {
        client.read(&mut |kind, text| {
            let is_fault = kind == b'-' && FAULTS.iter().any(|fault| text.starts_with(fault.as_bytes()));
            assert!(!is_fault, "{}: {}", line.escape_ascii(), text.escape_ascii());
            is_accepted &= kind != b'-';
        });
    }
    // A missing or surplus reply shifts these.
    let mut last = Vec::new();
    (0..3).for_each(|_| client.read(&mut |_, text| last.push(text.escape_ascii().to_string())));
    assert_eq!(last, ["RESET", "OK", "end"], "each command has one reply, and the node still writes");
    is_accepted
}
