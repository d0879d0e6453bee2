//! Deadlines: EXPIRE and its family, and the times that SET and GETEX take.

use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, Plan, Results, Shape, row};
use crate::engine::store::View;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{Command, Condition, Expiry, Outcome, Query, Timestamp, Ttl};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("generic", &[
    row("expire", -3, "key seconds [NX | XX | GT | LT]", "1.0.0", "write fast keyspace")
        .summary("Sets the TTL of a key in seconds").key(1, "RW update").plan(expire).run(expire_if),
    row("expireat", -3, "key unix-time-seconds [NX | XX | GT | LT]", "1.2.0", "write fast keyspace")
        .summary("Sets the expiration time of a key in Unix seconds").key(1, "RW update").plan(expireat).run(expireat_if),
    row("expiretime", 2, "key", "7.0.0", "readonly fast keyspace")
        .summary("Returns the expiration time of a key in Unix seconds").key(1, "RO access").plan(expiretime),
    row("persist", 2, "key", "2.2.0", "write fast keyspace")
        .summary("Removes the TTL of a key").key(1, "RW update").run(persist),
    row("pexpire", -3, "key milliseconds [NX | XX | GT | LT]", "2.6.0", "write fast keyspace")
        .summary("Sets the TTL of a key in milliseconds").key(1, "RW update").plan(pexpire).run(pexpire_if),
    row("pexpireat", -3, "key unix-time-milliseconds [NX | XX | GT | LT]", "2.6.0", "write fast keyspace")
        .summary("Sets the expiration time of a key in Unix milliseconds").key(1, "RW update").plan(pexpireat).run(pexpireat_if),
    row("pexpiretime", 2, "key", "7.0.0", "readonly fast keyspace")
        .summary("Returns the expiration time of a key in Unix milliseconds").key(1, "RO access").plan(pexpiretime),
    row("pttl", 2, "key", "2.6.0", "readonly fast keyspace random")
        .summary("Returns the TTL of a key in milliseconds").key(1, "RO access").plan(pttl),
    row("ttl", 2, "key", "1.0.0", "readonly fast keyspace random")
        .summary("Returns the TTL of a key in seconds").key(1, "RO access").plan(ttl),
]);

/// Longer times to live do not fit 64 bits together with the time of day.
const MAX_TTL_MS: i64 = i64::MAX - 4_102_444_800_000;

/// The form of a time in a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Unit {
    pub(super) is_seconds: bool,
    /// A point in time instead of a time to live.
    pub(super) is_absolute: bool,
}

impl Unit {
    pub(super) const EX: Unit = Unit { is_seconds: true, is_absolute: false };
    pub(super) const PX: Unit = Unit { is_seconds: false, is_absolute: false };
    pub(super) const EXAT: Unit = Unit { is_seconds: true, is_absolute: true };
    pub(super) const PXAT: Unit = Unit { is_seconds: false, is_absolute: true };

    /// The unit that the word at this position names.
    pub(super) fn named(request: &Request<'_>, at: usize) -> Option<Unit> {
        let units = [("EX", Unit::EX), ("PX", Unit::PX), ("EXAT", Unit::EXAT), ("PXAT", Unit::PXAT)];
        units.into_iter().find(|(name, _)| request.is(at, name)).map(|(_, unit)| unit)
    }

    /// Milliseconds, which may be negative. `command` is its name in the error.
    fn millis(self, value: i64, command: &str) -> Result<i64, Failure> {
        let millis = if self.is_seconds { value.checked_mul(1_000) } else { Some(value) };
        let fits = |millis: &i64| self.is_absolute || *millis <= MAX_TTL_MS;
        millis.filter(fits).ok_or_else(|| invalid(command))
    }

    /// The expiry of a written value. A time of zero or less is an error.
    pub(super) fn expiry(self, request: &Request<'_>, at: usize, command: &str) -> Result<Expiry, Failure> {
        let value = request.integer(at)?;
        if value <= 0 {
            return Err(invalid(command));
        }
        Ok(self.of_millis(self.millis(value, command)?))
    }

    /// A time that is past already is a deadline in the past.
    fn of_millis(self, millis: i64) -> Expiry {
        let capped = u64::try_from(millis).unwrap_or(0).min(MAX_DEADLINE_MS);
        match Ttl::from_millis(capped) {
            Ok(ttl) if !self.is_absolute => Expiry::After(ttl),
            _ => Expiry::At(Timestamp(capped)),
        }
    }
}

fn invalid(command: &str) -> Failure {
    Failure::new(format!("ERR invalid expire time in '{command}' command"))
}

/// Conditions on the present deadline of a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Conditions {
    none: bool,
    some: bool,
    earlier: bool,
    later: bool,
}

impl Conditions {
    fn read(request: &Request<'_>) -> Result<Conditions, Failure> {
        let (mut conditions, mut args) = (Conditions::default(), request.args(3));
        while !args.is_empty() {
            if args.flag("NX") {
                conditions.none = true;
            } else if args.flag("XX") {
                conditions.some = true;
            } else if args.flag("GT") {
                conditions.earlier = true;
            } else if args.flag("LT") {
                conditions.later = true;
            } else {
                return Err(Failure::new(format!(
                    "ERR Unsupported option {}",
                    String::from_utf8_lossy(args.word()?)
                )));
            }
        }
        let Conditions { none, some, earlier, later } = conditions;
        if none && (some || earlier || later) {
            let text = "ERR NX and XX, GT or LT options at the same time are not compatible";
            return Err(Failure::of(text));
        }
        if earlier && later {
            return Err(Failure::of("ERR GT and LT options at the same time are not compatible"));
        }
        Ok(conditions)
    }

    /// The same as a condition of the store, if there is one. With it the command needs no round.
    fn of_store(self) -> Option<Condition> {
        match self {
            Conditions { earlier: true, .. } | Conditions { later: true, .. } => None,
            Conditions { none: true, .. } => Some(Condition::Persistent),
            Conditions { some: true, .. } => Some(Condition::Volatile),
            _ => Some(Condition::Always),
        }
    }

    fn hold(self, present: Option<Timestamp>, deadline_ms: i64) -> bool {
        let present_ms = present.map(|deadline| deadline.0 as i64);
        !(self.none && present.is_some()
            || self.some && present.is_none()
            || self.earlier && present_ms.is_none_or(|present| deadline_ms <= present)
            || self.later && present_ms.is_some_and(|present| deadline_ms >= present))
    }
}

/// The time of an EXPIRE in milliseconds, and its conditions.
fn wish(request: &Request<'_>, unit: Unit, name: &str) -> Result<(i64, Conditions), Failure> {
    let conditions = Conditions::read(request)?;
    Ok((unit.millis(request.integer(2)?, name)?, conditions))
}

fn set(request: &Request<'_>, plan: &mut Plan, unit: Unit, name: &str) -> Result<Option<Shape>, Failure> {
    let (millis, conditions) = wish(request, unit, name)?;
    let Some(condition) = conditions.of_store() else {
        return Ok(None);
    };
    let key = request.key(1)?;
    plan.change(match millis {
        ..=0 => Command::Delete { key, condition },
        _ => Command::Expire { key, expiry: unit.of_millis(millis), condition },
    });
    Ok(Some(Shape::new(was_there)))
}

/// 1 if the key was there.
pub(super) fn was_there(results: &mut Results, _: [i64; 2], output: &mut Output) -> Result<(), Failure> {
    let done = matches!(results.outcome()?, Outcome::Written { .. } | Outcome::Deleted);
    output.integer(i64::from(done));
    Ok(())
}

fn set_if(
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
    (unit, name): (Unit, &str),
) -> Result<(), Failure> {
    let (millis, conditions) = wish(request, unit, name)?;
    let key = request.key(1)?;
    let offset = view.clock_offset;
    let now_ms = if unit.is_absolute { 0 } else { view.wall_time().0 as i64 };
    let present = view.peek(&key)?.map(|held| held.deadline.map(|deadline| offset.to_wall(deadline)));
    let holds = present.is_some_and(|present| conditions.hold(present, millis.saturating_add(now_ms)));
    if holds {
        view.expire(&key, offset.expiry_to_cluster(unit.of_millis(millis)))?;
    }
    output.integer(i64::from(holds));
    Ok(())
}

fn expire(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    set(request, plan, Unit::EX, "expire")
}

fn pexpire(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    set(request, plan, Unit::PX, "pexpire")
}

fn expireat(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    set(request, plan, Unit::EXAT, "expireat")
}

fn pexpireat(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    set(request, plan, Unit::PXAT, "pexpireat")
}

/// EXPIRE with conditions.
fn expire_if(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    set_if(request, view, output, (Unit::EX, "expire"))
}

/// PEXPIRE with conditions.
fn pexpire_if(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    set_if(request, view, output, (Unit::PX, "pexpire"))
}

/// EXPIREAT with conditions.
fn expireat_if(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    set_if(request, view, output, (Unit::EXAT, "expireat"))
}

/// PEXPIREAT with conditions.
fn pexpireat_if(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    set_if(request, view, output, (Unit::PXAT, "pexpireat"))
}

fn persist(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let key = request.key(1)?;
    let has_deadline = view.peek(&key)?.is_some_and(|held| held.deadline.is_some());
    if has_deadline {
        view.expire(&key, Expiry::Never)?;
    }
    output.integer(i64::from(has_deadline));
    Ok(())
}

/// Plans TTL and its family. `unit` selects seconds or milliseconds, and the deadline or the time until then.
fn tell(request: &Request<'_>, plan: &mut Plan, unit: Unit) -> Result<Option<Shape>, Failure> {
    plan.ask(Query::Describe(request.key(1)?));
    Ok(Some(Shape::with(deadline, [i64::from(unit.is_seconds), i64::from(unit.is_absolute)])))
}

fn deadline(
    results: &mut Results,
    [seconds, absolute]: [i64; 2],
    output: &mut Output,
) -> Result<(), Failure> {
    let now = results.now;
    let told = match results.item().map(|item| item.deadline) {
        None => -2,
        Some(None) => -1,
        Some(Some(deadline)) => {
            let millis = if absolute == 1 { deadline.0 } else { deadline.millis_since(now) };
            (if seconds == 1 { (millis + 500) / 1_000 } else { millis }) as i64
        }
    };
    output.integer(told);
    Ok(())
}

fn ttl(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    tell(request, plan, Unit::EX)
}

fn pttl(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    tell(request, plan, Unit::PX)
}

fn expiretime(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    tell(request, plan, Unit::EXAT)
}

fn pexpiretime(request: &Request<'_>, plan: &mut Plan) -> Result<Option<Shape>, Failure> {
    tell(request, plan, Unit::PXAT)
}
