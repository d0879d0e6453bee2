//! The commands on keys and values, by family.

mod bits;
mod database;
mod expiry;
mod generic;
mod hash;
mod keyed;
mod list;
mod object;
mod set;
mod sort;
mod sorted_set;
mod string;
mod subsequence;
mod update;

use crate::commands::spec::Family;

pub(super) const FAMILIES: &[Family] = &[
    string::COMMANDS,
    update::COMMANDS,
    subsequence::COMMANDS,
    hash::COMMANDS,
    set::COMMANDS,
    set::COMBINE_COMMANDS,
    sorted_set::COMMANDS,
    sorted_set::RANGE_COMMANDS,
    sorted_set::POP_COMMANDS,
    sorted_set::COMBINE_COMMANDS,
    bits::bitmap::COMMANDS,
    bits::bitfield::COMMANDS,
    bits::hyperloglog::COMMANDS,
    list::push::COMMANDS,
    list::pop::COMMANDS,
    list::index::COMMANDS,
    list::search::COMMANDS,
    sort::COMMANDS,
    generic::COMMANDS,
    expiry::COMMANDS,
    object::COMMANDS,
    object::SERVER_COMMANDS,
    database::COMMANDS,
];
