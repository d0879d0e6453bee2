//! [`Copy`]: packs the records of a rewrite into the blocks of a new snapshot.

use super::account;
use super::block::Kind;
use super::error::Error;
use super::record::Packer;
use super::writer::Writer;
use crate::engine::store::RecordRef;
use crate::model::Slot;
use crate::model::codec::AccountRecord;

/// The new snapshot, which is being written.
pub(super) struct Copy {
    pub(super) writer: Writer<'static>,
    walked: Packer,
    displaced: Packer,
    parts: Packer,
    /// The first slot that may follow in a block of walked records.
    next: Slot,
}

impl Copy {
    pub(super) fn new(writer: Writer<'static>) -> Copy {
        let (walked, displaced) = (Packer::new(Kind::Walked), Packer::new(Kind::Displaced));
        Copy { writer, walked, displaced, parts: Packer::new(Kind::Parts), next: Slot(0) }
    }

    pub(super) fn push(&mut self, kind: Kind, record: &RecordRef<'_>) {
        match kind {
            Kind::Walked => {}
            Kind::Parts => return self.parts.push(record),
            _ => return self.displaced.push(record),
        }
        if record.slot < self.next {
            self.walked.close();
        }
        self.next = Slot(record.slot.0.saturating_add(1));
        self.walked.push(record);
    }

    pub(super) fn accounts(&mut self, accounts: impl Iterator<Item = AccountRecord>) -> Result<(), Error> {
        account::pack(accounts, |count, content| self.writer.block(Kind::Accounts, count, content))
    }

    /// Writes all complete blocks.
    pub(super) fn write(&mut self) -> Result<(), Error> {
        let Copy { writer, walked, displaced, parts, .. } = self;
        for packer in [walked, displaced, parts] {
            packer.drain(|kind, records, content| writer.block(kind, records, content))?;
        }
        Ok(())
    }

    pub(super) fn finish(mut self) -> Result<(), Error> {
        self.walked.close();
        self.displaced.close();
        self.parts.close();
        self.write()?;
        self.writer.finish()
    }
}
