//! Reports the events of an import without repeating them, and paces its retries.

use std::collections::BTreeSet;
use std::thread::park_timeout;
use std::time::Duration;

use super::ending::Ending;
use crate::platform::clock::Stopwatch;
use crate::tools::import::error::Error;
use crate::tools::import::options::Notice;

const RETRY_DELAY: Duration = Duration::from_millis(250);

/// An import that is ending retries for this long, which covers a failover.
const ENDING_RETRY_TIME: Duration = Duration::from_secs(3);

const MAX_WARNINGS: usize = 10;

pub(crate) const NOT_COMPARED: &str = "the import has ended without a comparison: run it again to continue";

pub(super) struct Notices<'a> {
    notify: fn(&Notice),
    pub(super) ending: &'a Ending,
    pub(super) warnings: BTreeSet<String>,
    last: Option<Notice>,
    /// Runs from the first failure after the request to end.
    failing: Option<Stopwatch>,
}

impl<'a> Notices<'a> {
    pub(super) fn new(notify: fn(&Notice), ending: &'a Ending) -> Notices<'a> {
        Notices { notify, ending, warnings: BTreeSet::new(), last: None, failing: None }
    }

    /// Waits after a failure that may pass, and returns any other.
    pub(super) fn pause(&mut self, failure: Error) -> Result<(), Error> {
        let reason = failure.into_transient()?;
        if self.ending.is_requested()
            && self.failing.get_or_insert_with(Stopwatch::start).elapsed() >= ENDING_RETRY_TIME
        {
            return Err(Error::Interrupted(format!("{reason}; {NOT_COMPARED}")));
        }
        self.send(Notice::Retrying(reason));
        park_timeout(RETRY_DELAY);
        Ok(())
    }

    pub(super) fn warn(&mut self, warning: String) {
        if self.warnings.len() < MAX_WARNINGS && self.warnings.insert(warning.clone()) {
            self.send(Notice::Warning(warning));
        }
    }

    pub(super) fn send(&mut self, notice: Notice) {
        if self.last.as_ref() != Some(&notice) {
            (self.notify)(&notice);
            self.last = Some(notice);
        }
    }
}
