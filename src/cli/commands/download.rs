//! [`Download`]: a backup that arrives from a server, or from the files of a stopped node.

use std::path::Path;
use std::sync::Arc;

use super::files::of_snapshot;
use crate::cli::arguments::server::Server;
use crate::cli::client::exchange::Call;
use crate::cli::client::http::{Stream, stream};
use crate::cli::client::local::is_there;
use crate::cli::exit::{Exit, Failure, of_open};
use crate::cli::terminal::output;
use crate::cli::terminal::progress::Progress;
use crate::model::ClockOffset;
use crate::platform::disk::Real;
use crate::raft::{LastState, OpenError};
use crate::storage::snapshot::Sending;

/// Length of a piece on its way to the file.
const PIECE_BYTES: usize = 128 << 10;

const INCOMPLETE: &str = "is stopped, and other nodes may have writes that it lacks: ask a running node, or save this \
     node's own state with --local";

/// The node to ask, and the state to ask for.
pub(super) struct Request<'a> {
    server: &'a Server,
    is_local: bool,
    call: Call<'static>,
}

pub(super) enum Download<'a> {
    Running(Box<Stream<'a>>),
    Stopped(Box<Sending>, ClockOffset),
}

impl<'a> Request<'a> {
    pub(super) fn new(server: &'a Server, is_local: bool) -> Request<'a> {
        let call = Call {
            method: "GET",
            path: if is_local { "/v1/admin/backup?local=true" } else { "/v1/admin/backup" }.to_owned(),
            headers: vec![("Accept", "application/octet-stream".to_owned())],
            patient: true,
            ..Call::default()
        };
        Request { server, is_local, call }
    }

    pub(super) fn send(&self) -> Result<Download<'_>, Failure> {
        if let Some(data_dir) = self.server.data_dir.as_deref().filter(|data_dir| !is_there(data_dir))
            && let Some(download) = self.read_stopped(data_dir)?
        {
            return Ok(download);
        }
        Ok(Download::Running(Box::new(stream(self.server, &self.call)?)))
    }

    fn read_stopped(&self, data_dir: &Path) -> Result<Option<Download<'static>>, Failure> {
        let explain = |error: OpenError| Failure::of(of_open(&error), &error);
        let Some(state) = LastState::read(Arc::new(Real), data_dir).map_err(explain)? else {
            return Ok(None);
        };
        let node = self.server.name();
        if !self.is_local && !state.is_complete() {
            return Err(Failure::new(Exit::Unreachable, format!("{node} {INCOMPLETE}")));
        }
        output::notice(&format!("{node} is stopped: the data comes from its files"));
        let offset = state.clock_offset();
        Ok(Some(Download::Stopped(Box::new(state.send().map_err(explain)?), offset)))
    }
}

impl Download<'_> {
    pub(super) fn length(&self) -> u64 {
        match self {
            Download::Running(stream) => stream.length(),
            Download::Stopped(sending, _) => sending.bytes(),
        }
    }

    /// The id of the cluster, in hexadecimal.
    pub(super) fn cluster(&self) -> Option<String> {
        match self {
            Download::Running(stream) => stream.cluster.clone(),
            Download::Stopped(sending, _) => Some(format!("{:032x}", sending.meta().cluster)),
        }
    }

    /// Reads the backup to its end, and passes each piece to `write`.
    pub(super) fn copy(
        &mut self,
        write: &mut dyn FnMut(&[u8]) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut progress = Progress::new("backup");
        let mut piece = vec![0; PIECE_BYTES];
        let mut done = 0;
        loop {
            let length = match self {
                Download::Running(stream) => stream.read(&mut piece)?,
                Download::Stopped(sending, _) => {
                    piece = sending
                        .next(PIECE_BYTES)
                        .map_err(|error| Failure::of(of_snapshot(&error), &error))?;
                    piece.len()
                }
            };
            if length == 0 {
                return Ok(());
            }
            write(piece.get(..length).unwrap_or_default())?;
            done += length as u64;
            progress.at(done, self.length());
        }
    }
}
