//! Replies as trees, and the replies to a sequence of commands.

use std::fmt;

use crate::harness::link::{Link, Words};

/// A RESP value. Two values are equal if their bytes are.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reply {
    /// The type byte, and the text. The RESP2 nulls have the type `_`, and their own type byte as the text.
    Scalar(u8, Vec<u8>),
    /// The type byte, and the items. A map has its keys and values in turn.
    Aggregate(u8, Vec<Reply>),
}

impl Reply {
    fn parse(bytes: &mut &[u8]) -> Reply {
        let end = bytes.iter().position(|byte| *byte == b'\n').expect("a line");
        let (kind, line) = (bytes[0], &bytes[1..end - 1]);
        *bytes = &bytes[end + 1..];
        let length = || String::from_utf8_lossy(line).parse::<usize>().expect("a length");
        match kind {
            b'$' | b'*' if line == b"-1" => Reply::Scalar(b'_', vec![kind]),
            b'$' | b'=' => {
                let (text, rest) = bytes.split_at(length());
                *bytes = rest.strip_prefix(b"\r\n").expect("a string ends with CRLF");
                Reply::Scalar(kind, text.to_vec())
            }
            b'*' | b'~' | b'%' => {
                let count = length() * if kind == b'%' { 2 } else { 1 };
                Reply::Aggregate(kind, (0..count).map(|_| Reply::parse(bytes)).collect())
            }
            _ => Reply::Scalar(kind, line.to_vec()),
        }
    }

    pub(super) fn kind(&self) -> u8 {
        let (Reply::Scalar(kind, _) | Reply::Aggregate(kind, _)) = self;
        *kind
    }

    /// Whether the command ran without an error.
    pub(super) fn is_success(&self) -> bool {
        self.kind() != b'-' && !self.is_queued()
    }

    fn is_queued(&self) -> bool {
        matches!(self, Reply::Scalar(b'+', text) if text == b"QUEUED")
    }

    /// The text of a scalar; empty for an aggregate.
    pub(super) fn text(&self) -> String {
        match self {
            Reply::Scalar(_, text) => String::from_utf8_lossy(text).into_owned(),
            Reply::Aggregate(..) => String::new(),
        }
    }

    /// The items of an aggregate; none for a scalar.
    pub(super) fn items(&self) -> &[Reply] {
        match self {
            Reply::Scalar(..) => &[],
            Reply::Aggregate(_, items) => items,
        }
    }

    /// All scalars in order, without nulls.
    pub(super) fn leaves(&self) -> Vec<Reply> {
        match self {
            Reply::Scalar(b'_', _) => Vec::new(),
            Reply::Scalar(..) => vec![self.clone()],
            Reply::Aggregate(_, items) => items.iter().flat_map(Reply::leaves).collect(),
        }
    }

    /// The same tree with the text of each scalar replaced. Nulls and errors stay as they are.
    pub(super) fn map(&self, change: &impl Fn(&[u8]) -> Vec<u8>) -> Reply {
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

/// Sends one command and reads its reply.
pub(super) fn ask(link: &mut Link, command: Words) -> Reply {
    link.send(&[command]);
    Reply::parse(&mut link.reply().as_slice())
}

/// The result of a command.
pub(super) struct Outcome {
    /// For a command of an executed transaction, its part of the reply to EXEC.
    pub(super) reply: Reply,
    pub(super) was_queued: bool,
}

/// Sends commands, and returns the outcome of each.
pub(super) fn play(link: &mut Link, commands: &[Words], is_pipelined: bool) -> Vec<Outcome> {
    if is_pipelined {
        link.send(commands);
    }
    let (mut outcomes, mut queued) = (Vec::<Outcome>::new(), Vec::new());
    for command in commands {
        if !is_pipelined {
            link.send(std::slice::from_ref(command));
        }
        let mut reply = Reply::parse(&mut link.reply().as_slice());
        let (name, was_queued) = (command[0].to_ascii_uppercase(), reply.is_queued());
        match (name.as_slice(), &mut reply) {
            _ if was_queued => queued.push(outcomes.len()),
            (b"MULTI", Reply::Scalar(b'+', _)) => queued.clear(),
            (b"EXEC", Reply::Aggregate(_, items)) => {
                assert_eq!(items.len(), queued.len(), "EXEC returns one reply for each queued command");
                queued.drain(..).zip(items.drain(..)).for_each(|(at, item)| outcomes[at].reply = item);
            }
            _ => {}
        }
        outcomes.push(Outcome { reply, was_queued });
    }
    outcomes
}
