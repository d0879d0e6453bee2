//! Backups at a URL: `s3://bucket/prefix` or `file:///path`.
//!
//! ```text
//! PREFIX/kvorum-20261123T031700Z-5f0c8a1e9b7d3c42.backup    a scheduled backup, with the id of its line
//! PREFIX/kvorum-20261123T094512Z.backup                     from `kvorum backup PREFIX`
//! PREFIX/owner.json                                         the cluster that continues the line
//! PREFIX/check-3e1b6f0a92c4d875.tmp                         only during `kvorum config check`
//! ```
//!
//! Invariants:
//!
//! * A file is visible only when its upload is complete.
//! * A failed listing is never an empty one.
//! * No error holds a credential.
//!
//! All calls block. This layer does not know the content of a backup.

mod download;
mod folder;
mod locate;
mod location;
mod name;
mod owner;
mod probe;
mod reason;
mod replace;
mod s3;
mod transport;
mod upload;

pub(crate) use download::open_read;
pub(crate) use folder::Folder;
pub(crate) use locate::{locate, require};
pub(crate) use location::Location;
pub(crate) use name::{Name, Retention};
pub(crate) use owner::{Owner, Saved};
pub(crate) use upload::Upload;
