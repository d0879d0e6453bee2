//! The rows of a stream: its entries, which are read-only, and its consumer groups.

use std::ops::Range;

use super::window::{Pair, ROWS};
use crate::api::ui::words::{Moment, excerpt, number};
use crate::model::{Pairs, Section, Timestamp};
use crate::service::Stream;

/// Shown fields of an entry.
const SHOWN_FIELDS: usize = 8;

/// Shown bytes of a name or a value.
const SHOWN_BYTES: usize = 120;

/// The IDs that are taken for times, in milliseconds: the years 2000 to 2099. Clients also choose IDs such as `1-0`.
const TIMES_MS: Range<u64> = 946_684_800_000..4_102_444_800_000;

/// A page of a stream.
pub(in crate::api::ui::keys) struct StreamRows {
    pub(in crate::api::ui::keys) entries: Vec<EntryRow>,
    /// The first groups by name.
    pub(in crate::api::ui::keys) groups: Vec<GroupRow>,
    pub(in crate::api::ui::keys) hidden_groups: usize,
}

pub(in crate::api::ui::keys) struct EntryRow {
    pub(in crate::api::ui::keys) id: String,
    /// The time in its ID.
    pub(in crate::api::ui::keys) at: Option<Moment>,
    pub(in crate::api::ui::keys) fields: Vec<(String, String)>,
    pub(in crate::api::ui::keys) has_more: bool,
}

pub(in crate::api::ui::keys) struct GroupRow {
    pub(in crate::api::ui::keys) name: String,
    /// Consumers, pending entries, and entries that are not delivered yet.
    pub(in crate::api::ui::keys) counts: [String; 3],
}

impl StreamRows {
    /// `elements` are the entries of the page.
    pub(super) fn new(stream: &Stream, elements: &[Pair<'_>]) -> StreamRows {
        let shown = |bytes: &[u8]| excerpt(bytes, SHOWN_BYTES);
        let time = |ms| TIMES_MS.contains(&ms).then(|| Moment::new(Timestamp(ms), Timestamp(ms)));
        let entries = elements.iter().map(|(name, fields)| EntryRow {
            id: Section::entries().id_of(name).to_string(),
            at: time(Section::entries().id_of(name).millis()),
            fields: Pairs(fields)
                .take(SHOWN_FIELDS)
                .map(|(field, value)| (shown(field), shown(value)))
                .collect(),
            has_more: Pairs(fields).nth(SHOWN_FIELDS).is_some(),
        });
        let groups = stream.groups().take(ROWS).map(|(name, group)| {
            let pending = stream.section(&Section::pending(name));
            let counts =
                [stream.listed_consumers(name).len(), pending.len(), stream.after(group.last_id).len()];
            GroupRow { name: shown(name), counts: counts.map(|count| number(count as u64)) }
        });
        let hidden_groups = stream.groups().len().saturating_sub(ROWS);
        StreamRows { entries: entries.collect(), groups: groups.collect(), hidden_groups }
    }
}
