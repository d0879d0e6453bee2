//! Encoding of the catalog, of the state of a shard and of its changes, from feature level 4 on.
//!
//! ```text
//! command   [32, change]
//! change    [1, shard, cluster, catalog]                   Join
//!           [2, cluster, catalog, slots, revision]         Readmit
//!           [3, catalog]  [4, catalog]                     Amend, Learn
//!           [5, number, last id, [id ..], [account ..]]    Accounts; each account is a binary record
//!           [6, change of the registry]                    Registry
//!           [7, move, attempt]                             Begin; 10 Abort, 11 Freeze, 12 Thaw, 13 Release
//!           [8, move, attempt, number, [import ..]]        Chunk
//!           [9, move, attempt, keys, hash, revision]       Commit
//!           [14, move]  [15, slot]  [16]                   Abandon, Purge, Recount
//!           [17, bytes]                                    Evict, from level 7 on
//!           [18, bytes for normal keys, for last keys]     Shrink, from level 8 on
//!           [19, revision]                                 RaiseRevision, from level 10 on
//!           [20, id, revision]                             BeginEpoch, from level 11 on
//! import    [key, version, TTL or nil, form, content]      form 0 absent, 1 string, 2 * type first part, + 1 later part,
//!                                                          64 TTLs of fields; from level 8 on 65 tail, 66 unpack
//! catalog   [id, epoch, layout, [shard ..], [move ..], cancelled, rate, failure, rules, next]
//! shard     [id, cluster, phase, slots, [[node, peer address, Redis address] ..]]
//! move      [id, from, to, start, end, bytes]
//! slots     [start, end, start, end, ..]
//! state     [shard, cluster, detached, catalog, slots, transfer or nil, last attempt, committed attempt, ended move,
//!            done move, copies, counted rules, next]
//! rules     [[database or nil, prefix, placement] ..]
//! next      nil, or [rules, number]: the epoch of a proposal, the next slot of a recount
//! transfer  [move, attempt, start, end, chunks]
//! ```
//!
//! An id of 128 bits is 16 bytes, big endian. A flag is 0 or 1. Rules and `Recount` need level 5: a catalog and a state end
//! before their last two parts if those are empty.

use std::sync::Arc;

use bytes::Bytes;

use super::accounts::{AccountRecord, decode_account, encode_account};
use super::decode::{DecodeError, Reader, unknown};
use super::encode::Writer;
use crate::model::Level;
use crate::model::database::{Database, Kind};
use crate::model::ids::{Slot, Version};
use crate::model::registry::RegistryChange;
use crate::model::shard::{
    AccountsCopy, Address, Attempt, Catalog, HashSlot, Import, Imported, Move, Operation, Phase, Placement,
    Rule, Rules, Shard, ShardId, ShardState, SlotRange, SlotSet, Transfer,
};
use crate::model::{Ceiling, KeyScope};

/// The number of parts of each change, by its code from 1 on.
const PARTS: [usize; 20] = [4, 5, 2, 2, 5, 2, 3, 5, 6, 3, 3, 3, 3, 2, 2, 1, 2, 3, 2, 3];

/// The form of an import that holds the times to live of fields.
const FORM_FIELD_TTLS: u8 = 64;
const FORM_TAIL: u8 = 65;
const FORM_UNPACK: u8 = 66;

type Decoded<T> = Result<T, DecodeError>;

/// Rules, and the next ones with a number.
type LastParts = (Rules, Option<(Rules, u64)>);

pub(crate) fn encode_catalog(catalog: &Catalog) -> Bytes {
    written(|out| out.catalog(catalog))
}

pub(crate) fn decode_catalog(bytes: &Bytes) -> Decoded<Arc<Catalog>> {
    whole(bytes, |input| input.catalog())
}

pub(crate) fn encode_shard_state(state: &ShardState) -> Bytes {
    written(|out| out.shard_state(state))
}

pub(crate) fn decode_shard_state(bytes: &Bytes) -> Decoded<ShardState> {
    whole(bytes, |input| input.shard_state())
}

pub(crate) fn encode_import(import: &Import) -> Bytes {
    written(|out| out.import(import))
}

pub(crate) fn decode_import(bytes: &Bytes) -> Decoded<Import> {
    whole(bytes, |input| input.import())
}

fn written(write: impl FnOnce(&mut Writer)) -> Bytes {
    let mut out = Writer(Vec::new(), Level::TYPES);
    write(&mut out);
    out.0.into()
}

fn whole<T>(bytes: &Bytes, read: impl FnOnce(&mut Reader<'_>) -> Decoded<T>) -> Decoded<T> {
    // A staged import may have a long key.
    let mut input = Reader { bytes, offset: 0, level: Level::LONG_KEYS };
    let value = read(&mut input)?;
    if input.offset == bytes.len() { Ok(value) } else { Err(input.malformed("the end")) }
}

impl Writer {
    pub(super) fn shard_change(&mut self, operation: &Operation) {
        match operation {
            Operation::Join { id, cluster, catalog } => {
                self.change(1, &[id.0.into()]);
                self.binary(&cluster.to_be_bytes());
                self.catalog(catalog);
            }
            Operation::Readmit { cluster, catalog, owned, revision } => {
                self.change(2, &[]);
                self.binary(&cluster.to_be_bytes());
                self.catalog(catalog);
                self.slots(owned);
                self.uint(*revision);
            }
            Operation::Amend(catalog) | Operation::Learn(catalog) => {
                self.change(if matches!(operation, Operation::Amend(_)) { 3 } else { 4 }, &[]);
                self.catalog(catalog);
            }
            Operation::Accounts(AccountsCopy { number, last_id, removed, users, credentials }) => {
                self.change(5, &[*number, *last_id]);
                self.list(removed, |out, id| out.uint(*id));
                let users = users.iter().cloned().map(AccountRecord::User);
                let records: Vec<_> =
                    users.chain(credentials.iter().cloned().map(AccountRecord::Credential)).collect();
                self.list(&records, |out, record| out.binary(&encode_account(record)));
            }
            Operation::Registry(change) => {
                self.change(6, &[]);
                self.binary(&change.encode());
            }
            Operation::Begin(attempt) => self.change(7, &[attempt.move_id, attempt.number]),
            Operation::Chunk { attempt, number, imports } => {
                self.change(8, &[attempt.move_id, attempt.number, *number]);
                self.list(imports, Writer::import);
            }
            Operation::Commit { attempt, keys, hash, revision } => {
                self.change(9, &[attempt.move_id, attempt.number, *keys, *hash, *revision]);
            }
            Operation::Abort(attempt) => self.change(10, &[attempt.move_id, attempt.number]),
            Operation::Freeze(attempt) => self.change(11, &[attempt.move_id, attempt.number]),
            Operation::Thaw(attempt) => self.change(12, &[attempt.move_id, attempt.number]),
            Operation::Release(attempt) => self.change(13, &[attempt.move_id, attempt.number]),
            Operation::Abandon(move_id) => self.change(14, &[*move_id]),
            Operation::Purge(from) => self.change(15, &[from.0.into()]),
            Operation::Recount => self.change(16, &[]),
            Operation::Evict { max_bytes } => self.change(17, &[*max_bytes]),
            Operation::Shrink(ceiling) => self.change(18, &[ceiling.normal_bytes, ceiling.last_bytes]),
            Operation::RaiseRevision(revision) => self.change(19, &[*revision]),
            Operation::BeginEpoch { id, revision } => self.change(20, &[*id, *revision]),
        }
    }

    fn change(&mut self, code: u8, numbers: &[u64]) {
        self.operation(code, PARTS[usize::from(code) - 1]);
        self.numbers(numbers);
    }

    fn numbers(&mut self, numbers: &[u64]) {
        numbers.iter().for_each(|number| self.uint(*number));
    }

    fn list<T>(&mut self, items: &[T], write: impl Fn(&mut Writer, &T)) {
        self.array(items.len());
        items.iter().for_each(|item| write(self, item));
    }

    fn import(&mut self, Import { key, version, ttl_ms, content }: &Import) {
        self.array(5);
        self.key(key);
        self.uint(version.0);
        self.optional(*ttl_ms);
        let (form, bytes) = match content {
            Imported::Absent => (0, &[][..]),
            Imported::String(value) => (1, &value[..]),
            Imported::Part { kind, is_first, elements } => {
                (2 * *kind as u64 + u64::from(!is_first), elements.as_bytes())
            }
            Imported::FieldTtls(fields) => (FORM_FIELD_TTLS.into(), fields.as_bytes()),
            Imported::Tail(bytes) => (FORM_TAIL.into(), &bytes[..]),
            Imported::Unpack => (FORM_UNPACK.into(), &[][..]),
        };
        self.uint(form);
        self.binary(bytes);
    }

    fn slots(&mut self, slots: &SlotSet) {
        let ranges = slots.ranges();
        self.array(2 * ranges.len());
        ranges.iter().for_each(|range| self.numbers(&[range.start.into(), range.end.into()]));
    }

    fn rules(&mut self, rules: &Rules) {
        self.list(rules.list(), |out, Rule { scope, mode: placement }| {
            out.array(3);
            out.optional(scope.database.map(|database| database.number().into()));
            out.binary(&scope.prefix);
            out.uint(*placement as u64);
        });
    }

    /// The last two parts of a catalog or a state.
    fn last_parts(&mut self, (rules, next): LastParts) {
        self.rules(&rules);
        let Some((rules, number)) = next else { return self.nil() };
        self.array(2);
        self.rules(&rules);
        self.uint(number);
    }

    fn catalog(&mut self, catalog: &Catalog) {
        let last = Some((catalog.rules.clone(), catalog.proposal.clone()))
            .filter(|last| *last != LastParts::default());
        self.array(if last.is_some() { 10 } else { 8 });
        self.binary(&catalog.id.to_be_bytes());
        self.numbers(&[catalog.epoch, catalog.layout]);
        self.list(&catalog.shards, |out, shard| {
            out.operation(shard.id.0, 5);
            out.binary(&shard.cluster.to_be_bytes());
            out.uint(shard.phase as u64);
            out.slots(&shard.slots);
            out.list(&shard.members, |out, member| {
                out.array(3);
                out.uint(member.node);
                out.binary(member.peer.as_bytes());
                out.binary(member.redis.as_bytes());
            });
        });
        self.list(&catalog.moves, |out, Move { id, from, to, slots, bytes }| {
            out.array(6);
            out.numbers(&[*id, from.0.into(), to.0.into(), slots.start.into(), slots.end.into(), *bytes]);
        });
        self.numbers(&[catalog.is_cancelled.into(), catalog.rate_bytes]);
        self.binary(catalog.failure.as_bytes());
        if let Some(last) = last {
            self.last_parts(last);
        }
    }

    fn shard_state(&mut self, state: &ShardState) {
        let recount = state.recount.clone().map(|(rules, next)| (rules, next.0.into()));
        let last = Some((state.counted.clone(), recount)).filter(|last| *last != LastParts::default());
        self.operation(state.id.0, if last.is_some() { 13 } else { 11 });
        self.binary(&state.cluster.to_be_bytes());
        self.uint(state.is_detached.into());
        self.catalog(&state.catalog);
        self.slots(&state.owned);
        match &state.transfer {
            None => self.nil(),
            Some(Transfer { attempt, slots, chunks }) => {
                self.array(5);
                self.numbers(&[
                    attempt.move_id,
                    attempt.number,
                    slots.start.into(),
                    slots.end.into(),
                    *chunks,
                ]);
            }
        }
        let ShardState { last_attempt, committed_attempt, ended_move, done_move, copies, .. } = *state;
        self.numbers(&[last_attempt, committed_attempt, ended_move, done_move, copies]);
        if let Some(last) = last {
            self.last_parts(last);
        }
    }
}

impl Reader<'_> {
    pub(super) fn shard_change(&mut self) -> Decoded<Operation> {
        let (parts, code) = (self.array("a change of a shard")?, self.code("a change of a shard")?);
        let expected =
            PARTS.get(usize::from(code).wrapping_sub(1)).ok_or(unknown("change of a shard", code))?;
        if parts != *expected {
            return Err(self.malformed("the parts of its change"));
        }
        Ok(match code {
            1 => Operation::Join { id: self.shard_id()?, cluster: self.id()?, catalog: self.catalog()? },
            2 => Operation::Readmit {
                cluster: self.id()?,
                catalog: self.catalog()?,
                owned: self.slots()?,
                revision: self.number()?,
            },
            3 => Operation::Amend(self.catalog()?),
            4 => Operation::Learn(self.catalog()?),
            5 => Operation::Accounts(self.accounts_copy()?),
            6 => {
                let change = RegistryChange::decode(&self.binary("a change of the registry")?);
                Operation::Registry(change.ok_or_else(|| self.malformed("a change of the registry"))?)
            }
            7 => Operation::Begin(self.attempt()?),
            8 => Operation::Chunk {
                attempt: self.attempt()?,
                number: self.number()?,
                imports: self.list(Reader::import)?,
            },
            9 => Operation::Commit {
                attempt: self.attempt()?,
                keys: self.number()?,
                hash: self.number()?,
                revision: self.number()?,
            },
            10 => Operation::Abort(self.attempt()?),
            11 => Operation::Freeze(self.attempt()?),
            12 => Operation::Thaw(self.attempt()?),
            13 => Operation::Release(self.attempt()?),
            14 => Operation::Abandon(self.number()?),
            15 => Operation::Purge(Slot(self.bounded(u32::MAX.into())? as u32)),
            16 => Operation::Recount,
            17 => Operation::Evict { max_bytes: self.number()? },
            18 => Operation::Shrink(Ceiling { normal_bytes: self.number()?, last_bytes: self.number()? }),
            19 => Operation::RaiseRevision(self.number()?),
            _ => Operation::BeginEpoch { id: self.number()?, revision: self.number()? },
        })
    }

    fn number(&mut self) -> Decoded<u64> {
        self.uint("a number")
    }

    fn bounded(&mut self, maximum: u64) -> Decoded<u64> {
        let number = self.number()?;
        if number <= maximum { Ok(number) } else { Err(self.malformed("a smaller number")) }
    }

    fn list<T>(&mut self, mut read: impl FnMut(&mut Self) -> Decoded<T>) -> Decoded<Vec<T>> {
        (0..self.array("a list")?).map(|_| read(self)).collect()
    }

    fn id(&mut self) -> Decoded<u128> {
        let bytes = self.binary("an id")?;
        bytes.as_ref().try_into().map(u128::from_be_bytes).map_err(|_| self.malformed("an id"))
    }

    fn shard_id(&mut self) -> Decoded<ShardId> {
        self.code("a shard").map(ShardId)
    }

    fn attempt(&mut self) -> Decoded<Attempt> {
        Ok(Attempt { move_id: self.number()?, number: self.number()? })
    }

    fn range(&mut self) -> Decoded<SlotRange> {
        let range =
            self.bounded(HashSlot::COUNT.into())? as u16..self.bounded(HashSlot::COUNT.into())? as u16;
        if range.is_empty() { Err(self.malformed("a range of hash slots")) } else { Ok(range) }
    }

    fn slots(&mut self) -> Decoded<SlotSet> {
        let (mut slots, mut end) = (SlotSet::default(), None);
        for range in self.pairs(Reader::range)? {
            if end.replace(range.end).is_some_and(|end| end >= range.start) {
                return Err(self.malformed("ascending ranges of hash slots"));
            }
            slots.set(&range, true);
        }
        Ok(slots)
    }

    fn accounts_copy(&mut self) -> Decoded<AccountsCopy> {
        let (number, last_id, removed) = (self.number()?, self.number()?, self.list(Reader::number)?);
        let mut copy = AccountsCopy { number, last_id, removed, ..AccountsCopy::default() };
        for record in self.list(|input| decode_account(&input.binary("an account")?))? {
            match record {
                AccountRecord::User(user) if copy.credentials.is_empty() => copy.users.push(user),
                AccountRecord::User(_) => return Err(self.malformed("users before sessions and tokens")),
                AccountRecord::Credential(credential) => copy.credentials.push(credential),
            }
        }
        Ok(copy)
    }

    fn import(&mut self) -> Decoded<Import> {
        self.array_of(5, "an import")?;
        let (key, version, ttl_ms) = (self.key()?, Version(self.number()?), self.optional("a time to live")?);
        let content = match self.code("a form")? {
            0 if self.binary("no content")?.is_empty() => Imported::Absent,
            FORM_UNPACK if self.binary("no content")?.is_empty() => Imported::Unpack,
            0 | FORM_UNPACK => return Err(self.malformed("no content")),
            FORM_TAIL => Imported::Tail(self.binary("a value")?),
            1 => Imported::String(self.binary("a value")?),
            FORM_FIELD_TTLS => Imported::FieldTtls(self.elements()?),
            form => Imported::Part {
                kind: Kind::from_code(form / 2).ok_or(unknown("type", form / 2))?,
                is_first: form % 2 == 0,
                elements: self.elements()?,
            },
        };
        Ok(Import { key, version, ttl_ms, content })
    }

    fn rules(&mut self) -> Decoded<Rules> {
        let list = self.list(|input| {
            input.array_of(3, "a rule")?;
            let database = input.optional("a database")?.map(Database::new).transpose();
            let database = database.map_err(|_| input.malformed("a database"))?;
            // A copy, because the rule outlives the entry.
            let scope = KeyScope { database, prefix: Bytes::copy_from_slice(&input.binary("a prefix")?) };
            Ok(Rule { scope, mode: Placement::ALL[input.bounded(Placement::ALL.len() as u64 - 1)? as usize] })
        })?;
        let rules = Rules::new(list.clone());
        if rules.list() == list { Ok(rules) } else { Err(self.malformed("rules in their order")) }
    }

    /// Begins an array of `parts`, or of two more. Returns whether it has those.
    fn has_last_parts(&mut self, parts: usize, what: &'static str) -> Decoded<bool> {
        let found = self.array(what)?;
        if found == parts || found == parts + 2 { Ok(found > parts) } else { Err(self.malformed(what)) }
    }

    fn last_parts(&mut self, maximum: u64) -> Decoded<LastParts> {
        let rules = self.rules()?;
        if self.nil() {
            return if rules.list().is_empty() { Err(self.malformed("a rule")) } else { Ok((rules, None)) };
        }
        self.array_of(2, "the next rules")?;
        Ok((rules, Some((self.rules()?, self.bounded(maximum)?))))
    }

    fn catalog(&mut self) -> Decoded<Arc<Catalog>> {
        let has_rules = self.has_last_parts(8, "a catalog")?;
        let mut catalog = Catalog {
            id: self.id()?,
            epoch: self.number()?,
            layout: self.number()?,
            shards: self.list(Reader::shard)?,
            moves: self.list(|input| {
                input.array_of(6, "a move")?;
                let (id, from, to) = (input.number()?, input.shard_id()?, input.shard_id()?);
                Ok(Move { id, from, to, slots: input.range()?, bytes: input.number()? })
            })?,
            is_cancelled: self.bounded(1)? == 1,
            rate_bytes: self.number()?,
            failure: self.text("a failure")?,
            ..Catalog::default()
        };
        if has_rules {
            (catalog.rules, catalog.proposal) = self.last_parts(u64::MAX)?;
        }
        Ok(Arc::new(catalog))
    }

    fn shard(&mut self) -> Decoded<Shard> {
        self.array_of(5, "a shard")?;
        Ok(Shard {
            id: self.shard_id()?,
            cluster: self.id()?,
            phase: Phase::ALL[self.bounded(Phase::ALL.len() as u64 - 1)? as usize],
            slots: self.slots()?,
            members: self.list(|input| {
                input.array_of(3, "a member")?;
                Ok(Address {
                    node: input.number()?,
                    peer: input.text("an address")?,
                    redis: input.text("an address")?,
                })
            })?,
        })
    }

    fn shard_state(&mut self) -> Decoded<ShardState> {
        let has_rules = self.has_last_parts(11, "the state of a shard")?;
        let mut state = ShardState {
            id: self.shard_id()?,
            cluster: self.id()?,
            is_detached: self.bounded(1)? == 1,
            catalog: self.catalog()?,
            owned: self.slots()?,
            transfer: if self.nil() {
                None
            } else {
                self.array_of(5, "a transfer")?;
                Some(Transfer { attempt: self.attempt()?, slots: self.range()?, chunks: self.number()? })
            },
            last_attempt: self.number()?,
            committed_attempt: self.number()?,
            ended_move: self.number()?,
            done_move: self.number()?,
            copies: self.number()?,
            ..ShardState::default()
        };
        if has_rules {
            let (counted, recount) = self.last_parts(u32::MAX.into())?;
            (state.counted, state.recount) =
                (counted, recount.map(|(rules, next)| (rules, Slot(next as u32))));
        }
        Ok(state)
    }
}
