//! Redis commands as lines of words, and their replies as short text: `OK`, `3`, `nil`, `[a b]`, `-ERR syntax error`.

use rand::rngs::Xoshiro256PlusPlus;
use rand::{Rng, SeedableRng};

use crate::harness::eventually;
use crate::harness::link::{Link, Words};
use crate::harness::reply::Reply;

impl Link {
    /// Sets the keys `page:N` to 16 KiB that do not compress, so 64 of them make a MiB. Returns the first error.
    pub(crate) fn set_pages(&mut self, numbers: impl Iterator<Item = usize>) -> Result<(), String> {
        let mut noise = vec![0; 1 << 20];
        Xoshiro256PlusPlus::seed_from_u64(1).fill_bytes(&mut noise);
        for some in Vec::from_iter(numbers).chunks(16) {
            let set = |n: &usize| {
                vec![
                    b"SET".to_vec(),
                    format!("page:{n}").into_bytes(),
                    noise[(n % 61) << 14..][..1 << 14].to_vec(),
                ]
            };
            self.send(&Vec::from_iter(some.iter().map(set)));
            let replies = Vec::from_iter(some.iter().map(|_| self.text()));
            replies.into_iter().find(|reply| reply != "OK").map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    /// Sends commands in one piece, without reading their replies.
    pub(crate) fn begin(&mut self, lines: &[impl AsRef<str>]) {
        let words = |line: &str| line.split(' ').map(Vec::from).collect();
        self.send(&lines.iter().map(|line| words(line.as_ref())).collect::<Vec<Words>>());
    }

    /// The next reply.
    pub(crate) fn text(&mut self) -> String {
        flatten(&self.tree())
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

    /// Loads or replaces a library. `body` is its source below the first line.
    pub(crate) fn load_library(&mut self, name: &str, body: &str) -> String {
        self.send(&[["FUNCTION", "LOAD", "REPLACE", &format!("#!lua name={name}\n{body}")]
            .map(Vec::from)
            .into()]);
        self.text()
    }

    /// Loads or replaces a library with one function of the same name. `body` has `keys` and `args`.
    pub(crate) fn load_function(&mut self, name: &str, body: &str) -> String {
        self.load_library(
            name,
            &format!("redis.register_function('{name}', function(keys, args) {body} end)"),
        )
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

/// A push begins with `>`.
fn flatten(reply: &Reply) -> String {
    let items = || reply.items().iter().map(flatten).collect::<Vec<_>>().join(" ");
    match reply {
        Reply::Aggregate(b'>', _) => format!(">[{}]", items()),
        Reply::Aggregate(..) => format!("[{}]", items()),
        Reply::Scalar(b'_', _) => "nil".to_owned(),
        Reply::Scalar(b'-', _) => format!("-{}", reply.text()),
        Reply::Scalar(..) => reply.text(),
    }
}
