//! Removes passwords from the command line that other users of the machine can read.
//!
//! The first argument that may hold a secret is erased with all that follow it. So no value escapes because it looks
//! like a flag, and the process list does not show where a password ends.

use std::ffi::OsString;

use super::terminal::output;
use crate::platform::disk::erase_last_arguments;
use crate::platform::text::redact;
use crate::server::config::is_secret_directive;

/// Takes a copy of the command line. From then on, `std::env::args` lacks the erased arguments too.
pub(super) fn hide_secrets(line: &[OsString]) {
    let begins_secrets = |argument: &OsString| begins_secrets(&argument.to_string_lossy());
    let Some(first) = line.iter().skip(1).position(begins_secrets) else { return };
    if cfg!(target_os = "linux")
        && let Err(error) = erase_last_arguments(&line[1 + first..])
    {
        output::notice(&format!("warning: any password in the arguments stays in the process list: {error}"));
    }
}

fn begins_secrets(argument: &str) -> bool {
    let has_query = argument.split_once("://").is_some_and(|(_, rest)| rest.contains('?'));
    // The words of `kvorum command` may be those of AUTH, CONFIG SET or ACL SETUSER, also in base64.
    argument == "command" || is_secret_directive(argument) || redact(argument) != argument || has_query
}
