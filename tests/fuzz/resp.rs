//! Requests of Redis clients. The first byte sets the size of the pieces in which the other bytes arrive.

use bytes::BytesMut;
use kvorum::api::resp::{Parser, Requests, Violation};

/// The words of all requests, and the violation that ended them, if any.
fn read(bytes: &[u8], size: usize) -> (Vec<Vec<Vec<u8>>>, Option<Violation>) {
    let (mut parser, mut buffer, mut used) = (Parser::default(), BytesMut::new(), Requests::default());
    let mut found = Vec::new();
    for piece in bytes.chunks(size) {
        buffer.extend_from_slice(piece);
        let result = parser.advance(&mut buffer);
        used = parser.take(&mut buffer, used);
        for request in used.iter() {
            assert!(request.len() > 0, "a request has words");
            found.push(request.words(0).map(<[u8]>::to_vec).collect());
        }
        if let Err(violation) = result {
            return (found, Some(violation));
        }
    }
    (found, None)
}

/// Requests, however they are cut.
pub fn check(bytes: &[u8]) -> bool {
    let Some((size, bytes)) = bytes.split_first() else { return false };
    let whole = read(bytes, bytes.len().max(1));
    let cut = read(bytes, usize::from(*size).max(1));
    assert_eq!(cut, whole, "pieces make no difference");
    let (found, violation) = whole;
    let mut again = Vec::new();
    for words in &found {
        again.extend(format!("*{}\r\n", words.len()).bytes());
        for word in words {
            again.extend(format!("${}\r\n", word.len()).bytes());
            again.extend(word);
            again.extend(b"\r\n");
        }
    }
    assert_eq!(read(&again, again.len().max(1)), (found.clone(), None), "every request can be written down");
    violation.is_none() && !found.is_empty()
}
