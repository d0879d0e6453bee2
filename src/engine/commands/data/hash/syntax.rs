//! The arguments of the commands that have the keyword FIELDS. Redis words their errors differently in each command.

use std::ops::Range;

use crate::engine::commands::data::expiry::Unit;
use crate::engine::commands::protocol::{Failure, Request, integer};
use crate::engine::store::View;
use crate::model::Timestamp;

/// The latest deadline of a field in Redis, in the year 4199.
const MAX_FIELD_DEADLINE_MS: u64 = (1 << 46) - 1;

const WRONG_COUNT: Failure = Failure::of("ERR wrong number of arguments");

/// The condition of HEXPIRE on the present deadline of a field.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    Persistent,
    Volatile,
    Later,
    Earlier,
}

/// The option of HGETEX or HSETEX about deadlines.
#[derive(Clone, Copy)]
pub(super) enum Lifetime {
    Until(Timestamp),
    /// PERSIST in HGETEX, and KEEPTTL in HSETEX.
    Keyword,
}

/// The arguments of HEXPIRE and its family.
pub(super) struct Expire {
    pub(super) deadline: Timestamp,
    pub(super) condition: Option<Condition>,
    /// The positions of the fields.
    pub(super) fields: Range<usize>,
}

/// The arguments of HGETEX or HSETEX.
#[derive(Default)]
pub(super) struct Access {
    pub(super) lifetime: Option<Lifetime>,
    /// Whether all fields must be present, or all absent.
    pub(super) must_exist: Option<bool>,
    /// Whether the key must be present, or absent.
    pub(super) key_must_exist: Option<bool>,
    /// The positions of the fields, and in HSETEX of their values.
    pub(super) fields: Range<usize>,
}

impl Condition {
    /// A field without a deadline expires later than any time.
    pub(super) fn holds(self, present: Option<Timestamp>, new: Timestamp) -> bool {
        match self {
            Condition::Persistent => present.is_none(),
            Condition::Volatile => present.is_some(),
            Condition::Later => present.is_some_and(|present| new > present),
            Condition::Earlier => present.is_none_or(|present| new < present),
        }
    }
}

impl Expire {
    pub(super) fn parse(request: &Request<'_>, unit: Unit, view: &View<'_>) -> Result<Expire, Failure> {
        const CONDITIONS: [(&str, Condition); 4] = [
            ("NX", Condition::Persistent),
            ("XX", Condition::Volatile),
            ("GT", Condition::Later),
            ("LT", Condition::Earlier),
        ];
        let deadline = deadline(request, 2, unit, view)?;
        let (mut condition, mut has_conflict, mut fields, mut at) = (None, false, 0..0, 3);
        while at < request.len() {
            if request.is(at, "FIELDS") {
                let errors = [
                    "ERR FIELDS requires at least numfields and one field argument",
                    "ERR Parameter `numFields` should be greater than 0",
                ];
                fields = counted(request, (at, 1), &fields, errors)?;
                at = fields.end;
            } else {
                let next = keyword(request, at, &CONDITIONS).ok_or_else(|| unknown(request, at))?;
                has_conflict |= condition.replace(next).is_some_and(|earlier| earlier != next);
                at += 1;
            }
        }
        require(&fields)?;
        if has_conflict {
            return Err(Failure::of("ERR Multiple condition flags specified"));
        }
        Ok(Expire { deadline, condition, fields })
    }
}

impl Access {
    /// The arguments of HSETEX if `has_values`, else those of HGETEX.
    pub(super) fn parse(request: &Request<'_>, has_values: bool, view: &View<'_>) -> Result<Access, Failure> {
        let own_keyword = if has_values { "KEEPTTL" } else { "PERSIST" };
        let (mut access, mut at) = (Access::default(), 2);
        while at < request.len() {
            let unit = Unit::named(request, at);
            let must_exist = keyword(request, at, &[("FXX", true), ("FNX", false)]).filter(|_| has_values);
            if request.is(at, "FIELDS") {
                let errors = ["ERR wrong number of arguments", "ERR invalid number of fields"];
                access.fields = counted(request, (at, 1 + usize::from(has_values)), &access.fields, errors)?;
                at = access.fields.end - 1;
            } else if unit.is_some() || request.is(at, own_keyword) {
                if access.lifetime.is_some() {
                    return Err(Failure::new(format!(
                        "ERR Only one of EX, PX, EXAT, PXAT or {own_keyword} arguments can be specified"
                    )));
                }
                at += usize::from(unit.is_some());
                access.lifetime = Some(match unit {
                    Some(_) if at == request.len() => return Err(Failure::of("ERR missing expire time")),
                    Some(unit) => Lifetime::Until(deadline(request, at, unit, view)?),
                    None => Lifetime::Keyword,
                });
            } else if has_values && let Some(wanted) = keyword(request, at, &[("XX", true), ("NX", false)]) {
                if access.key_must_exist.replace(wanted) == Some(!wanted) {
                    return Err(Failure::SYNTAX);
                }
            } else if access.must_exist.replace(must_exist.ok_or_else(|| unknown(request, at))?).is_some() {
                return Err(Failure::of("ERR Only one of FXX or FNX arguments can be specified"));
            }
            at += 1;
        }
        require(&access.fields).map(|()| access)
    }
}

/// The positions of the fields in `key FIELDS numfields field ...`.
pub(super) fn only_fields(request: &Request<'_>) -> Result<Range<usize>, Failure> {
    if !request.is(2, "FIELDS") {
        return Err(Failure::of("ERR Mandatory argument FIELDS is missing or not at the right position"));
    }
    let count = count(request, 3).ok_or(Failure::of("ERR Number of fields must be a positive integer"))?;
    if count != request.len() - 4 {
        return Err(Failure::of("ERR The `numfields` parameter must match the number of arguments"));
    }
    Ok(4..request.len())
}

/// The positions of the words that FIELDS announces at `at`, with `width` words a field.
fn counted(
    request: &Request<'_>,
    (at, width): (usize, usize),
    earlier: &Range<usize>,
    [too_short, invalid_count]: [&'static str; 2],
) -> Result<Range<usize>, Failure> {
    if !earlier.is_empty() {
        return Err(Failure::of("ERR FIELDS keyword specified multiple times"));
    }
    if at + 2 >= request.len() {
        return Err(Failure::of(too_short));
    }
    let count = count(request, at + 1).filter(|count| i32::try_from(*count).is_ok());
    let end = at + 2 + count.ok_or(Failure::of(invalid_count))? * width;
    if end <= request.len() { Ok(at + 2..end) } else { Err(WRONG_COUNT) }
}

fn require(fields: &Range<usize>) -> Result<(), Failure> {
    if fields.is_empty() { Err(Failure::of("ERR missing FIELDS argument")) } else { Ok(()) }
}

fn count(request: &Request<'_>, at: usize) -> Option<usize> {
    usize::try_from(integer(request.word(at))?).ok().filter(|count| *count > 0)
}

fn keyword<T: Copy>(request: &Request<'_>, at: usize, all: &[(&str, T)]) -> Option<T> {
    all.iter().find(|(word, _)| request.is(at, word)).map(|(_, meaning)| *meaning)
}

fn unknown(request: &Request<'_>, at: usize) -> Failure {
    Failure::new(format!("ERR unknown argument: {:.128}", String::from_utf8_lossy(request.word(at))))
}

fn deadline(request: &Request<'_>, at: usize, unit: Unit, view: &View<'_>) -> Result<Timestamp, Failure> {
    let time = u64::try_from(request.integer(at)?);
    let time = time.map_err(|_| Failure::of("ERR invalid expire time, must be >= 0"))?;
    let millis = time.saturating_mul(if unit.is_seconds { 1_000 } else { 1 });
    let deadline = millis.saturating_add(if unit.is_absolute { 0 } else { view.wall_time().0 });
    if deadline > MAX_FIELD_DEADLINE_MS {
        let command = String::from_utf8_lossy(request.word(0)).to_lowercase();
        return Err(Failure::new(format!("ERR invalid expire time in '{command}' command")));
    }
    Ok(view.clock_offset.to_cluster(Timestamp(deadline)))
}
