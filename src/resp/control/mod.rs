//! Commands that the connection or the node answers: they are no functions of keys and values.

mod acl;
mod client;
mod cluster;
mod configuration;
mod connection;
mod describe;
mod info;
mod keyspace;
mod login;
mod pubsub;
mod run;
mod server;
mod tracking;
mod version;

pub(crate) use cluster::topology::split as split_address;
pub(crate) use connection::selected;
pub(crate) use login::admit;
pub(crate) use pubsub::{is_local_pubsub, local_pubsub};
pub(crate) use run::run;
