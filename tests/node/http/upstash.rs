//! Upstash's REST protocol. `tests/clients/upstash_sdk.py` runs its Python SDK, also through a failover.

use std::net::SocketAddr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::accounts::holder::first_admin;
use crate::harness::events::Events;
use crate::harness::http::{Connection, Response};
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::{Node, wait_for_value};
use crate::redis_server::server::Server;
use crate::watch::support::metric;

const BASE64: (&str, &str) = ("Upstash-Encoding", "base64");

fn post(address: SocketAddr, path: &str, headers: &[(&str, &str)], body: &Value) -> Response {
    Connection::open(address).send("POST", path, headers, body.to_string().as_bytes())
}

/// The document of a response with the status 200.
#[track_caller]
fn ok(node: &Node, path: &str, body: Value) -> Value {
    let response = post(node.address(), path, &[], &body);
    assert_eq!(response.status, 200, "{response:?}");
    response.json()
}

/// Checks the status, and that the document is only an error with this part.
#[track_caller]
fn assert_error(response: &Response, status: u16, part: &str) {
    let document = response.json();
    let error = document["error"].as_str().unwrap_or_default();
    assert!(response.status == status && error.contains(part), "{}: {document}", response.status);
    assert_eq!(document, json!({ "error": error }));
}

fn subscribe(node: &Node, path: &str) -> Events {
    Events::request(node.address(), "POST", path, &[]).expect("a response").expect("a stream")
}

fn next_data(events: &mut Events) -> String {
    events.next().expect("an event").data.as_str().expect("text").to_owned()
}

/// Goal: replies have the shapes of RESP2, commands of the node run too, and an error stops no other command.
#[test]
fn a_pipeline_has_a_reply_for_each_command() {
    for node in layouts(&[]) {
        let script =
            "#!lua flags=allow-key-locking\nreturn {redis.call('INCR', KEYS[1]), {redis.status_reply('OK')}}";
        let exchanges = [
            (json!(["set", "on", true]), json!({ "result": "OK" })),
            (json!(["incr", "on"]), json!({ "error": "ERR value is not an integer or out of range" })),
            (json!(["MGET", "on", "absent"]), json!({ "result": ["true", null] })),
            (json!(["ZADD", "z", 0.5, "a\"\n\u{0}é"]), json!({ "result": 1 })),
            (json!(["ZRANGE", "z", 0, -1, "WITHSCORES"]), json!({ "result": ["a\"\n\u{0}é", "0.5"] })),
            (json!(["HGETALL", "absent"]), json!({ "result": [] })),
            (json!(["EVAL", script, 1, "n"]), json!({ "result": [1, ["OK"]] })),
            (json!(["post"]), json!({ "error": "ERR unknown command 'post', with args beginning with: " })),
            (json!(["PING"]), json!({ "result": "PONG" })),
        ];
        let (commands, replies): (Vec<_>, Vec<_>) = exchanges.into_iter().unzip();
        assert_eq!(ok(&node, "/pipeline", commands.into()), Value::from(replies));
        assert_eq!(ok(&node, "/pipeline", json!([])), json!([]));
        assert_error(&post(node.address(), "/", &[], &json!(["LPOP", "on"])), 400, "WRONGTYPE");
        node.send("POST", "/", &[], br#"["SET", "digits", 123456789012345678901234567890.10]"#);
        assert_eq!(node.get("/v1/kv/digits").body, b"123456789012345678901234567890.10");
    }
}

/// Goal: a transaction runs whole or not at all, and none of its commands can end it early.
#[test]
fn a_transaction_is_atomic() {
    for node in layouts(&[]) {
        let replies =
            ok(&node, "/multi-exec", json!([["RPUSH", "k", "a"], ["INCR", "k"], ["BLPOP", "k", 0]]));
        assert_eq!((&replies[0], &replies[2]), (&json!({ "result": 1 }), &json!({ "result": ["k", "a"] })));
        assert!(
            replies[1]["error"].as_str().is_some_and(|error| error.starts_with("WRONGTYPE")),
            "{replies}"
        );
        let rejected = [
            (json!(["GET"]), "wrong number"),
            (json!(["EXEC"]), "/multi-exec"),
            (json!(["DISCARD"]), "/multi-exec"),
        ];
        for (command, part) in rejected {
            let commands = json!([["SET", "k", "before"], command, ["SET", "k", "after"]]);
            assert_error(&post(node.address(), "/multi-exec", &[], &commands), 400, part);
            assert_eq!(node.get("/v1/kv/k").status, 404);
        }
    }
}

/// Goal: without a Redis port, commands run and are counted once. Those that block or change a connection get an error.
#[test]
fn a_node_needs_no_redis_port() {
    let (_directory, node) = alone(&[("resp.listen", "")]);
    let commands = [
        "BLPOP q 0",
        "XREAD BLOCK 0 STREAMS s $",
        "WAIT 5 0",
        "SELECT 1",
        "MULTI",
        "HELLO 3",
        "CLIENT REPLY OFF",
    ];
    for command in commands.into_iter().chain(["SUBSCRIBE news", "MONITOR", "QUIT", "RESET", "WATCH k"]) {
        let replies = ok(&node, "/pipeline", json!([command.split(' ').collect::<Vec<_>>(), ["INCR", "n"]]));
        assert!(replies[0]["error"].as_str().is_some_and(|error| error.contains("over HTTP")), "{replies}");
    }
    assert_eq!(node.get("/v1/kv/n").body, b"12");
    for scan in
        [json!(["SCAN", 0, "WITHTYPE"]), json!(["EVAL", "return redis.call('SCAN', 0, 'WITHTYPE')", 0])]
    {
        assert_eq!(ok(&node, "/", scan), json!({ "result": ["0", ["n", "string"]] }));
    }
    assert_eq!(metric(&node, "kvorum_commands_total", &["command=\"incr\"", "protocol=\"resp\""]), 12);
    assert_eq!(metric(&node, "kvorum_commands_total", &["command=\"command\"", "protocol=\"http\""]), 0);
    assert!(node.get("/").header("location").is_some(), "a GET still leads to the dashboard");
}

/// Goal: values survive both encodings across the pieces of a response. Without base64, a binary one is an error.
#[test]
fn no_value_is_changed() {
    let (_directory, node) = alone(&[]);
    let binary: Vec<u8> = (0..1_000_001_u32).map(|n| (n % 251) as u8).collect();
    let text = "a\u{1}\"€𝄞".repeat(100_001);
    node.put("/v1/kv/binary", &binary);
    let commands =
        json!([["SET", "text", text], ["MGET", "text", "binary"], ["GET", "text"], ["ECHO", "OK"]]);
    let [text_64, binary_64] = [text.as_bytes(), &binary].map(|bytes| STANDARD.encode(bytes));
    let encoded =
        json!([{"result": "OK"}, {"result": [text_64, binary_64]}, {"result": text_64}, {"result": "T0s="}]);
    assert!(post(node.address(), "/pipeline", &[BASE64], &commands).json() == encoded);
    let plain = ok(&node, "/pipeline", commands);
    assert!(plain[1]["error"].as_str().is_some_and(|error| error.contains("Upstash-Encoding")));
    assert!(plain[2]["result"] == text);
    assert_error(&post(node.address(), "/", &[], &json!(["GET", "binary"])), 400, "UTF-8");
}

/// Goal: a bad body runs no command, and a request that meets a limit gets a response that names it.
#[test]
fn limits_are_errors() {
    let (_directory, node) = alone(&[]);
    let bodies = [
        (r#"[["SET","k",1]] x"#.to_owned(), 400, "trailing"),
        (r#"["SET","k",1]"#.to_owned(), 400, "expected a command"),
        (Value::from(vec![json!(["SET", "k", 1]); 100_001]).to_string(), 400, "100000 commands"),
        (json!([["SET", "k", "v".repeat(32 << 20)]]).to_string(), 413, "33554432"),
    ];
    for (body, status, part) in bodies {
        assert_error(&node.send("POST", "/pipeline", &[], body.as_bytes()), status, part);
        assert_eq!(node.get("/v1/kv/k").status, 404);
    }
    assert_eq!(ok(&node, "/pipeline", vec![json!(["INCR", "n"]); 100_000].into())[99_999]["result"], 100_000);

    // Replies that are no text keep the response small.
    node.put("/v1/kv/large", &vec![0xff; 7 << 20]);
    let replies = ok(&node, "/pipeline", vec![json!(["GET", "large"]); 40].into());
    let errors: Vec<_> =
        replies.as_array().expect("a list").iter().map(|reply| reply["error"].to_string()).collect();
    assert!(errors.len() == 40 && errors[..36].iter().all(|error| error.contains("UTF-8")), "{errors:?}");
    assert!(
        errors[36..].iter().all(|error| error.contains("268435456") && error.contains("unknown")),
        "{errors:?}"
    );
}

/// Goal: an invalid command fails alone in a pipeline, in its place, and fails the whole of a transaction.
#[test]
fn an_invalid_command_fails_alone() {
    let (_directory, node) = alone(&[]);
    for (invalid, part) in
        [(r#"["SET","k",null]"#, "not a string"), (r#"["SET","k","\ud83d"]"#, "surrogate"), ("[]", "empty")]
    {
        let body =
            format!(r#"[{invalid},["MSET","a",1,"b",2],["MGET","a","b"],{invalid},["DEL","a"],{invalid}]"#);
        assert_error(&node.send("POST", "/multi-exec", &[], body.as_bytes()), 400, part);
        assert_eq!(node.get("/v1/kv/b").status, 404);
        let replies = node.send("POST", "//pipeline", &[], body.as_bytes()).json();
        let error = &replies[0];
        assert!(error["error"].as_str().is_some_and(|error| error.contains(part)), "{replies}");
        assert_eq!(
            replies,
            json!([error, { "result": "OK" }, { "result": ["1", "2"] }, error, { "result": 1 }, error])
        );
        assert_eq!(ok(&node, "//", json!(["DEL", "b", "k"]))["result"], 1);
        let alone = node.send("POST", "/pipeline", &[], format!("[{invalid}]").as_bytes());
        assert_eq!(alone.json(), json!([error]));
    }
}

/// Goal: a command may be in the path, with its last argument in the body, but only with a bearer token.
#[test]
fn a_command_in_the_path_needs_a_token() {
    let (_directory, node) = alone(&[]);
    let token = [("Authorization", "Bearer any")];
    let result = |method, path, body: &[u8]| node.send(method, path, &token, body).json()["result"].clone();
    assert_eq!(result("GET", "/set/a%2Fb/hello%20you", b""), "OK");
    assert_eq!(result("POST", "//SET/doc?EX=100&NX", br#"{"a": 1}"#), "OK");
    assert_eq!(result("GET", "/mget/a%2Fb/doc", b""), json!(["hello you", r#"{"a": 1}"#]));
    assert!(result("GET", "/ttl/doc", b"").as_u64() > Some(50));
    assert_eq!(result("GET", "/keys/d*", b""), json!(["doc"]));
    assert_error(&node.send("GET", "/get/%zz", &token, b""), 400, "percent-encoding");
    assert_error(&node.send("GET", "/get/doc?_token=secret", &token, b""), 400, "Authorization");
    for headers in [&[][..], &[("Authorization", "Basic YTpi")]] {
        assert_eq!(node.send("GET", "/flushall", headers, b"").status, 401);
    }
    assert_eq!(result("GET", "/dbsize", b""), 2);
    for page in ["/keys", "/keys/clear", "/cluster"] {
        let page = node.send("GET", page, &[token[0], ("Accept", "text/html")], b"");
        assert!(page.status < 400 && !page.body.starts_with(b"{"), "{page:?}");
    }

    let admin = first_admin(&node, "ada");
    assert_eq!(admin.send(&node, "GET", "/flushall").status, 401, "a cookie");
    assert_eq!(node.send("GET", "/flushall", &token, b"").status, 401);
    assert_eq!(
        admin.token(&node, &json!({ "label": "app" })).0.send(&node, "GET", "/dbsize").json()["result"],
        2
    );
}

/// Goal: with shards, a script may declare the empty key beside its own, as the JavaScript rate limiters do.
#[test]
fn an_empty_key_takes_no_part_in_routing() {
    for node in layouts(&[]) {
        let eval = |keys: [&str; 2]| {
            json!(["EVAL", "return redis.call('INCR', KEYS[1] .. KEYS[2])", 2, keys[0], keys[1]])
        };
        assert_eq!(ok(&node, "/", eval(["limit:1", ""]))["result"], 1);
        assert_eq!(ok(&node, "/multi-exec", json!([eval(["", "limit:1"])])), json!([{ "result": 2 }]));
    }
}

/// Goal: each message is one event of one line, and a subscription ends with its client.
#[test]
fn a_message_cannot_forge_an_event() {
    for mut node in layouts(&[]) {
        let mut channel = subscribe(&node, "/subscribe/room/1");
        let mut pattern = subscribe(&node, "/psubscribe/room%3F*");
        assert_eq!(
            [next_data(&mut channel), next_data(&mut pattern)],
            ["subscribe,room/1,1", "psubscribe,room?*,1"]
        );
        let mut link = node.link_to_owner();
        let messages: [(&[u8], &[u8]); 4] = [
            (b"room/1", b"a,b"),
            (b"room/1", b"x\r\n\ndata: message,room/1,forged"),
            (b"room/1", b"\xff"),
            (b"room\ndata: forged", b"x"),
        ];
        for (name, message) in messages {
            link.send(&[vec![b"PUBLISH".to_vec(), name.to_vec(), message.to_vec()]]);
            link.reply();
        }
        assert_eq!(next_data(&mut channel), "message,room/1,a,b");
        assert_eq!(next_data(&mut channel), r#"message,room/1,"x\r\n\ndata: message,room/1,forged""#);
        let binary = "error,room/1,ERR a message to room/1 cannot be sent as text; in base64 it is /w==";
        assert_eq!(next_data(&mut channel), binary);
        // The two channels may belong to different shards, whose messages have no common order.
        let (forged, seen): (Vec<_>, Vec<_>) = (0..4)
            .map(|_| next_data(&mut pattern))
            .partition(|event| event.starts_with(r"error,room?*,ERR a message to room\ndata: forged cannot"));
        assert_eq!(forged.len(), 1, "{seen:?}");
        assert_eq!(seen[0], "pmessage,room?*,room/1,a,b");
        drop((channel, pattern));
        wait_for_value("no subscriber", "0".to_owned(), || link.call("PUBLISH room/1 x"));
    }
}

/// Goal: subscribers share the encoding of a message, but not with those of another name.
#[test]
fn each_subscriber_gets_the_events_of_its_own_name() {
    let (_directory, mut node) = alone(&[]);
    let paths = ["/subscribe/news", "/psubscribe/n*", "/psubscribe/*s"];
    let mut groups = [paths, paths].map(|paths| paths.map(|path| subscribe(&node, path)));
    groups.iter_mut().flatten().for_each(|events| assert!(next_data(events).ends_with(",1")));
    Link::to_node(&mut node).calls(&["MULTI", "PUBLISH news a", "PUBLISH news b", "EXEC"]);
    for group in &mut groups {
        for text in ["a", "b"] {
            let wanted = ["message", "pmessage,n*", "pmessage,*s"].map(|head| format!("{head},news,{text}"));
            assert_eq!(group.each_mut().map(next_data), wanted);
        }
    }
}

/// Goal: the SDK does not subscribe again by itself, so its application gets an event when a node stops.
#[test]
fn a_subscription_ends_with_an_error() {
    let (_directory, node) = alone(&[]);
    let mut events = subscribe(&node, "/subscribe/news");
    assert_eq!(next_data(&mut events), "subscribe,news,1");
    node.signal(rustix::process::Signal::TERM);
    assert_eq!(next_data(&mut events), "error,news,LOADING the node is stopping");
    assert_eq!(events.next(), None);
}

/// A `redis-server` with the password `secret` and an HTTP port.
fn guarded() -> (Server, Link, SocketAddr) {
    let (mut server, address) = (Server::new(), free_port());
    server.set("KVORUM_HTTP__LISTEN", address);
    server.set("KVORUM_HTTP__ALLOWED_ORIGINS", "https://shop.example");
    let mut link = server.start(&["--requirepass", "secret"]);
    assert_eq!(link.call("AUTH secret"), "OK");
    (server, link, address)
}

fn increment(address: SocketAddr, token: &str, key: &str) -> Response {
    post(
        address,
        "/",
        &[("Authorization", &format!("Bearer {token}")), ("Host", "redis")],
        &json!(["INCR", key]),
    )
}

/// Goal: the current password and a token log in, with their ACL rules. A cookie does not.
#[test]
fn the_bearer_is_the_password_or_a_token() {
    let (server, mut link, address) = guarded();
    assert_eq!(increment(address, "secret", "n").json(), json!({ "result": 1 }));
    assert_error(&increment(address, "wrong", "n"), 401, "WRONGPASS");
    assert_error(&post(address, "/pipeline", &[], &json!([["INCR", "n"]])), 401, "NOAUTH");
    let login = post(address, "/v1/auth/login", &[], &json!({ "name": "default", "password": "secret" }));
    let cookie = login.header("set-cookie").and_then(|cookie| cookie.split(';').next()).expect("a session");
    assert_error(&post(address, "/", &[("Cookie", cookie)], &json!(["INCR", "n"])), 401, "NOAUTH");
    assert_eq!(
        Connection::open(address).send("GET", "/v1/kv/n", &[("Authorization", "Bearer secret")], b"").status,
        401
    );

    assert_eq!(link.call("ACL SETUSER app on >long-enough ~app:* &* +incr"), "OK");
    let token = server.administer(&["token", "create", "sdk", "--user", "app"]).trim().to_owned();
    assert_eq!(increment(address, &token, "app:n").json(), json!({ "result": 1 }));
    assert_error(&increment(address, &token, "n"), 400, "NOPERM");
    let bearer = format!("Bearer {token}");
    assert_error(&post(address, "/", &[("Authorization", &bearer)], &json!(["DEL", "app:n"])), 400, "NOPERM");

    assert_eq!(link.call("CONFIG SET requirepass newer"), "OK");
    assert_error(&increment(address, "secret", "n"), 401, "WRONGPASS");
    assert_eq!(increment(address, "newer", "n").json(), json!({ "result": 2 }));
}

/// Goal: guesses are throttled, and then the right password does not give itself away.
#[test]
fn guesses_are_throttled() {
    let (_server, _link, address) = guarded();
    assert_eq!(increment(address, "secret", "n").status, 200);
    let throttled =
        (0..100).map(|n| increment(address, &format!("guess-{n}"), "n")).find(|got| got.status != 401);
    assert_error(&throttled.expect("the throttle stops them"), 429, "ERR");
    assert_eq!(increment(address, "secret", "n").status, 429);
}

/// Goal: a page of another origin needs to be allowed and to have a valid secret, and never gets the dashboard.
#[test]
fn other_origins_need_a_secret() {
    let (shop, bearer) = (("Origin", "https://shop.example"), ("Authorization", "Bearer secret"));
    let (_server, _link, address) = guarded();
    let allowed = post(address, "/", &[shop, bearer], &json!(["PING"]));
    assert_eq!((allowed.status, allowed.header("access-control-allow-origin")), (200, Some(shop.1)));
    assert_error(
        &post(address, "/", &[("Origin", "https://other.example"), bearer], &json!(["PING"])),
        403,
        "origin",
    );
    assert_eq!(Connection::open(address).send("GET", "/", &[shop, bearer], b"").status, 404);

    let (_directory, open) = alone(&[("http.allowed_origins", shop.1)]);
    assert_error(&post(open.address(), "/", &[shop, bearer], &json!(["PING"])), 401, "valid token");
    let form = ("Content-Type", "application/x-www-form-urlencoded");
    assert_error(&post(open.address(), "/", &[form], &json!(["PING"])), 415, "Content-Type");
    assert_eq!(
        post(open.address(), "/", &[form, bearer], &json!(["PING"])).json(),
        json!({ "result": "PONG" })
    );
}
