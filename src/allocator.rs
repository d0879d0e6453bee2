//! Controls jemalloc. In a program with another global allocator, these calls have no effect.

use tikv_jemalloc_ctl::{Access, AsName};

/// Returns all free pages to the system now.
pub(crate) fn purge() {
    let decay = b"arena.0.dirty_decay_ms\0".name();
    if let Ok(decay_ms) = Access::<isize>::read(decay) {
        _ = decay.write(0_isize);
        _ = decay.write(decay_ms);
    }
}

/// Runs work that moves allocations out of sparse pages. The cache of the thread would put each one into the hole that
/// the last one has left.
pub(crate) fn without_thread_cache(work: impl FnOnce()) {
    let enabled = b"thread.tcache.enabled\0".name();
    _ = enabled.write(false);
    work();
    _ = enabled.write(true);
}
