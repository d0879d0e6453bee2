//! Commands that the connection or the node answers: they are no functions of keys and values.

mod acl;
mod client;
mod command;
mod configuration;
mod connection;

mod help;
mod info;
mod keyspace;
mod login;
mod members;
mod run;
mod sentinel;
mod server;
mod syntax;
mod topology;
mod version;

pub(crate) use connection::selected;
pub(crate) use login::admit;
pub(crate) use run::run;
