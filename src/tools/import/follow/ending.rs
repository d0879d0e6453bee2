//! The state that an import shares with the handler of its signals.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

#[derive(Default)]
pub(crate) struct Ending {
    is_requested: AtomicBool,
    is_comparing: AtomicBool,
    steps: AtomicU64,
}

impl Ending {
    /// Makes the import apply the remaining writes, and compare both sides.
    pub(crate) fn request(&self) {
        self.is_requested.store(true, Relaxed);
    }

    pub(crate) fn is_requested(&self) -> bool {
        self.is_requested.load(Relaxed)
    }

    /// Whether the import compares, or has worked on the remaining writes since the last call.
    pub(crate) fn take_progress(&self) -> bool {
        self.steps.swap(0, Relaxed) > 0 || self.is_comparing.load(Relaxed)
    }

    pub(super) fn step(&self) {
        self.steps.fetch_add(1, Relaxed);
    }

    pub(super) fn begin_comparison(&self) {
        self.is_comparing.store(true, Relaxed);
    }
}
