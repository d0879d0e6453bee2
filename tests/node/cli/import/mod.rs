//! `import`, from a real redis-server.

mod contents;
mod copies;
mod files;
mod follow;
mod limits;
mod past;
mod servers;
mod sources;
mod streams;
mod undo;
