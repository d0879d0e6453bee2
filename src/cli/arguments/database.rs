//! The option that selects a database, and the arguments of `command`.

use std::ffi::OsString;

use clap::Args;

use super::server::Server;
use crate::cli::key;
use crate::model::{self, InvalidDatabase};
use crate::platform::text::trim;

#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct Database {
    /// Database, from 0 to 15
    #[arg(id = "database", long, env = "KVORUM_DATABASE", value_name = "N", default_value = "0", value_parser = parse)]
    pub(crate) number: u8,
}

#[derive(Args, Debug)]
pub(crate) struct DataCommand {
    /// Name and arguments; write binary data as base64:DATA, and put -- before words such as -inf
    #[arg(required = true, value_name = "WORD", allow_negative_numbers = true, value_parser = key::parser())]
    pub(crate) words: Vec<OsString>,
    #[command(flatten)]
    pub(crate) database: Database,
    #[command(flatten)]
    pub(crate) server: Server,
}

impl Database {
    /// Adds the database to a query. Servers without databases reject the parameter, so 0 is left out.
    pub(crate) fn select(self, mut query: Vec<(&'static str, String)>) -> Vec<(&'static str, String)> {
        query.extend((self.number != 0).then(|| ("database", self.number.to_string())));
        query
    }
}

pub(super) fn parse(text: &str) -> Result<u8, InvalidDatabase> {
    model::Database::parse(trim(text)).map(model::Database::number)
}
