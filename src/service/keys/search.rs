//! Searches keys by prefix or glob pattern, and by type.

use super::strings::Keys;
use crate::engine::store::KeyScan;
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::model::{Database, Item, Kind, Listing, Timestamp, glob};
use crate::raft::Consistency;
use crate::service::context::Requester;
use crate::service::error::Error;

/// Longest pattern. Matching takes time in proportion to its length.
const MAX_PATTERN_BYTES: usize = 512;

/// Comparisons of bytes, at worst, after which a search lets other tasks run.
const STEPS_PER_TURN: usize = 1 << 16;

/// Selects the keys that begin with a text, or match it as a pattern. So a prefix may hold any character.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Search {
    pub(crate) text: Vec<u8>,
    /// Only keys of this type.
    pub(crate) kind: Option<Kind>,
    /// The text is only a prefix, even with wildcards.
    pub(crate) is_literal: bool,
}

impl Search {
    pub(crate) fn of_prefix(prefix: &[u8]) -> Search {
        let search = Search { text: prefix.to_vec(), ..Search::default() };
        Search { is_literal: search.is_pattern(), ..search }
    }

    /// Whether the text has a wildcard. A text of more than [`MAX_PATTERN_BYTES`] is only a prefix.
    pub(crate) fn is_pattern(&self) -> bool {
        !self.is_literal
            && self.text.len() <= MAX_PATTERN_BYTES
            && self.text.iter().any(|byte| b"*?[".contains(byte))
    }

    /// The bytes that every match begins with.
    pub(crate) fn prefix(&self) -> &[u8] {
        if self.is_pattern() { glob::prefix(&self.text) } else { &self.text }
    }

    /// Whether every key with [`Search::prefix`] matches.
    pub(crate) fn is_prefix(&self) -> bool {
        self.kind.is_none() && matches!(self.text.get(self.prefix().len()..), Some(b"" | b"*"))
    }

    /// The places of up to `limit` matches among keys that have the prefix.
    async fn find(&self, items: &[(Item, Kind)], limit: usize) -> Vec<usize> {
        let (mut places, mut steps) = (Vec::new(), 0);
        for (place, (item, kind)) in items.iter().enumerate() {
            let key = item.key.as_bytes();
            if self.kind.is_none_or(|wanted| wanted == *kind)
                && (key.starts_with(&self.text) || glob::matches(&self.text, key))
            {
                places.push(place);
            }
            if places.len() == limit {
                break;
            }
            steps += self.text.len() * key.len();
            if steps >= STEPS_PER_TURN {
                steps = 0;
                tokio::task::yield_now().await;
            }
        }
        places
    }
}

impl Keys {
    /// A page of up to `limit` matches from `cursor` on, as [`Keys::list`] returns it. It may be empty before the end.
    pub(crate) async fn search(
        &self,
        caller: &Requester,
        database: Database,
        search: &Search,
        cursor: u64,
        limit: usize,
        consistency: Consistency,
    ) -> Result<(Listing, Timestamp), Error> {
        let mut scan = KeyScan {
            database,
            cursor,
            limit,
            prefix: search.prefix().to_vec().into(),
            values: false,
            ..KeyScan::default()
        };
        if search.is_prefix() {
            return self.list(caller, &scan, consistency).await;
        }
        scan.limit = MAX_SCAN_ITEMS;
        loop {
            let (mut page, now) = self.list(caller, &scan, consistency).await?;
            let places = search.find(&page.items, limit + 1).await;
            match places.get(limit) {
                // Only a page that ends before the surplus match has the cursor from which to go on.
                Some(surplus) => scan.limit = *surplus,
                None => {
                    page.items = places.into_iter().map(|place| page.items[place].clone()).collect();
                    return Ok((page, now));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the dashboard offers to delete by prefix only if that deletes exactly the matches.
    #[test]
    fn only_a_final_star_is_a_prefix() {
        for (text, prefix, is_prefix) in [
            ("user:", "user:", true),
            ("user:*", "user:", true),
            ("App\\Models", "App\\Models", true),
            ("user:\\*", "user:", false),
            ("user:?", "user:", false),
            ("user:*:name", "user:", false),
            ("*", "", true),
        ] {
            let search = Search { text: text.into(), ..Search::default() };
            assert_eq!((search.prefix(), search.is_prefix()), (prefix.as_bytes(), is_prefix), "{text}");
            assert!(!Search { kind: Some(Kind::Hash), ..search }.is_prefix());
        }
    }
}
