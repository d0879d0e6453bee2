//! The parts of a view beside its keys: the registry, messages and notifications. Only a round has them.

use std::sync::Arc;

use bytes::Bytes;

use super::entry::Fault;
use super::state::View;
use crate::engine::store::accounts::Rights;
use crate::engine::store::registry::Registry;
use crate::engine::store::undone::Undone;
use crate::model::{
    Access, Key, Message, Mutation, Notifications, Principal, RegistryChange, Signal, UndoRecord,
};

impl View<'_> {
    pub(in crate::engine::store) fn share_registry(&mut self, registry: &Arc<Registry>) {
        self.stored_registry = Some(Arc::clone(registry));
        self.registry = Some(Arc::clone(registry));
    }

    /// The rights of the acting principal.
    pub(crate) fn rights(&self) -> Rights<'_> {
        self.permit.rights()
    }

    pub(crate) fn registry(&self) -> &Registry {
        self.registry.as_ref().expect("the view is that of a round")
    }

    /// The notification setting. It is off outside a round.
    pub(crate) fn notifications(&self) -> Notifications {
        self.registry.as_ref().map(|registry| registry.notifications()).unwrap_or_default()
    }

    /// The caller checks rights and limits.
    pub(crate) fn change_registry(&mut self, change: RegistryChange) {
        self.mutate(Mutation::Registry(change));
    }

    /// The last time that an undo has brought the key back, in this round or before it.
    pub(crate) fn undo_record(&self, key: &Key) -> Option<UndoRecord> {
        let name = Undone::name(key);
        let in_round = self.mutations.iter().rev().find_map(|mutation| match mutation {
            Mutation::Registry(RegistryChange::Undone(records)) => {
                records.iter().find(|record| (record.database, record.key_hash) == name).copied()
            }
            _ => None,
        });
        in_round.or_else(|| self.registry().undone.get(key))
    }

    pub(crate) fn record_undo(&mut self, key: &Key, digest: u64) {
        let (database, key_hash) = Undone::name(key);
        self.change_registry(RegistryChange::Undone(
            [UndoRecord { database, key_hash, at: self.now, digest }].into(),
        ));
    }

    pub(crate) fn publish(&mut self, message: Message) -> Result<(), Fault> {
        self.authorize_channel(Access::Write, &message.channel)?;
        self.locate_channel(&message.channel)?;
        self.mutate(Mutation::Signal(Signal::Publish(message)));
        Ok(())
    }

    pub(crate) fn notify(&mut self, key: Key, event: &'static str) {
        self.mutate(Mutation::Signal(Signal::Notify { key, event: Bytes::from_static(event.as_bytes()) }));
    }

    /// Names the principal of the finished unit before its mutations, if they may remove a key.
    pub(crate) fn sign(&mut self, author: Principal) {
        let start = self.mark.mutations;
        if self.names_authors
            && author != self.author
            && self.mutations[start..].iter().any(Mutation::may_remove)
        {
            self.mutate(Mutation::Signal(Signal::Author(author)));
            self.mutations[start..].rotate_right(1);
        }
    }

    /// Names the origin of the mutations up to [`View::end_origin`].
    pub(crate) fn begin_origin(&mut self, origin: u64) {
        self.mutate(Mutation::Signal(Signal::Origin(origin)));
    }

    /// Leaves no trace if there were no mutations.
    pub(crate) fn end_origin(&mut self) {
        match self.mutations.pop_if(|last| matches!(last, Mutation::Signal(Signal::Origin(_)))) {
            Some(unused) => self.log_bytes -= unused.size(),
            None => self.mutate(Mutation::Signal(Signal::Origin(0))),
        }
    }
}
