//! Writes replies in the protocol that the client has chosen.

use std::ops::Range;

use bytes::Bytes;

use super::double::Double;
use super::failure::Failure;
use crate::engine::store::Slice;
use crate::model::code::Code;

/// Values of at least this many bytes are not copied into the buffer, but sent from their own memory.
const SHARED_BYTES: usize = 16 << 10;

/// Once the buffer is this long, values from [`MIN_SHARED_BYTES`] on are not copied either.
const LONG_BUFFER_BYTES: usize = 256 << 10;
const MIN_SHARED_BYTES: usize = 128;

/// Elements of more bytes than this are written while they are sent, where that is possible.
const STREAMED_BYTES: u64 = 128 << 10;

/// Writes the name and the value of an element.
pub(crate) type WriteElement = for<'a> fn((&'a [u8], &'a [u8]), &mut Output);

/// The elements that end the last reply, and are not written yet.
#[derive(Clone, Debug)]
pub(crate) struct Tail {
    pub(crate) slice: Slice,
    write: WriteElement,
}

/// The protocol of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Protocol {
    /// RESP2, until a client sends HELLO.
    #[default]
    Two,
    /// RESP3: with maps, sets, doubles and one null.
    Three,
}

/// The code of an encoded reply (`ERR`, `OOM`), if it is an error.
pub(crate) fn error_code(reply: &[u8]) -> Option<&[u8]> {
    reply.strip_prefix(b"-")?.split(|byte| matches!(byte, b' ' | b'\r')).next()
}

/// Replies to send.
#[derive(Debug, Default)]
pub(crate) struct Output {
    /// The protocol of the replies.
    pub(crate) protocol: Protocol,
    buffer: Vec<u8>,
    /// Large values, each with its position in the buffer.
    shared: Vec<(usize, Bytes)>,
    shared_bytes: usize,
    /// The position and the code of each [`Failure`] in the buffer. The errors that a script makes have none.
    failures: Vec<(usize, Code)>,
    /// With a maximum, strings are always copied, and those past it are only counted.
    max_bytes: Option<usize>,
    /// Bytes that did not fit.
    dropped_bytes: usize,
    /// Whether each command runs again by itself if its reply lacks memory.
    pub(crate) repeats_commands: bool,
    /// Whether a reply may have a tail.
    pub(crate) may_stream: bool,
    /// Whether elements that far exceed the maximum only make the output overfull. Counting them would take long.
    pub(crate) is_brief: bool,
    /// Nothing may be written until it is sent.
    pub(crate) tail: Option<Tail>,
}

impl Output {
    /// An empty output.
    pub(crate) fn new(protocol: Protocol) -> Output {
        Output { protocol, ..Output::default() }
    }

    /// An output that keeps at most about `max_bytes`.
    pub(crate) fn bounded(protocol: Protocol, max_bytes: usize) -> Output {
        Output { max_bytes: Some(max_bytes), ..Output::new(protocol) }
    }

    pub(crate) fn reserve(&mut self, bytes: usize) {
        self.buffer.reserve(bytes);
    }

    /// Changes the maximum of a bounded output.
    pub(crate) fn set_max_bytes(&mut self, max_bytes: usize) {
        self.max_bytes = Some(max_bytes);
    }

    /// Ends a reply with elements of a collection. Many become the tail, if the output may have one.
    pub(crate) fn elements(&mut self, mut slice: Slice, write: WriteElement) {
        if self.may_stream && slice.estimated_bytes() > STREAMED_BYTES {
            self.tail = Some(Tail { slice, write });
            return;
        }
        if self.is_brief && self.max_bytes.is_some_and(|max| slice.estimated_bytes() > 4 * max as u64) {
            self.dropped_bytes += self.max_bytes.unwrap_or(0) + 1;
            return;
        }
        slice.take(|pair| {
            write(pair, self);
            true
        });
    }

    /// Writes about this many bytes of the tail.
    pub(crate) fn write_tail(&mut self, bytes: usize) {
        let Some(mut tail) = self.tail.take() else { return };
        let end = self.end() + bytes;
        tail.slice.take(|pair| {
            (tail.write)(pair, self);
            self.end() < end
        });
        self.tail = Some(tail).filter(|tail| !tail.slice.is_empty());
    }

    /// The bytes of a bounded output, with those that it has dropped.
    pub(crate) fn wanted_bytes(&self) -> usize {
        self.buffer.len() + self.dropped_bytes
    }

    /// Whether a bounded output has dropped bytes, or holds more than its maximum.
    pub(crate) fn is_overfull(&self) -> bool {
        self.max_bytes.is_some_and(|max_bytes| self.wanted_bytes() > max_bytes)
    }

    /// Whether the running command will be undone, and run again. It need not change anything.
    pub(crate) fn is_void(&self) -> bool {
        self.repeats_commands && self.is_overfull()
    }

    /// Takes a bounded output back to an earlier [`Output::end`] and [`Output::wanted_bytes`].
    pub(crate) fn truncate(&mut self, end: usize, wanted_bytes: usize) {
        self.buffer.truncate(end);
        self.tail = None;
        self.failures.truncate(self.failures.partition_point(|(at, _)| *at < end));
        self.dropped_bytes = wanted_bytes - end;
    }

    /// The replies of a bounded output.
    pub(crate) fn into_bytes(self) -> Bytes {
        self.buffer.into()
    }

    /// The position and the code of each failure.
    pub(crate) fn failures(&self) -> &[(usize, Code)] {
        &self.failures
    }

    /// Removes the failure at a position, and all that follows it.
    pub(crate) fn cut(&mut self, at: usize) {
        self.truncate(at, at);
        self.shared.retain(|(position, _)| *position <= at);
        self.shared_bytes = self.shared.iter().map(|(_, value)| value.len()).sum();
    }

    /// Replaces the first word of the errors at these ascending positions. All positions are void afterwards.
    pub(crate) fn reword(&mut self, errors: &[usize], word: &[u8]) {
        let old = std::mem::take(&mut self.buffer);
        let mut shared = self.shared.iter_mut().peekable();
        let mut from = 0;
        for start in errors.iter().copied().chain([old.len()]) {
            while let Some((at, _)) = shared.next_if(|(at, _)| *at <= start) {
                *at = *at - from + self.buffer.len();
            }
            self.buffer.extend_from_slice(&old[from..start]);
            from = start;
            if let Some(replaced) = error_code(&old[start..]) {
                self.buffer.push(b'-');
                self.buffer.extend_from_slice(word);
                from += 1 + replaced.len();
            }
        }
        self.failures.clear();
    }

    /// Adds encoded replies. Large ones are sent from their own memory.
    pub(crate) fn encoded(&mut self, replies: Bytes) {
        if replies.len() < SHARED_BYTES {
            return self.buffer.extend_from_slice(&replies);
        }
        self.shared_bytes += replies.len();
        self.shared.push((self.buffer.len(), replies));
    }

    /// As [`Output::encoded`], for a part of `replies`. A short part is not shared first, which would allocate.
    pub(crate) fn encoded_part(&mut self, replies: &Bytes, range: Range<usize>) {
        match range.len() < SHARED_BYTES {
            true => self.buffer.extend_from_slice(&replies[range]),
            false => self.encoded(replies.slice(range)),
        }
    }

    /// The number of bytes to send.
    pub(crate) fn len(&self) -> usize {
        self.buffer.len() + self.shared_bytes
    }

    /// Whether there is nothing to send.
    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The position of the next reply.
    pub(crate) fn end(&self) -> usize {
        self.buffer.len()
    }

    /// The code of the error at a position (`ERR`, `OOM`), if the reply there is one.
    pub(crate) fn error_code(&self, at: usize) -> Option<&[u8]> {
        error_code(self.buffer.get(at..)?)
    }

    /// Forgets everything but the tail. Keeps up to `most` bytes of memory.
    pub(crate) fn clear(&mut self, most: usize) {
        self.buffer.clear();
        self.buffer.shrink_to(most);
        self.shared = Vec::new();
        self.failures = Vec::new();
        self.shared_bytes = 0;
    }

    /// The pieces to send, in order.
    pub(crate) fn pieces(&self) -> impl Iterator<Item = &[u8]> {
        let mut start = 0;
        let before = self.shared.iter().flat_map(move |(at, value)| {
            let own = self.buffer.get(std::mem::replace(&mut start, *at)..*at).unwrap_or_default();
            [own, value]
        });
        let last = self.shared.last().map_or(0, |(at, _)| *at);
        before.chain([self.buffer.get(last..).unwrap_or_default()])
    }

    /// The bytes to send, if they are one piece.
    pub(crate) fn contiguous(&self) -> Option<&[u8]> {
        self.shared.is_empty().then_some(&self.buffer)
    }

    /// Adds the replies of another output as a piece, so that a long reply never needs one large buffer.
    pub(crate) fn append_piece(&mut self, other: &Output) {
        self.shared.push((self.buffer.len(), other.pieces().collect::<Vec<_>>().concat().into()));
        self.shared_bytes += other.len();
    }

    /// Adds the replies of another output.
    pub(crate) fn append(&mut self, other: Output) {
        if self.is_empty() {
            *self = Output { protocol: self.protocol, ..other };
            return;
        }
        let start = self.buffer.len();
        self.tail = other.tail;
        self.buffer.extend_from_slice(&other.buffer);
        self.shared.extend(other.shared.into_iter().map(|(at, value)| (start + at, value)));
        self.shared_bytes += other.shared_bytes;
        self.failures.extend(other.failures.into_iter().map(|(at, code)| (start + at, code)));
    }

    /// `+OK`, or another short word.
    pub(crate) fn simple(&mut self, word: &str) {
        self.line(b'+', word.as_bytes());
    }

    /// An error that keeps its code.
    pub(crate) fn fail(&mut self, failure: &Failure) {
        self.failures.push((self.buffer.len(), failure.code));
        self.error(failure.text());
    }

    /// An error: a word in capitals and a text of one line.
    pub(crate) fn error(&mut self, text: &str) {
        self.buffer.push(b'-');
        self.buffer.extend(unbroken(text.as_bytes()));
        self.buffer.extend_from_slice(b"\r\n");
    }

    /// A simple string of any bytes. Line breaks become spaces.
    pub(crate) fn simple_bytes(&mut self, text: &[u8]) {
        self.unbroken_line(b'+', text);
    }

    /// An error of any bytes. Line breaks become spaces.
    pub(crate) fn error_bytes(&mut self, text: &[u8]) {
        self.unbroken_line(b'-', text);
    }

    /// A boolean. RESP2 has none, and gets 1 or 0.
    pub(crate) fn boolean(&mut self, value: bool) {
        match self.protocol {
            Protocol::Two => self.integer(value.into()),
            Protocol::Three => self.line(b'#', if value { b"t" } else { b"f" }),
        }
    }

    /// A number of any length. RESP2 gets a string. Line breaks become spaces.
    pub(crate) fn big_number(&mut self, digits: &[u8]) {
        match self.protocol {
            Protocol::Two => self.bulk(&unbroken(digits).collect::<Vec<_>>()),
            Protocol::Three => self.unbroken_line(b'(', digits),
        }
    }

    /// A string with a format such as `txt`. RESP2 gets the string alone.
    pub(crate) fn verbatim(&mut self, format: [u8; 3], text: &[u8]) {
        let length = "txt:".len() + text.len();
        if self.protocol == Protocol::Two {
            self.bulk(text);
        } else if !self.drops(|| length + "=\r\n\r\n".len() + digits(length)) {
            self.number(b'=', length as i64);
            self.buffer.extend_from_slice(&format);
            self.line(b':', text);
        }
    }

    /// A number.
    pub(crate) fn integer(&mut self, value: i64) {
        self.number(b':', value);
    }

    /// A count.
    pub(crate) fn count(&mut self, value: usize) {
        self.integer(value as i64);
    }

    /// A floating-point number. RESP2 has none, and gets a string.
    pub(crate) fn double(&mut self, value: f64) {
        self.double_text(Double::new(value).as_bytes());
    }

    /// As [`Output::double`], for a number in another layout.
    pub(crate) fn double_text(&mut self, text: &[u8]) {
        if self.protocol == Protocol::Two {
            self.bulk(text);
        } else if !self.drops(|| text.len() + ",\r\n".len()) {
            self.line(b',', text);
        }
    }

    /// A floating-point number as a string, in both protocols.
    pub(crate) fn double_as_bulk(&mut self, value: f64) {
        self.bulk(Double::new(value).as_bytes());
    }

    /// A string of any bytes.
    #[inline]
    pub(crate) fn bulk(&mut self, value: &[u8]) {
        if self.drops(|| value.len() + "$\r\n\r\n".len() + digits(value.len())) {
            return;
        }
        self.buffer.reserve(value.len() + "$536870912\r\n\r\n".len());
        self.number(b'$', value.len() as i64);
        self.buffer.extend_from_slice(value);
        self.buffer.extend_from_slice(b"\r\n");
    }

    /// A string. A large one is sent from its own memory.
    pub(crate) fn value(&mut self, value: &Bytes) {
        let shared_from = if self.buffer.len() < LONG_BUFFER_BYTES { SHARED_BYTES } else { MIN_SHARED_BYTES };
        if value.len() < shared_from || self.max_bytes.is_some() {
            return self.bulk(value);
        }
        self.number(b'$', value.len() as i64);
        self.shared.push((self.buffer.len(), value.clone()));
        self.shared_bytes += value.len();
        self.buffer.extend_from_slice(b"\r\n");
    }

    /// A string, or a null.
    pub(crate) fn bulk_or_null(&mut self, value: Option<impl AsRef<[u8]>>) {
        match value {
            Some(value) => self.bulk(value.as_ref()),
            None => self.null(),
        }
    }

    /// A null in the place of a string.
    pub(crate) fn null(&mut self) {
        self.buffer.extend_from_slice(match self.protocol {
            Protocol::Two => b"$-1\r\n",
            Protocol::Three => b"_\r\n",
        });
    }

    /// A null in the place of an array.
    pub(crate) fn null_array(&mut self) {
        self.buffer.extend_from_slice(match self.protocol {
            Protocol::Two => b"*-1\r\n",
            Protocol::Three => b"_\r\n",
        });
    }

    /// An array; its elements follow.
    pub(crate) fn array(&mut self, length: usize) {
        if !self.drops(|| "*\r\n".len() + digits(length)) {
            self.number(b'*', length as i64);
        }
    }

    /// Pairs; as many names and values follow.
    pub(crate) fn map(&mut self, pairs: usize) {
        match self.protocol {
            Protocol::Two => self.array(pairs * 2),
            Protocol::Three => self.number(b'%', pairs as i64),
        }
    }

    /// An array without order; its elements follow.
    pub(crate) fn set(&mut self, length: usize) {
        match self.protocol {
            Protocol::Two => self.array(length),
            Protocol::Three => self.number(b'~', length as i64),
        }
    }

    /// Data that answers no request; its elements follow.
    pub(crate) fn push(&mut self, length: usize) {
        self.number(if self.protocol == Protocol::Two { b'*' } else { b'>' }, length as i64);
    }

    /// Text for people.
    pub(crate) fn text(&mut self, text: &str) {
        match self.protocol {
            Protocol::Two => self.bulk(text.as_bytes()),
            Protocol::Three => {
                self.number(b'=', text.len() as i64 + 4);
                self.buffer.extend_from_slice(b"txt:");
                self.buffer.extend_from_slice(text.as_bytes());
                self.buffer.extend_from_slice(b"\r\n");
            }
        }
    }

    /// Lines for people: each a simple string.
    pub(crate) fn lines(&mut self, lines: &[&str]) {
        self.array(lines.len());
        lines.iter().for_each(|line| self.simple(line));
    }

    /// Whether a bounded output has no room for this many bytes. If so, it counts them.
    #[inline]
    fn drops(&mut self, bytes: impl FnOnce() -> usize) -> bool {
        let Some(max_bytes) = self.max_bytes else { return false };
        let bytes = bytes();
        let is_dropped = self.wanted_bytes() + bytes > max_bytes;
        if is_dropped {
            self.dropped_bytes += bytes;
        }
        is_dropped
    }

    fn line(&mut self, kind: u8, text: &[u8]) {
        self.buffer.push(kind);
        self.buffer.extend_from_slice(text);
        self.buffer.extend_from_slice(b"\r\n");
    }

    fn unbroken_line(&mut self, kind: u8, text: &[u8]) {
        if !self.drops(|| text.len() + "+\r\n".len()) {
            self.buffer.push(kind);
            self.buffer.extend(unbroken(text));
            self.buffer.extend_from_slice(b"\r\n");
        }
    }

    #[inline]
    fn number(&mut self, kind: u8, value: i64) {
        match value {
            0..10 => self.buffer.extend_from_slice(&[kind, b'0' + value as u8, b'\r', b'\n']),
            10..100 => {
                let (tens, ones) = (b'0' + value as u8 / 10, b'0' + value as u8 % 10);
                self.buffer.extend_from_slice(&[kind, tens, ones, b'\r', b'\n']);
            }
            _ => self.long_number(kind, value),
        }
    }

    fn long_number(&mut self, kind: u8, value: i64) {
        let (mut digits, mut start, mut rest) = ([0; 20], 20, value.unsigned_abs());
        loop {
            start -= 1;
            if let Some(digit) = digits.get_mut(start) {
                *digit = b'0' + (rest % 10) as u8;
            }
            rest /= 10;
            if rest == 0 {
                break;
            }
        }
        self.buffer.push(kind);
        if value < 0 {
            self.buffer.push(b'-');
        }
        self.buffer.extend_from_slice(digits.get(start..).unwrap_or_default());
        self.buffer.extend_from_slice(b"\r\n");
    }
}

/// The text with spaces for line breaks, which would end a reply.
fn unbroken(text: &[u8]) -> impl Iterator<Item = u8> {
    text.iter().map(|&byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { byte })
}

fn digits(number: usize) -> usize {
    (number | 1).ilog10() as usize + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(output: &Output) -> Vec<u8> {
        output.pieces().flatten().copied().collect()
    }

    /// Goal: large values are not copied and stand where they belong, also after outputs were joined.
    #[test]
    fn large_values_keep_their_place() {
        let large = Bytes::from(vec![b'x'; SHARED_BYTES]);
        let mut first = Output::new(Protocol::Two);
        first.integer(i64::MIN);
        first.value(&large);
        let mut second = Output::new(Protocol::Two);
        second.value(&"small".into());
        second.value(&large);
        second.simple("OK");
        first.append(second);
        let bulk = [b"$16384\r\n", &large[..], b"\r\n"].concat();
        let wanted =
            [b":-9223372036854775808\r\n", &bulk[..], b"$5\r\nsmall\r\n", &bulk, b"+OK\r\n"].concat();
        assert_eq!(sent(&first), wanted);
        assert_eq!(first.len(), wanted.len());
        first.clear(0);
        assert!(first.is_empty() && sent(&first).is_empty());
    }

    /// Goal: a bounded output stores nothing past its maximum, and counts exactly the bytes that the replies need.
    #[test]
    fn doubles_and_arrays_count_against_the_maximum() {
        for (protocol, pair) in [
            (Protocol::Two, "*2\r\n$1\r\nm\r\n$3\r\n1.5\r\n"),
            (Protocol::Three, "*2\r\n$1\r\nm\r\n,1.5\r\n"),
        ] {
            let mut output = Output::bounded(protocol, pair.len());
            for _ in 0..3 {
                output.array(2);
                output.bulk(b"m");
                output.double(1.5);
            }
            assert_eq!((sent(&output), output.wanted_bytes()), (pair.into(), 3 * pair.len()));
            assert!(output.is_overfull());
        }
    }

    #[test]
    fn the_protocols_differ_in_nulls_maps_and_sets() {
        let write = |protocol| {
            let mut output = Output::new(protocol);
            output.null();
            output.null_array();
            output.map(1);
            output.set(2);
            output.text("a");
            output.error("ERR two\r\nlines");
            String::from_utf8(sent(&output)).expect("text")
        };
        assert_eq!(write(Protocol::Two), "$-1\r\n*-1\r\n*2\r\n*2\r\n$1\r\na\r\n-ERR two  lines\r\n");
        assert_eq!(write(Protocol::Three), "_\r\n_\r\n%1\r\n~2\r\n=5\r\ntxt:a\r\n-ERR two  lines\r\n");
    }
}
