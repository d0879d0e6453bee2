//! AUTH and HELLO, and the admission of commands.

use std::pin::pin;
use std::sync::atomic::Ordering::Relaxed;

use tokio::time::Instant;

use super::acl::log;
use super::cluster::sentinel;
use super::configuration::log_denial;
use super::connection::{checked, ok};
use super::version::{REDIS, SERVER};
use crate::api::resp::session::{DEFAULT_USER, Session};
use crate::engine::commands::{Call, Control, Failure, Flags, Output, Protocol, Request};
use crate::platform::auth::Presented;
use crate::service::{Code, Consistency, Error};

const NO_PASSWORD: Failure = Failure::of(
    "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration \
     is correct?",
);

const HELLO_FIRST: Failure = Failure::coded(
    Code::Unauthenticated,
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> \
     option can be used to authenticate the client and select the RESP protocol version at the same time",
);

/// Checks whether the client may call a command. It rejects strangers, commands for admins, and most commands of a
/// subscriber in RESP2. The store checks keys.
pub(crate) fn admit(session: &Session, call: &Call<'_>) -> Result<(), Failure> {
    let spec = call.spec;
    if session.is_subscriber() {
        use Control::{Ping, Quit, Reset, Subscribe, Unsubscribe};
        if !matches!(spec.control, Some(Subscribe(_) | Unsubscribe(_) | Ping | Quit | Reset)) {
            return Err(Failure::new(format!(
                "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in \
                 this context",
                spec.name
            )));
        }
    }
    authorize(session, call)
}

/// Whether [`authorize`] would pass a command. It records no denial.
pub(crate) fn is_authorized(session: &Session, call: &Call<'_>) -> bool {
    matches!(denial(session, call), Ok(None))
}

/// The reply to a user who may not call a command. Fails for a stranger.
fn denial(session: &Session, call: &Call<'_>) -> Result<Option<Failure>, Failure> {
    let spec = call.spec;
    if is_open(session, call) {
        return Ok(None);
    }
    let is_for_admins = spec.flags.has(Flags::ADMIN);
    let kv = match session.shared.gate.kv() {
        // The node still starts, and knows no accounts yet.
        Err(_) if session.is_stranger() && spec.flags.has(Flags::LOADING) => return Err(Failure::NO_LOGIN),
        Err(error) if is_for_admins => return Err(error.into()),
        Err(_) => return Ok(None),
        Ok(kv) => kv,
    };
    let principal = session.principal();
    kv.knows(&principal)?;
    match if is_for_admins { kv.access.trusts_with(&principal, Some(spec)) } else { Ok(()) } {
        Err(Error::Forbidden) => {
            Ok(Some(Failure::no_command(&kv.name_of(&principal).unwrap_or_default(), spec.name)))
        }
        Err(error) => Err(error.into()),
        Ok(()) => Ok(kv.access.check_restrictions(&principal, call).err()),
    }
}

/// Rejects strangers, and commands for admins.
pub(crate) fn authorize(session: &Session, call: &Call<'_>) -> Result<(), Failure> {
    let spec = call.spec;
    if let Some(failure) = denial(session, call)? {
        log::note(session, call, session.queue.is_some());
        if spec.control == Some(Control::ConfigSet) {
            log_denial(session, session.shared.gate.kv()?, &call.request);
        }
        return Err(failure);
    }
    if matches!(spec.control, Some(Control::Monitor | Control::Shutdown | Control::Sync))
        && session.queue.is_some()
    {
        return Err(Failure::of("ERR Command not allowed inside a transaction"));
    }
    Ok(())
}

/// Whether a command needs no login.
fn is_open(session: &Session, call: &Call<'_>) -> bool {
    call.spec.flags.has(Flags::NO_AUTH) || sentinel::is_open(session, call)
}

/// Whether a command waits for the start of the node. One that lacks the configured password fails at once.
pub(crate) fn waits_for_start(session: &Session, call @ Call { spec, request }: &Call<'_>) -> bool {
    let has_login =
        spec.control == Some(Control::Hello) && (2..request.len()).any(|at| request.is(at, "AUTH"));
    let is_early = session.is_before_start(spec) || has_login && !session.shared.gate.has_started();
    is_early && (!session.shared.starts_with_login || is_open(session, call))
}

/// Logs a client in. `user` is `None` if the client has sent only a password.
async fn log_in(session: &mut Session, user: Option<&[u8]>, password: &[u8]) -> Result<(), Failure> {
    let result = authenticate(session, user, password).await;
    if result == Err(Failure::WRONG_PASSWORD) {
        log::note_login(session, user);
    }
    result
}

/// If nobody has to log in, the default user is the only one and needs no password.
async fn authenticate(session: &mut Session, user: Option<&[u8]>, password: &[u8]) -> Result<(), Failure> {
    let kv = session.shared.gate.wait_for_accounts().await?;
    let is_token = str::from_utf8(password).is_ok_and(|text| Presented::parse(text).is_some());
    let name = user.unwrap_or(DEFAULT_USER.as_bytes());
    let is_default = name == DEFAULT_USER.as_bytes();
    if is_default && !kv.accounts.checks_credentials().await {
        return if user.is_some() || is_token { Ok(()) } else { Err(NO_PASSWORD) };
    }
    let (Ok(name), Ok(password)) = (str::from_utf8(name), str::from_utf8(password)) else {
        return Err(Failure::WRONG_PASSWORD);
    };
    // Clients with only a token send the default user's name with it.
    let named = if is_default && is_token { None } else { Some(name) };
    let origin = session.origin();
    let principal = {
        let check = pin!(kv.accounts.authenticate(&origin, named, password.into()));
        kv.failover.read_with_quorum(Instant::now(), Consistency::Linearizable, check).await?
    };
    session.log_in(principal);
    Ok(())
}

pub(super) async fn auth(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    match request.len() {
        2 => log_in(session, None, request.word(1)).await?,
        3 => log_in(session, Some(request.word(1)), request.word(2)).await?,
        _ => return Err(Failure::SYNTAX),
    }
    ok(output)
}

pub(super) async fn hello(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let protocol = match request.word(1) {
        b"" if request.len() == 1 => output.protocol,
        b"2" => Protocol::Two,
        b"3" => Protocol::Three,
        other if crate::service::integer(other).is_none() => {
            return Err(Failure::of("ERR Protocol version is not an integer or out of range"));
        }
        _ => return Err(Failure::of("NOPROTO unsupported protocol version")),
    };
    let (mut name, mut login, mut at) = (None, None, 2);
    while at < request.len() {
        let left = request.len() - at - 1;
        if request.is(at, "AUTH") && left >= 2 {
            login = Some((request.word(at + 1), request.word(at + 2)));
            at += 2;
        } else if request.is(at, "SETNAME") && left >= 1 {
            name = Some(checked(request.word(at + 1), "Client names")?);
            at += 1;
        } else {
            let option = String::from_utf8_lossy(request.word(at)).into_owned();
            return Err(Failure::new(format!("ERR Syntax error in HELLO option '{option}'")));
        }
        at += 1;
    }
    if let Some((user, password)) = login {
        log_in(session, Some(user), password).await?;
    }
    // Clients of Sentinel choose the protocol before they ask for the master, often without a password.
    if session.is_stranger() && !session.shared.anonymous_handshake {
        return Err(HELLO_FIRST);
    }
    if let Some(name) = name {
        session.client.labels.lock().name = name;
    }
    session.speak(protocol, output);
    output.map(7);
    output.bulk(b"server");
    output.bulk(SERVER.as_bytes());
    output.bulk(b"version");
    output.bulk(REDIS.as_bytes());
    output.bulk(b"proto");
    output.integer(i64::from(session.client.protocol.load(Relaxed)));
    output.bulk(b"id");
    output.integer(session.client.id as i64);
    output.bulk(b"mode");
    output.bulk(session.mode().as_bytes());
    output.bulk(b"role");
    output.bulk(b"master");
    output.bulk(b"modules");
    output.array(0);
    Ok(())
}
