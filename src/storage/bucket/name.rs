//! The names of regular backups, and the rule that keeps some of them.

use std::fmt;

use time::UtcDateTime;
use time::macros::format_description;

use crate::model::Timestamp;
use crate::platform::text::date;

/// ISO 8601 in the basic format, so the order of the names is that of time.
const TIME: date::Format = format_description!("[year][month][day]T[hour][minute][second]Z");

const DAY_S: u64 = 86_400;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Name {
    unix_s: u64,
    /// `None` unless the backup was scheduled.
    pub(crate) line: Option<u64>,
}

impl Name {
    /// The name sorts after `newest`, even if the clock was set back.
    pub(crate) fn new(now: Timestamp, line: Option<u64>, newest: Option<&Name>) -> Name {
        Name { unix_s: (now.0 / 1_000).max(newest.map_or(0, |newest| newest.unix_s + 1)), line }
    }

    pub(crate) fn parse(text: &str) -> Option<Name> {
        let middle = text.strip_prefix("kvorum-")?.strip_suffix(".backup")?;
        let (time, line) = middle.split_once('-').unwrap_or((middle, ""));
        let time = UtcDateTime::parse(time, TIME).ok()?;
        let name =
            Name { unix_s: time.unix_timestamp().try_into().ok()?, line: u64::from_str_radix(line, 16).ok() };
        (name.to_string() == text).then_some(name)
    }

    pub(crate) fn time(&self) -> Timestamp {
        Timestamp(self.unix_s * 1_000)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = self.line.map(|line| format!("-{line:016x}")).unwrap_or_default();
        write!(f, "kvorum-{}{line}.backup", date::format(self.time().0, TIME))
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Retention {
    /// The number of newest backups that stay. It is at least 1.
    pub(crate) recent: usize,
    /// The last backup of so many earlier days stays too. A day without a backup does not count.
    pub(crate) days: usize,
}

impl Retention {
    /// The backups that `verified` makes obsolete. `names` has the newest first.
    pub(crate) fn obsolete(&self, names: &[Name], verified: Name) -> Vec<Name> {
        let older = names.iter().filter(|name| name.line == verified.line && **name < verified);
        let mut day = verified.unix_s / DAY_S;
        let mut days = 0;
        let mut obsolete = Vec::new();
        for (newer, name) in (1..).zip(older) {
            let is_last_of_day = name.unix_s / DAY_S != day;
            day = name.unix_s / DAY_S;
            days += usize::from(is_last_of_day);
            if newer >= self.recent && !(is_last_of_day && days <= self.days) {
                obsolete.push(*name);
            }
        }
        obsolete
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_hold_the_time_in_utc() {
        for (unix_s, line, text) in [
            (0, None, "kvorum-19700101T000000Z.backup"),
            (951_782_399, None, "kvorum-20000228T235959Z.backup"),
            (951_782_400, None, "kvorum-20000229T000000Z.backup"),
            (1_795_403_820, Some(0xab), "kvorum-20261123T031700Z-00000000000000ab.backup"),
            (4_107_542_400, None, "kvorum-21000301T000000Z.backup"),
        ] {
            let name = Name::new(Timestamp(unix_s * 1_000), line, None);
            assert_eq!((name.to_string().as_str(), Name::parse(text)), (text, Some(name)));
            assert!(Name::new(Timestamp(0), None, Some(&name)) > name);
        }
        assert_eq!(Name::parse("kvorum-20261123T031700Z-copy.backup"), None);
    }

    /// Goal: hourly backups leave the recent ones and one for each day, also after an idle month. Other lines stay.
    #[test]
    fn retention_keeps_recent_and_daily_backups() {
        let at = |hour: u64, line| Name { unix_s: hour * 3_600, line };
        let mut names = vec![at(1, Some(2)), at(0, None)];
        for hour in (2..240).chain(960..965) {
            names.insert(0, at(hour, Some(1)));
            let obsolete = Retention { recent: 2, days: 3 }.obsolete(&names, names[0]);
            names.retain(|name| !obsolete.contains(name));
        }
        assert_eq!(
            Vec::from_iter(names.iter().map(|name| name.unix_s / 3_600)),
            [964, 963, 239, 215, 191, 1, 0]
        );
    }
}
