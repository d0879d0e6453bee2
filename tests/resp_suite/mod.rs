//! Redis clients against a real node.

mod differential;
mod edits;
mod figures;
mod generate;
mod golden;
mod limits;
mod link;
mod page;
mod peer;
mod program;
