//! Reads a log that another process may be writing. It changes no file and takes no lock.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use super::error::Error;
use super::head::path_of;
use super::read::Reading;
use super::segment::Segment;
use super::survey::Survey;
use super::values::{Entry, GroupState, Identity};
use crate::disk::Disk;

/// The entries that a log had when it was opened. Each read verifies them, so a reused segment gives an error.
pub(crate) struct Frozen {
    survey: Survey,
    segments: BTreeMap<u32, Arc<Segment>>,
}

impl Frozen {
    pub(crate) fn open(disk: &dyn Disk, dir: &Path, identity: &Identity) -> Result<Frozen, Error> {
        let (survey, mut segments) = (Survey::of(disk, dir, identity)?, BTreeMap::new());
        for (head, _) in &survey.segments {
            let path = path_of(dir, head.sequence);
            let file = disk.open_read(&path).map_err(|error| Error::io("open", &path, error))?;
            segments.insert(head.sequence, Arc::new(Segment { head: *head, path, file }));
        }
        Ok(Frozen { survey, segments })
    }

    pub(crate) fn state(&self, group: u16) -> GroupState {
        self.survey.state(group)
    }

    /// As [`Wal::read`](super::Wal::read).
    pub(crate) fn read(
        &self,
        group: u16,
        range: Range<u64>,
        budget_bytes: usize,
    ) -> Result<Vec<Entry>, Error> {
        let sources = self.survey.groups.get(&group).map(|group| group.sources(range, budget_bytes));
        Reading::new(sources.unwrap_or_default(), |sequence| self.segments.get(&sequence).cloned())?.run()
    }
}
