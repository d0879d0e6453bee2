//! [`Process`]: follows the directives of a running `redis-server`: its save points, CONFIG SET, and its stop.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use super::ready::notify;
use crate::model::UserId;
use crate::platform::clock::ticks;
use crate::platform::disk::{Real, replace_checked};
use crate::platform::telemetry;
use crate::raft::Saves;
use crate::server::config::{
    self, Config, RedisServer, RedisValues, SavePoint, closes_default_user, read_acl_file,
};
use crate::server::redis_files::Saver;
use crate::service::{ClientOptions, DeclaredUsers, Error, RedisFile, RedisProcess, Shutdown};
use crate::storage::directory::Notes;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Bounds the age of the append-only files that remain if the store is lost.
const REWRITE_POINT: SavePoint = SavePoint { after: Duration::from_secs(3_600), changes: 1 };

const OPEN_HTTP: &str = "protected mode needs a password while other machines can reach `http.listen`";

const NO_ACL_FILE: &str =
    "there is no `aclfile`; the users are stored with the data, but Redis would lack them";

/// The other members would delete the users that only this member's file has.
const HAS_PEERS: &str =
    "a member of a cluster does not write its `aclfile`: edit the file of each member, and run ACL LOAD";

pub(crate) struct Process {
    server: RedisServer,
    saver: Arc<Saver>,
    notes: Notes,
    has_peer_listener: bool,
    values: Mutex<RedisValues>,
    shutdown: Mutex<Option<Shutdown>>,
    shutdown_requested: Notify,
}

impl Process {
    pub(crate) fn new(server: RedisServer, config: &Config, saver: Arc<Saver>) -> Arc<Process> {
        let values = Mutex::new(server.values.clone());
        Arc::new(Process {
            server,
            saver,
            notes: Notes::new(Arc::new(Real), &config.data_dir),
            has_peer_listener: config.peer.listen.is_some(),
            values,
            shutdown: Mutex::default(),
            shutdown_requested: Notify::new(),
        })
    }

    pub(crate) async fn follow_save_points(self: Arc<Process>, stopped: impl Future<Output = ()>) {
        let mut stopped = std::pin::pin!(stopped);
        let mut ticks = ticks(CHECK_INTERVAL);
        loop {
            tokio::select! {
                () = &mut stopped => return,
                _ = ticks.tick() => {}
            }
            self.mark_outdated(false).await;
            self.saver.update_record().await;
            let points = self.values.lock().save_points();
            if self.saver.is_due(RedisFile::Dump, &points) {
                drop(self.save(RedisFile::Dump));
            }
            let rewrites = self.values.lock().rewrites_automatically();
            if rewrites && self.saver.is_due(RedisFile::AppendOnly, &[REWRITE_POINT]) {
                drop(self.save(RedisFile::AppendOnly));
            }
        }
    }

    /// Without `appendonly`, Redis would not load the append-only files.
    async fn mark_outdated(&self, is_stopping: bool) {
        if self.is_append_only() {
            self.saver.mark_outdated(is_stopping).await;
        }
    }

    /// Waits for SHUTDOWN.
    pub(crate) async fn shutdown_requested(&self) {
        self.shutdown_requested.notified().await;
    }

    /// Waits for `drain`, which ends all clients, and then writes the files that Redis would leave.
    pub(crate) async fn save_after(
        &self,
        signal: &str,
        drain: impl Future<Output = ()>,
    ) -> Result<(), String> {
        notify(&self.server, "STOPPING=1\n");
        let requested = *self.shutdown.lock();
        let options = requested
            .unwrap_or_else(|| Shutdown { saves: self.values.lock().saves_on(signal), is_forced: false });
        let files = files_of_stop(&self.values.lock(), options.saves);
        if files.is_empty() {
            drain.await;
            self.saver.cancel();
            self.saver.update_record().await;
            return Ok(());
        }
        // Members that stop together may have no quorum after the drain, so the proof at its start counts too.
        // A supervisor kills a stop that takes long, so the files are marked before and after the last writes.
        let (early, (), ()) = tokio::join!(self.saver.catch_up(), drain, self.mark_outdated(true));
        self.saver.cancel();
        self.mark_outdated(true).await;
        match (early, self.saver.catch_up().await) {
            (_, Ok(())) => {}
            // The only member has applied every write that it has acknowledged.
            _ if !self.saver.has_peers() => {}
            (Ok(()), Err(_)) => tracing::warn!(
                "the quorum ended during the stop: the files of Redis may lack writes of that time"
            ),
            (Err(_), Err(error)) => {
                tracing::warn!(%error, "the files of Redis stay as they are");
                return Ok(());
            }
        }
        match self.saver.save_last(&files, self.is_append_only()).await {
            Err(error) if options.is_forced => tracing::warn!(error, "the files of Redis stay as they are"),
            saved => saved?,
        }
        Ok(())
    }
}

/// The files that a stop writes. The one that Redis would load comes first. Without `saves`, the save points decide on the dump.
pub(crate) fn files_of_stop(values: &RedisValues, saves: Option<bool>) -> Vec<RedisFile> {
    let saves = saves.unwrap_or(!values.save_points().is_empty());
    [values.is_append_only().then_some(RedisFile::AppendOnly), saves.then_some(RedisFile::Dump)]
        .into_iter()
        .flatten()
        .collect()
}

impl RedisProcess for Process {
    fn save(&self, file: RedisFile) -> BoxFuture<'static, Result<(), Error>> {
        let save = self.saver.save(file, self.is_append_only(), None);
        async { save.await.map_err(|reason| Error::Conflict(reason.into())) }.boxed()
    }

    fn begin_save(&self, file: RedisFile) -> BoxFuture<'static, ()> {
        let (cut, is_cut) = oneshot::channel();
        drop(self.saver.save(file, self.is_append_only(), Some(cut)));
        is_cut.map(drop).boxed()
    }

    fn saves(&self) -> Saves {
        self.saver.saves()
    }

    fn unsaved_changes(&self) -> u64 {
        self.saver.unsaved_changes(RedisFile::Dump)
    }

    fn is_append_only(&self) -> bool {
        self.values.lock().is_append_only()
    }

    fn shut_down(&self, options: Shutdown) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            // As in Redis, a failure keeps the server running. The stop saves again only after further writes.
            let files = files_of_stop(&self.values.lock(), options.saves);
            for file in files {
                self.save(file).await.or_else(|error| if options.is_forced { Ok(()) } else { Err(error) })?;
            }
            *self.shutdown.lock() = Some(options);
            self.shutdown_requested.notify_one();
            Ok(())
        })
    }

    fn directives(&self) -> Vec<(String, String)> {
        self.values.lock().all()
    }

    fn check_directive(&self, name: &str, value: &str) -> Option<Result<(), &'static str>> {
        if name == "requirepass" && value.is_empty() && self.server.needs_password {
            return Some(Err(OPEN_HTTP));
        }
        self.values.lock().check(name, value)
    }

    fn set_directive(&self, name: &str, value: &str) {
        let was_append_only = self.is_append_only();
        self.values.lock().set(name, value);
        RedisValues::warning(name, value).inspect(|warning| tracing::warn!("{warning}"));
        if self.is_append_only() && !was_append_only {
            drop(self.save(RedisFile::AppendOnly));
        }
        if name == "loglevel"
            && let Some(Err(error)) = self.values.lock().log_level().map(telemetry::set_level)
        {
            tracing::warn!(error, "the log level is unchanged");
        }
    }

    fn client_options(&self) -> ClientOptions {
        self.values.lock().client_options()
    }

    fn config_file(&self) -> Option<&Path> {
        self.server.config_file.as_deref()
    }

    fn read_users(&self) -> Option<Result<DeclaredUsers, Error>> {
        let is_only_guard = self.server.needs_password && self.server.password.is_none();
        let users = match read_acl_file(self.server.acl_file.as_ref()?, &Real) {
            Ok(users) if is_only_guard && !closes_default_user(&users) => Err(OPEN_HTTP.to_owned()),
            Err(config::Error::Unreadable { path, source }) => {
                Err(format!("cannot read {}: {source}", path.display()))
            }
            read => read.map_err(|error| error.to_string()),
        };
        Some(users.map_err(Error::InvalidArgument))
    }

    fn writable_acl_file(&self) -> Result<&Path, String> {
        let path = self.server.acl_file.as_deref().ok_or(NO_ACL_FILE)?;
        if self.has_peer_listener || self.saver.has_peers() { Err(HAS_PEERS.to_owned()) } else { Ok(path) }
    }

    fn write_acl_file(&self, text: &str) -> Result<DeclaredUsers, String> {
        let path = self.writable_acl_file()?;
        let load = |new: &Path| {
            read_acl_file(new, &Real).map_err(|error| match error {
                config::Error::Unreadable { source, .. } => source,
                error => io::Error::other(error),
            })
        };
        replace_checked(path, text.as_bytes(), load).map_err(|error| format!("{}: {error}", path.display()))
    }

    fn saved_users(&self) -> Vec<UserId> {
        self.notes.saved_users().into_iter().map(UserId).collect()
    }

    fn note_saved_users(&self, users: &[UserId]) -> Result<(), String> {
        let noted = self.notes.note_saved_users(users.iter().map(|user| user.0).collect());
        noted.map_err(|error| format!("cannot write to the data directory: {error}"))
    }
}
