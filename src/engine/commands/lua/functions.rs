//! Runs libraries and their functions, in a Lua state that no script shares.
//!
//! The source of a library runs at the first call of one of its functions, and the state keeps the callbacks. While it
//! runs, its only globals are `redis.register_function`, `redis.log` and some constants. So it reads no key, no clock
//! and no random number, and registers the same callbacks on every leader.
//!
//! The local variables of a library last as long as the state. They are not replicated.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use mlua::{Function, MultiValue, RegistryKey, Table, Value};

use super::call::{self, Call};
use super::context::Context;
use super::fault::Fallible;
use super::host::{Host, Stop};
use super::interpreter::{MAX_GARBAGE_BYTES, State, with_state};
use super::register::{Registered, register};
use super::reply::{self, Fields};
use super::sandbox::{Sandbox, behind};
use super::source;
use crate::engine::commands::protocol::{Failure, Output};
use crate::model::{Declaration, Library};

/// The state is dropped once its libraries keep more memory than this, and more than a run may use.
const MAX_KEPT_BYTES: usize = 64 << 20;

/// The fields of `redis` that a library sees while it loads.
const LOADING_FIELDS: [&str; 7] =
    ["log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING", "REDIS_VERSION", "REDIS_VERSION_NUM"];

/// The fields of `redis` that only scripts have.
const SCRIPT_FIELDS: [&str; 3] = ["breakpoint", "debug", "replicate_commands"];

thread_local! {
    static ENGINE: Cell<Option<Box<Engine>>> = const { Cell::new(None) };
}

/// A function with its arguments.
pub(crate) struct FunctionCall<'a> {
    pub(crate) library: &'a Library,
    /// The position of the function in the library.
    pub(crate) position: usize,
    pub(crate) keys: &'a [&'a [u8]],
    pub(crate) arguments: &'a [&'a [u8]],
}

/// Runs the source of a library, and returns the functions that it registers. The inner error is the reply.
pub(crate) fn declarations(
    source: &[u8],
    memory_bytes: usize,
    host: &mut dyn Host,
) -> Result<Result<Vec<Declaration>, Failure>, Stop> {
    with_state(&ENGINE, memory_bytes, |engine| {
        let Sandbox { lua, context, .. } = &engine.sandbox;
        Ok(context.with_host(lua, host, || engine.load(source))?.map(|registered| registered.declarations))
    })
}

/// As [`run`](super::run), for a function.
pub(crate) fn run_function(
    function: &FunctionCall<'_>,
    memory_bytes: usize,
    host: &mut dyn Host,
    output: &mut Output,
) -> Result<(), Stop> {
    with_state(&ENGINE, memory_bytes, |engine| {
        let Sandbox { lua, context, .. } = &engine.sandbox;
        context.with_host(lua, host, || {
            match engine.callback(function.library, function.position)? {
                Ok(callback) => engine.execute(&callback, function, output)?,
                Err(failure) => output.fail(&failure),
            }
            Ok(())
        })
    })
}

struct Engine {
    /// By the name of the library, so that a new version displaces the old one.
    instances: RefCell<BTreeMap<String, Instance>>,
    /// Set while the source of a library runs.
    loading: Rc<RefCell<Option<Registered>>>,
    loading_globals: Table,
    /// Calls a function with keys and arguments, and catches its error.
    invoke: Function,
    /// The size of the heap after the last full collection.
    kept_bytes: Cell<usize>,
    fields: Fields,
    sandbox: Sandbox,
}

/// A library whose source has run.
struct Instance {
    id: String,
    callbacks: Vec<RegistryKey>,
}

impl State for Engine {
    fn new() -> mlua::Result<Engine> {
        let sandbox = Sandbox::new(Context::for_functions())?;
        let Sandbox { lua, context, globals, private, .. } = &sandbox;
        let redis = behind(&globals.raw_get::<Table>("redis")?)?;
        for name in SCRIPT_FIELDS {
            redis.raw_set(name, Value::Nil)?;
        }
        let api = call::Library { lua, context, table: sandbox.strict_table()? };
        for name in LOADING_FIELDS {
            api.table.raw_set(name, redis.raw_get::<Value>(name)?)?;
        }
        let loading = Rc::new(RefCell::new(None));
        let shared = Rc::clone(&loading);
        api.add("register_function", move |call| register(call, &shared))?;
        let api = sandbox.proxy(api.table)?;
        let loading_globals = sandbox.strict_table()?;
        loading_globals.raw_set("redis", &api)?;
        loading_globals.raw_set("server", &api)?;
        Ok(Engine {
            instances: RefCell::default(),
            loading,
            loading_globals,
            invoke: private.raw_get("invoke")?,
            kept_bytes: Cell::new(0),
            fields: Fields::new(lua)?,
            sandbox,
        })
    }

    fn sandbox(&self) -> &Sandbox {
        &self.sandbox
    }

    fn tidy(&self) -> mlua::Result<bool> {
        let Sandbox { lua, context, .. } = &self.sandbox;
        if lua.used_memory() > 2 * self.kept_bytes.get() + MAX_GARBAGE_BYTES {
            lua.expire_registry_values();
            lua.gc_collect()?;
            self.kept_bytes.set(lua.used_memory());
        }
        Ok(self.kept_bytes.get() <= MAX_KEPT_BYTES.max(context.budget_bytes()))
    }
}

impl Engine {
    /// Runs the source of the library, unless the state has its callbacks.
    fn callback(&self, library: &Library, position: usize) -> Fallible<Result<Function, Failure>> {
        let Sandbox { lua, context, .. } = &self.sandbox;
        let mut instances = self.instances.borrow_mut();
        if instances.get(&library.name).is_none_or(|instance| instance.id != library.id) {
            let Registered { declarations, callbacks, .. } = match self.load(&library.source)? {
                Ok(registered) => registered,
                Err(failure) => return Ok(Err(failure)),
            };
            assert!(declarations == library.functions, "a library always registers the same functions");
            instances.insert(library.name.clone(), Instance { id: library.id.clone(), callbacks });
            // The first call has as much memory as every other.
            context.begin(lua, context.budget_bytes())?;
        }
        Ok(Ok(lua.registry_value(&instances[&library.name].callbacks[position])?))
    }

    fn load(&self, source: &[u8]) -> Fallible<Result<Registered, Failure>> {
        let Sandbox { lua, context, globals, .. } = &self.sandbox;
        let chunk = match self.sandbox.parse(source)? {
            Ok((chunk, _)) => chunk,
            Err(reason) => return Ok(Err(Failure::new(format!("ERR Error compiling function: {reason}")))),
        };
        self.loading.replace(Some(Registered::default()));
        self.sandbox.show_globals(&self.loading_globals)?;
        let (is_success, error): (bool, Value) = self.invoke.call(chunk)?;
        self.sandbox.show_globals(globals)?;
        let registered = self.loading.take().expect("it was set above");
        context.running()?;
        if is_success {
            return Ok(Ok(registered));
        }
        let text = reply::error_text(&Call { lua, context, values: MultiValue::new() }, error)?;
        Ok(Err(source::load_error(&String::from_utf8_lossy(&text))))
    }

    fn execute(&self, callback: &Function, function: &FunctionCall<'_>, output: &mut Output) -> Fallible<()> {
        let Sandbox { lua, context, .. } = &self.sandbox;
        let call = Call { lua, context, values: MultiValue::new() };
        let (keys, arguments) = (call.list(function.keys)?, call.list(function.arguments)?);
        let (is_success, value): (bool, Value) = self.invoke.call((callback, keys, arguments))?;
        context.running()?;
        if is_success {
            reply::write(&call, &self.fields, &value, output)
        } else {
            reply::write_error(&call, value, &function.library.functions[function.position].name, output)
        }
    }
}
