//! The flags and categories of commands, with the names that Redis has for them.

/// Flags, in the order in which Redis lists them.
const FLAGS: [&str; 14] = [
    "write",
    "readonly",
    "denyoom",
    "admin",
    "pubsub",
    "noscript",
    "blocking",
    "loading",
    "stale",
    "skip_slowlog",
    "fast",
    "no_auth",
    "allow_busy",
    "movablekeys",
];

/// Categories that follow from no flag.
const CATEGORIES: [&str; 13] = [
    "keyspace",
    "set",
    "sortedset",
    "list",
    "hash",
    "string",
    "bitmap",
    "hyperloglog",
    "stream",
    "dangerous",
    "connection",
    "transaction",
    "scripting",
];

/// All categories in the order of Redis, each with the flag or category that it follows from.
const LISTED: [(&str, &str); 20] = [
    ("keyspace", "keyspace"),
    ("read", "readonly"),
    ("write", "write"),
    ("set", "set"),
    ("sortedset", "sortedset"),
    ("list", "list"),
    ("hash", "hash"),
    ("string", "string"),
    ("bitmap", "bitmap"),
    ("hyperloglog", "hyperloglog"),
    ("stream", "stream"),
    ("pubsub", "pubsub"),
    ("admin", "admin"),
    ("fast", "fast"),
    ("slow", "fast"),
    ("blocking", "blocking"),
    ("dangerous", "dangerous"),
    ("connection", "connection"),
    ("transaction", "transaction"),
    ("scripting", "scripting"),
];

/// A set of flags and categories.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Flags(u64);

impl Flags {
    pub(crate) const WRITE: Flags = Flags::parse("write");
    pub(crate) const READ_ONLY: Flags = Flags::parse("readonly");
    /// A full store rejects the command in Redis.
    pub(crate) const DENY_OOM: Flags = Flags::parse("denyoom");
    pub(crate) const NO_SCRIPT: Flags = Flags::parse("noscript");
    pub(crate) const ADMIN: Flags = Flags::parse("admin");
    pub(crate) const FAST: Flags = Flags::parse("fast");
    /// The command needs no login.
    pub(crate) const NO_AUTH: Flags = Flags::parse("no_auth");

    /// Reads names that are separated by spaces. An unknown name fails the build.
    pub(super) const fn parse(names: &str) -> Flags {
        let (mut rest, mut bits) = (names.as_bytes(), 0);
        while !rest.is_empty() {
            let mut length = 0;
            while length < rest.len() && rest[length] != b' ' {
                length += 1;
            }
            let (name, after) = rest.split_at(length);
            bits |= bit(name);
            rest = if let [_, next @ ..] = after { next } else { after };
        }
        Flags(bits)
    }

    /// Whether all flags of `other` are set.
    pub(crate) const fn has(self, other: Flags) -> bool {
        self.0 & other.0 == other.0
    }

    /// The names of the flags.
    pub(crate) fn names(self) -> impl Iterator<Item = &'static str> {
        FLAGS.into_iter().enumerate().filter(move |(at, _)| self.0 >> at & 1 == 1).map(|(_, name)| name)
    }

    /// The names of the categories.
    pub(crate) fn categories(self) -> Vec<&'static str> {
        let is_in = |(category, source): &(&str, &str)| match *category {
            "slow" => !self.has(Flags::parse(source)),
            "dangerous" if self.has(Flags::ADMIN) => true,
            _ => self.has(Flags::parse(source)),
        };
        LISTED.into_iter().filter(is_in).map(|(category, _)| category).collect()
    }
}

const fn bit(name: &[u8]) -> u64 {
    let mut at = 0;
    loop {
        let known = if at < FLAGS.len() { FLAGS[at] } else { CATEGORIES[at - FLAGS.len()] };
        if name.eq_ignore_ascii_case(known.as_bytes()) {
            return 1 << at;
        }
        at += 1;
    }
}
