//! A time to live as a person enters it: a number and a unit, or nothing.

use super::fields::Fields;
use super::notice::sentence;
use crate::model::{Expiry, Timestamp, Ttl};

/// A unit of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    Seconds,
    Minutes,
    Hours,
    Days,
}

impl Unit {
    pub(super) const ALL: [Unit; 4] = [Unit::Seconds, Unit::Minutes, Unit::Hours, Unit::Days];

    pub(super) fn name(self) -> &'static str {
        match self {
            Unit::Seconds => "seconds",
            Unit::Minutes => "minutes",
            Unit::Hours => "hours",
            Unit::Days => "days",
        }
    }

    fn millis(self) -> f64 {
        match self {
            Unit::Seconds => 1e3,
            Unit::Minutes => 60e3,
            Unit::Hours => 3_600e3,
            Unit::Days => 86_400e3,
        }
    }
}

/// The time to live that a form asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Life {
    /// The number as typed; empty for none.
    pub(super) amount: String,
    pub(super) unit: Unit,
    /// Whether a key keeps its deadline. A number takes precedence.
    pub(super) keeps: bool,
    /// The exact deadline of a deleted key that the form restores.
    pub(super) until: Option<Timestamp>,
}

impl Life {
    /// The state of an empty form.
    pub(super) fn new(keeps: bool) -> Life {
        Life { amount: String::new(), unit: Unit::Seconds, keeps, until: None }
    }

    pub(super) fn of_form(form: &Fields) -> Life {
        let unit = Unit::ALL.into_iter().find(|unit| form.text("unit") == Some(unit.name()));
        Life {
            amount: form.text("ttl").unwrap_or_default().trim().to_owned(),
            unit: unit.unwrap_or(Unit::Seconds),
            keeps: form.bytes("keep").is_some(),
            until: form.number("until").map(Timestamp),
        }
    }

    /// The names of the units, and whether each is selected.
    pub(super) fn units(&self) -> [(&'static str, bool); 4] {
        Unit::ALL.map(|unit| (unit.name(), unit == self.unit))
    }

    /// The time that was entered, `None` for no end. The error says why the number is invalid.
    pub(super) fn ttl(&self) -> Result<Option<Ttl>, String> {
        if self.amount.is_empty() {
            return Ok(None);
        }
        let amount: f64 = self.amount.replace(',', ".").parse().unwrap_or(f64::NAN);
        if !amount.is_finite() || amount < 0.0 {
            return Err("The time must be a number, such as 30, or empty for no expiry.".to_owned());
        }
        let ttl = Ttl::from_millis((amount * self.unit.millis()).round() as u64);
        ttl.map(Some).map_err(|error| sentence(&error.to_string()))
    }

    /// The expiry that the key gets. The error says why the number is invalid.
    pub(super) fn expiry(&self) -> Result<Expiry, String> {
        let kept = if self.keeps { Expiry::Keep } else { Expiry::Never };
        Ok(self.ttl()?.map_or_else(|| self.until.map_or(kept, Expiry::At), Expiry::After))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expiry(form: &str) -> Result<Expiry, String> {
        Life::of_form(&Fields::parse(form.as_bytes())).expiry()
    }

    #[test]
    fn a_number_goes_before_what_is_left() {
        let after = |ms| Ok(Expiry::After(Ttl::from_millis(ms).expect("a time")));
        assert_eq!(expiry("ttl=&unit=seconds"), Ok(Expiry::Never));
        assert_eq!(expiry("ttl=&unit=seconds&keep=1"), Ok(Expiry::Keep));
        assert_eq!(expiry("ttl=30&unit=minutes&keep=1"), after(1_800_000));
        assert_eq!(expiry("ttl=+1.5+&unit=hours"), after(5_400_000));
        assert_eq!(expiry("ttl=0,5&unit=seconds"), after(500));
        assert_eq!(expiry("until=77"), Ok(Expiry::At(Timestamp(77))));
        for wrong in ["soon", "-1", "0", "inf", "1e300", "1:30"] {
            assert!(expiry(&format!("ttl={wrong}&unit=days")).is_err(), "{wrong}");
        }
    }
}
