//! Standard output. A reader that has gone away (`| head`) is no error.
//!
//! A terminal obeys control characters, so text for a terminal has them escaped. Text for a pipe stays as it is.

use std::borrow::Cow;
use std::io::{self, IsTerminal, Write};
use std::sync::OnceLock;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget};

use crate::cli::arguments::root::Colour;
use crate::cli::exit::{Exit, Failure};
use crate::platform::clock::Stopwatch;
use crate::platform::telemetry;
use crate::platform::text::{date, readable_duration};

/// The control characters that lay text out.
const LAYOUT: [char; 2] = ['\n', '\t'];

/// Writes text.
pub(crate) fn print(text: &str) -> Result<Exit, Failure> {
    bytes(for_stdout(text).as_bytes())
}

/// Writes a line.
pub(crate) fn line(text: &str) -> Result<Exit, Failure> {
    print(&format!("{text}\n"))
}

/// Writes a line that is no result to standard error.
#[expect(clippy::print_stderr, reason = "a notice is no result")]
pub(crate) fn notice(text: &str) {
    eprintln!("kvorum: {}", for_stderr(text));
}

/// Text as standard output may get it.
pub(crate) fn for_stdout(text: &str) -> Cow<'_, str> {
    if is_terminal() { escaped(text, &LAYOUT).into() } else { text.into() }
}

/// Text as standard error may get it.
pub(crate) fn for_stderr(text: &str) -> Cow<'_, str> {
    if io::stderr().is_terminal() { escaped(text, &LAYOUT).into() } else { text.into() }
}

/// Text for one cell of a table. On a terminal it takes one line.
fn cell(text: &str) -> String {
    if is_terminal() { escaped(text, &[]) } else { text.to_owned() }
}

/// Escapes all control characters but `kept`. The notation is that of JSON, so a JSON document stays valid.
fn escaped(text: &str, kept: &[char]) -> String {
    let mut shown = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_control() && !kept.contains(&letter) {
            shown += &format!("\\u{:04x}", u32::from(letter));
        } else {
            shown.push(letter);
        }
    }
    shown
}

/// Writes a value byte for byte. On a terminal it adds a line end, and quotes a value that is no plain text: the
/// terminal would obey control characters.
#[expect(clippy::print_stderr, reason = "a hint is no result")]
pub(crate) fn value(value: &[u8]) -> Result<Exit, Failure> {
    if !is_terminal() {
        return bytes(value);
    }
    if let Some(quoted) = quoted(value) {
        line(&quoted)?;
        eprintln!(
            "kvorum: the value is not plain text and is shown quoted; redirect the output to get the raw bytes"
        );
        return Ok(Exit::Done);
    }
    bytes(value)?;
    if value.ends_with(b"\n") { Ok(Exit::Done) } else { bytes(b"\n") }
}

/// The value in quotes, with control characters and invalid UTF-8 escaped; `None` if it is plain text.
fn quoted(value: &[u8]) -> Option<String> {
    let is_safe = |letter: char| !letter.is_control() || letter == '\n' || letter == '\t';
    match str::from_utf8(value) {
        Ok(text) if text.replace("\r\n", "\n").chars().all(is_safe) => None,
        Ok(text) => Some(format!("{text:?}")),
        Err(_) => Some(format!("\"{}\"", value.escape_ascii())),
    }
}

/// Whether people read the output, not programs.
pub(crate) fn is_terminal() -> bool {
    io::stdout().is_terminal()
}

/// A time in its unit for people, and in milliseconds for programs.
pub(crate) fn time(millis: u64) -> String {
    if is_terminal() { readable_duration(millis) } else { millis.to_string() }
}

/// A point in time: as a date for people, and in Unix milliseconds for programs.
pub(crate) fn date(unix_ms: u64) -> String {
    if is_terminal() { date::format(unix_ms, date::SECONDS) } else { unix_ms.to_string() }
}

/// Writes the title of the rows below.
pub(crate) fn title(text: &str) -> Result<Exit, Failure> {
    bytes((bold(&for_stdout(text)) + "\n").as_bytes())
}

/// Writes rows of name and value in two columns.
pub(crate) fn table(rows: &[(String, String)]) -> Result<Exit, Failure> {
    let rows: Vec<_> = rows.iter().map(|(name, value)| (cell(name), cell(value))).collect();
    let width = rows.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let lines = rows.iter().map(|(name, value)| format!("{}  {value}\n", dim(&format!("{name:width$}"))));
    bytes(lines.collect::<String>().as_bytes())
}

/// A table with a head, whose rows may come in portions. On a terminal its columns are aligned; elsewhere they are
/// separated by tabs, so that programs can cut them apart.
pub(crate) struct Table<const COLUMNS: usize> {
    head: Option<[&'static str; COLUMNS]>,
    /// Widths of the columns. They never shrink from one portion to the next.
    widths: [usize; COLUMNS],
}

impl<const COLUMNS: usize> Table<COLUMNS> {
    pub(crate) fn new(head: [&'static str; COLUMNS]) -> Table<COLUMNS> {
        Table { head: Some(head), widths: head.map(str::len) }
    }

    pub(crate) fn rows(&mut self, rows: &[[String; COLUMNS]]) -> Result<Exit, Failure> {
        if rows.is_empty() {
            return Ok(Exit::Done);
        }
        if !is_terminal() {
            let head = self.head.take().map(|head| head.join("\t") + "\n").unwrap_or_default();
            return print(&(head + &rows.iter().map(|row| row.join("\t") + "\n").collect::<String>()));
        }
        let rows: Vec<_> = rows.iter().map(|row| row.each_ref().map(|text| cell(text))).collect();
        for row in &rows {
            let longer = self.widths.iter_mut().zip(row);
            longer.for_each(|(width, cell)| *width = (*width).max(cell.chars().count()));
        }
        let mut text = String::new();
        if let Some(head) = self.head.take() {
            text += &bold(&self.aligned(&head.map(str::to_owned)));
            text.push('\n');
        }
        for row in &rows {
            text += &self.aligned(row);
            text.push('\n');
        }
        bytes(text.as_bytes())
    }

    fn aligned(&self, row: &[String; COLUMNS]) -> String {
        let cells = row.iter().zip(self.widths).map(|(cell, width)| format!("{cell:width$}"));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    }
}

/// Whether to use colours.
static COLOURS: OnceLock<bool> = OnceLock::new();

/// Decides on colours (see <https://no-color.org>).
pub(crate) fn choose_colours(colour: Colour) {
    let set = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
    let colours = match colour {
        Colour::Always => true,
        Colour::Never => false,
        Colour::Auto => {
            io::stdout().is_terminal()
                && set("NO_COLOR").is_none()
                && set("TERM").is_none_or(|term| term != "dumb")
        }
    };
    let _ = COLOURS.set(colours);
}

fn bold(text: &str) -> String {
    styled("1", text)
}

fn dim(text: &str) -> String {
    styled("2", text)
}

fn styled(code: &str, text: &str) -> String {
    if COLOURS.get() == Some(&true) { format!("\u{1b}[{code}m{text}\u{1b}[0m") } else { text.to_owned() }
}

/// Shows a running count on a terminal's standard error while standard output goes elsewhere, after a second.
pub(crate) struct Count {
    bar: Option<ProgressBar>,
    begun: Stopwatch,
    what: &'static str,
    count: u64,
}

impl Count {
    pub(crate) fn new(what: &'static str) -> Count {
        Count { bar: None, begun: Stopwatch::start(), what, count: 0 }
    }

    pub(crate) fn add(&mut self, more: u64) {
        self.count += more;
        if self.bar.is_none() && !io::stdout().is_terminal() && self.begun.elapsed() >= Duration::from_secs(1)
        {
            self.bar = Some(ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr()));
        }
        if let Some(bar) = &self.bar {
            bar.set_message(format!("{} {}", self.count, self.what));
            bar.tick();
        }
    }
}

impl Drop for Count {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// Writes bytes.
pub(crate) fn bytes(bytes: &[u8]) -> Result<Exit, Failure> {
    offer(bytes).map(|_| Exit::Done)
}

/// Writes and flushes bytes. Returns false if the reader has gone away.
pub(crate) fn offer(bytes: &[u8]) -> Result<bool, Failure> {
    let mut output = io::stdout().lock();
    match output.write_all(bytes).and_then(|()| output.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(Failure::new(Exit::Io, format!("cannot write to standard output: {error}"))),
    }
}

/// Prints logged warnings to standard error, for commands that read files as the server does.
pub(crate) fn show_warnings() {
    let config = telemetry::Config { level: "off,kvorum=warn".to_owned(), format: telemetry::Format::Text };
    telemetry::start(&config, None).expect("the level is valid");
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: plain text is shown as it is, and no control characters reach a terminal.
    #[test]
    fn what_is_no_plain_text_is_quoted() {
        for plain in ["", "gr\u{fc}n\r\n\tx\n"] {
            assert_eq!(quoted(plain.as_bytes()), None);
        }
        assert_eq!(quoted(b"\x1b[31mred").as_deref(), Some("\"\\u{1b}[31mred\""));
        assert_eq!(quoted(b"over\rwritten").as_deref(), Some("\"over\\rwritten\""));
        assert_eq!(quoted(b"\xff\"\0").as_deref(), Some("\"\\xff\\\"\\x00\""));
    }
}
