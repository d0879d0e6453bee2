//! Parses a `redis.conf` and the flags of `redis-server`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use super::table::{Treatment, is_listed, treatment};
use crate::engine::commands::split_words;
use crate::platform::auth::Hidden;
use crate::platform::disk::Disk;
use crate::platform::text;
use crate::server::config::error::Error;
use crate::server::config::origin::Origin;

const MAX_INCLUDE_DEPTH: usize = 16;

/// One line of a directive that may have several.
#[derive(Clone)]
pub(super) struct Line {
    pub(super) name: String,
    pub(super) values: Hidden<Vec<String>>,
    pub(super) origin: Origin,
}

impl Line {
    pub(super) fn invalid(&self, reason: &str) -> Error {
        Error::BadValue { key: self.name.clone(), origin: self.origin.clone(), reason: reason.to_owned() }
    }
}

/// The last value of each directive, or all its lines.
#[derive(Default)]
pub(super) struct Directives {
    values: BTreeMap<String, (String, Origin)>,
    repeated: Vec<Line>,
    pub(super) ignored: BTreeMap<String, String>,
    pub(super) file: Option<PathBuf>,
    pub(super) reads_stdin: bool,
    depth: usize,
}

impl Directives {
    /// `[FILE] [--NAME VALUE...]... [-]`. Flags override standard input, which overrides the file.
    pub(super) fn read(mut arguments: &[String], disk: &dyn Disk) -> Result<Directives, Error> {
        let mut all = Directives::default();
        if let [file, rest @ ..] = arguments
            && !file.starts_with('-')
        {
            all.add_file(Path::new(file), disk)?;
            all.file = Some(file.into());
            arguments = rest;
        }
        let dash = ["-".to_owned()];
        if let Some(rest) = arguments.strip_prefix(&dash).or(arguments.strip_suffix(&dash)) {
            all.add_file(Path::new("/dev/stdin"), disk)?;
            all.reads_stdin = true;
            arguments = rest;
        }
        let mut arguments = arguments.iter().peekable();
        while let Some(flag) = arguments.next() {
            let words = flag
                .strip_prefix("--")
                .and_then(|flag| split(flag.as_bytes()))
                .filter(|words| !words.is_empty());
            let mut words = words.ok_or_else(|| {
                Error::Invalid("expected a configuration file, and then flags as --NAME VALUE".to_owned())
            })?;
            // A first value may begin with two dashes, but `--save` needs none.
            while let Some(value) =
                arguments.next_if(|next| !next.starts_with("--") || words.len() == 1 && words[0] != "save")
            {
                words.push(value.clone());
            }
            all.add(&words, Origin::Flag(format!("--{}", shown(&words[0]))), disk)?;
        }
        Ok(all)
    }

    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(|(value, _)| value.as_str())
    }

    pub(super) fn lines(&self, name: &str) -> impl Iterator<Item = &Line> {
        self.repeated.iter().filter(move |line| line.name == name)
    }

    pub(super) fn origin(&self, name: &str) -> Origin {
        self.values.get(name).map_or(Origin::Default, |(_, origin)| origin.clone())
    }

    pub(super) fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, Error> {
        self.text(name)
            .map(str::parse)
            .transpose()
            .map_err(|_| self.invalid(name, "not a number, or out of range"))
    }

    pub(super) fn choice<T: Copy>(&self, name: &str, choices: &[(&str, T)]) -> Result<Option<T>, Error> {
        let Some(text) = self.text(name) else { return Ok(None) };
        let found = choices.iter().find(|(word, _)| word.eq_ignore_ascii_case(text));
        found.map(|(_, choice)| Some(*choice)).ok_or_else(|| {
            let words: Vec<_> = choices.iter().map(|(word, _)| *word).collect();
            self.invalid(name, &format!("expected one of {}", words.join(", ")))
        })
    }

    pub(super) fn switch(&self, name: &str) -> Result<Option<bool>, Error> {
        self.choice(name, &[("yes", true), ("no", false)])
    }

    pub(super) fn invalid(&self, name: &str, reason: &str) -> Error {
        Error::BadValue { key: name.to_owned(), origin: self.origin(name), reason: reason.to_owned() }
    }

    fn add_file(&mut self, path: &Path, disk: &dyn Disk) -> Result<(), Error> {
        let malformed = |reason| Error::Malformed { path: path.to_owned(), reason };
        if self.depth == MAX_INCLUDE_DEPTH {
            return Err(malformed("`include` is circular or nested too deeply".to_owned()));
        }
        let bytes =
            text::read(disk, path).map_err(|source| Error::Unreadable { path: path.to_owned(), source })?;
        self.depth += 1;
        for (line, number) in bytes.split(|byte| *byte == b'\n').zip(1..) {
            if !line.trim_ascii().starts_with(b"#") {
                let words = split(line).ok_or_else(|| {
                    malformed(format!("line {number} has unbalanced quotes, or is not UTF-8"))
                })?;
                self.add(&words, Origin::File(format!("{}:{number}", path.display()).into()), disk)?;
            }
        }
        self.depth -= 1;
        Ok(())
    }

    fn add(&mut self, words: &[String], origin: Origin, disk: &dyn Disk) -> Result<(), Error> {
        let [name, values @ ..] = words else { return Ok(()) };
        let name = name.to_ascii_lowercase();
        let value = values.join(" ");
        let invalid = |reason: &str| {
            Err(Error::BadValue {
                key: shown(&name).to_owned(),
                origin: origin.clone(),
                reason: reason.to_owned(),
            })
        };
        match treatment(&name, &value) {
            _ if name.contains('=') => return invalid("write a space before the value, not ="),
            Treatment::Unknown => return invalid("unknown directive"),
            Treatment::Rejected(counterpart) => return invalid(&format!("not supported: {counterpart}")),
            // A directive must not swallow another, such as `--requirepass`.
            found
                if (found != Treatment::Translated || name.starts_with("shutdown-on-"))
                    && values.iter().any(|value| value.starts_with("--")) =>
            {
                return invalid("the value is missing, or includes the next flag");
            }
            Treatment::Ignored => _ = self.ignored.insert(name, value),
            Treatment::Repeated => {
                let mut values = values.to_vec();
                // As in Redis, one argument may hold all values.
                if let [only] = values.as_slice() {
                    values = split(only.as_bytes()).unwrap_or(values);
                }
                self.repeated.push(Line { name, values: Hidden(values), origin });
            }
            Treatment::Translated if values.len() != 1 && !is_listed("bind shutdown-on-*", &name) => {
                return invalid("expected one value");
            }
            Treatment::Translated if name == "include" => self.add_file(Path::new(&value), disk)?,
            Treatment::Translated => _ = self.values.insert(name, (value, origin)),
        }
        Ok(())
    }
}

/// A name without the value that a mistaken `=` has attached.
fn shown(name: &str) -> &str {
    name.split('=').next().unwrap_or_default()
}

fn split(line: &[u8]) -> Option<Vec<String>> {
    let mut line = line.to_vec();
    let mut spans = Vec::new();
    split_words(&mut line, |start, end| spans.push(start..end))?;
    spans.into_iter().map(|span| String::from_utf8(line[span].to_vec()).ok()).collect()
}
