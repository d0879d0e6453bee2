//! Reads replies, and the commands of an append-only file or a replication stream, from a blocking source.

use std::io::{self, BufRead, Read};

use super::header::Header;

/// The longest word of Redis by default.
const MAX_WORD_BYTES: u64 = 512 << 20;
const MAX_LINE_BYTES: u64 = 4_096;

/// An error reply may quote arguments.
const MAX_REPLY_LINE_BYTES: u64 = 64 << 20;
const MAX_DEPTH: usize = 100;

/// A reply.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Value {
    #[default]
    Nil,
    /// The status `OK`.
    Okay,
    Int(i64),
    /// A bulk string, or any other status.
    String(Vec<u8>),
    Array(Vec<Value>),
    Error(String),
}

pub(crate) fn read_value(source: &mut dyn BufRead) -> io::Result<Value> {
    Reader::new(source, MAX_REPLY_LINE_BYTES, "invalid reply").value(0)
}

/// Reads a command, and returns it with its length. It has no words for an empty line or an annotation.
pub(crate) fn read_command(source: &mut dyn BufRead) -> io::Result<(Vec<Vec<u8>>, u64)> {
    let mut reader = Reader::new(source, MAX_LINE_BYTES, "invalid command");
    let line = reader.line()?;
    let count = match Header::parse(line) {
        Ok(Header::Array(Some(count @ ..=MAX_WORD_BYTES))) => count,
        _ if matches!(line, [] | [b'#', ..]) => 0,
        _ => return Err(reader.invalid()),
    };
    let word = |_| match Header::parse(reader.line()?) {
        Ok(Header::Bulk(Some(length @ ..=MAX_WORD_BYTES))) => reader.bulk(length),
        _ => Err(reader.invalid()),
    };
    Ok(((0..count).map(word).collect::<io::Result<_>>()?, reader.consumed))
}

/// Reads a line of a replication stream, without its end.
pub(crate) fn read_line(source: &mut dyn BufRead) -> io::Result<String> {
    Ok(String::from_utf8_lossy(Reader::new(source, MAX_LINE_BYTES, "invalid command").line()?).into_owned())
}

struct Reader<'a> {
    source: &'a mut dyn BufRead,
    max_line_bytes: u64,
    /// The error message for malformed input.
    message: &'static str,
    line: Vec<u8>,
    consumed: u64,
}

impl<'a> Reader<'a> {
    fn new(source: &'a mut dyn BufRead, max_line_bytes: u64, message: &'static str) -> Reader<'a> {
        Reader { source, max_line_bytes, message, line: Vec::new(), consumed: 0 }
    }

    fn value(&mut self, depth: usize) -> io::Result<Value> {
        Ok(match Header::parse(self.line()?) {
            Ok(Header::Bulk(None) | Header::Array(None)) => Value::Nil,
            Ok(Header::Status(b"OK")) => Value::Okay,
            Ok(Header::Status(text)) => Value::String(text.to_vec()),
            Ok(Header::Error(text)) => Value::Error(String::from_utf8_lossy(text).into_owned()),
            Ok(Header::Integer(digits)) if let Ok(number) = String::from_utf8_lossy(digits).parse() => {
                Value::Int(number)
            }
            Ok(Header::Bulk(Some(length))) => Value::String(self.bulk(length)?),
            Ok(Header::Array(Some(count))) if depth < MAX_DEPTH => {
                Value::Array((0..count).map(|_| self.value(depth + 1)).collect::<io::Result<_>>()?)
            }
            _ => return Err(self.invalid()),
        })
    }

    fn bulk(&mut self, length: u64) -> io::Result<Vec<u8>> {
        // The length may be corrupt, so memory grows only with the bytes that arrive.
        let mut bytes = Vec::with_capacity(length.min(MAX_LINE_BYTES) as usize);
        self.consumed += self.source.take(length).read_to_end(&mut bytes)? as u64;
        // A truncated string fails here, because its line break is missing.
        if self.line()?.is_empty() { Ok(bytes) } else { Err(self.invalid()) }
    }

    fn line(&mut self) -> io::Result<&[u8]> {
        self.line.clear();
        self.consumed += self.source.take(self.max_line_bytes).read_until(b'\n', &mut self.line)? as u64;
        match self.line.last() {
            Some(b'\n') => Ok(self.line.trim_ascii_end()),
            _ if self.line.len() as u64 == self.max_line_bytes => Err(self.invalid()),
            _ => Err(io::ErrorKind::UnexpectedEof.into()),
        }
    }

    fn invalid(&self) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, self.message)
    }
}

#[cfg(test)]
mod tests {
    use super::Value::{Array, Error, Int, Nil, Okay};
    use super::*;
    use crate::tools::client::{Cmd, cmd};

    /// Goal: each type is read, and truncated input differs from malformed input.
    #[test]
    fn replies() {
        let bytes = b"*5\r\n+OK\r\n:-2\r\n*2\r\n$-1\r\n*-1\r\n-ERR x\r\n$3\r\na\r\n\r\n";
        let items =
            [Okay, Int(-2), Array(vec![Nil, Nil]), Error("ERR x".into()), Value::String("a\r\n".into())];
        let read = |bytes: &[u8]| read_value(&mut { bytes }).map_err(|error| error.kind());
        assert_eq!(read(bytes), Ok(Array(items.into())));
        (0..bytes.len()).for_each(|end| assert_eq!(read(&bytes[..end]), Err(io::ErrorKind::UnexpectedEof)));
        for text in ["HTTP/1.1\r\n", ":x\r\n", "$1\r\nab\r\n", &"*1\r\n".repeat(MAX_DEPTH + 1)] {
            assert_eq!(read(text.as_bytes()), Err(io::ErrorKind::InvalidData), "{text:?}");
        }
    }

    /// Goal: an encoded command is read back with its length, and an annotation has no words.
    #[test]
    fn commands() {
        let bytes =
            Cmd::encode(&[cmd("A").arg(-1).arg(None::<&str>).arg(vec![b"bc".to_vec(), vec![]]).take()]);
        assert_eq!(bytes, b"*4\r\n$1\r\nA\r\n$2\r\n-1\r\n$2\r\nbc\r\n$0\r\n\r\n");
        assert_eq!(read_command(&mut &bytes[..]).unwrap(), (["A", "-1", "bc", ""].map(Vec::from).into(), 33));
        assert_eq!(read_command(&mut &b"#TS:1\r\n"[..]).unwrap(), (vec![], 7));
    }
}
