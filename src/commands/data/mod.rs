//! The commands on keys and values, by family.

mod database;
mod expiry;
mod generic;
mod object;
mod string;
mod subsequence;
mod update;

use crate::commands::spec::Family;

pub(super) const FAMILIES: &[Family] = &[
    string::COMMANDS,
    update::COMMANDS,
    subsequence::COMMANDS,
    generic::COMMANDS,
    expiry::COMMANDS,
    object::COMMANDS,
    object::SERVER_COMMANDS,
    database::COMMANDS,
];
