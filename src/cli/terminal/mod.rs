//! Input and output of commands: for people on a terminal, and for programs in a pipe.

pub(super) mod figures;
pub(super) mod input;
pub(super) mod interrupt;
pub(super) mod output;
pub(super) mod password;
pub(super) mod progress;
pub(super) mod steps;
