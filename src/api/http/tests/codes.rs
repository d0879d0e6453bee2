//! Goal: every code that the document promises for an operation can be caused, and comes as promised.
//!
//! Each pair of an operation and a code is caused here through the whole router. The exceptions are in [`ELSEWHERE`]:
//! they need a broken part, a second node or a race, and have their tests elsewhere.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream;
use poem::Body;
use poem::http::{Method, StatusCode};
use poem::test::TestClient;

use super::stage::{assert_problem, options};
use crate::api::http::Hosts;
use crate::api::http::api::operations;
use crate::api::http::codec::status;
use crate::api::http::server::Router;
use crate::model::{Eviction, Permissions, Principal, Settings};
use crate::platform::disk::{Disk, Faulty};
use crate::raft::Node;
use crate::service::{self, AccountsConfig, Code, Consistency, Gate, Kv, NewToken, NewUser};

/// Codes that are not caused here, and why.
const ELSEWHERE: &[(Code, &str)] = &[
    (Code::Internal, "it stands for a defect"),
    (Code::NoLeader, "a single voter leads or does not answer at all"),
    (Code::Overloaded, "a race: tests/storage/raft/write_outcomes.rs has it on a disk that does not answer"),
    (Code::UnknownOutcome, "the same"),
    (Code::RateLimited, "it takes many wrong passwords: tests/node/accounts has it"),
    (Code::CrossSlot, "it takes a second shard: tests/cluster/shard_commands.rs"),
];

/// The same for single operations.
const ELSEWHERE_OF: &[(&str, Code, &str)] = &[
    (
        "compact",
        Code::Conflict,
        "it takes a snapshot that is under way; the error is the one that a third backup gets",
    ),
    ("snapshot", Code::Conflict, "as compact"),
    (
        "putLogLevel",
        Code::Unavailable,
        "the process has no filter to change: tests/node/cli/commands.rs changes one",
    ),
    ("putLogLevel", Code::Overloaded, "as all bodies"),
    ("stop", Code::Conflict, "it takes several members: tests/cluster/membership.rs"),
    ("createToken", Code::Conflict, "it takes as many tokens as there can be"),
    ("login", Code::Conflict, "it takes a change of the account during the request"),
    ("changePassword", Code::Conflict, "likewise"),
    ("deleteSession", Code::Conflict, "likewise"),
    ("deleteToken", Code::Conflict, "likewise"),
    ("batch", Code::Conflict, "it takes a shard below the floor: tests/cluster/upgrade_floor.rs"),
    ("scanKeys", Code::Conflict, "it takes hash slots that move between two pages"),
    ("getAnalysis", Code::Conflict, "likewise"),
    ("prefixDelete", Code::Conflict, "likewise"),
    ("runCommand", Code::Conflict, "it takes SWAPDB with a second shard"),
    ("rebalance", Code::Conflict, "it takes a running move: tests/cluster/shard_commands.rs"),
    ("addShard", Code::OutOfDisk, "it takes a second shard; the catalog is written as putSettings writes"),
    ("placeKeys", Code::Conflict, "it takes a second shard: tests/cluster/shards/placement.rs"),
    ("getBackup", Code::OutOfDisk, "it takes a second shard whose version streams no backup from memory"),
    ("clearKeys", Code::OutOfDisk, "it takes the whole share of flushes: tests/storage/raft/trouble.rs"),
    ("placeKeys", Code::OutOfDisk, "as addShard"),
    ("rebalance", Code::OutOfDisk, "as addShard"),
    ("removeShard", Code::OutOfDisk, "as addShard"),
    ("cancelMoves", Code::OutOfDisk, "as addShard"),
];

/// The user of these tests, an admin.
const NAME: &str = "ada";
const PASSWORD: &str = "correct horse";

/// Longest value where these tests run.
const MAX_VALUE_BYTES: u64 = 1_000;

/// A valid request.
#[derive(Clone)]
struct Asked {
    method: Method,
    path: String,
    headers: Vec<(&'static str, String)>,
    body: Option<String>,
}

impl Asked {
    fn of(id: &str) -> Asked {
        let (method, path, body) = match id {
            "getKey" => (Method::GET, "/v1/kv/k", None),
            "headKey" => (Method::HEAD, "/v1/kv/k", None),
            "putKey" => (Method::PUT, "/v1/kv/new", Some("v")),
            "deleteKey" => (Method::DELETE, "/v1/kv/k", None),
            "getKeyTtl" => (Method::GET, "/v1/kv/k/ttl", None),
            "putKeyTtl" => (Method::PUT, "/v1/kv/k/ttl", Some("{\"ttl_ms\":60000}")),
            "deleteKeyTtl" => (Method::DELETE, "/v1/kv/k/ttl", None),
            "incrKey" => (Method::POST, "/v1/kv/new/incr", Some("{}")),
            "scanKeys" => (Method::GET, "/v1/kv", None),
            "getAnalysis" => (Method::GET, "/v1/analysis", None),
            "watch" => (Method::GET, "/v1/watch", None),
            "getChanges" => (Method::GET, "/v1/changes", None),
            "prefixDelete" => (Method::POST, "/v1/prefix/delete", Some(r#"{"prefix":"k"}"#)),
            "clearKeys" => (Method::DELETE, "/v1/kv?confirm=all", None),
            "batch" => {
                (Method::POST, "/v1/batch", Some(r#"{"steps":[{"op":"set","key":"new","value":"v"}]}"#))
            }
            "runCommand" => (Method::POST, "/v1/command", Some(r#"{"command":["APPEND","new","v"]}"#)),
            "upstashCommand" => (Method::POST, "/", Some(r#"["PING"]"#)),
            "upstashPipeline" => (Method::POST, "/pipeline", Some(r#"[["PING"]]"#)),
            "upstashTransaction" => (Method::POST, "/multi-exec", Some(r#"[["PING"]]"#)),
            "upstashSubscribe" => (Method::POST, "/subscribe/news", None),
            "upstashPsubscribe" => (Method::POST, "/psubscribe/news", None),
            "getStats" => (Method::GET, "/v1/stats", None),
            "getHistory" => (Method::GET, "/v1/stats/history", None),
            "getTotals" => (Method::GET, "/v1/stats/totals", None),
            "getSlow" => (Method::GET, "/v1/stats/slow", None),
            "compact" => (Method::POST, "/v1/admin/compact", None),
            "snapshot" => (Method::POST, "/v1/admin/snapshot", None),
            "getBackup" => (Method::GET, "/v1/admin/backup", None),
            "putLogLevel" => (Method::PUT, "/v1/admin/log-level", Some("{\"level\":\"info\"}")),
            "getCluster" => (Method::GET, "/v1/cluster", None),
            "addMember" => (Method::POST, "/v1/cluster/members", Some(r#"{"address":"127.0.0.1:1"}"#)),
            "removeMember" => (Method::DELETE, "/v1/cluster/members/1", None),
            "promoteMember" => (Method::POST, "/v1/cluster/members/1/promote", None),
            "transfer" => (Method::POST, "/v1/cluster/transfer", Some("{}")),
            "leave" => (Method::POST, "/v1/cluster/leave", None),
            "stop" => (Method::POST, "/v1/cluster/stop", None),
            "getSettings" => (Method::GET, "/v1/cluster/settings", None),
            "putSettings" => (Method::PUT, "/v1/cluster/settings", Some(r#"{"max_keys":0}"#)),
            "getLevel" => (Method::GET, "/v1/cluster/level", None),
            "raiseLevel" => (Method::POST, "/v1/cluster/level", Some(r#"{"level":1}"#)),
            "getShards" => (Method::GET, "/v1/shards", None),
            "addShard" => (Method::POST, "/v1/shards", Some(r#"{"address":"127.0.0.1:1"}"#)),
            "placeKeys" => (Method::POST, "/v1/shards/place", Some(r#"{"mode":"together"}"#)),
            "getEviction" => (Method::GET, "/v1/eviction", None),
            "putEvictionRule" => (Method::PUT, "/v1/eviction/rules", Some(r#"{"class":"last"}"#)),
            "rebalance" => (Method::POST, "/v1/shards/rebalance", Some("{}")),
            "removeShard" => (Method::POST, "/v1/shards/remove", Some(r#"{"shard":1}"#)),
            "cancelMoves" => (Method::DELETE, "/v1/shards/moves", None),
            "login" => (Method::POST, "/v1/auth/login", Some(r#"{"name":"ada","password":"correct horse"}"#)),
            "register" => {
                (Method::POST, "/v1/auth/register", Some(r#"{"name":"new","password":"correct horse"}"#))
            }
            "logout" => (Method::POST, "/v1/auth/logout", None),
            "getMe" => (Method::GET, "/v1/auth/me", None),
            "changePassword" => {
                let change = r#"{"old":"correct horse","new":"battery staple"}"#;
                (Method::PUT, "/v1/auth/password", Some(change))
            }
            "getSessions" => (Method::GET, "/v1/auth/sessions", None),
            "deleteSessions" => (Method::DELETE, "/v1/auth/sessions", None),
            "deleteSession" => (Method::DELETE, "/v1/auth/sessions/2", None),
            "getTokens" => (Method::GET, "/v1/auth/tokens", None),
            "createToken" => (Method::POST, "/v1/auth/tokens", Some(r#"{"label":"it"}"#)),
            "deleteToken" => (Method::DELETE, "/v1/auth/tokens/2", None),
            "getUsers" => (Method::GET, "/v1/users", None),
            "addUser" => (Method::POST, "/v1/users", Some(r#"{"name":"new"}"#)),
            "getUser" => (Method::GET, "/v1/users/ada", None),
            "changeUser" => (Method::PUT, "/v1/users/ada", Some(r#"{"role":"admin"}"#)),
            "deleteUser" => (Method::DELETE, "/v1/users/ada", None),
            "getAudit" => (Method::GET, "/v1/audit", None),
            "getHealth" => (Method::GET, "/healthz", None),
            "getReadiness" => (Method::GET, "/readyz", None),
            other => panic!("{other} is a new operation: say here how it is asked"),
        };
        let mut headers = vec![("host", "localhost".to_owned())];
        if body.is_some_and(|body| body.starts_with('{')) {
            headers.push(("content-type", "application/json".to_owned()));
        }
        Asked { method, path: path.to_owned(), headers, body: body.map(str::to_owned) }
    }

    fn path(self, path: impl Into<String>) -> Asked {
        Asked { path: path.into(), ..self }
    }

    fn body(self, body: impl Into<String>) -> Asked {
        Asked { body: Some(body.into()), ..self }
    }

    fn header(mut self, name: &'static str, value: &str) -> Asked {
        self.headers.retain(|(known, _)| *known != name);
        self.headers.push((name, value.to_owned()));
        self
    }

    /// On another key.
    fn key(self, key: &str) -> Asked {
        let path =
            self.path.replace("/kv/k", &format!("/kv/{key}")).replace("/kv/new", &format!("/kv/{key}"));
        self.path(path)
    }
}

/// The servers that the causes need.
struct Stage {
    serving: TestClient<Router>,
    /// There is a user, an admin, who sends the requests.
    guarded: TestClient<Router>,
    /// The same server, with requests that show no credentials.
    unknown: TestClient<Router>,
    starting: TestClient<Router>,
    /// No room in the store.
    full: TestClient<Router>,
    /// No room on the disk.
    no_disk: TestClient<Router>,
    node: Arc<Node>,
}

/// A server with a user. The second result is a token of theirs.
async fn with_user(disk: Faulty) -> (Arc<Gate>, String, Arc<Node>) {
    let seed = Settings { max_value_bytes: MAX_VALUE_BYTES, ..Settings::default() };
    let node = Node::open(options(seed, Arc::new(disk))).await.expect("a node on a disk in memory opens");
    let accounts = AccountsConfig { open_registration: true, ..AccountsConfig::default() };
    let config = service::Config { accounts, ..service::Config::default() };
    let kv = Kv::new(node.clone(), config, None);
    let (name, password, permissions) = (NAME.to_owned(), Some(PASSWORD.into()), Permissions::ALL);
    let new = NewUser { name, password, permissions };
    let user = kv.accounts.add_user(&(&Principal::Anonymous).into(), new).await.expect("the first user").name;
    let token = NewToken { label: "it".to_owned(), permissions: Permissions::ALL, lifetime: None };
    let (_, token) =
        kv.accounts.create_token(&(&Principal::Node).into(), Some(&user), token).await.expect("a token");
    let gate = Arc::new(Gate::new());
    gate.open(kv);
    (gate, format!("Bearer {}", token.0), node)
}

async fn router(seed: Settings, disk: Faulty) -> (TestClient<Router>, Arc<Node>) {
    let seed = Settings { max_value_bytes: MAX_VALUE_BYTES, ..seed };
    let disk: Arc<dyn Disk> = Arc::new(disk);
    let node = Node::open(options(seed, disk)).await.expect("a node on a disk in memory opens");
    let gate = Arc::new(Gate::new());
    gate.open(Kv::new(node.clone(), service::Config::default(), None));
    (client(gate), node)
}

fn client(gate: Arc<Gate>) -> TestClient<Router> {
    let (consistency, timeout) = (Consistency::Linearizable, Duration::from_millis(50));
    TestClient::new(Router::new(gate, Hosts::default(), consistency, timeout))
}

impl Stage {
    async fn set() -> Stage {
        let (serving, node) = router(Settings::default(), Faulty::new()).await;
        put(&serving, "k", "text").await;
        let hash = Asked::of("runCommand").body(r#"{"command":["HSET","hash","f","v"]}"#);
        send(&serving, hash, false).await.assert_status_is_ok();
        let limited = Settings { max_bytes: 400, eviction: Eviction::NoEviction, ..Settings::default() };
        let (full, _) = router(limited, Faulty::new()).await;
        put(&full, "k", &"v".repeat(300)).await;
        let (gate, token, _) = with_user(Faulty::new()).await;
        let (guarded, unknown) =
            (client(Arc::clone(&gate)).default_header("authorization", token), client(gate));
        let disk = Faulty::new();
        let (gate, token, full_node) = with_user(disk.clone()).await;
        let no_disk = client(gate).default_header("authorization", token);
        put(&no_disk, "k", "1").await;
        disk.set_capacity(Some(0));
        fill(&no_disk, &full_node).await;
        Stage { serving, guarded, unknown, starting: client(Arc::new(Gate::new())), full, no_disk, node }
    }

    /// The server and the request that cause `code`.
    fn cause(&self, id: &str, code: Code) -> (&TestClient<Router>, Asked) {
        let asked = Asked::of(id);
        let joined = |asked: &Asked| if asked.path.contains('?') { '&' } else { '?' };
        match code {
            Code::InvalidArgument => {
                let path = format!("{}{}nonsense=1", asked.path, joined(&asked));
                (&self.serving, asked.path(path))
            }
            Code::KeyTooLarge => {
                let key = "k".repeat(70_000);
                (&self.serving, asked.body(format!(r#"{{"steps":[{{"op":"get","key":"{key}"}}]}}"#)))
            }
            Code::Compacted => {
                let path = format!("{}?after={:x}-1-0", asked.path, u128::MAX);
                (&self.serving, asked.path(path))
            }
            Code::Unauthenticated if id == "login" => {
                (&self.unknown, asked.body(r#"{"name":"ada","password":"wrong"}"#))
            }
            Code::Unauthenticated => (&self.unknown, asked),
            Code::NotFound if asked.path.starts_with("/v1/auth/") => {
                let is_one = asked.path.ends_with("/2");
                let path =
                    if is_one { asked.path.replace("/2", "/99") } else { format!("{}?user=eve", asked.path) };
                (&self.guarded, asked.path(path))
            }
            Code::NotFound if id.ends_with("User") => (&self.guarded, asked.path("/v1/users/eve")),
            Code::Conflict if id == "addUser" => (&self.guarded, asked.body(r#"{"name":"ada"}"#)),
            Code::Conflict if id == "register" => {
                (&self.guarded, asked.body(r#"{"name":"ada","password":"correct horse"}"#))
            }
            Code::Conflict if id == "changeUser" => (&self.guarded, asked.body(r#"{"role":"reader"}"#)),
            Code::Conflict if id == "deleteUser" => (&self.guarded, asked),
            Code::NotFound if id == "transfer" => (&self.serving, asked.body(r#"{"to":99}"#)),
            Code::NotFound if id.ends_with("Member") => {
                let path = asked.path.replace("/1", "/99");
                (&self.serving, asked.path(path))
            }
            Code::NotFound => (&self.serving, asked.key("absent")),
            Code::PreconditionFailed if id == "batch" => {
                (&self.serving, asked.body(r#"{"steps":[{"op":"check","key":"absent","present":true}]}"#))
            }
            Code::PreconditionFailed => (&self.serving, asked.key("k").header("if-match", "\"999\"")),
            Code::Forbidden => (&self.serving, asked.header("origin", "https://evil.example")),
            Code::Misdirected => (&self.serving, asked.header("host", "evil.example")),
            Code::NotImplemented => (&self.serving, asked.header("transfer-encoding", "gzip, chunked")),
            Code::NotAcceptable => (&self.serving, asked.header("accept", "image/png")),
            Code::ValueTooLarge if id == "batch" => {
                let value = "v".repeat(MAX_VALUE_BYTES as usize + 1);
                let body = format!(r#"{{"steps":[{{"op":"set","key":"k","value":"{value}"}}]}}"#);
                (&self.serving, asked.body(body))
            }
            Code::ValueTooLarge => (&self.serving, asked.body("v".repeat(MAX_VALUE_BYTES as usize + 1))),
            Code::BodyTooLarge => (&self.serving, asked.body(" ".repeat(70 << 20))),
            Code::UnsupportedMediaType if id == "putKey" => {
                (&self.serving, asked.header("content-encoding", "gzip"))
            }
            Code::UnsupportedMediaType => (&self.serving, asked.header("content-type", "text/html")),
            Code::NotAnInteger if id == "batch" => {
                (&self.serving, asked.body(r#"{"steps":[{"op":"incr","key":"k"}]}"#))
            }
            Code::NotAnInteger => (&self.serving, asked.key("k")),
            Code::WrongType if id == "batch" => {
                (&self.serving, asked.body(r#"{"steps":[{"op":"get","key":"hash"}]}"#))
            }
            Code::WrongType if id == "runCommand" => {
                (&self.serving, asked.body(r#"{"command":["GET","hash"]}"#))
            }
            Code::WrongType => (&self.serving, asked.key("hash")),
            Code::OutOfMemory => (&self.full, asked),
            Code::OutOfDisk => (&self.no_disk, asked),
            // No server here has Redis sessions, and a starting one would make the request wait.
            Code::Unavailable if operations::is_upstash(id) => (&self.serving, asked),
            Code::Unavailable => (&self.starting, asked),
            Code::Conflict if id == "raiseLevel" => (&self.serving, asked.body(r#"{"level":999}"#)),
            // The body never ends: see `send`.
            Code::RequestTimeout | Code::Conflict => (&self.serving, asked),
            other => panic!("nothing here causes {other:?} of {id}"),
        }
    }
}

/// Writes and then deletes until the log takes neither.
async fn fill(client: &TestClient<Router>, node: &Node) {
    let put = |n: u32| client.put(format!("/v1/kv/fill{n}")).body("v".repeat(900));
    let delete = |_| client.delete("/v1/kv/x");
    for request in [&put as &(dyn Fn(u32) -> _ + Sync), &delete] {
        let mut count = 0;
        while request(count).header("host", "localhost").send().await.0.status() != 507 {
            count += 1;
            assert!(count < 100_000, "the disk did not fill up: {:?}", node.status().wal);
        }
    }
}

async fn put(client: &TestClient<Router>, key: &str, value: &str) {
    let put = client.put(format!("/v1/kv/{key}")).header("host", "localhost");
    let response = put.body(value.to_owned()).send().await;
    response.assert_status(StatusCode::CREATED);
}

async fn send(client: &TestClient<Router>, asked: Asked, never_ends: bool) -> poem::test::TestResponse {
    let mut request = client.request(asked.method, asked.path);
    for (name, value) in asked.headers {
        request = request.header(name, value);
    }
    if never_ends {
        let pieces = stream::pending::<Result<Bytes, std::io::Error>>();
        return request.body(Body::from_bytes_stream(pieces)).send().await;
    }
    if let Some(body) = asked.body {
        request = request.body(body);
    }
    request.send().await
}

#[tokio::test(flavor = "multi_thread")]
async fn every_code_that_the_document_promises_can_be_caused() {
    let stage = Stage::set().await;
    // The node sends as many backups as it may.
    let _readers =
        [stage.node.backup().await.expect("a backup"), stage.node.backup().await.expect("another")];
    let mut elsewhere = BTreeSet::new();
    let mut caused = 0;
    for (id, _, codes) in operations::ALL {
        for code in *codes {
            let place = ELSEWHERE.iter().find(|(known, _)| known == code).map(|(_, place)| *place);
            let of = ELSEWHERE_OF.iter().find(|(of, known, _)| of == id && known == code);
            if let Some(place) = place.or(of.map(|(_, _, place)| *place)) {
                elsewhere.insert((of.map_or("", |(id, ..)| *id), place));
                continue;
            }
            let (client, asked) = stage.cause(id, *code);
            let response = send(client, asked, *code == Code::RequestTimeout).await;
            let status = status(*code);
            assert_eq!(response.0.status(), status, "{id} {code:?}");
            // The server cuts off the body of an answer to HEAD only after the router, which is tested here.
            if operations::is_upstash(id) {
                assert!(!response.json().await.value().object().get("error").string().is_empty());
            } else {
                assert_problem(response, *code).await;
            }
            caused += 1;
        }
    }
    assert!(caused > 80, "only {caused} pairs were caused");
    let places = ELSEWHERE.len() + ELSEWHERE_OF.len();
    assert!(elsewhere.len() >= places, "a place elsewhere is not needed any more: {elsewhere:?}");
}
