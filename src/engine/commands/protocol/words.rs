//! Words of a line, quoted as in a shell: `SET key "two\nlines"`.

/// Finds the words of `line` and unquotes them in place: no word becomes longer. `None` if quotes do not balance.
pub(crate) fn split_words(line: &mut [u8], mut found: impl FnMut(usize, usize)) -> Option<()> {
    let mut at = 0;
    loop {
        while line.get(at).is_some_and(|byte| is_space(*byte)) {
            at += 1;
        }
        if at >= line.len() {
            return Some(());
        }
        let (start, mut end) = (at, at);
        while let Some(byte) = line.get(at).copied().filter(|byte| !is_space(*byte)) {
            if byte == b'"' || byte == b'\'' {
                at = unquote(line, at, &mut end)?;
                break;
            }
            put(line, &mut end, byte);
            at += 1;
        }
        found(start, end);
    }
}

/// Reads the quoted part of a word that begins at `at` and returns where it ends. Nothing but space may follow.
fn unquote(line: &mut [u8], mut at: usize, end: &mut usize) -> Option<usize> {
    let quote = *line.get(at)?;
    at += 1;
    loop {
        let byte = *line.get(at)?;
        if byte == quote {
            let is_alone = line.get(at + 1).is_none_or(|next| is_space(*next));
            return is_alone.then_some(at + 1);
        }
        let next = line.get(at + 1).copied().filter(|_| byte == b'\\');
        let (value, length) = match next {
            Some(b'x') if quote == b'"' => match hexadecimal(line, at + 2) {
                Some(value) => (value, 4),
                None => (b'x', 2),
            },
            Some(escaped) if quote == b'"' => (control(escaped), 2),
            Some(b'\'') => (b'\'', 2),
            _ => (byte, 1),
        };
        put(line, end, value);
        at += length;
    }
}

fn put(line: &mut [u8], end: &mut usize, byte: u8) {
    if let Some(place) = line.get_mut(*end) {
        *place = byte;
    }
    *end += 1;
}

fn control(letter: u8) -> u8 {
    match letter {
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'b' => 0x08,
        b'a' => 0x07,
        other => other,
    }
}

fn hexadecimal(line: &[u8], at: usize) -> Option<u8> {
    let digit = |at: usize| line.get(at).and_then(|byte| char::from(*byte).to_digit(16));
    u8::try_from(digit(at)? * 16 + digit(at + 1)?).ok()
}

/// As the C locale has it.
fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r' | 0x0B | 0x0C | 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Option<Vec<Vec<u8>>> {
        let (mut bytes, mut spans) = (line.as_bytes().to_vec(), Vec::new());
        split_words(&mut bytes, |from, to| spans.push((from, to)))?;
        Some(spans.into_iter().map(|(from, to)| bytes[from..to].to_vec()).collect())
    }

    #[test]
    fn words_are_unquoted() {
        let cases: [(&str, &[&[u8]]); 6] = [
            ("  a  b ", &[b"a", b"b"]),
            (r#""a b" 'c\'d' "" e"#, &[b"a b", b"c'd", b"", b"e"]),
            (r#""\x41\xff\n\q\"""#, &[b"A\xff\nq\""]),
            (r#""\xzz""#, &[b"xzz"]),
            (r#"ab"c d" e"#, &[b"abc d", b"e"]),
            ("", &[]),
        ];
        for (line, wanted) in cases {
            assert_eq!(words(line).expect(line), wanted, "{line}");
        }
        for line in ["\"a", "'a", "\"a\"b", "'a'b", "\"a\\"] {
            assert_eq!(words(line), None, "{line}");
        }
    }
}
