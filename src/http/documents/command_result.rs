//! The reply to a Redis command as a document. It is encoded piece by piece as the client reads, and never as a tree.

use std::iter;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use poem::http::{HeaderValue, header};
use poem::{IntoResponse, Response};
use poem_openapi::registry::{MetaResponses, Registry};
use poem_openapi::{ApiResponse, Object};
use rmpv::ValueRef;
use serde_json::{Value, json};

use crate::commands::{Token, Tokens};
use crate::http::codec::{BYTES_FIELD, Coding, Encoded, Pieces, streamed};

/// A piece of the response ends with the element in which it reaches this size.
const PIECE_BYTES: usize = 256 << 10;

/// The only field of an object that stands for an error inside a reply.
const ERROR_FIELD: &str = "error_reply";

/// The markers of MessagePack for an array and a map with a length of 32 bits.
const ARRAY_32: u8 = 0xDD;
const MAP_32: u8 = 0xDF;

/// Reply to a command.
#[derive(Debug, Object)]
#[oai(rename = "CommandResult")]
struct ResultBody {
    /// The reply as in RESP3: null, a number, a string, a list, or an object for a map. An infinite score is
    /// the string `inf` or `-inf`. Bytes that are not valid UTF-8 are `{"value_base64": "..."}` in JSON and
    /// `bin` in MessagePack. An error inside the reply of a script is `{"error_reply": "..."}`. A map with a key
    /// that is not valid UTF-8, or with the only key `value_base64` or `error_reply`, is a list of `[key, value]`
    /// pairs.
    #[oai(nullable)]
    result: Value,
}

/// The reply to a command on its way to the client.
pub(crate) struct CommandResult {
    coding: Coding,
    /// The rest of the reply, in RESP3.
    reply: Bytes,
    /// The containers that are not complete, the innermost last.
    open: Vec<Container>,
    piece: Vec<u8>,
}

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
}

impl CommandResult {
    pub(crate) fn new(coding: Coding, reply: Bytes) -> CommandResult {
        let mut result = CommandResult { coding, reply, open: Vec::new(), piece: Vec::new() };
        result.begin(Shape::Object, 1);
        result.advance();
        result.write("result".into());
        result
    }

    fn next_piece(&mut self) -> Option<Pieces> {
        let reply = std::mem::take(&mut self.reply);
        let mut tokens = Tokens(&reply);
        while self.piece.len() < PIECE_BYTES && !self.open.is_empty() {
            match self.advance() {
                Some(Shape::Pairs) => self.begin(Shape::List, 2),
                Some(_) => self.element(&mut tokens),
                None => {}
            }
        }
        self.reply = reply.slice_ref(tokens.0);
        (!self.piece.is_empty()).then(|| Pieces::new(self.coding, std::mem::take(&mut self.piece)))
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

    fn element(&mut self, tokens: &mut Tokens<'_>) {
        match tokens.next().unwrap_or(Token::Null) {
            Token::Null | Token::Absent => self.write(Value::Null),
            Token::Boolean(value) => self.write(i64::from(value).into()),
            Token::Integer(number) => self.write(number.into()),
            Token::Double(number) if number.is_finite() => self.write(number.into()),
            Token::Double(number) => self.write(number.to_string().into()),
            Token::String(text)
            | Token::Status(text)
            | Token::BigNumber(text)
            | Token::Verbatim { text, .. } => self.string(text),
            Token::Error(text) => self.write(json!({ ERROR_FIELD: String::from_utf8_lossy(text) })),
            Token::Array(length) | Token::Set(length) => self.begin(Shape::List, length),
            Token::Map(pairs) if is_object(tokens.clone(), pairs) => self.begin(Shape::Object, pairs),
            Token::Map(pairs) => self.begin(Shape::Pairs, pairs),
        }
    }

    fn begin(&mut self, shape: Shape, count: usize) {
        let is_object = shape == Shape::Object;
        self.punctuate(if is_object { b'{' } else { b'[' });
        if self.coding == Coding::MessagePack {
            self.piece.push(if is_object { MAP_32 } else { ARRAY_32 });
            self.piece.extend((count as u32).to_be_bytes());
        }
        self.open.push(Container { shape, length: if is_object { 2 * count } else { count }, written: 0 });
    }

    fn string(&mut self, bytes: &[u8]) {
        match (str::from_utf8(bytes), self.coding) {
            (Ok(text), _) => self.write(text.into()),
            (Err(_), Coding::Json) => self.write(json!({ BYTES_FIELD: STANDARD.encode(bytes) })),
            (Err(_), Coding::MessagePack) => {
                rmpv::encode::write_value_ref(&mut self.piece, &ValueRef::Binary(bytes))
                    .expect("a Vec takes all that is written");
            }
        }
    }

    fn write(&mut self, value: Value) {
        self.coding.append(&mut self.piece, value);
    }

    fn punctuate(&mut self, mark: u8) {
        if self.coding == Coding::Json {
            self.piece.push(mark);
        }
    }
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

impl IntoResponse for CommandResult {
    fn into_response(mut self) -> Response {
        let content_type = HeaderValue::from_static(self.coding.media_type());
        let first = self.next_piece().unwrap_or_default();
        let body = if self.open.is_empty() {
            first.into_body()
        } else {
            let pieces = iter::once(first).chain(iter::from_fn(move || self.next_piece()));
            streamed(pieces.flatten())
        };
        Response::builder().header(header::CONTENT_TYPE, content_type).body(body)
    }
}

impl ApiResponse for CommandResult {
    fn meta() -> MetaResponses {
        Encoded::<ResultBody>::meta()
    }

    fn register(registry: &mut Registry) {
        Encoded::<ResultBody>::register(registry);
    }
}
