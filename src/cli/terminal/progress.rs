//! A progress bar for work that takes longer than a second. It is shown only if standard error is a terminal.

use std::io::IsTerminal;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::output;
use crate::platform::clock::Stopwatch;

/// Work that takes no longer than this shows no bar.
const SHORT: Duration = Duration::from_secs(1);

const LINE_INTERVAL: Duration = Duration::from_secs(5);

/// The look of the bar: no colours, and widths that suit any terminal.
const LOOK: &str = "{prefix} [{bar:30}] {bytes} of {total_bytes}, {binary_bytes_per_sec}, {eta} left";

/// The look for work that is counted in keys.
const KEYS_LOOK: &str = "{prefix} [{bar:30}] {human_pos} of {human_len} keys, {eta} left";

/// The look for work of unknown size.
const ENDLESS_LOOK: &str = "{prefix} {bytes}, {binary_bytes_per_sec}";

/// The look for work that is counted in percent.
const PERCENT_LOOK: &str = "{prefix} [{bar:30}] {pos} %, {eta} left";

/// The progress of work on a known number of bytes or keys. Dropping it removes the bar.
pub(crate) struct Progress {
    what: &'static str,
    look: &'static str,
    begun: Stopwatch,
    bar: Option<ProgressBar>,
    /// The time of the next line that stands in for the bar.
    next_line: Option<Duration>,
}

impl Progress {
    /// Starts with nothing done.
    pub(crate) fn new(what: &'static str) -> Progress {
        Progress { what, look: LOOK, begun: Stopwatch::start(), bar: None, next_line: None }
    }

    /// Counts bytes without a total.
    pub(crate) fn without_end(what: &'static str) -> Progress {
        Progress { what, look: ENDLESS_LOOK, begun: Stopwatch::start(), bar: None, next_line: None }
    }

    /// Counts keys instead of bytes.
    pub(crate) fn of_keys(what: &'static str) -> Progress {
        Progress { what, look: KEYS_LOOK, begun: Stopwatch::start(), bar: None, next_line: None }
    }

    /// Counts percent instead of bytes.
    pub(crate) fn of_percent(what: &'static str) -> Progress {
        Progress { what, look: PERCENT_LOOK, begun: Stopwatch::start(), bar: None, next_line: None }
    }

    /// Without a terminal, prints a line at the start and at intervals.
    pub(crate) fn or_lines(mut self) -> Progress {
        self.next_line = (!std::io::stderr().is_terminal()).then_some(Duration::ZERO);
        self.at(0, 100);
        self
    }

    /// Shows that `done` of `of` are done.
    pub(crate) fn at(&mut self, done: u64, of: u64) {
        if self.next_line.is_some_and(|next| self.begun.elapsed() >= next) {
            output::notice(&format!("{}: {} %", self.what, done * 100 / of.max(1)));
            self.next_line = Some(self.begun.elapsed() + LINE_INTERVAL);
        }
        if self.bar.is_none() && self.begun.elapsed() >= SHORT {
            let bar = ProgressBar::with_draw_target(Some(of), ProgressDrawTarget::stderr());
            bar.set_style(ProgressStyle::with_template(self.look).expect("the templates are well-formed"));
            bar.set_prefix(self.what);
            self.bar = Some(bar);
        }
        if let Some(bar) = &self.bar {
            bar.set_position(done);
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
