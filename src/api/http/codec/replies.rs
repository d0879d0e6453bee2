//! [`ReplyEncoder`]: encodes the replies of Redis commands piece by piece as the client reads, and never as a tree.

use std::borrow::Cow;
use std::iter;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use poem::Body;
use rmpv::ValueRef;
use serde_json::{Value, json};

use super::coding::{BYTES_FIELD, Coding};
use super::pieces::streamed;
use crate::engine::commands::{Token, Tokens};

/// A piece of the response ends once it has this size.
const PIECE_BYTES: usize = 256 << 10;

/// Bytes of a string that are encoded at once. Base64 needs a multiple of three.
const TEXT_BYTES: usize = 48 << 10;

/// The only field of an object that stands for an error inside a reply.
const ERROR_FIELD: &str = "error_reply";

/// The markers of MessagePack for an array and a map with a length of 32 bits.
const ARRAY_32: u8 = 0xDD;
const MAP_32: u8 = 0xDF;

const NOT_TEXT: &str =
    "ERR the command has run, but its reply is not valid UTF-8: send the header Upstash-Encoding: base64";

/// The protocol that a reply is encoded for. Each wraps it in `{"result": ...}`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// Kvorum's API. Bytes that are not UTF-8 and errors inside a reply have a form of their own.
    Native(Coding),
    /// Upstash's protocol. An error reply becomes `{"error": ...}`, and an error inside a reply becomes a string, because
    /// clients reject objects there.
    Upstash(Encoding),
}

/// The form of all strings in Upstash's protocol.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Encoding {
    Text,
    Base64,
}

pub(crate) struct ReplyEncoder {
    dialect: Dialect,
    /// The tokens that have not been encoded yet.
    rest: Bytes,
    /// The rest of a JSON string that has been begun.
    text: Option<(Bytes, Encoding)>,
    /// The containers that are not complete, the innermost last.
    open: Vec<Container>,
    piece: Vec<u8>,
}

#[derive(Clone, Copy)]
struct Container {
    shape: Shape,
    /// Its elements. The keys and the values of an object both count.
    length: usize,
    written: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    List,
    Object,
    /// A map as a list of pairs.
    Pairs,
    /// A list of whole replies.
    Replies,
}

impl ReplyEncoder {
    /// The body for one reply.
    pub(crate) fn one(dialect: Dialect, reply: &Bytes) -> Body {
        let mut encoder = ReplyEncoder::new(dialect);
        let mut tokens = Tokens(reply);
        encoder.reply(&mut tokens);
        encoder.into_body(reply.slice_ref(tokens.0))
    }

    /// The body for a list of `count` replies.
    pub(crate) fn list(dialect: Dialect, replies: Bytes, count: usize) -> Body {
        let mut encoder = ReplyEncoder::new(dialect);
        encoder.begin(Shape::Replies, count);
        encoder.into_body(replies)
    }

    fn new(dialect: Dialect) -> ReplyEncoder {
        ReplyEncoder { dialect, rest: Bytes::new(), text: None, open: Vec::new(), piece: Vec::new() }
    }

    /// A body of one piece is sent with its length.
    fn into_body(mut self, rest: Bytes) -> Body {
        self.rest = rest;
        let first = self.next_piece();
        if self.open.is_empty() {
            return first.into();
        }
        let later = iter::from_fn(move || (!self.open.is_empty()).then(|| self.next_piece()));
        streamed(iter::once(first).chain(later))
    }

    fn next_piece(&mut self) -> Bytes {
        let rest = std::mem::take(&mut self.rest);
        let mut tokens = Tokens(&rest);
        self.piece.reserve(PIECE_BYTES.min(2 * rest.len()));
        while self.piece.len() < PIECE_BYTES && !self.open.is_empty() {
            if let Some((text, encoding)) = self.text.take() {
                self.text_part(text, encoding);
                continue;
            }
            match self.advance() {
                Some(Shape::Replies) => self.reply(&mut tokens),
                Some(Shape::Pairs) => self.begin(Shape::List, 2),
                Some(Shape::List | Shape::Object) => self.element(&mut tokens, &rest),
                None => {}
            }
        }
        self.rest = rest.slice_ref(tokens.0);
        std::mem::take(&mut self.piece).into()
    }

    /// Moves to the next element of the innermost container and returns its shape, or closes the container.
    fn advance(&mut self) -> Option<Shape> {
        let container = self.open.last_mut()?;
        let Container { shape, length, written } = *container;
        container.written += 1;
        if written == length {
            self.open.pop();
            self.punctuate(if shape == Shape::Object { b'}' } else { b']' });
            return None;
        }
        if written > 0 {
            self.punctuate(if shape == Shape::Object && written % 2 == 1 { b':' } else { b',' });
        }
        Some(shape)
    }

    /// Begins the object around the next reply, or writes all of it.
    fn reply(&mut self, tokens: &mut Tokens<'_>) {
        let Dialect::Upstash(encoding) = self.dialect else { return self.begin_field("result") };
        let (field, text) = match tokens.clone().next() {
            // Clients expect this one status as it is. They decode every string inside a list.
            Some(Token::Status(b"OK")) => ("result", "OK".into()),
            Some(Token::Error(text)) => ("error", error_text(text)),
            _ if !encoding.can_encode(tokens.0) => ("error", NOT_TEXT.into()),
            _ => return self.begin_field("result"),
        };
        tokens.reply();
        self.begin_field(field);
        self.advance();
        self.write(text.into());
    }

    /// `source` holds the bytes of `tokens`.
    fn element(&mut self, tokens: &mut Tokens<'_>, source: &Bytes) {
        match tokens.next().unwrap_or(Token::Null) {
            Token::Null | Token::Absent => self.write(Value::Null),
            Token::Boolean(value) => self.write(i64::from(value).into()),
            Token::Integer(number) => self.write(number.into()),
            Token::Double(number) if number.is_finite() => self.write(number.into()),
            Token::Double(number) => self.write(number.to_string().into()),
            Token::Error(text) if matches!(self.dialect, Dialect::Native(_)) => {
                self.write(json!({ ERROR_FIELD: String::from_utf8_lossy(text) }));
            }
            Token::String(text)
            | Token::Status(text)
            | Token::Error(text)
            | Token::BigNumber(text)
            | Token::Verbatim { text, .. } => self.string(source.slice_ref(text)),
            Token::Array(length) | Token::Set(length) => self.begin(Shape::List, length),
            Token::Map(pairs) if is_object(tokens.clone(), pairs) => self.begin(Shape::Object, pairs),
            Token::Map(pairs) => self.begin(Shape::Pairs, pairs),
        }
    }

    fn begin(&mut self, shape: Shape, count: usize) {
        let is_object = shape == Shape::Object;
        self.punctuate(if is_object { b'{' } else { b'[' });
        if !self.is_json() {
            self.piece.push(if is_object { MAP_32 } else { ARRAY_32 });
            self.piece.extend((count as u32).to_be_bytes());
        }
        self.open.push(Container { shape, length: if is_object { 2 * count } else { count }, written: 0 });
    }

    /// Begins an object with one field, whose value is the next element.
    fn begin_field(&mut self, name: &str) {
        self.begin(Shape::Object, 1);
        self.advance();
        self.write(name.into());
    }

    fn string(&mut self, bytes: Bytes) {
        let encoding = match self.dialect {
            Dialect::Upstash(encoding) => encoding,
            Dialect::Native(Coding::Json) if str::from_utf8(&bytes).is_ok() => Encoding::Text,
            Dialect::Native(Coding::Json) => {
                self.begin_field(BYTES_FIELD);
                self.advance();
                Encoding::Base64
            }
            Dialect::Native(Coding::MessagePack) => {
                let value = str::from_utf8(&bytes).map_or(ValueRef::Binary(&bytes), ValueRef::from);
                return rmpv::encode::write_value_ref(&mut self.piece, &value)
                    .expect("a Vec takes all that is written");
            }
        };
        self.piece.push(b'"');
        self.text_part(bytes, encoding);
    }

    /// Writes the next part of a JSON string. A whole one could take six times its size.
    fn text_part(&mut self, text: Bytes, encoding: Encoding) {
        let mut part = &text[..text.len().min(TEXT_BYTES)];
        let start = self.piece.len();
        if encoding == Encoding::Base64 {
            self.piece.resize(start + part.len().div_ceil(3) * 4, 0);
            STANDARD.encode_slice(part, &mut self.piece[start..]).expect("the piece has room");
        } else {
            // The whole string is valid, but a part may end inside a character.
            let valid = part.utf8_chunks().next().map_or("", |chunk| chunk.valid());
            serde_json::to_writer(&mut self.piece, valid).expect("a Vec takes all that is written");
            // Without the quotes.
            self.piece.remove(start);
            self.piece.pop();
            part = valid.as_bytes();
        }
        if part.len() < text.len() {
            self.text = Some((text.slice(part.len()..), encoding));
        } else {
            self.piece.push(b'"');
        }
    }

    fn write(&mut self, value: Value) {
        if self.is_json() {
            serde_json::to_writer(&mut self.piece, &value).expect("a Vec takes all that is written");
        } else {
            self.piece.extend(Coding::MessagePack.encode(value));
        }
    }

    fn punctuate(&mut self, mark: u8) {
        if self.is_json() {
            self.piece.push(mark);
        }
    }

    fn is_json(&self) -> bool {
        self.dialect != Dialect::Native(Coding::MessagePack)
    }
}

impl Encoding {
    /// Whether all strings of the first reply have this form. The bytes between them are ASCII.
    pub(crate) fn can_encode(self, replies: &[u8]) -> bool {
        self == Encoding::Base64 || str::from_utf8(Tokens(replies).reply().unwrap_or_default()).is_ok()
    }
}

/// The text of an error reply in Upstash's protocol. Bytes that are not UTF-8 appear as `\xff`.
pub(crate) fn error_text(text: &[u8]) -> Cow<'_, str> {
    str::from_utf8(text).map_or_else(|_| text.escape_ascii().to_string().into(), Cow::from)
}

/// Whether the keys of a map are text, and no client can take the map for bytes or an error.
fn is_object(mut tokens: Tokens<'_>, pairs: usize) -> bool {
    (0..pairs).all(|_| {
        let Some(
            Token::String(key)
            | Token::Status(key)
            | Token::BigNumber(key)
            | Token::Verbatim { text: key, .. },
        ) = tokens.next()
        else {
            return false;
        };
        tokens.reply();
        str::from_utf8(key).is_ok_and(|key| pairs > 1 || ![BYTES_FIELD, ERROR_FIELD].contains(&key))
    })
}
