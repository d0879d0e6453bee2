//! The errors of each operation, in one table for the code and for the OpenAPI document.

use std::marker::PhantomData;

use poem_openapi::ApiResponse;
use poem_openapi::registry::{
    MetaHeader, MetaMediaType, MetaResponse, MetaResponses, MetaSchema, MetaSchemaRef, Registry,
};
use poem_openapi::types::Type;

use crate::api::http::codec::{JSON, PROBLEM, Problem, Refusal, status};
use crate::api::http::upstash::ErrorBody;
use crate::service::{Code, Error};

/// One operation of the API.
pub(super) trait Operation: Send + Sync + 'static {
    /// Its `operationId`.
    const ID: &'static str;
    /// Whether it changes the store: then its errors say whether the change happened.
    const WRITES: bool;
    /// The errors it can end with. All can end with [`Code::Internal`] as well, if Kvorum has a defect.
    const CODES: &'static [Code];
}

macro_rules! operations {
    ($($(#[$doc:meta])* $name:ident, $id:literal, $writes:literal, [$($code:ident),*];)*) => {
        $(
            $(#[$doc])*
            #[derive(Debug)]
            pub(super) struct $name;

            impl Operation for $name {
                const ID: &'static str = $id;
                const WRITES: bool = $writes;
                const CODES: &'static [Code] = &[
                    $(Code::$code,)*
                    Code::Forbidden,
                    Code::Misdirected,
                    Code::NotImplemented,
                    Code::Internal,
                ];
            }
        )*

        /// Every operation: its id, whether it writes, its errors.
        pub(crate) const ALL: &[(&str, bool, &[Code])] = &[$(($name::ID, $name::WRITES, $name::CODES),)*];
    };
}

operations! {
    /// Reads a value.
    GetKey, "getKey", false,
        [InvalidArgument, Unauthenticated, NotFound, PreconditionFailed, NotAcceptable,
         WrongType, NoLeader, Overloaded, Unavailable];
    /// Reads the headers of a value.
    HeadKey, "headKey", false,
        [InvalidArgument, Unauthenticated, NotFound, PreconditionFailed, NotAcceptable,
         WrongType, NoLeader, Overloaded, Unavailable];
    /// Writes a value.
    PutKey, "putKey", true,
        [InvalidArgument, Unauthenticated, PreconditionFailed, ValueTooLarge, UnsupportedMediaType,
         RequestTimeout, NotAcceptable, OutOfMemory, OutOfDisk, NoLeader, Overloaded, Unavailable,
         UnknownOutcome];
    /// Removes a key.
    DeleteKey, "deleteKey", true,
        [InvalidArgument, Unauthenticated, NotFound, PreconditionFailed, OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Says how long a key has left.
    GetKeyTtl, "getKeyTtl", false,
        [InvalidArgument, Unauthenticated, NotFound, PreconditionFailed, NotAcceptable, NoLeader,
         Overloaded, Unavailable];
    /// Sets how long a key has left.
    PutKeyTtl, "putKeyTtl", true,
        [InvalidArgument, Unauthenticated, NotFound, PreconditionFailed, BodyTooLarge,
         UnsupportedMediaType, RequestTimeout, NotAcceptable, OutOfDisk, NoLeader, Overloaded, Unavailable,
         UnknownOutcome];
    /// Removes a deadline.
    DeleteKeyTtl, "deleteKeyTtl", true,
        [InvalidArgument, Unauthenticated, NotFound, PreconditionFailed, NotAcceptable, OutOfDisk,
         NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Adds to a number.
    IncrKey, "incrKey", true,
        [InvalidArgument, Unauthenticated, NotAnInteger, PreconditionFailed, BodyTooLarge,
         UnsupportedMediaType, RequestTimeout, NotAcceptable, OutOfMemory, OutOfDisk, WrongType, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Reads a page of keys.
    ScanKeys, "scanKeys", false,
        [InvalidArgument, Unauthenticated, NotAcceptable, Conflict, NoLeader, Overloaded, Unavailable];
    /// Analyzes the memory of some keys.
    GetAnalysis, "getAnalysis", false,
        [InvalidArgument, Unauthenticated, NotAcceptable, Conflict, NoLeader, Overloaded, Unavailable];
    /// Streams changes.
    WatchChanges, "watch", false,
        [InvalidArgument, Unauthenticated, NotAcceptable, Compacted, NoLeader, Overloaded,
         Unavailable];
    /// Reads a page of changes.
    GetChanges, "getChanges", false,
        [InvalidArgument, Unauthenticated, NotAcceptable, Compacted, NoLeader, Overloaded,
         Unavailable];
    /// Deletes the keys with a prefix.
    PrefixDelete, "prefixDelete", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, OutOfDisk,
         Conflict, NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Removes every key.
    ClearKeys, "clearKeys", true,
        [InvalidArgument, Unauthenticated, NotAcceptable, OutOfDisk, NoLeader, Overloaded, Unavailable,
         UnknownOutcome];
    /// Does several steps or none.
    Batch, "batch", true,
        [InvalidArgument, Unauthenticated, KeyTooLarge, ValueTooLarge, BodyTooLarge, NotAnInteger, PreconditionFailed,
         UnsupportedMediaType, RequestTimeout, NotAcceptable, OutOfMemory, OutOfDisk, Conflict, WrongType, CrossSlot,
         NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Runs a Redis command.
    RunCommand, "runCommand", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable,
         OutOfMemory, OutOfDisk, Conflict, WrongType, CrossSlot, NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Runs a command of Upstash's protocol.
    UpstashCommand, "upstashCommand", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, RateLimited, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Runs a pipeline.
    UpstashPipeline, "upstashPipeline", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, RateLimited, NoLeader,
         Overloaded, Unavailable];
    /// Runs a transaction.
    UpstashTransaction, "upstashTransaction", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, RateLimited, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Subscribes to a channel.
    UpstashSubscribe, "upstashSubscribe", false,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, RateLimited, NoLeader,
         Overloaded, Unavailable];
    /// Subscribes to a pattern.
    UpstashPsubscribe, "upstashPsubscribe", false,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, RateLimited, NoLeader,
         Overloaded, Unavailable];
    /// Reports figures of the node.
    GetStats, "getStats", false, [InvalidArgument, Unauthenticated, Unavailable];
    /// Reports figures of all nodes.
    GetTotals, "getTotals", false, [InvalidArgument, Unauthenticated, Unavailable];
    /// Compacts the log.
    Compact, "compact", true, [InvalidArgument, Unauthenticated, UnsupportedMediaType, Conflict, OutOfDisk, Unavailable];
    /// Reports figures of the node over time.
    GetHistory, "getHistory", false, [InvalidArgument, Unauthenticated, NotAcceptable, Unavailable];
    /// Reports requests that took long.
    GetSlow, "getSlow", false, [InvalidArgument, Unauthenticated, NotAcceptable, Unavailable];
    /// Takes a snapshot.
    Snapshot, "snapshot", true,
        [InvalidArgument, Unauthenticated, UnsupportedMediaType, NotAcceptable, Conflict, OutOfDisk, Unavailable];
    /// Streams a snapshot.
    GetBackup, "getBackup", false, [InvalidArgument, Unauthenticated, NotAcceptable, Conflict, OutOfDisk, Unavailable];
    /// Changes the log level.
    PutLogLevel, "putLogLevel", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, Overloaded, Unavailable];
    /// Reads the state of the cluster.
    GetCluster, "getCluster", false, [InvalidArgument, Unauthenticated, NotAcceptable, Unavailable];
    /// Lists the shards.
    GetShards, "getShards", false, [InvalidArgument, Unauthenticated, NotAcceptable, Unavailable];
    /// Adds a shard.
    AddShard, "addShard", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, Conflict,
         OutOfDisk, NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Sets or removes a placement rule.
    PlaceKeys, "placeKeys", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, Conflict,
         OutOfDisk, NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Lists the eviction rules.
    GetEviction, "getEviction", false,
        [InvalidArgument, Unauthenticated, NotAcceptable, NoLeader, Overloaded, Unavailable];
    /// Sets or removes an eviction rule.
    PutEvictionRule, "putEvictionRule", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable,
         OutOfDisk, NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Plans a rebalance.
    Rebalance, "rebalance", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, Conflict,
         OutOfDisk, NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Plans the removal of a shard.
    RemoveShard, "removeShard", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, Conflict,
         OutOfDisk, NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Cancels the moves.
    CancelMoves, "cancelMoves", true,
        [InvalidArgument, Unauthenticated, NotAcceptable, OutOfDisk, NoLeader, Overloaded, Unavailable, UnknownOutcome];
    /// Adds a member.
    AddMember, "addMember", true,
        [InvalidArgument, Unauthenticated, Conflict, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, NoLeader, Overloaded,
         Unavailable, UnknownOutcome];
    /// Removes a member.
    RemoveMember, "removeMember", true,
        [InvalidArgument, Unauthenticated, NotFound, Conflict, NotAcceptable, NoLeader, Unavailable, UnknownOutcome];
    /// Makes a learner a voter.
    PromoteMember, "promoteMember", true,
        [InvalidArgument, Unauthenticated, NotFound, UnsupportedMediaType, Conflict, NotAcceptable, NoLeader, Unavailable, UnknownOutcome];
    /// Hands over leadership.
    Transfer, "transfer", true,
        [InvalidArgument, Unauthenticated, NotFound, Conflict, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Leaves the cluster.
    Leave, "leave", true,
        [InvalidArgument, Unauthenticated, UnsupportedMediaType, Conflict, NotAcceptable, NoLeader, Unavailable, UnknownOutcome];
    /// Asks whether the node may stop.
    Stop, "stop", true,
        [InvalidArgument, Unauthenticated, UnsupportedMediaType, Conflict, NotAcceptable, NoLeader, Unavailable, UnknownOutcome];
    /// Reads the settings of the cluster.
    GetSettings, "getSettings", false, [InvalidArgument, Unauthenticated, NotAcceptable, NoLeader, Overloaded, Unavailable];
    /// Changes settings of the cluster.
    PutSettings, "putSettings", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Reads the level.
    GetLevel, "getLevel", false, [InvalidArgument, Unauthenticated, NotAcceptable, Unavailable];
    /// Raises the level.
    RaiseLevel, "raiseLevel", true,
        [InvalidArgument, Unauthenticated, Conflict, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, NoLeader, Overloaded,
         Unavailable, UnknownOutcome];
    /// Begins a session.
    Login, "login", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, RateLimited, Conflict,
         OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Makes an account.
    Register, "register", true,
        [InvalidArgument, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, RateLimited, Conflict,
         OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Ends the session or token of the request.
    Logout, "logout", true,
        [InvalidArgument, UnsupportedMediaType, OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Returns the caller.
    GetMe, "getMe", false, [InvalidArgument, Unauthenticated, NotAcceptable, NoLeader, Overloaded, Unavailable];
    /// Changes the caller's password.
    ChangePassword, "changePassword", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, RateLimited, Conflict,
         OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Lists sessions.
    GetSessions, "getSessions", false,
        [InvalidArgument, Unauthenticated, NotFound, NotAcceptable, NoLeader, Overloaded, Unavailable];
    /// Ends the caller's other sessions.
    DeleteSessions, "deleteSessions", true, [InvalidArgument, Unauthenticated, OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Ends a session.
    DeleteSession, "deleteSession", true,
        [InvalidArgument, Unauthenticated, NotFound, Conflict, OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Lists tokens.
    GetTokens, "getTokens", false,
        [InvalidArgument, Unauthenticated, NotFound, NotAcceptable, NoLeader, Overloaded, Unavailable];
    /// Makes a token.
    CreateToken, "createToken", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, NotFound, Conflict,
         OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Ends a token.
    DeleteToken, "deleteToken", true,
        [InvalidArgument, Unauthenticated, NotFound, Conflict, OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Lists users.
    GetUsers, "getUsers", false,
        [InvalidArgument, Unauthenticated, NotAcceptable, NoLeader, Overloaded, Unavailable];
    /// Adds a user.
    AddUser, "addUser", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, Conflict,
         OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Reads a user.
    GetUser, "getUser", false,
        [InvalidArgument, Unauthenticated, NotFound, NotAcceptable, NoLeader, Overloaded, Unavailable];
    /// Changes a user.
    ChangeUser, "changeUser", true,
        [InvalidArgument, Unauthenticated, BodyTooLarge, UnsupportedMediaType, RequestTimeout, NotAcceptable, NotFound, Conflict,
         OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Removes a user.
    DeleteUser, "deleteUser", true,
        [InvalidArgument, Unauthenticated, NotFound, Conflict, OutOfDisk, NoLeader,
         Overloaded, Unavailable, UnknownOutcome];
    /// Reads the audit trail.
    GetAudit, "getAudit", false,
        [InvalidArgument, Unauthenticated, NotAcceptable, NoLeader, Overloaded, Unavailable];
    /// Says that the process lives.
    GetHealth, "getHealth", false, [InvalidArgument];
    /// Says whether the node should get requests.
    GetReadiness, "getReadiness", false, [InvalidArgument, Unavailable];
}

/// Whether an operation belongs to Upstash's protocol, which has its own logins and errors.
pub(crate) fn is_upstash(id: &str) -> bool {
    id.starts_with("upstash")
}

/// A refusal by one operation.
pub(super) struct Failure<O>(Refusal, PhantomData<O>);

impl<O: Operation> From<Refusal> for Failure<O> {
    fn from(refusal: Refusal) -> Failure<O> {
        debug_assert!(O::CODES.contains(&refusal.code()), "{} does not document {:?}", O::ID, refusal.code());
        Failure(refusal, PhantomData)
    }
}

impl<O: Operation> From<Error> for Failure<O> {
    fn from(error: Error) -> Failure<O> {
        Failure::from(Refusal::Service(error))
    }
}

impl<O> From<Failure<O>> for poem::Error {
    fn from(failure: Failure<O>) -> poem::Error {
        failure.0.into()
    }
}

impl<O: Operation> ApiResponse for Failure<O> {
    fn meta() -> MetaResponses {
        let mut statuses: Vec<u16> = O::CODES.iter().map(|code| status(*code).as_u16()).collect();
        statuses.sort_unstable();
        statuses.dedup();
        MetaResponses {
            responses: statuses.into_iter().map(|status| response(status, is_upstash(O::ID))).collect(),
        }
    }

    fn register(registry: &mut Registry) {
        if is_upstash(O::ID) { ErrorBody::register(registry) } else { Problem::register(registry) }
    }
}

fn response(status: u16, is_upstash: bool) -> MetaResponse {
    let (content_type, schema) =
        if is_upstash { (JSON, ErrorBody::schema_ref()) } else { (PROBLEM, Problem::schema_ref()) };
    let retry_after = MetaHeader {
        name: "Retry-After".to_owned(),
        description: Some("Seconds to wait before retrying.".to_owned()),
        required: true,
        deprecated: false,
        schema: MetaSchemaRef::Inline(Box::new(MetaSchema::new("integer"))),
    };
    MetaResponse {
        // The OpenAPI document puts the list of codes here.
        description: "",
        status: Some(status),
        status_range: None,
        content: vec![MetaMediaType { content_type, schema }],
        headers: if matches!(status, 429 | 503) { vec![retry_after] } else { Vec::new() },
    }
}
