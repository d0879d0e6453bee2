//! Backups and restores, in process: on disks that fail and with clocks that are set by hand.

mod crash;
mod damage;
mod lifetimes;
mod live;
mod lost_quorum;
mod no_space;
mod restored;
mod seeds;
pub(crate) mod support;
