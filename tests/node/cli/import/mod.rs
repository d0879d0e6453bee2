//! `import`, from a real redis-server.

mod copies;
mod limits;
mod servers;
mod streams;
