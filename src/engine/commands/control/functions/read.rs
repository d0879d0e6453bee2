//! FUNCTION LIST, STATS and DUMP. They read the libraries of the shard that runs them.

use crate::engine::commands::leader::Leader;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::rdb::payload;
use crate::engine::store::{Fault, Libraries, View};
use crate::model::{Declaration, Library, Role, glob};

const ENGINE: &[u8] = b"LUA";

pub(super) fn list(
    request: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let mut args = request.args(2);
    let mut pattern = None;
    let mut with_code = false;
    while !args.is_empty() {
        if !with_code && args.flag("WITHCODE") {
            with_code = true;
        } else if pattern.is_none() && args.flag("LIBRARYNAME") {
            let word = args.word().map_err(|_| Failure::of("ERR library name argument was not given"))?;
            pattern = Some(word.to_ascii_lowercase());
        } else {
            return Err(Failure::new(format!(
                "ERR Unknown argument {}",
                String::from_utf8_lossy(args.word()?)
            )));
        }
    }
    let pattern = pattern.unwrap_or_else(|| b"*".to_vec());
    let name_bytes: usize = libraries(view)?.iter().map(|library| library.name.len()).sum();
    view.spend(name_bytes as u64 * pattern.len() as u64)?;
    let matches = |library: &Library| glob::matches(&pattern, &library.name.as_bytes().to_ascii_lowercase());
    let listed: Vec<_> = libraries(view)?.iter().filter(|library| matches(library)).collect();
    output.array(listed.len());
    for library in listed {
        write_library(library, with_code, output);
    }
    Ok(())
}

/// It runs between two functions, so none is running.
pub(super) fn stats(
    _: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let libraries = libraries(view)?;
    output.map(2);
    output.bulk(b"running_script");
    output.null();
    output.bulk(b"engines");
    output.map(1);
    output.bulk(ENGINE);
    output.map(2);
    output.bulk(b"libraries_count");
    output.count(libraries.iter().len());
    output.bulk(b"functions_count");
    output.count(libraries.function_count());
    Ok(())
}

pub(super) fn dump(
    _: &Request<'_>,
    view: &mut View<'_>,
    _: &Leader<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.bulk(&payload::encode_libraries(libraries(view)?.iter().map(|library| &library.source[..])));
    Ok(())
}

/// Every user may read them: clients check for their library before they call it.
fn libraries<'a>(view: &'a View<'_>) -> Result<&'a Libraries, Failure> {
    view.rights().as_role(Role::Reader).map_err(Fault::Denied)?;
    Ok(view.registry().libraries())
}

fn write_library(library: &Library, with_code: bool, output: &mut Output) {
    output.map(3 + usize::from(with_code));
    output.bulk(b"library_name");
    output.bulk(library.name.as_bytes());
    output.bulk(b"engine");
    output.bulk(ENGINE);
    output.bulk(b"functions");
    output.array(library.functions.len());
    library.functions.iter().for_each(|function| write_function(function, output));
    if with_code {
        output.bulk(b"library_code");
        output.bulk(&library.source);
    }
}

fn write_function(function: &Declaration, output: &mut Output) {
    output.map(3);
    output.bulk(b"name");
    output.bulk(function.name.as_bytes());
    output.bulk(b"description");
    output.bulk_or_null(function.description.as_ref());
    output.bulk(b"flags");
    output.set(function.flags.names().count());
    function.flags.names().for_each(|flag| output.simple(flag));
}
