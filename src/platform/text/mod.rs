//! Text that people write: files, environment values, sizes, durations and dates. Each has one rule, for the server and all commands.
//!
//! Editors and shells add byte order marks, UTF-16 and carriage returns. This module removes them, so that the parsers
//! of secrets, PEM, TOML and JSON see plain UTF-8. Values of keys are bytes, and never pass through here.
//!
//! Invariant: an error never contains the content of a file.

pub(crate) mod date;
mod display;
mod duration;
mod file;
pub(crate) mod percent;
mod size;
mod variable;

pub(crate) use display::{UndoCommand, grouped, latency, readable_bytes, redact, shell_quoted, shell_word};
pub(crate) use duration::{parse_millis, readable_duration};
pub(crate) use file::{BOM, decode, normalize, password, read, read_lossy, token};
pub(crate) use size::parse_size;
pub(crate) use variable::{trim, trim_path};
