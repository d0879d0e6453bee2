//! `export`: converts a backup of all shards into an RDB file.

use std::io::{self, IsTerminal, Write};
use std::path::Path;

use serde_json::json;

use super::backup::{Arriving, check_free, download};
use super::download::Request;
use super::files::{failed, of_snapshot};
use crate::cli::arguments::import::{Export, Reader};
use crate::cli::arguments::server::Server;
use crate::cli::client::http::document;
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::figures::grouped;
use crate::cli::terminal::output;
use crate::cli::terminal::progress::Progress;
use crate::engine::rdb::{Dialect, Writer};
use crate::engine::store::Collection;
use crate::model::{ClockOffset, HashSlot};
use crate::platform::disk::{Real, create_shared};
use crate::storage::snapshot::{Content, read_contents, verify_backup};

const NO_FUNCTIONS: &str = "there are functions, which Redis has from 7.0 on: use --for redis-7.0";

const NAME_THE_READER: &str = "a hash has fields with a TTL, which Redis and Valkey store differently: add --for redis \
     (7.4 or later) or --for valkey (9 or later)";

const NAME_THE_VERSION: &str = "has a length that newer servers encode differently, and they crash on this file: for \
     Redis from 8.8 use --for redis-8.8, and for Valkey from 9.1 use --for valkey-9.1";

pub(crate) fn export(export: &Export) -> Result<Exit, Failure> {
    let Export { file, reader, from, local, force, server } = export;
    let is_piped = file.as_os_str() == "-";
    if is_piped && io::stdout().is_terminal() {
        let message = "cannot write an RDB file to a terminal: redirect the output or specify a file";
        return Err(Failure::new(Exit::Usage, message));
    }
    check_free(file, *force || is_piped)?;
    let beside =
        if is_piped { std::env::temp_dir().join("kvorum") } else { file.with_added_extension("backup") };
    let request = Request::new(server, *local);
    let (fetched, noted_offset) = from.is_none().then(|| download(&request, &beside)).transpose()?.unzip();
    let backup = from.as_deref().or(fetched.as_ref().map(Arriving::path)).expect("one of the two is set");
    if from.is_some() || *local {
        warn_if_partial(backup)?;
    }
    let dialect = reader.map_or(Dialect::Common, |reader| match reader {
        Reader::Redis5 => Dialect::Redis5,
        Reader::Redis70 => Dialect::Redis7,
        Reader::Redis => Dialect::Redis,
        Reader::Valkey => Dialect::Valkey,
        Reader::Redis88 => Dialect::Redis88,
        Reader::Valkey91 => Dialect::Valkey91,
    });
    let offset = noted_offset.map(|noted| noted.map_or_else(|| clock_offset(server), Ok)).transpose()?;
    if is_piped {
        let to_stdout = |error| failed(Path::new("standard output"), &error);
        convert(backup, dialect, offset, &mut |piece| io::stdout().write_all(piece).map_err(to_stdout))?;
        return io::stdout().flush().map(|()| Exit::Done).map_err(to_stdout);
    }
    let mut arriving = Arriving::create_with(file, create_shared)?;
    let keys = convert(backup, dialect, offset, &mut |piece| arriving.write(piece))?;
    arriving.publish(file)?;
    match server.json {
        true => output::line(&json!({ "file": file.display().to_string(), "keys": keys }).to_string()),
        false => output::line(&format!("{}: exported {} keys", file.display(), grouped(keys))),
    }
}

fn clock_offset(server: &Server) -> Result<ClockOffset, Failure> {
    let stats = document(server, "GET", "/v1/stats", None)?;
    let millis = |field: &str| stats["raft"][field].as_i64();
    Ok(ClockOffset::from_millis(millis("voters_clock_offset_ms").or(millis("clock_offset_ms")).unwrap_or(0)))
}

/// The snapshot of one node lacks the keys of other shards.
fn warn_if_partial(backup: &Path) -> Result<(), Failure> {
    let shards =
        verify_backup(&Real, backup).map_err(|error| Failure::of(of_snapshot(&error), &error))?.shards;
    if let [shard] = shards[..]
        && shard.slots < HashSlot::all().count()
    {
        output::notice(&format!("warning: the export has only the keys of shard {}", shard.id));
    }
    Ok(())
}

/// Returns the number of keys. Without the `offset` of a node, it takes the one that the backup records.
fn convert(
    backup: &Path,
    dialect: Dialect,
    offset: Option<ClockOffset>,
    write: &mut dyn FnMut(&[u8]) -> Result<(), Failure>,
) -> Result<u64, Failure> {
    let mut writer = Writer::new(dialect, offset.unwrap_or_default(), write);
    let mut recorded = ClockOffset::default();
    let mut progress = Progress::new("export");
    let (mut keys, mut written) = (0, Ok(()));
    let read = read_contents(&Real, backup, &mut |done, of| progress.at(done, of), &mut |content| {
        written = match content {
            Content::Library(_) if dialect != dialect.with_functions() => {
                Err(Failure::new(Exit::Usage, NO_FUNCTIONS))
            }
            Content::AnnounceCluster(is_on) => writer.announce_cluster(is_on),
            Content::ClockOffset(found) => {
                recorded = if offset.is_none() { found } else { ClockOffset::default() };
                Ok(())
            }
            Content::Library(source) => writer.library(source),
            Content::Entry(_, _, entry)
                if dialect != dialect.with_field_deadlines()
                    && entry.collection().is_some_and(Collection::has_deadlines) =>
            {
                Err(Failure::new(Exit::Usage, NAME_THE_READER))
            }
            Content::Entry(database, key, entry) => {
                if writer.excludes_newer_servers(&entry) {
                    let name = key::bytes(key);
                    output::notice(&format!(
                        "warning: a field or value of the stream {name} {NAME_THE_VERSION}"
                    ));
                }
                keys += 1;
                writer.entry(database, key, &entry.shifted(recorded))
            }
        };
        written.is_ok()
    });
    written?;
    read.map_err(|error| Failure::of(of_snapshot(&error), &error))?;
    writer.finish().map(|()| keys)
}
