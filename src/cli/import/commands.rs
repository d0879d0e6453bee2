//! Reads the commands of an append-only file or a replication stream.

use std::io::{self, BufRead, Read};

use super::value::Words;

/// The longest word of Redis by default.
const MAX_WORD_BYTES: u64 = 512 << 20;
const MAX_LINE_BYTES: u64 = 4_096;

/// Reads a command, and returns it with its length. It has no words for an empty line or an annotation.
pub(super) fn read(source: &mut dyn BufRead) -> io::Result<(Words, u64)> {
    let mut length = 0;
    let head = line(source, &mut length)?;
    let mut words = Words::new();
    if head.is_empty() || head.starts_with('#') {
        return Ok((words, length));
    }
    for _ in 0..number(&head, '*')? {
        let bytes = number(&line(source, &mut length)?, '$')?;
        let mut word = Vec::with_capacity(bytes.min(MAX_LINE_BYTES) as usize);
        length += source.take(bytes).read_to_end(&mut word)? as u64;
        if !line(source, &mut length)?.is_empty() {
            return Err(invalid());
        }
        words.push(word);
    }
    Ok((words, length))
}

/// Reads a line without its end, and adds its bytes to `length`.
pub(super) fn line(source: &mut dyn BufRead, length: &mut u64) -> io::Result<String> {
    let mut line = Vec::new();
    *length += source.take(MAX_LINE_BYTES).read_until(b'\n', &mut line)? as u64;
    match line.last() {
        Some(b'\n') => Ok(String::from_utf8_lossy(line.trim_ascii_end()).into_owned()),
        _ if line.len() as u64 == MAX_LINE_BYTES => Err(invalid()),
        _ => Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the data is truncated")),
    }
}

/// Whether the first word is this name.
pub(super) fn is(words: &[Vec<u8>], name: &str) -> bool {
    words.first().is_some_and(|word| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// The number of the database, if the command is SELECT.
pub(super) fn selected(words: &[Vec<u8>]) -> Option<u64> {
    str::from_utf8(words.get(1).filter(|_| is(words, "select"))?).ok()?.parse().ok()
}

fn number(line: &str, sign: char) -> io::Result<u64> {
    let number = line.strip_prefix(sign).and_then(|digits| digits.parse().ok());
    number.filter(|number| *number <= MAX_WORD_BYTES).ok_or_else(invalid)
}

fn invalid() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "invalid command")
}
