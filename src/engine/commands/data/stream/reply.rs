//! Writes ids and entries to a reply, and counts that work.

use crate::engine::commands::protocol::{Failure, Output};
use crate::engine::store::{Slice, Stream, View};
use crate::model::{Pairs, StreamId};

/// The work to visit an element, beside its bytes.
const VISIT_BYTES: usize = 32;

/// Counts the visit of an element with a name or fields of this length.
pub(super) fn visit(view: &mut View<'_>, bytes: usize) -> Result<(), Failure> {
    Ok(view.spend((VISIT_BYTES + bytes) as u64)?)
}

pub(super) fn id(id: StreamId, output: &mut Output) {
    output.bulk(id.text().as_bytes());
}

pub(super) fn ids(ids: &[StreamId], output: &mut Output) {
    output.array(ids.len());
    ids.iter().for_each(|one| id(*one, output));
}

/// `[id, [field, value, ...]]`. A deleted entry has a null for its fields.
pub(super) fn entry(
    (entry_id, fields): (StreamId, Option<Pairs<'_>>),
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    visit(view, fields.map_or(0, |fields| fields.0.len()))?;
    write_entry(entry_id, fields, output);
    Ok(())
}

/// Ends a reply with an array of entries.
pub(super) fn slice(entries: Slice, output: &mut Output) {
    output.array(entries.len());
    output.elements(entries, |(name, fields), output| {
        write_entry(Stream::entry_id(name), Some(Pairs(fields)), output)
    });
}

fn write_entry(entry_id: StreamId, fields: Option<Pairs<'_>>, output: &mut Output) {
    output.array(2);
    id_and_fields(entry_id, fields, output);
}

pub(super) fn id_and_fields(entry_id: StreamId, fields: Option<Pairs<'_>>, output: &mut Output) {
    id(entry_id, output);
    match fields {
        Some(fields) => output.array(2 * fields.count()),
        None => output.null_array(),
    }
    for (field, value) in fields.into_iter().flatten() {
        output.bulk(field);
        output.bulk(value);
    }
}

/// An array of entries.
pub(super) fn entries<'a, F: Into<Option<Pairs<'a>>>>(
    mut entries: impl ExactSizeIterator<Item = (StreamId, F)>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.array(entries.len());
    entries.try_for_each(|(id, fields)| entry((id, fields.into()), view, output))
}
