//! Connects to the source and the target. Messages name a server only by its host and port.

use super::link::Link;
use super::store::Store;
use crate::tools::client::{Address, TlsFiles, cmd};
use crate::tools::import::error::{Error, KeyError};
use crate::tools::import::options::{Options, Target};

pub(crate) fn source(options: &Options, address: &Address) -> Result<Store, Error> {
    open("source", address, &options.source_tls)
}

/// Connects to the first node of the target that is reachable.
pub(crate) fn target(options: &Options, source: Option<&Address>) -> Result<Store, Error> {
    let open = |node: &Address| {
        let mut store = open("target", node, &options.target_tls)?;
        store.forbid_evictions().map(|()| store)
    };
    let (nodes, cluster) = match (options.find_target)()? {
        Target::Known(nodes) => return first_reachable(nodes.iter().map(open)),
        Target::Guessed { nodes, cluster } => (nodes, cluster),
    };
    let open_and_check = |node: &Address| {
        let invalid = |what| Err(Error::Invalid(format!("port {} of {} is {what}", node.port, node.host)));
        // This check comes first, so that the source does not get the token of the target.
        if source.is_some_and(|source| node.host == source.host && node.port == source.port) {
            return invalid("the source");
        }
        let mut store = open(node)?;
        let info = store.info("server")?;
        let is_same = cluster.as_ref().is_some_and(|id| info.text("run_id").starts_with(id));
        if is_same { Ok(store) } else { invalid("not this Kvorum cluster") }
    };
    first_reachable(nodes.iter().map(open_and_check)).map_err(|error| Error::GuessedPort(Box::new(error)))
}

/// Connects and logs in.
fn open(role: &'static str, address: &Address, tls: &TlsFiles) -> Result<Store, Error> {
    let Address { host, port, is_encrypted, user, password, .. } = address;
    let tls = is_encrypted.then(|| tls.config()).transpose()?;
    let mut link = Link::open(role, host, *port, tls)?;
    if password.is_some() || user.is_some() {
        let mut login = link.call(cmd("AUTH").arg(user).arg(password.as_deref().unwrap_or_default()));
        // A single word before the `@` is a user without a password, or else a password, as for `redis-cli -u`.
        if login.is_err() && password.is_none() {
            login = link.call(cmd("AUTH").arg(user));
        }
        login.map_err(|error| match error {
            KeyError::Stop(error) => error,
            // The text of the error may quote the password.
            KeyError::Omit(_) => Error::Rejected(format!("the {role} {} rejected the login", link.address)),
        })?;
    }
    Store::new(link)
}

fn first_reachable(attempts: impl Iterator<Item = Result<Store, Error>>) -> Result<Store, Error> {
    let mut last = Error::Invalid("--url is empty".to_owned());
    for attempt in attempts {
        match attempt {
            Err(error @ Error::Unavailable(_)) => last = error,
            // A node that is starting is the better reason: the caller may wait for it.
            Err(error) if error.is_unreachable() && matches!(last, Error::Unavailable(_)) => {}
            Err(error) if error.is_unreachable() => last = error,
            other => return other,
        }
    }
    Err(last)
}
