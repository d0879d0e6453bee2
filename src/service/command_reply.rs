//! The reply to a Redis command as a tree, for front-ends that do not speak RESP.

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

impl CommandReply {
    /// Takes one RESP3 reply from the front of `input`. `None` if there is none, or if it holds an error.
    pub(super) fn take(input: &mut Bytes) -> Option<CommandReply> {
        let end = input.iter().position(|byte| *byte == b'\r')?;
        let line = take_line(input, end)?;
        let text = str::from_utf8(line.get(1..)?).ok()?;
        Some(match line.first()? {
            b'_' => CommandReply::Null,
            b':' => CommandReply::Integer(text.parse().ok()?),
            b',' => CommandReply::Double(text.parse().ok()?),
            b'+' => CommandReply::Status(line.slice(1..)),
            b'$' => CommandReply::String(take_line(input, text.parse().ok()?)?),
            b'=' => {
                let text = take_line(input, text.parse().ok()?)?;
                CommandReply::String(text.slice_ref(text.strip_prefix(b"txt:")?))
            }
            b'*' | b'~' => CommandReply::Array(repeat(text, || CommandReply::take(input))?),
            b'%' => CommandReply::Map(repeat(text, || {
                Some((CommandReply::take(input)?, CommandReply::take(input)?))
            })?),
            _ => return None,
        })
    }
}

/// Takes `length` bytes and the line break after them.
fn take_line(input: &mut Bytes, length: usize) -> Option<Bytes> {
    input.get(length..)?.starts_with(b"\r\n").then(|| input.split_to(length + 2).split_to(length))
}

fn repeat<T>(count: &str, mut take: impl FnMut() -> Option<T>) -> Option<Vec<T>> {
    let count = count.parse().ok()?;
    let mut items = Vec::with_capacity(count);
    for _ in 0..count {
        items.push(take()?);
    }
    Some(items)
}

#[cfg(test)]
mod tests {
    use super::CommandReply::{Array, Double, Integer, Map, Null, Status};
    use super::*;

    fn parsed(text: &'static str) -> Option<CommandReply> {
        CommandReply::take(&mut text.into())
    }

    #[test]
    fn every_type_is_parsed() {
        let string = |text: &'static str| CommandReply::String(text.into());
        let text = "*6\r\n_\r\n:-3\r\n,-inf\r\n+OK\r\n=5\r\ntxt:a\r\n%1\r\n$3\r\na\r\n\r\n~1\r\n$0\r\n\r\n";
        let map = Map(vec![(string("a\r\n"), Array(vec![string("")]))]);
        let wanted =
            vec![Null, Integer(-3), Double(f64::NEG_INFINITY), Status("OK".into()), string("a"), map];
        assert_eq!(parsed(text), Some(Array(wanted)));
        for broken in ["", "\r\n", "-ERR\r\n", "*2\r\n:1\r\n", "$3\r\nab\r\n", ":x\r\n"] {
            assert_eq!(parsed(broken), None, "{broken:?}");
        }
    }
}
