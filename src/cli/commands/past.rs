//! Rebuilds an earlier state from a data directory, in this process, for `backup --at` and `undo`.

use std::path::Path;
use std::sync::Arc;

use super::files::{failed, of_snapshot};
use crate::cli::exit::{Exit, Failure, of_open};
use crate::cli::terminal::output;
use crate::cli::terminal::progress::Progress;
use crate::model::Timestamp;
use crate::platform::disk::{Disk, Real, TEMPORARY};
use crate::platform::text::date;
use crate::raft::{Moment, Past, PastError, Rebuilt};
use crate::server::config::spare_memory_bytes;
use crate::storage::snapshot;

const MORE_MEMORY: &str = "run the command in a container of its own that mounts the data directory";

pub(super) fn open(data_dir: &Path, moment: Option<Moment>) -> Result<Past, Failure> {
    Past::open(Arc::new(Real), data_dir, moment).map_err(explain)
}

pub(super) fn spare_bytes() -> u64 {
    spare_memory_bytes(&Real)
}

pub(super) fn rebuild(past: &Past, moment: Moment, mut progress: Progress) -> Result<Rebuilt, Failure> {
    let rebuilt = past
        .rebuild(moment, &spare_bytes, &mut |done, of| progress.at(done * 100 / of, 100))
        .map_err(explain)?;
    drop(progress);
    if let Some(end) = rebuilt.log_end {
        output::notice(&format!(
            "warning: this node's log ends at {}, before that time. If the node was down or cut off since, the result \
             lacks writes: use the directory of another node",
            rfc3339(end)
        ));
    }
    Ok(rebuilt)
}

/// Writes the backup to `path`.
pub(super) fn save(data_dir: &Path, moment: Moment, path: &Path) -> Result<snapshot::Verified, Failure> {
    let scratch = path.with_added_extension(format!("{}{TEMPORARY}", std::process::id()));
    let past = open(data_dir, Some(moment))?;
    let rebuilt = rebuild(&past, moment, Progress::of_percent("replay"))?;
    let saved = past.save(rebuilt, &scratch).map_err(explain).and_then(|built| {
        let summary = snapshot::verify_backup(&Real, &built)
            .map_err(|error| Failure::of(of_snapshot(&error), &error))?;
        let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        Real.rename(&built, path)
            .and_then(|()| Real.sync_dir(parent))
            .map_err(|error| failed(path, &error))?;
        Ok(summary)
    });
    // A directory that stays does no harm.
    let _ = Real.remove_dir_all(&scratch);
    saved
}

pub(super) fn explain(error: PastError) -> Failure {
    match &error {
        PastError::TooEarly(Some((index, time))) => {
            let time = rfc3339(*time);
            Failure::new(
                Exit::Compacted,
                format!("{error}: the oldest state is that of {time}, after index {index}"),
            )
        }
        PastError::TooEarly(None) => Failure::of(Exit::Compacted, &error),
        PastError::TooLate(_) => Failure::of(Exit::Refused, &error),
        PastError::NoMemory => Failure::new(Exit::Refused, format!("{error}: {MORE_MEMORY}")),
        PastError::NoDirectory(_) => Failure::of(Exit::Io, &error),
        PastError::Open(error) => Failure::of(of_open(error), error),
    }
}

/// `--at` accepts this form.
pub(super) fn rfc3339(time: Timestamp) -> String {
    date::format(time.0, date::MILLIS)
}
