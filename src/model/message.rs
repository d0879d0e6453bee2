//! Pub/sub messages, and the keyspace notifications that become messages.

use std::fmt;

use bytes::Bytes;

/// The namespace of a subscription. The numbers are part of peer messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Scope {
    Channel = 0,
    /// A glob pattern of channels.
    Pattern = 1,
    /// A channel of SPUBLISH and SSUBSCRIBE.
    Shard = 2,
}

impl Scope {
    pub(crate) const ALL: [Scope; 3] = [Scope::Channel, Scope::Pattern, Scope::Shard];
}

/// A published message. `Debug` prints lengths only: values never reach logs.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Message {
    pub(crate) is_sharded: bool,
    pub(crate) channel: Bytes,
    pub(crate) payload: Bytes,
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Message { is_sharded, channel, payload } = self;
        write!(f, "Message(sharded: {is_sharded}, {} bytes, {} bytes)", channel.len(), payload.len())
    }
}

/// The setting `notify-keyspace-events`, or a class of events. Bit `n` stands for letter `n` of [`LETTERS`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Notifications(u16);

/// The letters of Redis, in its order.
const LETTERS: &[u8] = b"g$lshzxetdnKE";

impl Notifications {
    pub(crate) const GENERIC: Notifications = Notifications(1);
    pub(crate) const STRING: Notifications = Notifications(1 << 1);
    pub(crate) const LIST: Notifications = Notifications(1 << 2);
    pub(crate) const SET: Notifications = Notifications(1 << 3);
    pub(crate) const HASH: Notifications = Notifications(1 << 4);
    pub(crate) const SORTED_SET: Notifications = Notifications(1 << 5);
    pub(crate) const EXPIRED: Notifications = Notifications(1 << 6);
    pub(crate) const EVICTED: Notifications = Notifications(1 << 7);
    pub(crate) const STREAM: Notifications = Notifications(1 << 8);
    pub(crate) const NEW: Notifications = Notifications(1 << 10);
    const KEYSPACE: Notifications = Notifications(1 << 11);
    const KEYEVENT: Notifications = Notifications(1 << 12);
    /// The letter `A`.
    const ALL: Notifications = Notifications((1 << 10) - 1);

    /// `None` for an unknown letter.
    pub(crate) fn parse(letters: &[u8]) -> Option<Notifications> {
        let bits = |letter: &u8| match letter {
            b'A' => Some(Notifications::ALL.0),
            _ => LETTERS.iter().position(|known| known == letter).map(|at| 1 << at),
        };
        letters.iter().try_fold(0, |all, letter| Some(all | bits(letter)?)).map(Notifications)
    }

    fn has(self, other: Notifications) -> bool {
        self.0 & other.0 == other.0
    }

    /// Whether any event is sent.
    pub(crate) fn is_enabled(self) -> bool {
        self.has(Notifications::KEYSPACE) || self.has(Notifications::KEYEVENT)
    }

    /// Whether events of a class are sent.
    pub(crate) fn sends(self, class: Notifications) -> bool {
        self.has(class) && self.is_enabled()
    }

    /// The messages for an event of a key.
    pub(crate) fn messages(self, database: u8, key: &Bytes, event: &[u8]) -> impl Iterator<Item = Message> {
        let message = |kind: &str, suffix: &[u8], payload: Bytes| {
            let channel = [format!("__{kind}@{database}__:").as_bytes(), suffix].concat().into();
            Message { is_sharded: false, channel, payload }
        };
        let keyspace = self
            .has(Notifications::KEYSPACE)
            .then(|| message("keyspace", key, Bytes::copy_from_slice(event)));
        let keyevent = self.has(Notifications::KEYEVENT).then(|| message("keyevent", event, key.clone()));
        keyspace.into_iter().chain(keyevent)
    }

    /// Whether a channel is one of those that [`Notifications::messages`] makes.
    pub(crate) fn is_channel(channel: &[u8]) -> bool {
        channel.starts_with(b"__keyspace@") || channel.starts_with(b"__keyevent@")
    }
}

impl fmt::Display for Notifications {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bits = self.0;
        if self.has(Notifications::ALL) {
            f.write_str("A")?;
            bits &= !Notifications::ALL.0;
        }
        let mut letters = LETTERS.iter().enumerate().filter(|(at, _)| bits >> at & 1 == 1);
        letters.try_for_each(|(_, letter)| write!(f, "{}", char::from(*letter)))
    }
}
