//! Lasting states of a cluster, by cause.

mod addresses;
mod disks;
mod figures;
mod gone;
mod group;
mod load;
mod member;
mod quorum;
mod refused;
mod report;
mod small_disk;
mod truth;
mod whole;
