//! The OpenAPI document, made from the code, and the page that shows it.

mod docs_page;
mod document;
mod examples;
mod generators;
mod links;
mod order;
mod schemas;

pub(crate) use docs_page::Page;
pub use document::document;
pub(crate) use document::{below, service};
