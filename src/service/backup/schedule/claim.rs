//! Decides which cluster owns a prefix.
//!
//! A cluster records its line in its store, so every backup has it. A restored cluster finds a record that another
//! cluster wrote, and that gives it one chance to continue the line: it watches the owner. If the owner stays silent, it
//! takes over. If the owner renews, this is a drill: it writes the record under its own id, and never takes over later.
//! No clocks are compared.

use std::io;
use std::time::Duration;

use tokio::time::Instant;

use super::prefix::Prefix;
use crate::model::BackupLine;
use crate::service::backup::status::Standing;
use crate::storage::bucket::{Folder, Owner};

/// The knowledge of one node, from one look at the prefix to the next.
#[derive(Clone, Default)]
pub(super) struct Claim {
    /// The record as the store has it, and after a look as it should be.
    pub(super) record: Option<BackupLine>,
    pub(super) is_leader: bool,
    /// The renewals of the owner at the first look, and since when the prefix has been readable.
    first_renewals: Option<u64>,
    pub(super) watched_since: Option<Instant>,
}

impl Claim {
    /// Reads the owner. The leader also renews the file or takes it over. Blocks.
    pub(super) fn look(mut self, prefix: &Prefix, folder: &Folder) -> io::Result<Claim> {
        let _turn = prefix.turn.lock();
        let (mut standing, mut owner) = match folder.owner()? {
            Some(owner) => (self.beside(prefix, &owner), owner),
            None => self.without_owner(prefix, folder)?,
        };
        if self.is_leader && matches!(standing, Standing::Unclaimed | Standing::Owner) {
            if standing == Standing::Unclaimed {
                owner = Owner { cluster: prefix.cluster_text(), saved: None, error: None, ..owner };
            }
            owner = folder.renew(Owner { timeout_s: prefix.schedule.owner_timeout_s(), ..owner })?;
            self.record = Some(BackupLine { id: owner.line, cluster: prefix.cluster });
            standing = Standing::Owner;
        }
        prefix.note(standing, &owner);
        Ok(self)
    }

    fn beside(&mut self, prefix: &Prefix, owner: &Owner) -> Standing {
        if owner.cluster == prefix.cluster_text() {
            return Standing::Owner;
        }
        let Some(record) = self.record.as_mut().filter(|record| record.id == owner.line) else {
            return Standing::Rejected(format!(
                "the prefix belongs to the unrelated cluster {}",
                owner.cluster
            ));
        };
        if *self.first_renewals.get_or_insert(owner.renewals) != owner.renewals {
            record.cluster = prefix.cluster;
        }
        if record.cluster == prefix.cluster {
            return Standing::Rejected(format!("cluster {} continues this line of backups", owner.cluster));
        }
        let silence = self.watched_since.get_or_insert_with(Instant::now).elapsed();
        if silence > Duration::from_secs(owner.timeout_s) { Standing::Unclaimed } else { Standing::Waiting }
    }

    fn without_owner(&self, prefix: &Prefix, folder: &Folder) -> io::Result<(Standing, Owner)> {
        // A line is named after the first half of the id of its first cluster.
        let new_line = (prefix.cluster >> 64) as u64;
        let line = folder.backups()?.iter().find_map(|name| name.line).unwrap_or(new_line);
        let standing = match line == new_line || self.record.is_some_and(|record| record.id == line) {
            true => Standing::Unclaimed,
            false => Standing::Rejected("the prefix has the backups of an unrelated cluster".to_owned()),
        };
        Ok((standing, Owner { line, ..Owner::default() }))
    }
}
