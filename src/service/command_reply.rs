//! The reply to a Redis command, for front-ends that do not speak RESP.
//!
//! It is read token by token, because a tree can take ten times the memory of the encoded reply.

use bytes::Bytes;

/// A part of a reply. Strings share the memory of the encoded reply.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Token {
    Null,
    Integer(i64),
    /// It may be infinite.
    Double(f64),
    String(Bytes),
    /// A short word, such as `OK`.
    Status(Bytes),
    /// An error inside an array or a map, which only a script can return.
    Error(Bytes),
    /// An array or a set: this many elements follow.
    Array(usize),
    /// This many pairs of a key and a value follow.
    Map(usize),
}

/// Reads replies in RESP3.
#[derive(Clone, Debug)]
pub(crate) struct Tokens(pub(super) Bytes);

impl Tokens {
    /// Passes over one whole reply.
    pub(crate) fn skip_reply(&mut self) {
        let mut left = 1_usize;
        while left > 0 {
            left = match self.next() {
                Some(Token::Array(length)) => left - 1 + length,
                Some(Token::Map(pairs)) => left - 1 + 2 * pairs,
                Some(_) => left - 1,
                None => 0,
            };
        }
    }

    /// Takes `length` bytes and the line break after them.
    fn line(&mut self, length: usize) -> Option<Bytes> {
        self.0.get(length..)?.starts_with(b"\r\n").then(|| self.0.split_to(length + 2).split_to(length))
    }
}

impl Iterator for Tokens {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        let line = self.line(self.0.iter().position(|byte| *byte == b'\r')?)?;
        // Only a script makes these: a boolean, a big number, an error inside an array, or a status of any bytes.
        match &line[..] {
            b"#t" | b"#f" => return Some(Token::Integer(i64::from(line.ends_with(b"t")))),
            [b'+' | b'(', ..] => return Some(Token::Status(line.slice(1..))),
            [b'-', ..] => return Some(Token::Error(line.slice(1..))),
            _ => {}
        }
        let text = str::from_utf8(line.get(1..)?).ok()?;
        Some(match line.first()? {
            b'_' => Token::Null,
            b':' => Token::Integer(text.parse().ok()?),
            b',' => Token::Double(text.parse().ok()?),
            b'$' => Token::String(self.line(text.parse().ok()?)?),
            b'=' => {
                let text = self.line(text.parse().ok()?)?;
                Token::String(text.slice_ref(text.get("txt:".len()..)?))
            }
            b'*' | b'~' => Token::Array(text.parse().ok()?),
            b'%' => Token::Map(text.parse().ok()?),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NESTED: &str =
        "*6\r\n_\r\n:-3\r\n,-inf\r\n+OK\r\n=5\r\ntxt:a\r\n%1\r\n$3\r\na\r\n\r\n~1\r\n$0\r\n\r\n";

    #[test]
    fn every_type_is_parsed() {
        let string = |text: &'static str| Token::String(text.into());
        let scalars = [
            Token::Null,
            Token::Integer(-3),
            Token::Double(f64::NEG_INFINITY),
            Token::Status("OK".into()),
            string("a"),
        ];
        let map = [Token::Map(1), string("a\r\n"), Token::Array(1), string("")];
        let wanted = [&[Token::Array(6)][..], &scalars, &map].concat();
        assert_eq!(Tokens(NESTED.into()).collect::<Vec<_>>(), wanted);
        for broken in ["", "\r\n", "?\r\n", "$3\r\nab\r\n", ":x\r\n"] {
            assert_eq!(Tokens(broken.into()).next(), None, "{broken:?}");
        }
    }

    #[test]
    fn a_nested_reply_is_skipped_as_a_whole() {
        let mut tokens = Tokens(format!("{NESTED}:7\r\n").into());
        tokens.skip_reply();
        assert_eq!(tokens.collect::<Vec<_>>(), [Token::Integer(7)]);
    }
}
