//! Takes the deadlines in the commands that a source replicates to the time of the target.

use crate::model::{ClockOffset, Timestamp};
use crate::tools::import::server::value::{Words, is, is_any, number};

/// A malformed command stays as it is, and fails when it runs.
pub(super) fn in_cluster_time(mut words: Words, offset: ClockOffset) -> Words {
    if !offset.is_zero()
        && let Some((at, unit_ms)) = find_deadline(&words)
        && let Some(time) = words.get(at).and_then(|word| number(word)).filter(|time| *time > 0)
    {
        let deadline = offset.to_cluster(Timestamp(time.saturating_mul(unit_ms)));
        words[at] = deadline.0.div_ceil(unit_ms).to_string().into_bytes();
    }
    words
}

/// The position of the deadline, and its unit. Redis replicates relative times as absolute ones in milliseconds.
fn find_deadline(words: &Words) -> Option<(usize, u64)> {
    let first_option = match words.first()?.to_ascii_lowercase().as_slice() {
        b"pexpireat" | b"hpexpireat" => return Some((2, 1)),
        b"expireat" | b"hexpireat" => return Some((2, 1_000)),
        b"restore" => return (4..words.len()).any(|at| is(&words[at..], "absttl")).then_some((2, 1)),
        b"set" => 3,
        b"hsetex" => 2,
        b"msetex" => usize::try_from(number(words.get(1)?)?).ok()?.checked_mul(2)?.checked_add(2)?,
        _ => return None,
    };
    let at = (first_option..words.len()).find(|at| is_any(&words[*at..], "pxat exat fields"))?;
    let unit_ms = if is(&words[at..], "pxat") { 1 } else { 1_000 };
    (!is(&words[at..], "fields")).then_some((at + 1, unit_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadlines_move_and_nothing_else() {
        for (command, expected) in [
            ("SET pxat 7 PXAT 7", "SET pxat 7 PXAT 5007"),
            ("SET k 7 NX EXAT 7", "SET k 7 NX EXAT 12"),
            ("SET k 7 PX 7", "SET k 7 PX 7"),
            ("PEXPIREAT k 7", "PEXPIREAT k 5007"),
            ("HPEXPIREAT k 7 FIELDS 1 f", "HPEXPIREAT k 5007 FIELDS 1 f"),
            ("HSETEX k PXAT 7 FIELDS 1 f 7", "HSETEX k PXAT 5007 FIELDS 1 f 7"),
            ("HSETEX k FIELDS 1 pxat 7", "HSETEX k FIELDS 1 pxat 7"),
            ("MSETEX 1 pxat 7 PXAT 7", "MSETEX 1 pxat 7 PXAT 5007"),
            ("RESTORE k 7 v ABSTTL", "RESTORE k 5007 v ABSTTL"),
            ("RESTORE k 0 v ABSTTL", "RESTORE k 0 v ABSTTL"),
            ("RESTORE k 7 absttl", "RESTORE k 7 absttl"),
        ] {
            let words = |text: &str| Vec::from_iter(text.split(' ').map(Vec::from));
            assert_eq!(
                in_cluster_time(words(command), ClockOffset::from_millis(-5_000)),
                words(expected),
                "{command}"
            );
        }
    }
}
