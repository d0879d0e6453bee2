//! Adds all libraries to a new state.

use mlua::Table;

use super::{base, bit, json, math, msgpack, record, redis, string, table};
use crate::engine::commands::lua::call::Library;

/// Adds the functions that the prelude needs.
pub(in crate::engine::commands::lua) fn add_private(private: &Library<'_>) -> mlua::Result<()> {
    base::add_private(private)?;
    string::add_private(private)
}

/// Adds the functions that scripts call. `private` has the functions that the prelude added.
pub(in crate::engine::commands::lua) fn add_public(
    globals: &Library<'_>,
    private: &Table,
) -> mlua::Result<()> {
    base::add(globals)?;
    bit::add(&globals.child("bit")?)?;
    json::add(&globals.child("cjson")?, None)?;
    math::add(&globals.child("math")?)?;
    msgpack::add(&globals.child("cmsgpack")?)?;
    record::add(&globals.child("struct")?)?;
    redis::add(&globals.child("redis")?)?;
    string::add(&globals.child("string")?, private)?;
    table::add(&globals.child("table")?, private)
}
