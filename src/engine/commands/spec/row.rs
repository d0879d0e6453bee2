//! A row of the table of commands, and its builder.

use std::time::Duration;

use super::control::Control;
use super::event::Event;
use super::flags::Flags;
use super::keys::Keys;
use super::plan::{Plan, Shape};
use super::wait::Wait;
use crate::engine::commands::leader::Leader;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::store::View;
use crate::model::{Demand, Kind};

/// Turns a request into queries and commands of the store. `None`: with these options the command needs its handler.
pub(crate) type Planner = fn(&Request<'_>, &mut Plan) -> Result<Option<Shape>, Failure>;

/// Runs a command on a view, and writes one reply. After an error the reply so far is discarded.
pub(crate) type Handler = fn(&Request<'_>, &mut View<'_>, &mut Output) -> Result<(), Failure>;

/// As [`Handler`], for a command that runs only in a round.
pub(crate) type LeaderHandler =
    fn(&Request<'_>, &mut View<'_>, &Leader<'_>, &mut Output) -> Result<(), Failure>;

/// Returns the position of each key of a request, with the access to it.
pub(crate) type KeyFinder = fn(&Request<'_>) -> Vec<(usize, &'static str)>;

/// The ways in which a command needs the Lua interpreter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scripting {
    BySource,
    BySha,
    Load,
    Function,
    /// Its leader handler changes the libraries of functions. With shards, it runs on shard 0, and the others copy.
    Libraries,
}

/// How a command runs when there are several shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Spread {
    /// On the shard of its keys, which must share a hash slot.
    Slot,
    /// On the shards of its keys, which are all its arguments.
    Keys,
    /// As `Slot`, for pairs of a key and a value. Under a `split` rule, on the shards of its keys.
    Pairs,
    /// On the shard of its channel.
    Channel,
    /// On every shard that owns hash slots.
    Keyspace,
    /// On every shard.
    Shards,
}

/// Commands that share a chapter of the documentation.
#[derive(Clone, Copy)]
pub(crate) struct Family {
    group: &'static str,
    rows: &'static [Spec],
}

/// One command, or one subcommand.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Spec {
    /// Its name in small letters: `get`, `client|list`.
    pub(crate) name: &'static str,
    /// The number of words with its name. Negative: at least as many.
    pub(crate) arity: i64,
    /// Its arguments.
    pub(crate) syntax: &'static str,
    /// The version of Redis that had it first.
    pub(crate) since: &'static str,
    /// Its chapter in the documentation.
    pub(crate) group: &'static str,
    pub(crate) flags: Flags,
    pub(crate) summary: &'static str,
    keys: [Option<Keys>; 2],
    pub(crate) planner: Option<Planner>,
    pub(crate) handler: Option<Handler>,
    pub(crate) leader_handler: Option<LeaderHandler>,
    pub(crate) scripting: Option<Scripting>,
    /// Set if the connection runs it. A handler beside it serves scripts.
    pub(crate) control: Option<Control>,
    pub(crate) blocking: Option<Blocking>,
    /// The number of elements that a request takes from each key, if it works only on those and replies with them.
    pub(crate) element_count: Option<fn(&Request<'_>) -> Option<usize>>,
    pub(crate) spread: Spread,
    /// The access to each kind of keys that have no fixed place among its words.
    pub(crate) other_keys: &'static [&'static str],
    /// Finds its keys for COMMAND GETKEYS, if its options decide them or the access to them.
    pub(crate) key_finder: Option<KeyFinder>,
    /// The policies for its request and its response, unless they follow from `spread`.
    routing: Option<(&'static str, &'static str)>,
    /// The event for a key that it adds to or overwrites. Without one, a string has the events of a plain write.
    pub(crate) addition: Option<Event>,
    /// The event for a key from which it removes elements.
    pub(crate) removal: Option<Event>,
    /// Whether its second word, if there is one, names a subcommand.
    pub(crate) has_subcommands: bool,
    /// Its place in the table.
    pub(crate) number: usize,
}

/// How a command waits. Its handler does not wait: it replies with a null, and the connection runs it again once one of
/// its first keys has elements.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Blocking {
    /// It waits for keys of this type. A negative position of the timeout counts from the end of the command.
    Always { kind: Kind, timeout_at: isize },
    /// Its options decide whether it waits.
    Optional(fn(&Request<'_>) -> Option<Wait>),
}

/// Begins a row. `flags` has the flags and categories, separated by spaces.
pub(crate) const fn row(
    name: &'static str,
    arity: i64,
    syntax: &'static str,
    since: &'static str,
    flags: &str,
) -> Spec {
    Spec {
        name,
        arity,
        syntax,
        since,
        group: "",
        flags: Flags::parse(flags),
        summary: "",
        keys: [None; 2],
        planner: None,
        handler: None,
        leader_handler: None,
        scripting: None,
        control: None,
        blocking: None,
        element_count: None,
        spread: Spread::Slot,
        other_keys: &[],
        key_finder: None,
        routing: None,
        addition: None,
        removal: None,
        has_subcommands: false,
        number: 0,
    }
}

impl Family {
    pub(crate) const fn new(group: &'static str, rows: &'static [Spec]) -> Family {
        Family { group, rows }
    }

    pub(crate) fn specs(&self) -> impl Iterator<Item = Spec> {
        self.rows.iter().map(|row| Spec { group: self.group, ..*row })
    }
}

impl Spec {
    pub(crate) const fn summary(self, summary: &'static str) -> Spec {
        Spec { summary, ..self }
    }

    /// Adds the key at a position.
    pub(crate) const fn key(self, at: i64, access: &'static str) -> Spec {
        self.keys(at, at, 1, access)
    }

    /// Adds a range of keys. A negative `last` counts from the end of the command.
    pub(crate) const fn keys(self, first: i64, last: i64, step: i64, access: &'static str) -> Spec {
        self.with_keys(Keys { first, last: Some(last), step, access, are_streams: false, options: &[] })
    }

    /// Adds the keys that follow their number, which stands at this position.
    pub(crate) const fn counted_keys(self, at: i64, access: &'static str) -> Spec {
        self.with_keys(Keys { first: at, last: None, step: 1, access, are_streams: false, options: &[] })
    }

    /// As [`Spec::counted_keys`], with a value after each key.
    pub(crate) const fn counted_pairs(self, at: i64, access: &'static str) -> Spec {
        self.with_keys(Keys { first: at, last: None, step: 2, access, are_streams: false, options: &[] })
    }

    /// Adds the key that follows one of these options, which stand at this position or later.
    pub(crate) const fn option_key(
        self,
        options: &'static [&'static str],
        from: i64,
        access: &'static str,
    ) -> Spec {
        self.with_keys(Keys { first: from, last: None, step: 1, access, are_streams: false, options })
    }

    /// Adds the keys that follow the word STREAMS, which stands at this position or later.
    pub(crate) const fn stream_keys(self, from: i64, access: &'static str) -> Spec {
        self.with_keys(Keys { first: from, last: None, step: 1, access, are_streams: true, options: &[] })
    }

    pub(crate) const fn blocks_if(self, wait: fn(&Request<'_>) -> Option<Wait>) -> Spec {
        Spec { blocking: Some(Blocking::Optional(wait)), ..self }
    }

    pub(crate) const fn blocks(self, kind: Kind, timeout_at: isize) -> Spec {
        Spec { blocking: Some(Blocking::Always { kind, timeout_at }), ..self }
    }

    pub(crate) const fn takes_elements(self, count: fn(&Request<'_>) -> Option<usize>) -> Spec {
        Spec { element_count: Some(count), ..self }
    }

    pub(crate) const fn takes_one(self) -> Spec {
        self.takes_elements(|_| Some(1))
    }

    pub(crate) const fn spread(self, spread: Spread) -> Spec {
        Spec { spread, ..self }
    }

    pub(crate) const fn other_keys(self, other_keys: &'static [&'static str]) -> Spec {
        Spec { other_keys, ..self }
    }

    pub(crate) const fn find_keys(self, finder: KeyFinder) -> Spec {
        Spec { key_finder: Some(finder), ..self }
    }

    /// Tells cluster clients where to send it, and how to join the replies. An empty policy is the default.
    pub(crate) const fn routed(self, request: &'static str, response: &'static str) -> Spec {
        Spec { routing: Some((request, response)), ..self }
    }

    pub(crate) const fn adds(self, event: &'static str) -> Spec {
        Spec { addition: Some(Event::Fixed(event)), ..self }
    }

    pub(crate) const fn adds_by(self, choose: fn(&Request<'_>) -> &'static str) -> Spec {
        Spec { addition: Some(Event::Chosen(choose)), ..self }
    }

    pub(crate) const fn removes(self, event: &'static str) -> Spec {
        Spec { removal: Some(Event::Fixed(event)), ..self }
    }

    pub(crate) const fn removes_by(self, choose: fn(&Request<'_>) -> &'static str) -> Spec {
        Spec { removal: Some(Event::Chosen(choose)), ..self }
    }

    pub(crate) const fn plan(self, planner: Planner) -> Spec {
        Spec { planner: Some(planner), ..self }
    }

    pub(crate) const fn run(self, handler: Handler) -> Spec {
        Spec { handler: Some(handler), ..self }
    }

    pub(crate) const fn on_leader(self, handler: LeaderHandler) -> Spec {
        Spec { leader_handler: Some(handler), ..self }
    }

    pub(crate) const fn script(self, scripting: Scripting) -> Spec {
        Spec { scripting: Some(scripting), ..self }
    }

    pub(crate) const fn control(self, control: Control) -> Spec {
        Spec { control: Some(control), ..self }
    }

    const fn with_keys(mut self, keys: Keys) -> Spec {
        self.keys[self.keys[0].is_some() as usize] = Some(keys);
        self
    }

    /// The keys that the table knows. A handler may open others too.
    pub(crate) fn declared_keys(&self) -> impl Iterator<Item = &Keys> {
        self.keys.iter().flatten()
    }

    /// Whether it is atomic on keys that may be more than one.
    pub(crate) fn joins_keys(&self) -> bool {
        matches!(self.spread, Spread::Slot | Spread::Pairs)
            && matches!(self.keys, [Some(keys), second] if second.is_some() || keys.last != Some(keys.first))
    }

    /// Whether it works on a collection, and so only on the keys that it declares.
    pub(crate) fn is_on_collections(&self) -> bool {
        matches!(self.group, "hash" | "list" | "set" | "sorted-set" | "stream")
    }

    /// Whether each shard can run it with its own keys.
    pub(crate) fn is_divisible(&self) -> bool {
        matches!(self.spread, Spread::Keys | Spread::Pairs)
    }

    /// Whether the command takes this number of words.
    pub(crate) fn takes(&self, words: usize) -> bool {
        let words = words as i64;
        if self.arity < 0 { words >= -self.arity } else { words == self.arity }
    }

    /// Whether it only leads to its subcommands.
    pub(crate) fn is_container(&self) -> bool {
        self.control == Some(Control::Container)
    }

    pub(crate) fn writes(&self) -> bool {
        self.flags.has(Flags::WRITE)
    }

    /// Whether it may use the reserve of a full store. Redis exempts the same commands from its limit, except for the
    /// moves between lists, with which many queues take a job.
    pub(crate) fn drains(&self) -> bool {
        !self.flags.has(Flags::DENY_OOM) || self.flags.has(Flags::DRAINS)
    }

    /// Whether it may read keys that it does not declare.
    pub(crate) fn reads_other_keys(&self) -> bool {
        self.scripting.is_some() || !self.other_keys.is_empty()
    }

    /// Whether it takes values out of a key at once, and so competes with blocked clients.
    pub(crate) fn pops(&self) -> bool {
        self.writes() && self.blocking.is_none() && self.keys[0].is_some_and(|keys| keys.is_taken_from())
    }

    /// The hints for cluster clients and proxies.
    pub(crate) fn tips(&self) -> Vec<String> {
        let (request, response) = self.routing.unwrap_or(match self.spread {
            Spread::Slot | Spread::Channel => ("", ""),
            Spread::Keys => ("multi_shard", "agg_sum"),
            Spread::Pairs => ("multi_shard", "all_succeeded"),
            Spread::Keyspace if !self.writes() => ("all_shards", "agg_sum"),
            Spread::Keyspace => ("all_shards", "all_succeeded"),
            Spread::Shards => ("all_nodes", "all_succeeded"),
        });
        let tips = [
            self.flags.has(Flags::RANDOM).then(|| "nondeterministic_output".to_owned()),
            (!request.is_empty()).then(|| format!("request_policy:{request}")),
            (!response.is_empty()).then(|| format!("response_policy:{response}")),
            self.flags.has(Flags::UNORDERED).then(|| "nondeterministic_output_order".to_owned()),
        ];
        tips.into_iter().flatten().collect()
    }

    pub(crate) fn changes_libraries(&self) -> bool {
        self.scripting == Some(Scripting::Libraries)
    }

    /// Whether no other node can evaluate it.
    pub(crate) fn needs_leader(&self) -> bool {
        self.writes() || self.leader_handler.is_some() || self.scripting.is_some()
    }

    /// Whether a client's call may add to the log.
    pub(crate) fn may_write(&self) -> bool {
        self.control.is_none() && self.needs_leader() && !self.flags.has(Flags::READ_ONLY)
    }

    /// Whether a request needs a connection that can wait.
    pub(crate) fn may_block(&self, request: &Request<'_>) -> bool {
        match self.blocking {
            Some(Blocking::Optional(wait)) => wait(request).is_some(),
            blocking => blocking.is_some(),
        }
    }

    /// Whether every request needs a connection that can wait.
    pub(crate) fn always_blocks(&self) -> bool {
        matches!(self.blocking, Some(Blocking::Always { .. }))
    }

    /// Whether it is a blocking pop that leaves its elements nowhere else, as a move or a consumer group does.
    pub(crate) fn is_blocking_pop(&self) -> bool {
        self.always_blocks() && self.keys[1].is_none()
    }

    /// The wait of a request. `None` if its handler replies at once, whatever its keys hold.
    pub(crate) fn wait(&self, request: &Request<'_>) -> Option<Wait> {
        let (kind, timeout_at) = match self.blocking? {
            Blocking::Always { kind, timeout_at } => (kind, timeout_at),
            Blocking::Optional(wait) => return wait(request),
        };
        let at = if timeout_at < 0 { request.len() } else { 0 }.saturating_add_signed(timeout_at);
        let timeout = Blocking::parse_timeout(request.word(at)).ok()?;
        let positions = self.declared_keys().take(1).flat_map(|keys| keys.positions(request));
        let demands = positions.filter_map(|at| Some((request.key(at).ok()?, Demand::Elements(kind))));
        Some(Wait { timeout, demands: demands.collect(), poll_interval: None, unresolved: Vec::new() })
    }
}

impl Blocking {
    /// Reads seconds, and rounds them up to milliseconds.
    pub(crate) fn parse_timeout(word: &[u8]) -> Result<Option<Duration>, Failure> {
        let seconds = str::from_utf8(word).ok().and_then(|word| word.parse::<f64>().ok());
        let seconds = seconds.filter(|seconds| !seconds.is_nan());
        let millis = (seconds.ok_or(Failure::of("ERR timeout is not a float or out of range"))? * 1e3).ceil();
        match millis {
            ..0.0 => Err(Failure::of("ERR timeout is negative")),
            0.0 => Ok(None),
            ..9.2e18 => Ok(Some(Duration::from_millis(millis as u64))),
            _ => Err(Failure::of("ERR timeout is out of range")),
        }
    }
}
