//! INCREX: increments a number within bounds, and sets its expiration time.

use std::cmp::Ordering;

use bytes::Bytes;

use crate::engine::commands::data::expiry::Unit;
use crate::engine::commands::decimal::{Decimal, Number};
use crate::engine::commands::protocol::{Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::View;
use crate::model::Expiry;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("string", &[
    row("increx", -2, "key [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
        "8.8.0", "write denyoom fast string")
        .summary("Increments a number within bounds, and sets its expiration time")
        .adds_by(|request| if (2..request.len()).any(|at| request.is(at, "BYFLOAT")) { "incrbyfloat" } else { "incrby" })
        .key(1, "RW access update").run(increx),
]);

const OVERFLOW: Failure = Failure::of("ERR applied increment would overflow");
const INFINITE: Failure = Failure::of("ERR applied increment would be Infinity");

/// The options. Integers are exact as decimals, so both kinds of number share one path.
#[derive(Default)]
struct Options {
    is_float: bool,
    by: Option<Decimal>,
    /// The positions of the bounds, whose kind depends on an option that may follow them.
    lower: Option<usize>,
    upper: Option<usize>,
    saturates: bool,
    deadline: Option<(Unit, usize)>,
    persists: bool,
    keeps_deadline: bool,
}

impl Options {
    /// No option may be repeated.
    fn parse(request: &Request<'_>) -> Result<Options, Failure> {
        let (mut options, mut args) = (Options::default(), request.args(2));
        while !args.is_empty() {
            let has_expiry = options.persists || options.deadline.is_some();
            if options.by.is_none() && args.option("BYINT", 1) {
                options.by = Some(options.finite(args.word()?, "Increment", "")?);
            } else if options.by.is_none() && args.option("BYFLOAT", 1) {
                options.is_float = true;
                options.by = Some(options.finite(args.word()?, "Increment", "BYFLOAT increment")?);
            } else if options.lower.is_none() && args.option("LBOUND", 1) {
                options.lower = Some(args.skip()?);
            } else if options.upper.is_none() && args.option("UBOUND", 1) {
                options.upper = Some(args.skip()?);
            } else if !options.saturates && args.flag("SATURATE") {
                options.saturates = true;
            } else if !options.keeps_deadline && !options.persists && args.flag("ENX") {
                options.keeps_deadline = true;
            } else if !has_expiry && !options.keeps_deadline && args.flag("PERSIST") {
                options.persists = true;
            } else {
                let unit = Unit::named(request, args.skip()?).filter(|_| !has_expiry);
                options.deadline = Some((unit.ok_or(Failure::SYNTAX)?, args.skip()?));
            }
        }
        Ok(options)
    }

    /// Reads an integer or a float. `subject` begins the error.
    fn number(&self, word: &[u8], subject: &str) -> Result<Number, Failure> {
        let kind = if self.is_float { "a valid float" } else { "an integer or out of range" };
        let number = Decimal::parse(word).filter(|_| self.is_float || integer(word).is_some());
        number.ok_or_else(|| Failure::new(format!("ERR {subject} is not {kind}")))
    }

    fn finite(&self, word: &[u8], subject: &str, subject_if_infinite: &str) -> Result<Decimal, Failure> {
        match self.number(word, subject)? {
            Number::Finite(number) => Ok(number),
            Number::Infinite => Err(Failure::new(format!("ERR {subject_if_infinite} cannot be Infinity"))),
        }
    }

    /// The lowest and the highest result.
    fn bounds(&self, request: &Request<'_>) -> Result<[Decimal; 2], Failure> {
        let limits = match self.is_float {
            true => [Decimal::MAX.negated(), Decimal::MAX],
            false => [i64::MIN, i64::MAX].map(Decimal::of_integer),
        };
        // `None` for an infinite bound that no number meets.
        let bound = |at: Option<usize>, subject: &str, is_lower: bool| -> Result<Option<Decimal>, Failure> {
            let limit = limits[usize::from(!is_lower)];
            let Some(word) = at.map(|at| request.word(at)) else { return Ok(Some(limit)) };
            Ok(match self.number(word, subject)? {
                Number::Finite(bound) => Some(bound),
                Number::Infinite => (word.starts_with(b"-") == is_lower).then_some(limit),
            })
        };
        match (bound(self.lower, "LBOUND", true)?, bound(self.upper, "UBOUND", false)?) {
            (Some(lower), Some(upper)) if lower.compare(upper).is_le() => Ok([lower, upper]),
            _ => Err(Failure::of("ERR LBOUND can't be greater than UBOUND")),
        }
    }

    /// `None` leaves the deadline as it is.
    fn expiry(&self, request: &Request<'_>) -> Result<Option<Expiry>, Failure> {
        match self.deadline {
            Some((unit, at)) => unit.expiry(request, at, "increx").map(Some),
            None if self.keeps_deadline => Err(Failure::of("ERR ENX flag requires an expiration")),
            None => Ok(self.persists.then_some(Expiry::Never)),
        }
    }

    /// Writes the value and the increment that was applied.
    fn write(&self, numbers: [Decimal; 2], output: &mut Output) -> Result<(), Failure> {
        output.array(2);
        for text in numbers.map(Decimal::write) {
            if self.is_float {
                output.double_text(text.as_bytes());
            } else {
                output.integer(integer(text.as_bytes()).ok_or(OVERFLOW)?);
            }
        }
        Ok(())
    }
}

fn increx(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let options = Options::parse(request)?;
    let [lower, upper] = options.bounds(request)?;
    let (expiry, key) = (options.expiry(request)?, request.key(1)?);
    let old = options.finite(view.string(&key)?.map_or(b"0", |string| string), "value", "value")?;
    let by = options.by.unwrap_or(Decimal::of_integer(1));
    let sum = old.add(by);
    let passes = |bound: Decimal, side: Ordering| {
        // A sum that is too large has passed the bound in the direction of the increment.
        sum.map_or(by.compare(Decimal::ZERO), |sum| sum.compare(bound)) == side
    };
    let (new, applied) = match sum {
        Some(sum) if !passes(lower, Ordering::Less) && !passes(upper, Ordering::Greater) => {
            (sum, if options.is_float { sum.add(old.negated()) } else { Some(by) })
        }
        _ if !options.saturates => return options.write([old, Decimal::ZERO], output),
        _ if passes(lower, Ordering::Less) => (lower, lower.add(old.negated())),
        _ => (upper, upper.add(old.negated())),
    };
    options.write([new, applied.ok_or(INFINITE)?], output)?;
    let has_deadline = view.peek(&key)?.is_some_and(|entry| entry.deadline.is_some());
    let is_kept = if has_deadline { options.keeps_deadline } else { options.persists };
    let expiry = expiry.filter(|_| !is_kept).map(|expiry| view.clock_offset.expiry_to_cluster(expiry));
    if matches!(expiry, Some(Expiry::At(at)) if at <= view.now()) {
        view.delete(&key)?;
        return Ok(());
    }
    view.put(&key, Bytes::from(new.write()), Expiry::Keep)?;
    Ok(expiry.map_or(Ok(()), |expiry| view.expire(&key, expiry))?)
}
