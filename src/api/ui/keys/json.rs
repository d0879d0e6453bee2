//! Changes the spaces between the parts of JSON. Numbers, texts and the order of members stay as they are.

/// Spaces for each level.
const INDENT: usize = 2;

/// Longest list or object in one line. It must hold no other.
const SHORT_BYTES: usize = 60;

/// Longest JSON with a line for each part.
const MAX_WIDE_BYTES: usize = 1 << 20;

/// The places where JSON in one line has a space, a bit for each. Python's `json.dumps`, for example, writes one after
/// commas and colons.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Spacing(pub(super) u8);

impl Spacing {
    /// The bit of a line break at the end.
    const LINE_END: u8 = 32;

    /// The spacing of well-formed JSON. `None` if it has several lines, or if its spaces follow no rule.
    pub(super) fn of(json: &str) -> Option<Spacing> {
        let mut bits = if json.ends_with('\n') { Spacing::LINE_END } else { 0 };
        let (mut rest, mut before) = (json, "");
        for part in parts(json) {
            if rest.starts_with(' ') {
                bits |= Spacing::bit(before, part);
            }
            (rest, before) = (rest.trim_ascii_start().strip_prefix(part)?, part);
        }
        Some(Spacing(bits)).filter(|spacing| spacing.apply(json) == json)
    }

    /// Writes well-formed JSON in one line.
    pub(super) fn apply(self, json: &str) -> String {
        let (mut text, mut before) = (String::with_capacity(json.len()), "");
        for part in parts(json) {
            if self.0 & Spacing::bit(before, part) != 0 {
                text.push(' ');
            }
            text.push_str(part);
            before = part;
        }
        if self.0 & Spacing::LINE_END != 0 {
            text.push('\n');
        }
        text
    }

    /// The bit of the place between two parts.
    fn bit(before: &str, after: &str) -> u8 {
        match (before, after) {
            ("{", "}") | ("[", "]") => 0,
            (",", _) => 1,
            (":", _) => 2,
            (_, ":") => 4,
            ("{", _) | (_, "}") => 8,
            ("[", _) | (_, "]") => 16,
            _ => 0,
        }
    }
}

/// Writes well-formed JSON with a line for each part. JSON that would become too long stays as it is: the spaces of
/// nested lists grow with the square of their depth.
pub(super) fn laid_out(json: &str) -> String {
    let parts: Vec<&str> = parts(json).collect();
    let mut text = String::with_capacity(json.len());
    let mut depth = 0_usize;
    // The end of the short list or object under way.
    let mut short_end = 0;
    for (at, part) in parts.iter().enumerate() {
        if text.len() > MAX_WIDE_BYTES {
            return json.to_owned();
        }
        match *part {
            "{" | "[" => {
                text.push_str(part);
                short_end = short_end.max(short_length(&parts[at..]).map_or(0, |length| at + length));
                depth += 1;
                turn(&mut text, depth, at >= short_end);
            }
            "}" | "]" => {
                depth = depth.saturating_sub(1);
                turn(&mut text, depth, at >= short_end);
                text.push_str(part);
            }
            "," => {
                text.push_str(part);
                if at < short_end {
                    text.push(' ');
                }
                turn(&mut text, depth, at >= short_end);
            }
            ":" => text.push_str(": "),
            _ => text.push_str(part),
        }
    }
    text
}

/// Begins a line if one is wanted.
fn turn(text: &mut String, depth: usize, is_wanted: bool) {
    if is_wanted {
        text.push('\n');
        text.extend(std::iter::repeat_n(' ', depth * INDENT));
    }
}

/// The number of parts in the list or object that `parts` begins with, if it is short.
fn short_length(parts: &[&str]) -> Option<usize> {
    let mut bytes = 0;
    for (at, part) in parts.iter().enumerate() {
        bytes += part.len();
        match *part {
            "}" | "]" => return Some(at + 1),
            "{" | "[" if at > 0 => return None,
            _ if bytes > SHORT_BYTES => return None,
            _ => {}
        }
    }
    None
}

/// The parts of well-formed JSON, without the spaces between them.
fn parts(json: &str) -> impl Iterator<Item = &str> {
    let mut rest = json;
    std::iter::from_fn(move || {
        rest = rest.trim_ascii_start();
        let length = match rest.as_bytes().first()? {
            b'"' => text_length(rest),
            b'{' | b'}' | b'[' | b']' | b':' | b',' => 1,
            _ => rest.find([' ', '\t', '\r', '\n', '}', ']', ',']).unwrap_or(rest.len()),
        };
        let (part, after) = rest.split_at(length);
        rest = after;
        Some(part)
    })
}

/// The length of the quoted text that `json` begins with.
fn text_length(json: &str) -> usize {
    let mut is_escaped = false;
    let end = json.bytes().skip(1).position(|byte| {
        let ends = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        ends
    });
    end.map_or(json.len(), |end| end + 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_spaces_between_parts_change() {
        let dense = r#"{"b":[1.50,"a , \" :",{}],"a":{"x":null,"y":[]},"c":{"d":1,"e":"f"}}"#;
        let wide = [
            "{",
            "  \"b\": [",
            "    1.50,",
            "    \"a , \\\" :\",",
            "    {}",
            "  ],",
            "  \"a\": {",
            "    \"x\": null,",
            "    \"y\": []",
            "  },",
            "  \"c\": {\"d\": 1, \"e\": \"f\"}",
            "}",
        ];
        let wide = &wide.join("\n");
        assert_eq!(&laid_out(dense), wide);
        assert_eq!(Spacing(0).apply(wide), dense);
        assert_eq!(laid_out(" [ ]\n"), "[]");
        assert_eq!(Spacing(0).apply(r#""\\" "#), r#""\\""#);
    }

    /// Goal: JSON in one line is laid out whatever its spacing, and gets that spacing back.
    #[test]
    fn regular_spacing_is_restored() {
        for json in [
            r#"{"a":[1,{}],"b":"x, y"}"#,
            r#"{"a": [1, {}], "b": "x, y"}"#,
            r#"{ "a" : [ 1, {} ], "b" : "x, y" }"#,
            "{\"a\":[1,{}],\"b\":\"x, y\"}\n",
        ] {
            let wide = laid_out(json);
            assert!(wide.starts_with("{\n  \"a\": [\n    1,\n"), "{wide}");
            assert_eq!(Spacing::of(json).expect(json).apply(&wide), json);
        }
        assert_eq!(["[1, 2,3]", "[1,\n2]", " [1]"].map(Spacing::of), [None; 3]);
    }

    /// Goal: nested lists do not make the node write more than the client sends.
    #[test]
    fn deep_lists_stay_as_they_are() {
        let deep = "[".repeat(8_000) + &"]".repeat(8_000);
        assert_eq!(laid_out(&deep), deep);
        assert_eq!(Spacing(0).apply(&deep), deep);
    }
}
