//! `redis.register_function`: collects the functions of a library while its source runs.

use std::cell::RefCell;
use std::collections::BTreeSet;

use bytes::Bytes;
use mlua::{Function, LuaString, RegistryKey, Table, Value};

use super::call::Call;
use super::context::VALUE_STEPS;
use super::fault::{Fallible, Fault};
use crate::model::limits::MAX_SCRIPT_BYTES;
use crate::model::{Declaration, FunctionFlags, Library};

/// The functions that a library has registered so far.
#[derive(Default)]
pub(super) struct Registered {
    pub(super) declarations: Vec<Declaration>,
    /// One for each declaration.
    pub(super) callbacks: Vec<RegistryKey>,
    /// In lower case.
    names: BTreeSet<String>,
    bytes: usize,
}

#[derive(Default)]
struct Arguments {
    name: Option<LuaString>,
    callback: Option<Function>,
    description: Option<LuaString>,
    flags: FunctionFlags,
}

/// Adds a function to the library that is loading. A library may keep the function and call it later.
pub(super) fn register(call: &Call<'_>, loading: &RefCell<Option<Registered>>) -> Fallible<()> {
    let mut loading = loading.borrow_mut();
    let registered = loading
        .as_mut()
        .ok_or(Fault::Reply("redis.register_function can only be called on FUNCTION LOAD command"))?;
    let Arguments { name, callback, description, flags } = match call.values.len() {
        1 => named(call)?,
        2 => positional(call)?,
        _ => return Err(Fault::Reply("wrong number of arguments to redis.register_function")),
    };
    let name = name.ok_or(Fault::Reply("redis.register_function must get a function name argument"))?;
    let callback = callback.ok_or(Fault::Reply("redis.register_function must get a callback argument"))?;
    let name = Library::parse_name(&name.as_bytes()).map_err(Fault::Reply)?.to_owned();
    if !registered.names.insert(name.to_ascii_lowercase()) {
        return Err(Fault::Reply("Function already exists in the library"));
    }
    let description = description.map(|text| Bytes::copy_from_slice(&text.as_bytes()));
    let declaration = Declaration { name, description, flags };
    registered.bytes += declaration.size();
    if registered.bytes > MAX_SCRIPT_BYTES {
        let text =
            format!("the names and descriptions of a library may have at most {MAX_SCRIPT_BYTES} bytes");
        return Err(Fault::Bare(text));
    }
    registered.callbacks.push(call.lua.create_registry_value(callback)?);
    registered.declarations.push(declaration);
    Ok(())
}

fn positional(call: &Call<'_>) -> Fallible<Arguments> {
    let name = text(call, call.value(1), "first argument to redis.register_function must be a string")?;
    let callback = function(call.value(2), "second argument to redis.register_function must be a function")?;
    Ok(Arguments { name: Some(name), callback: Some(callback), ..Arguments::default() })
}

fn named(call: &Call<'_>) -> Fallible<Arguments> {
    let table = call.value(1).as_table().ok_or(Fault::Reply(
        "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).",
    ))?;
    let mut arguments = Arguments::default();
    for pair in table.pairs::<Value, Value>() {
        let (key, value) = pair?;
        call.spend(VALUE_STEPS)?;
        let key = text(call, &key, "named argument key given to redis.register_function is not a string")?;
        match &key.as_bytes().to_ascii_lowercase()[..] {
            b"function_name" => {
                let error = "function_name argument given to redis.register_function must be a string";
                arguments.name = Some(text(call, &value, error)?);
            }
            b"description" => {
                let error = "description argument given to redis.register_function must be a string";
                arguments.description = Some(text(call, &value, error)?);
            }
            b"callback" => {
                let error = "callback argument given to redis.register_function must be a function";
                arguments.callback = Some(function(&value, error)?);
            }
            b"flags" => {
                let error =
                    "flags argument to redis.register_function must be a table representing function flags";
                arguments.flags = flags(call, value.as_table().ok_or(Fault::Reply(error))?)?;
            }
            _ => return Err(Fault::Reply("unknown argument given to redis.register_function")),
        }
    }
    Ok(arguments)
}

fn flags(call: &Call<'_>, names: &Table) -> Fallible<FunctionFlags> {
    const UNKNOWN: &str = "unknown flag given";
    names.sequence_values::<Value>().try_fold(FunctionFlags::default(), |flags, name| {
        call.spend(VALUE_STEPS)?;
        let name = text(call, &name?, UNKNOWN)?;
        flags.with(&name.as_bytes()).ok_or(Fault::Reply(UNKNOWN))
    })
}

fn text(call: &Call<'_>, value: &Value, error: &'static str) -> Fallible<LuaString> {
    call.to_text(value)?.ok_or(Fault::Reply(error))
}

fn function(value: &Value, error: &'static str) -> Fallible<Function> {
    value.as_function().cloned().ok_or(Fault::Reply(error))
}
