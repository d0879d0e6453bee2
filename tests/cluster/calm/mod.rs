//! Goal: a cluster that is broken is as calm as a whole one. In each state that can last for an hour, idle
//! and loaded, its nodes use hardly more processor time and write hardly any log, writes go on where there is
//! a quorum, `/readyz` and `/v1/cluster` report the true state, and an absent member catches up soon after it
//! is back.
//!
//! `.ci/run calm` also checks CPU time, and prints the results as a table. `KVORUM_BIN` names another program to
//! measure.

#![allow(clippy::print_stdout, reason = "the table is for people")]

mod addresses;
mod control;
mod disks;
mod figures;
mod gone;
mod group;
mod load;
mod member;
mod newcomer;
mod quorum;
mod refused;
mod report;
mod small_disk;
mod truth;
mod whole;
