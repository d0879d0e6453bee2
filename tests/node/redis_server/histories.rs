//! Random histories of one directory, in which Redis and Kvorum take turns and a user restores dumps.
//!
//! Kvorum must serve what clients last saw or the user restored, or exit. The writes of Redis count once they are in its files.

use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::PathBuf;

use super::dumps::{KINDS, wait_for_saves};
use super::server::Server;
use crate::harness::eventually;
use crate::harness::link::Link;
use crate::harness::redis::Redis;
use crate::harness::require::skip;
use crate::harness::series::series;

struct History {
    server: Server,
    redis: PathBuf,
    random: u64,
    is_append_only: bool,
    /// The value that Kvorum must serve.
    expected: String,
    /// Set while that value is only in the files of Redis: whether in the append-only ones.
    in_files: Option<bool>,
    /// Earlier dumps, each with its value.
    backups: Vec<(String, Vec<u8>)>,
    /// Whether the last run of Kvorum has ended with a save, and the flags have stayed.
    is_clean: bool,
}

impl History {
    fn below(&mut self, bound: usize) -> usize {
        self.random = BuildHasherDefault::<DefaultHasher>::new().hash_one(self.random);
        self.random as usize % bound
    }

    fn flag(&self) -> &'static str {
        KINDS[usize::from(self.is_append_only)]
    }

    fn write(&mut self, link: &mut Link) -> String {
        let value = self.below(1 << 30).to_string();
        link.check(&[(&format!("SET k {value}"), "OK")]);
        value
    }

    fn back_up(&mut self, link: &mut Link) {
        link.check(&[("SAVE", "OK")]);
        self.backups.push((link.call("GET k"), fs::read(self.server.path("dump.rdb")).unwrap()));
    }

    /// Returns whether the server has exited first.
    fn run_kvorum(&mut self) -> bool {
        let flags = [self.flag()];
        let started = self.server.try_start(&flags);
        let has_exited = started.is_none();
        let mut link = started.unwrap_or_else(|| {
            assert!(self.in_files.is_some() && !self.is_clean, "a needless exit: {}", self.server.log());
            self.server.start_from("files", &flags)
        });
        assert_eq!(link.call("GET k"), self.expected, "{}", self.server.log());
        for _ in 0..self.below(4) {
            match self.below(4) {
                0 => self.back_up(&mut link),
                1 => _ = link.call("BGREWRITEAOF"),
                _ => self.expected = self.write(&mut link),
            }
            wait_for_saves(&mut link);
        }
        self.in_files = None;
        self.is_clean = self.below(2) == 0;
        if self.is_clean {
            self.server.stop()
        } else {
            self.server.kill()
        }
        has_exited
    }

    fn run_redis(&mut self) {
        let flags = Vec::from_iter(self.flag().split(' ').chain(["--appendfsync", "always"]));
        let redis = Redis::start_with(&self.redis, &self.server.path(""), &flags);
        let mut link = redis.connect();
        eventually("the load", || (link.call("PING") == "PONG").then_some(()));
        let value = self.write(&mut link);
        let saves = self.below(3) > 0;
        if saves {
            self.back_up(&mut link);
        }
        if saves || self.is_append_only {
            self.expected = value;
            self.in_files = Some(self.is_append_only);
        }
    }

    /// A dump that was in place at Kvorum's last stop is no restore.
    fn restore(&mut self, last_dump: &[u8]) {
        let at = self.below(self.backups.len() + 1);
        if let Some((value, bytes)) =
            self.backups.get(at).filter(|(_, bytes)| bytes != last_dump && !self.is_append_only)
        {
            fs::write(self.server.path("dump.rdb"), bytes).unwrap();
            self.expected.clone_from(value);
            self.in_files = Some(false);
        }
    }
}

#[test]
fn kvorum_serves_the_latest_data_or_exits() {
    let Some(redis) = Redis::find("7.2") else { return skip("no Redis 7.2") };
    for seed in series(0..4) {
        let mut history = History {
            server: Server::new(),
            redis: redis.clone(),
            random: seed,
            is_append_only: seed % 2 == 1,
            expected: "nil".to_owned(),
            in_files: None,
            backups: Vec::new(),
            is_clean: true,
        };
        let mut exits = 0;
        for round in 0..25 {
            println!("seed {seed}, round {round}");
            exits += usize::from(history.run_kvorum());
            let last_dump = fs::read(history.server.path("dump.rdb")).unwrap_or_default();
            // Redis itself would lose the writes between two changes of the flag.
            let change_at = history.below(10);
            for step in 0..3 {
                if step == change_at && history.in_files != Some(true) {
                    history.is_append_only = !history.is_append_only;
                    history.is_clean = false;
                }
                match history.below(6) {
                    0 => history.run_redis(),
                    1 => history.restore(&last_dump),
                    _ => {}
                }
            }
        }
        assert!(exits > 0, "seed {seed} has met no doubt");
    }
}
