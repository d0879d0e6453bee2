//! EVAL and SCRIPT LOAD: connects the Lua interpreter to a view.
//!
//! A script that raises an error keeps its writes, as in Redis. One that is stopped returns a failure, so its unit is
//! rolled back.

use bytes::Bytes;

use super::batch::Call;
use super::dispatch::{admit, dispatch};
use super::leader::Leader;
use super::lua::{self, Host, Invocation, Stop};
use super::protocol::{Failure, Output, Protocol, Request, Requests};
use super::spec::{Control, Flags, Scripting, Spec};
use super::table::find;
use crate::model::limits::MAX_SCRIPT_BYTES;
use crate::model::{Database, RegistryChange, Role, sha1_hex};
use crate::store::{Fault, MAX_PINNED_BYTES, MAX_PINNED_SCRIPTS, View};

/// The work of a call beside its words. It bounds the memory of the keys that a script opens.
const CALL_BYTES: usize = 64;

const NO_SCRIPT: Failure = Failure::of("NOSCRIPT No matching script. Please use EVAL.");

/// The server behind `redis.call`.
struct Server<'a, 'v> {
    view: &'a mut View<'v>,
    leader: &'a Leader<'a>,
    database: Database,
    is_read_only: bool,
    /// Whether the script may use the reserve of a full store. As in Redis, its first write decides.
    drains: Option<bool>,
    /// The reason for [`Stop::Host`].
    failure: Option<Failure>,
}

/// Returns whether the script may use the reserve of a full store.
pub(super) fn run(
    (call, scripting): (&Call<'_>, Scripting),
    view: &mut View<'_>,
    leader: Option<&Leader<'_>>,
    output: &mut Output,
) -> Result<bool, Failure> {
    admit(call, view)?;
    let (request, leader) = (&call.request, leader.ok_or(Failure::NOT_HERE)?);
    view.rights().as_role(Role::Reader).map_err(Fault::Denied)?;
    if scripting == Scripting::Load {
        let is_pinned = view.rights().as_role(Role::Editor).is_ok();
        output.bulk(add(request.share(2), is_pinned, view, leader)?.as_bytes());
        return Ok(true);
    }
    let is_named = scripting == Scripting::BySha;
    if is_named && request.word(1).len() != 40 {
        return Err(NO_SCRIPT);
    }
    let words: Vec<_> = request.words(3).collect();
    let (keys, arguments) = words.split_at(key_count(request)?);
    let (sha, source) = if is_named {
        let sha = String::from_utf8_lossy(request.word(1)).to_ascii_lowercase();
        let source = view.registry().script(&sha).ok_or(NO_SCRIPT)?.source.clone();
        (sha, source)
    } else {
        (add(request.share(1), false, view, leader)?, request.share(1))
    };
    let header = lua::header(&source)?;
    let is_read_only = call.spec.flags.has(Flags::READ_ONLY) || header.no_writes;
    let drains = header.allow_oom.then_some(true);
    let mut server = Server { view, leader, database: request.database, is_read_only, drains, failure: None };
    let script = Invocation { sha: &sha, source: &source, keys, arguments };
    let ended = lua::run(&script, leader.scripts.max_memory_bytes, &mut server, output);
    ended.map_err(|stop| server.failure.take().unwrap_or_else(|| stopped(stop, leader)))?;
    Ok(server.drains.unwrap_or(true))
}

fn key_count(request: &Request<'_>) -> Result<usize, Failure> {
    let count = usize::try_from(request.integer(2)?);
    let count = count.map_err(|_| Failure::of("ERR Number of keys can't be negative"))?;
    if count > request.len() - 3 {
        return Err(Failure::of("ERR Number of keys can't be greater than number of args"));
    }
    Ok(count)
}

/// Adds a script to the registry if it compiles, and returns its name.
fn add(source: Bytes, is_pinned: bool, view: &mut View<'_>, leader: &Leader<'_>) -> Result<String, Failure> {
    if source.len() > MAX_SCRIPT_BYTES {
        return Err(Failure::new(format!("ERR a script may have at most {MAX_SCRIPT_BYTES} bytes")));
    }
    let sha = sha1_hex(&source);
    if view.registry().script(&sha).is_some_and(|known| known.is_pinned || !is_pinned) {
        return Ok(sha);
    }
    if is_pinned && !view.registry().can_pin(source.len()) {
        return Err(Failure::new(format!(
            "ERR at most {MAX_PINNED_SCRIPTS} scripts or {MAX_PINNED_BYTES} bytes can be loaded: run SCRIPT FLUSH"
        )));
    }
    lua::header(&source)?;
    lua::compile(&sha, &source, leader.scripts.max_memory_bytes).map_err(|stop| stopped(stop, leader))??;
    view.change_registry(RegistryChange::AddScript { source, is_pinned });
    Ok(sha)
}

fn stopped(stop: Stop, leader: &Leader<'_>) -> Failure {
    leader.watchdog.count(stop);
    leader.scripts.failure(stop)
}

impl Server<'_, '_> {
    /// The command of a request, if this script may call it.
    fn lookup(&self, request: &Request<'_>) -> Result<&'static Spec, Failure> {
        let spec = find(request).map_err(|_| Failure::of("ERR Unknown Redis command called from script"))?;
        if !spec.takes(request.len()) {
            return Err(Failure::of("ERR Wrong number of args calling Redis command from script"));
        }
        let has_handler = spec.planner.is_some() || spec.handler.is_some() || spec.leader_handler.is_some();
        if spec.flags.has(Flags::NO_SCRIPT) || !(has_handler || spec.control == Some(Control::Select)) {
            return Err(Failure::of("ERR This Redis command is not allowed from script"));
        }
        if self.is_read_only && (spec.writes() || spec.name.ends_with("publish")) {
            return Err(Failure::of("ERR Write commands are not allowed from read-only scripts."));
        }
        Ok(spec)
    }

    fn execute(&mut self, request: Request<'_>, output: &mut Output) -> Result<(), Failure> {
        let spec = self.lookup(&request)?;
        if spec.control == Some(Control::Select) {
            self.database = request.args(1).database()?;
            output.simple("OK");
            return Ok(());
        }
        let mutations = self.view.mutations().len();
        dispatch(&Call { spec, request }, self.view, Some(self.leader), output)?;
        if spec.writes() && self.view.mutations().len() > mutations {
            self.drains.get_or_insert(spec.drains());
        }
        Ok(())
    }

    fn stop(&mut self, failure: Failure) -> Stop {
        self.failure = Some(failure);
        Stop::Host
    }
}

impl Host for Server<'_, '_> {
    fn call(&mut self, words: &[&[u8]], protocol: Protocol) -> Result<Bytes, Stop> {
        let requests = Requests::of(words);
        let request = requests.iter().next().expect("there is one request").in_database(self.database);
        let mut output = Output::bounded(protocol, self.leader.scripts.max_memory_bytes);
        let mutations = self.view.mutations().len();
        let spent = self.view.spend((CALL_BYTES + requests.bytes.len()) as u64);
        let result = spent.map_err(Failure::from).and_then(|()| self.execute(request, &mut output));
        self.view.check().map_err(|fault| self.stop(fault.into()))?;
        self.check()?;
        match result {
            // A command that fails has no effect, and only a whole unit can be rolled back.
            Err(failure) if self.view.mutations().len() > mutations => return Err(self.stop(failure)),
            Err(failure) => {
                output.truncate(0, 0);
                output.fail(&failure);
            }
            Ok(()) if output.is_overfull() => return Err(Stop::Memory),
            Ok(()) => {}
        }
        Ok(output.into_bytes())
    }

    fn is_allowed(&mut self, words: &[&[u8]]) -> Option<bool> {
        let requests = Requests::of(words);
        let request = requests.iter().next()?;
        let (spec, rights) = (find(&request).ok()?, self.view.rights());
        let has_role = !spec.flags.has(Flags::ADMIN) || rights.as_role(Role::Admin).is_ok();
        let has_keys = spec.declared_keys().all(|keys| {
            keys.positions(&request).all(|at| rights.on_key(keys.right(), request.word(at)).is_ok())
        });
        Some(has_role && has_keys)
    }

    fn check(&self) -> Result<(), Stop> {
        self.leader.watchdog.check()
    }
}
