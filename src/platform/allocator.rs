//! Controls jemalloc, which the program uses on Linux. With another global allocator, these calls have no effect.

#[cfg(jemalloc)]
use tikv_jemalloc_ctl::{Access, AsName, arenas};

/// The name for `INFO`, as Redis spells it.
pub(crate) const NAME: &str = if cfg!(jemalloc) { "jemalloc" } else { "libc" };

/// Returns all free pages to the system now.
pub(crate) fn purge() {
    #[cfg(jemalloc)]
    for arena in 0..arenas::narenas::read().unwrap_or(1) {
        let option = format!("arena.{arena}.dirty_decay_ms\0");
        let decay = option.name();
        if let Ok(decay_ms) = Access::<isize>::read(decay) {
            _ = decay.write(0_isize);
            _ = decay.write(decay_ms);
        }
    }
}

/// The size of the allocator's pages. It is fixed by the build, and may exceed that of the kernel.
pub(crate) fn page_bytes() -> usize {
    #[cfg(jemalloc)]
    if let Ok(bytes) = b"arenas.page\0".name().read() {
        return bytes;
    }
    4 << 10
}

/// Runs work that moves allocations out of sparse pages. The cache of the thread would put each one into the hole that
/// the last one has left.
pub(crate) fn without_thread_cache(work: impl FnOnce()) {
    set_thread_cache(false);
    work();
    set_thread_cache(true);
}

#[cfg(jemalloc)]
fn set_thread_cache(is_enabled: bool) {
    _ = b"thread.tcache.enabled\0".name().write(is_enabled);
}

#[cfg(not(jemalloc))]
fn set_thread_cache(_is_enabled: bool) {}
