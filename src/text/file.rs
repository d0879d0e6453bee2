//! The reader of secret, password, token, PEM, configuration and batch files.

use std::io;
use std::path::Path;

use super::variable::trim;
use crate::disk::Disk;

/// The byte order mark.
pub(crate) const BOM: &str = "\u{feff}";

/// Maximum size of a file that [`read`] accepts.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// Reads a file or a pipe, and [normalizes](normalize) it.
pub(crate) fn read(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    disk.read_to_end(path, MAX_FILE_BYTES).map(|bytes| normalize(&bytes))
}

/// [Decodes](decode) text, and leaves other bytes unchanged: a secret may be binary, and the notes in a PEM file may
/// have any encoding.
pub(crate) fn normalize(bytes: &[u8]) -> Vec<u8> {
    decode(bytes).map_or_else(|_| bytes.to_vec(), String::into_bytes)
}

/// Converts UTF-8 or UTF-16 to UTF-8 with LF line endings and no byte order marks.
///
/// # Errors
/// The bytes have another encoding. The message names the line.
pub(crate) fn decode(bytes: &[u8]) -> Result<String, String> {
    let converted = utf16(bytes);
    let text = converted.as_deref().map_or_else(|| str::from_utf8(bytes), Ok).map_err(|error| {
        let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
        format!("line {line} is not UTF-8: save the file as UTF-8")
    })?;
    let line_ending = if text.contains('\n') { "\r\n" } else { "\r" };
    // Concatenated files have a mark at the start of each part.
    Ok(text.trim_start_matches(BOM).replace(line_ending, "\n").replace("\n\u{feff}", "\n"))
}

/// The password in a file: its whole first line. Spaces and `#` are part of a password.
pub(crate) fn password(bytes: &[u8]) -> Result<String, String> {
    let text = decode(bytes)?;
    let mut lines = text.lines();
    let password = lines.next().filter(|line| !line.is_empty());
    let password = password.ok_or("the first line contains no password")?;
    if lines.any(|line| !trim(line).is_empty()) {
        tracing::warn!(
            "the password file has several lines: only the first is used, even if it begins with #"
        );
    }
    Ok(password.to_owned())
}

/// The token in a file or variable: the first line that is neither empty nor a `#` comment. It is safe in a header.
pub(crate) fn token(bytes: &[u8]) -> Result<String, String> {
    let text = decode(bytes)?;
    match text.lines().map(trim).enumerate().find(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
        Some((_, line)) if line.bytes().all(|byte| matches!(byte, b' '..=b'~')) => Ok(line.to_owned()),
        Some((at, _)) => {
            Err(format!("line {}: a token must contain only printable ASCII characters", at + 1))
        }
        None => Err("the file contains no token".to_owned()),
    }
}

/// Decodes UTF-16. Without a byte order mark it is recognized if every second byte is zero.
fn utf16(bytes: &[u8]) -> Option<String> {
    let (units, []) = bytes.as_chunks::<2>() else { return None };
    let unit = match units.first()? {
        [0xFF, 0xFE] => u16::from_le_bytes,
        [0xFE, 0xFF] => u16::from_be_bytes,
        _ if units.iter().all(|[_, high]| *high == 0) => u16::from_le_bytes,
        _ if units.iter().all(|[high, _]| *high == 0) => u16::from_be_bytes,
        _ => return None,
    };
    char::decode_utf16(units.iter().copied().map(unit)).collect::<Result<_, _>>().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: every way to save a text gives the same text.
    #[test]
    fn encodings_and_line_endings_do_not_matter() {
        for text in ["ä\nb\n", "\u{feff}ä\r\nb\r\n", "ä\rb\r", "\u{feff}ä\n\u{feff}b\r\n"] {
            let little = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for bytes in [text.as_bytes().to_vec(), little, big] {
                assert_eq!(decode(&bytes).as_deref(), Ok("ä\nb\n"), "{bytes:?}");
            }
        }
        assert!(decode(b"a\nK\xf6ln").unwrap_err().starts_with("line 2 is not UTF-8"));
        assert_eq!(normalize(b"\xff\r\x01"), b"\xff\r\x01");
    }

    /// Goal: a password is taken literally, and a token cannot add a header.
    #[test]
    fn passwords_are_literal_and_tokens_are_trimmed() {
        assert_eq!(password(b"# two words \r\nmore").as_deref(), Ok("# two words "));
        assert!(password(b"\nsecond").is_err());
        assert_eq!(token(b"# for CI\n\n kvorum_1 \r\n").as_deref(), Ok("kvorum_1"));
        assert!(token(b"a\rHost: b\n").is_err() && token(b"# none\n").is_err());
    }
}
