//! A whole raft node in process, on a disk that crashes, fills up or stalls.

mod crash;
mod trouble;
mod write_outcomes;
