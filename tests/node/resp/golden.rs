//! Golden exchanges: stories in `tests/golden/resp/*.txt`, told by the bytes that a node answers.
//!
//! A story is a row of blocks with an empty line between them: what is sent, `---`, what comes back. A line is sent as it
//! stands, with `\r\n` behind it; `\r`, `\n`, `\\` and `\xff` stand for those bytes, and a line that ends with `\c` goes on with
//! the next one. All blocks of a story share a connection. `UPDATE_GOLDEN=1` writes the answers anew.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};

use crate::harness::PATIENCE;
use crate::harness::layout::{Layout, layouts};

/// Sent behind each block: its answer ends what the block is answered with.
const MARK: &[u8] = b"*2\r\n$4\r\nECHO\r\n$8\r\n<answer>\r\n";
const ANSWERED: &[u8] = b"$8\r\n<answer>\r\n";

fn stories() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/resp");
    let entries = std::fs::read_dir(folder).expect("the folder of stories");
    let mut stories: Vec<PathBuf> = entries.map(|entry| entry.expect("a story").path()).collect();
    stories.sort();
    stories
}

/// The files are recorded with one database and without client tracking, for which HELLO must report 7.4.
fn with_new_features(story: &str) -> String {
    let story = story
        .replace("\nSELECT 1\n", "\nSELECT 16\n")
        .replace("\nversion\n$5\n7.2.4\n", "\nversion\n$5\n7.4.0\n");
    story.replace("\ndatabases\n$1\n1\n", "\ndatabases\n$2\n16\n")
}

/// The files are recorded with the widest flags for the key of SET. Without the option GET, it only overwrites the key.
fn with_exact_key_flags(story: &str) -> String {
    let exact = |story: &str, kind| {
        story.replace(&format!("\n{kind}3\n+RW\n+access\n+update\n"), &format!("\n{kind}2\n+OW\n+update\n"))
    };
    exact(&exact(story, '*'), '~')
}

/// The files are recorded on one node. In a cluster of three, WAIT counts the two other members.
fn with_three_members(story: &str) -> String {
    story.replace("\nWAIT 0 10\n", "\nWAIT 2 0\n").replace("\n:15495\n:0\n", "\n:15495\n:2\n")
}

/// The files are recorded without shards. With them, a cursor also names a shard and a map of hash slots.
fn without_cursors(story: &str) -> String {
    let scans = "SCAN 0 COUNT 2\nSCAN 2 COUNT 2\nSCAN 0 MATCH sh*\nSCAN 0 TYPE list\n";
    let Some((before, after)) = story.split_once(scans) else { return story.to_owned() };
    let pages = after.find("*2\n").expect("a page")..after.find("-ERR invalid cursor").expect("an error");
    [before, &after[..pages.start], &after[pages.end..]].concat()
}

/// Each process counts its clients from a random number.
fn without_client_ids(story: &str) -> String {
    let parts = story
        .split("\nid\n:")
        .map(|part| part.trim_start_matches(|character: char| character.is_ascii_digit()));
    Vec::from_iter(parts).join("\nid\n:1")
}

/// The bytes that a block stands for.
fn bytes(block: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    for line in block.lines().filter(|line| !line.starts_with('#')) {
        let mut rest = line;
        let mut goes_on = false;
        while let Some(character) = rest.chars().next() {
            let (byte, length) = match rest.as_bytes() {
                [b'\\', b'r', ..] => (b'\r', 2),
                [b'\\', b'n', ..] => (b'\n', 2),
                [b'\\', b'\\', ..] => (b'\\', 2),
                [b'\\', b'x', ..] => (u8::from_str_radix(&rest[2..4], 16).expect("two digits"), 4),
                [b'\\', b'c'] => {
                    goes_on = true;
                    break;
                }
                [byte, ..] => (*byte, character.len_utf8()),
                [] => break,
            };
            bytes.push(byte);
            rest = &rest[length..];
        }
        if !goes_on {
            bytes.extend(b"\r\n");
        }
    }
    bytes
}

/// Returns the reply to a block, and whether the connection stays open.
fn exchange(stream: &mut TcpStream, sent: &[u8]) -> (Vec<u8>, bool) {
    stream.write_all(sent).expect("the node reads");
    let is_open = stream.write_all(MARK).is_ok();
    let mut answer = Vec::new();
    while !answer.ends_with(ANSWERED) {
        let mut piece = [0; 4_096];
        match stream.read(&mut piece) {
            Ok(length @ 1..) => answer.extend(&piece[..length]),
            // Closed, or reset because of what nobody read any more.
            _ => return (answer, false),
        }
    }
    answer.truncate(answer.len() - ANSWERED.len());
    (answer, is_open)
}

fn told(story: &str, address: SocketAddr) -> String {
    let mut stream = TcpStream::connect(address).expect("the node listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
    exchange(&mut stream, b"FLUSHALL\r\n");
    let blocks = story.trim_end().split("\n\n").map(|block| {
        let sent = block.split("\n---").next().unwrap_or_default();
        if sent.lines().all(|line| line.starts_with('#')) {
            return sent.to_owned();
        }
        let (answer, is_open) = exchange(&mut stream, &bytes(sent));
        let shown = answer.escape_ascii().to_string().replace("\\'", "'").replace("\\\"", "\"");
        // An empty line would end the block.
        let lines = shown.trim_end_matches("\\r\\n").split("\\r\\n");
        let lines: Vec<_> = lines.map(|line| if line.is_empty() { "(empty)" } else { line }).collect();
        let mut text = format!("{sent}\n---\n{}", lines.join("\n"));
        if !is_open {
            text += "\n(closed)";
            stream = TcpStream::connect(address).expect("the node listens");
            stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
        }
        text
    });
    let told = blocks.collect::<Vec<_>>().join("\n\n") + "\n";
    let _ = stream.shutdown(Shutdown::Both);
    told
}

/// Goal: a change of what clients get is seen as a diff that reads as a story, and never happens by accident.
#[test]
fn exchanges_go_as_they_are_written() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let stories = stories();
        assert!(stories.len() >= 5, "the stories are there: {stories:?}");
        for path in stories {
            let story =
                with_exact_key_flags(&with_new_features(&std::fs::read_to_string(&path).expect("a story")));
            let story = match node.layout {
                Layout::Single => story,
                Layout::Follower => with_three_members(&story),
                Layout::Shards => without_cursors(&story),
            };
            let (told, story) = (without_client_ids(&told(&story, address)), without_client_ids(&story));
            if node.layout == Layout::Single && std::env::var_os("UPDATE_GOLDEN").is_some() {
                std::fs::write(&path, &told).expect("the golden file is writable");
                continue;
            }
            for (number, (told, written)) in told.lines().zip(story.lines()).enumerate() {
                assert_eq!(told, written, "{}:{} (left is what the node does)", path.display(), number + 1);
            }
            assert_eq!(told, story, "{} ends otherwise", path.display());
        }
    }
}
