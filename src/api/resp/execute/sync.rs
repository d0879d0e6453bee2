//! SYNC, as `redis-cli --rdb` uses it: sends an RDB file between two random marks, and closes the connection.

use std::io;

use bytes::Bytes;
use tokio::sync::mpsc::Receiver;

use super::outlet::Outlet;
use crate::api::resp::control::NO_REPLICAS;
use crate::api::resp::session::Session;
use crate::engine::commands::{Failure, Output, named};
use crate::model::sha1_hex;
use crate::service::{Error, Requester};

pub(super) async fn run(session: &mut Session, outlet: &mut Outlet<'_>) -> Result<(), Failure> {
    if !session.wants_rdb {
        return Err(NO_REPLICAS);
    }
    let mut random = [0; 20];
    getrandom::fill(&mut random).map_err(|_| Error::Internal)?;
    let caller = Requester { command: named(b"sync"), ..session.caller() };
    let pieces = session.shared.gate.kv()?.backups.export(&caller).await?;
    // After a failure the client misses the second mark.
    _ = send(&sha1_hex(&random), pieces, session, outlet).await;
    session.is_closing = true;
    Ok(())
}

async fn send(
    mark: &str,
    mut pieces: Receiver<Bytes>,
    session: &mut Session,
    outlet: &mut Outlet<'_>,
) -> io::Result<()> {
    let mut output = Output::default();
    output.encoded(format!("$EOF:{mark}\r\n").into());
    while let Some(piece) = pieces.recv().await {
        output.encoded(if piece.is_empty() { mark.to_owned().into() } else { piece });
        outlet.send(session, &mut output).await?;
    }
    Ok(())
}
