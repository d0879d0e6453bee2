//! Runs the passes over all databases of one server, or of all primaries of a Redis Cluster.

use std::collections::{BTreeMap, BTreeSet};

use super::error::{Error, KeyError};
use super::options::{Meter, Options, Progress, Unit};
use super::passes::Passes;
use super::report::{Omission, Report};
use super::server::layout::Layout;
use super::server::order::Turn;
use super::server::store::Store;
use super::server::value::{Detail, Words};
use super::server::{libraries, sources};
use crate::model::Database;

/// An import with ordinary commands.
pub(super) struct Copy {
    pub(super) passes: Passes,
    /// The sources beside the one that `passes` reads now.
    others: Vec<Store>,
    only_database: Option<u32>,
    /// The databases that a pass has found.
    databases: BTreeSet<u32>,
    progress: Progress,
}

impl Copy {
    /// There must be a source.
    pub(super) fn new(
        options: &Options,
        mut sources: Vec<Store>,
        mut target: Store,
        only_database: Option<u32>,
    ) -> Result<Copy, Error> {
        let layout = Layout::read(&mut target)?;
        let passes = Passes::new(sources.remove(0), target, layout, options);
        Ok(Copy {
            passes,
            others: sources,
            only_database,
            databases: BTreeSet::new(),
            progress: options.progress,
        })
    }

    /// Prepares the comparison after a replication: the target must have the functions, and no keys of its own.
    pub(super) fn expect_replica(&mut self) -> Result<(), Error> {
        self.databases.extend(self.only_database.map_or(0..=Database::COUNT as u32 - 1, |only| only..=only));
        self.passes.detail = Detail::Replicated;
        copy_libraries(&mut self.passes)
    }

    pub(super) fn copy(&mut self) -> Result<(), Error> {
        let evicted = self.passes.target.info("stats")?.number("evicted_keys");
        let progress = self.progress;
        self.each_source(|passes, databases| {
            copy_libraries(passes)?;
            copy(passes, databases, Turn::Data, evicted, progress)
        })?;
        while let Some(turn) = self.passes.turns.pop_first() {
            self.each_source(|passes, databases| copy(passes, databases, turn, evicted, progress))?;
        }
        Ok(())
    }

    /// Returns the report of all passes so far, and forgets them.
    pub(super) fn compare(&mut self) -> Result<Report, Error> {
        let progress = self.progress;
        self.each_source(|passes, databases| compare(passes, databases, progress))?;
        for number in &self.databases {
            if let Ok(database) = Database::new(*number) {
                self.passes.find_surplus(database)?;
            }
        }
        Ok(self.passes.take_report())
    }

    fn each_source(
        &mut self,
        pass: impl Fn(&mut Passes, &BTreeMap<u32, u64>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for _ in 0..=self.others.len() {
            let databases = sources::databases(&mut self.passes.source, self.only_database)?;
            self.databases.extend(databases.keys());
            pass(&mut self.passes, &databases)?;
            sources::check_link(&self.passes.source.info("default")?)?;
            if let Some(next) = self.others.pop() {
                self.others.insert(0, std::mem::replace(&mut self.passes.source, next));
            }
        }
        Ok(())
    }
}

fn copy_libraries(passes: &mut Passes) -> Result<(), Error> {
    let Passes { source, target, report, overwrite, pattern: None, .. } = passes else { return Ok(()) };
    if source.info("memory")?.number("number_of_functions") == 0 {
        return Ok(());
    }
    match libraries::list(&mut source.link) {
        Ok(all) => all.iter().try_for_each(|one| libraries::copy(one, &mut target.link, *overwrite, report)),
        Err(error) => {
            error.into_reason().map(|reason| report.omit(format!("the source has functions, but {reason}")))
        }
    }
}

/// Stops at the first eviction, since further keys would only displace others.
fn copy(
    passes: &mut Passes,
    databases: &BTreeMap<u32, u64>,
    turn: Turn,
    evicted: u64,
    progress: Progress,
) -> Result<(), Error> {
    let mut pages = Pages::new(progress("copy", Unit::Keys), databases);
    for number in databases.keys() {
        // The comparison lists a database that the target lacks.
        if select(passes, *number)?.is_some() {
            continue;
        }
        passes.remove_temporary_keys()?;
        let copied = pages.visit(passes, |passes, keys| {
            passes.copy(keys, turn)?;
            passes.target.check_evictions(evicted)
        });
        // After a lost connection, the next run removes the temporary keys.
        if copied.as_ref().is_err_and(Error::is_unreachable) {
            return copied;
        }
        let removed = passes.remove_temporary_keys();
        copied.and(removed)?;
    }
    Ok(())
}

fn compare(passes: &mut Passes, databases: &BTreeMap<u32, u64>, progress: Progress) -> Result<(), Error> {
    let mut pages = Pages::new(progress("compare", Unit::Keys), databases);
    for (number, keys) in databases {
        if let Some(reason) = select(passes, *number)? {
            let reason = format!("{reason}; keys in this database: {keys}");
            passes.report.omissions.push(Omission { database: Some(*number), key: None, reason });
            continue;
        }
        pages.visit(passes, Passes::compare)?;
    }
    Ok(())
}

/// Selects a database, or returns why the target lacks it.
fn select(passes: &mut Passes, number: u32) -> Result<Option<String>, Error> {
    let selected = Database::new(number)
        .map_err(|_| KeyError::from(super::server::write::no_database()))
        .and_then(|database| passes.select(database));
    selected.err().map(KeyError::into_reason).transpose()
}

/// Scans the source, and shows the progress of a pass.
struct Pages {
    meter: Meter,
    done: u64,
    total: u64,
}

impl Pages {
    fn new(meter: Meter, databases: &BTreeMap<u32, u64>) -> Pages {
        Pages { meter, done: 0, total: databases.values().sum() }
    }

    /// Passes each page of the selected database to `step`.
    fn visit(
        &mut self,
        passes: &mut Passes,
        step: impl Fn(&mut Passes, Words) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut cursor = Some("0".to_owned());
        let pattern = passes.pattern.clone().unwrap_or_else(|| "*".to_owned());
        while let Some(keys) = passes.source.scan(&mut cursor, &pattern)? {
            self.done += keys.len() as u64;
            step(passes, keys)?;
            (self.meter)(self.done.min(self.total), self.total);
        }
        Ok(())
    }
}
