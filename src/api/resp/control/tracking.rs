//! CLIENT TRACKING and the commands around it.

use std::sync::atomic::Ordering::Relaxed;

use bytes::Bytes;

use super::connection::ok;
use crate::api::resp::session::{Relay, Session, Tracking, TrackingMode};
use crate::engine::commands::{Failure, Output, Request, check_channel};
use crate::model::Scope;
use crate::platform::boxed::boxed;

/// Maximum prefixes of a connection.
const MAX_PREFIXES: usize = 1_000;

const NO_TARGET: Failure = Failure::of("ERR The client ID you want redirect to does not exist");

/// The options of a request.
#[derive(Default)]
struct Options {
    redirect: Option<u64>,
    /// Set if that client belongs to another member.
    relay: Option<Relay>,
    prefixes: Vec<Bytes>,
    is_broadcast: bool,
    is_opt_in: bool,
    is_opt_out: bool,
    is_no_loop: bool,
}

impl Options {
    async fn parse(session: &Session, request: &Request<'_>) -> Result<Options, Failure> {
        let (mut args, mut options) = (request.args(3), Options::default());
        while !args.is_empty() {
            if args.option("REDIRECT", 1) {
                if options.redirect.is_some() {
                    return Err(Failure::of("ERR A client can only redirect to a single other client"));
                }
                let id = u64::try_from(args.integer()?).map_err(|_| NO_TARGET)?;
                if session.shared.clients.get(id).is_none() {
                    let relay = boxed(Relay::open(&session.shared.gate, &session.client, id)).await?;
                    options.relay = Some(relay.ok_or(NO_TARGET)?);
                }
                options.redirect = Some(id);
            } else if args.option("PREFIX", 1) {
                let prefix = args.word()?;
                check_channel(Scope::Channel, prefix)?;
                options.prefixes.push(Bytes::copy_from_slice(prefix));
            } else {
                *match args.word()?.to_ascii_uppercase().as_slice() {
                    b"BCAST" => &mut options.is_broadcast,
                    b"OPTIN" => &mut options.is_opt_in,
                    b"OPTOUT" => &mut options.is_opt_out,
                    b"NOLOOP" => &mut options.is_no_loop,
                    _ => return Err(Failure::SYNTAX),
                } = true;
            }
        }
        Ok(options)
    }

    /// The mode, if it suits the one that the connection has.
    fn mode(&self, current: Option<TrackingMode>) -> Result<TrackingMode, Failure> {
        use TrackingMode::{Broadcast, OptIn, OptOut, Reads};
        let reject = |text| Err(Failure::of(text));
        match (self.is_broadcast, self.is_opt_in, self.is_opt_out, current) {
            (false, ..) if !self.prefixes.is_empty() => {
                reject("ERR PREFIX option requires BCAST mode to be enabled")
            }
            (is_broadcast, .., Some(current)) if is_broadcast != (current == Broadcast) => reject(
                "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling \
                 it with a different mode.",
            ),
            (true, false, false, _) => Ok(Broadcast),
            (true, ..) => reject("ERR OPTIN and OPTOUT are not compatible with BCAST"),
            (_, true, true, _) => reject("ERR You can't specify both OPTIN mode and OPTOUT mode"),
            (_, true, _, Some(OptOut)) | (_, _, true, Some(OptIn)) => reject(
                "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling \
                 it with a different mode.",
            ),
            (_, true, ..) => Ok(OptIn),
            (_, _, true, _) => Ok(OptOut),
            _ => Ok(Reads),
        }
    }

    /// Checks that no key has two prefixes of the connection.
    fn check_prefixes(&self, existing: &[Bytes]) -> Result<(), Failure> {
        if existing.len() + self.prefixes.len() > MAX_PREFIXES {
            return Err(Failure::new(format!("ERR a connection may track at most {MAX_PREFIXES} prefixes")));
        }
        for (at, prefix) in self.prefixes.iter().enumerate() {
            let later = self.prefixes.get(at + 1..).unwrap_or_default();
            for (others, kind) in [(existing, "an existing"), (later, "another provided")] {
                if let Some(other) =
                    others.iter().find(|other| other.starts_with(prefix) || prefix.starts_with(other))
                {
                    let [prefix, other] = [prefix, other].map(|prefix| String::from_utf8_lossy(prefix));
                    return Err(Failure::new(format!(
                        "ERR Prefix '{prefix}' overlaps with {kind} prefix '{other}'. Prefixes for a single client must \
                         not overlap."
                    )));
                }
            }
        }
        Ok(())
    }
}

pub(super) async fn switch(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let options = Options::parse(session, request).await?;
    if request.is(2, "ON") {
        start(session, options).await?;
    } else if !request.is(2, "OFF") {
        return Err(Failure::SYNTAX);
    } else if let Some(own) = &mut session.listening {
        own.listener.stop_tracking();
        (own.tracking, own.relay) = (None, None);
    }
    session.note_listening();
    ok(output)
}

async fn start(session: &mut Session, mut options: Options) -> Result<(), Failure> {
    let mode = options.mode(session.tracking().map(|tracking| tracking.mode))?;
    let existing = session.listening.as_ref().map_or(&[][..], |own| own.listener.prefixes());
    options.check_prefixes(existing)?;
    if mode == TrackingMode::Broadcast && options.prefixes.is_empty() && !existing.contains(&Bytes::new()) {
        options.prefixes.push(Bytes::new());
    }
    let origin = options.is_no_loop.then(getrandom::u64).transpose().map_err(|_| Failure::INTERNAL)?;
    let origin = origin.map(|random| random.max(1));
    let own = session.listen().await?;
    // Changes before the acknowledgement concern no cached value.
    own.listener.catch_up().await;
    own.listener.start_tracking(options.prefixes, origin);
    own.tracking = Some(Tracking { mode, redirect: options.redirect, origin, caching: None });
    own.relay = options.relay;
    Ok(())
}

pub(super) fn caching(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let tracking = session.tracking_mut().ok_or(Failure::of(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
    ))?;
    let is_yes = request.is(2, "YES");
    match tracking.mode {
        _ if !is_yes && !request.is(2, "NO") => return Err(Failure::SYNTAX),
        TrackingMode::OptIn if is_yes => {}
        TrackingMode::OptOut if !is_yes => {}
        _ => {
            let (word, mode) = if is_yes { ("YES", "OPTIN") } else { ("NO", "OPTOUT") };
            let text =
                format!("ERR CLIENT CACHING {word} is only valid when tracking is enabled in {mode} mode.");
            return Err(Failure::new(text));
        }
    }
    tracking.caching = Some(is_yes);
    ok(output)
}

pub(super) fn redirection(session: &Session, output: &mut Output) -> Result<(), Failure> {
    output.integer(session.client.redirect.load(Relaxed));
    Ok(())
}

pub(super) fn info(session: &Session, output: &mut Output) -> Result<(), Failure> {
    let flags = session.tracking().map_or(vec!["off"], |Tracking { mode, redirect, origin, caching }| {
        let flags = [
            ("on", true),
            ("bcast", *mode == TrackingMode::Broadcast),
            ("optin", *mode == TrackingMode::OptIn),
            ("caching-yes", *caching == Some(true)),
            ("optout", *mode == TrackingMode::OptOut),
            ("caching-no", *caching == Some(false)),
            ("noloop", origin.is_some()),
            ("broken_redirect", redirect.is_some_and(|id| session.is_redirect_broken(id))),
        ];
        flags.into_iter().filter_map(|(flag, is_set)| is_set.then_some(flag)).collect()
    });
    output.map(3);
    output.bulk(b"flags");
    output.set(flags.len());
    flags.iter().for_each(|flag| output.bulk(flag.as_bytes()));
    output.bulk(b"redirect");
    redirection(session, output)?;
    output.bulk(b"prefixes");
    let prefixes = session.listening.as_ref().map_or(&[][..], |own| own.listener.prefixes());
    output.array(prefixes.len());
    prefixes.iter().for_each(|prefix| output.bulk(prefix));
    Ok(())
}
