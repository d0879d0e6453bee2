//! The reader of secret, password, token, PEM, configuration and batch files.

use std::io;
use std::path::Path;

use super::variable::trim;
use crate::platform::disk::Disk;

/// The byte order mark.
pub(crate) const BOM: &str = "\u{feff}";

/// Maximum size of a file that [`read`] accepts.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// Reads a text file or a pipe, and [normalizes](normalize) it. The caller decides where bytes may have another
/// encoding, such as in comments.
pub(crate) fn read(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    let (bytes, Decoded { text, is_lossy }) = read_decoded(disk, path)?;
    Ok(if is_lossy { bytes } else { text.into_bytes() })
}

/// As [`read`], with U+FFFD for bytes of another encoding.
pub(crate) fn read_lossy(disk: &dyn Disk, path: &Path) -> io::Result<String> {
    Ok(read_decoded(disk, path)?.1.text)
}

/// [Decodes](decode) text, and leaves other bytes unchanged: a secret may be binary.
pub(crate) fn normalize(bytes: &[u8]) -> Vec<u8> {
    let Decoded { text, is_lossy } = Decoded::new(bytes);
    if is_lossy { bytes.to_vec() } else { text.into_bytes() }
}

/// Converts UTF-8, or UTF-16 with a byte order mark, to UTF-8 with LF line endings and no marks.
///
/// # Errors
/// The bytes have another encoding. The message names the line.
pub(crate) fn decode(bytes: &[u8]) -> Result<String, String> {
    let decoded = Decoded::new(bytes).without_zeros()?;
    match decoded.line_of(char::REPLACEMENT_CHARACTER).filter(|_| decoded.is_lossy) {
        Some(line) => Err(format!("line {line} is not UTF-8: save the file as UTF-8")),
        None => Ok(decoded.text),
    }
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

fn read_decoded(disk: &dyn Disk, path: &Path) -> io::Result<(Vec<u8>, Decoded)> {
    let bytes = disk.read_to_end(path, MAX_FILE_BYTES)?;
    let decoded = Decoded::new(&bytes).without_zeros();
    Ok((bytes, decoded.map_err(|reason| io::Error::new(io::ErrorKind::InvalidData, reason))?))
}

/// Text with LF line endings and no byte order marks.
struct Decoded {
    text: String,
    /// Whether U+FFFD has replaced some bytes.
    is_lossy: bool,
}

impl Decoded {
    fn new(bytes: &[u8]) -> Decoded {
        let (text, _, is_lossy) = encoding_rs::UTF_8.decode(bytes);
        let text = text.replace(if text.contains('\n') { "\r\n" } else { "\r" }, "\n");
        // Concatenated files have a mark at the start of each part.
        let lines = text.split_inclusive('\n').flat_map(|line| match line.split_once(BOM) {
            Some((indent, rest)) if indent.trim().is_empty() => [indent, rest],
            _ => ["", line],
        });
        Decoded { text: lines.collect(), is_lossy }
    }

    fn without_zeros(self) -> Result<Decoded, String> {
        match self.line_of('\0') {
            Some(line) => Err(format!(
                "line {line} has a zero byte, so the file is binary, or UTF-16 without a byte order mark: \
                 save it as UTF-8 text"
            )),
            None => Ok(self),
        }
    }

    fn line_of(&self, letter: char) -> Option<usize> {
        Some(self.text.lines().position(|line| line.contains(letter))? + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: every way to save a text gives the same text.
    #[test]
    fn encodings_and_line_endings_do_not_matter() {
        for text in ["ä\nb\n", "ä\r\nb\r\n", "ä\rb\r", "ä\n\u{feff}b\r\n"] {
            let marked = format!("{BOM}{text}");
            let little = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for bytes in [text.as_bytes().to_vec(), marked.into_bytes(), little, big] {
                assert_eq!(decode(&bytes).as_deref(), Ok("ä\nb\n"), "{bytes:?}");
            }
        }
        assert_eq!(decode("\"\u{feff}\u{fffd}\"".as_bytes()).as_deref(), Ok("\"\u{feff}\u{fffd}\""));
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
