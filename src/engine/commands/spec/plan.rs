//! Turns commands of clients into queries and commands of the store, and the results into replies.
//!
//! ```text
//! MGET a b   -> queries: get a, get b              -> shape: an array of two values
//! SET a 1 GET-> queries: get a, commands: set a    -> shape: the value before
//! ```
//!
//! A plan holds all commands of a pipeline or a transaction. Each command adds to it and returns a [`Shape`]. The
//! shapes take the results in the same order.

use std::iter::repeat_n;
use std::vec;

use crate::engine::commands::protocol::{Failure, Output};
use crate::engine::store::{Fault, View};
use crate::model::{Answer, Command, Found, Item, Outcome, Query, StoreLimits, Timestamp};

/// Queries and commands of the store. Their times, and those of their results, are by the wall clock.
#[derive(Debug)]
pub(crate) struct Plan {
    /// The queries.
    pub(crate) queries: Vec<Query>,
    /// For each query that follows a command, the number of commands before it. See [`positioned`].
    pub(crate) before: Vec<usize>,
    /// The commands.
    pub(crate) commands: Vec<Command>,
    /// Whether some commands belong together: if they lack room, none of them takes effect.
    pub(crate) is_unit: bool,
    /// Longest value that the store takes.
    pub(crate) max_value_bytes: u64,
}

impl Plan {
    /// An empty plan.
    pub(crate) fn new(max_value_bytes: u64) -> Plan {
        Plan {
            queries: Vec::new(),
            before: Vec::new(),
            commands: Vec::new(),
            is_unit: false,
            max_value_bytes,
        }
    }

    /// Runs the plan on a view.
    pub(crate) fn run(mut self, view: &mut View<'_>) -> Result<Results, Fault> {
        view.clock_offset.commands_to_cluster(&mut self.commands);
        let mut answers = Vec::with_capacity(self.queries.len());
        let mut outcomes = Vec::with_capacity(self.commands.len());
        let mut queries = positioned(self.queries, self.before).peekable();
        for (n, command) in self.commands.into_iter().enumerate() {
            while let Some((_, query)) = queries.next_if(|(before, _)| *before <= n) {
                answers.push(view.answer(&query)?);
            }
            outcomes.push(view.execute(command)?);
        }
        for (_, query) in queries {
            answers.push(view.answer(&query)?);
        }
        let mut now = view.now();
        view.clock_offset.results_to_wall(&mut answers, &mut outcomes, &mut now);
        Ok(Results::new(answers, outcomes, now))
    }

    /// Adds a query.
    pub(crate) fn ask(&mut self, query: Query) {
        self.queries.push(query);
        if !self.commands.is_empty() {
            self.before.push(self.commands.len());
        }
    }

    /// Adds a command.
    pub(crate) fn change(&mut self, command: Command) {
        self.commands.push(command);
    }
}

/// The queries of a plan, each with the number of commands before it.
pub(crate) fn positioned(queries: Vec<Query>, before: Vec<usize>) -> impl Iterator<Item = (usize, Query)> {
    repeat_n(0, queries.len() - before.len()).chain(before).zip(queries)
}

/// The results of a plan.
#[derive(Debug)]
pub(crate) struct Results {
    answers: vec::IntoIter<Answer>,
    outcomes: vec::IntoIter<Outcome>,
    /// The time at which the deadlines are read.
    pub(crate) now: Timestamp,
    /// The limits of the store, if it has rejected a command.
    pub(crate) exceeded: Option<StoreLimits>,
}

impl Results {
    /// The results in the order of the plan.
    pub(crate) fn new(answers: Vec<Answer>, outcomes: Vec<Outcome>, now: Timestamp) -> Results {
        Results { answers: answers.into_iter(), outcomes: outcomes.into_iter(), now, exceeded: None }
    }

    /// The next value, unless its key holds a collection.
    pub(crate) fn value(&mut self) -> Result<Option<Found>, Failure> {
        match self.answers.next() {
            Some(Answer::Value(found)) => Ok(found),
            Some(Answer::Collection(_)) => Err(Failure::WRONG_TYPE),
            _ => Ok(None),
        }
    }

    /// The next description.
    pub(crate) fn item(&mut self) -> Option<Item> {
        match self.answers.next() {
            Some(Answer::Item(item)) => item,
            _ => None,
        }
    }

    /// The next outcome, unless it is an error.
    pub(crate) fn outcome(&mut self) -> Result<Outcome, Failure> {
        match self.outcomes.next().unwrap_or(Outcome::Aborted) {
            Outcome::OutOfMemory => Err(Failure::full_store(self.exceeded.and_then(StoreLimits::advice))),
            outcome => Failure::of_outcome(&outcome).map_or(Ok(outcome), Err),
        }
    }

    /// The next outcomes, or the first error among them.
    pub(crate) fn outcomes(&mut self, count: i64) -> Result<Vec<Outcome>, Failure> {
        let outcomes: Vec<_> = (0..count).map(|_| self.outcome()).collect();
        outcomes.into_iter().collect()
    }
}

/// Writes a reply; the numbers are those of its [`Shape`].
pub(crate) type Render = fn(&mut Results, [i64; 2], &mut Output) -> Result<(), Failure>;

/// Turns the results of a command into its reply.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    render: Render,
    numbers: [i64; 2],
}

impl Shape {
    /// A reply that depends on the results alone.
    pub(crate) fn new(render: Render) -> Shape {
        Shape { render, numbers: [0; 2] }
    }

    /// A reply that depends on the request too.
    pub(crate) fn with(render: Render, numbers: [i64; 2]) -> Shape {
        Shape { render, numbers }
    }

    /// Writes the reply.
    pub(crate) fn render(&self, results: &mut Results, output: &mut Output) {
        if let Err(failure) = (self.render)(results, self.numbers, output) {
            output.fail(&failure);
        }
    }
}
