//! [`Pieces`]: an encoded document whose control characters are escaped only as the client reads.
//!
//! JSON takes six bytes for a control character. So the document of a bitmap would take six times the memory that its
//! request has reserved.

use std::io::{self, Write};

use bytes::Bytes;
use futures_util::stream;
use poem::Body;
use serde::Serialize;
use serde_json::Value;
use serde_json::ser::{CharEscape, CompactFormatter, Formatter, Serializer};

use super::coding::Coding;

/// This many bytes are escaped at once.
const PIECE_BYTES: usize = 32 << 10;

#[derive(Default)]
pub(crate) struct Pieces {
    rest: Bytes,
    /// The control characters in `rest`, which wait for their escape.
    controls: usize,
}

/// Leaves control characters as they are. Compact JSON has none outside its strings.
struct Unescaped;

impl Formatter for Unescaped {
    fn write_char_escape<W: ?Sized + Write>(&mut self, writer: &mut W, escape: CharEscape) -> io::Result<()> {
        match escape {
            CharEscape::AsciiControl(byte) => writer.write_all(&[byte]),
            short => CompactFormatter.write_char_escape(writer, short),
        }
    }
}

impl Coding {
    /// Appends a document to the bytes for [`Pieces::new`].
    pub(crate) fn append(self, bytes: &mut Vec<u8>, document: Value) {
        match self {
            Coding::Json => document
                .serialize(&mut Serializer::with_formatter(bytes, Unescaped))
                .expect("a JSON value can be written"),
            Coding::MessagePack => bytes.extend(self.encode(document)),
        }
    }

    pub(crate) fn body(self, document: Value) -> Body {
        let mut bytes = Vec::with_capacity(128);
        self.append(&mut bytes, document);
        Pieces::new(self, bytes).into_body()
    }
}

impl Pieces {
    pub(crate) fn new(coding: Coding, bytes: Vec<u8>) -> Pieces {
        let controls =
            if coding == Coding::Json { bytes.iter().filter(|byte| **byte < b' ').count() } else { 0 };
        Pieces { rest: bytes.into(), controls }
    }

    /// A document with few control characters is sent as a whole, with its length.
    pub(crate) fn into_body(mut self) -> Body {
        if self.controls <= PIECE_BYTES { self.next().unwrap_or_default().into() } else { streamed(self) }
    }
}

impl Iterator for Pieces {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        let raw = if self.controls <= PIECE_BYTES {
            std::mem::take(&mut self.rest)
        } else {
            self.rest.split_to(PIECE_BYTES)
        };
        if self.controls == 0 {
            return Some(raw).filter(|raw| !raw.is_empty());
        }
        let mut piece = Vec::with_capacity(raw.len() + 5 * self.controls.min(PIECE_BYTES));
        for &byte in &raw {
            if byte < b' ' {
                self.controls -= 1;
                CompactFormatter
                    .write_char_escape(&mut piece, CharEscape::AsciiControl(byte))
                    .expect("a Vec takes all that is written");
            } else {
                piece.push(byte);
            }
        }
        Some(piece.into())
    }
}

/// A body that takes each piece when the client has read the last one.
pub(crate) fn streamed(pieces: impl Iterator<Item = Bytes> + Send + 'static) -> Body {
    Body::from_bytes_stream(stream::iter(pieces.map(Ok::<_, io::Error>)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pieces_make_the_document() {
        let text: String = (0..=255).map(char::from).collect();
        for (coding, count) in
            [(Coding::Json, 0), (Coding::Json, 1), (Coding::Json, 5_000), (Coding::MessagePack, 5_000)]
        {
            let document = serde_json::json!({ "value": text.repeat(count) });
            let mut bytes = Vec::new();
            coding.append(&mut bytes, document.clone());
            assert!(Pieces::new(coding, bytes).flatten().eq(coding.encode(document)));
        }
    }
}
