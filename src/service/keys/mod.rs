//! Operations on several keys, or on a key of any type.

mod batch;
mod content;
mod pipeline;
mod prefix;
mod search;
mod steps;

pub use batch::{Step, StepDone};
pub(crate) use content::{CollectionEntry, Content};
pub use prefix::Tally;
pub(crate) use search::Search;
