//! The limits that a listener for Redis clients enforces.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::{PATIENCE, eventually};

fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("the node listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
    stream
}

/// Goal: a client for which there is no place hears so, as from Redis, and the others keep theirs.
#[test]
fn a_full_listener_turns_clients_away() {
    let (_directory, mut node) = alone(&[("resp.max_connections", "2")]);
    let address = node.redis_address();
    let mut kept = [connect(address), connect(address)];
    let mut answer = [0; 7];
    for stream in &mut kept {
        stream.write_all(b"PING\r\n").expect("the node reads");
        stream.read_exact(&mut answer).expect("the node answers");
        assert_eq!(&answer, b"+PONG\r\n");
    }
    let mut told = String::new();
    connect(address).read_to_string(&mut told).expect("the node answers");
    assert_eq!(told, "-ERR max number of clients reached\r\n");
    let metrics = String::from_utf8(node.get("/metrics").body).expect("text");
    let mut counts = metrics.lines().filter(|line| line.starts_with("kvorum_connections_turned_away_total{"));
    assert!(counts.any(|line| line.ends_with(r#"protocol="resp"} 1"#)), "{metrics}");
    kept[0].write_all(b"PING\r\n").expect("it still has its place");
    kept[0].read_exact(&mut answer).expect("the node answers");
    drop(kept);
    eventually("there is a place again", || {
        let mut stream = connect(address);
        stream.write_all(b"PING\r\n").ok()?;
        stream.read_exact(&mut answer).ok()?;
        (&answer == b"+PONG\r\n").then_some(())
    });
}

/// Goal: who does not read its replies is ended in time, and the node does not hold them for it meanwhile.
#[test]
fn a_client_that_does_not_read_is_ended() {
    let (_directory, mut node) = alone(&[("resp.send_timeout_ms", "500")]);
    let address = node.redis_address();
    let mut link = Link::to_node(&mut node);
    assert_eq!(link.ask(&["SET", "k", &"x".repeat(1 << 20)]), b"+OK\r\n");
    let mut stuck = connect(address);
    stuck.set_write_timeout(Some(Duration::from_millis(200))).expect("a socket");
    let ended = eventually("the connection ends", || match stuck.write_all(&b"GET k\r\n".repeat(100)) {
        Ok(()) => None,
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => None,
        Err(error) => Some(error.kind()),
    });
    assert!(matches!(ended, ErrorKind::ConnectionReset | ErrorKind::BrokenPipe), "{ended}");
    assert_eq!(link.ask(&["PING"]), b"+PONG\r\n", "others are served");
}

/// Goal: many large replies to one pipeline come complete and in order, though the node does not hold all at a time.
#[test]
fn large_replies_are_sent_in_parts() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let (a, b) = ("a".repeat(1 << 20), "b".repeat(15 << 10));
        link.ask(&["MSET", "a", &a, "b", &b]);
        let get = |key: &str| vec![b"GET".to_vec(), key.as_bytes().to_vec()];
        let commands: Vec<_> = (0..600).map(|n| get(if n % 10 == 0 { "a" } else { "b" })).collect();
        link.send(&commands);
        for n in 0..600 {
            let wanted = if n % 10 == 0 { &a } else { &b };
            let reply = link.reply();
            assert!(
                reply.ends_with(format!("{wanted}\r\n").as_bytes()),
                "reply {n} has {} bytes",
                reply.len()
            );
        }
    }
}

/// Goal: a program can delete as many keys at once as it found, though no transaction holds so many.
#[test]
fn one_command_deletes_many_keys() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.ask(&["MSET", "key:0", "a", "key:9999", "b", "key:10000", "c", "key:24999", "d", "other", "e"]);
        let keys: Vec<String> = (0..25_000).map(|n| format!("key:{n}")).collect();
        let words: Vec<&str> = ["DEL"].into_iter().chain(keys.iter().map(String::as_str)).collect();
        assert_eq!(link.ask(&words), b":4\r\n");
        assert_eq!(link.ask(&["DBSIZE"]), b":1\r\n");
    }
}

/// Goal: a client that sends a request which Redis would not read either, before it reads, gets an error with the limit, and no reset.
#[test]
fn an_oversized_request_gets_its_error() {
    let (_directory, mut node) = alone(&[]);
    let address = node.redis_address();
    let bulk = |bytes: usize| format!("${bytes}\r\n{}\r\n", "x".repeat(bytes));
    for (request, limit) in [
        (format!("*2147483648\r\n$3\r\nDEL\r\n{}", bulk(44).repeat(300_000)), "1048576 arguments"),
        (format!("*2\r\n$4\r\nECHO\r\n$536870913\r\n{}", "x".repeat(33 << 20)), "134217728 bytes"),
        ("x".repeat(16 << 20), "65536 bytes"),
    ] {
        let mut stream = connect(address);
        stream.write_all(b"PING\r\n").expect("the node reads");
        stream.write_all(request.as_bytes()).expect("the node reads the whole request");
        let mut replies = String::new();
        stream.read_to_string(&mut replies).expect("the connection ends without a reset");
        assert!(replies.starts_with("+PONG\r\n-ERR Protocol error: "), "{replies}");
        assert!(replies.ends_with(&format!("at most {limit}\r\n")), "{replies}");
    }
}

/// Goal: a request that is cut off changes nothing.
#[test]
fn half_a_request_changes_nothing() {
    let (_directory, mut node) = alone(&[]);
    let address = node.redis_address();
    let request = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nvalue\r\n";
    for length in 1..request.len() {
        let mut stream = connect(address);
        stream.write_all(&request[..length]).expect("the node reads");
        stream.shutdown(std::net::Shutdown::Write).expect("a socket");
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).expect("the connection ends");
        assert!(answer.is_empty(), "an answer to half a request: {}", answer.escape_ascii());
    }
    assert_eq!(Link::to_node(&mut node).ask(&["EXISTS", "k"]), b":0\r\n");
}

/// Goal: a client may write a pipeline that is larger than the sockets' buffers before it reads the first reply.
#[test]
fn a_long_pipeline_is_written_before_it_is_read() {
    let (_directory, mut node) = alone(&[]);
    let text = "x".repeat(10_000);
    let echo = format!("ECHO {text}");
    let replies = Link::to_node(&mut node).pipeline(&[echo.as_str(); 5_000]);
    assert!(replies.iter().all(|reply| reply.ends_with(&text)));
    // Behind replies that fill the socket, more words wait than the parser takes at a time.
    let lines = [[echo.as_str()].repeat(3_000), ["EXISTS a b c"].repeat(40_000)].concat();
    assert_eq!(Link::to_node(&mut node).pipeline(&lines).last().map(String::as_str), Some(":0"));
}

/// Goal: a short request cannot have a node hold gigabytes. It is refused, and changes nothing.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn a_short_request_takes_bounded_memory() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        link.pipeline(&["SETRANGE small 16000 x", "SETRANGE large 4000000 x"]);
        let many = format!("MGET{}", " small".repeat(60_000));
        let pattern = format!("KEYS *[{}]", "b".repeat(100_000));
        let transaction =
            |commands: [&'static str; 2]| [&["MULTI"], &*commands.repeat(200), &["EXEC"]].concat();
        for lines in [
            vec![many.as_str()],
            vec![pattern.as_str()],
            transaction(["APPEND large x", "GET large"]),
            transaction(["INCR count", "GET large"]),
        ] {
            let replies = link.pipeline(&lines);
            assert!(
                replies.last().is_some_and(|reply| reply.starts_with("-ERR")),
                "{:.20}",
                lines[lines.len() / 2]
            );
        }
        assert_eq!(link.pipeline(&["STRLEN large", "EXISTS count"]), [":4000001", ":0"]);
        // Outside a transaction the same commands run in parts.
        assert_eq!(link.pipeline(&["INCR count", "GETRANGE large 0 0"].repeat(50))[98], ":50");
        let status = std::fs::read_to_string(format!("/proc/{}/status", node.id())).expect("the node runs");
        let peak = status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"))
            .expect("a figure");
        assert!(peak.trim().parse::<u64>().expect("a number") < 500 << 10, "{peak} kB");
    }
}
