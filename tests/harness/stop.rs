//! Stops the threads of a test, also after a panic.
//!
//! `thread::scope` joins its threads before it passes on a panic. A test that sets their stop flag in its last line
//! hangs at a failed assertion.

use std::sync::atomic::{AtomicBool, Ordering};

/// Sets the flag when it is dropped. Create it inside the scope, before the first thread.
#[must_use = "the flag is set at once otherwise"]
pub(crate) struct SetOnDrop<'a>(pub(crate) &'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::SeqCst);
    }
}
