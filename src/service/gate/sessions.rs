//! [`RedisSessions`]: the Redis front-end, as the HTTP front-end, the dashboard and the other members reach it.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;

use crate::engine::commands::{Request, Requests};
use crate::model::Database;
use crate::raft::Consistency;
use crate::service::context::Requester;
use crate::service::message::{ClientsReply, ClientsRequest};

/// The commands of one HTTP request.
pub(crate) struct SessionCommands {
    /// The name of their session in CLIENT LIST.
    pub(crate) name: &'static str,
    pub(crate) caller: Requester,
    pub(crate) database: Database,
    pub(crate) requests: Requests,
    pub(crate) consistency: Consistency,
    /// Whether they run between MULTI and EXEC.
    pub(crate) is_atomic: bool,
    /// Whether they run during CLIENT PAUSE.
    pub(crate) ignores_pause: bool,
}

/// Converts the replies and messages of a subscription. The subscribers of a name share its result for a message.
pub(crate) type Convert = Box<dyn Fn(&[u8]) -> Bytes + Send + Sync>;

/// Gives each call a Redis session of its own. All replies are in RESP2. This is a trait because front-ends do not import
/// each other.
pub(crate) trait RedisSessions: Send + Sync {
    /// Returns a reply for each command. A transaction has only the reply of EXEC, or the error that has discarded it.
    fn run_commands(&self, commands: SessionCommands) -> BoxFuture<'_, Bytes>;

    /// Runs SUBSCRIBE or PSUBSCRIBE with one name. The first item is the reply. Each later one has whole messages in the
    /// format of `convert`, and the last has an error.
    fn subscribe(&self, caller: &Requester, request: Requests, convert: Convert)
    -> BoxStream<'static, Bytes>;

    /// Responds to another member's request about the sessions of this node.
    fn answer_member(&self, request: ClientsRequest) -> ClientsReply;

    /// The text of INFO for a script.
    fn script_info(&self, request: &Request<'_>) -> Option<String>;
}
