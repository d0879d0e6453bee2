//! The whole router without a network.

mod codes;
mod router;
mod stage;
