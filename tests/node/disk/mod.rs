//! The data directory of a real node: syncs, crashes and directories that it must reject.

mod ack_after_fsync;
mod data_dir;
mod fixtures;
mod history;
mod kill9;
mod replay;
mod small_disk;
