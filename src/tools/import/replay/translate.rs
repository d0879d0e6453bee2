//! Turns a command that Redis has logged into one that Kvorum has.

use crate::engine::rdb::payload;
use crate::tools::import::server::value::{Words, is, is_any, number};

/// Commands that change no key. The last three change a cache, or the state of idempotent producers.
const IGNORED: &str =
    "multi exec select ping echo replconf publish spublish script pfcount xcfgset xidmprecord";

/// `None` if the command changes nothing that Kvorum stores. A malformed command stays as it is, and fails when it runs.
pub(crate) fn translate(mut words: Words) -> Option<Words> {
    if words.is_empty() || is_any(&words, IGNORED) {
        return None;
    }
    if is(&words, "xadd") {
        remove_producer(&mut words);
    } else if is(&words, "xnack") {
        return release(&words).or(Some(words));
    } else if is_any(&words, "restore restore-asking") && words.len() > 3 {
        words[0] = b"RESTORE".to_vec();
        payload::add_omitted_checksum(&mut words[3]);
    }
    Some(words)
}

/// Removes the option IDMP or IDMPAUTO. Redis logs no duplicate, so the entry is new.
fn remove_producer(words: &mut Words) {
    let mut at = 2;
    while let Some(rest) = words.get(at..).filter(|rest| rest.len() > 3) {
        if is_any(rest, "idmp idmpauto") {
            let length = if is(rest, "idmp") { 3 } else { 2 };
            words.drain(at..at + length);
        } else if is_any(rest, "maxlen minid limit") {
            at += 2 + usize::from(is_any(&rest[1..], "= ~"));
        } else if is_any(rest, "nomkstream keepref delref acked") {
            at += 1;
        } else {
            break;
        }
    }
}

/// `XNACK key group mode IDS count id ... [RETRYCOUNT count] [FORCE]` as a claim by the consumer with the empty name.
fn release(words: &[Vec<u8>]) -> Option<Words> {
    let [_, key, group, mode, options @ ..] = words else { return None };
    let at = (0..options.len()).find(|at| is(&options[*at..], "ids"))?;
    let count = usize::try_from(number(options.get(at + 1)?)?).ok()?;
    let (ids, after) = options[at + 2..].split_at_checked(count)?;
    let added_deliveries = match mode.to_ascii_lowercase().as_slice() {
        b"silent" => -1,
        b"fail" => 0,
        b"fatal" => i64::MAX,
        _ => return None,
    };
    let head = [&b"XCLAIM"[..], key, group, b"", b"0"].map(<[u8]>::to_vec);
    let tail = ["JUSTID", "TIME", "0", "RELEASE", &added_deliveries.to_string()].map(Vec::from);
    Some([&head[..], ids, &tail, &options[..at], after].concat())
}
