//! Divides a long command into several with the same effect.

use std::ops::Range;

use crate::tools::import::server::store::PART_BYTES;
use crate::tools::import::server::value::{Words, is, is_any, number};
use crate::tools::import::server::write::check_key;

/// Lua passes at most 8,000 arguments.
const PART_WORDS: usize = 4_000;

/// Commands with a count after the word `FIELDS`.
const WITH_FIELDS: &str = "hexpire hexpireat hpexpire hpexpireat hpersist hgetdel hgetex hsetex";

/// The repeated arguments of a command. Each part has all the others.
struct Elements {
    range: Range<usize>,
    /// The words of an element.
    width: usize,
    /// Whether their number precedes them.
    is_counted: bool,
}

/// Independent keys get a command each if `by_key` is set, or if an invalid key would make the others fail.
pub(crate) fn divide(words: Words, by_key: bool) -> Vec<Words> {
    let Some(Elements { range, width, is_counted }) = elements(&words) else { return vec![words] };
    let all = &words[range.clone()];
    let by_key = is_any(&words, "mset msetnx msetex del unlink")
        && (by_key || all.iter().step_by(width).any(|key| check_key(key).is_err()));
    let (mut parts, mut start, mut bytes) = (Vec::new(), 0, 0);
    for at in (0..all.len()).step_by(width) {
        let more: usize = all[at..at + width].iter().map(Vec::len).sum();
        if at > start && (by_key || at - start >= PART_WORDS || bytes + more > PART_BYTES) {
            parts.push(&all[start..at]);
            (start, bytes) = (at, 0);
        }
        bytes += more;
    }
    if parts.is_empty() {
        return vec![words];
    }
    let command = |part: &[Vec<u8>]| {
        let mut command = [&words[..range.start], part, &words[range.end..]].concat();
        if is_counted {
            command[range.start - 1] = (part.len() / width).to_string().into_bytes();
        }
        command
    };
    parts.into_iter().chain([&all[start..]]).map(command).collect()
}

fn elements(words: &[Vec<u8>]) -> Option<Elements> {
    let has = |names| is_any(words, names);
    let find = |from: usize, is_found: &dyn Fn(&[Vec<u8>]) -> bool| {
        (from..words.len()).find(|at| is_found(&words[*at..]))
    };
    let width =
        if has("geoadd") { 3 } else { 1 + usize::from(has("mset msetnx msetex hset hmset hsetex zadd")) };
    let start = match () {
        () if has("mset msetnx del unlink") => 1,
        () if has("rpush lpush rpushx lpushx sadd srem hset hmset hdel zrem pfadd xdel msetex") => 2,
        () if has("xack") => 3,
        () if has("xclaim") => 5,
        () if has("zadd geoadd") => find(2, &|rest| !is_any(rest, "nx xx gt lt ch"))?,
        () if has(WITH_FIELDS) => find(2, &|rest| is(rest, "fields"))? + 2,
        () if has("xdelex xackdel") => find(2 + usize::from(has("xackdel")), &|rest| is(rest, "ids"))? + 2,
        () => return None,
    };
    let is_counted = has(WITH_FIELDS) || has("msetex xdelex xackdel");
    let end = if is_counted {
        usize::try_from(number(words.get(start - 1)?)?).ok()?.checked_mul(width)?.checked_add(start)?
    } else if has("xclaim") {
        find(start, &|rest| !rest[0].first().is_some_and(u8::is_ascii_digit)).unwrap_or(words.len())
    } else {
        words.len()
    };
    words.get(start..end)?.len().is_multiple_of(width).then_some(Elements {
        range: start..end,
        width,
        is_counted,
    })
}
