//! Estimates the memory of a document before it is parsed. One byte of a body can become a hundred in a tree.

use super::coding::Coding;
use super::problem::Refusal;

/// Maximum names and values in a document. The largest batch has fewer.
const MAX_ELEMENTS: usize = 250_000;

/// Memory for a parsed element beside its text.
const ELEMENT_BYTES: usize = 128;

/// The memory that the parsed document needs. Rejects a document with too many elements.
pub(super) fn parsed_bytes(coding: Coding, body: &[u8]) -> Result<usize, Refusal> {
    let elements = match coding {
        Coding::Json => json_elements(body),
        Coding::MessagePack => packed_elements(body),
    };
    if elements > MAX_ELEMENTS {
        return Err(Refusal::invalid(format!(
            "the body exceeds the maximum of {MAX_ELEMENTS} names and values"
        )));
    }
    Ok(body.len() + elements * ELEMENT_BYTES)
}

/// Every element but the first follows a bracket, a comma or a colon.
pub(crate) fn json_elements(body: &[u8]) -> usize {
    let mut elements = 1;
    let mut is_text = false;
    let mut bytes = body.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_text = !is_text,
            b'\\' => _ = bytes.next(),
            b'[' | b'{' | b',' | b':' if !is_text => elements += 1,
            _ => {}
        }
    }
    elements
}

/// Counts up to the first malformed element, where the parser stops too.
fn packed_elements(mut body: &[u8]) -> usize {
    let mut elements = 0;
    while let Some(&marker) = body.first()
        && elements <= MAX_ELEMENTS
    {
        // The elements of an array or a map follow its header.
        let header = match marker {
            0x80..=0x9f => 1,
            0xdc | 0xde => 3,
            0xdd | 0xdf => 5,
            _ if rmpv::decode::read_value_ref(&mut body).is_ok() => 0,
            _ => break,
        };
        body = body.get(header..).unwrap_or_default();
        elements += 1;
    }
    elements
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: both codings count names and values, and nothing inside a text.
    #[test]
    fn elements_are_counted() {
        let document = serde_json::json!({"a": [1, "\",[{:\\", {"b": true}], "c": vec![0; 20]});
        assert_eq!(json_elements(&Coding::Json.encode(document.clone())), 30);
        assert_eq!(packed_elements(&Coding::MessagePack.encode(document)), 30);
    }
}
