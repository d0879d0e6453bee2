//! Runs commands outside a node, for the import.

use super::batch::Call;
use super::dispatch::dispatch;
use super::lua;
use super::protocol::{Output, Protocol, Requests, error_code};
use super::table::find;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{Command, Database, Key, Level, Principal, Round, Settings, Slot, Timestamp, Transaction};
use crate::store::{Effects, Entry, Prebuilt, Store};

/// The time of the store. It precedes every real deadline.
const NOW: Timestamp = Timestamp(1);

/// A store without limits in which no key expires.
pub(crate) struct Offline {
    store: Store,
    effects: Effects,
}

impl Default for Offline {
    fn default() -> Offline {
        let (mut store, mut effects) = (Store::new(), Effects::default());
        let settings =
            Settings { max_bytes: 0, max_keys: 0, max_value_bytes: MAX_VALUE_BYTES, ..Settings::default() };
        store.open_entry(NOW, &[], &mut effects);
        for command in [Command::Initialize { hash_seed: 1, settings }, Command::Raise(Level::LATEST)] {
            store.transact(&Transaction::single(command), &[], &mut effects);
        }
        Offline { store, effects }
    }
}

impl Offline {
    /// Runs a command that is no script. A failed one changes nothing.
    pub(crate) fn run(&mut self, database: Database, words: &[Vec<u8>]) -> Result<(), String> {
        let (store, mut output) = (&self.store, Output::new(Protocol::default()));
        let source = |key: &Key| store.fetch(key);
        let mut view = store.round_view(NOW, &source);
        view.act_as(store.accounts().rights(&Principal::Node, NOW).permit());
        view.begin();
        with_call(words, |call| {
            let call = Call { request: call.request.in_database(database), ..call };
            dispatch(&call, &mut view, None, &mut output).map_err(|failure| failure.text().to_owned())
        })??;
        if let Some(reply) = output.contiguous().filter(|reply| error_code(reply).is_some()) {
            return Err(String::from_utf8_lossy(&reply[1..]).trim_end().to_owned());
        }
        let round = Round { base: store.base(), mutations: view.into_mutations() };
        self.store.apply_round((NOW, &[]), &round, Prebuilt::default(), &mut self.effects);
        self.effects.clear();
        Ok(())
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = (Key, Entry)> {
        self.store.databases().flat_map(move |(database, keys, _)| {
            let records = (0..).filter_map(move |slot| self.store.entry(database.slot(Slot(slot))));
            records.take(keys as usize).filter_map(move |record| {
                let key = Key::new(record.key.to_vec()).ok()?.in_database(database);
                self.store.fetch(&key).map(|stored| (key, stored.entry))
            })
        })
    }
}

/// The keys that a command declares.
pub(crate) fn keys(words: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, String> {
    with_call(words, |call| call.accesses().map(|(_, key)| key.to_vec()).collect())
}

/// The name in the first line of a library; empty if there is none.
pub(crate) fn library_name(source: &[u8]) -> Vec<u8> {
    lua::library_name(source).unwrap_or_default().into_bytes()
}

fn with_call<T>(words: &[Vec<u8>], run: impl FnOnce(Call<'_>) -> T) -> Result<T, String> {
    let requests = Requests::of(&words.iter().map(Vec::as_slice).collect::<Vec<_>>());
    let request = requests.iter().next().ok_or("an empty command")?;
    let spec = find(&request).map_err(|failure| failure.text().to_owned())?;
    Ok(run(Call { spec, request }))
}
