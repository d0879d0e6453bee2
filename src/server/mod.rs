//! A running server: its configuration, its start and stop, and the files and the orchestrator around it.

pub(crate) mod app;
pub mod config;
pub mod kubernetes;
pub(crate) mod redis_files;
