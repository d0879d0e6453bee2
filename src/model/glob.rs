//! Patterns of KEYS, SCAN, CONFIG GET and ACL rules, as Redis reads them: `*`, `?`, `[a-z]`, `[^a]`, `\` before a character.

/// Whether `text` matches `pattern`.
pub(crate) fn matches(pattern: &[u8], text: &[u8]) -> bool {
    let (mut pattern, mut text) = (pattern, text);
    // Where to go on after a mismatch: the last `*` takes one more byte. An earlier `*` never needs to take more, so
    // the time is bounded by the product of the lengths.
    let mut retry: Option<(&[u8], &[u8])> = None;
    loop {
        let step = match (pattern, text) {
            ([b'*', rest @ ..], _) => {
                pattern = rest;
                retry = Some((rest, text));
                continue;
            }
            ([], []) => return true,
            (_, [byte, after @ ..]) => one(pattern, *byte).map(|rest| (rest, after)),
            (_, []) => None,
        };
        match (step, retry) {
            (Some(next), _) => (pattern, text) = next,
            (None, Some((rest, [_, after @ ..]))) => {
                (pattern, text) = (rest, after);
                retry = Some((rest, after));
            }
            (None, _) => return false,
        }
    }
}

/// The rest of the pattern if its first element matches the byte.
fn one(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    let (rest, is_match) = match pattern {
        [] => return None,
        [b'?', rest @ ..] => (rest, true),
        [b'[', rest @ ..] => class(rest, byte),
        [b'\\', escaped, rest @ ..] => (rest, *escaped == byte),
        [literal, rest @ ..] => (rest, *literal == byte),
    };
    is_match.then_some(rest)
}

/// Reads a class after its bracket. A class without an end takes the rest of the pattern.
fn class(pattern: &[u8], byte: u8) -> (&[u8], bool) {
    let (mut rest, is_negated) = match pattern {
        [b'^', rest @ ..] => (rest, true),
        rest => (rest, false),
    };
    let mut is_in = false;
    loop {
        rest = match rest {
            [b'\\', escaped, rest @ ..] => {
                is_in |= *escaped == byte;
                rest
            }
            [b']', rest @ ..] => return (rest, is_in != is_negated),
            [] => return (rest, is_in != is_negated),
            [from, b'-', to, rest @ ..] => {
                is_in |= (*from.min(to)..=*from.max(to)).contains(&byte);
                rest
            }
            [literal, rest @ ..] => {
                is_in |= *literal == byte;
                rest
            }
        }
    }
}

/// The text that every match begins with.
pub(crate) fn prefix(pattern: &[u8]) -> &[u8] {
    let end = pattern.iter().position(|byte| matches!(byte, b'*' | b'?' | b'[' | b'\\'));
    pattern.get(..end.unwrap_or(pattern.len())).unwrap_or_default()
}

/// A text that every match has behind its [`prefix`]. It may be empty.
pub(crate) fn infix(pattern: &[u8]) -> &[u8] {
    let plain = pattern.split(|byte| matches!(byte, b'[' | b'\\')).next().unwrap_or_default();
    plain.split(|byte| matches!(byte, b'*' | b'?')).skip(1).max_by_key(|text| text.len()).unwrap_or_default()
}

/// A printable pattern for the texts that begin with `prefix`. A `?` stands for each byte that cannot be printed.
pub(crate) fn starting_with(prefix: &[u8]) -> String {
    let mut pattern = String::new();
    for chunk in prefix.utf8_chunks() {
        for character in chunk.valid().chars() {
            match character {
                '*' | '?' | '[' | '\\' => pattern.extend(['\\', character]),
                _ if character.is_control() => pattern.push_str(&"?".repeat(character.len_utf8())),
                _ => pattern.push(character),
            }
        }
        pattern.push_str(&"?".repeat(chunk.invalid().len()));
    }
    pattern + "*"
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn every_match_has_the_infix(pattern in r"[ab*?\[\]^\\]{0,6}", text in "[ab*]{0,4}") {
            let infix = str::from_utf8(infix(pattern.as_bytes())).unwrap();
            proptest::prop_assert!(text.contains(infix) || !matches(pattern.as_bytes(), text.as_bytes()));
        }
    }

    #[test]
    fn patterns_match_as_in_redis() {
        let cases: [(&str, &str, bool); 22] = [
            ("", "", true),
            ("*", "", true),
            ("a*b*c", "aXbYbZc", true),
            ("a*b*c", "aXbYbZ", false),
            ("h?llo", "hello", true),
            ("h?llo", "hllo", false),
            ("h[ae]llo", "hallo", true),
            ("h[ae]llo", "hillo", false),
            ("h[^e]llo", "hallo", true),
            ("h[^e]llo", "hello", false),
            ("h[a-c]llo", "hbllo", true),
            ("h[c-a]llo", "hbllo", true),
            ("h[a-]", "h-", false),
            ("\\*", "*", true),
            ("\\*", "a", false),
            ("a\\", "a\\", true),
            ("[\\]]", "]", true),
            ("[a", "a", true),
            ("[^a", "b", true),
            ("**a", "bba", true),
            ("a**", "a", true),
            ("user:*:name", "user:1:2:name", true),
        ];
        for (pattern, text, wanted) in cases {
            assert_eq!(matches(pattern.as_bytes(), text.as_bytes()), wanted, "{pattern} {text}");
        }
        assert_eq!(prefix(b"user:*"), b"user:");
    }

    /// Goal: no pattern takes long to match.
    #[test]
    fn many_stars_do_not_explode() {
        let pattern = "*a".repeat(200);
        assert!(!matches(pattern.as_bytes(), &[b'a'; 199]));
        assert!(!matches(format!("{pattern}b").as_bytes(), &[b'a'; 2_000]));
    }
}
