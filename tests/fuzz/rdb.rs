//! Values in the RDB format, which a node in this process restores. The input gets a valid checksum.
//!
//! No input causes an internal error. An accepted value can be read, changed, dumped and restored again.

use std::sync::{LazyLock, Mutex};

use crc::{CRC_64_REDIS, Crc};
use tokio::runtime::Runtime;

use crate::commands::{Client, FAULTS};

const USES: [&str; 9] = [
    "HGETALL k",
    "LPOP k 9",
    "SPOP k 9",
    "ZPOPMIN k 9",
    "XINFO STREAM k FULL",
    "XAUTOCLAIM k g c 0 0",
    "XADD k * f v",
    "XREADGROUP GROUP g c STREAMS k >",
    "XTRIM k MAXLEN 1",
];

static NODE: LazyLock<Mutex<(Client, Runtime)>> = LazyLock::new(|| Mutex::new(Client::with_own_node()));

/// Accepts the type and the value of a key if RESTORE does.
pub fn check(bytes: &[u8]) -> bool {
    let client = &mut NODE.lock().expect("no earlier panic").0;
    let mut payload = [bytes, &12_u16.to_le_bytes()].concat();
    payload.extend(Crc::<u64>::new(&CRC_64_REDIS).checksum(&payload).to_le_bytes());
    if call(client, vec![b"RESTORE", b"k", b"0", &payload, b"REPLACE"]) != b"OK" {
        return false;
    }
    let dumped = call(client, vec![b"DUMP", b"k"]);
    assert!(dumped.is_empty() || call(client, vec![b"RESTORE", b"copy", b"0", &dumped, b"REPLACE"]) == b"OK");
    for line in USES {
        call(client, line.split(' ').map(str::as_bytes).collect());
    }
    true
}

/// The last scalar of the reply.
fn call(client: &mut Client, words: Vec<&[u8]>) -> Vec<u8> {
    let mut last = Vec::new();
    client.send_words([words]);
    client.read(&mut |kind, text| {
        assert!(kind != b'-' || !FAULTS.iter().any(|fault| text.starts_with(fault.as_bytes())));
        last = text.to_vec();
    });
    last
}
