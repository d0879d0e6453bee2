//! The time that commands get for their own work. The request timeout is for waiting on others.

use std::time::Duration;

use crate::engine::commands::Call;
use crate::raft::Node;

/// A command or a transaction is large from either of these sizes on.
const LARGE_WORDS: usize = 8_192;
const LARGE_BYTES: usize = 1 << 20;

/// The time for a large one, or for a command that builds its result from stored values. Such work is bounded, and takes
/// seconds on an idle host. So only a disk that hangs lets a request wait this long.
const LARGE_TIME: Duration = Duration::from_secs(300);

/// Beside those whose names end in `store`.
const BUILDERS: [&str; 4] = ["bitop", "copy", "pfmerge", "sort"];

/// Zero for ordinary commands. A script gets its limit, and `commit_time` for its writes.
pub(super) fn work_time(node: &Node, calls: &[Call<'_>], is_atomic: bool, commit_time: Duration) -> Duration {
    let (mut has_script, mut is_large) = (false, false);
    for call in calls.iter().filter(|call| call.spec.planner.is_none() && !call.is_quick()) {
        has_script |= call.spec.scripting.is_some();
        is_large |= call.spec.name.ends_with("store") || BUILDERS.contains(&call.spec.name);
    }
    // The buffer bounds the size of the commands, and takes no time to measure.
    if calls.first().is_some_and(|call| call.request.buffer_bytes() >= LARGE_WORDS) {
        is_large |= calls.chunks(if is_atomic { calls.len() } else { 1 }).any(is_large_unit);
    }
    let large_time = if is_large { LARGE_TIME } else { Duration::ZERO };
    if !has_script {
        return large_time;
    }
    // The longer a script may run, the more it can write.
    let limit = node.rounds().script_limits().max_time;
    limit + large_time.max(commit_time).max(limit)
}

fn is_large_unit(calls: &[Call<'_>]) -> bool {
    calls.iter().map(|call| call.request.len()).sum::<usize>() >= LARGE_WORDS
        || calls.iter().map(Call::size).sum::<usize>() >= LARGE_BYTES
}
