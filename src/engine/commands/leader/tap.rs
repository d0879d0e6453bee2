//! Passes the commands of scripts to MONITOR.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use parking_lot::Mutex;

use crate::engine::commands::protocol::Request;

type Sink = Arc<dyn Fn(&Request<'_>) + Send + Sync>;

/// Has a sink while a client of this node is in MONITOR.
#[derive(Default)]
pub(crate) struct Tap {
    is_on: AtomicBool,
    sink: Mutex<Option<Sink>>,
}

impl Tap {
    pub(crate) fn set(&self, sink: Option<Sink>) {
        let mut current = self.sink.lock();
        self.is_on.store(sink.is_some(), Relaxed);
        *current = sink;
    }

    pub(crate) fn is_on(&self) -> bool {
        self.is_on.load(Relaxed)
    }

    pub(crate) fn show(&self, request: &Request<'_>) {
        if !self.is_on() {
            return;
        }
        // A clone, because the sink takes a lock under which `set` is called.
        let sink = self.sink.lock().clone();
        if let Some(sink) = sink {
            sink(request);
        }
    }
}
