//! The properties of a command, and the ways in which it runs.

mod control;
mod event;
pub(super) mod finders;
mod flags;
mod keys;
mod plan;
mod row;
mod wait;

pub(crate) use control::Control;
pub(crate) use event::Event;
pub(crate) use flags::Flags;
pub(crate) use keys::Keys;
pub(crate) use plan::{Plan, Results, Shape, positioned};
pub(crate) use row::{Blocking, Family, Scripting, Spec, Spread, row};
pub(crate) use wait::Wait;
