//! Commands that the connection or the node answers: they are no functions of keys and values.

mod acl;
mod client;
mod cluster;
mod configuration;
mod connection;
mod info;
mod keyspace;
mod login;
mod operator;
mod persistence;
mod placeholders;
mod pubsub;
mod run;
mod server;
mod tracking;
mod version;

pub(crate) use acl::log::note_denials;
pub(crate) use cluster::sentinel::master_address;
pub(crate) use cluster::topology::split as split_address;
pub(crate) use info::info_for_script;
pub(crate) use login::{admit, authorize, is_authorized, waits_for_start};
pub(crate) use operator::connections::answer_member;
pub(crate) use operator::monitor::{is_monitored, show};
pub(crate) use persistence::NO_REPLICAS;
pub(crate) use pubsub::{is_local_pubsub, local_pubsub};
pub(crate) use run::run;
pub(crate) use version::REDIS as REDIS_VERSION;
