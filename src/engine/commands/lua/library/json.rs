//! The `cjson` library and its options, with the interface of Lua CJSON 2.1.0.

use std::cell::Cell;
use std::rc::Rc;

use mlua::{IntoLuaMulti, Value};

use super::{json_decode, json_encode};
use crate::engine::commands::lua::call::{Call, Library};
use crate::engine::commands::lua::fault::{Fallible, Fault};
use crate::engine::commands::lua::settings::JsonSettings;

const MAX_OPTION: usize = i32::MAX as usize;
const OFF_ON: &[&str] = &["off", "on"];

/// The options of a table from `cjson.new`. The global table has `None`, and uses the settings of the run.
type Own = Option<Rc<Cell<JsonSettings>>>;

pub(super) fn add(library: &Library<'_>, own: Own) -> mlua::Result<()> {
    library.table.raw_set("null", Value::NULL)?;
    library.table.raw_set("_NAME", "cjson")?;
    library.table.raw_set("_VERSION", "2.1.0")?;
    library.add("new", |call| {
        let library = Library { lua: call.lua, context: call.context, table: call.lua.create_table()? };
        add(&library, Some(Rc::default()))?;
        Ok(library.table)
    })?;
    let json = Json { library, own };
    json.add("encode", None, |call, json| json_encode::encode(call, json, call.value(1)))?;
    json.add("decode", None, |call, json| json_decode::decode(call, json, &call.text(1)?.as_bytes()))?;
    json.add("encode_sparse_array", Some(3), |call, json| {
        Ok((
            switch(call, &mut json.sparse_convert, OFF_ON)?,
            integer(call, 2, &mut json.sparse_ratio, 0, MAX_OPTION)?,
            integer(call, 3, &mut json.sparse_safe, 0, MAX_OPTION)?,
        ))
    })?;
    json.add("encode_max_depth", Some(1), |call, json| {
        integer(call, 1, &mut json.encode_depth, 1, MAX_OPTION)
    })?;
    json.add("decode_max_depth", Some(1), |call, json| {
        integer(call, 1, &mut json.decode_depth, 1, MAX_OPTION)
    })?;
    json.add("encode_number_precision", Some(1), |call, json| integer(call, 1, &mut json.precision, 1, 14))?;
    json.add("encode_keep_buffer", Some(1), |call, json| switch(call, &mut json.keep_buffer, OFF_ON))?;
    json.add("decode_invalid_numbers", Some(1), |call, json| switch(call, &mut json.decode_invalid, OFF_ON))?;
    json.add("encode_invalid_numbers", Some(1), |call, json| {
        switch(call, &mut json.encode_invalid, &["off", "on", "null"])
    })
}

struct Json<'a> {
    library: &'a Library<'a>,
    own: Own,
}

impl Json<'_> {
    /// Adds a function that takes up to `most` arguments, or exactly one.
    fn add<R: IntoLuaMulti + 'static>(
        &self,
        name: &str,
        most: Option<usize>,
        body: fn(&Call<'_>, &mut JsonSettings) -> Fallible<R>,
    ) -> mlua::Result<()> {
        let own = self.own.clone();
        self.library.add(name, move |call| {
            match (most, call.values.len()) {
                (None, 0 | 2..) => return Err(Fault::argument(1, "expected 1 argument")),
                (Some(most), count) if count > most => {
                    return Err(Fault::argument(most + 1, "found too many arguments"));
                }
                _ => {}
            }
            let mut json = own.as_deref().map_or(call.context.settings.get().json, Cell::get);
            let result = body(call, &mut json);
            match &own {
                Some(own) => own.set(json),
                None => call.context.configure(|settings| settings.json = json),
            }
            result
        })
    }
}

/// Sets an option if the argument is present, and returns its value.
fn integer(call: &Call<'_>, position: usize, option: &mut usize, min: usize, max: usize) -> Fallible<usize> {
    let value = usize::try_from(call.int_or(position, *option as i64)?).ok();
    let value = value.filter(|value| (min..=max).contains(value));
    *option = value.ok_or_else(|| Fault::Argument(1, format!("expected integer between {min} and {max}")))?;
    Ok(*option)
}

/// Sets a switch from a boolean or one of `words`, and returns its value.
fn switch(call: &Call<'_>, option: &mut usize, words: &[&str]) -> Fallible<Value> {
    match call.value(1) {
        Value::Nil => {}
        Value::Boolean(is_on) => *option = usize::from(*is_on),
        _ => {
            let word = call.text(1)?;
            let invalid = || Fault::Argument(1, format!("invalid option '{}'", word.display()));
            *option = words.iter().position(|known| word == *known).ok_or_else(invalid)?;
        }
    }
    if *option < OFF_ON.len() {
        Ok(Value::Boolean(*option == 1))
    } else {
        call.string(words[*option].as_bytes())
    }
}
