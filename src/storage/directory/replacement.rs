//! A node that may have lost acknowledged writes rejoins its cluster as a new member. Under its old id its
//! state could differ from the others.
//!
//! ```text
//! again.json is written         a new incarnation; nothing else changes
//! the members admit the node    a quorum of them decides
//! unclean-<incarnation>/        the old files move there, node.json first; nothing is deleted
//! join.json                     again.json gets this name, last: from here on this is a first start
//! ```
//!
//! If no quorum of other members can exist, the node ends. `kvorum recover` then makes a new cluster of its
//! files.

use super::error::OpenError;
use super::identity::{Directory, JOIN, JoinFile};
use super::retirement::{KEPT_IN_PLACE, UNCLEAN_PREFIX};
use crate::model::member::hex;

/// The mark with the new identity of the node.
const REJOIN: &str = "again.json";

impl Directory {
    /// The incarnation with which this node asks to join. It stays the same however often the node asks.
    pub(crate) fn new_incarnation(&self) -> Result<u128, OpenError> {
        let join = match self.read::<JoinFile>(REJOIN)? {
            Some(join) => join,
            None => {
                let join = JoinFile::new();
                self.write(REJOIN, &join)?;
                join
            }
        };
        self.id(REJOIN, &join.incarnation)
    }

    /// Moves the old files aside after the members have admitted the node. Can be repeated after it was cut
    /// off.
    pub(crate) fn adopt_new_identity(&self) -> Result<(), OpenError> {
        let aside = format!("{UNCLEAN_PREFIX}{}", hex(self.new_incarnation()?));
        let staying: Vec<&str> = KEPT_IN_PLACE.into_iter().chain([REJOIN]).collect();
        self.set_aside(&aside, &staying)?;
        let from = self.root().join(REJOIN);
        let to = self.root().join(JOIN);
        let renamed = self.disk().rename(&from, &to).and_then(|()| self.disk().sync_dir(self.root()));
        renamed.map_err(|error| OpenError::io(from, error))?;
        tracing::info!(to = aside, "this node has joined as a new member: it has moved its old files aside");
        Ok(())
    }

    /// Finishes a move that was cut off. `node.json` moves first, so its absence shows such a move.
    pub(crate) fn finish_replacement(&self) -> Result<(), OpenError> {
        // An unfinished recovery has moved `node.json` too. Only the operator continues a recovery.
        let was_admitted = !self.has_node()? && !self.is_being_restored()?;
        if was_admitted && self.read::<JoinFile>(REJOIN)?.is_some() {
            self.adopt_new_identity()
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use super::*;
    use crate::platform::disk::{Disk, Faulty};
    use crate::storage::wal;

    fn directory(disk: &Faulty) -> Directory {
        Directory::new(Arc::new(disk.clone()), Path::new("/data"))
    }

    /// Goal: wherever the power fails during the move, the next start finds either the old directory
    /// unchanged or a first start under the new incarnation, never a mixture. Nothing is lost.
    #[test]
    fn the_move_is_finished_wherever_it_was_cut_off() {
        let identity = wal::Identity { cluster: 7, node: 2, incarnation: 9 };
        for point in 0.. {
            let disk = Faulty::new();
            disk.create_dir_all(Path::new("/data/wal")).unwrap();
            let old = directory(&disk);
            old.first_identity().unwrap();
            old.finish(&identity).unwrap();
            disk.put(Path::new("/data/wal/0000000000000001.seg"), b"the log");
            let again = old.new_incarnation().unwrap();
            disk.cut_off_at(disk.operations() + point);
            let is_done = old.adopt_new_identity().is_ok();
            for seed in 0..10 {
                let left = disk.after_power_cut(seed);
                let found = directory(&left);
                if found.has_node().unwrap() {
                    assert!(!is_done, "point {point}");
                    assert_eq!(found.known().unwrap(), Some(identity), "point {point}");
                    assert_eq!(
                        found.new_incarnation().unwrap(),
                        again,
                        "point {point}: it asks under the same name"
                    );
                    continue;
                }
                found.finish_replacement().unwrap();
                assert_eq!(found.known().unwrap(), None, "point {point}");
                assert_eq!(found.first_identity().unwrap().incarnation, again, "point {point}");
                let kept = format!("/data/{UNCLEAN_PREFIX}{}/wal/0000000000000001.seg", hex(again));
                assert_eq!(left.content(Path::new(&kept)).unwrap(), b"the log", "point {point}");
            }
            if is_done {
                return;
            }
        }
    }
}
