//! Builds the Lua state in which scripts run.
//!
//! Lua 5.1 has no read-only tables. A script sees empty proxies instead of the globals, the libraries and the metatable of
//! strings. A proxy reads from the real table and refuses writes. `rawset` and `table.insert` are the only functions
//! that could write past that, and they refuse proxies too.

use std::rc::Rc;

use mlua::chunk::ChunkMode;
use mlua::{Function, HookTriggers, Lua, LuaOptions, StdLib, Table, Value, VmState};

use super::call::{Call, Frame, Library, PRELUDE_NAME, frame, recover};
use super::context::Context;
use super::fault::{Fallible, Fault};
use super::{library, source};

/// The hook checks the host after this many instructions.
const HOOK_INSTRUCTIONS: u32 = 200;

/// The search for the line of an error ends after this many frames.
const MAX_SEARCHED_FRAMES: usize = 16;

/// These load code, reach environments, run finalizers without the hook, or write to the terminal.
const REMOVED_GLOBALS: [&str; 8] =
    ["dofile", "getfenv", "load", "loadfile", "loadstring", "newproxy", "print", "setfenv"];

const LIBRARIES: [&str; 10] =
    ["bit", "cjson", "cmsgpack", "coroutine", "math", "os", "redis", "string", "struct", "table"];

/// A Lua state with the libraries of Redis.
pub(super) struct Sandbox {
    pub(super) context: Rc<Context>,
    /// The real globals.
    pub(super) globals: Table,
    /// The proxy of the globals.
    environment: Table,
    /// The functions that scripts cannot reach.
    pub(super) private: Table,
    /// Lua's own `xpcall`.
    pub(super) xpcall: Function,
    /// The handler for errors that a script does not catch. It records their line.
    pub(super) handler: Function,
    pub(super) lua: Lua,
}

impl Sandbox {
    pub(super) fn new(context: Context) -> mlua::Result<Sandbox> {
        let lua = Lua::new_with(StdLib::TABLE | StdLib::STRING | StdLib::MATH, LuaOptions::default())?;
        let context = Rc::new(context);
        let globals = Library { lua: &lua, context: &context, table: lua.globals() };
        let private = Library { table: lua.create_table()?, ..globals };
        let xpcall = globals.table.raw_get("xpcall")?;
        private.table.raw_set("pcall", globals.table.raw_get::<Function>("pcall")?)?;
        add_private(&private)?;
        library::add_private(&private)?;
        let prelude = lua.load(include_str!("prelude.lua")).set_name(PRELUDE_NAME);
        prelude.call::<()>((&globals.table, &private.table))?;
        library::add_public(&globals, &private.table)?;
        let environment = seal(&globals, &private.table)?;
        set_hook(&lua, context.clone())?;
        let (globals, private) = (globals.table, private.table);
        let handler = private.raw_get("handler")?;
        Ok(Sandbox { context, globals, environment, private, xpcall, handler, lua })
    }

    /// Compiles a script or a library. Returns its function and the memory of that, or the syntax error.
    pub(super) fn parse(&self, source: &[u8]) -> Fallible<Result<(Function, usize), String>> {
        let body = match source::parsable(source::body(source)) {
            Ok(body) => body,
            Err(reason) => return Ok(Err(reason)),
        };
        let Sandbox { lua, context, environment, .. } = self;
        let chunk = lua.load(&*body).set_name(context.chunk_name()).set_mode(ChunkMode::Text);
        // A collection during parsing can free the name of the chunk (CVE-2025-49844).
        lua.gc_stop();
        let before = lua.used_memory();
        let parsed = chunk.set_environment(environment.clone()).into_function();
        let bytes = lua.used_memory().saturating_sub(before);
        lua.gc_restart();
        match parsed {
            Err(mlua::Error::SyntaxError { message, .. }) => Ok(Err(message)),
            parsed => Ok(Ok((parsed?, bytes))),
        }
    }

    /// Makes all code of the user read its globals from this table.
    pub(super) fn show_globals(&self, globals: &Table) -> mlua::Result<()> {
        self.environment.metatable().expect("a proxy has a metatable").raw_set("__index", globals)
    }

    /// A table in which a read of an absent field is an error, as in the globals.
    pub(super) fn strict_table(&self) -> mlua::Result<Table> {
        let table = self.lua.create_table()?;
        table.set_metatable(self.globals.metatable())?;
        Ok(table)
    }

    pub(super) fn proxy(&self, real: Table) -> mlua::Result<Table> {
        proxy(&self.lua, &self.context, &self.private, real)
    }
}

/// The real table of a proxy.
pub(super) fn behind(proxy: &Table) -> mlua::Result<Table> {
    proxy.metatable().expect("a proxy has a metatable").raw_get("__index")
}

fn proxy(lua: &Lua, context: &Context, private: &Table, real: Table) -> mlua::Result<Table> {
    let (proxy, metatable) = (lua.create_table()?, lua.create_table()?);
    metatable.raw_set("__index", real)?;
    metatable.raw_set("__newindex", private.raw_get::<Function>("refuse_write")?)?;
    metatable.raw_set("__metatable", false)?;
    proxy.set_metatable(Some(metatable))?;
    context.add_proxy(&proxy);
    Ok(proxy)
}

fn add_private(private: &Library<'_>) -> mlua::Result<()> {
    private.add("recover", |call| recover(call, call.value(1).clone()))?;
    private.add("check", |call| Ok(call.context.check(call.lua)?))?;
    private.add("refuse_write", |_| Err::<(), _>(Fault::text("Attempt to modify a readonly table")))?;
    private.add("refuse_read", refuse_read)?;
    // These two must not raise after a stop: an error in a handler calls the handler again.
    let context = private.context.clone();
    let is_running = private.lua.create_function(move |_, ()| Ok(context.running().is_ok()))?;
    private.table.raw_set("is_running", is_running)?;
    let context = private.context.clone();
    let handler = private.lua.create_function(move |lua, error: Value| {
        let mut frames = (1..=MAX_SEARCHED_FRAMES).map_while(|level| frame(lua, level));
        context
            .error_line
            .set(frames.find_map(|frame| if let Frame::Script(line) = frame { Some(line) } else { None }));
        Ok(error)
    })?;
    private.table.raw_set("handler", handler)
}

fn refuse_read(call: &Call<'_>) -> Fallible<()> {
    let Some(name) = call.to_text(call.value(2))? else {
        return Err(Fault::text("Second argument to luaProtectedTableError must be a string or number"));
    };
    Err(Fault::Text(format!("Script attempted to access nonexistent global variable '{}'", name.display())))
}

/// Removes the unsafe functions and hides all shared tables. Returns the proxy of the globals.
fn seal(globals: &Library<'_>, private: &Table) -> mlua::Result<Table> {
    let (lua, table) = (globals.lua, &globals.table);
    let proxy_of = |real: Table| proxy(lua, globals.context, private, real);
    for name in REMOVED_GLOBALS {
        table.raw_set(name, Value::Nil)?;
    }
    globals.child("string")?.table.raw_set("dump", Value::Nil)?;
    for name in LIBRARIES {
        table.raw_set(name, proxy_of(table.raw_get(name)?)?)?;
    }
    table.raw_set("server", table.raw_get::<Table>("redis")?)?;
    let visible = proxy_of(lua.create_table_from([("__index", table.raw_get::<Table>("string")?)])?)?;
    let string_metatable = lua.type_metatable::<mlua::LuaString>().expect("the string library sets it");
    string_metatable.raw_set("__metatable", visible)?;
    let environment = proxy_of(table.clone())?;
    table.raw_set("_G", &environment)?;
    let refuse_read: Function = private.raw_get("refuse_read")?;
    table.set_metatable(Some(lua.create_table_from([("__index", refuse_read)])?))?;
    Ok(environment)
}

/// Coroutines inherit a global hook, unlike the hook of one thread.
fn set_hook(lua: &Lua, context: Rc<Context>) -> mlua::Result<()> {
    lua.set_global_hook(HookTriggers::new().every_nth_instruction(HOOK_INSTRUCTIONS), move |lua, _| {
        context
            .check(lua)
            .map(|()| VmState::Continue)
            .map_err(|_| mlua::Error::runtime("the script was stopped"))
    })
}
