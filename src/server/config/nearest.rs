//! Finds the setting that a misspelt name means.

use super::keys::Key;
use super::table::KEYS;
use crate::model::SETTINGS;

/// The setting whose name is most like `name`, if one is like it at all.
pub(super) fn nearest(name: &str) -> Option<&'static str> {
    let in_redis =
        SETTINGS.iter().find(|setting| setting.redis_names.contains(&name.replace('_', "-").as_str()));
    if let Some(seed) = in_redis.and_then(|setting| setting.seed.as_ref()) {
        return Some(seed.key);
    }
    let likeness = |key: &Key| {
        let whole = strsim::jaro_winkler(key.name, name);
        // A key without its section, or in the wrong one, is a common slip.
        let last = |name: &str| name.rsplit('.').next().map(str::to_owned).unwrap_or_default();
        let part = strsim::jaro_winkler(&last(key.name), &last(name)) * 0.95;
        whole.max(part)
    };
    // Of equals the one that stands first in the table, which `max_by` would pass over.
    let best = KEYS.iter().rev().map(|key| (likeness(key), key.name)).max_by(|a, b| a.0.total_cmp(&b.0));
    best.filter(|(likeness, _)| *likeness > 0.75).map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slips_find_the_key_that_was_meant() {
        let cases = [
            ("http.lisen", Some("http.listen")),
            ("store.maxbytes", Some("store.max_bytes")),
            ("max_bytes", Some("store.max_bytes")),
            ("wal.durabilty", Some("wal.durability")),
            ("store.heartbeat_ms", Some("raft.heartbeat_ms")),
            ("maxmemory", Some("store.max_bytes")),
            ("maxmemory_policy", Some("store.eviction")),
            ("xyzzy.q", None),
        ];
        for (name, meant) in cases {
            assert_eq!(nearest(name), meant, "{name}");
        }
    }
}
