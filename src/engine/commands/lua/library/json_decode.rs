//! `cjson.decode`. Its errors name tokens as Lua CJSON does, because scripts pass them on to clients.

use mlua::Value;

use crate::engine::commands::lua::call::Call;
use crate::engine::commands::lua::context::{MAX_DEPTH, VALUE_STEPS};
use crate::engine::commands::lua::fault::{Fallible, Fault, before_nul};
use crate::engine::commands::lua::settings::JsonSettings;

pub(super) fn decode(call: &Call<'_>, settings: &JsonSettings, text: &[u8]) -> Fallible<Value> {
    if let [0, _, ..] | [_, 0, ..] = text {
        return Err(Fault::text("JSON parser does not support UTF-16 or UTF-32"));
    }
    call.spend(text.len())?;
    let mut decoder = Decoder { call, settings, text: before_nul(text), at: 0, token_start: 0 };
    let first = decoder.token()?;
    let value = call.allocate(|| decoder.value(first, 0))?;
    match decoder.token()? {
        Token::End => Ok(value),
        other => Err(decoder.unexpected("the end", &other)),
    }
}

enum Token {
    /// One of `{}[]:,`.
    Mark(u8),
    Scalar(Value),
    End,
    Invalid(&'static str),
}

struct Decoder<'a> {
    call: &'a Call<'a>,
    settings: &'a JsonSettings,
    text: &'a [u8],
    at: usize,
    /// The offset that an error reports.
    token_start: usize,
}

impl Decoder<'_> {
    fn value(&mut self, token: Token, depth: usize) -> Fallible<Value> {
        match token {
            Token::Scalar(value) => Ok(value),
            Token::Mark(b'{' | b'[') if depth >= self.settings.decode_depth.min(MAX_DEPTH) => {
                Err(Fault::Text(format!(
                    "Found too many nested data structures ({}) at character {}",
                    depth + 1,
                    self.at
                )))
            }
            Token::Mark(b'{') => self.object(depth + 1),
            Token::Mark(b'[') => self.array(depth + 1),
            other => Err(self.unexpected("value", &other)),
        }
    }

    fn object(&mut self, depth: usize) -> Fallible<Value> {
        let table = self.call.lua.create_table()?;
        let mut token = self.token()?;
        if matches!(token, Token::Mark(b'}')) {
            return Ok(Value::Table(table));
        }
        loop {
            let Token::Scalar(key @ Value::String(_)) = token else {
                return Err(self.unexpected("object key string", &token));
            };
            let first = match self.token()? {
                Token::Mark(b':') => self.token()?,
                other => return Err(self.unexpected("colon", &other)),
            };
            table.raw_set(key, self.value(first, depth)?)?;
            token = match self.token()? {
                Token::Mark(b'}') => return Ok(Value::Table(table)),
                Token::Mark(b',') => self.token()?,
                other => return Err(self.unexpected("comma or object end", &other)),
            };
        }
    }

    fn array(&mut self, depth: usize) -> Fallible<Value> {
        let table = self.call.lua.create_table()?;
        let mut token = self.token()?;
        if matches!(token, Token::Mark(b']')) {
            return Ok(Value::Table(table));
        }
        for index in 1.. {
            table.raw_seti(index, self.value(token, depth)?)?;
            token = match self.token()? {
                Token::Mark(b']') => break,
                Token::Mark(b',') => self.token()?,
                other => return Err(self.unexpected("comma or array end", &other)),
            };
        }
        Ok(Value::Table(table))
    }

    fn token(&mut self) -> Fallible<Token> {
        self.call.spend(VALUE_STEPS)?;
        self.at += count(&self.text[self.at..], |byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r'));
        self.token_start = self.at;
        let rest = &self.text[self.at..];
        let (token, length) = match *rest {
            [] => (Token::End, 0),
            [mark @ (b'{' | b'}' | b'[' | b']' | b':' | b','), ..] => (Token::Mark(mark), 1),
            [b'"', ..] => return self.string(),
            _ if rest.starts_with(b"true") => (Token::Scalar(Value::Boolean(true)), 4),
            _ if rest.starts_with(b"false") => (Token::Scalar(Value::Boolean(false)), 5),
            _ if rest.starts_with(b"null") => (Token::Scalar(Value::NULL), 4),
            [first, ..] => {
                let (is_lax, allows_lax) = (is_lax_number(rest), self.settings.decode_invalid == 1);
                if !(matches!(first, b'-' | b'0'..=b'9') || is_lax && allows_lax) {
                    return Ok(Token::Invalid("invalid token"));
                }
                let text = &rest[..number_length(rest)];
                let number = match (is_lax, allows_lax) {
                    (false, _) => str::from_utf8(text).ok().and_then(|text| text.parse().ok()),
                    (true, true) => self.call.to_number(&self.call.string(text)?)?,
                    (true, false) => None,
                };
                match number {
                    Some(number) => (Token::Scalar(Value::Number(number)), text.len()),
                    None => (Token::Invalid("invalid number"), 0),
                }
            }
        };
        self.at += length;
        Ok(token)
    }

    fn string(&mut self) -> Fallible<Token> {
        let mut buffer = self.call.buffer();
        self.at += 1;
        let problem = loop {
            let rest = &self.text[self.at..];
            let (plain, rest) = rest.split_at(count(rest, |byte| !matches!(byte, b'"' | b'\\')));
            self.at += plain.len();
            let (character, length) = match *rest {
                [] => break "unexpected end of string",
                [b'"', ..] => {
                    self.at += 1;
                    if buffer.is_empty() {
                        return self.call.string(plain).map(Token::Scalar);
                    }
                    buffer.push(plain)?;
                    return Ok(Token::Scalar(Value::String(buffer.finish()?)));
                }
                [_, byte @ (b'"' | b'\\' | b'/'), ..] => (char::from(byte), 2),
                [_, b'b', ..] => ('\x08', 2),
                [_, b't', ..] => ('\t', 2),
                [_, b'n', ..] => ('\n', 2),
                [_, b'f', ..] => ('\x0c', 2),
                [_, b'r', ..] => ('\r', 2),
                [_, b'u', ..] => match unicode_escape(rest) {
                    Some(character) => (character, 6 * character.len_utf16()),
                    None => break "invalid unicode escape code",
                },
                _ => break "invalid escape code",
            };
            buffer.push(plain)?;
            buffer.push(character.encode_utf8(&mut [0; 4]).as_bytes())?;
            self.at += length;
        };
        self.token_start = self.at;
        Ok(Token::Invalid(problem))
    }

    fn unexpected(&self, expected: &str, token: &Token) -> Fault {
        let found = match token {
            Token::Mark(b'{') => "T_OBJ_BEGIN",
            Token::Mark(b'}') => "T_OBJ_END",
            Token::Mark(b'[') => "T_ARR_BEGIN",
            Token::Mark(b']') => "T_ARR_END",
            Token::Mark(b':') => "T_COLON",
            Token::Mark(_) => "T_COMMA",
            Token::Scalar(Value::String(_)) => "T_STRING",
            Token::Scalar(Value::Number(_)) => "T_NUMBER",
            Token::Scalar(Value::Boolean(_)) => "T_BOOLEAN",
            Token::Scalar(_) => "T_NULL",
            Token::End => "T_END",
            Token::Invalid(problem) => problem,
        };
        Fault::Text(format!("Expected {expected} but found {found} at character {}", self.token_start + 1))
    }
}

/// The length of the prefix whose bytes pass a test.
fn count(text: &[u8], test: impl Fn(&u8) -> bool) -> usize {
    text.iter().take_while(|byte| test(byte)).count()
}

fn starts_with(text: &[u8], word: &str) -> bool {
    text.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word.as_bytes()))
}

/// Whether the text starts with a number that C reads but JSON forbids.
fn is_lax_number(text: &[u8]) -> bool {
    let unsigned = text.strip_prefix(b"-").unwrap_or(text);
    text.starts_with(b"+")
        || matches!(unsigned, [b'0', b'x' | b'X' | b'0'..=b'9', ..])
        || starts_with(unsigned, "inf")
        || starts_with(unsigned, "nan")
}

/// The length of the prefix that C's `strtod` reads.
fn number_length(text: &[u8]) -> usize {
    let sign = |at: usize| usize::from(matches!(text.get(at), Some(b'+' | b'-')));
    let mut at = sign(0);
    if let Some(word) = ["infinity", "inf", "nan"].iter().find(|word| starts_with(&text[at..], word)) {
        return at + word.len();
    }
    let is_hex = starts_with(&text[at..], "0x") && text.get(at + 2).is_some_and(u8::is_ascii_hexdigit);
    let is_digit = |byte: &u8| if is_hex { byte.is_ascii_hexdigit() } else { byte.is_ascii_digit() };
    at += if is_hex { 2 } else { 0 };
    at += count(&text[at..], is_digit);
    if text.get(at) == Some(&b'.') {
        at += 1 + count(&text[at + 1..], is_digit);
    }
    if starts_with(&text[at..], if is_hex { "p" } else { "e" }) {
        let start = at + 1 + sign(at + 1);
        if let digits @ 1.. = count(&text[start..], u8::is_ascii_digit) {
            return start + digits;
        }
    }
    at
}

/// The character of a `\u` escape, or of two that form a surrogate pair.
fn unicode_escape(text: &[u8]) -> Option<char> {
    let units = text.as_chunks::<6>().0.iter().take(2).map_while(|escape| {
        let mut digits = escape.strip_prefix(b"\\u")?.iter();
        digits.try_fold(0, |unit: u16, &digit| Some(unit << 4 | char::from(digit).to_digit(16)? as u16))
    });
    char::decode_utf16(units).next()?.ok()
}
