//! Parses requests: arrays of bulk strings, or lines of words. No I/O here: bytes in, requests out.
//!
//! ```text
//! *2 CRLF  $3 CRLF GET CRLF  $1 CRLF k CRLF  *1 CRLF  $4 CRLF PI
//! `--------- request: spans of the buffer ---'`-- kept: goes on here when more has come
//! ```
//!
//! A [`Parser`] finds the requests in a buffer and notes the positions of their arguments. It copies nothing and reads
//! no byte twice, even if requests arrive in small pieces. Errors begin with the texts of Redis.

use bytes::{Buf, Bytes, BytesMut};

use super::line::{Line, MAX_LINE_BYTES, number};
use super::skip::Skip;
use super::violation::Violation;
use crate::engine::commands::{Requests, Span, split_words};
use crate::model::limits::{self, MAX_RESULT_BYTES};

/// Most arguments of a request.
const MAX_ARGUMENTS: i64 = limits::MAX_ARGUMENTS as i64;

/// Memory for a word beside its bytes: its span, and the query or command that it becomes.
pub(crate) const WORD_BYTES: usize = 128;

/// Words after which the parser begins no further request until the complete ones are taken.
const WORDS_A_TURN: usize = 1 << 16;

/// Requests up to this size leave their buffer at once. The next connection then reads into the same memory, while
/// they wait for the log.
const MAX_COPIED_BYTES: usize = 1 << 10;

/// Longest request.
pub(crate) const MAX_REQUEST_BYTES: usize = MAX_RESULT_BYTES;

/// Longest argument. The store's limit for values is always lower, so that long values get their own error.
const MAX_BULK_BYTES: i64 = MAX_REQUEST_BYTES as i64;

/// Most arguments, and longest argument, before a client has logged in: enough for the login. As in Redis.
const STRICT: (i64, i64) = (10, 16 << 10);

/// Finds requests in a buffer that grows at its end.
#[derive(Debug, Default)]
pub struct Parser {
    /// The buffer is parsed up to here.
    at: usize,
    /// End of the last complete request.
    whole: usize,
    /// Arguments that the request under way still lacks.
    missing: usize,
    /// Length of the argument whose head was read.
    bulk: Option<usize>,
    spans: Vec<Span>,
    ends: Vec<u32>,
    /// Whether the client has to log in first, and may send no more than a login needs.
    pub(crate) is_strict: bool,
}

impl Parser {
    /// Parses more of the buffer, which begins where [`Parser::take`] has left it. Unquotes inline commands in place.
    ///
    /// # Errors
    /// The rest is no request. [`Parser::take`] still returns the complete requests.
    pub fn advance(&mut self, buffer: &mut [u8]) -> Result<(), Violation> {
        loop {
            if self.missing == 0 {
                let next = buffer.get(self.at).filter(|_| self.spans.len() < WORDS_A_TURN);
                let Some(first) = next else { return Ok(()) };
                let begun = if *first == b'*' { self.array(buffer)? } else { self.inline(buffer)? };
                if !begun {
                    return Ok(());
                }
            }
            while self.missing > 0 {
                if !self.argument(buffer)? {
                    return Ok(());
                }
                if self.missing == 0 {
                    self.end();
                }
            }
        }
    }

    /// Takes the complete requests out of the buffer. Reuses the memory of `used`, the last result.
    pub fn take(&mut self, buffer: &mut BytesMut, used: Requests) -> Requests {
        let Requests { mut spans, mut ends, .. } = used;
        spans.clear();
        ends.clear();
        // The spans of the request under way move with the start of the buffer.
        let taken = self.ends.last().map_or(0, |end| *end as usize);
        let whole = self.whole as u32;
        spans.extend(self.spans.drain(taken..).map(|(start, end)| (start - whole, end - whole)));
        std::mem::swap(&mut self.spans, &mut spans);
        std::mem::swap(&mut self.ends, &mut ends);
        let bytes = if self.whole == buffer.len() && self.whole <= MAX_COPIED_BYTES {
            Bytes::copy_from_slice(&std::mem::take(buffer))
        } else {
            buffer.split_to(self.whole).freeze()
        };
        self.at -= self.whole;
        self.whole = 0;
        Requests { bytes, spans, ends }
    }

    /// The least length of the buffer at which parsing can go on.
    pub fn wanted(&self) -> usize {
        self.bulk.map_or(0, |length| self.at + length + 2)
    }

    /// Whether [`Parser::take`] would remove anything from the buffer.
    pub(crate) fn has_whole(&self) -> bool {
        self.whole > 0
    }

    /// The memory that the parsed words need beside the buffer: to wait, or to run once a request is complete.
    pub(crate) fn parsed_bytes(&self) -> usize {
        self.spans.len() * if self.has_whole() { WORD_BYTES } else { size_of::<Span>() }
    }

    /// The least size of the request under way, in a buffer of `length`. It needs about twice that memory.
    pub(crate) fn expected_bytes(&self, length: usize) -> usize {
        self.wanted().max(length) + (self.spans.len() + self.missing) * WORD_BYTES / 2
    }

    /// Whether the request with a violation that [`Parser::advance`] has just returned is only too large: Redis would read it.
    pub(crate) fn is_only_too_large(&self, violation: &Violation, buffer: &[u8]) -> bool {
        matches!(violation, Violation::ArrayLength | Violation::BulkLength | Violation::TooLarge)
            && !self.is_strict
            && self.bulk.is_none()
            && self.rest().accepts(buffer.get(self.at..).unwrap_or_default())
    }

    /// Gives up the request under way, after the complete ones were taken. Returns its rest.
    pub(crate) fn skip(&mut self, buffer: &mut BytesMut) -> Skip {
        let rest = self.rest();
        buffer.advance(self.at);
        *self = Parser::default();
        rest
    }

    fn rest(&self) -> Skip {
        match self.bulk {
            Some(length) => Skip { arguments: Some(self.missing - 1), bytes: length + 2 },
            None => Skip { arguments: Some(self.missing).filter(|missing| *missing > 0), bytes: 0 },
        }
    }

    /// The text of a violation that [`Parser::advance`] has just returned, with the limit that the request exceeds.
    pub(crate) fn explain(&self, violation: &Violation, buffer: &[u8]) -> String {
        // A length beyond 32 bits comes from no real request.
        let is_length = || matches!(number(buffer, self.at), Line::Number(0..=0xffff_ffff, _));
        let limit = match violation {
            Violation::ArrayLength if is_length() => {
                format!("a command may have at most {MAX_ARGUMENTS} arguments")
            }
            Violation::BulkLength if self.bulk.is_some() => {
                "an argument does not end with CRLF after its length, which counts bytes".to_owned()
            }
            Violation::BulkLength if is_length() => {
                format!("an argument may have at most {MAX_BULK_BYTES} bytes")
            }
            Violation::StrangerArrayLength => {
                format!("before the login, a command may have at most {} arguments", STRICT.0)
            }
            Violation::StrangerBulkLength => {
                format!("before the login, an argument may have at most {} bytes", STRICT.1)
            }
            Violation::LongLine => format!("an inline command may have at most {MAX_LINE_BYTES} bytes"),
            Violation::TooLarge => format!("a command may have at most {MAX_REQUEST_BYTES} bytes"),
            _ => return violation.to_string(),
        };
        format!("{violation}: {limit}")
    }

    fn end(&mut self) {
        self.ends.push(self.spans.len() as u32);
        self.whole = self.at;
    }

    /// Reads the head of an array. `false`: it is incomplete. An empty array is no request.
    fn array(&mut self, buffer: &[u8]) -> Result<bool, Violation> {
        match number(buffer, self.at) {
            Line::Partial if buffer.len() - self.at > MAX_LINE_BYTES => Err(Violation::LongArrayHead),
            Line::Partial => Ok(false),
            Line::Number(count, _) if count > MAX_ARGUMENTS => Err(Violation::ArrayLength),
            Line::Number(count, _) if self.is_strict && count > STRICT.0 => {
                Err(Violation::StrangerArrayLength)
            }
            Line::Number(count, next) => {
                self.at = next;
                self.missing = usize::try_from(count).unwrap_or(0);
                if self.missing == 0 {
                    self.whole = self.at;
                }
                Ok(true)
            }
            Line::Other => Err(Violation::ArrayLength),
        }
    }

    /// Reads an argument. `false`: it is incomplete.
    fn argument(&mut self, buffer: &[u8]) -> Result<bool, Violation> {
        let length = match self.bulk {
            Some(length) => length,
            None => {
                let Some(first) = buffer.get(self.at) else { return Ok(false) };
                let (length, next) = match number(buffer, self.at) {
                    Line::Partial if buffer.len() - self.at > MAX_LINE_BYTES => {
                        return Err(Violation::LongBulkHead);
                    }
                    Line::Partial => return Ok(false),
                    _ if *first != b'$' => return Err(Violation::NoBulk(*first)),
                    Line::Number(length, _) if self.is_strict && length > STRICT.1 => {
                        return Err(Violation::StrangerBulkLength);
                    }
                    Line::Number(length @ 0..=MAX_BULK_BYTES, next) => (length as usize, next),
                    Line::Number(..) | Line::Other => return Err(Violation::BulkLength),
                };
                if next - self.whole + length > MAX_REQUEST_BYTES {
                    return Err(Violation::TooLarge);
                }
                self.at = next;
                *self.bulk.insert(length)
            }
        };
        let end = self.at + length;
        match buffer.get(end..end + 2) {
            None => return Ok(false),
            Some(b"\r\n") => {}
            Some(_) => return Err(Violation::BulkLength),
        }
        self.spans.push((self.at as u32, end as u32));
        self.at = end + 2;
        self.missing -= 1;
        self.bulk = None;
        Ok(true)
    }

    /// Reads a line of words. `false`: it is incomplete.
    fn inline(&mut self, buffer: &mut [u8]) -> Result<bool, Violation> {
        let rest = buffer.get_mut(self.at..).unwrap_or_default();
        let Some(length) = rest.iter().position(|byte| *byte == b'\n') else {
            return if rest.len() > MAX_LINE_BYTES { Err(Violation::LongLine) } else { Ok(false) };
        };
        let line = rest.get_mut(..length).unwrap_or_default();
        let line = match line {
            [line @ .., b'\r'] => line,
            line => line,
        };
        let (start, words) = (self.at as u32, self.spans.len());
        split_words(line, |from, to| self.spans.push((start + from as u32, start + to as u32)))
            .ok_or(Violation::Quotes)?;
        self.at += length + 1;
        if self.spans.len() > words {
            self.end();
        } else {
            self.whole = self.at;
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The words of all requests when the bytes come in pieces of `size`.
    fn read(bytes: &[u8], size: usize) -> (Vec<Vec<Vec<u8>>>, Option<Violation>) {
        let (mut parser, mut buffer, mut used) = (Parser::default(), BytesMut::new(), Requests::default());
        let mut found = Vec::new();
        for piece in bytes.chunks(size.max(1)) {
            buffer.extend_from_slice(piece);
            let result = parser.advance(&mut buffer);
            used = parser.take(&mut buffer, used);
            found.extend(used.iter().map(|request| request.words(0).map(<[u8]>::to_vec).collect()));
            if let Err(violation) = result {
                return (found, Some(violation));
            }
        }
        (found, None)
    }

    /// Goal: requests are the same, whatever pieces they arrive in.
    #[test]
    fn fragments_make_no_difference() {
        let bytes = b"*2\r\n$3\r\nGET\r\n$2\r\n\r\n\r\n*0\r\n\r\nSET a \"b\\x41 c\" ''\r\n*-1\r\n*1\r\n$0\r\n\r\nPING\n*1\r\n$4\r\nPI";
        let words = |words: &[&[u8]]| words.iter().map(|word| word.to_vec()).collect::<Vec<_>>();
        let wanted = vec![
            words(&[b"GET", b"\r\n"]),
            words(&[b"SET", b"a", b"bA c", b""]),
            words(&[b""]),
            words(&[b"PING"]),
        ];
        for size in 1..=bytes.len() {
            assert_eq!(read(bytes, size), (wanted.clone(), None), "pieces of {size}");
        }
    }

    /// Goal: bytes that are no request get the error of Redis, and the requests before them count.
    #[test]
    fn violations_are_named() {
        let cases: [(&[u8], &str); 10] = [
            (b"*x\r\n", "invalid multibulk length"),
            (b"*03\r\n", "invalid multibulk length"),
            (b"*99999999999\r\n", "invalid multibulk length"),
            (b"*1\r\n$-1\r\n", "invalid bulk length"),
            (b"*1\r\n$99999999999999999999\r\n", "invalid bulk length"),
            (b"*1\r\n$999999999\r\n", "invalid bulk length"),
            (b"*1\r\n:3\r\n", "expected '$', got ':'"),
            (b"SET a \"b\r\n", "unbalanced quotes in request"),
            (b"SET a \"b\"c\r\n", "unbalanced quotes in request"),
            (&[b'a'; MAX_LINE_BYTES + 1], "too big inline request"),
        ];
        for (bytes, text) in cases {
            let bytes = [b"PING\r\n", bytes].concat();
            let (found, violation) = read(&bytes, bytes.len());
            assert_eq!((found.len(), violation.map(|v| v.to_string())), (1, Some(text.to_owned())));
        }
    }

    /// Goal: no request grows without end.
    #[test]
    fn a_request_is_bounded() {
        let mut bytes = b"*9\r\n".to_vec();
        for _ in 0..2 {
            bytes.extend_from_slice(format!("${}\r\n", MAX_BULK_BYTES / 2).as_bytes());
            bytes.resize(bytes.len() + MAX_BULK_BYTES as usize / 2, b'x');
            bytes.extend_from_slice(b"\r\n");
        }
        assert_eq!(read(&bytes, bytes.len()).1, Some(Violation::TooLarge));
    }
}
