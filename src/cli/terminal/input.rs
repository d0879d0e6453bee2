//! Reads standard input and files as a whole, up to a limit.

use std::io::{self, BufRead, ErrorKind, IsTerminal, Read, Write};
use std::path::Path;

use super::output::for_stderr;
use crate::cli::exit::{Exit, Failure};
use crate::platform::disk::{Disk, Real};

/// Longest input that is read. No server takes more.
const MAX_BYTES: u64 = 64 << 20;

/// All of standard input.
pub(crate) fn standard() -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let read = io::stdin().lock().take(MAX_BYTES + 1).read_to_end(&mut bytes);
    read.map_err(|error| Failure::new(Exit::Io, format!("cannot read standard input: {error}")))?;
    if bytes.len() as u64 > MAX_BYTES { Err(too_long("standard input")) } else { Ok(bytes) }
}

/// The whole content of a file, or an error. Pipes do not know their length, and files may grow.
pub(crate) fn file(path: &Path) -> Result<Vec<u8>, Failure> {
    Real.read_to_end(path, MAX_BYTES).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => too_long(&path.display().to_string()),
        _ => Failure::new(Exit::Io, format!("cannot read {}: {error}", path.display())),
    })
}

/// Parses a file, or standard input for `-`. An error names the source.
pub(crate) fn parse<T>(path: &Path, parser: impl FnOnce(&[u8]) -> Result<T, String>) -> Result<T, Failure> {
    let (bytes, source) = match path == Path::new("-") {
        true => (standard()?, Path::new("standard input")),
        false => (file(path)?, path),
    };
    parser(&bytes).map_err(|reason| Failure::new(Exit::Usage, format!("{}: {reason}", source.display())))
}

/// Refuses files that cannot be read at every position, such as pipes: a good backup in a pipe is no damaged file.
/// Other errors of `path` are left to its reader.
pub(crate) fn expect_regular(path: &Path) -> Result<(), Failure> {
    match Real.open_read(path) {
        Err(error) if error.kind() == ErrorKind::InvalidInput => {
            let what = format!("{}: {error}; write it to a file first", path.display());
            Err(Failure::new(Exit::Usage, what))
        }
        _ => Ok(()),
    }
}

fn too_long(what: &str) -> Failure {
    Failure::new(Exit::Refused, format!("{what} exceeds {MAX_BYTES} bytes"))
}

/// Asks for confirmation on a terminal. Without a terminal it fails, and `otherwise` says what to do.
#[expect(clippy::print_stderr, reason = "a question is no result")]
pub(crate) fn confirmed(question: &str, otherwise: &str) -> Result<bool, Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::new(Exit::Usage, otherwise));
    }
    eprint!("{} Type yes to continue: ", for_stderr(question));
    let _ = io::stderr().flush();
    let mut answer = String::new();
    let read = io::stdin().lock().read_line(&mut answer);
    read.map_err(|error| Failure::new(Exit::Io, format!("cannot read standard input: {error}")))?;
    Ok(answer.trim() == "yes")
}
