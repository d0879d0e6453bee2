//! The list of all families.

use super::{
    bits, database, expiry, generic, geo, hash, list, object, set, sort, sorted_set, stream, string,
};
use crate::commands::spec::Family;

pub(in crate::commands) const FAMILIES: &[Family] = &[
    string::value::COMMANDS,
    string::update::COMMANDS,
    string::subsequence::COMMANDS,
    string::condition::COMMANDS,
    string::bounded::COMMANDS,
    hash::COMMANDS,
    hash::EXPIRY_COMMANDS,
    set::COMMANDS,
    set::COMBINE_COMMANDS,
    sorted_set::COMMANDS,
    sorted_set::RANGE_COMMANDS,
    sorted_set::POP_COMMANDS,
    sorted_set::COMBINE_COMMANDS,
    geo::COMMANDS,
    geo::SEARCH_COMMANDS,
    bits::bitmap::COMMANDS,
    bits::bitfield::COMMANDS,
    bits::hyperloglog::COMMANDS,
    list::push::COMMANDS,
    list::pop::COMMANDS,
    list::index::COMMANDS,
    list::search::COMMANDS,
    stream::ENTRY_COMMANDS,
    stream::READ_COMMANDS,
    stream::GROUP_COMMANDS,
    stream::PENDING_COMMANDS,
    stream::CLAIM_COMMANDS,
    stream::REFERENCE_COMMANDS,
    stream::INFO_COMMANDS,
    sort::COMMANDS,
    generic::COMMANDS,
    expiry::COMMANDS,
    object::COMMANDS,
    object::SERVER_COMMANDS,
    database::COMMANDS,
];
