//! FUNCTION LOAD, DELETE, FLUSH and RESTORE. Each makes one change of the registry, or none.
//!
//! Every user runs the code of a library with their own grants. So a change needs write access to all keys.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use tokio::time::Instant;

use crate::engine::commands::leader::{Leader, stopped};
use crate::engine::commands::lua::{self, Host, Stop};
use crate::engine::commands::protocol::{Failure, Output, Protocol, Request, Requests};
use crate::engine::rdb::payload::{self, Invalid};
use crate::engine::store::{Fault, Libraries, View};
use crate::model::code::Code;
use crate::model::limits::{MAX_LIBRARY_BYTES, MAX_SCRIPT_BYTES};
use crate::model::{Access, Library, LibraryChange, RegistryChange, sha1_hex};

/// The code of an error that only says that the command has had its effect already.
const REPEATED: Code = Code::Conflict;

/// A source may run for the time of a script divided by this. A new leader runs it again within the first call.
const LOAD_TIME_DIVISOR: u32 = 4;

/// The server, as the source of a library sees it.
struct Loading<'a> {
    leader: &'a Leader<'a>,
    /// Set at the first check, so that the time to build the Lua state does not count.
    deadline: OnceCell<Instant>,
}

/// The reply to a change that has failed only because it was made before. A cluster client sends it to every shard.
pub(crate) fn reply_to_repeat(request: &Request<'_>, failure: &Failure) -> Option<Output> {
    if failure.code != REPEATED {
        return None;
    }
    let mut output = Output::default();
    if request.is(1, "LOAD") {
        output.bulk(lua::library_name(request.word(request.len() - 1)).ok()?.as_bytes());
    } else {
        output.simple("OK");
    }
    Some(output)
}

pub(super) fn load(
    request: &Request<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let last = request.len() - 1;
    if let Some(at) = (2..last).find(|at| !request.is(*at, "REPLACE")) {
        let option = String::from_utf8_lossy(request.word(at));
        return Err(Failure::new(format!("ERR Unknown option given: {option}")));
    }
    let source = request.word(last);
    let name = lua::library_name(source)?;
    let libraries = view.registry().libraries();
    let old = libraries.get(name.as_bytes());
    let is_same = old.is_some_and(|old| old.source == source);
    if old.is_some() && last == 2 {
        return Err(exists(&format!("'{name}'"), is_same));
    }
    // Programs load their library at each start, also under a user who may not change it.
    if !is_same {
        authorize(view)?;
        let mut change = libraries.next_change();
        change.removed.extend(old.map(|old| old.id.clone()));
        change.added.push(compile(&name, source, change.base, leader)?);
        commit(change, view)?;
    }
    output.bulk(name.as_bytes());
    Ok(())
}

pub(super) fn delete(
    request: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    authorize(view)?;
    let libraries = view.registry().libraries();
    let library = libraries.get(request.word(2)).ok_or(Failure::coded(REPEATED, "ERR Library not found"))?;
    commit(LibraryChange { removed: [library.id.clone()].into(), ..libraries.next_change() }, view)?;
    output.simple("OK");
    Ok(())
}

pub(super) fn flush(
    request: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if request.len() > 3 {
        return Err(Failure::usage(request));
    }
    let mut args = request.args(2);
    let _ = args.flag("SYNC") || args.flag("ASYNC");
    args.finish().map_err(|_| Failure::of("ERR FUNCTION FLUSH only supports SYNC|ASYNC option"))?;
    authorize(view)?;
    let libraries = view.registry().libraries();
    commit(LibraryChange { removed: libraries.ids(), ..libraries.next_change() }, view)?;
    output.simple("OK");
    Ok(())
}

pub(super) fn restore(
    request: &Request<'_>,
    view: &mut View<'_>,
    leader: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if request.len() > 4 {
        return Err(Failure::usage(request));
    }
    let mut args = request.args(3);
    let flushes = args.flag("FLUSH");
    let replaces = flushes || args.flag("REPLACE");
    let _ = args.flag("APPEND");
    let policy = "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.";
    args.finish().map_err(|_| Failure::of(policy))?;
    authorize(view)?;
    let libraries = view.registry().libraries();
    let mut change = libraries.next_change();
    if flushes {
        change.removed = libraries.ids();
    }
    let mut names = BTreeSet::new();
    let mut free_bytes = MAX_LIBRARY_BYTES;
    for source in payload::decode_libraries(request.word(2)).map_err(rejection)? {
        let name = lua::library_name(&source)?;
        if !names.insert(name.clone()) {
            return Err(exists(&format!("'{name}'"), false));
        }
        match libraries.get(name.as_bytes()) {
            Some(old) if old.source == source => _ = change.removed.remove(&old.id),
            old => {
                change.removed.extend(old.map(|old| old.id.clone()));
                let library = compile(&name, &source, change.base, leader)?;
                // A short source can compute long descriptions.
                free_bytes =
                    free_bytes.checked_sub(library.size()).ok_or_else(|| rejection(Invalid::TooLarge))?;
                change.added.push(library);
            }
        }
    }
    if !replaces && let Some(name) = names.iter().find(|name| libraries.get(name.as_bytes()).is_some()) {
        return Err(exists(name, change.added.is_empty()));
    }
    commit(change, view)?;
    output.simple("OK");
    Ok(())
}

fn authorize(view: &View<'_>) -> Result<(), Fault> {
    view.rights().on_all_keys(Access::Write).map_err(Fault::Denied)
}

fn exists(name: &str, is_repeat: bool) -> Failure {
    let code = if is_repeat { REPEATED } else { Code::InvalidArgument };
    Failure::with_code(code, format!("ERR Library {name} already exists"))
}

/// Runs a source to learn its functions. `base` is the hash of the libraries before it.
fn compile(name: &str, source: &[u8], base: u64, leader: &Leader<'_>) -> Result<Arc<Library>, Failure> {
    if source.len() > MAX_SCRIPT_BYTES {
        return Err(Failure::new(format!("ERR a library may have at most {MAX_SCRIPT_BYTES} bytes")));
    }
    let mut host = Loading { leader, deadline: OnceCell::new() };
    let ran = leader
        .watchdog
        .check()
        .and_then(|()| lua::declarations(source, leader.scripts.max_memory_bytes, &mut host));
    let functions = ran.map_err(|stop| {
        let failure = stopped(stop, leader);
        if stop == Stop::Time { lua::load_error("ERR FUNCTION LOAD timeout") } else { failure }
    })??;
    if functions.is_empty() {
        return Err(Failure::of("ERR No functions registered"));
    }
    let id = sha1_hex(&[&base.to_le_bytes()[..], source].concat());
    Ok(Arc::new(Library { id, name: name.to_owned(), source: Bytes::copy_from_slice(source), functions }))
}

fn commit(change: LibraryChange, view: &mut View<'_>) -> Result<(), Failure> {
    if !change.removed.is_empty() || !change.added.is_empty() {
        check(&change, view.registry().libraries())?;
        view.change_registry(RegistryChange::Libraries(Box::new(change)));
    }
    Ok(())
}

/// Checks that the libraries fit after the change, and that no two functions share a name.
fn check(change: &LibraryChange, libraries: &Libraries) -> Result<(), Failure> {
    let stays = |library: &Library| !change.removed.contains(&library.id);
    let mut names = BTreeSet::new();
    for function in change.added.iter().flat_map(|library| &library.functions) {
        let is_taken =
            libraries.function(function.name.as_bytes()).is_some_and(|(library, _)| stays(library));
        if is_taken || !names.insert(function.name.to_ascii_lowercase()) {
            return Err(Failure::new(format!("ERR Function {} already exists", function.name)));
        }
    }
    let all = libraries.iter().filter(|library| stays(library)).chain(&change.added);
    if all.map(|library| library.size()).sum::<usize>() > MAX_LIBRARY_BYTES {
        return Err(rejection(Invalid::TooLarge));
    }
    Ok(())
}

impl Host for Loading<'_> {
    /// A source has no `redis.call`.
    fn call(&mut self, _: Requests, _: Protocol) -> Result<Bytes, Stop> {
        Err(Stop::Host)
    }

    fn is_allowed(&mut self, _: Requests) -> Option<bool> {
        None
    }

    fn check(&self) -> Result<(), Stop> {
        let now = Instant::now();
        if now > *self.deadline.get_or_init(|| now + self.leader.scripts.max_time / LOAD_TIME_DIVISOR) {
            return Err(Stop::Time);
        }
        self.leader.watchdog.check()
    }
}

fn rejection(invalid: Invalid) -> Failure {
    match invalid {
        Invalid::Checksum => Failure::of("ERR DUMP payload version or checksum are wrong"),
        Invalid::Type => Failure::of("ERR given type is not a function"),
        Invalid::Format => Failure::of("ERR the payload has a library that does not decode"),
        Invalid::TooLarge => {
            Failure::new(format!("ERR all libraries together may have at most {MAX_LIBRARY_BYTES} bytes"))
        }
    }
}
