//! `generate secret`.

use std::path::Path;
use std::thread::park_timeout;
use std::time::Duration;

use super::certificates;
use crate::cli::arguments::generate::{Generate, GenerateAction, SecretFiles};
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::{input, output};
use crate::platform::clock::Stopwatch;
use crate::platform::disk::{self, Disk, Real, is_full};
use crate::platform::text;

/// Random bytes of a secret; it is written as twice as many digits.
const SECRET_BYTES: usize = 32;

/// Time in which all nodes have read a changed file. They look every second.
const SPREAD: Duration = Duration::from_secs(5);

/// Runs a `generate` command.
pub(crate) fn generate(generate: &Generate) -> Result<Exit, Failure> {
    match &generate.action {
        GenerateAction::Secret(SecretFiles { files, exchange }) => {
            files.iter().try_fold(Exit::Done, |_, file| secret(file, *exchange))
        }
        GenerateAction::Certificates(wanted) => certificates::generate(wanted),
    }
}

/// Writes a new random secret. An existing file stays, because nodes may use its secret, unless it is to be exchanged.
fn secret(file: &Path, exchange: bool) -> Result<Exit, Failure> {
    let shown = file.display();
    let failed = |error: std::io::Error| {
        let exit = if is_full(&error) { Exit::NoSpace } else { Exit::Io };
        Failure::new(exit, format!("{shown}: {error}"))
    };
    let Some(name) = file.file_name().and_then(|name| name.to_str()) else {
        return Err(Failure::new(Exit::Usage, format!("{shown} is not a file name")));
    };
    let parent = file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let write = |lines: &[&[u8]]| disk::replace(&Real, parent, name, &lines.concat()).map_err(failed);
    let new = random().into_bytes();
    if !Real.exists(file).map_err(failed)? {
        write(&[&new])?;
        return output::line(&format!("{shown}: a new secret"));
    }
    if !exchange {
        return output::line(&format!("{shown} is there already and stays as it is"));
    }
    let old = [text::normalize(&input::file(file)?).trim_ascii_end(), b"\n"].concat();
    if matches!(old.trim_ascii(), line @ [b'#', ..] if !line.contains(&b'\n')) {
        let reason = "its only line begins with #, and would be a comment beside a new secret: remove the file, and \
                      generate a new one";
        return Err(Failure::new(Exit::Usage, format!("{shown}: {reason}")));
    }
    // Nodes send the first line and accept all. No node may send a secret that another one does not know yet.
    write(&[&old, &new])?;
    wait(SPREAD);
    write(&[&new, &old])?;
    wait(SPREAD);
    write(&[&new])?;
    output::line(&format!("{shown}: the secret was exchanged"))
}

/// A line with a random secret.
fn random() -> String {
    let mut bytes = [0; SECRET_BYTES];
    getrandom::fill(&mut bytes).expect("the system has randomness");
    hex::encode(bytes) + "\n"
}

fn wait(time: Duration) {
    let since = Stopwatch::start();
    while let Some(left) = time.checked_sub(since.elapsed()).filter(|left| !left.is_zero()) {
        park_timeout(left);
    }
}
