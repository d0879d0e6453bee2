//! [`RedisProcess`]: the operations of `redis-server` that concern its process, its files and its directives.
//!
//! They belong to the layers above the service, so the front-ends reach them through this trait.

use std::path::Path;

use futures_util::future::BoxFuture;

use super::access::DeclaredUsers;
use super::client_options::ClientOptions;
use super::error::Error;
use crate::model::UserId;
use crate::raft::Saves;

/// The two forms in which Redis stores its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RedisFile {
    Dump,
    AppendOnly,
}

/// The options of SHUTDOWN.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Shutdown {
    /// Whether to write the dump. Without a value, the save points decide.
    pub(crate) saves: Option<bool>,
    /// Whether to stop even if a file cannot be written.
    pub(crate) is_forced: bool,
}

pub(crate) trait RedisProcess: Send + Sync {
    /// Starts to write a file, after any write that is in progress. The work goes on without the returned future.
    fn save(&self, file: RedisFile) -> BoxFuture<'static, Result<(), Error>>;

    /// As [`RedisProcess::save`], but the future ends as soon as later writes can no longer reach the file.
    fn begin_save(&self, file: RedisFile) -> BoxFuture<'static, ()>;

    /// The state of the files. The append-only files take the place of compactions.
    fn saves(&self) -> Saves;

    /// The number of changes that the dump lacks. Takes the lock of the store.
    fn unsaved_changes(&self) -> u64;

    fn is_append_only(&self) -> bool;

    /// Writes the files, and then asks the process to stop.
    fn shut_down(&self, options: Shutdown) -> BoxFuture<'_, Result<(), Error>>;

    /// The directives that are no settings of the cluster or of a listener, with their values.
    fn directives(&self) -> Vec<(String, String)>;

    /// Checks a new value for such a directive. `None` if the name is unknown.
    fn check_directive(&self, name: &str, value: &str) -> Option<Result<(), &'static str>>;

    /// Takes a value that has passed the check.
    fn set_directive(&self, name: &str, value: &str);

    fn client_options(&self) -> ClientOptions;

    /// The absolute path of the `redis.conf`, if there is one.
    fn config_file(&self) -> Option<&Path>;

    /// Reads the `aclfile`. `None` if there is none.
    fn read_users(&self) -> Option<Result<DeclaredUsers, Error>>;

    /// The `aclfile`, or the reason why this server writes none.
    fn writable_acl_file(&self) -> Result<&Path, String>;

    /// Replaces the `aclfile` atomically, if the text loads. Returns the users that it declares. Blocks.
    fn write_acl_file(&self, text: &str) -> Result<DeclaredUsers, String>;

    /// The users of the last [`RedisProcess::note_saved_users`], also after a restart. Blocks.
    fn saved_users(&self) -> Vec<UserId>;

    /// Blocks.
    fn note_saved_users(&self, users: &[UserId]) -> Result<(), String>;
}
