//! Writes requests and parses replies in the protocol of Redis.

use std::io::Write;

use super::answer::{Answer, MAX_HEAD_BYTES, Malformed};
use super::load::{Operation, Request};
use crate::tools::client::{self, ErrorKind, ErrorReply, Header, Scanner};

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

/// Parses at most one reply. Returns the number of bytes used. No request of a run gets an array.
pub(super) fn advance(scanner: &mut Scanner, input: &[u8]) -> Result<(usize, Option<Answer>), Malformed> {
    let (used, header) = scanner.advance(input).map_err(|error| match error {
        client::Malformed::Syntax => Malformed::Syntax,
        client::Malformed::BulkLength => Malformed::NoLength,
    })?;
    let answer = match header {
        None if used == 0 && input.len() >= MAX_HEAD_BYTES => return Err(Malformed::TooLong),
        None => return Ok((used, None)),
        Some(Header::Array(_)) => return Err(Malformed::Syntax),
        Some(Header::Bulk(None)) => missing(),
        Some(Header::Bulk(Some(body_bytes))) => Answer { status: 200, body_bytes, ..Answer::default() },
        Some(Header::Status(_) | Header::Integer(_)) => Answer { status: 200, ..Answer::default() },
        Some(Header::Error(text)) => refused(&String::from_utf8_lossy(text)),
    };
    Ok((used, Some(answer)))
}

/// The HTTP answer for a missing key.
fn missing() -> Answer {
    Answer { status: 404, problem: br#"{"code":"not-found"}"#.to_vec(), ..Answer::default() }
}

/// Maps an error by its first word. A temporary error becomes an answer after which the client waits.
fn refused(text: &str) -> Answer {
    let ErrorReply { kind, code, .. } = ErrorReply::parse(text);
    let status = if kind == ErrorKind::Unavailable { 503 } else { 400 };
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
            let (mut scanner, mut input, mut found) = (Scanner::default(), Vec::new(), Vec::new());
            for piece in bytes.chunks(size) {
                input.extend_from_slice(piece);
                while let (used @ 1.., answer) = advance(&mut scanner, &input).expect("replies") {
                    input.drain(..used);
                    found.extend(answer.map(|answer| (answer.status, answer.body_bytes)));
                }
            }
            assert_eq!(found, [(200, 0), (200, 0), (404, 0), (200, 5), (503, 0), (400, 0), (200, 0)]);
        }
        assert_eq!(advance(&mut Scanner::default(), b"HTTP/1.1 200 OK\r\n"), Err(Malformed::Syntax));
    }
}
