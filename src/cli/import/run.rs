//! Checks the two servers, and runs both passes over all databases.

use std::collections::BTreeMap;

use super::connect::{self, Address};
use super::link::Error;
use super::passes::Passes;
use super::report::Omission;
use super::store::Info;
use super::value::Words;
use crate::cli::arguments::import::Import;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::progress::Progress;
use crate::model::Database;
use crate::text::trim;

/// The digits at the start of a node's `run_id` that name its cluster.
const CLUSTER_DIGITS: usize = 32;

const SAME_STORE: &str = "the source and the target are the same store: give the Redis server as SOURCE, and a Kvorum \
     node as --url redis://HOST:PORT";

const CLUSTER_NODE: &str = "the source is a node of a Redis Cluster and has only a part of the keys: run the import with \
     --shard once for each primary that `redis-cli cluster nodes` lists";

const SENTINEL: &str =
    "the source is a Sentinel: give the server that `SENTINEL GET-MASTER-ADDR-BY-NAME` returns";

const EVICTED: &str = "the target is full and has evicted keys: raise its limit with `kvorum cluster settings \
     --max-bytes SIZE` or `--max-keys N`, and run the import again";

const MAY_EVICT: &str = "the target evicts keys when it is full, and the source does not: for queues and locks, run \
     `kvorum cluster settings --eviction noeviction`";

pub(crate) fn run(import: &Import) -> Result<Exit, Failure> {
    let address = Address::parse(trim(&import.source));
    let address = address.map_err(|reason| Failure::new(Exit::Usage, format!("SOURCE: {reason}")))?;
    let mut source = connect::source(import, &address)?;
    let mut target = connect::target(&import.server, &address)?;
    let (theirs, ours) = (source.info("default")?, target.info("default")?);
    check(&theirs, &ours, import.shard).map_err(|reason| Failure::new(Exit::Usage, reason))?;

    let mut passes = Passes::new(source, target, import.overwrite);
    if evicts(&ours) && !evicts(&theirs) {
        passes.report.warnings.push(MAY_EVICT.to_owned());
    }
    if theirs.number("number_of_functions") > 0 {
        let reason = "the source has functions: copy them with FUNCTION DUMP and FUNCTION RESTORE".to_owned();
        passes.report.omissions.push(Omission { database: None, key: None, reason });
    }
    let wanted = |info: &Info| {
        let mut databases = info.databases();
        databases.retain(|number, _| address.database.is_none_or(|only| only == *number));
        databases
    };
    let mut databases = wanted(&theirs);
    copy(&mut passes, &databases, ours.number("evicted_keys"))?;
    databases.extend(wanted(&passes.source.info("keyspace")?));
    compare(&mut passes, &databases)?;
    passes.report.print(import.server.json)
}

fn check(source: &Info, target: &Info, is_shard: bool) -> Result<(), &'static str> {
    let is_kvorum = source.text("server_name") == "kvorum";
    let identity = |info: &Info| info.text("run_id").chars().take(CLUSTER_DIGITS).collect::<String>();
    if identity(source) == identity(target) {
        Err(SAME_STORE)
    } else if [source.text("redis_mode"), source.text("server_mode")].contains(&"sentinel") {
        Err(SENTINEL)
    } else if source.number("cluster_enabled") == 1 && !is_kvorum && !is_shard {
        Err(CLUSTER_NODE)
    } else {
        Ok(())
    }
}

fn evicts(info: &Info) -> bool {
    info.text("maxmemory_policy") != "noeviction" && info.number("maxmemory") > 0
}

/// Stops at the first eviction, since further keys would only displace others.
fn copy(passes: &mut Passes, databases: &BTreeMap<u32, u64>, evicted: u64) -> Result<(), Failure> {
    let mut pages = Pages::new("copy", databases);
    for number in databases.keys() {
        // The comparison lists a database that the target lacks.
        if select(passes, *number)?.is_some() {
            continue;
        }
        passes.remove_temporary_keys()?;
        let copied = pages.visit(passes, |passes, keys| {
            passes.copy(keys)?;
            match passes.target.info("stats")?.number("evicted_keys") > evicted {
                true => Err(Failure::new(Exit::Refused, EVICTED)),
                false => Ok(()),
            }
        });
        // After a lost connection, the next run removes the temporary keys.
        if copied.as_ref().is_err_and(|failure| failure.exit == Exit::Unreachable) {
            return copied;
        }
        let removed = passes.remove_temporary_keys();
        copied.and(removed)?;
    }
    Ok(())
}

fn compare(passes: &mut Passes, databases: &BTreeMap<u32, u64>) -> Result<(), Failure> {
    let mut pages = Pages::new("compare", databases);
    for (number, keys) in databases {
        if let Some(reason) = select(passes, *number)? {
            let reason = format!("{reason}; keys in this database: {keys}");
            passes.report.omissions.push(Omission { database: Some(*number), key: None, reason });
            continue;
        }
        pages.visit(passes, Passes::compare)?;
        passes.find_surplus()?;
    }
    Ok(())
}

/// Selects a database, or returns why the target lacks it.
fn select(passes: &mut Passes, number: u32) -> Result<Option<String>, Failure> {
    if number as usize >= Database::COUNT {
        return Ok(Some(format!("Kvorum has the databases 0 to {}", Database::COUNT - 1)));
    }
    match passes.select(number) {
        Ok(()) => Ok(None),
        Err(Error::Key(reason)) => Ok(Some(reason)),
        Err(Error::Stop(failure)) => Err(failure),
    }
}

/// Scans the source, and shows the progress of a pass.
struct Pages {
    progress: Progress,
    done: u64,
    total: u64,
}

impl Pages {
    fn new(pass: &'static str, databases: &BTreeMap<u32, u64>) -> Pages {
        Pages { progress: Progress::of_keys(pass), done: 0, total: databases.values().sum() }
    }

    /// Passes each page of the selected database to `step`.
    fn visit(
        &mut self,
        passes: &mut Passes,
        step: impl Fn(&mut Passes, Words) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut cursor = Some("0".to_owned());
        while let Some(keys) = passes.source.scan(&mut cursor, "*")? {
            self.done += keys.len() as u64;
            step(passes, keys)?;
            self.progress.at(self.done.min(self.total), self.total);
        }
        Ok(())
    }
}
