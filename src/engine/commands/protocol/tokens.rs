//! Reads encoded replies, for scripts, for merging the replies of shards, and for front-ends that do not speak RESP.
//!
//! They are read token by token, because a tree can take ten times the memory of the encoded reply.

use std::str::FromStr;

/// A part of a reply.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Token<'a> {
    /// The null of RESP3.
    Null,
    /// A null of RESP2, in the place of a string or an array.
    Absent,
    Boolean(bool),
    Integer(i64),
    /// It may be infinite.
    Double(f64),
    BigNumber(&'a [u8]),
    String(&'a [u8]),
    /// A string with a format such as `txt`.
    Verbatim {
        format: &'a [u8],
        text: &'a [u8],
    },
    /// A short word, such as `OK`.
    Status(&'a [u8]),
    Error(&'a [u8]),
    /// This many elements follow.
    Array(usize),
    Set(usize),
    /// This many pairs of a key and a value follow.
    Map(usize),
}

/// The unread bytes of replies in RESP2 or RESP3. A malformed token ends them.
#[derive(Clone, Debug)]
pub(crate) struct Tokens<'a>(pub(crate) &'a [u8]);

impl<'a> Tokens<'a> {
    /// Passes over one whole reply, and returns its bytes.
    pub(crate) fn reply(&mut self) -> Option<&'a [u8]> {
        let (start, mut left) = (self.0, 1_usize);
        while left > 0 {
            left = match self.next()? {
                Token::Array(length) | Token::Set(length) => left - 1 + length,
                Token::Map(pairs) => left - 1 + 2 * pairs,
                _ => left - 1,
            };
        }
        start.get(..start.len() - self.0.len())
    }

    /// Takes `length` bytes and the line break after them.
    fn line(&mut self, length: usize) -> Option<&'a [u8]> {
        let (line, rest) = self.0.split_at_checked(length)?;
        self.0 = rest.strip_prefix(b"\r\n")?;
        Some(line)
    }
}

impl<'a> Iterator for Tokens<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        let (kind, line) = self.line(self.0.iter().position(|byte| *byte == b'\r')?)?.split_first()?;
        Some(match kind {
            b'_' => Token::Null,
            b'$' | b'*' if line == b"-1" => Token::Absent,
            b'#' => Token::Boolean(line == b"t"),
            b':' => Token::Integer(parse(line)?),
            b',' => Token::Double(parse(line)?),
            b'(' => Token::BigNumber(line),
            b'$' => Token::String(self.line(parse(line)?)?),
            b'=' => {
                let (format, text) = self.line(parse(line)?)?.split_at_checked(3)?;
                Token::Verbatim { format, text: text.strip_prefix(b":")? }
            }
            b'+' => Token::Status(line),
            b'-' => Token::Error(line),
            b'*' => Token::Array(parse(line)?),
            b'~' => Token::Set(parse(line)?),
            b'%' => Token::Map(parse(line)?),
            _ => return None,
        })
    }
}

fn parse<T: FromStr>(text: &[u8]) -> Option<T> {
    str::from_utf8(text).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NESTED: &str =
        "*7\r\n_\r\n*-1\r\n:-3\r\n,-inf\r\n+OK\r\n=5\r\ntxt:a\r\n%1\r\n$3\r\na\r\n\r\n~1\r\n$0\r\n\r\n";

    #[test]
    fn every_type_is_parsed() {
        let numbers = [Token::Null, Token::Absent, Token::Integer(-3), Token::Double(f64::NEG_INFINITY)];
        let texts = [Token::Status(b"OK"), Token::Verbatim { format: b"txt", text: b"a" }];
        let map = [Token::Map(1), Token::String(b"a\r\n"), Token::Set(1), Token::String(b"")];
        let wanted = [&[Token::Array(7)][..], &numbers, &texts, &map].concat();
        assert_eq!(Tokens(NESTED.as_bytes()).collect::<Vec<_>>(), wanted);
        for broken in ["", "\r\n", "?\r\n", "$3\r\nab\r\n", ":x\r\n"] {
            assert_eq!(Tokens(broken.as_bytes()).next(), None, "{broken:?}");
        }
    }

    #[test]
    fn a_nested_reply_is_taken_as_a_whole() {
        let replies = format!("{NESTED}:7\r\n");
        let mut tokens = Tokens(replies.as_bytes());
        assert_eq!(tokens.reply(), Some(NESTED.as_bytes()));
        assert_eq!(tokens.collect::<Vec<_>>(), [Token::Integer(7)]);
    }
}
