//! Tests that repeat one check over layouts, seeds, releases or other servers.
//!
//! The README's command runs the first case of each series. The gate sets `TEST_SERIES=all`.

/// The cases to run.
pub fn series<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    let count = match std::env::var("TEST_SERIES").as_deref() {
        Ok("all") => usize::MAX,
        Ok("first") | Err(_) => 1,
        Ok(other) => panic!("TEST_SERIES must be first or all, not {other}"),
    };
    cases.into_iter().take(count)
}
