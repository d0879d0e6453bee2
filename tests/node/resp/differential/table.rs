//! COMMAND INFO and COMMAND DOCS describe every shared command as Redis 7.2 does.

use std::collections::BTreeSet;

use super::generate::words;
use super::pair::Pair;
use super::reply::ask;
use crate::harness::reply::Reply;

/// Flags for parts of Redis that Kvorum does not have, or that clients do not act on.
const IGNORED_FLAGS: &[&str] =
    &["asking", "no_async_loading", "no_mandatory_keys", "no_multi", "skip_monitor"];

/// The parts that differ on purpose.
const EXEMPT: &[(&str, &str)] = &[
    // These state the rights that Kvorum requires.
    ("pfcount", "keys"),
    ("xreadgroup", "keys"),
    ("cluster|replicas", "flags"),
    ("cluster|slaves", "flags"),
    ("lastsave", "flags"),
    ("role", "flags"),
    ("script|kill", "flags"),
    ("function|kill", "flags"),
    // The same arguments in other groups.
    ("client|kill", "arguments"),
    ("geosearch", "arguments"),
    ("geosearchstore", "arguments"),
    ("xtrim", "arguments"),
    // The end is optional, as in Valkey.
    ("bitcount", "arguments"),
];

/// The value of a name in a map of RESP2.
fn field<'a>(map: &'a Reply, name: &str) -> Option<&'a Reply> {
    map.items().chunks(2).find(|pair| pair[0].text() == name).map(|pair| &pair[1])
}

fn texts(reply: &Reply) -> BTreeSet<String> {
    reply.items().iter().map(Reply::text).collect()
}

/// The parts of a reply to COMMAND INFO, each with its name.
fn properties(info: &Reply) -> [(&'static str, String); 5] {
    let [_, arity, flags, first, last, step, categories, tips, keys, _] = info.items() else {
        panic!("{info:?}")
    };
    let mut flags = texts(flags);
    flags.retain(|flag| !IGNORED_FLAGS.contains(&flag.as_str()));
    let key_spec =
        |spec| format!("{:?}", ["flags", "begin_search", "find_keys"].map(|name| field(spec, name)));
    [
        ("arity", arity.text()),
        ("flags", format!("{flags:?} {:?}", texts(categories))),
        ("range", format!("{first:?} {last:?} {step:?}")),
        ("tips", format!("{:?}", texts(tips))),
        ("keys", keys.items().iter().map(key_spec).collect()),
    ]
}

/// The hint that redis-cli draws, without the names of the arguments. Adds their keywords to `tokens`.
fn hint(parent: &Reply, separator: &str, tokens: &mut BTreeSet<String>) -> String {
    let mut parts = Vec::new();
    for argument in field(parent, "arguments").map(Reply::items).unwrap_or_default() {
        let text = |name| field(argument, name).map(Reply::text).unwrap_or_default();
        let flags = field(argument, "flags").map(texts).unwrap_or_default();
        let body = match text("type").as_str() {
            "pure-token" => String::new(),
            "oneof" => format!("<{}>", hint(argument, " | ", tokens)),
            "block" => format!("({})", hint(argument, " ", tokens)),
            "key" => format!("key{}", text("key_spec_index")),
            _ => "_".to_owned(),
        };
        tokens.insert(text("token"));
        let dots =
            ["multiple", "multiple_token"].map(|flag| if flags.contains(flag) { ".." } else { "" }).concat();
        let part = format!("{} {body}{dots}", text("token")).trim().to_owned();
        parts.push(if flags.contains("optional") { format!("[{part}]") } else { part });
    }
    parts.join(separator)
}

#[test]
fn commands_are_described_as_in_redis() {
    let Some(mut pair) = Pair::with_redis_7_2().next() else { return };
    let [ours, theirs] =
        [&mut pair.ours, &mut pair.theirs].map(|link| texts(&ask(link, words("COMMAND LIST"))));
    let mut differences = Vec::new();
    assert!(ours.intersection(&theirs).count() > 280);
    for name in ours.intersection(&theirs) {
        let mut describe = |subcommand: &str| {
            let command = words(&format!("COMMAND {subcommand} {name}"));
            [&mut pair.ours, &mut pair.theirs]
                .map(|link| ask(link, command.clone()).items().last().expect(name).clone())
        };
        let [ours, theirs] = describe("INFO").map(|info| properties(&info));
        for ((part, ours), (_, theirs)) in ours.into_iter().zip(theirs) {
            if ours != theirs && !EXEMPT.contains(&(name.as_str(), part)) {
                differences.push(format!("{name} {part}\n  kvorum: {ours}\n  redis:  {theirs}"));
            }
        }
        let [(ours, our_tokens), (theirs, their_tokens)] = describe("DOCS").map(|docs| {
            let mut tokens = BTreeSet::from([String::new()]);
            (hint(&docs, " ", &mut tokens), tokens)
        });
        // Kvorum may have the options of later versions.
        let has_more = our_tokens.is_superset(&their_tokens) && our_tokens != their_tokens;
        if ours != theirs && !has_more && !EXEMPT.contains(&(name.as_str(), "arguments")) {
            differences.push(format!("{name} arguments\n  kvorum: {ours}\n  redis:  {theirs}"));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
