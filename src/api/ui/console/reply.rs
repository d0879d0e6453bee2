//! Writes a reply in RESP2 as redis-cli does at a terminal.

use crate::api::ui::words::{count, line, quoted, size};
use crate::engine::commands::{Token, Tokens};

/// A reply is cut after this many lines, or after this many bytes of strings and indentation.
const MAX_LINES: usize = 1_000;
const MAX_BYTES: usize = 64 << 10;

/// A reply for people.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Reply {
    pub(super) text: String,
    pub(super) is_error: bool,
    /// Says that the reply is cut, or helps with an error.
    pub(super) note: Option<String>,
}

/// An array whose elements are being written.
struct Array {
    length: usize,
    written: usize,
    /// The column of its numbers.
    indent: usize,
}

impl Reply {
    pub(super) fn plain(text: impl Into<String>) -> Reply {
        Reply { text: text.into(), ..Reply::default() }
    }

    pub(super) fn error(text: &str) -> Reply {
        Reply { text: format!("(error) {}", line(text.as_bytes())), is_error: true, note: None }
    }

    /// `is_report`: a string is a text of several lines, such as that of INFO, and gets no quotes.
    pub(super) fn of(bytes: &[u8], is_report: bool) -> Reply {
        let first = Tokens(bytes).next();
        let (text, is_cut) = match first {
            Some(Token::String(report)) if is_report => write_report(report),
            _ => write(Tokens(bytes)),
        };
        let whole = || match first {
            Some(Token::Array(length)) => {
                format!("{} in {}", count(length as u64, "element"), size(bytes.len() as u64))
            }
            _ => size(bytes.len() as u64),
        };
        let note = is_cut
            .then(|| format!("The reply is cut: it has {}. Ask for a part, or use a Redis client.", whole()));
        Reply { text, is_error: matches!(first, Some(Token::Error(_))), note }
    }
}

/// The text of a report, and whether it is cut.
fn write_report(report: &[u8]) -> (String, bool) {
    let shown = report.get(..MAX_BYTES).unwrap_or(report).trim_ascii_end();
    let mut lines = shown.split(|byte| *byte == b'\n').map(|part| line(part.trim_ascii_end()));
    let text = lines.by_ref().take(MAX_LINES).collect::<Vec<_>>().join("\n");
    (text, report.len() > MAX_BYTES || lines.next().is_some())
}

/// The text of a reply, and whether it is cut. It does not recurse, because a script chooses the depth of its reply.
fn write(tokens: Tokens<'_>) -> (String, bool) {
    let (mut text, mut open) = (String::new(), Vec::<Array>::new());
    let (mut lines, mut room) = (1, MAX_BYTES);
    for token in tokens {
        while open.pop_if(|array| array.written == array.length).is_some() {}
        let mut column = 0;
        if let Some(array) = open.last_mut() {
            let width = array.length.ilog10() as usize + 1;
            column = array.indent + width + 2;
            if room <= column || (array.written > 0 && lines == MAX_LINES) {
                return (text, true);
            }
            if array.written > 0 {
                text += &format!("\n{}", " ".repeat(array.indent));
                lines += 1;
            }
            array.written += 1;
            text += &format!("{:width$}) ", array.written);
            room -= column;
        }
        let (label, bytes, notation): (_, _, fn(&[u8]) -> String) = match token {
            Token::Array(length @ 1..) => {
                open.push(Array { length, written: 0, indent: column });
                continue;
            }
            Token::Array(_) => ("(empty array)".to_owned(), &[][..], line),
            Token::Integer(number) => (format!("(integer) {number}"), &[][..], line),
            Token::Status(status) => (String::new(), status, line),
            Token::Error(error) => ("(error) ".to_owned(), error, line),
            Token::String(string) => (String::new(), string, quoted),
            // RESP2 has no other type.
            _ => ("(nil)".to_owned(), &[][..], line),
        };
        text += &(label + &notation(bytes.get(..room).unwrap_or(bytes)));
        if bytes.len() > room {
            return (text + "…", true);
        }
        room -= bytes.len();
    }
    (text, false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_look_as_in_redis_cli() {
        let text = |reply: &[u8]| Reply::of(reply, false).text;
        assert_eq!(text(b"$5\r\n\"\xff\0\r\n\r\n"), r#""\"\xff\x00\r\n""#);
        assert_eq!([text(b"+OK\r\n"), text(b"$-1\r\n"), text(b"*0\r\n")], ["OK", "(nil)", "(empty array)"]);
        let nested = text(b"*3\r\n$1\r\n0\r\n*2\r\n*2\r\n:1\r\n$0\r\n\r\n*0\r\n-ERR x\r\n");
        assert_eq!(
            nested,
            "1) \"0\"\n2) 1) 1) (integer) 1\n      2) \"\"\n   2) (empty array)\n3) (error) ERR x"
        );
        let ten = text(format!("*10\r\n{}", "+a\r\n".repeat(10)).as_bytes());
        assert!(ten.starts_with(" 1) a\n 2) a") && ten.ends_with("\n10) a"), "{ten}");
        assert_eq!(Reply::of(b"$10\r\n# A\r\nb:1\r\n\r\n", true), Reply::plain("# A\nb:1"));
    }

    #[test]
    fn only_a_reply_beyond_a_limit_is_cut() {
        let array = |length| Reply::of(format!("*{length}\r\n{}", ":1\r\n".repeat(length)).as_bytes(), false);
        assert_eq!(array(MAX_LINES).note, None);
        assert_eq!(array(MAX_LINES + 1).text.lines().count(), MAX_LINES);
        assert!(array(MAX_LINES + 1).note.is_some_and(|note| note.contains("1,001 elements")));
        let string = |length| Reply::of(format!("${length}\r\n{}\r\n", "x".repeat(length)).as_bytes(), false);
        assert_eq!([string(MAX_BYTES).note.is_some(), string(MAX_BYTES + 1).note.is_some()], [false, true]);
        let deep = Reply::of("*2\r\n:1\r\n".repeat(100_000).as_bytes(), false);
        assert!(deep.note.is_some() && deep.text.len() < 2 * MAX_BYTES);
    }
}
