//! The text of a server-sent event, for the API and the dashboard.
//!
//! poem's `Event` is no substitute: it writes `id` before `event`, and the manual shows a watch with `event` first.

/// An event with these fields, in this order. No value may have a line break.
pub(crate) fn server_event(fields: &[(&str, &str)]) -> String {
    let lines = fields.iter().flat_map(|(name, value)| [*name, ": ", *value, "\n"]);
    Vec::from_iter(lines.chain(["\n"])).concat()
}
