//! Finds the long keys that an address [abbreviates](super::fields::KEY_FIELDS).

use super::fields::{DIGEST_SUFFIX, KEY_FIELDS};
use super::visit::Visit;
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::model::{Key, sha1_hex};
use crate::service::{Consistency, Error, Gate, KeyScan};

/// Puts the whole keys into the query. A page of the list that follows a deleted key goes on from its start.
pub(super) async fn expand(gate: &Gate, visit: &mut Visit) -> Result<(), Error> {
    for name in KEY_FIELDS {
        let Some(digest) = visit.query.text(&format!("{name}{DIGEST_SUFFIX}")) else { continue };
        match find(gate, visit, visit.query.bytes(name).unwrap_or_default(), digest).await? {
            Some(key) => visit.query.replace(name, key.as_bytes()),
            None if name == "key" => return Err(Error::NotFound(None)),
            None => {}
        }
    }
    Ok(())
}

async fn find(gate: &Gate, visit: &Visit, start: &[u8], digest: &str) -> Result<Option<Key>, Error> {
    let (keys, database) = (&gate.kv()?.keys, visit.query.database()?);
    let mut scan = KeyScan {
        database,
        cursor: 0,
        limit: MAX_SCAN_ITEMS,
        prefix: start.to_vec().into(),
        values: false,
        ..KeyScan::default()
    };
    let mut consistency = Consistency::Linearizable;
    loop {
        let (page, _) = keys.list(&visit.caller, &scan, consistency).await?;
        let found =
            page.items.into_iter().map(|(item, _)| item.key).find(|key| sha1_hex(key.as_bytes()) == digest);
        match page.cursor {
            Some(cursor) if found.is_none() => scan.cursor = cursor,
            _ => return Ok(found),
        }
        consistency = keys.later_consistency(consistency);
        tokio::task::yield_now().await;
    }
}
