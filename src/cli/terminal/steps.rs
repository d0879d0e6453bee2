//! The input of `batch`: a JSON document, a list, or one step a line.

use serde_json::Value;

use crate::api::http::json;
use crate::platform::text;

/// The steps of a batch file.
#[derive(Debug)]
pub(crate) struct Steps {
    pub(crate) steps: Vec<Value>,
    /// The line on which each step begins, up to the first step that is no object.
    pub(crate) lines: Vec<usize>,
}

impl Steps {
    /// Parses a file. A syntax error names its line and column.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Steps, String> {
        let text = text::decode(bytes)?;
        let (steps, depth) = match json(text.as_bytes()) {
            Ok(Value::Array(steps)) => (steps, 1),
            Ok(Value::Object(mut document)) => match document.remove("steps") {
                Some(Value::Array(steps)) if document.is_empty() => (steps, 2),
                Some(_) => return Err("a batch document must contain only the list `steps`".to_owned()),
                None => (vec![Value::Object(document)], 0),
            },
            Err(error) if !is_json_lines(&text) => return Err(invalid(error.line(), &error)),
            _ => {
                let step = |(number, line): (usize, &str)| {
                    json(line.as_bytes()).map_err(|error| invalid(number, &error))
                };
                (lines(&text).map(step).collect::<Result<_, _>>()?, 0)
            }
        };
        let mut lines = object_lines(&text, depth);
        lines.truncate(steps.iter().take_while(|step| step.is_object()).count());
        Ok(Steps { steps, lines })
    }
}

/// The lines that are not empty, with their numbers.
fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..).zip(text.lines()).filter(|(_, line)| !line.trim_ascii().is_empty())
}

fn is_json_lines(text: &str) -> bool {
    lines(text).next().is_none_or(|(_, line)| json(line.as_bytes()).is_ok())
}

fn invalid(line: usize, error: &serde_json::Error) -> String {
    let message = error.to_string();
    let cause = message.rsplit_once(" at line ").map_or(message.as_str(), |(cause, _)| cause);
    format!("line {line}, column {}: invalid JSON: {cause}", error.column())
}

/// The lines on which the objects at one depth of valid JSON begin. serde_json keeps no positions.
fn object_lines(text: &str, wanted_depth: usize) -> Vec<usize> {
    let mut found = Vec::new();
    let mut depth = 0;
    for (number, line) in lines(text) {
        let mut in_string = false;
        let mut bytes = line.bytes();
        while let Some(byte) = bytes.next() {
            match byte {
                b'\\' => _ = bytes.next(),
                b'"' => in_string = !in_string,
                b'{' | b'[' if !in_string => {
                    found.extend((byte == b'{' && depth == wanted_depth).then_some(number));
                    depth += 1;
                }
                b'}' | b']' if !in_string => depth -= 1,
                _ => {}
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the three ways to write steps mean the same, and each step knows its line.
    #[test]
    fn steps_are_read_in_three_ways() {
        let steps = ["}\"{", "b"].map(|key| serde_json::json!({"op": "get", "key": key}));
        let [a, b] = &steps;
        for text in
            [format!("{{\"steps\": [{a},\n\n{b:#}]}}"), format!("[{a},\n\n{b}]"), format!("{a}\n\n{b}\n")]
        {
            let parsed = Steps::parse(text.as_bytes()).expect("steps");
            assert_eq!((parsed.steps, parsed.lines), (steps.to_vec(), vec![1, 3]), "{text}");
        }
        assert_eq!(Steps::parse(a.to_string().as_bytes()).expect("one step").steps, steps[..1]);
        assert!(Steps::parse(b"{\"op\": 1}\nnonsense").expect_err("no JSON").starts_with("line 2"));
        assert!(Steps::parse(br#"{"steps": 5}"#).is_err());
        assert!(Steps::parse(b"").expect("nothing").steps.is_empty());
    }
}
