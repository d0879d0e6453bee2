//! Redis commands as lines of words, and their replies as short text: `OK`, `3`, `nil`, `[a b]`, `-ERR syntax error`.

use crate::harness::eventually;
use crate::harness::link::{Link, Words};

impl Link {
    /// Sends commands in one piece, without reading their replies.
    pub(crate) fn begin(&mut self, lines: &[impl AsRef<str>]) {
        let words = |line: &str| line.split(' ').map(Vec::from).collect();
        self.send(&lines.iter().map(|line| words(line.as_ref())).collect::<Vec<Words>>());
    }

    /// The next reply.
    pub(crate) fn text(&mut self) -> String {
        flatten(&mut self.reply().as_slice())
    }

    pub(crate) fn call(&mut self, line: &str) -> String {
        self.begin(&[line]);
        self.text()
    }

    /// Sends a script. `rest` has the number of keys, the keys and the arguments.
    pub(crate) fn begin_script(&mut self, script: &str, rest: &str) {
        self.send(&[["EVAL", script].into_iter().chain(rest.split(' ')).map(Vec::from).collect()]);
    }

    pub(crate) fn eval(&mut self, script: &str, rest: &str) -> String {
        self.begin_script(script, rest);
        self.text()
    }

    /// Loads a script, and returns its name.
    pub(crate) fn load(&mut self, script: &str) -> String {
        self.send(&[["SCRIPT", "LOAD", script].map(Vec::from).into()]);
        self.text()
    }

    /// Runs a pipeline.
    pub(crate) fn calls(&mut self, lines: &[impl AsRef<str>]) -> Vec<String> {
        self.begin(lines);
        lines.iter().map(|_| self.text()).collect()
    }

    /// Runs commands one by one, and checks each reply. Of an error, only the beginning has to match.
    #[track_caller]
    pub(crate) fn check(&mut self, script: &[(&str, &str)]) {
        for (line, expected) in script {
            let reply = self.call(line);
            let is_same_error = is_error(expected) && reply.starts_with(expected);
            assert!(is_same_error || reply == *expected, "{line:.100}: {reply:.300}, not {expected:.300}");
        }
    }

    #[track_caller]
    pub(crate) fn number(&mut self, line: &str) -> i64 {
        let reply = self.call(line);
        reply.parse().unwrap_or_else(|_| panic!("{line:.100}: {reply:.300}"))
    }

    /// A numeric field of a section of INFO.
    #[track_caller]
    pub(crate) fn info(&mut self, section: &str, field: &str) -> u64 {
        let info = self.call(&format!("INFO {section}"));
        let value = info.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':')?.parse().ok());
        value.unwrap_or_else(|| panic!("no {field} in {info}"))
    }

    /// Waits until the node has this many blocked clients.
    pub(crate) fn wait_for_blocked(&mut self, count: u64) {
        let what = format!("{count} blocked clients");
        eventually(&what, || (self.info("clients", "blocked_clients") == count).then_some(()));
    }

    /// Cluster time in Unix milliseconds, from the deadline of a key. TIME would show the clock of the machine.
    pub(crate) fn cluster_time(&mut self, volatile_key: &str) -> i64 {
        self.number(&format!("PEXPIRETIME {volatile_key}")) - self.number(&format!("PTTL {volatile_key}"))
    }
}

/// Whether a reply is an error, and not a negative number.
pub(crate) fn is_error(reply: &str) -> bool {
    reply.strip_prefix('-').is_some_and(|rest| rest.starts_with(char::is_alphabetic))
}

/// `count` groups of words, with a space between them.
pub(crate) fn words(count: usize, group: impl Fn(usize) -> String) -> String {
    (0..count).map(group).collect::<Vec<_>>().join(" ")
}

/// Takes one reply from the front of `bytes`. A push begins with `>`.
fn flatten(bytes: &mut &[u8]) -> String {
    let end = bytes.iter().position(|byte| *byte == b'\r').expect("a line");
    let (kind, line) = (bytes[0], String::from_utf8_lossy(&bytes[1..end]).into_owned());
    *bytes = &bytes[end + 2..];
    match (kind, line.parse::<usize>()) {
        (b'$', Ok(length)) => {
            let text = String::from_utf8_lossy(&bytes[..length]).into_owned();
            *bytes = &bytes[length + 2..];
            text
        }
        (b'*' | b'~' | b'%' | b'>', Ok(count)) => {
            let elements: Vec<_> =
                (0..count * if kind == b'%' { 2 } else { 1 }).map(|_| flatten(bytes)).collect();
            format!("{}[{}]", if kind == b'>' { ">" } else { "" }, elements.join(" "))
        }
        (b'$' | b'*' | b'_', Err(_)) => "nil".to_owned(),
        (b'-', _) => format!("-{line}"),
        _ => line,
    }
}
