//! `bench`: checks the arguments for the load generator, and prints its progress and results.

mod command;
mod plan;
mod progress;
mod report;

pub(super) use command::run;
