//! Compiles and runs scripts in the Lua state of the calling thread.

use std::cell::Cell;

use mlua::chunk::ChunkMode;
use mlua::{Function, MultiValue, Table, Value};

use super::call::{Call, SCRIPT_NAME};
use super::context::contain;
use super::fault::{Fallible, Fault};
use super::host::{Host, Stop};
use super::reply::{self, Fields};
use super::sandbox::Sandbox;
use super::source;
use crate::commands::protocol::{Failure, Output};

/// The state is dropped once its compiled scripts take this much memory.
const MAX_CACHE_BYTES: usize = 16 << 20;

/// A run may leave this much garbage, plus the size of the cache.
const MAX_GARBAGE_BYTES: usize = 2 << 20;

thread_local! {
    /// Empty during a run, so that only a state whose run ended well is used again.
    static INTERPRETER: Cell<Option<Box<Interpreter>>> = const { Cell::new(None) };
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
    with_interpreter(memory_bytes, |interpreter| Ok(interpreter.function(sha, source)?.map(drop)))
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
    with_interpreter(memory_bytes, |interpreter| {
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

fn with_interpreter<T>(
    memory_bytes: usize,
    body: impl FnOnce(&Interpreter) -> Fallible<T>,
) -> Result<T, Stop> {
    let result = contain(|| {
        let interpreter = INTERPRETER.take().map_or_else(|| Interpreter::new().map(Box::new), Ok)?;
        let Sandbox { lua, context, .. } = &interpreter.sandbox;
        context.begin(lua, memory_bytes)?;
        let result = body(&interpreter);
        context.running()?;
        let value = result?;
        if interpreter.tidy().unwrap_or(false) {
            INTERPRETER.set(Some(interpreter));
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

impl Interpreter {
    fn new() -> mlua::Result<Interpreter> {
        let sandbox = Sandbox::new()?;
        let (cache, fields) = (sandbox.lua.create_table()?, Fields::new(&sandbox.lua)?);
        Ok(Interpreter { cache, cache_bytes: Cell::new(0), fields, sandbox })
    }

    fn function(&self, sha: &str, source: &[u8]) -> Fallible<Result<Function, Failure>> {
        if let Some(function) = self.cache.raw_get(sha)? {
            return Ok(Ok(function));
        }
        let body = match source::body(source) {
            Ok(body) => body,
            Err(failure) => return Ok(Err(failure)),
        };
        let Sandbox { lua, environment, .. } = &self.sandbox;
        let chunk = lua.load(&*body).set_name(SCRIPT_NAME).set_mode(ChunkMode::Text);
        // A collection during parsing can free the name of the chunk (CVE-2025-49844).
        lua.gc_stop();
        let before = lua.used_memory();
        let parsed = chunk.set_environment(environment.clone()).into_function();
        let bytes = lua.used_memory().saturating_sub(before);
        lua.gc_restart();
        let function = match parsed {
            Err(mlua::Error::SyntaxError { message, .. }) => return Ok(Err(source::compile_error(&message))),
            parsed => parsed?,
        };
        self.cache.raw_set(sha, &function)?;
        self.cache_bytes.update(|cached| cached + bytes);
        Ok(Ok(function))
    }

    fn execute(&self, function: &Function, script: &Invocation<'_>, output: &mut Output) -> Fallible<()> {
        let Sandbox { lua, context, globals, xpcall, handler, .. } = &self.sandbox;
        let call = Call { lua, context, values: MultiValue::new() };
        for (name, words) in [(&self.fields.keys, script.keys), (&self.fields.arguments, script.arguments)] {
            let table = lua.create_table_with_capacity(words.len(), 0)?;
            for (at, word) in words.iter().enumerate() {
                table.raw_seti(at + 1, call.string(word)?)?;
            }
            globals.raw_set(name, table)?;
        }
        let (is_success, value): (bool, Value) = xpcall.call((function, handler))?;
        context.running()?;
        if is_success {
            reply::write(&call, &self.fields, &value, output)
        } else {
            reply::write_error(&call, value, script.sha, output)
        }
    }

    /// Frees the memory of a large run. Returns whether the state is small enough to keep.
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
