//! Shell commands that a page offers.

use std::fmt::Write as _;
use std::net::IpAddr;
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::api::ui::context::{Context, Redis};
use crate::api::ui::fields::{link, segment};
use crate::api::ui::visit::Visit;
use crate::api::ui::words::is_plain;
use crate::model::{Database, Key, Kind};
use crate::platform::text::shell_quoted;
use crate::service::protect_command;

/// Longest value in a command. A longer one comes from a file.
const INLINE_BYTES: usize = 2 << 10;

/// Longest URL in a command. With its headers, a request may have 64 KiB.
const MAX_URL_BYTES: usize = 60 << 10;

/// The default port of `redis-cli`.
const REDIS_PORT: u16 = 6_379;

/// A command and what it does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ShellCommand {
    pub(super) title: &'static str,
    pub(super) text: String,
}

/// The node as the commands reach it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Server<'a> {
    /// The address of the API.
    pub(super) origin: &'a str,
    pub(super) redis: Option<Redis>,
    /// Whether clients must show a token. The commands take it from the variable that `kvorum` reads, too.
    pub(super) needs_token: bool,
}

impl<'a> Server<'a> {
    pub(super) fn new(context: &Context, visit: &'a Visit) -> Server<'a> {
        let needs_token = context.kv().is_ok_and(|kv| kv.door().must_log_in);
        Server { origin: &visit.origin, redis: context.redis, needs_token }
    }
}

/// The address of a string in the HTTP API.
pub(super) fn path(key: &Key, ttl_ms: Option<u64>) -> String {
    let database = Some(key.database()).filter(|database| *database != Database::DEFAULT);
    let database = database.map(|database| database.to_string()).unwrap_or_default();
    let ttl_ms = ttl_ms.map(|ttl_ms| ttl_ms.to_string()).unwrap_or_default();
    let path = format!("/v1/kv/{}", segment(key.as_bytes()));
    link(&path, &[("database", database.as_bytes()), ("ttl_ms", ttl_ms.as_bytes())])
}

/// The command that reads a collection: these ranks of a list or a sorted set, or else its first page.
pub(super) fn reading(server: Server<'_>, key: &Key, kind: Kind, ranks: Range<usize>) -> Vec<ShellCommand> {
    let Some(name) = quoted(key.as_bytes()) else { return Vec::new() };
    let (first, last) = (ranks.start, ranks.end - 1);
    let command = match kind {
        Kind::String => format!("GET {name}"),
        Kind::List => format!("LRANGE {name} {first} {last}"),
        Kind::Set => format!("SSCAN {name} 0 COUNT {}", ranks.len()),
        Kind::SortedSet => format!("ZRANGE {name} {first} {last} WITHSCORES"),
        Kind::Hash => format!("HSCAN {name} 0 COUNT {}", ranks.len()),
        Kind::Stream => format!("XRANGE {name} - + COUNT {}", ranks.len()),
    };
    vec![match redis_cli(server, key.database()) {
        Some(program) => ShellCommand { title: "Read with redis-cli", text: format!("{program} {command}") },
        None => ShellCommand { title: "Read with a Redis client", text: command },
    }]
}

/// The commands that read and write a string over both protocols.
pub(super) fn commands(
    server: Server<'_>,
    key: &Key,
    value: &[u8],
    ttl_ms: Option<u64>,
) -> Vec<ShellCommand> {
    let Server { origin, needs_token, .. } = server;
    let command = |title, text| ShellCommand { title, text };
    let curl = if needs_token { "curl -H \"Authorization: Bearer $KVORUM_TOKEN\"" } else { "curl" };
    let inline = Some(value).filter(|value| value.len() <= INLINE_BYTES).and_then(quoted);
    let [reading, writing] = [None, ttl_ms].map(|ttl_ms| format!("{origin}{}", path(key, ttl_ms)));
    let data = match &inline {
        Some(value) => format!("--data-raw {value}"),
        None => "--data-binary @FILE".to_owned(),
    };
    let mut commands = vec![
        command("Read with curl", format!("{curl} {}", shell_quoted(&reading))),
        command("Write with curl", format!("{curl} -X PUT {data} {}", shell_quoted(&writing))),
    ];
    if writing.len() > MAX_URL_BYTES {
        commands.clear();
    }
    if let (Some(program), Some(key)) = (redis_cli(server, key.database()), quoted(key.as_bytes())) {
        commands.push(command("Read with redis-cli", format!("{program} GET {key}")));
        let writing = match (inline, ttl_ms) {
            (Some(value), None) => format!("{program} SET {key} {value}"),
            (Some(value), Some(ttl_ms)) => format!("{program} SET {key} {value} PX {ttl_ms}"),
            (None, None) => format!("{program} -x SET {key} < FILE"),
            (None, Some(ttl_ms)) => format!("{program} -x PSETEX {key} {ttl_ms} < FILE"),
        };
        commands.push(command("Write with redis-cli", writing));
    }
    commands
}

/// The command that restores a key which the log entry `index` has removed.
pub(super) fn restoring(context: &Context, key: &Key, index: u64) -> Option<ShellCommand> {
    let kv = context.kv().ok()?;
    let shard =
        if kv.shards.is_split() { kv.shards.map().ok()?.owner_of(key).id } else { kv.shards.shard_id() };
    let is_own = shard == kv.shards.shard_id();
    if is_own && kv.oldest_state().is_none_or(|oldest| oldest.index >= index) {
        return None;
    }
    let title = match (context.undo.is_local(), is_own) {
        (false, _) => "Run where you manage the deployment",
        (true, true) => "Run on the machine of this node",
        (true, false) => "Run on a node of the key's shard, with its data directory",
    };
    let word =
        key_word(key.as_bytes()).unwrap_or_else(|| format!("base64:{}", STANDARD.encode(key.as_bytes())));
    Some(ShellCommand { title, text: context.undo.for_key(shard.0, index, key.database().number(), &word) })
}

/// The command that protects a key or a prefix from eviction.
pub(in crate::api::ui) fn protecting(database: Database, prefix: &[u8]) -> Option<String> {
    protect_command(database, prefix, key_word)
}

/// A key as an argument of `kvorum`.
fn key_word(key: &[u8]) -> Option<String> {
    // The command line would decode such a key.
    quoted(key).filter(|_| !key.starts_with(b"base64:"))
}

/// `redis-cli` with the options that lead to the node; `None` if it does not listen where the browser is.
fn redis_cli(Server { origin, redis, needs_token }: Server<'_>, database: Database) -> Option<String> {
    let Redis { address, is_encrypted } = redis?;
    let host = origin.split_once("://").map_or(origin, |(_, host)| host);
    let host = host.split_once('/').map_or(host, |(host, _)| host);
    let name = host.rsplit_once(':').filter(|(_, port)| !port.contains(']')).map_or(host, |(name, _)| name);
    let name = name.trim_matches(['[', ']']);
    let is_local = name == "localhost" || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    let name = match address.ip() {
        ip if ip.is_unspecified() => name.to_owned(),
        ip if ip.is_loopback() && !is_local => return None,
        ip => ip.to_string(),
    };
    let mut program =
        if needs_token { "REDISCLI_AUTH=$KVORUM_TOKEN redis-cli" } else { "redis-cli" }.to_owned();
    if !["127.0.0.1", "localhost"].contains(&name.as_str()) {
        program += &format!(" -h {name}");
    }
    if address.port() != REDIS_PORT {
        program += &format!(" -p {}", address.port());
    }
    if is_encrypted {
        program += " --tls";
    }
    if database != Database::DEFAULT {
        program += &format!(" -n {database}");
    }
    Some(program)
}

/// Bytes as one word for bash; `None` if no word can hold them.
fn quoted(bytes: &[u8]) -> Option<String> {
    match str::from_utf8(bytes) {
        Ok(text) if text.chars().all(is_plain) => Some(shell_quoted(text)),
        _ if bytes.contains(&0) => None,
        _ => {
            let mut word = "$'".to_owned();
            for byte in bytes {
                match byte {
                    b'\'' | b'\\' => word.extend(['\\', char::from(*byte)]),
                    b' '..=b'~' => word.push(char::from(*byte)),
                    _ => write!(word, "\\x{byte:02x}").expect("a String takes all that is written to it"),
                }
            }
            Some(word + "'")
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    fn server<'a>(origin: &'a str, listens: &str) -> Server<'a> {
        let address: SocketAddr = listens.parse().expect("an address");
        let redis = Some(Redis { address, is_encrypted: address.port() == 7 });
        Server { origin, redis, needs_token: false }
    }

    fn texts(server: Server<'_>, key: &[u8], value: &[u8], ttl: Option<u64>) -> Vec<String> {
        let key = Key::new(key.to_owned()).expect("a key");
        commands(server, &key, value, ttl).into_iter().map(|command| command.text).collect()
    }

    #[test]
    fn commands_can_be_pasted() {
        let texts = |origin, port: u16, key: &[u8], value: &[u8], ttl| {
            texts(server(origin, &format!("0.0.0.0:{port}")), key, value, ttl)
        };
        assert_eq!(
            texts("http://localhost:8080", 6_379, b"a b/c", b"it's", Some(500)),
            [
                "curl 'http://localhost:8080/v1/kv/a%20b%2Fc'",
                r#"curl -X PUT --data-raw "it's" 'http://localhost:8080/v1/kv/a%20b%2Fc?ttl_ms=500'"#,
                "redis-cli GET 'a b/c'",
                r#"redis-cli SET 'a b/c' "it's" PX 500"#,
            ]
        );
        assert_eq!(
            texts("https://[2001:db8::1]:80", 7, b"k", b"a\n\xff'", None)[1..],
            [
                r"curl -X PUT --data-raw $'a\x0a\xff\'' 'https://[2001:db8::1]:80/v1/kv/k'",
                "redis-cli -h 2001:db8::1 -p 7 --tls GET k",
                r"redis-cli -h 2001:db8::1 -p 7 --tls SET k $'a\x0a\xff\''",
            ]
        );
        let binary = texts("http://h", 6_379, b"k", b"\0", None);
        assert_eq!(binary[1], "curl -X PUT --data-binary @FILE http://h/v1/kv/k");
        assert_eq!(binary[3], "redis-cli -h h -x SET k < FILE");
        assert_eq!(texts("http://h", 6_379, b"\0", b"", None).len(), 2, "no word of a shell holds this key");
    }

    /// Goal: no command leads to another Redis than this node.
    #[test]
    fn only_a_listener_that_the_browser_can_reach_is_offered() {
        let read = |origin, listens| texts(server(origin, listens), b"k", b"v", None).get(2).cloned();
        assert_eq!(read("http://localhost:8080", "127.0.0.1:6379").as_deref(), Some("redis-cli GET k"));
        assert_eq!(read("http://node-1:8080", "127.0.0.1:6379"), None);
        assert_eq!(
            read("http://node-1:8080", "10.0.0.5:6379").as_deref(),
            Some("redis-cli -h 10.0.0.5 GET k")
        );
        let without = Server { redis: None, ..server("http://localhost", "127.0.0.1:6379") };
        assert_eq!(texts(without, b"k", b"v", None).len(), 2);
    }

    #[test]
    fn a_token_comes_from_the_environment() {
        let server = Server { needs_token: true, ..server("http://localhost", "127.0.0.1:6379") };
        let texts = texts(server, b"k", b"v", None);
        assert_eq!(texts[0], "curl -H \"Authorization: Bearer $KVORUM_TOKEN\" http://localhost/v1/kv/k");
        assert_eq!(texts[2], "REDISCLI_AUTH=$KVORUM_TOKEN redis-cli GET k");
    }
}
