//! The crash matrix of the files: a kill or a power cut at any operation of a start or a save leaves the next start right.

use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use tokio::time::{Duration, Instant};

use super::{Folder, Role, Saver, Start};
use crate::engine::commands::offline::Offline;
use crate::engine::store::Store;
use crate::model::{Command, Condition, Expiry, Key, Level, Transaction};
use crate::platform::clock::SystemClock;
use crate::platform::disk::{Disk, Faulty, File, SharedDisk};
use crate::raft::{Node, OpenError, Options};
use crate::server::config::{RedisPaths, RedisServer, StartFrom};
use crate::service::RedisFile;
use crate::storage::wal;
use crate::tools::import;

const DUMP: &str = "/redis/dump.rdb";
const MANIFEST: &str = "/redis/appendonlydir/appendonly.aof.manifest";
const DATA_DIR: &str = "/redis/kvorum";

impl SharedDisk for Faulty {
    fn create_shared(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.create(path)
    }

    fn create_shared_dir(&self, path: &Path) -> io::Result<()> {
        self.create_dir_all(path)
    }

    fn hard_link(&self, from: &Path, to: &Path) -> io::Result<()> {
        let copy = self.create(to)?;
        copy.write_at(0, &self.read_to_end(from, 1 << 20)?)?;
        copy.sync_all()
    }

    fn modified_ms(&self, _: &Path) -> Option<u64> {
        None
    }

    fn is_same_device(&self, _: &Path, _: &Path) -> io::Result<bool> {
        Ok(true)
    }
}

async fn start(disk: &Faulty, choice: Option<StartFrom>) -> Result<(Arc<Node>, Arc<Saver>), OpenError> {
    let mut server = RedisServer::default();
    server.paths = RedisPaths {
        dump: DUMP.into(),
        manifest: MANIFEST.into(),
        single_aof: "/redis/appendonly.aof".into(),
    };
    let wal = wal::Config {
        segment_bytes: 16 << 10,
        durability: wal::Durability::Interval,
        interval: Duration::from_secs(10),
        ..wal::Config::default()
    };
    let start = Start {
        folder: Folder::new(Arc::new(disk.clone()), &server, Path::new(DATA_DIR)),
        role: Role::Single,
        choice,
        is_first: false,
        has_login: false,
        has_backup: false,
        level: Level::LATEST,
        registry: Vec::new(),
        is_cluster_mode: false,
        due_limits: Default::default(),
    };
    let prepared = start.prepare()?;
    let options = Options::new(DATA_DIR, Arc::new(disk.clone()), Arc::new(SystemClock));
    let opened = Node::open(Options { wal, restore_from: prepared.seed.clone(), ..options }).await;
    start.finish(prepared, opened)
}

/// Writes a dump with one key, as Redis would.
fn put_dump(disk: &Faulty, key: char) {
    disk.create_dir_all(Path::new("/redis")).unwrap();
    disk.put(Path::new(DUMP), &[b"REDIS0004\xfe\0\0\x01", &[key as u8][..], b"\x01v\xff"].concat());
}

fn keys(store: &Store) -> String {
    ('a'..='d').filter(|key| store.fetch(&Key::new(key.to_string()).unwrap()).is_some()).collect()
}

/// The keys that a start serves.
async fn served(disk: &Faulty, choice: Option<StartFrom>) -> Result<String, String> {
    let (node, _) = start(disk, choice).await.map_err(|error| error.to_string())?;
    let keys = node.inspect(keys).unwrap();
    _ = node.close().await;
    Ok(keys)
}

/// A stopped server that has loaded the key `a`.
async fn used() -> Faulty {
    let disk = Faulty::new();
    put_dump(&disk, 'a');
    assert_eq!(served(&disk, None).await.unwrap(), "a");
    disk.after_kill()
}

fn images(disk: &Faulty, point: u64) -> [Faulty; 2] {
    [disk.after_kill(), disk.after_power_cut(point)]
}

/// Goal: a first load, a later one, and one in place of a damaged store. Afterwards Redis may write another dump.
#[tokio::test(flavor = "multi_thread")]
async fn a_load_survives_a_crash_at_any_point() {
    // The gate tries every point.
    let stride = if std::env::var("TEST_SERIES").is_ok_and(|series| series == "all") { 1 } else { 7 };
    let damaged = used().await;
    damaged.put(&Path::new(DATA_DIR).join("node.json"), b"{");
    for (before, choice) in [(Faulty::new(), None), (used().await, None), (damaged, Some(StartFrom::Files))] {
        put_dump(&before, 'b');
        for point in (0..).step_by(stride) {
            let disk = before.after_kill();
            disk.cut_off_at(disk.operations() + point);
            let is_done = served(&disk, choice).await.is_ok() && !disk.is_off();
            for key in ['b', 'c'] {
                for image in images(&disk, point) {
                    put_dump(&image, key);
                    assert_eq!(served(&image, choice).await, Ok(key.to_string()), "{choice:?} at {point}");
                }
            }
            if is_done {
                break;
            }
        }
    }
}

/// Goal: the files are always whole, the store is never older than they are, and a finished save has made its writes durable.
#[tokio::test(flavor = "multi_thread")]
async fn a_save_survives_a_crash_at_any_point() {
    let before = used().await;
    for (kind, head) in [(RedisFile::Dump, DUMP), (RedisFile::AppendOnly, MANIFEST)] {
        for point in 0.. {
            let disk = before.after_kill();
            let (node, saver) = start(&disk, None).await.unwrap();
            saver.save(RedisFile::AppendOnly, false, None).await.unwrap();
            let set = Command::Set {
                key: Key::new("d").unwrap(),
                value: Bytes::from(vec![1; 4_000]),
                expiry: Expiry::Never,
                condition: Condition::Always,
            };
            node.write(Transaction::single(set), Instant::now() + Duration::from_secs(60)).await.unwrap();
            disk.cut_off_at(disk.operations() + point);
            let is_done = saver.save(kind, false, None).await.is_ok();
            for image in images(&disk, point) {
                let saved = keys(
                    &import::into_store(
                        &image,
                        Path::new(head),
                        Offline::default(),
                        Default::default(),
                        import::Unsupported::Fail,
                    )
                    .unwrap(),
                );
                let served = served(&image, None).await.unwrap();
                assert!(saved == "ad" || saved == "a" && !is_done, "{kind:?} at {point}: {saved}");
                assert!(served.starts_with(&saved), "{kind:?} at {point}: {served}");
            }
            _ = node.close().await;
            if is_done {
                break;
            }
        }
    }
}
