//! [`Levels`]: rejects what the cluster's feature level does not have.

use super::config::Config;
use super::error::Error;
use crate::boxed::boxed;
use crate::model::{Database, Feature, Level};
use crate::raft::{Consistency, Node};

/// Checks of the feature level.
pub(crate) struct Levels {
    pub(in crate::service) node: Node,
    pub(in crate::service) config: Config,
}

impl Levels {
    /// Whether the cluster is below the latest level, as far as this node has applied.
    pub(crate) fn is_legacy(&self) -> bool {
        self.node.level() < Level::LATEST
    }

    /// Fails unless the cluster has the feature. `subject` names what needs it.
    pub(crate) async fn require(&self, feature: Feature, subject: &str) -> Result<(), Error> {
        self.require_level(feature.since(), subject).await
    }

    /// Fails unless the cluster has collections and databases. `subject` names what needs them.
    pub(crate) async fn require_types(&self, subject: &str) -> Result<(), Error> {
        self.require(Feature::Collections, subject).await
    }

    pub(crate) async fn require_level(&self, level: Level, subject: &str) -> Result<(), Error> {
        if self.node.level() < level {
            // This node may not have applied the raise yet.
            self.node.barrier(Consistency::Linearizable, self.config.deadline()).await?;
        }
        if self.node.level() < level {
            return Err(Error::Conflict(level.requirement(subject).into()));
        }
        Ok(())
    }

    /// Fails if the cluster's feature level does not have the database.
    pub(crate) async fn require_database(&self, database: Database) -> Result<(), Error> {
        if database == Database::DEFAULT {
            return Ok(());
        }
        // Boxed, so that the future of every read stays small.
        boxed(self.require_types("a database other than 0")).await
    }
}
