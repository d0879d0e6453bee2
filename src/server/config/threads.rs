//! [`Threads`]: how many threads the two runtimes have.

use std::num::NonZeroUsize;

/// Up to this many cores, each runtime has one thread by default. Several threads of a runtime on so few cores
/// mostly wake each other.
const FEW_CORES: usize = 2;

/// The most threads that the process chooses. All clients share one store and one log, and raft has few busy tasks.
const MAX_CHOSEN_FRONT_THREADS: usize = 8;
const MAX_CHOSEN_RAFT_THREADS: usize = 2;

/// Threads of the two runtimes. `None`: the process chooses by its cores.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Threads {
    /// Those that serve clients.
    pub front: Option<NonZeroUsize>,
    /// Those for consensus, the log and the store.
    pub raft: Option<NonZeroUsize>,
}

impl Threads {
    /// Threads of the runtime that serves clients, in a process that may use `cores` cores.
    pub(crate) fn front_on(&self, cores: usize) -> usize {
        self.front.map_or(
            if cores <= FEW_CORES { 1 } else { cores.min(MAX_CHOSEN_FRONT_THREADS) },
            NonZeroUsize::get,
        )
    }

    /// Whether a node without peers runs consensus on the runtime of its clients. A member does not: a long read
    /// would delay its heartbeats.
    pub(crate) fn are_shared_alone(&self, cores: usize) -> bool {
        cores <= FEW_CORES && self.raft.is_none()
    }

    /// Threads of the runtime for consensus. One is enough: work that takes long leaves its thread to the
    /// heartbeats.
    pub(crate) fn raft_on(&self, cores: usize) -> usize {
        self.raft.map_or((cores / 2).clamp(1, MAX_CHOSEN_RAFT_THREADS), NonZeroUsize::get)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_follow_the_cores_unless_they_are_configured() {
        let chosen = |threads: Threads, cores| (threads.front_on(cores), threads.raft_on(cores));
        let by_cores: Vec<_> = [1, 2, 4, 16].map(|cores| chosen(Threads::default(), cores)).into();
        assert_eq!(by_cores, [(1, 1), (1, 1), (4, 2), (8, 2)]);
        let configured = Threads { front: NonZeroUsize::new(3), raft: NonZeroUsize::new(5) };
        assert_eq!(chosen(configured, 1), (3, 5));
    }
}
