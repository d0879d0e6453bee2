//! Reads a password from a file, standard input, or a terminal that does not show it.
//!
//! The prompt does not use rpassword: that crate drops tabs, which a password may contain, and it needs a controlling
//! terminal, which a command under `su -c` lacks.

use std::io::{self, BufRead, IsTerminal, Write};

use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use super::{input, output};
use crate::cli::arguments::accounts::PasswordSource;
use crate::cli::exit::{Exit, Failure};
use crate::platform::text;

/// Every command that takes a password has this option.
const USE_FILE: &str = "use --password-file";

/// A password that the user typed or saved.
pub(crate) struct Entered {
    pub(crate) text: String,
    /// The first line of its file with byte order mark and CR, if that differs. Older versions set this as the password.
    pub(crate) verbatim: Option<String>,
}

impl PasswordSource {
    /// A password to log in with.
    pub(crate) fn known(&self, question: &str) -> Result<Entered, Failure> {
        let Some(file) = &self.password_file else {
            return Ok(Entered { text: hidden(question, USE_FILE)?, verbatim: None });
        };
        output::show_warnings();
        input::parse(file, |bytes| {
            let text = text::password(bytes)?;
            let line = str::from_utf8(bytes).ok().and_then(|all| all.lines().next());
            Ok(Entered { verbatim: line.filter(|line| *line != text).map(str::to_owned), text })
        })
    }

    /// A new password. On a terminal it must be typed twice.
    pub(crate) fn chosen(&self) -> Result<String, Failure> {
        let password = self.known("New password: ")?.text;
        if self.password_file.is_none() && hidden("Retype new password: ", USE_FILE)? != password {
            return Err(Failure::new(Exit::Usage, "passwords do not match"));
        }
        Ok(password)
    }
}

/// Prompts for a line. Without a terminal it fails with `advice`, which names an option of the running command.
#[expect(clippy::print_stderr, reason = "a question is no result")]
pub(crate) fn line(question: &str, advice: &str) -> Result<String, Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::new(Exit::Usage, format!("cannot prompt without a terminal: {advice}")));
    }
    eprint!("{question}");
    let _ = io::stderr().flush();
    let mut line = String::new();
    let read = io::stdin().lock().read_line(&mut line);
    read.map_err(|error| Failure::new(Exit::Io, format!("cannot read standard input: {error}")))?;
    Ok(line.trim_end_matches(['\r', '\n']).to_owned())
}

/// Asks for a line that is not shown.
#[expect(clippy::print_stderr, reason = "what was typed has no line end on the screen")]
fn hidden(question: &str, advice: &str) -> Result<String, Failure> {
    let before = tcgetattr(io::stdin()).ok();
    if let Some(before) = &before {
        let mut silent = before.clone();
        silent.local_modes.remove(LocalModes::ECHO);
        let _ = tcsetattr(io::stdin(), OptionalActions::Flush, &silent);
    }
    let typed = line(question, advice);
    if let Some(before) = &before {
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, before);
        eprintln!();
    }
    typed
}
