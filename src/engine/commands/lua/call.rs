//! Library functions in Rust that read arguments and raise errors as Lua's C functions do.
//!
//! mlua raises the error of a Rust function as userdata. The real error value waits in the context, and every function
//! that catches errors passes them through [`recover`] first. So a script never sees the userdata.

use std::rc::Rc;

use mlua::{Function, IntoLuaMulti, Lua, LuaString, MultiValue, Table, Value};

use super::context::{Buffer, Context, FUNCTION_NAME, SCRIPT_NAME, contain};
use super::fault::{Fallible, Fault, error_table};
use super::host::Stop;

/// The chunk name of the sandbox's own Lua code.
pub(super) const PRELUDE_NAME: &str = "=[sandbox]";

/// A C function has this many stack slots for its arguments and results.
pub(super) const MAX_RESULTS: usize = 8000;

/// Lua's message for a failed allocation.
const MEMORY_ERROR: &[u8] = b"not enough memory";

/// The type for values that are only counted. Unlike a [`Value`], it takes no handle.
pub(super) type Unread = bool;

/// One call of a library function. Arguments count from 1.
pub(super) struct Call<'a> {
    pub(super) lua: &'a Lua,
    pub(super) context: &'a Rc<Context>,
    pub(super) values: MultiValue,
}

impl<'a> Call<'a> {
    /// An argument, or nil.
    pub(super) fn value(&self, position: usize) -> &Value {
        self.values.get(position - 1).unwrap_or(&Value::Nil)
    }

    /// An argument that must be present.
    pub(super) fn any(&self, position: usize) -> Fallible<&Value> {
        self.values.get(position - 1).ok_or_else(|| Fault::argument(position, "value expected"))
    }

    /// A string, or a number as a string.
    pub(super) fn text(&self, position: usize) -> Fallible<LuaString> {
        self.to_text(self.value(position))?.ok_or_else(|| self.mismatch(position, "string"))
    }

    /// A number, or a string that holds one.
    pub(super) fn number(&self, position: usize) -> Fallible<f64> {
        self.to_number(self.value(position))?.ok_or_else(|| self.mismatch(position, "number"))
    }

    pub(super) fn integer(&self, position: usize) -> Fallible<i64> {
        self.number(position).map(truncate)
    }

    pub(super) fn integer_or(&self, position: usize, default: i64) -> Fallible<i64> {
        if self.value(position).is_nil() { Ok(default) } else { self.integer(position) }
    }

    /// An integer that wraps to 32 bits, as where Lua takes a C `int`.
    pub(super) fn int(&self, position: usize) -> Fallible<i64> {
        Ok((self.integer(position)? as i32).into())
    }

    pub(super) fn int_or(&self, position: usize, default: i64) -> Fallible<i64> {
        if self.value(position).is_nil() { Ok(default) } else { self.int(position) }
    }

    pub(super) fn table(&self, position: usize) -> Fallible<&Table> {
        self.value(position).as_table().ok_or_else(|| self.mismatch(position, "table"))
    }

    /// A table that may be written.
    pub(super) fn writable_table(&self, position: usize) -> Fallible<&Table> {
        let table = self.table(position)?;
        if self.context.is_proxy(table) {
            return Err(Fault::Bare("Attempt to modify a readonly table".to_owned()));
        }
        Ok(table)
    }

    /// The error for an argument of the wrong type.
    pub(super) fn mismatch(&self, position: usize, expected: &str) -> Fault {
        let found = self.values.get(position - 1).map_or("no value", type_name);
        Fault::Argument(position, format!("{expected} expected, got {found}"))
    }

    /// The text of a string or a number.
    pub(super) fn to_text(&self, value: &Value) -> Fallible<Option<LuaString>> {
        Ok(match value {
            Value::String(text) => Some(text.clone()),
            Value::Integer(_) | Value::Number(_) => self.lua.coerce_string(value.clone())?,
            _ => None,
        })
    }

    /// The value of a number or of a string that holds one.
    pub(super) fn to_number(&self, value: &Value) -> Fallible<Option<f64>> {
        let Value::String(text) = value else { return Ok(number(value)) };
        self.spend(text.as_bytes().len())?;
        Ok(self.lua.coerce_number(value.clone())?)
    }

    /// Makes a Lua string.
    pub(super) fn string(&self, bytes: &[u8]) -> Fallible<Value> {
        self.context.string(self.lua, bytes).map(Value::String)
    }

    /// Makes an array of Lua strings.
    pub(super) fn list(&self, words: &[&[u8]]) -> Fallible<Table> {
        self.allocate(|| {
            let table = self.context.sequence(self.lua, words.len())?;
            for (at, word) in words.iter().enumerate() {
                table.raw_seti(at + 1, self.string(word)?)?;
            }
            Ok(table)
        })
    }

    /// See [`Context::allocate`].
    #[inline]
    pub(super) fn allocate<T>(&self, body: impl FnOnce() -> Fallible<T>) -> Fallible<T> {
        self.context.allocate(self.lua, body)
    }

    pub(super) fn buffer(&self) -> Buffer<'a> {
        Buffer::new(self.lua, self.context)
    }

    /// Counts work against the time limit.
    #[inline]
    pub(super) fn spend(&self, steps: usize) -> Fallible<()> {
        Ok(self.context.spend(self.lua, steps)?)
    }

    /// Calls a function and returns its first result. `pcall` is Lua's own; without it, mlua would turn an error value
    /// into text.
    pub(super) fn protected(
        &self,
        pcall: &Function,
        function_and_arguments: impl IntoLuaMulti,
    ) -> Fallible<Value> {
        match pcall.call(function_and_arguments)? {
            (true, value) => Ok(value),
            (false, error) => Err(Fault::Value(recover(self, error)?)),
        }
    }

    /// The error value of a fault.
    fn error_value(&self, fault: Fault) -> Fallible<Value> {
        let text = match fault {
            Fault::Stop(stop) => return Err(stop.into()),
            Fault::Value(value) => return Ok(value),
            Fault::Reply(text) => {
                return Ok(Value::Table(error_table(self.lua, format!("ERR {text}").as_bytes())?));
            }
            Fault::Bare(text) => text,
            Fault::Text(text) => self.position() + &text,
            Fault::Argument(position, reason) => self.position() + &self.bad_argument(position, &reason),
        };
        Ok(Value::String(self.lua.create_string(text)?))
    }

    /// The prefix `user_script:1: `, if the script called this function directly or through the prelude.
    fn position(&self) -> String {
        let mut frames = (1..).map_while(|level| frame(self.lua, level));
        match frames.find(|frame| *frame != Frame::Prelude) {
            Some(Frame::Script(line)) => format!("{}:{line}: ", &self.context.chunk_name()[1..]),
            _ => String::new(),
        }
    }

    fn bad_argument(&self, position: usize, reason: &str) -> String {
        let names = self.lua.inspect_stack(0, |debug| {
            let names = debug.names();
            (names.name.map(String::from), names.name_what == Some("method"))
        });
        let (name, is_method) = names.unwrap_or_default();
        let name = name.as_deref().unwrap_or("?");
        match (is_method, position) {
            (true, 1) => format!("calling '{name}' on bad self ({reason})"),
            _ => {
                format!("bad argument #{} to '{name}' ({reason})", position.saturating_sub(is_method.into()))
            }
        }
    }
}

/// A table that is being filled with library functions.
pub(super) struct Library<'a> {
    pub(super) lua: &'a Lua,
    pub(super) context: &'a Rc<Context>,
    pub(super) table: Table,
}

impl<'a> Library<'a> {
    /// The table in a field of this one. It is made if it is missing.
    pub(super) fn child(&self, name: &str) -> mlua::Result<Library<'a>> {
        let table = self.table.raw_get::<Option<Table>>(name)?.map_or_else(|| self.lua.create_table(), Ok)?;
        self.table.raw_set(name, &table)?;
        Ok(Library { table, ..*self })
    }

    /// Adds a function.
    pub(super) fn add<R: IntoLuaMulti>(
        &self,
        name: &str,
        body: impl Fn(&Call<'_>) -> Fallible<R> + 'static,
    ) -> mlua::Result<()> {
        let context = self.context.clone();
        let function = self.lua.create_function(move |lua, values| {
            let call = Call { lua, context: &context, values };
            context
                .running()
                .map_err(Fault::Stop)
                .and_then(|()| contain(|| body(&call)))
                .map_err(|fault| raise(&call, fault))
        })?;
        self.table.raw_set(name, function)
    }
}

/// Leaves the error value or the stop in the context, and returns the error that mlua raises in its place.
fn raise(call: &Call<'_>, fault: Fault) -> mlua::Error {
    match call.error_value(fault) {
        Ok(value) => call.context.raised.set(Some(value)),
        Err(Fault::Stop(stop)) => call.context.halt(stop),
        Err(_) => return mlua::Error::runtime("C stack overflow"),
    }
    mlua::Error::runtime("a library function failed")
}

/// Turns a caught error into the value that the script sees. Fails if the script may not catch it.
pub(super) fn recover(call: &Call<'_>, error: Value) -> Fallible<Value> {
    call.context.running()?;
    match error {
        Value::Error(error) => {
            call.context.raised.take().map_or_else(|| call.error_value((*error).into()), Ok)
        }
        Value::String(text) if text == MEMORY_ERROR => Err(Stop::Memory.into()),
        Value::String(text) => {
            // A line of the prelude means nothing to the author of the script.
            let bytes = text.as_bytes();
            let rest = bytes.strip_prefix(&PRELUDE_NAME.as_bytes()[1..]);
            let message = rest.and_then(|rest| rest.splitn(2, |&byte| byte == b' ').nth(1));
            message.map_or_else(|| Ok(Value::String(text.clone())), |message| call.string(message))
        }
        other => Ok(other),
    }
}

/// A function on the call stack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Frame {
    /// A function of the script, at this line.
    Script(usize),
    Prelude,
    /// A C or Rust function, or a frame that a tail call replaced.
    Other,
}

/// The function at a level of the call stack. Level 0 is the running function.
pub(super) fn frame(lua: &Lua, level: usize) -> Option<Frame> {
    lua.inspect_stack(level, |debug| match (debug.source().source.as_deref(), debug.current_line()) {
        (Some(SCRIPT_NAME | FUNCTION_NAME), Some(line)) => Frame::Script(line),
        (Some(PRELUDE_NAME), _) => Frame::Prelude,
        _ => Frame::Other,
    })
}

/// The value of a number. mlua presents whole numbers as integers, though Lua 5.1 has none.
pub(super) fn number(value: &Value) -> Option<f64> {
    match *value {
        Value::Integer(whole) => Some(whole as f64),
        Value::Number(number) => Some(number),
        _ => None,
    }
}

/// Converts as C does on x86-64: NaN and numbers out of range give the lowest integer.
pub(super) fn truncate(number: f64) -> i64 {
    if number < i64::MAX as f64 { number as i64 } else { i64::MIN }
}

/// The name that Lua's `type` returns.
pub(super) fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Integer(_) => "number",
        Value::LightUserData(_) => "userdata",
        other => other.type_name(),
    }
}
