//! The filters of CLIENT LIST and CLIENT KILL. They are those of Valkey 9; errors that Redis has too are Redis'.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use crate::api::resp::session::{Client, DEFAULT_USER, Shared};
use crate::engine::commands::{Failure, Request, integer};
use crate::model::Database;

/// The flags that Valkey knows. No connection has most of them here.
const FLAGS: &[u8] = b"AbBcdeEiIMNOPrRStTuUx";

/// The command that has the filters.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Usage {
    List,
    Kill,
}

/// A connection has to pass all of them.
pub(super) struct Filters<'a> {
    /// By name, and whether `NOT-` precedes it. A repeated filter replaces the earlier one.
    tests: BTreeMap<(String, bool), Test<'a>>,
    skips_me: bool,
}

enum Test<'a> {
    Ids(BTreeSet<i64>),
    /// Whether it subscribes. `None` for the types of replication, which no connection has.
    Type(Option<bool>),
    User(String),
    MinAge(u64),
    MinIdle(u64),
    Database(Database),
    Flags(BTreeSet<u8>),
    /// Whether it needs the capability `redirect`.
    Capa(bool),
    /// A text, and the property that has to equal it. An empty property equals nothing.
    Text(&'a [u8], fn(&Client) -> String),
}

impl<'a> Filters<'a> {
    pub(super) fn of_address(address: &'a [u8]) -> Filters<'a> {
        let tests = BTreeMap::from([(("ADDR".to_owned(), false), Test::Text(address, Client::address))]);
        Filters { tests, skips_me: false }
    }

    pub(super) fn read(shared: &Shared, request: &Request<'a>, usage: Usage) -> Result<Filters<'a>, Failure> {
        let mut filters = Filters { tests: BTreeMap::new(), skips_me: usage == Usage::Kill };
        let mut at = 2;
        while at < request.len() {
            if at + 1 == request.len() {
                return Err(Failure::SYNTAX);
            }
            let option = String::from_utf8_lossy(request.word(at)).to_ascii_uppercase();
            let (name, is_negated) =
                option.strip_prefix("NOT-").map_or((option.as_str(), false), |name| (name, true));
            let value = at + 1;
            at += 2;
            let test = match name {
                // Redis counts the words of CLIENT LIST before it reads the type.
                "TYPE" if usage == Usage::List && at + 1 == request.len() => return Err(Failure::SYNTAX),
                "SKIPME" | "MAXAGE" | "IDLE" if is_negated => return Err(Failure::SYNTAX),
                "SKIPME" if request.is(value, "YES") || request.is(value, "NO") => {
                    filters.skips_me = request.is(value, "YES");
                    continue;
                }
                "ID" => {
                    let ids: Vec<_> = request.words(value).map_while(integer).collect();
                    at = value + ids.len();
                    if usage == Usage::List && !is_negated {
                        if ids.is_empty() || at + 1 == request.len() {
                            return Err(Failure::of("ERR Invalid client ID"));
                        }
                    } else if ids.is_empty() || ids.iter().any(|id| *id <= 0) {
                        return Err(Failure::of("ERR client-id should be greater than 0"));
                    }
                    Test::Ids(ids.into_iter().collect())
                }
                _ => Test::read(shared, name, &option, request.word(value))?,
            };
            filters.tests.insert((name.to_owned(), is_negated), test);
        }
        Ok(filters)
    }

    /// The number of clients that it names by their ids, if it does.
    pub(super) fn id_count(&self) -> Option<usize> {
        match self.tests.get(&("ID".to_owned(), false))? {
            Test::Ids(ids) => Some(ids.len()),
            _ => None,
        }
    }

    /// Whether it selects the connections to `address`.
    pub(super) fn names_local_address(&self, address: SocketAddr) -> bool {
        let test = self.tests.get(&("LADDR".to_owned(), false));
        matches!(test, Some(Test::Text(text, _)) if *text == address.to_string().as_bytes())
    }

    /// The connections of this node that pass, oldest first. `caller` is the id of the one that asks, if it is here.
    pub(super) fn select(&self, shared: &Shared, caller: Option<u64>) -> Vec<Arc<Client>> {
        let mut clients = shared.clients.list();
        clients.retain(|client| {
            !(self.skips_me && Some(client.id) == caller)
                && self.tests.iter().all(|((_, is_negated), test)| test.holds(client) != *is_negated)
        });
        clients
    }
}

impl<'a> Test<'a> {
    /// Reads a filter with one value. `option` is its name with the `NOT-`, if it has one.
    fn read(shared: &Shared, name: &str, option: &str, value: &'a [u8]) -> Result<Test<'a>, Failure> {
        let text = String::from_utf8_lossy(value);
        let unknown = |what: &str| {
            let filter = if option == name { "provided" } else { option };
            Failure::new(format!("ERR Unknown {what} found in the {filter} filter: {text}"))
        };
        Ok(match name {
            "TYPE" => Test::Type(match text.to_lowercase().as_str() {
                "normal" => Some(false),
                "pubsub" => Some(true),
                "master" | "primary" | "replica" | "slave" => None,
                _ => return Err(Failure::new(format!("ERR Unknown client type '{text}'"))),
            }),
            "USER" if text == DEFAULT_USER || shared.gate.kv()?.has_user(&text) => {
                Test::User(text.to_lowercase())
            }
            "USER" => return Err(Failure::new(format!("ERR No such user '{text}'"))),
            "MAXAGE" => Test::MinAge(seconds("maxage", value)?),
            "IDLE" => Test::MinIdle(seconds("idle", value)?),
            "DB" => Test::Database(Database::new(number(option, value)?).map_err(|_| {
                Failure::new(format!(
                    "ERR {option} number should be between 0 and {}",
                    Database::all().count() - 1
                ))
            })?),
            "FLAGS" if value.iter().all(|flag| FLAGS.contains(flag)) => {
                Test::Flags(value.iter().copied().collect())
            }
            "FLAGS" => return Err(unknown("flags")),
            "CAPA" if value.iter().all(|capability| *capability == b'r') => Test::Capa(!value.is_empty()),
            "CAPA" => return Err(unknown("capa")),
            "ADDR" => Test::Text(value, Client::address),
            "LADDR" => Test::Text(value, |client| client.local.to_string()),
            "IP" => Test::Text(value, |client| {
                client.remote.map(|remote| remote.ip().to_string()).unwrap_or_default()
            }),
            "NAME" => Test::Text(value, |client| client.labels.lock().name.clone()),
            "LIB-NAME" => Test::Text(value, |client| client.labels.lock().library.clone()),
            "LIB-VER" => Test::Text(value, |client| client.labels.lock().version.clone()),
            _ => return Err(Failure::SYNTAX),
        })
    }

    fn holds(&self, client: &Client) -> bool {
        match self {
            Test::Ids(ids) => ids.contains(&(client.id as i64)),
            Test::Type(is_subscribed) => *is_subscribed == Some(client.is_subscribed()),
            Test::User(user) => client.labels.lock().user.as_deref().unwrap_or(DEFAULT_USER) == user.as_str(),
            Test::MinAge(seconds) => client.age_s() >= *seconds,
            Test::MinIdle(seconds) => client.idle_s() >= *seconds,
            Test::Database(database) => client.database.load(Relaxed) == database.number(),
            Test::Flags(wanted) => {
                let flags = client.flags();
                wanted.iter().all(|flag| flags.as_bytes().contains(flag))
            }
            Test::Capa(needs_redirect) => !needs_redirect || client.labels.lock().can_redirect,
            Test::Text(text, property) => !text.is_empty() && property(client).as_bytes() == *text,
        }
    }
}

fn number(name: &str, value: &[u8]) -> Result<i64, Failure> {
    integer(value).ok_or_else(|| Failure::new(format!("ERR {name} is not an integer or out of range")))
}

fn seconds(name: &str, value: &[u8]) -> Result<u64, Failure> {
    let seconds = u64::try_from(number(name, value)?).ok().filter(|seconds| *seconds > 0);
    seconds.ok_or_else(|| Failure::new(format!("ERR {name} should be greater than 0")))
}
