//! The rule for environment values. An env file from Windows ends each with CR, and a Kubernetes secret that was made
//! from a file ends with LF. `#` is an ordinary character.

use std::path::Path;

use crate::platform::disk::Disk;

/// Removes white space and byte order marks around a value.
pub(crate) fn trim(value: &str) -> &str {
    value.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}')
}

/// [Trims](trim) a value, unless a file has exactly this name: a node with its data in `/data\r` must not start empty.
pub(crate) fn trim_path<'a>(disk: &dyn Disk, value: &'a str) -> &'a str {
    let trimmed = trim(value);
    if trimmed != value && disk.exists(Path::new(value)).unwrap_or(false) { value } else { trimmed }
}
