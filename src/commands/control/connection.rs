//! Commands on the connection.

use crate::commands::spec::{Control, Family, row};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("connection", &[
    row("auth", -2, "[username] password", "1.0.0", "noscript loading stale fast no_auth allow_busy connection")
        .summary("Authenticates the connection").control(Control::Auth),
    row("client", -2, "", "2.4.0", "").summary("Manages client connections").control(Control::Container),
    row("client|getname", 2, "", "2.6.9", "noscript loading stale connection")
        .summary("Returns the name of this connection").control(Control::ClientGetname),
    row("client|help", 2, "", "5.0.0", "loading stale connection")
        .summary("Lists the subcommands").control(Control::Help),
    row("client|id", 2, "", "5.0.0", "noscript loading stale connection")
        .summary("Returns the ID of this connection").control(Control::ClientId),
    row("client|info", 2, "", "6.2.0", "noscript loading stale connection")
        .summary("Returns information about this connection").control(Control::ClientInfo),
    row("client|kill", -3, "<ip:port | [ID client-id] [TYPE type] [USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME yes/no]>", "2.4.0", "admin noscript loading stale connection")
        .summary("Closes client connections").control(Control::ClientKill),
    row("client|list", -2, "[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]]", "2.4.0", "admin noscript loading stale connection")
        .summary("Lists the client connections of this node").control(Control::ClientList),
    row("client|no-evict", 3, "<ON | OFF>", "7.0.0", "admin noscript loading stale connection")
        .summary("Accepted for compatibility; has no effect").control(Control::ClientNoEvict),
    row("client|no-touch", 3, "<ON | OFF>", "7.2.0", "noscript loading stale connection")
        .summary("Controls whether this connection's reads affect the LRU order").control(Control::ClientNoTouch),
    row("client|pause", -3, "timeout [WRITE | ALL]", "2.9.50", "admin noscript loading stale connection")
        .summary("Suspends command processing on this node").control(Control::ClientPause),
    row("client|reply", 3, "<ON | OFF | SKIP>", "3.2.0", "noscript loading stale connection")
        .summary("Turns replies on or off").control(Control::ClientReply),
    row("client|setinfo", 4, "<LIB-NAME libname | LIB-VER libver>", "7.2.0", "noscript loading stale connection")
        .summary("Sets the client library name or version").control(Control::ClientSetinfo),
    row("client|setname", 3, "connection-name", "2.6.9", "noscript loading stale connection")
        .summary("Sets the name of this connection").control(Control::ClientSetname),
    row("client|trackinginfo", 2, "", "6.2.0", "noscript loading stale connection")
        .summary("Reports that client-side tracking is off").control(Control::ClientTrackinginfo),
    row("client|unblock", -3, "client-id [TIMEOUT | ERROR]", "5.0.0", "admin noscript loading stale connection")
        .summary("Ends the wait of a blocked client of this node").control(Control::ClientUnblock),
    row("client|unpause", 2, "", "6.2.0", "admin noscript loading stale connection")
        .summary("Resumes command processing after CLIENT PAUSE").control(Control::ClientUnpause),
    row("echo", 2, "message", "1.0.0", "loading stale fast connection")
        .summary("Returns its argument").control(Control::Echo),
    row("hello", -1, "[protover [AUTH username password] [SETNAME clientname]]", "6.0.0", "noscript loading stale fast no_auth allow_busy connection")
        .summary("Selects the protocol version, authenticates and returns server information").control(Control::Hello),
    row("ping", -1, "[message]", "1.0.0", "fast connection")
        .summary("Returns PONG or the given message").control(Control::Ping),
    row("quit", -1, "", "1.0.0", "noscript loading stale fast no_auth allow_busy connection")
        .summary("Closes the connection").control(Control::Quit),
    row("reset", 1, "", "6.2.0", "noscript loading stale fast no_auth allow_busy connection")
        .summary("Resets the connection state").control(Control::Reset),
    row("select", 2, "index", "1.0.0", "loading stale fast connection")
        .summary("Selects a database; only 0 exists").control(Control::Select),
]);
