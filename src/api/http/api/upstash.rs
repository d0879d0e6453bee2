//! Redis commands in Upstash's REST protocol.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{
    Failure, UpstashCommand, UpstashPipeline, UpstashPsubscribe, UpstashSubscribe, UpstashTransaction,
};
use crate::api::http::codec::{Encoding, Param};
use crate::api::http::upstash::{
    Channel, Command, Commands, Messages, Received, Replies, Reply, SyncToken, UnusedBody,
};
use crate::engine::commands::Requests;
use crate::model::{Database, Ttl};
use crate::service::{Consistency, Error, Requester, SessionCommands};

/// The operations of the protocol.
pub(crate) struct Upstash(pub(super) Arc<ApiContext>);

#[OpenApi(tag = "Group::Upstash")]
impl Upstash {
    /// Run a command
    ///
    /// Runs one Redis command in database 0. The body lists its name and its arguments, as strings, numbers or
    /// booleans. Commands that block or change a connection are rejected. An error reply has the status 400.
    ///
    /// With a bearer token, the command may also be in the path of a `GET` or a `POST`, as in `/get/greeting`.
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $TOKEN" http://127.0.0.1:8080 -d '["SET", "greeting", "hello"]'
    /// ```
    #[oai(path = "/", method = "post", operation_id = "upstashCommand")]
    async fn command(
        &self,
        caller: Requester,
        /// Encodes each string of a result, except the status `OK`. Binary values need it.
        #[oai(name = "Upstash-Encoding")]
        encoding: Param<Encoding>,
        /// Any value rules out stale reads, whatever `http.default_consistency` is.
        #[oai(name = "Upstash-Sync-Token")]
        sync_token: Param<SyncToken>,
        command: Command,
    ) -> Result<Reply, Failure<UpstashCommand>> {
        let (requests, _room) = command.read_all(&self.0.bodies).await?;
        Ok(Reply::new(self.run(caller, requests, sync_token.0, false).await?, encoding.0))
    }

    /// Run a pipeline
    ///
    /// Runs up to 100,000 commands in order. An error stops no other command, and the commands of other clients
    /// may run in between.
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $TOKEN" http://127.0.0.1:8080/pipeline \
    ///   -d '[["INCR", "visits"], ["EXPIRE", "visits", 60]]'
    /// ```
    #[oai(path = "/pipeline", method = "post", operation_id = "upstashPipeline")]
    async fn pipeline(
        &self,
        caller: Requester,
        /// Encodes each string of a result, except the status `OK`. Binary values need it.
        #[oai(name = "Upstash-Encoding")]
        encoding: Param<Encoding>,
        /// Any value rules out stale reads, whatever `http.default_consistency` is.
        #[oai(name = "Upstash-Sync-Token")]
        sync_token: Param<SyncToken>,
        commands: Commands,
    ) -> Result<Replies, Failure<UpstashPipeline>> {
        let Received { requests, rejected, room: _room } = commands.read(&self.0.bodies).await?;
        let count = requests.ends.len();
        let replies = self.run(caller, requests, sync_token.0, false).await?;
        Ok(Replies::with_rejections(replies, count, &rejected, encoding.0))
    }

    /// Run a transaction
    ///
    /// Runs up to 100,000 commands as `MULTI` and `EXEC` do. If a command is unknown or has the wrong number of
    /// arguments, none runs, and the response is that error.
    ///
    /// ```sh
    /// curl -s -H "Authorization: Bearer $TOKEN" http://127.0.0.1:8080/multi-exec \
    ///   -d '[["INCR", "visits"], ["EXPIRE", "visits", 60]]'
    /// ```
    #[oai(path = "/multi-exec", method = "post", operation_id = "upstashTransaction")]
    async fn transaction(
        &self,
        caller: Requester,
        /// Encodes each string of a result, except the status `OK`. Binary values need it.
        #[oai(name = "Upstash-Encoding")]
        encoding: Param<Encoding>,
        /// Any value rules out stale reads, whatever `http.default_consistency` is.
        #[oai(name = "Upstash-Sync-Token")]
        sync_token: Param<SyncToken>,
        commands: Commands,
    ) -> Result<Replies, Failure<UpstashTransaction>> {
        let (requests, _room) = commands.read_all(&self.0.bodies).await?;
        Ok(Replies::of_transaction(self.run(caller, requests, sync_token.0, true).await?, encoding.0))
    }

    /// Subscribe to a channel
    ///
    /// Streams `subscribe,CHANNEL,1`, and then `message,CHANNEL,TEXT` for each message. A message with a line break
    /// is sent as a JSON string. `error,CHANNEL,TEXT` reports a message that is not UTF-8, or the end of the
    /// subscription.
    ///
    /// ```sh
    /// curl -sN -X POST -H "Authorization: Bearer $TOKEN" http://127.0.0.1:8080/subscribe/news
    /// ```
    #[oai(path = "/subscribe/:channel", method = "post", operation_id = "upstashSubscribe")]
    async fn subscribe(
        &self,
        caller: Requester,
        /// Name of the channel.
        channel: Param<Channel>,
        /// Ends the response after this many milliseconds. Omit it to listen until the client disconnects.
        duration_ms: Param<Option<Ttl>>,
        body: UnusedBody,
    ) -> Result<Messages, Failure<UpstashSubscribe>> {
        body.discard(&self.0.bodies).await?;
        Ok(self.listen(&caller, "subscribe", channel.0, duration_ms.0).await?)
    }

    /// Subscribe to a pattern
    ///
    /// Streams `psubscribe,PATTERN,1`, and then `pmessage,PATTERN,CHANNEL,TEXT` for each message. Otherwise it
    /// works as `/subscribe` does.
    ///
    /// ```sh
    /// curl -sN -X POST -H "Authorization: Bearer $TOKEN" 'http://127.0.0.1:8080/psubscribe/news:*'
    /// ```
    #[oai(path = "/psubscribe/:pattern", method = "post", operation_id = "upstashPsubscribe")]
    async fn psubscribe(
        &self,
        caller: Requester,
        /// Pattern of channels, as for `PSUBSCRIBE`.
        pattern: Param<Channel>,
        /// Ends the response after this many milliseconds. Omit it to listen until the client disconnects.
        duration_ms: Param<Option<Ttl>>,
        body: UnusedBody,
    ) -> Result<Messages, Failure<UpstashPsubscribe>> {
        body.discard(&self.0.bodies).await?;
        Ok(self.listen(&caller, "psubscribe", pattern.0, duration_ms.0).await?)
    }
}

impl Upstash {
    async fn run(
        &self,
        caller: Requester,
        requests: Requests,
        token: SyncToken,
        is_atomic: bool,
    ) -> Result<Bytes, Error> {
        let consistency = match self.0.consistency(None) {
            Consistency::Stale if token.0 => Consistency::Linearizable,
            default => default,
        };
        let sessions = self.0.gate.redis_sessions()?;
        let commands = SessionCommands {
            name: "http",
            caller,
            database: Database::DEFAULT,
            requests,
            consistency,
            is_atomic,
            ignores_pause: false,
        };
        Ok(sessions.run_commands(commands).await)
    }

    async fn listen(
        &self,
        caller: &Requester,
        command: &str,
        channel: Channel,
        duration: Option<Ttl>,
    ) -> Result<Messages, Error> {
        let sessions = self.0.gate.redis_sessions()?;
        let duration = duration.map(|duration| Duration::from_millis(duration.millis()));
        Ok(Messages::subscribe(&*sessions, caller, (command, channel), duration).await)
    }
}
