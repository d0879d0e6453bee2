//! [`Mix`]: the operations of a load and their frequencies.

use std::str::FromStr;

use rand::RngExt;

use super::random::Random;

/// The operation of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    /// Reads a value.
    Get,
    /// Writes a value.
    Set,
    /// Removes a key.
    Del,
    /// Adds one to a counter.
    Incr,
    /// Reads the remaining time to live of a key.
    Ttl,
}

impl Operation {
    /// Every operation, in the order of reports.
    pub(crate) const ALL: [Operation; 5] =
        [Operation::Get, Operation::Set, Operation::Del, Operation::Incr, Operation::Ttl];

    /// The name on the command line and in reports.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Operation::Get => "get",
            Operation::Set => "set",
            Operation::Del => "del",
            Operation::Incr => "incr",
            Operation::Ttl => "ttl",
        }
    }

    /// Whether a missing key is a valid answer.
    pub(crate) fn may_miss(self) -> bool {
        matches!(self, Operation::Get | Operation::Del | Operation::Ttl)
    }
}

/// Operations with their weights, as in `get=80,set=20`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mix {
    weights: Vec<(Operation, u64)>,
    total: u64,
}

/// Largest weight of an operation.
const MAX_WEIGHT: u64 = 1_000_000;

impl Mix {
    /// Draws an operation according to the weights.
    pub(crate) fn draw(&self, random: &mut Random) -> Operation {
        let mut at: u64 = random.random_range(0..self.total);
        for (operation, weight) in &self.weights {
            match at.checked_sub(*weight) {
                Some(rest) => at = rest,
                None => return *operation,
            }
        }
        unreachable!("a number below the sum of the weights lies within one of them")
    }
}

impl FromStr for Mix {
    type Err = String;

    fn from_str(text: &str) -> Result<Mix, String> {
        let mut weights: Vec<(Operation, u64)> = Vec::new();
        for part in text.split(',') {
            let (name, weight) = part
                .split_once('=')
                .ok_or_else(|| format!("{part:?} is not OPERATION=WEIGHT, as in get=80,set=20"))?;
            let operation = Operation::ALL.into_iter().find(|operation| operation.name() == name.trim());
            let operation = operation
                .ok_or_else(|| format!("unknown operation {name:?}: expected get, set, del, incr or ttl"))?;
            if weights.iter().any(|(known, _)| *known == operation) {
                return Err(format!("{name} is listed twice"));
            }
            let weight = weight.trim().parse().ok().filter(|weight| *weight <= MAX_WEIGHT);
            let weight = weight
                .ok_or_else(|| format!("the weight of {name} must be a whole number up to {MAX_WEIGHT}"))?;
            weights.push((operation, weight));
        }
        let total = weights.iter().map(|(_, weight)| weight).sum();
        if total == 0 {
            return Err("at least one weight must be more than 0".to_owned());
        }
        weights.retain(|(_, weight)| *weight > 0);
        Ok(Mix { weights, total })
    }
}

impl std::fmt::Display for Mix {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for (number, (operation, weight)) in self.weights.iter().enumerate() {
            write!(f, "{}{}={weight}", if number == 0 { "" } else { "," }, operation.name())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::bench::load::random::seeded;

    /// Goal: operations are drawn in proportion to their weights.
    #[test]
    fn shares() {
        let mix: Mix = "get=70,set=20,incr=10,del=0".parse().expect("a mix");
        let mut counts = [0_u32; 5];
        for stream in 0..100_000 {
            counts[mix.draw(&mut seeded(5, stream)) as usize] += 1;
        }
        assert!((69_000..71_000).contains(&counts[Operation::Get as usize]), "{counts:?}");
        assert!((19_000..21_000).contains(&counts[Operation::Set as usize]), "{counts:?}");
        assert!((9_000..11_000).contains(&counts[Operation::Incr as usize]), "{counts:?}");
        assert_eq!(counts[Operation::Del as usize] + counts[Operation::Ttl as usize], 0);
        assert_eq!(mix.to_string(), "get=70,set=20,incr=10");
    }

    /// Goal: the error for an invalid mix names the valid values.
    #[test]
    fn refusals() {
        for (text, reason) in [
            ("", "is not OPERATION=WEIGHT"),
            ("get", "is not OPERATION=WEIGHT"),
            ("read=1", "expected get, set, del, incr or ttl"),
            ("get=1,get=2", "twice"),
            ("get=-1", "whole number"),
            ("get=1000001", "whole number"),
            ("get=0,set=0", "more than 0"),
        ] {
            let refused = text.parse::<Mix>().expect_err(text);
            assert!(refused.contains(reason), "{text:?}: {refused}");
        }
    }
}
