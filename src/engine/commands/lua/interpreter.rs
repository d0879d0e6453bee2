//! Compiles and runs scripts in the Lua state of the calling thread.

use std::cell::Cell;
use std::thread::LocalKey;

// Its feature `external` makes mlua use the Lua of the build script.
use mlua::{Function, MultiValue, Table, Value};
use mlua_sys as _;

use super::call::Call;
use super::context::{Context, contain};
use super::fault::{Fallible, Fault};
use super::host::{Host, Stop};
use super::reply::{self, Fields};
use super::sandbox::Sandbox;
use super::source;
use crate::engine::commands::protocol::{Failure, Output};

/// The state is dropped once its compiled scripts take this much memory.
const MAX_CACHE_BYTES: usize = 16 << 20;

/// A run may leave this much garbage, plus the size of the cache.
pub(super) const MAX_GARBAGE_BYTES: usize = 2 << 20;

thread_local! {
    /// Empty during a run, so that only a state whose run ended well is used again.
    static INTERPRETER: Cell<Option<Box<Interpreter>>> = const { Cell::new(None) };
}

/// A Lua state that a thread keeps between runs.
pub(super) trait State: Sized {
    fn new() -> mlua::Result<Self>;

    fn sandbox(&self) -> &Sandbox;

    /// Frees the memory of a large run. Returns whether the state is small enough to keep.
    fn tidy(&self) -> mlua::Result<bool>;
}

/// A script with its arguments.
pub(crate) struct Invocation<'a> {
    /// The SHA-1 of the source: 40 lower-case hexadecimal digits.
    pub(crate) sha: &'a str,
    pub(crate) source: &'a [u8],
    pub(crate) keys: &'a [&'a [u8]],
    pub(crate) arguments: &'a [&'a [u8]],
}

/// Compiles a script without running it. The inner error is the reply for a script that does not compile.
pub(crate) fn compile(sha: &str, source: &[u8], memory_bytes: usize) -> Result<Result<(), Failure>, Stop> {
    with_state(&INTERPRETER, memory_bytes, |interpreter| Ok(interpreter.function(sha, source)?.map(drop)))
}

/// Runs a script and writes one reply, which is an error reply if the script raises an error.
///
/// After `Err` the output may end in a partial reply, and the caller must discard it.
pub(crate) fn run(
    script: &Invocation<'_>,
    memory_bytes: usize,
    host: &mut dyn Host,
    output: &mut Output,
) -> Result<(), Stop> {
    with_state(&INTERPRETER, memory_bytes, |interpreter| {
        match interpreter.function(script.sha, script.source)? {
            Ok(function) => {
                let Sandbox { lua, context, .. } = &interpreter.sandbox;
                context.with_host(lua, host, || interpreter.execute(&function, script, output))?;
            }
            Err(failure) => output.fail(&failure),
        }
        Ok(())
    })
}

/// Runs `body` in the state of this thread. The state is dropped if `body` fails.
pub(super) fn with_state<S: State, T>(
    slot: &'static LocalKey<Cell<Option<Box<S>>>>,
    memory_bytes: usize,
    body: impl FnOnce(&S) -> Fallible<T>,
) -> Result<T, Stop> {
    let result = contain(|| {
        let state = slot.take().map_or_else(|| S::new().map(Box::new), Ok)?;
        let Sandbox { lua, context, .. } = state.sandbox();
        context.begin(lua, memory_bytes)?;
        let result = body(&state);
        context.running()?;
        let value = result?;
        if state.tidy().unwrap_or(false) {
            slot.set(Some(state));
        }
        Ok(value)
    });
    result.map_err(|fault| match fault {
        Fault::Stop(stop) => stop,
        // Outside a script, Lua fails only if a stack cannot grow.
        _ => Stop::Memory,
    })
}

struct Interpreter {
    /// Compiled scripts by SHA-1. They are in a Lua table because mlua has only 8,000 handles.
    cache: Table,
    cache_bytes: Cell<usize>,
    fields: Fields,
    sandbox: Sandbox,
}

impl State for Interpreter {
    fn new() -> mlua::Result<Interpreter> {
        let sandbox = Sandbox::new(Context::default())?;
        let (cache, fields) = (sandbox.lua.create_table()?, Fields::new(&sandbox.lua)?);
        Ok(Interpreter { cache, cache_bytes: Cell::new(0), fields, sandbox })
    }

    fn sandbox(&self) -> &Sandbox {
        &self.sandbox
    }

    fn tidy(&self) -> mlua::Result<bool> {
        let Sandbox { lua, globals, .. } = &self.sandbox;
        let is_small = || lua.used_memory() <= 2 * self.cache_bytes.get() + MAX_GARBAGE_BYTES;
        if !is_small() {
            globals.raw_set(&self.fields.keys, false)?;
            globals.raw_set(&self.fields.arguments, false)?;
            lua.gc_collect()?;
        }
        Ok(is_small() && self.cache_bytes.get() <= MAX_CACHE_BYTES)
    }
}

impl Interpreter {
    fn function(&self, sha: &str, source: &[u8]) -> Fallible<Result<Function, Failure>> {
        let Sandbox { lua, context, .. } = &self.sandbox;
        if let Some(function) = context.allocate(lua, || self.cache.raw_get(sha))? {
            return Ok(Ok(function));
        }
        if let Err(failure) = source::header(source) {
            return Ok(Err(failure));
        }
        let (function, bytes) = match self.sandbox.parse(source)? {
            Ok(parsed) => parsed,
            Err(reason) => return Ok(Err(source::compile_error(&reason))),
        };
        self.cache.raw_set(sha, &function)?;
        self.cache_bytes.update(|cached| cached + bytes);
        Ok(Ok(function))
    }

    fn execute(&self, function: &Function, script: &Invocation<'_>, output: &mut Output) -> Fallible<()> {
        let Sandbox { lua, context, globals, xpcall, handler, .. } = &self.sandbox;
        let call = Call { lua, context, values: MultiValue::new() };
        for (name, words) in [(&self.fields.keys, script.keys), (&self.fields.arguments, script.arguments)] {
            call.allocate(|| Ok(globals.raw_set(name, call.list(words)?)?))?;
        }
        let (is_success, value): (bool, Value) = xpcall.call((function, handler))?;
        context.running()?;
        if is_success {
            reply::write(&call, &self.fields, &value, output)
        } else {
            reply::write_error(&call, value, script.sha, output)
        }
    }
}
