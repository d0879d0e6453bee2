//! The state of a run that library functions share: its limits, its settings and its way to the host.
//!
//! Library functions outlive a run and so cannot borrow its host. Each run makes one scoped Lua function, the gate,
//! which does. A library function leaves a request in the context and calls the gate, which leaves the response.

use std::cell::{Cell, RefCell};
use std::ffi::c_void;
use std::ops::Deref;
use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use mlua::{Function, Lua, LuaString, Table, Value};

use super::fault::{Fallible, Fault};
use super::host::{Host, Stop};
use super::settings::Settings;
use crate::engine::commands::protocol::Requests;

/// The chunk names of a script and of a library of functions.
pub(super) const SCRIPT_NAME: &str = "@user_script";
pub(super) const FUNCTION_NAME: &str = "@user_function";

/// Tables nest at most this deep in a reply, in JSON and in MessagePack.
pub(super) const MAX_DEPTH: usize = 1000;

/// Library functions check the host after this many steps. A step takes a few nanoseconds.
const STEPS_PER_CHECK: usize = 8192;

/// The steps for reading or making one Lua value.
pub(super) const VALUE_STEPS: usize = 32;

/// The gate cannot be called on a full stack. A script that stays there for this many checks is stopped.
const MAX_MISSED_CHECKS: usize = 8;

/// Smaller strings are made without a look at the free memory.
const LARGE_STRING_BYTES: usize = 64 << 10;

/// The memory of one value in a table.
const SLOT_BYTES: usize = 16;

/// A message to the host or from it.
#[derive(Default)]
enum Exchange {
    #[default]
    Check,
    Call(Requests),
    Reply(Bytes),
    IsAllowed(Requests),
    Verdict(Option<bool>),
}

/// The state that library functions share.
#[derive(Default)]
pub(super) struct Context {
    pub(super) settings: Cell<Settings>,
    /// The error value on its way to the nearest `pcall`. Rust functions can only raise mlua's own userdata.
    pub(super) raised: Cell<Option<Value>>,
    /// The line of the script at which an uncaught error was raised.
    pub(super) error_line: Cell<Option<usize>>,
    /// Whether the state runs functions, and no scripts.
    has_functions: bool,
    /// The addresses of the read-only tables.
    proxies: RefCell<Vec<*const c_void>>,
    gate: RefCell<Option<Function>>,
    exchange: Cell<Exchange>,
    stop: Cell<Option<Stop>>,
    steps: Cell<usize>,
    missed_checks: Cell<usize>,
    /// The memory that a run may add.
    budget_bytes: Cell<usize>,
    /// The maximum size of the Lua heap.
    limit_bytes: Cell<usize>,
    /// Whether Lua does not know that maximum, during [`Context::allocate`].
    is_limit_lifted: Cell<bool>,
    /// The size of the Lua heap that causes the next full collection.
    collection_bytes: Cell<usize>,
    /// The capacity of all live buffers.
    buffer_bytes: Cell<usize>,
}

impl Context {
    pub(super) fn for_functions() -> Context {
        Context { has_functions: true, ..Context::default() }
    }

    /// The name of the user's code in errors.
    pub(super) fn chunk_name(&self) -> &'static str {
        if self.has_functions { FUNCTION_NAME } else { SCRIPT_NAME }
    }

    /// Resets the settings, and lets the heap grow by `memory_bytes`.
    pub(super) fn begin(&self, lua: &Lua, memory_bytes: usize) -> mlua::Result<()> {
        let used = lua.used_memory();
        self.settings.take();
        self.raised.take();
        self.error_line.take();
        self.steps.take();
        self.missed_checks.take();
        self.budget_bytes.set(memory_bytes);
        self.limit_bytes.set(used.saturating_add(memory_bytes));
        self.collection_bytes.set(used + memory_bytes / 2);
        self.lift_limit(lua, false)
    }

    /// Runs `body`, which runs no code of the user, and [counts](Context::spend) the values that it makes unless they are few.
    /// Under a limit on the heap, mlua wraps each allocation in a protected call, which costs several times as much. So a
    /// distant limit is lifted until `body` ends, or until a check finds that the limit has come near.
    #[inline]
    pub(super) fn allocate<T, E: From<mlua::Error>>(
        &self,
        lua: &Lua,
        body: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        if self.is_limit_lifted.get() || self.is_limit_near(lua) {
            return body();
        }
        self.lift_limit(lua, true)?;
        let result = body();
        self.lift_limit(lua, false)?;
        result
    }

    /// Between two checks, the heap may get two large strings, and a table may grow to twice its size beside its old memory.
    fn is_limit_near(&self, lua: &Lua) -> bool {
        3 * (lua.used_memory() + 2 * LARGE_STRING_BYTES) >= self.limit_bytes.get()
    }

    fn lift_limit(&self, lua: &Lua, is_lifted: bool) -> mlua::Result<()> {
        self.is_limit_lifted.set(is_lifted);
        lua.set_memory_limit(if is_lifted { 0 } else { self.limit_bytes.get() }).map(drop)
    }

    /// Runs `body` with a gate to `host`.
    pub(super) fn with_host<T>(
        &self,
        lua: &Lua,
        host: &mut dyn Host,
        body: impl FnOnce() -> Fallible<T>,
    ) -> Fallible<T> {
        lua.scope(|scope| {
            let gate = self.allocate(lua, || {
                scope.create_function_mut(|_, ()| {
                    if let Err(stop) = contain(|| self.serve(host)) {
                        self.halt(stop);
                    }
                    Ok(())
                })
            })?;
            self.gate.replace(Some(gate));
            let result = body();
            self.gate.take();
            Ok(result)
        })?
    }

    /// Records that the script must end. The first reason stays.
    pub(super) fn halt(&self, stop: Stop) {
        self.stop.set(self.stop.get().or(Some(stop)));
    }

    /// Fails if the script must end.
    pub(super) fn running(&self) -> Result<(), Stop> {
        self.stop.get().map_or(Ok(()), Err)
    }

    /// Asks the host whether the script may go on.
    pub(super) fn check(&self, lua: &Lua) -> Result<(), Stop> {
        match self.ask(Exchange::Check).and_then(|_| self.watch_heap(lua)) {
            Ok(()) => self.missed_checks.set(0),
            Err(Fault::Stop(stop)) => self.halt(stop),
            Err(_) if self.missed_checks.get() == MAX_MISSED_CHECKS => self.halt(Stop::Memory),
            Err(_) => self.missed_checks.update(|missed| missed + 1),
        }
        self.running()
    }

    /// Counts work, and checks the host when enough of it is done.
    #[inline]
    pub(super) fn spend(&self, lua: &Lua, steps: usize) -> Result<(), Stop> {
        self.steps.update(|spent| spent.saturating_add(steps));
        if self.steps.get() < STEPS_PER_CHECK {
            return Ok(());
        }
        self.steps.set(0);
        self.check(lua)
    }

    /// Runs a command.
    pub(super) fn call(&self, request: Requests) -> Fallible<Bytes> {
        match self.ask(Exchange::Call(request))? {
            Exchange::Reply(reply) => Ok(reply),
            _ => Err(Stop::Host.into()),
        }
    }

    /// Whether the user may run a command. `None` if there is no such command.
    pub(super) fn is_allowed(&self, request: Requests) -> Fallible<Option<bool>> {
        match self.ask(Exchange::IsAllowed(request))? {
            Exchange::Verdict(verdict) => Ok(verdict),
            _ => Err(Stop::Host.into()),
        }
    }

    /// Changes the settings of this run.
    pub(super) fn configure<T>(&self, change: impl FnOnce(&mut Settings) -> T) -> T {
        let mut settings = self.settings.get();
        let result = change(&mut settings);
        self.settings.set(settings);
        result
    }

    /// The memory that a run may add.
    pub(super) fn budget_bytes(&self) -> usize {
        self.budget_bytes.get()
    }

    /// Returns the free memory, which is at least `bytes`. Collects garbage if that is needed.
    pub(super) fn make_room(&self, lua: &Lua, bytes: usize) -> Fallible<usize> {
        let room = || self.limit_bytes.get().saturating_sub(lua.used_memory() + self.buffer_bytes.get());
        if room() < bytes {
            lua.gc_collect()?;
            self.check(lua)?;
        }
        Some(room()).filter(|&room| room >= bytes).ok_or(Stop::Memory.into())
    }

    /// Makes a Lua string.
    pub(super) fn string(&self, lua: &Lua, bytes: &[u8]) -> Fallible<LuaString> {
        self.spend(lua, VALUE_STEPS + bytes.len() / 8)?;
        if bytes.len() < LARGE_STRING_BYTES {
            return Ok(self.allocate(lua, || lua.create_string(bytes))?);
        }
        self.prepare_large(lua, bytes.len())?;
        Ok(lua.create_string(bytes)?)
    }

    /// Makes a table with room for a sequence.
    pub(super) fn sequence(&self, lua: &Lua, capacity: usize) -> Fallible<Table> {
        if capacity * SLOT_BYTES >= LARGE_STRING_BYTES {
            self.prepare_large(lua, capacity * SLOT_BYTES)?;
        }
        Ok(lua.create_table_with_capacity(capacity, 0)?)
    }

    /// A large value may take the heap from far below its limit to near it.
    fn prepare_large(&self, lua: &Lua, bytes: usize) -> Fallible<()> {
        self.make_room(lua, bytes)?;
        Ok(self.lift_limit(lua, false)?)
    }

    /// Marks a table as read-only for the functions that write raw.
    pub(super) fn add_proxy(&self, table: &Table) {
        self.proxies.borrow_mut().push(table.to_pointer());
    }

    pub(super) fn is_proxy(&self, table: &Table) -> bool {
        self.proxies.borrow().contains(&table.to_pointer())
    }

    fn ask(&self, request: Exchange) -> Fallible<Exchange> {
        self.running()?;
        self.exchange.set(request);
        let called = self.gate.borrow().as_ref().ok_or(Stop::Host)?.call::<()>(());
        let response = self.exchange.take();
        self.running()?;
        called?;
        Ok(response)
    }

    fn serve(&self, host: &mut dyn Host) -> Result<(), Stop> {
        host.check()?;
        self.exchange.set(match self.exchange.take() {
            Exchange::Call(request) => Exchange::Reply(host.call(request, self.settings.get().protocol)?),
            Exchange::IsAllowed(request) => Exchange::Verdict(host.is_allowed(request)),
            other => other,
        });
        Ok(())
    }

    /// Restores a limit that has come near. Lua 5.1 does not collect when an allocation fails, so garbage must go before the
    /// heap reaches its limit.
    fn watch_heap(&self, lua: &Lua) -> Fallible<()> {
        if self.is_limit_lifted.get() && self.is_limit_near(lua) {
            self.lift_limit(lua, false)?;
        }
        if lua.used_memory() > self.collection_bytes.get() {
            lua.gc_collect()?;
            let used = lua.used_memory();
            let half_of_room = self.limit_bytes.get().saturating_sub(used) / 2;
            self.collection_bytes.set(used + half_of_room.max(self.budget_bytes.get() / 16));
        }
        Ok(())
    }
}

/// Turns a panic into [`Stop::Host`], so that a script cannot catch it.
pub(super) fn contain<T, E: From<Stop>>(body: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
    catch_unwind(AssertUnwindSafe(body)).unwrap_or_else(|_| Err(Stop::Host.into()))
}

/// Bytes outside the Lua heap that count against the limits of the run.
pub(super) struct Buffer<'a> {
    lua: &'a Lua,
    context: &'a Context,
    bytes: Vec<u8>,
    counted_bytes: usize,
}

impl<'a> Buffer<'a> {
    pub(super) fn new(lua: &'a Lua, context: &'a Context) -> Buffer<'a> {
        Buffer { lua, context, bytes: Vec::new(), counted_bytes: 0 }
    }

    pub(super) fn push(&mut self, bytes: &[u8]) -> Fallible<()> {
        self.reserve(bytes.len())?;
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    /// Adds `bytes` `count` times.
    pub(super) fn repeat(&mut self, bytes: &[u8], count: usize) -> Fallible<()> {
        let (start, total) = (self.bytes.len(), bytes.len().saturating_mul(count));
        self.reserve(total)?;
        self.bytes.extend_from_slice(&bytes[..bytes.len().min(total)]);
        while let done = self.bytes.len() - start
            && done < total
        {
            self.bytes.extend_from_within(start..start + done.min(total - done));
        }
        Ok(())
    }

    /// The bytes as a Lua string.
    pub(super) fn finish(mut self) -> Fallible<LuaString> {
        // Spare capacity must not count against the copy.
        if self.counted_bytes >= LARGE_STRING_BYTES {
            self.bytes.shrink_to_fit();
            self.count(self.bytes.len());
        }
        self.context.string(self.lua, &self.bytes)
    }

    /// The bytes. They no longer count.
    pub(super) fn into_bytes(mut self) -> Vec<u8> {
        std::mem::take(&mut self.bytes)
    }

    fn reserve(&mut self, more: usize) -> Fallible<()> {
        let spare = self.counted_bytes - self.bytes.len();
        if more > spare {
            let room = self.context.make_room(self.lua, more - spare)?;
            let growth = self.counted_bytes.max(128).min(room / 2).max(more - spare);
            self.bytes.reserve_exact(spare + growth);
            self.count(self.counted_bytes + growth);
        }
        Ok(self.context.spend(self.lua, 1 + more / 8)?)
    }

    fn count(&mut self, bytes: usize) {
        self.context.buffer_bytes.update(|total| total - self.counted_bytes + bytes);
        self.counted_bytes = bytes;
    }
}

impl Deref for Buffer<'_> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Buffer<'_> {
    fn drop(&mut self) {
        self.count(0);
    }
}
