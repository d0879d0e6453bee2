//! The panel of a hash, list, set, sorted set or stream.
//!
//! ```text
//! Panel    the key's facts, and either a page of elements or the form of one element
//! Form     one element as a person edits it
//! stream   the rows of entries and of consumer groups
//! Window   the page of elements that an address names
//! Handle   the element that an address names
//! Input    the type of a form, and its fields beside the value
//! ```
//!
//! The work and the size of a page depend neither on the number of elements nor on their length. A form names its
//! element in its address, never in a field: a browser would change binary names there.

mod form;
mod handle;
mod input;
mod panel;
mod stream;
mod window;

pub(super) use form::Form;
pub(super) use handle::{Element, Handle};
pub(super) use input::{Input, Nouns};
pub(super) use panel::{Address, Panel};
pub(super) use window::Window;
