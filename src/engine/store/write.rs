//! The changes of a single key, which transactions and rounds share. Each takes a revision.

use super::effects::Effects;
use super::events::Buffer;
use super::hash::has_blocks;
use super::keyspace::{HashedString, InPlace};
use super::state::Store;
use crate::engine::store::keyspace::{Payload, Place, Stamp};
use crate::model::{Class, Key, Kind, Notifications, Reason, Timestamp, Version};

/// A key that is about to be written.
#[derive(Clone, Copy)]
pub(super) struct Target<'a> {
    pub(super) key: &'a Key,
    hash: u64,
    /// Its record, if it is present.
    pub(super) found: Option<Place>,
}

impl Store {
    /// Looks a key up. Past its deadline a key is absent to every command, whether or not the sweep has come by.
    pub(super) fn open<'a>(&mut self, key: &'a Key, effects: &mut Effects) -> Target<'a> {
        let hash = self.databases.hash(key.as_bytes());
        let mut found = self.databases.find(hash, key);
        if let Some(expired) = found.take_if(|place| self.databases.at(*place).is_expired(self.now)) {
            self.release(expired, Reason::Expired, effects);
        }
        Target { key, hash, found }
    }

    /// Gives a key a value and a deadline.
    pub(super) fn write(
        &mut self,
        Target { key, hash, found }: Target<'_>,
        value: Payload<'_>,
        deadline: Option<Timestamp>,
        effects: &mut Effects,
    ) -> Version {
        let database = key.database();
        let value = match value {
            Payload::Bytes(Kind::String, string) if has_blocks(self.level, string.len()) => Payload::Hashed(
                Box::new(HashedString::of_long(string.into_owned().into_boxed_slice().into())),
            ),
            other => other,
        };
        let stamp = self.next_stamp(found, self.class_for(key, value.kind(), deadline), deadline);
        let address = match found {
            None => {
                let setting = self.registry.notifications();
                effects.notify(setting, (Notifications::NEW, "new"), (database, key.as_bytes()));
                let address = self.databases.open(database).insert(hash, key.as_bytes(), value, stamp);
                self.ghosts.note_creation(database, &self.databases.at(Place { database, address }));
                address
            }
            Some(place) => {
                self.displace(place, effects);
                let version = self.databases.at(place).version();
                let (address, old) =
                    self.databases[database].rewrite(place.address, hash, key.as_bytes(), value, stamp);
                self.free(old, version, effects);
                address
            }
        };
        self.note_write(key, Place { database, address }, found.is_none());
        effects.push_put(database, &self.databases.at(Place { database, address }), Buffer::New);
        Version(stamp.version)
    }

    /// Gives a present key a deadline, and changes its value in place.
    pub(super) fn restamp(
        &mut self,
        target: Target<'_>,
        deadline: Option<Timestamp>,
        change: InPlace<'_>,
        effects: &mut Effects,
    ) -> Version {
        let place = target.found.expect("only a present key keeps its value");
        self.displace_in_place(place, &change, effects);
        let class = self.class_for(target.key, self.databases.at(place).kind(), deadline);
        let stamp = self.next_stamp(Some(place), class, deadline);
        let address = self.databases[place.database].restamp(place.address, target.hash, stamp, change);
        effects.push_put(place.database, &self.databases.at(Place { address, ..place }), Buffer::Kept);
        Version(stamp.version)
    }

    /// Deletes a key, if it is present.
    pub(super) fn delete(&mut self, target: Target<'_>, effects: &mut Effects) {
        if let Some(place) = target.found {
            self.revision += 1;
            self.remove(place, Reason::Deleted, effects);
        }
    }

    /// Every change takes a revision and a recency of its own.
    fn next_stamp(&mut self, found: Option<Place>, class: Class, deadline: Option<Timestamp>) -> Stamp {
        self.revision += 1;
        Stamp { version: self.revision, recency: self.next_recency(found, class), deadline }
    }
}
