//! EVAL, FCALL and SCRIPT LOAD: connects the Lua interpreter to a view.
//!
//! A script that raises an error keeps its writes, as in Redis. One that is stopped returns a failure, so its unit is
//! rolled back.

use std::sync::Arc;

use bytes::Bytes;

use super::access::refusal;
use super::batch::Call;
use super::describe::describer;
use super::dispatch::{admit, dispatch, dispatch_in_script};
use super::leader::{Leader, stopped};
use super::lua::{self, FunctionCall, Header, Host, Invocation, Stop};
use super::protocol::{Failure, Output, Protocol, Request, Requests};
use super::renames;
use super::spec::{Control, Flags, Scripting, Spec};
use super::table::find;
use crate::engine::store::{Fault, MAX_PINNED_BYTES, MAX_PINNED_SCRIPTS, View};
use crate::model::limits::MAX_SCRIPT_BYTES;
use crate::model::{Database, Library, RegistryChange, Role, sha1_hex};

/// The work of a call beside its words. It bounds the memory of the keys that a script opens.
const CALL_BYTES: usize = 64;

/// The words of a call take their size this many times: twice in a buffer that has grown, as a mutation, and in the view.
const WORD_COPIES: usize = 4;

const UNKNOWN_COMMAND: Failure = Failure::of("ERR Unknown Redis command called from script");

const NO_SCRIPT: Failure = Failure::of("NOSCRIPT No matching script. Please use EVAL.");

/// The Lua code that a command runs.
enum Program {
    Script { sha: String, source: Bytes },
    Function { library: Arc<Library>, position: usize },
}

/// The server behind `redis.call`.
struct Server<'a, 'v> {
    view: &'a mut View<'v>,
    leader: &'a Leader<'a>,
    database: Database,
    /// The maximum memory of the script, and of a reply to it.
    memory_bytes: usize,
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
        let (sha, addition) = check(&request.share(2), is_pinned, view, leader)?;
        if let Some(addition) = addition {
            view.change_registry(addition);
        }
        output.bulk(sha.as_bytes());
        return Ok(true);
    }
    let (program, header) = match scripting {
        Scripting::Libraries => return dispatch(call, view, Some(leader), output).map(|()| true),
        Scripting::Function => find_function(request, view)?,
        _ => find_script(request, scripting == Scripting::BySha, view, leader)?,
    };
    if call.spec.flags.has(Flags::READ_ONLY) && header.is_declared && !header.no_writes {
        return Err(Failure::of("ERR Can not execute a script with write flag using *_ro command."));
    }
    let words: Vec<_> = request.words(3).collect();
    let (keys, arguments) = words.split_at(key_count(request)?);
    let is_read_only = call.spec.flags.has(Flags::READ_ONLY) || header.no_writes;
    let drains = header.allow_oom.then_some(true);
    // The other half is for the commands of the script.
    let memory_bytes = (view.spare_bytes / 2).min(leader.scripts.max_memory_bytes as u64) as usize;
    let mut server = Server {
        view,
        leader,
        memory_bytes,
        database: request.database,
        is_read_only,
        drains,
        failure: None,
    };

    let ended = match &program {
        Program::Script { sha, source } => {
            lua::run(&Invocation { sha, source, keys, arguments }, memory_bytes, &mut server, output)
        }
        Program::Function { library, position } => {
            let function = FunctionCall { library, position: *position, keys, arguments };
            lua::run_function(&function, memory_bytes, &mut server, output)
        }
    };
    ended.map_err(|stop| match server.failure.take() {
        Some(failure) => failure,
        None if stop == Stop::Memory && memory_bytes < leader.scripts.max_memory_bytes => {
            server.view.fail_for_memory().into()
        }
        None => stopped(stop, leader),
    })?;
    Ok(server.drains.unwrap_or(true))
}

fn find_script(
    request: &Request<'_>,
    is_named: bool,
    view: &mut View<'_>,
    leader: &Leader<'_>,
) -> Result<(Program, Header), Failure> {
    if is_named && request.word(1).len() != 40 {
        return Err(NO_SCRIPT);
    }
    key_count(request)?;
    let (sha, source) = if is_named {
        let sha = String::from_utf8_lossy(request.word(1)).to_ascii_lowercase();
        let source = view.registry().script(&sha).ok_or(NO_SCRIPT)?.source.clone();
        (sha, source)
    } else {
        let source = request.share(1);
        let (sha, addition) = check(&source, false, view, leader)?;
        // On full disks the script runs without being cached, so that one which only reads needs no space.
        if let Some(addition) = addition.filter(|_| view.log_room.is_none()) {
            view.change_registry(addition);
        }
        (sha, source)
    };
    let header = lua::header(&source)?;
    Ok((Program::Script { sha, source }, header))
}

fn find_function(request: &Request<'_>, view: &View<'_>) -> Result<(Program, Header), Failure> {
    let found = view.registry().libraries().function(request.word(1));
    let (library, position) = found.cloned().ok_or(Failure::of("ERR Function not found"))?;
    request.integer(2).map_err(|_| Failure::of("ERR Bad number of keys provided"))?;
    key_count(request)?;
    let flags = library.functions[position].flags;
    let header = Header { is_declared: true, no_writes: flags.no_writes(), allow_oom: flags.allow_oom() };
    Ok((Program::Function { library, position }, header))
}

fn key_count(request: &Request<'_>) -> Result<usize, Failure> {
    let count = usize::try_from(request.integer(2)?);
    let count = count.map_err(|_| Failure::of("ERR Number of keys can't be negative"))?;
    if count > request.len() - 3 {
        return Err(Failure::of("ERR Number of keys can't be greater than number of args"));
    }
    Ok(count)
}

/// Checks that a script compiles. Returns its name, and the change that adds it if the registry lacks it.
fn check(
    source: &Bytes,
    is_pinned: bool,
    view: &View<'_>,
    leader: &Leader<'_>,
) -> Result<(String, Option<RegistryChange>), Failure> {
    if source.len() > MAX_SCRIPT_BYTES {
        return Err(Failure::new(format!("ERR a script may have at most {MAX_SCRIPT_BYTES} bytes")));
    }
    let sha = sha1_hex(source);
    if view.registry().script(&sha).is_some_and(|known| known.is_pinned || !is_pinned) {
        return Ok((sha, None));
    }
    if is_pinned && !view.registry().can_pin(source.len()) {
        return Err(Failure::new(format!(
            "ERR at most {MAX_PINNED_SCRIPTS} scripts or {MAX_PINNED_BYTES} bytes can be loaded: run SCRIPT FLUSH"
        )));
    }
    lua::header(source)?;
    lua::compile(&sha, source, leader.scripts.max_memory_bytes).map_err(|stop| stopped(stop, leader))??;
    Ok((sha, Some(RegistryChange::AddScript { source: source.clone(), is_pinned })))
}

impl Server<'_, '_> {
    /// The command of a request, if this script may call it.
    fn lookup(&self, request: &Request<'_>) -> Result<&'static Spec, Failure> {
        let spec = find(request).map_err(|_| UNKNOWN_COMMAND)?;
        if !spec.takes(request.len()) {
            return Err(Failure::of("ERR Wrong number of args calling Redis command from script"));
        }
        let has_handler = spec.planner.is_some() || spec.handler.is_some() || spec.leader_handler.is_some();
        let is_built_in = spec.control == Some(Control::Select) || spec.control.and_then(describer).is_some();
        if spec.flags.has(Flags::NO_SCRIPT) || !(has_handler || is_built_in) {
            return Err(Failure::of("ERR This Redis command is not allowed from script"));
        }
        if self.is_read_only && (spec.writes() || spec.flags.has(Flags::PUBLISHES)) {
            return Err(Failure::of("ERR Write commands are not allowed from read-only scripts."));
        }
        Ok(spec)
    }

    fn execute(&mut self, requests: Requests, output: &mut Output) -> Result<(), Failure> {
        let requests = renames::resolve(requests).map_err(|_| UNKNOWN_COMMAND)?;
        let request = requests.iter().next().expect("there is one request").in_database(self.database);
        let spec = self.lookup(&request)?;
        self.leader.tap.show(&request);
        if spec.control == Some(Control::Select) {
            admit(&Call { spec, request }, self.view)?;
            self.database = request.args(1).database()?;
            output.simple("OK");
            return Ok(());
        }
        if let Some(describe) = spec.control.and_then(describer) {
            admit(&Call { spec, request }, self.view)?;
            return describe(&request, output);
        }
        let (mutations, is_recording) = (self.view.mutations().len(), self.view.reads.is_recording);
        // No client caches the reply to a write.
        self.view.reads.is_recording &= !spec.writes() || spec.reads_other_keys();
        let result = dispatch_in_script(&Call { spec, request }, self.view, self.leader, output);
        self.view.reads.is_recording = is_recording;
        result?;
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
    fn call(&mut self, requests: Requests, protocol: Protocol) -> Result<Bytes, Stop> {
        // Many words may be references to one string in the script.
        let reserved = self.view.reserve(WORD_COPIES * requests.bytes.len());
        self.view.end_command();
        reserved.map_err(|fault| self.stop(fault.into()))?;
        let mut output = Output::bounded(protocol, self.memory_bytes);
        let mutations = self.view.mutations().len();
        let spent = self.view.spend((CALL_BYTES + requests.bytes.len()) as u64);
        let result = spent.map_err(Failure::from).and_then(|()| self.execute(requests, &mut output));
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

    fn is_allowed(&mut self, requests: Requests) -> Option<bool> {
        let requests = renames::resolve(requests).ok()?;
        let request = requests.iter().next()?;
        Some(refusal(self.view.rights(), &Call { spec: find(&request).ok()?, request }).is_none())
    }

    fn check(&self) -> Result<(), Stop> {
        self.leader.watchdog.check()
    }
}
