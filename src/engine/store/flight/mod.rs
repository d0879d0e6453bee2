//! Predicts the effects of log entries that the store has not applied, so that reads and rounds need not wait for them.

mod footprint;
mod forecast;
mod survival;
#[cfg(test)]
mod tests;

pub(crate) use footprint::Footprint;
pub(crate) use forecast::Unapplied;
