//! [`Origin`]: what a file says about the server that has written it.
//!
//! Applications that probe with CLUSTER may store their keys under other names in a cluster. So the reply to that probe belongs to
//! the data.

use super::file::{SLOT_INFO_FIELD, is_rdb, read};
use super::item::{Error, Item};

/// The auxiliary field with `announce-cluster`. Redis ignores it.
pub(crate) const ANNOUNCE_FIELD: &[u8] = b"kvorum-announce-cluster";

#[derive(Default)]
pub(crate) struct Origin {
    /// Kvorum names no version in its own files.
    names_server: bool,
    has_slots: bool,
    /// The Unix time at which Redis began the file.
    pub(crate) created_s: Option<u64>,
    /// The value of `announce-cluster`, if Kvorum has recorded it.
    pub(crate) announces_cluster: Option<bool>,
}

impl Origin {
    /// The origin of a file that starts with these bytes.
    pub(crate) fn of_start(mut start: &[u8]) -> Origin {
        // Only Redis writes an append-only file without a snapshot.
        let mut origin = Origin { names_server: !is_rdb(start), ..Origin::default() };
        _ = read(&mut start, &mut |item| {
            origin.note(&item);
            if matches!(item, Item::Aux(..) | Item::Library(_)) { Ok(()) } else { Err(Error::Stopped) }
        });
        origin
    }

    pub(crate) fn note(&mut self, item: &Item<'_>) {
        match *item {
            Item::Aux(b"redis-ver" | b"valkey-ver", _) => self.names_server = true,
            Item::Aux(b"ctime", value) => self.created_s = String::from_utf8_lossy(value).parse().ok(),
            Item::Aux(SLOT_INFO_FIELD, _) => self.has_slots = true,
            Item::Aux(ANNOUNCE_FIELD, value) => self.announces_cluster = Some(value == b"yes"),
            _ => {}
        }
    }

    /// Whether the server has rejected CLUSTER. A node of a Redis Cluster before 7.4 leaves no trace in the file.
    pub(crate) fn is_standalone(&self) -> bool {
        self.announces_cluster.map_or(self.names_server && !self.has_slots, |announces| !announces)
    }
}

/// The value of [`ANNOUNCE_FIELD`].
pub(crate) fn announcement(is_on: bool) -> &'static [u8] {
    if is_on { b"yes" } else { b"no" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_files_of_a_standalone_server_count() {
        let cases: [(&[u8], bool); 7] = [
            (b"*2\r\n$6\r\nSELECT", true),
            (b"REDIS0012\xfa\x09redis-ver\x057.4.0\xfe\0", true),
            (b"REDIS0012\xfa\x09redis-ver\x057.4.0\xfe\0\xf4\x01\x01\0", false),
            (b"REDIS0011\xfa\x0avalkey-ver\x058.0.0\xfe\0\xfa\x09slot-info\x051,1,0", false),
            (b"REDIS0011\xfe\0", false),
            (b"REDIS0011\xfa\x17kvorum-announce-cluster\x02no", true),
            (b"REDIS0011\xfa\x17kvorum-announce-cluster\x03yes", false),
        ];
        for (start, is_standalone) in cases {
            assert_eq!(Origin::of_start(start).is_standalone(), is_standalone, "{}", start.escape_ascii());
        }
    }
}
