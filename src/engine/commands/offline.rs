//! Runs commands outside a node, for the import.

use std::collections::VecDeque;

use tokio::time::Instant;

use super::batch::Call;
use super::dispatch::dispatch;
use super::leader::{Leader, ScriptConfig};
use super::lua;
use super::protocol::{Failure, Output, Protocol, Requests, error_code};
use super::table::find;
use crate::engine::store::{Effects, Entry, Prebuilt, Store};
use crate::model::limits::MAX_LONG_VALUE_BYTES;
use crate::model::{
    Command, Condition, Database, Eviction, Expiry, Key, Level, Mutation, Operation, Principal,
    RegistryChange, Round, Settings, SettingsChange, Slot, Timestamp, Transaction,
};

/// The time of the store. It precedes every real deadline.
const NOW: Timestamp = Timestamp(1);

/// A store that is being emptied takes a step of defragmentation for this many keys.
const DEFRAGMENT_KEYS: u64 = 256;

/// The effect of a command on one of its keys.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    Changes,
    /// The result does not depend on the old value.
    Replaces,
    Deletes,
}

/// A store without limits in which no key expires.
pub(crate) struct Offline {
    store: Store,
    effects: Effects,
    /// Of a store that was emptied: the change that restores its limits.
    limits: Option<SettingsChange>,
}

impl Default for Offline {
    fn default() -> Offline {
        Offline::at_level(Level::LATEST)
    }
}

impl Offline {
    pub(crate) fn at_level(level: Level) -> Offline {
        let (mut store, mut effects) = (Store::new(), Effects::default());
        let settings = Settings {
            max_bytes: 0,
            max_keys: 0,
            max_value_bytes: MAX_LONG_VALUE_BYTES,
            ..Settings::default()
        };
        store.open_entry(NOW, &[], &mut effects);
        for command in [Command::Initialize { hash_seed: 1, settings }, Command::Raise(level)] {
            store.transact(&Transaction::single(command), &[], &mut effects);
        }
        Offline { store, effects, limits: None }
    }

    /// Removes the keys and the libraries of a store, and lifts its limits until [`Offline::into_store`]. All else stays, and
    /// so does its time. Commands need the floor, so older data is raised to it.
    /// The flags that are `due` come too late to keep an old limit from evicting, so they act then too.
    pub(crate) fn emptied(store: Store, due: SettingsChange) -> Result<Offline, String> {
        let limits = |max_bytes, max_keys, max_value_bytes| SettingsChange {
            max_bytes: Some(max_bytes),
            max_keys: Some(max_keys),
            max_value_bytes: Some(max_value_bytes),
            ..SettingsChange::default()
        };
        let Settings { max_bytes, max_keys, max_value_bytes, .. } = store.settings();
        let earlier = SettingsChange {
            eviction: due.eviction.filter(|eviction| *eviction == Eviction::NoEviction),
            ..limits(due.max_bytes.unwrap_or(max_bytes), max_keys, max_value_bytes)
        };
        let mut offline = Offline { store, effects: Effects::default(), limits: Some(earlier) };
        offline.transact(Command::Raise(Level::FLOOR));
        offline.transact(Command::Configure(limits(0, 0, MAX_LONG_VALUE_BYTES)));
        offline.run_as_leader(&[b"FLUSHALL".to_vec()])?;
        offline.run_as_leader(&[b"FUNCTION".to_vec(), b"FLUSH".to_vec()])?;
        // The effects hold the memory of the old keys.
        Ok(Offline { effects: Effects::default(), ..offline })
    }

    /// Whether it has no earlier settings to keep.
    pub(crate) fn is_new(&self) -> bool {
        self.limits.is_none()
    }

    fn transact(&mut self, command: Command) {
        let transaction = Transaction { principal: Principal::Node, ..Transaction::single(command) };
        self.store.transact(&transaction, &[], &mut self.effects);
    }

    /// Runs a command that is no script. A failed one changes nothing. TTLs and stream IDs count from `present`.
    pub(crate) fn run(
        &mut self,
        database: Database,
        words: &[Vec<u8>],
        present: Timestamp,
    ) -> Result<(), String> {
        let mutations = with_call(words, |call| {
            let call = Call { request: call.request.in_database(database), ..call };
            self.evaluate(&call, None, if reads_the_clock(&call) { present } else { NOW })
        })??;
        self.apply(mutations);
        Ok(())
    }

    pub(crate) fn add_library(&mut self, source: &[u8]) -> Result<(), String> {
        self.run_as_leader(&[b"FUNCTION".to_vec(), b"LOAD".to_vec(), source.to_vec()])
    }

    fn run_as_leader(&mut self, words: &[Vec<u8>]) -> Result<(), String> {
        let scripts = ScriptConfig::default();
        let leader = Leader {
            list: &|_| Default::default(),
            copies: &|| 0,
            census: &Default::default(),
            tap: &Default::default(),
            precedence: &|_, _| false,
            watchdog: &Default::default(),
            scripts: scripts.with_millis(None),
            info: None,
            called: &Default::default(),
            deadline: Instant::now() + scripts.max_time,
            shares_round: false,
        };
        self.apply(with_call(words, |call| self.evaluate(&call, Some(&leader), NOW))??);
        Ok(())
    }

    pub(crate) fn register(&mut self, changes: &[RegistryChange]) {
        for change in changes {
            let command = Operation::Registry(change.clone()).into();
            self.store.transact(&Transaction::single(command), &[], &mut self.effects);
        }
    }

    pub(crate) fn into_store(mut self, present: Timestamp) -> Store {
        self.store.open_entry(present, &[], &mut self.effects);
        if let Some(limits) = self.limits.take() {
            self.transact(Command::Configure(limits));
        }
        self.store
    }

    fn apply(&mut self, mutations: Vec<Mutation>) {
        let round = Round { base: self.store.base(), mutations };
        self.store.apply_round((NOW, &[]), &round, Prebuilt::default(), &mut self.effects);
        self.effects.clear();
    }

    fn evaluate(
        &self,
        call: &Call<'_>,
        leader: Option<&Leader<'_>>,
        now: Timestamp,
    ) -> Result<Vec<Mutation>, String> {
        let (store, mut output) = (&self.store, Output::new(Protocol::default()));
        let source = |key: &Key| {
            let mut stored = store.fetch(key)?;
            // A later command may extend a deadline that has passed.
            stored.entry.deadline = stored.entry.deadline.map(|deadline| deadline.max(Timestamp(now.0 + 1)));
            Some(stored)
        };
        let mut view = store.round_view(now, &source);
        view.act_as(store.accounts().rights(&Principal::Node, now).permit());
        view.begin();
        dispatch(call, &mut view, leader, &mut output).map_err(|failure| failure.text().to_owned())?;
        view.check().map_err(|fault| Failure::from(fault).text().to_owned())?;
        if let Some(reply) = output.contiguous().filter(|reply| error_code(reply).is_some()) {
            return Err(String::from_utf8_lossy(&reply[1..]).trim_end().to_owned());
        }
        let mut mutations = view.take_mutations();
        for mutation in &mut mutations {
            if let Mutation::Command(Command::Set { expiry, .. } | Command::Expire { expiry, .. }) = mutation
                && let Expiry::After(ttl) = *expiry
            {
                *expiry = Expiry::At(now.after(ttl));
            }
        }
        Ok(mutations)
    }

    /// Checks the size of a string, or of all elements.
    pub(crate) fn check_size(entry: &Entry) -> Result<(), String> {
        let is_long = |bytes: &[u8]| bytes.len() as u64 > MAX_LONG_VALUE_BYTES;
        let has_long = entry.size() as u64 > MAX_LONG_VALUE_BYTES
            && entry
                .collection()
                .is_none_or(|all| all.iter().any(|(name, value)| is_long(name) || is_long(value)));
        if has_long {
            Err(format!("a value exceeds the maximum of {MAX_LONG_VALUE_BYTES} bytes"))
        } else {
            Ok(())
        }
    }

    pub(crate) fn insert(&mut self, key: &Key, entry: Entry) {
        self.store.put_entry(key, entry, &mut self.effects);
        self.effects.clear();
    }

    /// Takes the entries out, and frees their memory on the way.
    pub(crate) fn into_entries(mut self) -> impl Iterator<Item = (Key, Entry)> {
        let mut counts: VecDeque<_> =
            self.store.databases().map(|(database, keys, _)| (database, keys)).collect();
        let mut slots = 0..;
        std::iter::from_fn(move || {
            while counts.pop_front_if(|(_, keys)| *keys == 0).is_some() {
                slots = 0..;
            }
            let (database, keys) = counts.front_mut()?;
            *keys -= 1;
            let record = slots.find_map(|slot| self.store.entry(database.slot(Slot(slot))))?;
            let key = Key::new(record.key.to_vec()).expect("the store has valid keys").in_database(*database);
            let entry = self.store.fetch(&key).expect("the key has a slot").entry;
            let delete = Command::Delete { key: key.clone(), condition: Condition::Always };
            self.store.transact(&Transaction::single(delete), &[], &mut self.effects);
            self.effects.clear();
            if keys.is_multiple_of(DEFRAGMENT_KEYS) && self.store.is_fragmented() {
                self.store.defragment();
            }
            Some((key, entry))
        })
    }
}

/// The keys that a command declares, with its effect on each.
pub(crate) fn effects(words: &[Vec<u8>]) -> Result<Vec<(Vec<u8>, Effect)>, String> {
    with_call(words, |Call { spec, request }| {
        let is_conditional = |at| {
            ["NX", "XX", "KEEPTTL", "IFEQ", "IFNE", "IFDEQ", "IFDNE"].iter().any(|name| request.is(at, name))
        };
        let effect = |access: &str| match spec.name {
            _ if access.starts_with("RO") => Effect::Reads,
            _ if access == "OW update" => Effect::Replaces,
            _ if access == "OW insert" => Effect::Changes,
            "set" | "getset" if !(3..request.len()).any(is_conditional) => Effect::Replaces,
            "del" | "unlink" | "getdel" | "rename" | "renamenx" | "move" => Effect::Deletes,
            _ => Effect::Changes,
        };
        let keys = spec
            .declared_keys()
            .flat_map(|keys| keys.positions(&request).zip(std::iter::repeat(effect(keys.access))));
        keys.map(|(at, effect)| (request.word(at).to_vec(), effect)).collect()
    })
}

/// The name in the first line of a library; empty if there is none.
pub(crate) fn library_name(source: &[u8]) -> Vec<u8> {
    lua::library_name(source).unwrap_or_default().into_bytes()
}

fn with_call<T>(words: &[Vec<u8>], run: impl FnOnce(Call<'_>) -> T) -> Result<T, String> {
    let requests = Requests::of(&words.iter().map(Vec::as_slice).collect::<Vec<_>>());
    let request = requests.iter().next().ok_or("an empty command")?;
    let spec = find(&request).map_err(|failure| failure.text().to_owned())?;
    if !spec.takes(request.len()) {
        return Err(Failure::arity(spec.name).text().to_owned());
    }
    Ok(run(Call { spec, request }))
}

/// Whether a command has a relative TTL or stores the time. Any other runs at [`NOW`], where no deadline has passed.
fn reads_the_clock(Call { spec, request }: &Call<'_>) -> bool {
    let has = |mut at: usize, names: &[&str]| {
        while at < request.len() && !names.iter().any(|name| request.is(at, name)) {
            let fields = if request.is(at, "FIELDS") { request.integer(at + 1).unwrap_or(0) } else { 0 };
            let words =
                fields.clamp(0, request.len() as i64) as usize * if spec.name == "hsetex" { 2 } else { 1 };
            at += if words > 0 { 2 + words } else { 1 };
        }
        at < request.len()
    };
    let first_option = match spec.name {
        "setex" | "psetex" | "expire" | "pexpire" | "hexpire" | "hpexpire" => return true,
        "restore" => return request.word(2) != b"0" && !has(4, &["ABSTTL"]),
        "set" => 3,
        "getex" | "increx" | "hgetex" | "hsetex" => 2,
        "msetex" => 2 + 2 * spec.declared_keys().flat_map(|keys| keys.positions(request)).count(),
        _ => return spec.group == "stream",
    };
    has(first_option, &["EX", "PX"])
}
