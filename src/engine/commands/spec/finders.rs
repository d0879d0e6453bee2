//! The keys of the commands whose options decide them, or the access to them. Invalid options are skipped, as in Redis.

use crate::engine::commands::protocol::Request;

type Found = Vec<(usize, &'static str)>;

/// SET reads its key only with the option GET.
pub(crate) fn set(request: &Request<'_>) -> Found {
    let has_get = (3..request.len()).any(|at| request.is(at, "GET"));
    vec![(1, if has_get { "RW access update" } else { "OW update" })]
}

/// BITFIELD only reads if all its operations are GET.
pub(crate) fn bitfield(request: &Request<'_>) -> Found {
    let mut args = request.args(2);
    loop {
        let values =
            [("GET", 2), ("OVERFLOW", 1)].into_iter().find(|(name, values)| args.option(name, *values));
        let Some((_, values)) = values else { break };
        (0..values).for_each(|_| _ = args.skip());
    }
    vec![(1, if args.is_empty() { "RO access" } else { "RW access update" })]
}

/// The source of SORT, and the destination of its last STORE.
pub(crate) fn sort(request: &Request<'_>) -> Found {
    let (mut at, mut destination) = (2, None);
    while at < request.len() {
        if request.is(at, "STORE") && at + 1 < request.len() {
            destination = Some((at + 1, "OW update"));
        }
        let values = [("LIMIT", 2), ("GET", 1), ("BY", 1)].into_iter().find(|(name, _)| request.is(at, name));
        at += 1 + values.map_or(0, |(_, values)| values);
    }
    [(1, "RO access")].into_iter().chain(destination).collect()
}
