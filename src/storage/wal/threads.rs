//! [`Threads`]: starts and joins the threads of an open log.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use parking_lot::Mutex;

use super::config::Durability;
use super::error::Error;
use super::shared::Shared;
use super::spares::Spares;
use super::syncer::Syncer;
use super::writer::Writer;
use crate::platform::system;

/// Dropping this ends the threads that serve the writer.
pub(super) struct Threads {
    shared: Arc<Shared>,
    spares: Arc<Spares>,
    syncer: Arc<Syncer>,
    writer_thread: Option<JoinHandle<()>>,
    spares_thread: Option<JoinHandle<()>>,
    syncer_thread: Option<JoinHandle<()>>,
}

impl Threads {
    pub(super) fn new(shared: Arc<Shared>, spares: Arc<Spares>, syncer: Arc<Syncer>) -> Threads {
        Threads { shared, spares, syncer, writer_thread: None, spares_thread: None, syncer_thread: None }
    }

    /// `is_open` is as in [`Writer::begin`].
    pub(super) fn start(&mut self, writer: Arc<Mutex<Writer>>, is_open: bool) -> Result<(), Error> {
        let spares = Arc::clone(&self.spares);
        self.spares_thread =
            Some(self.spawn("wal-spares", move |shared| spares.run(|error| shared.poison(&error)))?);
        writer.lock().begin(is_open)?;
        if self.shared.config.durability == Durability::Interval {
            let syncer = Arc::clone(&self.syncer);
            self.syncer_thread = Some(self.spawn("wal-syncer", move |_| syncer.run())?);
        }
        self.writer_thread = Some(self.spawn("wal-writer", move |shared| Writer::run(&writer, shared))?);
        Ok(())
    }

    /// Waits for the writer of a log that is closing. Returns `false` on its own thread.
    pub(super) fn join_writer(&mut self) -> bool {
        join(&mut self.writer_thread)
    }

    fn spawn(
        &self,
        name: &str,
        body: impl FnOnce(&Shared) + Send + 'static,
    ) -> Result<JoinHandle<()>, Error> {
        let shared = Arc::clone(&self.shared);
        let spawned = system::spawn_thread(name, move || {
            if catch_unwind(AssertUnwindSafe(|| body(&shared))).is_err() {
                // Callers would wait for ever otherwise.
                shared.poison(&Error::invalid("a thread of the log panicked"));
            }
        });
        spawned.map_err(|error| Error::io("start thread", Path::new(name), error))
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        self.syncer.end();
        join(&mut self.syncer_thread);
        self.spares.end();
        join(&mut self.spares_thread);
    }
}

/// A callback may drop the last handle of the log on one of its threads. That one cannot join itself, and ends later.
fn join(handle: &mut Option<JoinHandle<()>>) -> bool {
    handle.take_if(|handle| handle.thread().id() != thread::current().id()).map(system::join).is_some()
}
