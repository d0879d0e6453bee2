//! Encoding of a log entry with a round, from feature level 4 on.
//!
//! ```text
//! entry      0x02, [level, at, touches, base, mutations]
//! base       the hash of the state; from level 6 on also [rounds, added bytes, added keys, checks]
//! mutation   a command 1 to 4, as in a transaction
//!            [17, key, [offset, bytes, offset, bytes, ...]]      Splice
//!            [18, key, type, elements]                           Store
//!            [19, from, to]                                      Copy
//!            [20, from, to]                                      Move
//!            [21, database]                                      Clear
//!            [22, key, type, rank, elements]                     Edit: Insert
//!            [23, key, type, rank, elements]                           Replace
//!            [24, key, type, elements]                                 Put
//!            [25, key, type, elements]                                 Remove
//!            [26, key, type, [start, end, start, end, ...]]            RemoveRanges
//!            [27, change]                                        Registry, as `model::registry` encodes it
//!            [28, channel, payload]                              Signal: Publish
//!            [29, channel, payload]                                      Publish, sharded
//!            [30, key, event]                                            Notify
//!            [31, origin]                                                Origin
//!            [33, key, start, end, element]                      Edit: RemoveEqual, from level 5 on
//!            [34, key, type, elements]                                 Expire, from level 5 on
//!            [38, database, database]                            Swap, from level 5 on
//!            [39, key]                                           Evict, from level 7 on
//!            [40, principal]                                     Signal: Author, from level 10 on
//! type       1 list, 2 set, 3 sorted set, 4 hash
//! elements   binary, as `model::elements` encodes them
//! ```

use bytes::Bytes;
use rmp::Marker;

use super::codes::{
    FORMAT_ROUND, OP_ADD, OP_AUTHOR, OP_CLEAR_DATABASE, OP_COPY, OP_EVICT_KEY, OP_EXPIRE_FIELDS, OP_INSERT,
    OP_MOVE, OP_NOTIFY, OP_ORIGIN, OP_PUBLISH, OP_PUBLISH_SHARDED, OP_PUT, OP_REGISTRY, OP_REMOVE,
    OP_REMOVE_EQUAL, OP_REMOVE_RANGES, OP_REPLACE, OP_SET, OP_SPLICE, OP_STORE, OP_SWAP,
};
use super::decode::{DecodeError, Reader, decode_untagged, unknown};
use super::encode::Writer;
use super::tags::split_tags;
use crate::model::{
    Base, Edit, Element, Elements, Key, Kind, Level, LogEntry, Message, Mutation, Patch, Premises,
    RegistryChange, Round, Signal, Swap, Tags, Timestamp, Touch,
};

/// Encodes an entry that has a round instead of transactions.
pub(crate) fn encode_round(
    tags: &Tags,
    level: Level,
    at: Timestamp,
    touches: &[Touch],
    round: &Round,
) -> Bytes {
    let mut out = Writer::with_tags(tags, 48 + touches.len() * 14 + round.size(), level);
    out.0.push(FORMAT_ROUND);
    out.array(5);
    out.uint(u64::from(level.0));
    out.uint(at.0);
    out.touches(touches);
    out.base(&round.base);
    out.array(round.mutations.len());
    round.mutations.iter().for_each(|mutation| out.mutation(mutation));
    Bytes::from(out.0)
}

/// Decodes an entry of any format, without its tags. One with a round has no transactions.
pub(crate) fn decode_any(bytes: &Bytes) -> Result<(LogEntry, Option<Round>), DecodeError> {
    let (_, bytes) = &split_tags(bytes)?;
    if bytes.first() != Some(&FORMAT_ROUND) {
        return Ok((decode_untagged(bytes)?, None));
    }
    let mut input = Reader { bytes, offset: 1, level: Level::FIRST };
    input.array_of(5, "an entry of 5 parts")?;
    input.level = input.level()?;
    if input.level < Level::TYPES {
        return Err(input.malformed("a level that has rounds"));
    }
    let at = Timestamp(input.uint("a time")?);
    let touches = input.touches()?;
    let base = input.base()?;
    let mutations = input.items("mutations", Reader::mutation)?;
    if input.offset != bytes.len() {
        return Err(input.malformed("the end"));
    }
    Ok((
        LogEntry { level: input.level, at, touches, transactions: Vec::new() },
        Some(Round { base, mutations }),
    ))
}

impl Writer {
    fn base(&mut self, base: &Base) {
        match base {
            Base::State(hash) => self.uint(*hash),
            Base::Premises(Premises { rounds, checks, added_bytes, added_keys }) => {
                self.array(4);
                [rounds, added_bytes, added_keys].into_iter().for_each(|number| self.uint(*number));
                self.checks(checks);
            }
        }
    }

    fn mutation(&mut self, mutation: &Mutation) {
        match mutation {
            Mutation::Command(command) => self.command(command),
            Mutation::Splice { key, patches } => {
                self.operation(OP_SPLICE, 3);
                self.key(key);
                self.array(2 * patches.len());
                for Patch { offset, bytes } in patches {
                    self.uint(*offset as u64);
                    self.binary(bytes);
                }
            }
            Mutation::Store { key, kind, elements } => self.elements(OP_STORE, (key, *kind), None, elements),
            Mutation::Copy { from, to } | Mutation::Move { from, to } => {
                self.operation(if matches!(mutation, Mutation::Copy { .. }) { OP_COPY } else { OP_MOVE }, 3);
                self.key(from);
                self.key(to);
            }
            Mutation::Evict(key) => {
                self.operation(OP_EVICT_KEY, 2);
                self.key(key);
            }
            Mutation::Clear(database) => {
                self.operation(OP_CLEAR_DATABASE, 2);
                self.uint(u64::from(database.number()));
            }
            Mutation::Swap(Swap(first, second)) => {
                self.operation(OP_SWAP, 3);
                self.uint(u64::from(first.number()));
                self.uint(u64::from(second.number()));
            }
            Mutation::Edit { key, kind, edit } => self.edit((key, *kind), edit),
            Mutation::Registry(change) => {
                self.operation(OP_REGISTRY, 2);
                self.binary(&change.encode());
            }
            Mutation::Signal(signal) => self.signal(signal),
        }
    }

    fn signal(&mut self, signal: &Signal) {
        match signal {
            Signal::Publish(Message { is_sharded, channel, payload }) => {
                self.operation(if *is_sharded { OP_PUBLISH_SHARDED } else { OP_PUBLISH }, 3);
                self.binary(channel);
                self.binary(payload);
            }
            Signal::Notify { key, event } => {
                self.operation(OP_NOTIFY, 3);
                self.key(key);
                self.binary(event);
            }
            Signal::Origin(origin) => {
                self.operation(OP_ORIGIN, 2);
                self.uint(*origin);
            }
            Signal::Author(principal) => {
                self.operation(OP_AUTHOR, 2);
                self.principal(*principal);
            }
        }
    }

    fn edit(&mut self, target: (&Key, Kind), edit: &Edit) {
        match edit {
            Edit::Insert { rank, elements } => self.elements(OP_INSERT, target, Some(*rank), elements),
            Edit::Replace { rank, elements } => self.elements(OP_REPLACE, target, Some(*rank), elements),
            Edit::Put(elements) => self.elements(OP_PUT, target, None, elements),
            Edit::Remove(elements) => self.elements(OP_REMOVE, target, None, elements),
            Edit::Expire(fields) => self.elements(OP_EXPIRE_FIELDS, target, None, fields),
            Edit::RemoveEqual { ranks, element } => {
                self.operation(OP_REMOVE_EQUAL, 5);
                self.key(target.0);
                self.uint(ranks.start as u64);
                self.uint(ranks.end as u64);
                self.binary(&element.0);
            }
            Edit::RemoveRanges(ranges) => {
                self.operation(OP_REMOVE_RANGES, 4);
                self.target(target);
                self.array(2 * ranges.len());
                ranges
                    .iter()
                    .flat_map(|range| [range.start, range.end])
                    .for_each(|rank| self.uint(rank as u64));
            }
        }
    }

    fn elements(&mut self, code: u8, target: (&Key, Kind), rank: Option<usize>, elements: &Elements) {
        self.operation(code, 4 + usize::from(rank.is_some()));
        self.target(target);
        rank.into_iter().for_each(|rank| self.uint(rank as u64));
        self.binary(elements.as_bytes());
    }

    fn target(&mut self, (key, kind): (&Key, Kind)) {
        self.key(key);
        self.uint(kind as u64);
    }
}

impl Reader<'_> {
    fn base(&mut self) -> Result<Base, DecodeError> {
        if self.level < Level::CLASSES || self.bytes.get(self.offset) != Some(&Marker::FixArray(4).to_u8()) {
            return self.uint("a hash").map(Base::State);
        }
        self.array_of(4, "premises of 4 parts")?;
        Ok(Base::Premises(Premises {
            rounds: self.uint("a number of rounds")?,
            added_bytes: self.uint("a size")?,
            added_keys: self.uint("a number of keys")?,
            checks: (0..self.array("checks")?).map(|_| self.check()).collect::<Result<_, _>>()?,
        }))
    }

    fn mutation(&mut self) -> Result<Mutation, DecodeError> {
        let parts = self.array("a mutation")?;
        let operation = self.code("an operation")?;
        Ok(match (operation, parts) {
            (OP_SET..=OP_ADD, _) => Mutation::Command(self.command_of(operation, parts)?),
            (OP_SPLICE, 3) => Mutation::Splice { key: self.key()?, patches: self.pairs(Reader::patch)? },
            (OP_STORE, 4) => Mutation::Store {
                key: self.key()?,
                kind: self.collection_kind()?,
                elements: self.elements()?,
            },
            (OP_COPY, 3) => Mutation::Copy { from: self.key()?, to: self.key()? },
            (OP_MOVE, 3) => Mutation::Move { from: self.key()?, to: self.key()? },
            (OP_CLEAR_DATABASE, 2) => Mutation::Clear(self.database()?),
            (OP_EVICT_KEY, 2) if self.level >= Level::CEILING => Mutation::Evict(self.key()?),
            (OP_SWAP, 3) if self.level >= Level::TAGS => {
                Mutation::Swap(Swap(self.database()?, self.database()?))
            }
            (OP_INSERT | OP_REPLACE, 5) | (OP_PUT..=OP_REMOVE_RANGES, 4) => Mutation::Edit {
                key: self.key()?,
                kind: self.collection_kind()?,
                edit: self.edit(operation)?,
            },
            (OP_REMOVE_EQUAL, 5) if self.level >= Level::TAGS => Mutation::Edit {
                key: self.key()?,
                kind: Kind::List,
                edit: Edit::RemoveEqual {
                    ranks: self.position()?..self.position()?,
                    element: Element(self.binary("an element")?),
                },
            },
            (OP_EXPIRE_FIELDS, 4) if self.level >= Level::TAGS => Mutation::Edit {
                key: self.key()?,
                kind: self.collection_kind()?,
                edit: Edit::Expire(self.elements()?),
            },
            (OP_REGISTRY, 2) => {
                let change = RegistryChange::decode(&self.binary("a change of the registry")?);
                Mutation::Registry(change.ok_or_else(|| self.malformed("a change of the registry"))?)
            }
            (OP_PUBLISH | OP_PUBLISH_SHARDED, 3) => Mutation::Signal(Signal::Publish(Message {
                is_sharded: operation == OP_PUBLISH_SHARDED,
                channel: self.binary("a channel")?,
                payload: self.binary("a message")?,
            })),
            (OP_NOTIFY, 3) => {
                Mutation::Signal(Signal::Notify { key: self.key()?, event: self.binary("an event")? })
            }
            (OP_ORIGIN, 2) => Mutation::Signal(Signal::Origin(self.uint("an origin")?)),
            (OP_AUTHOR, 2) if self.level >= Level::ACCESS => {
                Mutation::Signal(Signal::Author(self.principal()?))
            }
            (OP_SPLICE..=OP_ORIGIN, _) => return Err(self.malformed("the parts of its operation")),
            _ => return Err(unknown("mutation", operation)),
        })
    }

    fn edit(&mut self, operation: u8) -> Result<Edit, DecodeError> {
        Ok(match operation {
            OP_INSERT => Edit::Insert { rank: self.position()?, elements: self.elements()? },
            OP_REPLACE => Edit::Replace { rank: self.position()?, elements: self.elements()? },
            OP_PUT => Edit::Put(self.elements()?),
            OP_REMOVE => Edit::Remove(self.elements()?),
            _ => Edit::RemoveRanges(self.pairs(|input| Ok(input.position()?..input.position()?))?),
        })
    }

    pub(super) fn pairs<T>(
        &mut self,
        pair: fn(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        let parts = self.array("pairs")?;
        if parts % 2 != 0 {
            return Err(self.malformed("pairs"));
        }
        (0..parts / 2).map(|_| pair(self)).collect()
    }

    fn patch(&mut self) -> Result<Patch, DecodeError> {
        let patch = Patch { offset: self.position()?, bytes: self.binary("a patch")? };
        let is_within = patch.offset.saturating_add(patch.bytes.len()) as u64 <= self.level.max_value_bytes();
        if is_within { Ok(patch) } else { Err(self.malformed("a patch within the longest string")) }
    }

    pub(super) fn position(&mut self) -> Result<usize, DecodeError> {
        usize::try_from(self.uint("a position")?).map_err(|_| self.malformed("a position"))
    }

    fn collection_kind(&mut self) -> Result<Kind, DecodeError> {
        let code = self.code("a type")?;
        Kind::from_code(code).filter(|kind| *kind != Kind::String).ok_or(unknown("type", code))
    }

    pub(super) fn elements(&mut self) -> Result<Elements, DecodeError> {
        Elements::decode(self.binary("elements")?).ok_or_else(|| self.malformed("elements"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Command, Condition, Database, Expiry, Notifications, Score, Slot, Version};

    fn samples() -> Vec<Mutation> {
        let key = Key::new("k").unwrap();
        let database = Database::new(15).unwrap();
        let other = key.clone().in_database(database);
        let names = Elements::from_names(["a", ""]);
        let edit = |kind, edit| Mutation::Edit { key: key.clone(), kind, edit };
        let publish = |is_sharded| {
            Mutation::Signal(Signal::Publish(Message {
                is_sharded,
                channel: "c".into(),
                payload: "m".into(),
            }))
        };
        vec![
            Mutation::Command(Command::Set {
                key: other.clone(),
                value: "v".into(),
                expiry: Expiry::Keep,
                condition: Condition::String,
            }),
            Mutation::Command(Command::Delete { key: key.clone(), condition: Condition::AbsentOrString }),
            Mutation::Splice { key: key.clone(), patches: vec![Patch { offset: 300, bytes: "p".into() }] },
            Mutation::Store { key: other.clone(), kind: Kind::Set, elements: names.clone() },
            Mutation::Copy { from: key.clone(), to: other.clone() },
            Mutation::Move { from: other, to: key.clone() },
            Mutation::Clear(database),
            edit(Kind::List, Edit::Insert { rank: 1, elements: names.clone() }),
            edit(Kind::List, Edit::Replace { rank: 2, elements: names.clone() }),
            edit(Kind::Hash, Edit::Put(Elements::from_pairs([("f", "v")]))),
            edit(Kind::SortedSet, Edit::Put(Elements::from_pairs([("m", Score::new(-1.5))]))),
            edit(Kind::Set, Edit::Remove(names)),
            edit(Kind::List, Edit::RemoveRanges(vec![0..1, 5..200])),
            Mutation::Registry(RegistryChange::AddScript { source: "s".into(), is_pinned: false }),
            Mutation::Registry(RegistryChange::AddScript { source: "s".into(), is_pinned: true }),
            Mutation::Registry(RegistryChange::FlushScripts),
            Mutation::Registry(RegistryChange::Notifications(Notifications::parse(b"Ex").unwrap())),
            publish(false),
            publish(true),
            Mutation::Signal(Signal::Notify { key: key.clone(), event: "set".into() }),
            Mutation::Signal(Signal::Origin(300)),
        ]
    }

    #[test]
    fn premises_have_a_fixed_encoding_from_level_6_on() {
        let check = crate::model::Check::new(Key::new("k").unwrap(), crate::model::Condition::Present);
        let premises = Premises { rounds: 7, checks: vec![check], added_bytes: 8, added_keys: 1 };
        let round = Round { base: Base::Premises(premises), mutations: Vec::new() };
        let at_level = |level| encode_round(&Tags::default(), level, Timestamp(9), &[], &round);
        assert_eq!(
            &at_level(Level::CLASSES)[..],
            b"\x02\x95\x06\x09\x90\x94\x07\x08\x01\x91\x93\xc4\x01k\x02\x00\x90"
        );
        assert_eq!(decode_any(&at_level(Level::CLASSES)).unwrap().1.as_ref(), Some(&round));
        assert!(decode_any(&at_level(Level::TAGS)).is_err());
    }

    #[test]
    fn an_eviction_has_a_fixed_encoding_from_level_7_on() {
        let round = Round { base: Base::State(7), mutations: vec![Mutation::Evict(Key::new("k").unwrap())] };
        let at_level = |level| encode_round(&Tags::default(), level, Timestamp(9), &[], &round);
        assert_eq!(&at_level(Level::CEILING)[..], b"\x02\x95\x07\x09\x90\x07\x91\x92\x27\xc4\x01k");
        assert_eq!(decode_any(&at_level(Level::CEILING)).unwrap().1.as_ref(), Some(&round));
        assert!(decode_any(&at_level(Level::CLASSES)).is_err());
    }

    fn encoded(round: &Round) -> Bytes {
        encode_round(
            &Tags::default(),
            Level::TYPES,
            Timestamp(9),
            &[Touch { slot: Slot(1 << 27), version: Version(2) }],
            round,
        )
    }

    /// Goal: the encoding of each mutation never changes, and its size is never underestimated.
    #[test]
    fn every_mutation_is_encoded_as_its_golden_file_says() {
        let golden = include_str!("../../../tests/golden/round.txt");
        let empty = encoded(&Round { base: Base::State(7), mutations: Vec::new() }).len();
        let lines = samples().into_iter().map(|mutation| {
            let size = mutation.size();
            let round = Round { base: Base::State(7), mutations: vec![mutation] };
            let bytes = encoded(&round);
            assert!(bytes.len() - empty <= size);
            assert_eq!(decode_any(&bytes).unwrap().1.as_ref(), Some(&round));
            let digits: Vec<_> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            format!("{:?}\n---\n{}\n\n", round.mutations[0], digits.join(" "))
        });
        let text: String = lines.collect();
        assert!(text == golden, "the encoding is now:\n{text}");
    }

    #[test]
    fn a_removal_of_equal_elements_needs_level_5() {
        let edit = Edit::RemoveEqual { ranks: 1..300, element: Element("e".into()) };
        let mutations = vec![Mutation::Edit { key: Key::new("k").unwrap(), kind: Kind::List, edit }];
        let round = Round { base: Base::State(7), mutations };
        let bytes = encode_round(&Tags::default(), Level::TAGS, Timestamp(9), &[], &round);
        assert_eq!(bytes[..], *b"\x02\x95\x05\x09\x90\x07\x91\x95\x21\xc4\x01k\x01\xcd\x01\x2c\xc4\x01e");
        assert_eq!(decode_any(&bytes).unwrap().1.as_ref(), Some(&round));
        assert!(decode_any(&encoded(&round)).is_err());
    }

    #[test]
    fn deadlines_of_fields_need_level_5() {
        let fields = [(&b"f"[..], Some(Timestamp(258))), (&b"g"[..], None)];
        let edit = Edit::Expire(crate::model::encode_deadlines(fields.into_iter()));
        let mutations = vec![Mutation::Edit { key: Key::new("k").unwrap(), kind: Kind::Hash, edit }];
        let round = Round { base: Base::State(7), mutations };
        let bytes = encode_round(&Tags::default(), Level::TAGS, Timestamp(9), &[], &round);
        assert_eq!(bytes[7..], *b"\x94\x22\xc4\x01k\x04\xc4\x0d\x03f\x08\0\0\0\0\0\0\x01\x02\x02g");
        assert_eq!(decode_any(&bytes).unwrap().1.as_ref(), Some(&round));
        assert!(decode_any(&encoded(&round)).is_err());
    }

    #[test]
    fn a_swap_needs_level_5() {
        let swap = Swap(Database::DEFAULT, Database::new(15).unwrap());
        let round = Round { base: Base::State(7), mutations: vec![Mutation::Swap(swap)] };
        let bytes = encode_round(&Tags::default(), Level::TAGS, Timestamp(9), &[], &round);
        assert_eq!(bytes[..], *b"\x02\x95\x05\x09\x90\x07\x91\x93\x26\x00\x0f");
        assert_eq!(decode_any(&bytes).unwrap().1.as_ref(), Some(&round));
        assert!(decode_any(&encoded(&round)).is_err());
    }

    #[test]
    fn a_damaged_round_never_panics_and_a_truncated_one_is_rejected() {
        let bytes = encoded(&Round { base: Base::State(u64::MAX), mutations: samples() });
        for at in 0..bytes.len() {
            assert!(decode_any(&bytes.slice(..at)).is_err());
            for bit in 0..8 {
                let mut damaged = bytes.to_vec();
                damaged[at] ^= 1 << bit;
                assert_ne!(decode_any(&damaged.into()), decode_any(&bytes));
            }
        }
    }
}
