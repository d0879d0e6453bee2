//! The operations on keys. Each gets its context here, is counted and timed, and goes to the router.

mod batch;
mod commands;
mod content;
mod pipeline;
mod prefix;
mod scripts;
mod search;
mod sightings;
mod span;
mod steps;
mod streams;
mod strings;
mod work_time;

pub(crate) use batch::{Step, StepDone};
pub(crate) use content::{CollectionEntry, Content};
pub(crate) use prefix::{DeletePrefix, PrefixDeleted};
pub(crate) use search::Search;
pub(crate) use sightings::Sighting;
pub(crate) use span::Traced;
pub(crate) use strings::Keys;
