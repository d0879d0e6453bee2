//! The progress bar of a run. It is visible only at a terminal.

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use crate::tools::bench::{End, PROGRESS_INTERVAL, Progress};

/// The bar of one phase. Dropping it clears the line.
pub(super) fn bar(name: &'static str, end: End) -> Progress {
    let length = match end {
        End::Requests(requests) => requests,
        End::Time(time) => time.as_millis() as u64,
    };
    let style = ProgressStyle::with_template("{prefix:8} {bar:30} {percent:>3} %  {msg}")
        .expect("the template is well-formed");
    let bar =
        ProgressBar::new(length).with_style(style).with_prefix(name).with_finish(ProgressFinish::AndClear);
    let mut before = 0;
    Box::new(move |elapsed, requests, failed| {
        let per_s = (requests - before) * 1_000 / PROGRESS_INTERVAL.as_millis() as u64;
        before = requests;
        bar.set_message(format!("{per_s} requests/s, {failed} errors"));
        bar.set_position(end.time().map_or(requests, |_| elapsed.as_millis() as u64));
    })
}
