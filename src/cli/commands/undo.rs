//! `undo`: lists flushes and deletions by prefix, or shows what would return and then brings it back.

use std::collections::BTreeSet;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::time::Duration;

use serde_json::Value;

use super::moves::items;
use super::past::{self, explain, rfc3339};
use crate::cli::arguments::undo::{End, Undo as Arguments};
use crate::cli::client::exchange::Call;
use crate::cli::client::http::call_socket;
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::figures::{Unit, grouped, shown};
use crate::cli::terminal::input;
use crate::cli::terminal::output::{self, Table};
use crate::cli::terminal::progress::Progress;
use crate::model::{ClockOffset, Database, glob};
use crate::platform::text::{UndoCommand, shell_quoted};
use crate::raft::{Deletion, Flush, Losses, Moment, Past, PastError};
use crate::tools::import::undo::{Conflict, Fate, Options, Space, Tally, Undo, Verdict};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Each list shows the newest ones.
const MAX_ROWS: usize = 50;

pub(crate) fn undo(arguments: &Arguments) -> Result<Exit, Failure> {
    let moment = arguments.at.map(Moment::At).or(arguments.before_index.map(Moment::BeforeIndex));
    let past = past::open(&arguments.data_dir, None)?;
    let get = |path: &str| {
        let call = Call { method: "GET", path: path.to_owned(), ..Call::default() };
        call_socket(&arguments.data_dir, &call, TIMEOUT)?.success()?.json()
    };
    let stats = get("/v1/stats")?;
    let shards = if stats["shards"]["count"].as_u64() > Some(1) { get("/v1/shards")? } else { Value::Null };
    let exit = match moment {
        Some(moment) => {
            let live = &stats["store"];
            let may_evict = arguments.evict && live["eviction"] != "noeviction";
            let classes = if may_evict { get("/v1/eviction")?["classes"].take() } else { Value::Null };
            bring_back(arguments, past, moment, live, space(live, &classes["normal"]))?
        }
        None => list_losses(&past, &stats["undo"])?,
    };
    name_other_shards(arguments, &shards)?;
    Ok(exit)
}

fn list_losses(past: &Past, reach: &Value) -> Result<Exit, Failure> {
    let Losses { flushes, deletions, .. } =
        past.losses(reach["oldest_index"].as_u64().map_or(u64::MAX, |index| index + 1)).map_err(explain)?;
    let flushes = match past.applied(&flushes, &past::spare_bytes) {
        Err(error @ PastError::NoMemory) => {
            output::notice(&format!("warning: {error}, so the list may include flushes that were rejected"));
            flushes
        }
        applied => applied.map_err(explain)?,
    };
    output::line(&format!("Undo reaches back to {}.", shown(&reach["oldest_at"], Unit::Time)))?;
    if flushes.is_empty() && deletions.is_empty() {
        return output::line(
            "There was no flush or deletion by prefix since. For other mistakes, give the time before them with --at.",
        );
    }
    if !flushes.is_empty() {
        list_flushes(&flushes)?;
    }
    if !deletions.is_empty() {
        output::line("")?;
        list_deletions(&deletions)?;
    }
    Ok(Exit::Done)
}

fn list_deletions(deletions: &[Deletion]) -> Result<Exit, Failure> {
    let rows = deletions[deletions.len().saturating_sub(MAX_ROWS)..].iter().map(|deletion| {
        let Deletion { index, at, database, prefix, keys } = deletion;
        let pattern = shell_quoted(&glob::starting_with(prefix));
        [
            rfc3339(*at),
            grouped(*keys),
            format!("--before-index {index} --database {database} --match={pattern}"),
        ]
    });
    Table::new(["PREFIX DELETED AT", "KEYS", "UNDO WITH"]).rows(&rows.collect::<Vec<_>>())
}

fn list_flushes(flushes: &[Flush]) -> Result<Exit, Failure> {
    let rows = flushes[flushes.len().saturating_sub(MAX_ROWS)..].iter().map(|flush| {
        let names = Vec::from_iter(flush.databases.iter().map(Database::to_string));
        let only = if let [only] = &names[..] { format!(" --database {only}") } else { String::new() };
        [rfc3339(flush.at), names.join(","), format!("--before-index {}{only}", flush.index)]
    });
    Table::new(["FLUSHED AT", "DATABASES", "UNDO WITH"]).rows(&rows.collect::<Vec<_>>())
}

fn bring_back(
    arguments: &Arguments,
    past: Past,
    moment: Moment,
    live: &Value,
    space: Space,
) -> Result<Exit, Failure> {
    let mut flushes = past.flushes_after(moment).map_err(explain)?;
    // A merge doubles the jobs of a list that a rejected flush has left.
    if arguments.merge.is_some() {
        flushes = past.applied(&flushes, &past::spare_bytes).map_err(explain)?;
    }
    let mut rebuilt = past::rebuild(&past, moment, Progress::of_percent("replay").or_lines())?;
    if let Moment::BeforeIndex(_) = moment {
        past.advance_to_removal(&mut rebuilt, arguments.only.as_deref().map(OsStrExt::as_bytes))
            .map_err(explain)?;
    }

    let offset = past.clock_offset;
    drop(past);
    let options =
        options(arguments, space, flushes.into_iter().flat_map(|flush| flush.databases).collect(), offset);
    let mut undo = Undo::new(rebuilt.store(), options)?;
    let mut tally = undo.preview(&mut meter("compare"))?;
    if tally.0.is_empty() {
        output::line("The store had no such key at that time.")?;
        return Ok(Exit::Negative);
    }
    let store = rebuilt.store();
    let totals =
        |keys: &Value, bytes: &Value| format!("{} ({})", shown(keys, Unit::Count), shown(bytes, Unit::Bytes));
    output::table(&[
        (
            "keys then".to_owned(),
            format!(
                "{}, at {}",
                totals(&store.len().into(), &store.bytes().into()),
                rfc3339(offset.to_wall(store.now()))
            ),
        ),
        ("keys now".to_owned(), totals(&live["keys"], &live["bytes"])),
        ("limit".to_owned(), shown(&live["max_bytes"], Unit::BytesLimit)),
    ])?;
    print(&tally, "Plan", arguments, |fate| fate.writes() || fate.is_left())?;
    if arguments.dry_run {
        return Ok(Exit::Done);
    }
    if undo.has_writes() {
        let otherwise = "nothing has changed: add --yes to bring these keys back";
        if !arguments.yes && !input::confirmed("Bring these keys back?", otherwise)? {
            return Err(Failure::new(Exit::Negative, "nothing has changed"));
        }
        undo.remove_copies()?;
        let restored = undo.restore(&mut tally, &mut meter("restore"));
        print(&tally, "Result", arguments, Fate::is_left)?;
        restored?;
    } else {
        undo.remove_copies()?;
    }
    Ok(if tally.0.keys().any(Fate::is_left) { Exit::Negative } else { Exit::Done })
}

/// The space of the `live` store, once the `evictable` keys are gone.
fn space(live: &Value, evictable: &Value) -> Space {
    let number = |value: &Value| value.as_u64().unwrap_or(0);
    let kept = |figure| number(&live[figure]).saturating_sub(number(&evictable[figure]));
    Space {
        max_bytes: number(&live["max_bytes"]),
        max_keys: number(&live["max_keys"]),
        bytes: kept("bytes"),
        keys: kept("keys"),
    }
}

fn options(
    arguments: &Arguments,
    space: Space,
    flushed: BTreeSet<Database>,
    clock_offset: ClockOffset,
) -> Options {
    let database =
        |number: Option<u8>| number.map(|number| Database::new(number).expect("the parser has checked it"));
    Options {
        data_dir: arguments.data_dir.clone(),
        only: arguments.only.clone().map(OsStringExt::into_vec),
        pattern: arguments.pattern.clone(),
        database: database(arguments.database),
        into: database(arguments.into_database),
        conflict: match arguments.merge {
            Some(End::Left) => Conflict::MergeLeft,
            Some(End::Right) => Conflict::MergeRight,
            None if arguments.overwrite => Conflict::Overwrite,
            None => Conflict::Keep,
        },
        evicts: arguments.evict,
        space,
        flushed,
        clock_offset,
    }
}

fn meter(step: &'static str) -> impl FnMut(u64, u64) {
    let mut progress = Progress::of_keys(step).or_lines();
    move |done, total| progress.at(done, total)
}

fn print(
    tally: &Tally,
    title: &str,
    arguments: &Arguments,
    names_keys: fn(&Fate) -> bool,
) -> Result<(), Failure> {
    output::line("")?;
    output::title(title)?;
    for (fate, count) in &tally.0 {
        let (name, advice) = describe(fate, arguments);
        let size = shown(&count.bytes.into(), Unit::Bytes);
        output::line(&format!("{name}: {} ({size}){advice}", grouped(count.keys)))?;
        if names_keys(fate) {
            for (key, kind) in &count.examples {
                output::line(&format!(
                    "  db {:<2} {:<6} {}",
                    key.database().number(),
                    kind.name(),
                    key::bytes(key.as_bytes())
                ))?;
            }
            if let more @ 1.. = count.keys - count.examples.len() as u64 {
                output::line(&format!("  and {} more", grouped(more)))?;
            }
        }
    }
    Ok(())
}

/// The name of a fate, and its remedy.
fn describe<'a>(fate: &'a Fate, arguments: &Arguments) -> (&'a str, &'static str) {
    const BESIDE: &str = "; use --into-database or --overwrite";
    match fate {
        Fate::Judged(Verdict::Restored) => ("restored", ""),
        Fate::Judged(Verdict::Merged) => ("written since, merged", ""),
        Fate::Judged(Verdict::Overwritten) => ("written since, overwritten", ""),
        Fate::Judged(Verdict::Equal) => ("already equal", ""),
        Fate::Judged(Verdict::Undone) => ("restored by an earlier undo", ""),
        Fate::Judged(Verdict::Expired) => ("expired since", ""),
        Fate::Judged(Verdict::Differs) => ("written since, left alone", BESIDE),
        Fate::Judged(Verdict::Mergeable) => {
            ("written since, not merged", "; use --merge left or --merge right")
        }
        Fate::Judged(Verdict::Overlaps) => ("still holding old elements, not merged", BESIDE),
        Fate::Judged(Verdict::UndoneOtherwise) => ("restored from another moment, left alone", BESIDE),
        Fate::NoRoom if arguments.evict => ("no room", "; raise the limit with `kvorum cluster settings`"),
        Fate::NoRoom => ("no room", "; use --evict, or raise the limit with `kvorum cluster settings`"),
        Fate::HeldBack => {
            ("held back, because it names a key that is not back", "; make room and repeat, or use --only")
        }
        Fate::Failed(error) => (error, ""),
    }
}

fn name_other_shards(arguments: &Arguments, view: &Value) -> Result<(), Failure> {
    let Some(own) = view["shard"].as_u64() else { return Ok(()) };
    let command = UndoCommand::new(&arguments.data_dir);
    let place = if command.is_local() { " on a node of each, with its data directory" } else { "" };
    // Each shard has a log of its own, so an index means nothing to the others.
    let (purpose, options) = match arguments.at {
        Some(at) => ("For the others", format!(" --at {}{}", rfc3339(at), repeated_options(arguments))),
        None => ("To list the flushes of the others", String::new()),
    };
    output::line(&format!("\nThis covers only shard {own}. {purpose}, run{place}:"))?;
    for id in items(&view["shards"]).iter().filter_map(|shard| shard["id"].as_u64()).filter(|id| *id != own) {
        output::line(&format!("  {}{options}  # shard {id}", command.for_shard(id as u8)))?;
    }
    Ok(())
}

fn repeated_options(arguments: &Arguments) -> String {
    let merge = arguments.merge.map(|end| if matches!(end, End::Left) { "left" } else { "right" });
    let values = [
        ("only", arguments.only.as_ref().map(|only| key::bytes(only.as_bytes()))),
        ("match", arguments.pattern.clone()),
        ("database", arguments.database.map(|number| number.to_string())),
        ("into-database", arguments.into_database.map(|number| number.to_string())),
        ("merge", merge.map(str::to_owned)),
    ];
    let flags = [
        ("overwrite", arguments.overwrite),
        ("evict", arguments.evict),
        ("dry-run", arguments.dry_run),
        ("yes", arguments.yes),
    ];
    let values =
        values.into_iter().filter_map(|(name, value)| Some(format!(" --{name}={}", shell_quoted(&value?))));
    values
        .chain(flags.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| format!(" --{name}")))
        .collect()
}
