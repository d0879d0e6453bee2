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
const CATEGORIES: [&str; 14] = [
    "keyspace",
    "set",
    "sortedset",
    "list",
    "hash",
    "string",
    "bitmap",
    "hyperloglog",
    "geo",
    "stream",
    "dangerous",
    "connection",
    "transaction",
    "scripting",
];

/// Flags that Redis does not have. COMMAND does not list them among the flags.
const TRAITS: [&str; 15] = [
    "reverses_events",
    "needs_all_keys",
    "removes_by_rank",
    "random",
    "unordered",
    "drains",
    "unbounded",
    "takes_count",
    "flushes",
    "any_shard",
    "publishes",
    "keeps_caching",
    "per_node",
    "sets_up",
    "never_waits",
];

/// All categories in the order of Redis, each with the flag or category that it follows from.
const LISTED: [(&str, &str); 21] = [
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
    ("geo", "geo"),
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
    /// The same data may give another reply, or the same elements in another order.
    pub(crate) const RANDOM: Flags = Flags::parse("random");
    pub(crate) const UNORDERED: Flags = Flags::parse("unordered");
    /// The command may use the reserve of a full store, although it has `denyoom`.
    pub(crate) const DRAINS: Flags = Flags::parse("drains");
    /// Redis calls the command fast, but its work depends on the size of its keys.
    pub(crate) const UNBOUNDED: Flags = Flags::parse("unbounded");
    /// As `UNBOUNDED`, if a count follows the key.
    pub(crate) const TAKES_COUNT: Flags = Flags::parse("takes_count");
    /// The command deletes all keys of a database, so the audit trail has it.
    pub(crate) const FLUSHES: Flags = Flags::parse("flushes");
    /// The command runs on all shards, and succeeds if one of them responds.
    pub(crate) const ANY_SHARD: Flags = Flags::parse("any_shard");
    /// The command sends a message.
    pub(crate) const PUBLISHES: Flags = Flags::parse("publishes");
    /// The handler adds and removes in the other order than Redis sends the events.
    pub(crate) const REVERSES_EVENTS: Flags = Flags::parse("reverses_events");
    /// The command removes the entries of a stream by rank. An edit by name only ends pending states.
    pub(crate) const REMOVES_BY_RANK: Flags = Flags::parse("removes_by_rank");
    /// The command writes no key, but needs the right to write all.
    pub(crate) const NEEDS_ALL_KEYS: Flags = Flags::parse("needs_all_keys");
    /// CLIENT CACHING applies to the command after this one.
    pub(crate) const KEEPS_CACHING: Flags = Flags::parse("keeps_caching");
    /// On the cluster port, the command covers only the client's node.
    pub(crate) const PER_NODE: Flags = Flags::parse("per_node");
    /// Redis serves the command while it loads.
    pub(crate) const LOADING: Flags = Flags::parse("loading");
    /// The later commands of the connection depend on this one.
    pub(crate) const SETS_UP: Flags = Flags::parse("sets_up");
    /// A starting node replies at once. The reply has no data, and may send the client to another node.
    pub(crate) const NEVER_WAITS: Flags = Flags::parse("never_waits");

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

    /// Adds the flags of a container that hold for all its subcommands.
    pub(in crate::engine::commands) fn inherit(&mut self, container: Flags) {
        self.0 |= container.0
            & (Flags::KEEPS_CACHING.0 | Flags::PER_NODE.0 | Flags::SETS_UP.0 | Flags::NEVER_WAITS.0);
    }

    /// The names of the flags.
    pub(crate) fn names(self) -> impl Iterator<Item = &'static str> {
        FLAGS.into_iter().enumerate().filter(move |(at, _)| self.0 >> at & 1 == 1).map(|(_, name)| name)
    }

    /// The names of the categories.
    pub(crate) fn categories(self) -> Vec<&'static str> {
        let is_in = |(category, source): &(&str, &str)| match *category {
            "slow" => !self.has(Flags::parse(source)),
            "read" if self.has(Flags::parse("scripting")) => false,
            "dangerous" if self.has(Flags::ADMIN) => true,
            _ => self.has(Flags::parse(source)),
        };
        LISTED.into_iter().filter(is_in).map(|(category, _)| category).collect()
    }
}

const fn bit(name: &[u8]) -> u64 {
    let mut at = 0_usize;
    loop {
        let known = match at.checked_sub(FLAGS.len()) {
            None => FLAGS[at],
            Some(category) if category < CATEGORIES.len() => CATEGORIES[category],
            Some(rest) => TRAITS[rest - CATEGORIES.len()],
        };
        if name.eq_ignore_ascii_case(known.as_bytes()) {
            return 1 << at;
        }
        at += 1;
    }
}
