//! The pages on keys: a list on the left, and beside it a key, or the form for a new one.
//!
//! ```text
//! Place   the browser's database and place in the list: every link and form carries it along
//! List    a page of tree or matches  Draft   a value as a person edits it: JSON, text or hexadecimal
//! Detail  = Editor | Panel | Gone    Life    a time to live as a person enters it
//! Editor  a string, or a new key     Panel   a collection
//! ```
//!
//! A form holds the version that it was filled from, so nobody overwrites a value that they have not seen. If the key
//! has changed, the page shows both values and lets the person choose.

mod clear;
mod collection;
mod commands;
mod compare;
mod detail;
mod draft;
mod editor;
mod elements;
mod json;
mod level;
mod list;
mod order;
mod place;
mod save;
mod show;
mod tree;

pub(super) use clear::{clear, count};
pub(super) use commands::protecting;
pub(super) use elements::{
    delete_collection, expire, find_element, remove_element, save_element, view_element,
};
pub(super) use list::Choice;
pub(super) use save::{delete, save, view};
pub(super) use show::show;
