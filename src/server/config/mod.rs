//! Configuration: the sum of every layer's settings, from defaults, a TOML file, the environment and flags.
//!
//! ```text
//! defaults (table.rs) < file < KVORUM_<SECTION>__<KEY> < flags  --> Sections --> Config (each layer's own type)
//! ```
//!
//! Invariants: a key that does not exist is an error that names the nearest one and where it stood; a setting is
//! declared in one row of `table.rs`; a layer that also runs without a configuration has a `Default` that equals its
//! rows (a test compares them); nothing below this floor knows serde, files or variables.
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
mod read;
mod redis;
mod settings;
mod settings_file;
mod size;
mod sizing;
mod store;
mod store_values;
mod table;
mod threads;
mod usage;

pub use error::Error;
pub use keys::Key;
pub use load::{Loaded, Sources, load};
pub use memory::limit_bytes as memory_limit_bytes;
pub(crate) use memory::{Container, spare_bytes as spare_memory_bytes};
pub use open_files::raise as raise_open_files;
pub(crate) use open_files::{Listeners, fit_listeners};
pub use origin::Origin;
pub(crate) use redis::{
    RedisPaths, RedisServer, SavePoint, StartFrom, UserFiles, Values as RedisValues, closes_default_user,
    is_redis_argument, is_secret_directive, read_acl_file, read_users,
};
pub(crate) use settings::Config;
pub(crate) use settings_file::SettingsFile;
pub(crate) use size::Size;
pub(crate) use sizing::{available_cores, place_sizing, sized_values};
pub(crate) use store_values::StoreValues;
pub use table::KEYS;
pub(crate) use usage::{Anonymous, system_bytes, usage};
