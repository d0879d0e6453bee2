//! The home of the settings that [`Config`](super::settings::Config) has no field for.
//!
//! That type and the types of its fields are public and released, so they cannot grow. A new setting gets its row in
//! `keys.rs` and its field in `raw.rs` like any other, and then a field here, in a crate-private type of its layer.

use super::raw::Raw;
use super::settings::{Invalid, invalid};
use crate::net::ProxyProtocol;
use crate::resp;

/// Further settings, by layer.
#[derive(Clone, Debug)]
pub(crate) struct Extras {
    pub(crate) resp: resp::Extras,
    pub(crate) proxies: ProxyProtocol,
}

impl Extras {
    pub(super) fn from_raw(raw: &Raw) -> Result<Extras, Invalid> {
        Ok(Extras {
            resp: resp::Extras { close_on_unknown_outcome: raw.resp.close_on_unknown_outcome },
            proxies: ProxyProtocol::trusting(&raw.proxy_protocol.from)
                .map_err(|reason| invalid("proxy_protocol.from", reason))?,
        })
    }
}
