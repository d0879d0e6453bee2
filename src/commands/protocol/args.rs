//! Reads the arguments of a request: by position, or with a cursor.

use super::failure::Failure;
use super::request::Request;
use crate::model::{Database, Key};

/// Parses a number in the store's format: no sign but `-`, no leading zeros.
pub fn integer(value: &[u8]) -> Option<i64> {
    let digits = value.strip_prefix(b"-").unwrap_or(value);
    let is_plain = match digits {
        [] => false,
        [b'0'] => value.len() == 1,
        [first, ..] => *first != b'0' && digits.len() <= 19 && digits.iter().all(u8::is_ascii_digit),
    };
    if !is_plain {
        return None;
    }
    str::from_utf8(value).ok()?.parse().ok()
}

impl<'a> Request<'a> {
    /// The key at that position, in the request's database.
    pub(crate) fn key(&self, at: usize) -> Result<Key, Failure> {
        Ok(Key::new(self.share(at))?.in_database(self.database))
    }

    pub(crate) fn integer(&self, at: usize) -> Result<i64, Failure> {
        integer(self.word(at)).ok_or(Failure::NOT_AN_INTEGER)
    }

    /// Whether the word at that position is `name`, in any case.
    pub(crate) fn is(&self, at: usize, name: &str) -> bool {
        self.word(at).eq_ignore_ascii_case(name.as_bytes())
    }

    /// A cursor over the words from a position on.
    pub(crate) fn args(&self, from: usize) -> Args<'a> {
        Args { request: *self, at: from }
    }
}

/// The arguments that are not read yet. Reading past their end is a syntax error.
#[derive(Clone, Copy)]
pub(crate) struct Args<'a> {
    request: Request<'a>,
    at: usize,
}

impl<'a> Args<'a> {
    pub(crate) fn len(&self) -> usize {
        self.request.len().saturating_sub(self.at)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Skips the next word if it is `name`, in any case.
    pub(crate) fn flag(&mut self, name: &str) -> bool {
        let is_next = !self.is_empty() && self.request.is(self.at, name);
        self.at += usize::from(is_next);
        is_next
    }

    /// As [`Args::flag`], but only if at least `values` words follow it.
    pub(crate) fn option(&mut self, name: &str, values: usize) -> bool {
        self.len() > values && self.flag(name)
    }

    /// Skips a word, and returns its position.
    pub(crate) fn skip(&mut self) -> Result<usize, Failure> {
        if self.is_empty() {
            return Err(Failure::SYNTAX);
        }
        self.at += 1;
        Ok(self.at - 1)
    }

    pub(crate) fn word(&mut self) -> Result<&'a [u8], Failure> {
        let at = self.skip()?;
        Ok(self.request.word(at))
    }

    pub(crate) fn integer(&mut self) -> Result<i64, Failure> {
        integer(self.word()?).ok_or(Failure::NOT_AN_INTEGER)
    }

    pub(crate) fn database(&mut self) -> Result<Database, Failure> {
        let number = self.integer()?;
        if i32::try_from(number).is_err() {
            return Err(Failure::of(
                "ERR value is out of range, value must between -2147483648 and 2147483647",
            ));
        }
        Database::new(number).map_err(|_| Failure::of("ERR DB index is out of range"))
    }

    /// Checks that no word is left.
    pub(crate) fn finish(self) -> Result<(), Failure> {
        if self.is_empty() { Ok(()) } else { Err(Failure::SYNTAX) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_have_one_spelling() {
        for number in [0, 1, -1, 10, i64::MAX, i64::MIN] {
            assert_eq!(integer(number.to_string().as_bytes()), Some(number));
        }
        for text in ["", "-", "+1", "01", "-0", "-01", " 1", "1 ", "1.0", "9223372036854775808", "1e3"] {
            assert_eq!(integer(text.as_bytes()), None, "{text:?}");
        }
    }
}
