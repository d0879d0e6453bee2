//! `import`: turns the arguments into the options of an import, and prints its progress and its report.

mod command;
mod report;

pub(super) use command::run;
