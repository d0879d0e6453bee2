//! Strict percent-encoding: a `%` without two hexadecimal digits after it is an error, not a literal `%`.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

/// The bytes that `text` stands for; `None` if an encoded byte is malformed.
pub(crate) fn decode(text: &str) -> Option<Vec<u8>> {
    let is_escape =
        |rest: &str| matches!(rest.as_bytes(), [a, b, ..] if a.is_ascii_hexdigit() && b.is_ascii_hexdigit());
    text.split('%').skip(1).all(is_escape).then(|| Cow::from(percent_decode_str(text)).into_owned())
}

/// [`decode`], for text.
pub(crate) fn decode_text(text: &str) -> Option<String> {
    String::from_utf8(decode(text)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn well_formed_text_is_decoded() {
        assert_eq!(decode("a%2Fb%00%ff+"), Some(b"a/b\x00\xff+".to_vec()));
        assert_eq!(decode_text("%C3%A4"), Some("\u{e4}".to_owned()));
    }

    #[test]
    fn malformed_text_is_refused() {
        for text in ["%", "%4", "%zz", "a%+1", "%%41"] {
            assert_eq!(decode(text), None, "{text}");
        }
        assert_eq!(decode_text("%ff"), None);
    }
}
