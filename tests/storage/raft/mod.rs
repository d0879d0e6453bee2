//! A whole raft node in process, on a disk that crashes, fills up or stalls.

mod committers;
mod crash;
mod gate;
mod raise;
mod trouble;
mod write_outcomes;
