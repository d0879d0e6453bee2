//! The `kvorum` program.

use std::process::ExitCode;

/// Keeps resident memory close to the data when values of mixed lengths come and go.
#[cfg(jemalloc)]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    kvorum::cli::run().into()
}
