//! The Redis protocol: commands as bytes, and replies as trees.

use std::fmt;
use std::io::{self, BufRead, ErrorKind};

/// A RESP value. Two values are equal if their bytes are.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reply {
    /// The type byte, and the text. The RESP2 nulls have the type `_`, and their own type byte as the text.
    Scalar(u8, Vec<u8>),
    /// The type byte, and the items. A map has its keys and values in turn.
    Aggregate(u8, Vec<Reply>),
}

impl Reply {
    /// Reads one reply, and appends its bytes to `raw`. Fails if the input ends first, and panics if it is not RESP.
    pub(crate) fn read(input: &mut impl BufRead, raw: &mut Vec<u8>) -> io::Result<Reply> {
        let start = raw.len();
        input.read_until(b'\n', raw)?;
        let (kind, line) = match &raw[start..] {
            [kind, line @ .., b'\r', b'\n'] => (*kind, line.to_vec()),
            line @ [.., b'\n'] => panic!("no line of RESP: {}", line.escape_ascii()),
            part => return Err(io::Error::new(ErrorKind::UnexpectedEof, part.escape_ascii().to_string())),
        };
        let length = || String::from_utf8_lossy(&line).parse::<usize>().expect("a length");
        Ok(match kind {
            b'$' | b'*' if line == b"-1" => Reply::Scalar(b'_', vec![kind]),
            b'$' | b'=' => {
                let mut text = vec![0; length() + 2];
                input.read_exact(&mut text)?;
                raw.extend_from_slice(&text);
                assert_eq!(text.split_off(length()), b"\r\n", "a string has its announced length");
                Reply::Scalar(kind, text)
            }
            b'*' | b'~' | b'%' | b'>' => {
                let count = length() * if kind == b'%' { 2 } else { 1 };
                Reply::Aggregate(kind, (0..count).map(|_| Reply::read(input, raw)).collect::<Result<_, _>>()?)
            }
            _ => Reply::Scalar(kind, line),
        })
    }

    pub(crate) fn kind(&self) -> u8 {
        let (Reply::Scalar(kind, _) | Reply::Aggregate(kind, _)) = self;
        *kind
    }

    /// Whether the command ran without an error.
    pub(crate) fn is_success(&self) -> bool {
        self.kind() != b'-' && !self.is_queued()
    }

    pub(crate) fn is_queued(&self) -> bool {
        matches!(self, Reply::Scalar(b'+', text) if text == b"QUEUED")
    }

    /// The text of a scalar; empty for an aggregate.
    pub(crate) fn text(&self) -> String {
        match self {
            Reply::Scalar(_, text) => String::from_utf8_lossy(text).into_owned(),
            Reply::Aggregate(..) => String::new(),
        }
    }

    /// The items of an aggregate; none for a scalar.
    pub(crate) fn items(&self) -> &[Reply] {
        match self {
            Reply::Scalar(..) => &[],
            Reply::Aggregate(_, items) => items,
        }
    }

    /// All scalars in order, without nulls.
    pub(crate) fn leaves(&self) -> Vec<Reply> {
        match self {
            Reply::Scalar(b'_', _) => Vec::new(),
            Reply::Scalar(..) => vec![self.clone()],
            Reply::Aggregate(_, items) => items.iter().flat_map(Reply::leaves).collect(),
        }
    }

    /// The same tree with the text of each scalar replaced. Nulls and errors stay as they are.
    pub(crate) fn map(&self, change: &impl Fn(&[u8]) -> Vec<u8>) -> Reply {
        match self {
            Reply::Scalar(b'_' | b'-', _) => self.clone(),
            Reply::Scalar(kind, text) => Reply::Scalar(*kind, change(text)),
            Reply::Aggregate(kind, items) => {
                Reply::Aggregate(*kind, items.iter().map(|item| item.map(change)).collect())
            }
        }
    }
}

impl fmt::Debug for Reply {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reply::Scalar(kind, text) => write!(formatter, "{}{}", char::from(*kind), text.escape_ascii()),
            Reply::Aggregate(kind, items) => {
                write!(formatter, "{}{}{items:?}", char::from(*kind), items.len())
            }
        }
    }
}

/// Appends a command to `bytes`.
pub(crate) fn encode(words: &[impl AsRef<[u8]>], bytes: &mut Vec<u8>) {
    bytes.extend(format!("*{}\r\n", words.len()).bytes());
    for word in words.iter().map(AsRef::as_ref) {
        bytes.extend(format!("${}\r\n", word.len()).bytes());
        bytes.extend(word);
        bytes.extend(b"\r\n");
    }
}
