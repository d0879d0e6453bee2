//! [`Start`]: carries out the [decision](super::decision) before the node opens, and records it afterwards.
//!
//! No client is served between the two steps, so a start that is killed there only repeats its work.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::RwLock;

use super::decision::{Decision, Facts, Files, Obstacle, Role, Stored, decide};
use super::draft::Draft;
use super::folder::Folder;
use super::record::{FileSet, Fingerprint, Record, State};
use super::saver::{Saver, observe};
use super::survey::{ReadStore, Survey, compare, earlier_file, recorded};
use crate::engine::commands::offline::Offline;
use crate::engine::rdb;
use crate::engine::store::Store;
use crate::model::{ClockOffset, Level, RegistryChange, SettingsChange, Timestamp};
use crate::platform::clock::{Clock, SystemClock};
use crate::platform::text::readable_duration;
use crate::raft::{Node, OpenError, Restore, Seed, StoppedNode};
use crate::server::config::StartFrom;
use crate::service::RedisFile;
use crate::storage::directory::REDIS_RECORD;
use crate::storage::snapshot::{DataVersion, LiveContents};
use crate::tools::import;

const CHOOSE: &str = "Start once with KVORUM_START_FROM=files to load the files, or with KVORUM_START_FROM=store to serve the \
     store. The other side is kept";

const SPENT: &str = "KVORUM_START_FROM=files has acted before, and acts again only after a start without it";

/// The circumstances of a start. Its methods block.
#[derive(Clone)]
pub(crate) struct Start {
    pub(crate) folder: Folder,
    pub(crate) role: Role,
    pub(crate) choice: Option<StartFrom>,
    /// Whether the directory has never had a node.
    pub(crate) is_first: bool,
    /// Whether the configuration supplies a login.
    pub(crate) has_login: bool,
    /// Whether the configuration names a backup that a new store takes in place of the files.
    pub(crate) has_backup: bool,
    /// The level and the settings of a new store.
    pub(crate) level: Level,
    pub(crate) registry: Vec<RegistryChange>,
    pub(crate) is_cluster_mode: bool,
    /// The limits that the flags of this start will set.
    pub(crate) due_limits: SettingsChange,
}

/// The state between the two steps.
pub(crate) struct Prepared {
    /// The backup with which a new node begins.
    pub(crate) seed: Option<Restore>,
    record: Record,
    /// The kind that the decision was about.
    surveyed: RedisFile,
    is_member: bool,
    /// Whether the files may replace a damaged store.
    is_alone: bool,
}

impl Start {
    /// Call this before the node opens.
    pub(crate) fn prepare(&self) -> Result<Prepared, OpenError> {
        let folder = &self.folder;
        let mut node = StoppedNode::lock(folder.disk.clone(), &folder.data_dir)?;
        let mut record = folder.record();
        let choice = self.take_choice(&mut record)?;
        let store = self.glance(&node)?;
        let is_new = matches!(store, Stored::New | Stored::Backup);
        if is_new {
            record.forget_store();
        } else if self.role == Role::Single {
            // Reading the store, or opening the node, meets an error again.
            _ = node.set_leftovers_aside(&|revision| record.has_revision(revision));
        }
        let survey = Survey::of(folder, &record, is_new || choice == Some(StartFrom::Files));
        let needs_stored_users = !self.has_login && record.has_stored_users != Some(false);
        let mut facts = Facts {
            files: survey.files,
            store,
            choice,
            role: self.role,
            flags: survey.flags,
            needs_stored_users,
        };
        let is_alone = !is_new && (self.role == Role::Single || node.is_standalone());
        let mut read = Ok(None);
        if decide(facts) == Decision::ReadStore {
            read = self.read_store(&mut node);
            facts.store = match read {
                Ok(Some(ref read)) => survey.classify(folder, &record, read),
                Ok(None) => Stored::Member,
                Err(OpenError::Damaged { .. } | OpenError::Foreign { .. }) if is_alone => Stored::Damaged,
                Err(error) => return Err(error),
            };
        }
        let head = folder.head(survey.kind);
        let decision = decide(facts);
        let mut seed = None;
        match (decision, read) {
            (Decision::Load, Ok(Some(read))) => self.load(&mut node, read, head, &mut record)?,
            (Decision::Begin, _) => seed = Some(self.begin(&node, head, &mut record)?),
            (Decision::Exit(Obstacle::Damage), Err(error)) => return Err(self.advise(error)),
            (Decision::Exit(obstacle), read) => {
                let written_at = read.ok().flatten().and_then(|read| read.written_at);
                return Err(self.explain(obstacle, head, &record, written_at));
            }
            (Decision::Follow, _) => self.report_files(&record, "this node is a member of a cluster"),
            _ if facts.store == Stored::Newer => {
                self.report_files(&record, "it is older than the last write to the store")
            }
            _ => self.report_files(&record, "the store takes precedence"),
        }
        if self.role == Role::Single && node.is_empty()? {
            node.mark_standalone()?;
        }
        Ok(Prepared {
            seed,
            record,
            surveyed: survey.kind,
            is_member: decision == Decision::Follow,
            is_alone,
        })
    }

    /// Call this before the node serves clients.
    pub(crate) fn finish(
        &self,
        prepared: Prepared,
        opened: Result<Arc<Node>, OpenError>,
    ) -> Result<(Arc<Node>, Arc<Saver>), OpenError> {
        let Prepared { mut record, surveyed, is_member, is_alone, .. } = prepared;
        let folder = &self.folder;
        let node = opened.map_err(|error| if is_alone { self.advise(error) } else { error })?;
        Seed::remove(&*folder.disk, &folder.data_dir)?;
        if self.role == Role::Single {
            node.mark_standalone()?;
        }
        record.loading = None;
        let skipped = node.dumps().skipped_revisions();
        if skipped > 0 {
            record.skip_revisions(skipped);
            // The comparison below may end this start. The end of this function reports an error.
            _ = self.write(&record);
        }
        if is_alone && node.peer_addresses().len() == 1 {
            self.compare_versions(&node, &mut record)?;
        }
        let [selected, _] = folder.kinds();
        if is_member && compare(folder, &record, selected) == Files::Foreign {
            node.report().note_foreign_files();
        }
        self.pass_over(surveyed, &mut record);
        record.sets.retain(|set| folder.flags().names.contains(&set.place));
        record.flags = Some(folder.flags());
        observe(&node, &mut record);
        record.has_forced_files = self.choice == Some(StartFrom::Files);
        match self.write(&record) {
            // The next start would load the files again.
            Err(error) if record.has_forced_files => return Err(error),
            Err(error) => tracing::warn!(%error, "cannot record the files of Redis"),
            Ok(()) => {}
        }
        Ok((node.clone(), Saver::new(node, folder.clone())))
    }

    /// The choice that counts. A variable that stays in a Compose file must not undo the writes of each later run.
    fn take_choice(&self, record: &mut Record) -> Result<Option<StartFrom>, OpenError> {
        if record.has_forced_files && self.choice == Some(StartFrom::Files) {
            tracing::warn!("{SPENT}");
            return Ok(None);
        }
        if std::mem::take(&mut record.has_forced_files) {
            self.write(record)?;
        }
        Ok(self.choice)
    }

    /// The state of the store, as far as it is known without reading it.
    fn glance(&self, node: &StoppedNode) -> Result<Stored, OpenError> {
        if matches!(self.role, Role::Seed | Role::Joiner) && !self.is_first && !node.is_standalone() {
            return Ok(Stored::Member);
        }
        if !node.is_empty()? {
            return Ok(Stored::Unread);
        }
        Ok(if self.has_backup { Stored::Backup } else { Stored::New })
    }

    fn read_store(&self, node: &mut StoppedNode) -> Result<Option<ReadStore>, OpenError> {
        let Some(store) = node.read_store(self.role != Role::Single)? else { return Ok(None) };
        let wall = SystemClock.wall();
        let offset = node.clock_offset(wall, store.now())?;
        // The log dates its last entry, and cluster time only measures back from there. A copy or a failed start can make the
        // file younger, so cluster time is an upper bound too, unless a wrong clock has left it in the future.
        let logged_at = node.last_segment().and_then(|path| self.folder.disk.modified_ms(path));
        let idle_ms = store.now().millis_since(node.written_at());
        let written_at = logged_at
            .filter(|_| offset.is_zero())
            .map(|at| Timestamp(at.saturating_sub(idle_ms)).min(node.written_at()));
        Ok(Some(ReadStore { store, cluster: node.cluster()?, offset, written_at }))
    }

    fn begin(&self, node: &StoppedNode, head: &Path, record: &mut Record) -> Result<Restore, OpenError> {
        let folder = &self.folder;
        tracing::info!(file = %head.display(), "loading the data of Redis");
        for other in folder.existing().into_iter().filter(|other| *other != head) {
            tracing::info!(file = %other.display(), "this file is not loaded: `appendonly` selects the other one");
        }
        // A missing permission has an error of its own, with advice.
        folder.disk.open_read(head).map_err(|error| OpenError::io(head, error))?;
        // Only an admin raises the level, so the files that replace a store must not end the way back to its release.
        let level = if node.is_empty()? { self.level } else { node.first_level() };
        let mut store = Offline::at_level(level.min(self.level));
        if folder.is_of_standalone(head) && !self.is_cluster_mode {
            store.register(&[RegistryChange::announce_cluster(false)]);
        }
        store.register(&self.registry);
        let store =
            import::into_store(&*folder.disk, head, store, ClockOffset::default(), folder.unsupported)
                .map_err(|error| first_load_failed(head, &error.to_string()))?;
        let seed = node.write_seed(store, SystemClock.wall(), self.choice == Some(StartFrom::Files))?;
        record.forget_store();
        self.note_load(head, State::new(node.cluster()?, seed.version, folder.is_append_only), record)?;
        Ok(seed.restore)
    }

    fn load(
        &self,
        node: &mut StoppedNode,
        read: ReadStore,
        head: &Path,
        record: &mut Record,
    ) -> Result<(), OpenError> {
        tracing::info!(file = %head.display(), "loading the data of Redis, which has changed since the last save");
        let (cluster, from) = (read.cluster, read.store.level());
        let (store, backup) = self.replace_keys(head, read, record).map_err(|error| {
            let advice = "Nothing is loaded. To serve the earlier keys of the store, start once with KVORUM_START_FROM=store";
            OpenError::io(head, io::Error::other(format!("{error}. {advice}")))
        })?;
        let state = State::new(cluster, DataVersion::of(&store), self.folder.is_append_only);
        record.loading = Some(state.clone());
        self.write(record)?;
        node.write_store(store)?;
        if from < Level::FLOOR {
            tracing::warn!(%from, to = %Level::FLOOR, "{}", Level::RAISED_TO_FLOOR);
        }
        tracing::warn!(file = %head.display(), backup = %backup.display(), "this file has replaced the keys and functions; the backup has the earlier ones");
        self.note_load(head, state, record)
    }

    /// Returns the store with the keys of the files, and the path of an RDB file with its earlier keys.
    fn replace_keys(&self, head: &Path, read: ReadStore, record: &Record) -> io::Result<(Store, PathBuf)> {
        let ReadStore { store, offset, .. } = read;
        let folder = &self.folder;
        folder.remove_leftovers();
        let backup = Draft::create(folder, &folder.unused(&folder.paths.dump, "before-load"))?;
        let store = RwLock::new(store);
        let contents = LiveContents::begin(&store).map_err(io::Error::other)?;
        backup.write_rdb(contents, record.dialect.unwrap_or(folder.default_dialect), offset, &|_| Ok(()))?;
        let emptied = Offline::emptied(store.into_inner(), self.due_limits).map_err(io::Error::other)?;
        let store = import::into_store(&*folder.disk, head, emptied, offset, folder.unsupported)
            .map_err(|error| io::Error::other(error.to_string()))?;
        // Only an RDB file proves by its checksum that it is meant to be empty.
        if store.is_empty() && !rdb::is_rdb(&folder.start(head)) {
            return Err(io::Error::other("it has no keys, and may be truncated"));
        }
        backup.publish()?;
        Ok((store, backup.target().to_owned()))
    }

    fn note_load(&self, head: &Path, state: State, record: &mut Record) -> Result<(), OpenError> {
        let folder = &self.folder;
        record.dialect = folder.writer(head).or(record.dialect);
        record.loading = None;
        let kind = if head == folder.paths.dump { RedisFile::Dump } else { RedisFile::AppendOnly };
        self.pass_over(kind, record);
        record.flags = Some(folder.flags());
        let files = folder.fingerprints(head).map_err(|error| OpenError::io(head, error))?;
        record.replace(FileSet {
            place: folder.place(kind),
            files,
            is_own: false,
            state: Some(state),
            is_rejected: None,
        });
        self.write(record)
    }

    /// Records the present files. No later start loads the selected and the surveyed ones. The next save moves foreign ones aside.
    fn pass_over(&self, surveyed: RedisFile, record: &mut Record) {
        let folder = &self.folder;
        let [selected, _] = folder.kinds();
        for kind in folder.kinds() {
            let place = folder.place(kind);
            let files = folder.fingerprints(folder.head(kind)).unwrap_or_default();
            if files.iter().all(Fingerprint::is_empty)
                || record.find(&place, &files).is_some_and(|set| set.state.is_some())
            {
                continue;
            }
            let state = recorded(folder, record, kind).and_then(|renamed| renamed.state.clone());
            let is_rejected = match compare(folder, record, kind) {
                _ if state.is_some() => None,
                Files::Known => Some(true),
                _ if kind == selected || kind == surveyed => Some(true),
                Files::PassedOver => None,
                _ => Some(false),
            };
            let set = FileSet { place, files, is_own: false, state, is_rejected };
            if !record.sets.contains(&set) {
                record.replace(set);
            }
        }
    }

    /// A store that is older than its own files is damaged, although it opens.
    fn compare_versions(&self, node: &Node, record: &mut Record) -> Result<(), OpenError> {
        let [kind, _] = self.folder.kinds();
        let file = self.folder.head(kind).display();
        let state = recorded(&self.folder, record, kind).and_then(|set| set.state.as_ref());
        let state = state.filter(|_| !self.folder.is_blank(self.folder.head(kind)));
        let Some(saved) = state.map(|state| state.version) else { return Ok(()) };
        let changes = node.dumps().data_version().changes_since(saved);
        if saved.is_after(node.dumps().data_version()) {
            if self.choice != Some(StartFrom::Store) {
                return Err(
                    self.inconsistent(format!("the store lacks {changes} changes that {file} has. {CHOOSE}"))
                );
            }
            record.forget_store();
        } else if changes > 0 {
            tracing::warn!(%file, changes, "the store is newer than this file, and keeps its keys. To return to the file, start once with KVORUM_START_FROM=files");
        }
        Ok(())
    }

    /// Warns of files that the node has neither written nor loaded, and of missing ones.
    fn report_files(&self, record: &Record, reason: &str) {
        let folder = &self.folder;
        let [selected, _] = folder.kinds();
        for kind in folder.kinds() {
            let head = folder.head(kind);
            let file = head.display();
            let is_expected = folder.exists(head)
                || record
                    .sets
                    .iter()
                    .any(|set| set.place == folder.place(kind) && set.is_own && !set.is_blank());
            match compare(folder, record, kind) {
                _ if kind != selected && recorded(folder, record, kind).is_some() => {}
                Files::Absent if kind == selected && is_expected && !folder.is_marked(head) => {
                    tracing::warn!(%file, "this file is missing or empty, and is not loaded: the store keeps its keys until FLUSHALL");
                }
                Files::Unreadable => {
                    tracing::warn!(%file, "this file is unreadable, and is not loaded: the store keeps its keys");
                }
                Files::Foreign => tracing::warn!(
                    %file,
                    reason = if kind == selected { reason } else { "`appendonly` selects the other kind" },
                    "this file is not loaded, and the store keeps its keys. To load it, run `{}`. A save moves it to {}",
                    folder.import_command(head),
                    folder.aside(head).display()
                ),
                _ => {}
            }
        }
    }

    fn explain(
        &self,
        obstacle: Obstacle,
        head: &Path,
        record: &Record,
        written_at: Option<Timestamp>,
    ) -> OpenError {
        let file = head.display();
        self.inconsistent(match obstacle {
            Obstacle::Doubt | Obstacle::Damage => format!(
                "{file} is not the file of the last save, and the store may have writes that it lacks. The file was changed {}, and \
                 the store was last written {}. {CHOOSE}",
                age(self.folder.changed_at(head)),
                age(written_at),
            ),
            Obstacle::Cluster => format!(
                "{file} was not written by this member, and may have writes that its cluster lacks, as after a return to Redis. It was \
                 changed {}. To begin a new cluster with it, stop all members and move their data directories away. To keep the keys \
                 of the cluster, start once with KVORUM_START_FROM=store: `{}` then adds those of the file",
                age(self.folder.changed_at(head)),
                self.folder.import_command(head),
            ),
            Obstacle::OtherServer => format!(
                "it holds the store of a server with other file names, whose {} still exists. Give each server its own \
                 KVORUM_DATA__DIR. If this is the same server, start it once with KVORUM_START_FROM=store",
                earlier_file(&self.folder, record).unwrap_or_default().display()
            ),
            Obstacle::Unreadable => {
                let (path, error) =
                    self.folder.read_error(head).unwrap_or_else(|| (head.to_owned(), io::Error::other("it cannot be read")));
                let advice = "It may be newer than the store. Make it readable, or start once with KVORUM_START_FROM=store";
                return OpenError::io(path, io::Error::other(format!("{error}. {advice}")));
            }
            Obstacle::NoFiles => format!("KVORUM_START_FROM=files needs {file}, which is missing"),
            Obstacle::Users => "the damaged store may have users, and the files of Redis have none, so anybody could connect. \
                 Add --requirepass PASSWORD to this start, and then create the users again".to_owned(),
            Obstacle::OtherSeeds => {
                return first_load_failed(head, "a node that loads data of Redis must be its own only seed (cluster.seeds)");
            }
        })
    }

    /// Adds the way to the files to the error of a damaged store.
    fn advise(&self, mut error: OpenError) -> OpenError {
        if let OpenError::Damaged { what, .. } | OpenError::Foreign { what, .. } = &mut error
            && let Some(head) = self.folder.existing().first()
        {
            let age = age(self.folder.changed_at(head));
            *what += &format!(
                ". To load {}, which was changed {age}, start once with KVORUM_START_FROM=files",
                head.display()
            );
        }
        error
    }

    fn inconsistent(&self, what: String) -> OpenError {
        OpenError::Foreign { directory: self.folder.data_dir.clone(), what }
    }

    /// An equal record stays, because the disk may be full.
    fn write(&self, record: &Record) -> Result<(), OpenError> {
        let Folder { disk, data_dir, .. } = &self.folder;
        if *record == Record::read(&**disk, data_dir) {
            return Ok(());
        }
        self.folder.write_record(record).map_err(|error| OpenError::io(data_dir.join(REDIS_RECORD), error))
    }
}

fn first_load_failed(head: &Path, reason: &str) -> OpenError {
    OpenError::io(
        head,
        io::Error::other(format!(
            "{reason}. Nothing is loaded: move the file away to start without its keys"
        )),
    )
}

fn age(at: Option<Timestamp>) -> String {
    let Some(at) = at else { return "at an unknown time".to_owned() };
    format!("{} ago", readable_duration(SystemClock.wall().millis_since(at)))
}
