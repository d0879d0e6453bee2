//! The reply to a Redis command, for front-ends that do not speak RESP.
//!
//! A tree is the convenient form. It can take ten times the memory of the encoded reply, so a front-end that passes on
//! replies of any size reads [`Tokens`] instead.

use bytes::Bytes;

/// A reply that is no error. Strings share the memory of the encoded reply.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum CommandReply {
    Null,
    Integer(i64),
    /// It may be infinite.
    Double(f64),
    String(Bytes),
    /// A short word, such as `OK`.
    Status(Bytes),
    /// An array or a set.
    Array(Vec<CommandReply>),
    Map(Vec<(CommandReply, CommandReply)>),
}

/// A part of a reply.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Token {
    Null,
    Integer(i64),
    Double(f64),
    String(Bytes),
    Status(Bytes),
    /// This many elements follow.
    Array(usize),
    /// This many pairs of a key and a value follow.
    Map(usize),
}

/// Reads replies in RESP3. It ends early at an error reply.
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

    /// Reads one whole reply.
    pub(super) fn tree(&mut self) -> Option<CommandReply> {
        Some(match self.next()? {
            Token::Null => CommandReply::Null,
            Token::Integer(number) => CommandReply::Integer(number),
            Token::Double(number) => CommandReply::Double(number),
            Token::String(bytes) => CommandReply::String(bytes),
            Token::Status(bytes) => CommandReply::Status(bytes),
            Token::Array(length) => {
                CommandReply::Array((0..length).map(|_| self.tree()).collect::<Option<_>>()?)
            }
            Token::Map(pairs) => {
                CommandReply::Map((0..pairs).map(|_| self.tree().zip(self.tree())).collect::<Option<_>>()?)
            }
        })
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
        let text = str::from_utf8(line.get(1..)?).ok()?;
        Some(match line.first()? {
            b'_' => Token::Null,
            b':' => Token::Integer(text.parse().ok()?),
            b',' => Token::Double(text.parse().ok()?),
            b'+' => Token::Status(line.slice(1..)),
            b'$' => Token::String(self.line(text.parse().ok()?)?),
            b'=' => {
                let text = self.line(text.parse().ok()?)?;
                Token::String(text.slice_ref(text.strip_prefix(b"txt:")?))
            }
            b'*' | b'~' => Token::Array(text.parse().ok()?),
            b'%' => Token::Map(text.parse().ok()?),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::CommandReply::{Array, Double, Integer, Map, Null, Status};
    use super::*;

    const NESTED: &str =
        "*6\r\n_\r\n:-3\r\n,-inf\r\n+OK\r\n=5\r\ntxt:a\r\n%1\r\n$3\r\na\r\n\r\n~1\r\n$0\r\n\r\n";

    #[test]
    fn every_type_is_parsed() {
        let string = |text: &'static str| CommandReply::String(text.into());
        let map = Map(vec![(string("a\r\n"), Array(vec![string("")]))]);
        let wanted =
            vec![Null, Integer(-3), Double(f64::NEG_INFINITY), Status("OK".into()), string("a"), map];
        assert_eq!(Tokens(NESTED.into()).tree(), Some(Array(wanted)));
        for broken in ["", "\r\n", "-ERR\r\n", "*2\r\n:1\r\n", "$3\r\nab\r\n", ":x\r\n"] {
            assert_eq!(Tokens(broken.into()).tree(), None, "{broken:?}");
        }
    }

    #[test]
    fn a_nested_reply_is_skipped_as_a_whole() {
        let mut tokens = Tokens(format!("{NESTED}:7\r\n").into());
        tokens.skip_reply();
        assert_eq!(tokens.collect::<Vec<_>>(), [Token::Integer(7)]);
    }
}
