//! Configuration: the sum of every layer's settings, from defaults, a TOML file, the environment and flags.
//!
//! ```text
//! defaults (keys.rs) < file < KVORUM_<SECTION>__<KEY> < flags  --> Raw (serde) --> Config (each layer's own type)
//! ```
//!
//! Invariants: a key that does not exist is an error that names the nearest one and where it stood; every default
//! stands in [`KEYS`] and nowhere else, and equals the layer's own (a test compares them); nothing below this floor
//! knows serde, files or variables.
//!
//! Variables that begin with `KVORUM_` but have no double underscore are not settings: Kubernetes injects
//! `KVORUM_PORT=tcp://..` for a Service of that name.

mod error;
mod keys;
mod listeners;
mod load;
mod memory;
mod nearest;
mod open_files;
mod origin;
mod raw;
mod redis;
mod settings;
mod settings_file;
mod size;
mod sizing;
mod store;
mod store_values;
mod strict;
mod threads;
mod usage;

pub use error::Error;
pub use keys::{KEYS, Key};
pub use load::{Loaded, Sources, load};
pub use memory::limit_bytes as memory_limit_bytes;
pub(crate) use memory::{Container, spare_bytes as spare_memory_bytes};
pub use open_files::raise as raise_open_files;
pub(crate) use open_files::{Listeners, fit_listeners};
pub use origin::Origin;
pub(crate) use redis::{
    RedisPaths, RedisServer, SavePoint, StartFrom, Values as RedisValues, closes_default_user,
    is_redis_argument, read_acl_file, read_users,
};
pub(crate) use settings::Config;
pub(crate) use settings_file::SettingsFile;
pub(crate) use size::Size;
pub(crate) use sizing::{available_cores, place_sizing, sized_values};
pub(crate) use store_values::StoreValues;
pub(crate) use usage::{Anonymous, system_bytes, usage};
