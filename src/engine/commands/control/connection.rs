//! Commands on the connection.

use crate::engine::commands::protocol::{Failure, Output, Protocol, Request};
use crate::engine::commands::spec::{Control, Family, row};
use crate::engine::store::View;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("connection", &[
    row("auth", -2, "[username] password", "1.0.0", "noscript loading stale fast no_auth allow_busy connection sets_up")
        .summary("Authenticates the connection").control(Control::Auth),
    row("client", -2, "", "2.4.0", "keeps_caching sets_up").summary("Manages client connections").control(Control::Container),
    row("client|caching", 3, "<YES | NO>", "6.0.0", "noscript loading stale connection")
        .summary("Controls whether the keys of the next command are tracked").control(Control::ClientCaching),
    row("client|capa", -3, "capability [capability ...]", "8.0.0", "noscript loading stale connection")
        .summary("Declares capabilities of the client").control(Control::ClientCapa),
    row("client|consistency", -2, "[LINEARIZABLE | LEASE | STALE]", "7.2.0", "noscript loading stale connection")
        .summary("Sets or returns the consistency of this connection's reads").control(Control::ClientConsistency),
    row("client|eviction", 3, "<ANY | NORMAL | NONE | SPARE>", "7.2.0", "noscript stale connection")
        .summary("Limits the keys that this connection's writes may evict").control(Control::ClientEviction),
    row("client|getredir", 2, "", "6.0.0", "noscript loading stale connection")
        .summary("Returns the ID of the connection that receives the invalidations").control(Control::ClientGetredir),
    row("client|getname", 2, "", "2.6.9", "noscript loading stale connection")
        .summary("Returns the name of this connection").control(Control::ClientGetname),
    row("client|help", 2, "", "5.0.0", "loading stale connection")
        .summary("Lists the subcommands").control(Control::Help),
    row("client|id", 2, "", "5.0.0", "noscript loading stale connection")
        .summary("Returns the ID of this connection").control(Control::ClientId),
    row("client|info", 2, "", "6.2.0", "noscript loading stale connection random")
        .summary("Returns information about this connection").control(Control::ClientInfo),
    row("client|kill", -3, "<ip:port | [ID client-id [client-id ...]] [TYPE <NORMAL | MASTER | PRIMARY | REPLICA | PUBSUB>] [USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE seconds] [IDLE seconds] [NAME name] [FLAGS flags] [DB db] [IP ip] [CAPA capa] [LIB-NAME libname] [LIB-VER libver]>", "2.4.0", "admin noscript loading stale connection")
        .summary("Closes client connections").control(Control::ClientKill),
    row("client|list", -2, "[ID client-id [client-id ...]] [TYPE <NORMAL | MASTER | PRIMARY | REPLICA | PUBSUB>] [USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE seconds] [IDLE seconds] [NAME name] [FLAGS flags] [DB db] [IP ip] [CAPA capa] [LIB-NAME libname] [LIB-VER libver]", "2.4.0", "admin noscript loading stale connection random")
        .summary("Lists the client connections of this shard").control(Control::ClientList),
    row("client|no-evict", 3, "<ON | OFF>", "7.0.0", "admin noscript loading stale connection")
        .summary("Accepted for compatibility; has no effect").control(Control::ClientNoEvict),
    row("client|no-touch", 3, "<ON | OFF>", "7.2.0", "noscript loading stale connection")
        .summary("Controls whether this connection's reads affect the LRU order").control(Control::ClientNoTouch),
    row("client|pause", -3, "timeout [WRITE | ALL]", "2.9.50", "admin noscript loading stale connection")
        .summary("Suspends the commands of Redis clients in this shard").control(Control::ClientPause),
    row("client|reply", 3, "<ON | OFF | SKIP>", "3.2.0", "noscript loading stale connection")
        .summary("Turns replies on or off").control(Control::ClientReply),
    row("client|setinfo", 4, "<LIB-NAME libname | LIB-VER libver>", "7.2.0", "noscript loading stale connection never_waits")
        .summary("Sets the client library name or version").routed("all_nodes", "all_succeeded").control(Control::ClientSetinfo),
    row("client|setname", 3, "connection-name", "2.6.9", "noscript loading stale connection never_waits")
        .summary("Sets the name of this connection").routed("all_nodes", "all_succeeded").control(Control::ClientSetname),
    row("client|tracking", -3, "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]", "6.0.0", "noscript loading stale connection")
        .summary("Turns invalidations for client-side caching on or off").control(Control::ClientTracking),
    row("client|trackinginfo", 2, "", "6.2.0", "noscript loading stale connection")
        .summary("Returns the tracking state of this connection").control(Control::ClientTrackinginfo),
    row("client|unblock", -3, "client-id [TIMEOUT | ERROR]", "5.0.0", "admin noscript loading stale connection")
        .summary("Ends the wait of a blocked client").control(Control::ClientUnblock),
    row("client|unpause", 2, "", "6.2.0", "admin noscript loading stale connection")
        .summary("Resumes command processing after CLIENT PAUSE").control(Control::ClientUnpause),
    row("echo", 2, "message", "1.0.0", "loading stale fast connection never_waits")
        .summary("Returns its argument").control(Control::Echo).run(echo),
    row("hello", -1, "[protover [AUTH username password] [SETNAME clientname]]", "6.0.0", "noscript loading stale fast no_auth allow_busy connection sets_up never_waits")
        .summary("Selects the protocol version, authenticates and returns server information").control(Control::Hello).run(hello),
    row("ping", -1, "[message]", "1.0.0", "fast connection")
        .summary("Returns PONG or the given message").routed("all_shards", "all_succeeded").control(Control::Ping).run(ping),
    row("quit", -1, "", "1.0.0", "noscript loading stale fast no_auth allow_busy connection never_waits")
        .summary("Closes the connection").control(Control::Quit),
    row("reset", 1, "", "6.2.0", "noscript loading stale fast no_auth allow_busy connection never_waits")
        .summary("Resets the connection state").control(Control::Reset),
    row("select", 2, "index", "1.0.0", "loading stale fast connection sets_up")
        .summary("Selects a database").control(Control::Select),
]);

/// ECHO inside a script.
fn echo(request: &Request<'_>, _: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.bulk(request.word(1));
    Ok(())
}

/// A HELLO that the connection has accepted, between two commands of a transaction: changes the protocol of the later
/// replies.
fn hello(request: &Request<'_>, _: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    output.protocol = if request.word(1) == b"3" { Protocol::Three } else { Protocol::Two };
    output.simple("OK");
    Ok(())
}

/// PING inside a script.
fn ping(request: &Request<'_>, _: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    pong(request, output)
}

/// Writes the reply to PING.
pub(crate) fn pong(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    match request.len() {
        1 => output.simple("PONG"),
        2 => output.value(&request.share(1)),
        _ => return Err(Failure::arity("ping")),
    }
    Ok(())
}
