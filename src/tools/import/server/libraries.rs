//! Copies libraries of functions.

use super::link::{Link, bytes, field, items};
use crate::tools::client::cmd;
use crate::tools::import::error::{Error, KeyError};
use crate::tools::import::report::Report;

/// The sources of all libraries of a server.
pub(crate) fn list(link: &mut Link) -> Result<Vec<Vec<u8>>, KeyError> {
    let libraries = items(link.call(cmd("FUNCTION").arg("LIST").arg("WITHCODE"))?);
    Ok(libraries.into_iter().map(|library| bytes(field(&items(library), "library_code"))).collect())
}

/// Loads a library unless the target has it, or lists it.
pub(crate) fn copy(
    source: &[u8],
    target: &mut Link,
    overwrite: bool,
    report: &mut Report,
) -> Result<(), Error> {
    let loaded = list(target).and_then(|present| match present.iter().any(|one| one == source) {
        true => Ok(()),
        false => {
            target.call(cmd("FUNCTION").arg("LOAD").arg(overwrite.then_some("REPLACE")).arg(source)).map(drop)
        }
    });
    loaded.or_else(|error| {
        report.omit(format!("a library of functions: {}", error.into_reason()?));
        Ok(())
    })
}
