//! The line that MONITOR shows for a command, in the format of Redis.
//!
//! ```text
//! +1700000000.123000 [0 127.0.0.1:51234] "SET" "key" "two\nlines"
//! ```

use bytes::Bytes;

use crate::engine::commands::Request;
use crate::platform::clock::{Clock, SystemClock};

/// A line shows this many bytes of a command. Escapes can make it four times as long.
const MAX_SHOWN_BYTES: usize = 1 << 20;

/// The encoded line. `source` is the address of the client, or `lua`.
pub(crate) fn monitor_line(source: &str, request: &Request<'_>, is_secret: impl Fn(usize) -> bool) -> Bytes {
    let (millis, database) = (SystemClock.wall().0, request.database.number());
    let mut line = format!("+{}.{:03}000 [{database} {source}]", millis / 1_000, millis % 1_000).into_bytes();
    let mut left = MAX_SHOWN_BYTES;
    for (at, word) in request.words(0).enumerate() {
        let word = if is_secret(at) { b"(redacted)" } else { word };
        line.extend_from_slice(b" \"");
        word.iter().take(left).for_each(|byte| escape(*byte, &mut line));
        if word.len() > left {
            let more = request.words(at).map(<[u8]>::len).sum::<usize>().saturating_sub(left);
            line.extend_from_slice(format!("... ({more} more bytes)\"").as_bytes());
            break;
        }
        left -= word.len();
        line.push(b'"');
    }
    line.extend_from_slice(b"\r\n");
    // The backlog of a client counts lengths, so no spare capacity may stay.
    line.into_boxed_slice().into()
}

fn escape(byte: u8, line: &mut Vec<u8>) {
    match byte {
        b'\'' => line.push(byte),
        0x07 => line.extend_from_slice(b"\\a"),
        0x08 => line.extend_from_slice(b"\\b"),
        _ => line.extend(byte.escape_ascii()),
    }
}
