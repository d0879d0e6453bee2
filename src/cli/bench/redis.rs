//! Writes requests and parses replies in the protocol of Redis.

use std::io::Write;

use super::answer::{Answer, MAX_HEAD_BYTES, Malformed};
use super::workload::Request;
use crate::cli::load::Operation;

/// Writes requests.
#[derive(Clone, Debug)]
pub(super) struct Writer {
    pub(super) key_prefix: String,
    pub(super) ttl_ms: Option<u64>,
}

impl Writer {
    /// Adds `request` to `output`. `pool` holds its value.
    pub(super) fn write(&self, request: &Request, pool: &[u8], output: &mut Vec<u8>) {
        // Counters have keys of their own, as over HTTP.
        let counter = if request.operation == Operation::Incr { "counter-" } else { "" };
        let prefix = &self.key_prefix;
        let key = request.key;
        let length = prefix.len() + counter.len() + 16;
        let (words, name) = match request.operation {
            Operation::Get => (2, "GET"),
            Operation::Set if self.ttl_ms.is_some() => (5, "SET"),
            Operation::Set => (3, "SET"),
            Operation::Del => (2, "DEL"),
            Operation::Incr => (2, "INCR"),
            Operation::Ttl => (2, "PTTL"),
        };
        let head = write!(
            output,
            "*{words}\r\n${}\r\n{name}\r\n${length}\r\n{prefix}{counter}{key:016x}\r\n",
            name.len()
        );
        head.expect("writing to memory cannot fail");
        if request.operation == Operation::Set {
            let value = pool.get(request.value.clone()).unwrap_or_default();
            write!(output, "${}\r\n", value.len()).expect("writing to memory cannot fail");
            output.extend_from_slice(value);
            output.extend_from_slice(b"\r\n");
            if let Some(ttl_ms) = self.ttl_ms {
                let ttl = ttl_ms.to_string();
                write!(output, "$2\r\nPX\r\n${}\r\n{ttl}\r\n", ttl.len())
                    .expect("writing to memory cannot fail");
            }
        }
    }
}

/// Parses replies to these requests. None of them is an array.
#[derive(Debug, Default)]
pub(super) struct Replies {
    /// Remaining bytes of a string that are skipped, with the end of its line.
    left: u64,
    length: u64,
}

impl Replies {
    /// Parses at most one reply. Returns the number of bytes used.
    pub(super) fn advance(&mut self, input: &[u8]) -> Result<(usize, Option<Answer>), Malformed> {
        if self.left > 0 {
            return Ok(self.pass(input, 0));
        }
        let Some(end) = input.iter().position(|byte| *byte == b'\n') else {
            return if input.len() < MAX_HEAD_BYTES { Ok((0, None)) } else { Err(Malformed::TooLong) };
        };
        let line = input.get(..end).and_then(|line| line.strip_suffix(b"\r")).ok_or(Malformed::Syntax)?;
        let (kind, rest) = line.split_first().ok_or(Malformed::Syntax)?;
        let done = |status| Answer { status, ..Answer::default() };
        match (kind, rest) {
            (b'$', b"-1") | (b'_', _) => Ok((end + 1, Some(missing()))),
            (b'$', length) => {
                let length = str::from_utf8(length).ok().and_then(|length| length.parse().ok());
                self.length = length.ok_or(Malformed::NoLength)?;
                self.left = self.length + 2;
                Ok(self.pass(input, end + 1))
            }
            (b'+' | b':', _) => Ok((end + 1, Some(done(200)))),
            (b'-', text) => Ok((end + 1, Some(refused(text)))),
            _ => Err(Malformed::Syntax),
        }
    }

    /// Skips the rest of a string after the first `used` bytes.
    fn pass(&mut self, input: &[u8], used: usize) -> (usize, Option<Answer>) {
        let taken = ((input.len() - used) as u64).min(self.left);
        self.left -= taken;
        let answer = Answer { status: 200, body_bytes: self.length, ..Answer::default() };
        (used + taken as usize, (self.left == 0).then_some(answer))
    }
}

/// The HTTP answer for a missing key.
fn missing() -> Answer {
    Answer { status: 404, problem: br#"{"code":"not-found"}"#.to_vec(), ..Answer::default() }
}

/// Maps an error by its first word. A temporary error becomes an answer after which the client waits.
fn refused(text: &[u8]) -> Answer {
    let code = String::from_utf8_lossy(text.split(|byte| *byte == b' ').next().unwrap_or_default());
    let status = if matches!(&*code, "TRYAGAIN" | "CLUSTERDOWN" | "LOADING" | "MISCONF") { 503 } else { 400 };
    let problem = serde_json::json!({ "code": code }).to_string().into_bytes();
    Answer { status, problem, ..Answer::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: every operation is the command that Redis has for it.
    #[test]
    fn requests() {
        let written = |operation, ttl_ms| {
            let writer = Writer { key_prefix: "a:".to_owned(), ttl_ms };
            let mut output = Vec::new();
            writer.write(&Request { operation, key: 0xAB, value: 1..4 }, b"-xyz-", &mut output);
            String::from_utf8(output).expect("text")
        };
        let key = "$18\r\na:00000000000000ab\r\n";
        assert_eq!(written(Operation::Get, None), format!("*2\r\n$3\r\nGET\r\n{key}"));
        let set = format!("$3\r\nSET\r\n{key}$3\r\nxyz\r\n");
        assert_eq!(written(Operation::Set, None), format!("*3\r\n{set}"));
        assert_eq!(written(Operation::Set, Some(50)), format!("*5\r\n{set}$2\r\nPX\r\n$2\r\n50\r\n"));
        let counter = "$26\r\na:counter-00000000000000ab\r\n";
        assert_eq!(written(Operation::Incr, None), format!("*2\r\n$4\r\nINCR\r\n{counter}"));
    }

    /// Goal: replies are parsed correctly, however the bytes are split.
    #[test]
    fn replies() {
        let bytes = b"+OK\r\n:12\r\n$-1\r\n$5\r\nab\r\nc\r\n-TRYAGAIN no leader\r\n-ERR x\r\n$0\r\n\r\n";
        for size in 1..=bytes.len() {
            let (mut replies, mut input, mut found) = (Replies::default(), Vec::new(), Vec::new());
            for piece in bytes.chunks(size) {
                input.extend_from_slice(piece);
                while let (used @ 1.., answer) = replies.advance(&input).expect("replies") {
                    input.drain(..used);
                    found.extend(answer.map(|answer| (answer.status, answer.body_bytes)));
                }
            }
            assert_eq!(found, [(200, 0), (200, 0), (404, 0), (200, 5), (503, 0), (400, 0), (200, 0)]);
        }
        assert_eq!(Replies::default().advance(b"HTTP/1.1 200 OK\r\n"), Err(Malformed::Syntax));
    }
}
