//! Commands on streams. `model::stream` has their encoding, and `store::Stream` reads it.
//!
//! ```text
//! syntax       reads ids and intervals
//! reply        writes ids and entries
//! draft        collects the changes of a command to one stream
//! trim         the options MAXLEN and MINID
//! entries      adds, lists and removes entries
//! read         XREAD and XREADGROUP
//! idle         the option CLAIM of XREADGROUP
//! group        XGROUP
//! pending      lists and acknowledges pending entries
//! claim        gives pending entries to another consumer
//! references   XDELEX, XACKDEL, and the options KEEPREF, DELREF and ACKED
//! info         XINFO
//! restore      checks the elements that RESTORE adds
//! ```

mod claim;
mod draft;
mod entries;
mod group;
mod idle;
mod info;
mod pending;
mod read;
mod references;
mod reply;
mod restore;
mod syntax;
mod trim;

pub(super) use claim::COMMANDS as CLAIM_COMMANDS;
pub(super) use entries::COMMANDS as ENTRY_COMMANDS;
pub(super) use group::COMMANDS as GROUP_COMMANDS;
pub(super) use info::COMMANDS as INFO_COMMANDS;
pub(super) use pending::COMMANDS as PENDING_COMMANDS;
pub(super) use read::COMMANDS as READ_COMMANDS;
pub(super) use references::COMMANDS as REFERENCE_COMMANDS;
pub(super) use restore::check_piece;
