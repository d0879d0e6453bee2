//! The functions of `string` whose originals recurse without limit, or loop without passing the hook.

use std::ops::Range;

use mlua::{Function, LuaString, Table, Value, Variadic};

use super::pattern::Matcher;
use crate::engine::commands::lua::call::{Call, Library, type_name};
use crate::engine::commands::lua::context::Buffer;
use crate::engine::commands::lua::fault::{Fallible, Fault, before_nul};

/// A pattern without these is plain text.
const SPECIAL_BYTES: &[u8] = b"^$*+?.([%-";

/// The Lua functions through which `gsub` runs code of the script.
struct Callers {
    pcall: Function,
    index: Function,
}

pub(super) fn add_private(private: &Library<'_>) -> mlua::Result<()> {
    private.add("gmatch", |call| Ok((call.text(1)?, call.text(2)?)))?;
    private.add("next_match", next_match)
}

pub(super) fn add(library: &Library<'_>, private: &Table) -> mlua::Result<()> {
    let callers = Callers { pcall: private.raw_get("pcall")?, index: private.raw_get("index")? };
    library.add("gsub", move |call| substitute(call, &callers))?;
    library.add("find", find)?;
    library.add("match", first_match)?;
    library.add("rep", |call| {
        let mut buffer = call.buffer();
        buffer.repeat(&call.text(1)?.as_bytes(), call.int(2)?.max(0) as usize)?;
        buffer.finish()
    })
}

/// The offset that the third argument names. It counts from 1, or from the end if it is negative.
fn start(call: &Call<'_>, length: usize) -> Fallible<usize> {
    let position = call.integer_or(3, 1)?;
    let offset = if position < 0 { position + length as i64 } else { position - 1 };
    Ok(offset.clamp(0, length as i64) as usize)
}

fn find(call: &Call<'_>) -> Fallible<Variadic<Value>> {
    let (subject, pattern) = (call.text(1)?.as_bytes(), call.text(2)?.as_bytes());
    let start = start(call, subject.len())?;
    let bounds = |range: Range<usize>| [range.start + 1, range.end].map(|at| Value::Integer(at as i64));
    call.spend(pattern.len())?;
    let is_plain = !matches!(call.value(4), Value::Nil | Value::Boolean(false));
    if is_plain || !before_nul(&pattern).iter().any(|byte| SPECIAL_BYTES.contains(byte)) {
        let found = find_plain(call, &subject, &pattern, start)?;
        return Ok(found.map_or_else(no_match, |range| bounds(range).into_iter().collect()));
    }
    let mut matcher = Matcher::new(call, &subject, &pattern, true)?;
    let Some(range) = matcher.find(start)? else { return Ok(no_match()) };
    Ok(bounds(range).into_iter().chain(matcher.captures(None)?).collect())
}

fn find_plain(call: &Call<'_>, subject: &[u8], text: &[u8], start: usize) -> Fallible<Option<Range<usize>>> {
    let Some(first) = text.first() else { return Ok(Some(start..start)) };
    let mut at = start;
    while let Some(skipped) = subject[at..].iter().position(|byte| byte == first) {
        call.spend(1 + (skipped + text.len()) / 8)?;
        at += skipped;
        if subject[at..].starts_with(text) {
            return Ok(Some(at..at + text.len()));
        }
        at += 1;
    }
    call.spend((subject.len() - at) / 8)?;
    Ok(None)
}

fn first_match(call: &Call<'_>) -> Fallible<Variadic<Value>> {
    let (subject, pattern) = (call.text(1)?.as_bytes(), call.text(2)?.as_bytes());
    let mut matcher = Matcher::new(call, &subject, &pattern, true)?;
    match matcher.find(start(call, subject.len())?)? {
        Some(range) => matcher.captures(Some(&range)),
        None => Ok(no_match()),
    }
}

fn no_match() -> Variadic<Value> {
    Variadic::from_iter([Value::Nil])
}

/// One step of `gmatch`: the offset for the next step, and the captures.
fn next_match(call: &Call<'_>) -> Fallible<(Option<usize>, Variadic<Value>)> {
    let (subject, pattern) = (call.text(1)?.as_bytes(), call.text(2)?.as_bytes());
    let mut matcher = Matcher::new(call, &subject, &pattern, false)?;
    let Some(range) = matcher.find(call.integer(3)? as usize)? else { return Ok((None, Variadic::new())) };
    Ok((Some(range.end + usize::from(range.is_empty())), matcher.captures(Some(&range))?))
}

fn substitute(call: &Call<'_>, callers: &Callers) -> Fallible<(LuaString, i64)> {
    let (subject, pattern) = (call.text(1)?.as_bytes(), call.text(2)?.as_bytes());
    let most = call.int_or(4, subject.len() as i64 + 1)?;
    let (replacement, template) = (call.value(3), call.to_text(call.value(3))?);
    if template.is_none() && !replacement.is_function() && !replacement.is_table() {
        return Err(Fault::argument(3, "string/function/table expected"));
    }
    let mut matcher = Matcher::new(call, &subject, &pattern, true)?;
    let most = if matcher.is_anchored() { most.min(1) } else { most };
    let mut buffer = call.buffer();
    let (mut copied, mut start, mut count) = (0, 0, 0);
    while count < most
        && let Some(range) = matcher.find(start)?
    {
        buffer.push(&subject[copied..range.start])?;
        match &template {
            Some(template) => expand(call, &template.as_bytes(), &matcher, (&subject, &range), &mut buffer)?,
            None => match compute(call, callers, &matcher, &range)? {
                Some(text) => buffer.push(&text.as_bytes())?,
                None => buffer.push(&subject[range.clone()])?,
            },
        }
        (copied, start) = (range.end, range.end + usize::from(range.is_empty()));
        count += 1;
    }
    buffer.push(&subject[copied..])?;
    Ok((buffer.finish()?, count))
}

/// Adds a template, with captures for `%0` to `%9`.
fn expand(
    call: &Call<'_>,
    mut template: &[u8],
    matcher: &Matcher<'_>,
    (subject, range): (&[u8], &Range<usize>),
    buffer: &mut Buffer<'_>,
) -> Fallible<()> {
    while let Some(at) = template.iter().position(|&byte| byte == b'%') {
        buffer.push(&template[..at])?;
        // After a final `%`, Lua reads the zero that ends the C string.
        match template.get(at + 1).copied().unwrap_or(0) {
            b'0' => buffer.push(&subject[range.clone()])?,
            digit @ b'1'..=b'9' => {
                let capture = call.to_text(&matcher.capture(usize::from(digit - b'1'), range)?)?;
                buffer.push(&capture.expect("a capture is a string or a number").as_bytes())?;
            }
            other => buffer.push(&[other])?,
        }
        template = template.get(at + 2..).unwrap_or_default();
    }
    buffer.push(template)
}

/// Gets a replacement from a function or a table. `None` keeps the match.
fn compute(
    call: &Call<'_>,
    callers: &Callers,
    matcher: &Matcher<'_>,
    range: &Range<usize>,
) -> Fallible<Option<LuaString>> {
    // The function may be one of C that takes long, and no hook runs between its calls.
    call.context.check(call.lua)?;
    let value = match call.value(3) {
        table @ Value::Table(_) => {
            call.protected(&callers.pcall, (&callers.index, table, matcher.capture(0, range)?))?
        }
        function => call.protected(&callers.pcall, (function, matcher.captures(Some(range))?))?,
    };
    if matches!(value, Value::Nil | Value::Boolean(false)) {
        return Ok(None);
    }
    let invalid = || Fault::Text(format!("invalid replacement value (a {})", type_name(&value)));
    call.to_text(&value)?.ok_or_else(invalid).map(Some)
}
