//! The text of a script or a library before Lua parses it: the `#!lua` line, and a bound on the work of the parser.

use std::borrow::Cow;

use crate::engine::commands::protocol::{Failure, split_words};
use crate::model::limits::MAX_SCRIPT_BYTES;
use crate::model::{KEY_LOCKING_FLAG, Library};

/// The parser cannot be interrupted, and its time is quadratic in the length of a chain of these words.
const JUMP_WORDS: [&[u8]; 4] = [b"and", b"or", b"elseif", b"break"];
const MAX_JUMP_WORDS: usize = 20_000;

/// Lua reads a source that starts with this byte as bytecode, which can corrupt memory.
const BYTECODE_MARK: u8 = 0x1b;

/// Flags of the `#!lua flags=...` line.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Header {
    /// Whether there is such a line.
    pub(crate) is_declared: bool,
    /// The script may only read.
    pub(crate) no_writes: bool,
    /// The script may use the reserve of a full store, whatever it writes first.
    pub(crate) allow_oom: bool,
}

/// Reads the `#!lua` line of a script, if it has one.
pub(crate) fn header(source: &[u8]) -> Result<Header, Failure> {
    let mut header = Header { is_declared: source.starts_with(b"#!"), ..Header::default() };
    let line = String::from_utf8_lossy(split(source)?.0);
    let mut words = line.split_ascii_whitespace();
    if let Some(engine) = words.next().filter(|&engine| engine != "#!lua") {
        return Err(Failure::new(format!("ERR Unexpected engine in script shebang: {engine}")));
    }
    for word in words {
        let Some(flags) = word.strip_prefix("flags=") else {
            return Err(Failure::new(format!("ERR Unknown lua shebang option: {word}")));
        };
        for flag in flags.split(',').filter(|_| !flags.is_empty()) {
            match flag {
                "no-writes" => header.no_writes = true,
                "allow-oom" => header.allow_oom = true,
                "allow-stale" | "no-cluster" | "allow-cross-slot-keys" | KEY_LOCKING_FLAG => {}
                _ => return Err(Failure::new(format!("ERR Unexpected flag in script shebang: {flag}"))),
            }
        }
    }
    Ok(header)
}

/// Reads the `#!lua name=...` line of a library.
pub(crate) fn library_name(source: &[u8]) -> Result<String, Failure> {
    const INVALID: Failure = Failure::of("ERR Invalid library metadata");
    let rest = source.strip_prefix(b"#!").ok_or(Failure::of("ERR Missing library metadata"))?;
    let end = rest.iter().take(MAX_SCRIPT_BYTES).position(|&byte| byte == b'\n').ok_or(INVALID)?;
    let mut line = source[..end + 2].to_vec();
    let mut spans = Vec::new();
    split_words(&mut line, |from, to| spans.push(from..to)).ok_or(INVALID)?;
    let mut words = spans.into_iter().map(|span| &line[span]);
    let engine = words.next().and_then(|word| word.get(2..)).ok_or(INVALID)?;
    let mut name = None;
    for word in words {
        let Some((_, value)) = word.split_at_checked(5).filter(|(key, _)| key.eq_ignore_ascii_case(b"name="))
        else {
            return Err(Failure::new(format!(
                "ERR Invalid metadata value given: {}",
                String::from_utf8_lossy(word)
            )));
        };
        if name.replace(value).is_some() {
            return Err(Failure::of("ERR Invalid metadata value, name argument was given multiple times"));
        }
    }
    let name = Library::parse_name(name.ok_or(Failure::of("ERR Library name was not given"))?);
    let name = name.map_err(|reason| Failure::new(format!("ERR {reason}")))?;
    if !engine.eq_ignore_ascii_case(b"lua") {
        return Err(Failure::new(format!("ERR Engine '{}' not found", String::from_utf8_lossy(engine))));
    }
    Ok(name.to_owned())
}

/// The source without its `#!` line. Lines keep their numbers.
pub(super) fn body(source: &[u8]) -> &[u8] {
    split(source).map_or(source, |(_, body)| body)
}

/// The text for the parser. The error is the reason that it must not be parsed.
pub(super) fn parsable(body: &[u8]) -> Result<Cow<'_, [u8]>, String> {
    // Digits separate words too, because a keyword can follow a number without a space.
    let words = body.split(|byte| !byte.is_ascii_alphabetic());
    if words.filter(|word| JUMP_WORDS.contains(word)).count() > MAX_JUMP_WORDS {
        return Err(format!(
            "a script may have at most {MAX_JUMP_WORDS} of the words 'and', 'or', 'elseif' and 'break'"
        ));
    }
    Ok(if body.first() == Some(&BYTECODE_MARK) { [b" ", body].concat().into() } else { body.into() })
}

/// The reply for a library whose source fails while it runs.
pub(crate) fn load_error(reason: &str) -> Failure {
    Failure::new(format!("ERR Error registering functions: {reason}"))
}

/// The reply for a script that does not compile.
pub(super) fn compile_error(reason: &str) -> Failure {
    Failure::new(format!("ERR Error compiling script (new function): {reason}"))
}

/// Splits off the `#!` line, without its line break.
fn split(source: &[u8]) -> Result<(&[u8], &[u8]), Failure> {
    if !source.starts_with(b"#!") {
        return Ok((b"", source));
    }
    let end = source.iter().position(|&byte| byte == b'\n');
    end.map(|end| source.split_at(end)).ok_or(Failure::of("ERR Invalid script shebang"))
}
