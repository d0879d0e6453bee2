//! The home of the settings that [`Config`](super::settings::Config) has no field for.
//!
//! That type and the types of its fields are public and released, so they cannot grow. A new setting gets its row in
//! `keys.rs` and its field in `raw.rs` like any other, and then a field here, in a crate-private type of its layer.

use super::raw::Raw;
use crate::resp;

/// Further settings, by layer.
#[derive(Clone, Debug)]
pub(crate) struct Extras {
    pub(crate) resp: resp::Extras,
}

impl Extras {
    pub(super) fn from_raw(raw: &Raw) -> Extras {
        Extras { resp: resp::Extras { close_on_unknown_outcome: raw.resp.close_on_unknown_outcome } }
    }
}
