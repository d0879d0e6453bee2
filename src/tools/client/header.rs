//! Parses the line that starts each value of RESP2, and classifies error replies.

/// The first line of a value. A length of `None` is a null.
#[derive(Clone, Copy)]
pub(crate) enum Header<'a> {
    Status(&'a [u8]),
    Error(&'a [u8]),
    Integer(&'a [u8]),
    /// This many bytes and a line break follow.
    Bulk(Option<u64>),
    /// This many values follow.
    Array(Option<u64>),
}

/// The reason why a line is no header.
pub(crate) enum Malformed {
    Syntax,
    BulkLength,
}

impl Header<'_> {
    /// Parses a line without its line break.
    pub(super) fn parse(line: &[u8]) -> Result<Header<'_>, Malformed> {
        let length = |digits| str::from_utf8(digits).ok()?.parse().ok();
        Ok(match line {
            b"$-1" | [b'_', ..] => Header::Bulk(None),
            b"*-1" => Header::Array(None),
            [b'$', digits @ ..] => Header::Bulk(Some(length(digits).ok_or(Malformed::BulkLength)?)),
            [b'*', digits @ ..] => Header::Array(Some(length(digits).ok_or(Malformed::Syntax)?)),
            [b':', digits @ ..] => Header::Integer(digits),
            [b'+', text @ ..] => Header::Status(text),
            [b'-', text @ ..] => Header::Error(text),
            _ => return Err(Malformed::Syntax),
        })
    }
}

/// Yields the headers in the bytes that have arrived. It skips bulk strings, so they need not fit into a buffer.
#[derive(Default)]
pub(crate) struct Scanner {
    /// The length of the current bulk string.
    length: u64,
    /// Its remaining bytes, with the line break.
    left: u64,
}

impl Scanner {
    /// Returns the number of bytes used, and at most one header. That of a bulk string comes with its last byte.
    pub(crate) fn advance<'a>(&mut self, input: &'a [u8]) -> Result<(usize, Option<Header<'a>>), Malformed> {
        let mut used = 0;
        if self.left == 0 {
            let Some(end) = input.iter().position(|byte| *byte == b'\n') else { return Ok((0, None)) };
            used = end + 1;
            self.length = match Header::parse(input[..end].strip_suffix(b"\r").ok_or(Malformed::Syntax)?)? {
                Header::Bulk(Some(length)) => length,
                header => return Ok((used, Some(header))),
            };
            self.left = self.length.saturating_add(2);
        }
        let skipped = ((input.len() - used) as u64).min(self.left);
        self.left -= skipped;
        Ok((used + skipped as usize, (self.left == 0).then_some(Header::Bulk(Some(self.length)))))
    }
}

/// The parts of an error reply.
pub(crate) struct ErrorReply<'a> {
    pub(crate) kind: ErrorKind,
    /// The first word.
    pub(crate) code: &'a str,
    pub(crate) detail: &'a str,
}

/// The errors that clients tell apart.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    /// The store cannot serve at present.
    Unavailable,
    /// This server runs a long script, or is a replica.
    NotServing,
    UnknownOutcome,
    OutOfMemory,
    Unauthenticated,
    KeyExists,
    NoScript,
    NoSuchKey,
    UnknownCommand,
    Other,
}

impl ErrorReply<'_> {
    pub(crate) fn parse(text: &str) -> ErrorReply<'_> {
        let (code, detail) = text.split_once(' ').unwrap_or((text, ""));
        let kind = match code {
            "CLUSTERDOWN" | "LOADING" | "MISCONF" | "TRYAGAIN" => ErrorKind::Unavailable,
            "BUSY" | "MASTERDOWN" | "READONLY" => ErrorKind::NotServing,
            "UNKNOWN" => ErrorKind::UnknownOutcome,
            "OOM" => ErrorKind::OutOfMemory,
            "NOAUTH" => ErrorKind::Unauthenticated,
            "BUSYKEY" => ErrorKind::KeyExists,
            "NOSCRIPT" => ErrorKind::NoScript,
            // Redis gives these two only the code `ERR`.
            _ if text.ends_with("no such key") => ErrorKind::NoSuchKey,
            _ if text.contains("unknown command") => ErrorKind::UnknownCommand,
            _ => ErrorKind::Other,
        };
        ErrorReply { kind, code, detail }
    }
}
