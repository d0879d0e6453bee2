//! Lua 5.1 patterns (section 5.4.1 of its manual), matched with a depth limit and within the time limit.
//!
//! The pattern is read while it is matched. As in Lua, a malformed part is an error only if matching reaches it.

use std::ops::Range;

use mlua::{Value, Variadic};

use crate::engine::commands::lua::call::Call;
use crate::engine::commands::lua::fault::{Fallible, Fault, before_nul};

/// Each capture and each repeated or optional item that matched is one level of recursion.
const MAX_RECURSION: usize = 1000;
const MAX_CAPTURES: usize = 32;

#[derive(Clone)]
enum Capture {
    Open(usize),
    Closed(Range<usize>),
    Position(usize),
}

/// Matches one pattern against one subject. `at` is an offset in the subject, `item` one in the pattern.
pub(super) struct Matcher<'a> {
    call: &'a Call<'a>,
    subject: &'a [u8],
    pattern: &'a [u8],
    is_anchored: bool,
    captures: Vec<Capture>,
    depth: usize,
}

impl<'a> Matcher<'a> {
    /// Without `may_anchor`, a leading `^` is an ordinary character.
    pub(super) fn new(
        call: &'a Call<'a>,
        subject: &'a [u8],
        pattern: &'a [u8],
        may_anchor: bool,
    ) -> Fallible<Self> {
        call.spend(pattern.len())?;
        let pattern = before_nul(pattern);
        let is_anchored = may_anchor && pattern.starts_with(b"^");
        let pattern = &pattern[usize::from(is_anchored)..];
        Ok(Matcher { call, subject, pattern, is_anchored, captures: Vec::new(), depth: 0 })
    }

    pub(super) fn is_anchored(&self) -> bool {
        self.is_anchored
    }

    /// The first match at or after `start`.
    pub(super) fn find(&mut self, start: usize) -> Fallible<Option<Range<usize>>> {
        let last = if self.is_anchored { start } else { self.subject.len() };
        for at in start..=last {
            self.captures.clear();
            if let Some(end) = self.descend(at, 0)? {
                return Ok(Some(at..end));
            }
        }
        Ok(None)
    }

    /// A capture of the last match, from 0. In a pattern without captures, the whole match is the first.
    pub(super) fn capture(&self, index: usize, whole: &Range<usize>) -> Fallible<Value> {
        match self.captures.get(index) {
            None if index == 0 => self.call.string(&self.subject[whole.clone()]),
            None => Err(Fault::text("invalid capture index")),
            Some(Capture::Open(_)) => Err(Fault::text("unfinished capture")),
            Some(Capture::Closed(range)) => self.call.string(&self.subject[range.clone()]),
            Some(Capture::Position(at)) => Ok(Value::Integer(*at as i64 + 1)),
        }
    }

    /// The captures of the last match, or `whole` if there are none.
    pub(super) fn captures(&self, whole: Option<&Range<usize>>) -> Fallible<Variadic<Value>> {
        let count = self.captures.len().max(whole.is_some().into());
        (0..count).map(|index| self.capture(index, whole.unwrap_or(&(0..0)))).collect()
    }

    /// Matches the rest of the pattern, and returns the end of the match.
    fn descend(&mut self, at: usize, item: usize) -> Fallible<Option<usize>> {
        if self.depth == MAX_RECURSION {
            return Err(Fault::text("pattern too complex"));
        }
        self.depth += 1;
        let end = self.sequence(at, item);
        self.depth -= 1;
        end
    }

    fn sequence(&mut self, mut at: usize, mut item: usize) -> Fallible<Option<usize>> {
        loop {
            self.call.spend(1)?;
            let (end, next) = match self.pattern[item..] {
                [] => return Ok(Some(at)),
                [b'$'] => return Ok(Some(at).filter(|&at| at == self.subject.len())),
                [b'(', b')', ..] => return self.open(Capture::Position(at), at, item + 2),
                [b'(', ..] => return self.open(Capture::Open(at), at, item + 1),
                [b')', ..] => return self.close(at, item + 1),
                [b'%', b'b', open, close, ..] => (self.balanced(at, open, close)?, item + 4),
                [b'%', b'b', ..] => return Err(Fault::text("unbalanced pattern")),
                [b'%', b'f', b'[', ..] => {
                    let class = self.class(item + 2)?;
                    (self.frontier(at, class), item + 2 + class.len())
                }
                [b'%', b'f', ..] => return Err(Fault::text("missing '[' after '%f' in pattern")),
                [b'%', digit @ b'0'..=b'9', ..] => (self.repetition_of(digit, at)?, item + 2),
                _ => {
                    let class = self.class(item)?;
                    let next = item + class.len();
                    match self.pattern.get(next) {
                        Some(b'*') => return self.longest(class, at, 0..usize::MAX, next + 1),
                        Some(b'+') => return self.longest(class, at, 1..usize::MAX, next + 1),
                        Some(b'-') => return self.shortest(class, at, next + 1),
                        Some(b'?') if self.accepts(class, at)? => {
                            return self.longest(class, at, 0..2, next + 1);
                        }
                        Some(b'?') => (Some(at), next + 1),
                        _ => (self.accepts(class, at)?.then_some(at + 1), next),
                    }
                }
            };
            let Some(end) = end else { return Ok(None) };
            (at, item) = (end, next);
        }
    }

    /// The text of the character class at `item`.
    fn class(&self, item: usize) -> Fallible<&'a [u8]> {
        let rest = &self.pattern[item..];
        match rest {
            [b'%'] => Err(Fault::text("malformed pattern (ends with '%')")),
            [b'%', ..] => Ok(&rest[..2]),
            [b'[', ..] => {
                // The first member may be `]`.
                let mut end = if rest.get(1) == Some(&b'^') { 2 } else { 1 };
                while let Some(&member) = rest.get(end) {
                    end += if member == b'%' { 2 } else { 1 };
                    if rest.get(end) == Some(&b']') {
                        self.call.spend(end)?;
                        return Ok(&rest[..=end]);
                    }
                }
                Err(Fault::text("malformed pattern (missing ']')"))
            }
            _ => Ok(&rest[..1]),
        }
    }

    fn accepts(&self, class: &[u8], at: usize) -> Fallible<bool> {
        self.call.spend(class.len())?;
        Ok(self.subject.get(at).is_some_and(|&byte| is_in_class(class, byte)))
    }

    /// Tries the numbers of repetitions in `counts`, from the highest down.
    fn longest(
        &mut self,
        class: &[u8],
        at: usize,
        counts: Range<usize>,
        next: usize,
    ) -> Fallible<Option<usize>> {
        let mut most = 0;
        while most + 1 < counts.end && self.accepts(class, at + most)? {
            most += 1;
        }
        for count in (counts.start..=most).rev() {
            if let Some(end) = self.descend(at + count, next)? {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }

    fn shortest(&mut self, class: &[u8], mut at: usize, next: usize) -> Fallible<Option<usize>> {
        loop {
            let end = self.descend(at, next)?;
            if end.is_some() || !self.accepts(class, at)? {
                return Ok(end);
            }
            at += 1;
        }
    }

    fn open(&mut self, capture: Capture, at: usize, next: usize) -> Fallible<Option<usize>> {
        if self.captures.len() == MAX_CAPTURES {
            return Err(Fault::text("too many captures"));
        }
        self.captures.push(capture);
        let end = self.descend(at, next)?;
        if end.is_none() {
            self.captures.pop();
        }
        Ok(end)
    }

    fn close(&mut self, at: usize, next: usize) -> Fallible<Option<usize>> {
        let open = self.captures.iter().enumerate().rev().find_map(|(index, capture)| match capture {
            Capture::Open(start) => Some((index, *start)),
            _ => None,
        });
        let (index, start) = open.ok_or_else(|| Fault::text("invalid pattern capture"))?;
        self.captures[index] = Capture::Closed(start..at);
        let end = self.descend(at, next)?;
        if end.is_none() {
            self.captures[index] = Capture::Open(start);
        }
        Ok(end)
    }

    fn balanced(&self, at: usize, open: u8, close: u8) -> Fallible<Option<usize>> {
        if self.subject.get(at) != Some(&open) {
            return Ok(None);
        }
        let mut unclosed = 1_usize;
        for (offset, &byte) in self.subject.iter().enumerate().skip(at + 1) {
            self.call.spend(1)?;
            unclosed = if byte == close { unclosed - 1 } else { unclosed + usize::from(byte == open) };
            if unclosed == 0 {
                return Ok(Some(offset + 1));
            }
        }
        Ok(None)
    }

    /// Both ends of the subject count as a zero byte.
    fn frontier(&self, at: usize, class: &[u8]) -> Option<usize> {
        let is_member = |at: usize| is_in_class(class, self.subject.get(at).copied().unwrap_or(0));
        (!is_member(at.wrapping_sub(1)) && is_member(at)).then_some(at)
    }

    /// Matches the text of an earlier capture.
    fn repetition_of(&self, digit: u8, at: usize) -> Fallible<Option<usize>> {
        match self.captures.get(usize::from(digit.wrapping_sub(b'1'))) {
            Some(Capture::Closed(range)) => {
                self.call.spend(range.len() / 8)?;
                Ok(self.subject[at..].starts_with(&self.subject[range.clone()]).then_some(at + range.len()))
            }
            Some(Capture::Position(_)) => Ok(None),
            _ => Err(Fault::text("invalid capture index")),
        }
    }
}

fn is_in_class(class: &[u8], byte: u8) -> bool {
    match class {
        [b'.'] => true,
        [b'%', letter] => is_in_named_class(*letter, byte),
        [b'[', b'^', members @ .., b']'] => !is_in_set(members, byte),
        [b'[', members @ .., b']'] => is_in_set(members, byte),
        _ => class == [byte],
    }
}

fn is_in_set(mut members: &[u8], byte: u8) -> bool {
    loop {
        let (is_member, rest) = match members {
            [] => return false,
            [b'%', letter, rest @ ..] => (is_in_named_class(*letter, byte), rest),
            [low, b'-', high, rest @ ..] => ((*low..=*high).contains(&byte), rest),
            [member, rest @ ..] => (*member == byte, rest),
        };
        if is_member {
            return true;
        }
        members = rest;
    }
}

/// A capital letter negates its class. Any other character stands for itself.
fn is_in_named_class(letter: u8, byte: u8) -> bool {
    let is_member = match letter.to_ascii_lowercase() {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => matches!(byte, b' ' | b'\t'..=b'\r'),
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return letter == byte,
    };
    is_member != letter.is_ascii_uppercase()
}
