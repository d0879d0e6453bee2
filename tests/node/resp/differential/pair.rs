//! A node and a redis-server that receive the same commands.

use std::path::PathBuf;

use tempfile::TempDir;

use super::generate::words;
use super::reply::{Outcome, ask, play, play_in_scripts};
use super::rule::Rule;
use super::suites::{Peer, REDIS_7_2};
use crate::harness::layout::{Deployment, Layout, layouts};
use crate::harness::link::{Link, Words};
use crate::harness::redis::Redis;
use crate::harness::reply::Reply;
use crate::harness::require::skip;

const SETTINGS: [(&str, &str); 3] =
    [("store.max_value_bytes", "1MiB"), ("wal.durability", "interval"), ("scripts.max_time_ms", "20000")];

const DATABASES: usize = 16;

/// The maximum characters of a command or a reply in a report.
const SHOWN: usize = 400;

/// Both servers, with a connection to each.
pub(super) struct Pair {
    pub(super) ours: Link,
    pub(super) theirs: Link,
    /// Whether [`Pair::compare`] sends each data command from a script.
    pub(super) uses_scripts: bool,
    servers: (Deployment, Redis, TempDir),
}

impl Pair {
    /// A new redis-server beside each layout.
    pub(super) fn on_layouts(redis_server: PathBuf) -> impl Iterator<Item = Pair> {
        layouts(&SETTINGS).map(move |mut node| {
            let directory = tempfile::tempdir().expect("a directory");
            let redis = Redis::start(&redis_server, directory.path());
            Pair {
                ours: Link::to_node(&mut node),
                theirs: redis.connect(),
                uses_scripts: false,
                servers: (node, redis, directory),
            }
        })
    }

    /// A pair for each layout, if Redis 7.2 is installed.
    pub(super) fn with_redis_7_2() -> impl Iterator<Item = Pair> {
        Pair::with(REDIS_7_2)
    }

    /// A pair for each layout, if that server is installed.
    pub(super) fn with((product, version): Peer) -> impl Iterator<Item = Pair> {
        let program = Redis::find_product(product, version);
        if program.is_none() {
            skip(&format!("{product} {version} is not installed; `.ci/run tools` installs it"));
        }
        program.into_iter().flat_map(Pair::on_layouts)
    }

    pub(super) fn layout(&self) -> Layout {
        self.servers.0.layout
    }

    /// A further connection to each server.
    pub(super) fn connect(&mut self) -> [Link; 2] {
        [Link::to_node(&mut self.servers.0), self.servers.1.connect()]
    }

    pub(super) fn set_protocol(&mut self, protocol: u64) {
        for link in [&mut self.ours, &mut self.theirs] {
            assert!(ask(link, words(&format!("HELLO {protocol}"))).is_success());
        }
    }

    /// Runs commands on Kvorum and then on Redis. Returns Kvorum's outcomes, or the first difference.
    pub(super) fn compare(
        &mut self,
        commands: &[Words],
        is_pipelined: bool,
    ) -> Result<Vec<Outcome>, Difference> {
        let play = if self.uses_scripts { play_in_scripts } else { play };
        let ours = play(&mut self.ours, commands, is_pipelined);
        let for_redis =
            |(command, ours): (&Words, &Outcome)| Rule::of(command).for_redis(command, &ours.reply);
        let scripts: Vec<_> = commands.iter().zip(&ours).map(for_redis).collect();
        let theirs = play(&mut self.theirs, &scripts.concat(), true);
        let mut rest = theirs.as_slice();
        for (at, (command, ours)) in commands.iter().zip(&ours).enumerate() {
            let theirs = rest.split_off(..scripts[at].len()).expect("a reply for each command");
            let replies: Vec<_> = theirs.iter().map(|outcome| &outcome.reply).collect();
            if ours.was_queued != theirs[0].was_queued
                || !Rule::of(command).accepts(command, &without_advice(&ours.reply), &replies)
            {
                return Err(Difference::new(&commands[..=at], &ours.reply, &replies));
            }
        }
        Ok(ours)
    }

    /// Compares the keys, types, values and expiration times of all databases.
    pub(super) fn compare_contents(&mut self) -> Result<(), Difference> {
        let list = |database| [words(&format!("SELECT {database}")), words("KEYS *"), words("DBSIZE")];
        let listed = self.compare(&(0..DATABASES).flat_map(list).collect::<Vec<_>>(), true)?;
        for (database, listed) in listed.chunks(3).enumerate() {
            let keys: Vec<_> = listed[1].reply.items().iter().map(Reply::text).collect();
            if keys.is_empty() {
                continue;
            }
            let mut commands = vec![words(&format!("SELECT {database}"))];
            let select = commands.clone();
            commands.extend(keys.iter().map(|key| words(&format!("TYPE {key}"))));
            let types = self.compare(&commands, true)?;
            let (mut reads, mut scans) = (select, vec!["SCAN".to_owned()]);
            for (key, kind) in keys.iter().zip(&types[1..]) {
                let (read, scan) = match kind.reply.text().as_str() {
                    "hash" => (format!("HGETALL {key}"), Some("HSCAN")),
                    "list" => (format!("LRANGE {key} 0 -1"), None),
                    "set" => (format!("SMEMBERS {key}"), Some("SSCAN")),
                    "zset" => (format!("ZRANGE {key} 0 -1 WITHSCORES"), Some("ZSCAN")),
                    "stream" => (format!("XINFO STREAM {key} FULL COUNT 0"), None),
                    _ if key.starts_with("hll") => (format!("PFCOUNT {key}"), None),
                    _ => (format!("GET {key}"), None),
                };
                reads.extend([words(&read), words(&format!("PEXPIRETIME {key}"))]);
                scans.extend(scan.map(|scan| format!("{scan} {key}")));
            }
            self.compare(&reads, true)?;
            scans.iter().try_for_each(|scan| self.compare_scan(scan))?;
        }
        Ok(())
    }

    /// Follows Kvorum's cursors to the end. The pages together must equal a complete scan of Redis.
    fn compare_scan(&mut self, scan: &str) -> Result<(), Difference> {
        let (mut cursor, mut found) = ("0".to_owned(), Vec::new());
        loop {
            let page = ask(&mut self.ours, words(&format!("{scan} {cursor} COUNT 25")));
            let [next, items] = page.items() else { panic!("{scan} returns {page:?}") };
            found.extend_from_slice(items.items());
            cursor = next.text();
            if cursor == "0" {
                break;
            }
        }
        let ours =
            Reply::Aggregate(b'*', vec![Reply::Scalar(b'$', b"0".to_vec()), Reply::Aggregate(b'*', found)]);
        let command = words(&format!("{scan} 0 COUNT 100000"));
        let all = ask(&mut self.theirs, command.clone());
        match Rule::of(&command).accepts(&command, &ours, &[&all, &all]) {
            true => Ok(()),
            false => Err(Difference::new(&[command], &ours, &[&all])),
        }
    }
}

/// A command to which the servers replied differently.
pub(super) struct Difference {
    /// The command and both replies.
    pub(super) summary: String,
    /// The commands before it, a line each.
    pub(super) history: String,
}

impl Difference {
    fn new(commands: &[Words], ours: &Reply, theirs: &[&Reply]) -> Difference {
        let (command, before) = commands.split_last().expect("a command");
        let [ours, theirs] = [format!("{ours:?}"), format!("{theirs:?}")];
        // Long replies are shown from shortly before their first difference.
        let same = ours.bytes().zip(theirs.bytes().skip(1)).take_while(|(a, b)| a == b).count();
        let (ours, theirs) = (&ours[same.saturating_sub(100)..], &theirs[same.saturating_sub(100)..]);
        let summary = format!("{}\n  kvorum: {ours:.SHOWN$}\n  redis:  {theirs:.SHOWN$}", shown(command));
        Difference { summary, history: history(before) }
    }
}

/// Kvorum's error for a long value has the text of Redis, and then names the command that raises the limit.
fn without_advice(reply: &Reply) -> Reply {
    const ADVICE: &str = "; `kvorum cluster settings --max-value-bytes` raises it up to 100 MiB";
    match reply {
        Reply::Aggregate(kind, items) => Reply::Aggregate(*kind, items.iter().map(without_advice).collect()),
        Reply::Scalar(kind, bytes) => match str::from_utf8(bytes) {
            Ok(text) => Reply::Scalar(*kind, text.replace(ADVICE, "").into()),
            Err(_) => reply.clone(),
        },
    }
}

/// Commands, a line each.
pub(super) fn history(commands: &[Words]) -> String {
    commands.iter().map(|command| shown(command) + "\n").collect()
}

fn shown(command: &Words) -> String {
    let quoted: Vec<_> = command.iter().map(|word| format!("\"{}\"", word.escape_ascii())).collect();
    format!("{:.SHOWN$}", quoted.join(" "))
}
