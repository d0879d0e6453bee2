//! The keys that the Memory page analyzes.

use crate::api::ui::context::Context;
use crate::api::ui::fields::{Fields, link_in};
use crate::model::Database;
use crate::service::{Analysis, Analyze, DEFAULT_DELIMITER, Error, Requester};

#[derive(Clone)]
pub(super) struct Selection {
    pub(super) database: Database,
    pub(super) prefix: Vec<u8>,
    pub(super) delimiter: String,
}

impl Selection {
    /// Reads the selection in an address.
    pub(super) fn of(query: &Fields) -> Result<Selection, Error> {
        let delimiter = query.text("delimiter").filter(|delimiter| !delimiter.is_empty());
        Ok(Selection {
            database: query.database()?,
            prefix: query.bytes("prefix").unwrap_or_default().to_owned(),
            delimiter: delimiter.unwrap_or(DEFAULT_DELIMITER).to_owned(),
        })
    }

    /// Adds the next step of up to `limit` keys to an analysis, which may be empty.
    pub(super) async fn step(
        &self,
        context: &Context,
        caller: &Requester,
        analysis: &mut Analysis,
        limit: usize,
    ) -> Result<(), Error> {
        let request = Analyze {
            database: self.database,
            prefix: self.prefix.clone().into(),
            delimiter: self.delimiter.clone(),
            cursor: analysis.cursor.unwrap_or(0),
            limit,
            consistency: context.consistency(),
        };
        analysis.merge(&context.kv()?.keys.analyze(caller, &request).await?);
        Ok(())
    }

    /// The address of the analysis of a prefix. `all` asks for every step at once.
    pub(super) fn analysis(&self, path: &str, prefix: &[u8], all: bool) -> String {
        let delimiter = if self.delimiter == DEFAULT_DELIMITER { "" } else { &self.delimiter };
        let all = if all { "1" } else { "" };
        let fields = [("prefix", prefix), ("delimiter", delimiter.as_bytes()), ("all", all.as_bytes())];
        link_in(self.database, path, &fields)
    }
}
