//! Held pops: the elements that a blocking pop has removed, until its reply has reached the client's socket.
//!
//! ```text
//! id         node, boot id, sequence
//! key        database u8, length u16, bytes
//! HeldPop    id, renewed, deadline or 0, type u8, is_head u8, key, elements
//! Receipts   number of confirmed ids u32, number of returned ids u32, the ids: confirmed, returned, renewed
//! ```
//!
//! Numbers are little-endian, and u64 unless noted.

use bytes::{Buf, BufMut, Bytes};

use super::{Database, Elements, Key, Kind, Score, Timestamp};

const ID_BYTES: usize = 24;

/// Names one attempt of a blocking pop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PopId {
    /// The client's node. The number differs between shards, and stays through a restart.
    pub(crate) node: u64,
    pub(crate) boot: u64,
    pub(crate) sequence: u64,
}

/// The elements of one pop, and the place that they came from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeldPop {
    pub(crate) id: PopId,
    /// The time of the pop, or of its last renewal.
    pub(crate) renewed: Timestamp,
    pub(crate) key: Key,
    /// A list or a sorted set.
    pub(crate) kind: Kind,
    /// The deadline of the key. It counts only if pops have emptied the key.
    pub(crate) deadline: Option<Timestamp>,
    /// Whether the elements had the lowest ranks.
    pub(crate) is_head: bool,
    /// In the order of their ranks.
    pub(crate) elements: Elements,
}

/// The fate of some pops. An id that the store does not hold has no effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Receipts {
    /// Their replies were written.
    pub(crate) confirmed: Vec<PopId>,
    /// Their elements go back, in this order.
    pub(crate) returned: Vec<PopId>,
    /// Their replies are still on the way.
    pub(crate) renewed: Vec<PopId>,
}

impl PopId {
    pub(crate) fn encode(self, out: &mut Vec<u8>) {
        [self.node, self.boot, self.sequence].into_iter().for_each(|number| out.put_u64_le(number));
    }

    pub(crate) fn decode(input: &mut &[u8]) -> Option<PopId> {
        let mut number = || input.try_get_u64_le().ok();
        Some(PopId { node: number()?, boot: number()?, sequence: number()? })
    }
}

impl HeldPop {
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        self.id.encode(out);
        out.put_u64_le(self.renewed.0);
        out.put_u64_le(self.deadline.map_or(0, |deadline| deadline.0));
        out.extend([self.kind as u8, u8::from(self.is_head)]);
        encode_key(&self.key, out);
        out.extend_from_slice(self.elements.as_bytes());
    }

    pub(super) fn decode(mut input: &[u8]) -> Option<HeldPop> {
        let pop = HeldPop {
            id: PopId::decode(&mut input)?,
            renewed: Timestamp(input.try_get_u64_le().ok()?),
            deadline: Some(Timestamp(input.try_get_u64_le().ok()?)).filter(|deadline| deadline.0 > 0),
            kind: Kind::from_code(input.try_get_u8().ok()?)?,
            is_head: input.try_get_u8().ok().filter(|flag| *flag <= 1)? == 1,
            key: decode_key(&mut input)?,
            elements: Elements::decode(Bytes::copy_from_slice(input))?,
        };
        let suits_kind = pop.elements.iter().all(|(_, value)| match pop.kind {
            Kind::List => value.is_empty(),
            Kind::SortedSet => Score::decode(value).is_some(),
            _ => false,
        });
        (suits_kind && !pop.elements.is_empty()).then_some(pop)
    }

    /// The length of its encoding.
    pub(crate) fn size(&self) -> usize {
        ID_BYTES + 21 + self.key.as_bytes().len() + self.elements.as_bytes().len()
    }
}

impl Receipts {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.put_u32_le(self.confirmed.len() as u32);
        out.put_u32_le(self.returned.len() as u32);
        self.ids().for_each(|id| id.encode(out));
    }

    pub(crate) fn decode(mut input: &[u8]) -> Option<Receipts> {
        let confirmed = input.try_get_u32_le().ok()? as usize;
        let returned = input.try_get_u32_le().ok()? as usize;
        let ids = input.chunks(ID_BYTES).map(|mut id| PopId::decode(&mut id)).collect::<Option<Vec<_>>>()?;
        let (confirmed, rest) = ids.split_at_checked(confirmed)?;
        let (returned, renewed) = rest.split_at_checked(returned)?;
        Some(Receipts {
            confirmed: confirmed.to_vec(),
            returned: returned.to_vec(),
            renewed: renewed.to_vec(),
        })
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &PopId> {
        self.confirmed.iter().chain(&self.returned).chain(&self.renewed)
    }

    /// The length of its encoding.
    pub(crate) fn size(&self) -> usize {
        8 + ID_BYTES * self.ids().count()
    }
}

pub(super) fn encode_key(key: &Key, out: &mut Vec<u8>) {
    out.push(key.database().number());
    out.put_u16_le(key.as_bytes().len() as u16);
    out.extend_from_slice(key.as_bytes());
}

pub(super) fn decode_key(input: &mut &[u8]) -> Option<Key> {
    let database = Database::new(input.try_get_u8().ok()?).ok()?;
    let length = usize::from(input.try_get_u16_le().ok()?);
    Some(Key::new(input.split_off(..length)?.to_vec()).ok()?.in_database(database))
}
