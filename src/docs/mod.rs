//! The documentation of Kvorum, one module a page.
//!
//! The pages are Markdown files in this folder. The README links to them, and `cargo doc` shows them here.
//!
//! Links between pages work in both places. Each page ends with definitions such as `[http]: http.md`, which serve readers
//! of the files. `links.txt` defines the same names as modules. It stands before each page, and Markdown takes the first
//! definition of a name.

#[doc = include_str!("links.txt")]
#[doc = include_str!("architecture.md")]
pub mod architecture {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("backup.md")]
pub mod backup {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("benchmarks.md")]
pub mod benchmarks {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("cluster.md")]
pub mod cluster {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("command_line.md")]
pub mod command_line {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("configuration.md")]
pub mod configuration {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("dashboard.md")]
pub mod dashboard {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("data_types.md")]
pub mod data_types {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("docker.md")]
pub mod docker {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("grpc.md")]
pub mod grpc {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("guarantees.md")]
pub mod guarantees {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("http.md")]
pub mod http {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("kubernetes.md")]
pub mod kubernetes {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("kubernetes_shards.md")]
pub mod kubernetes_shards {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("memory.md")]
pub mod memory {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("metrics.md")]
pub mod metrics {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("migration.md")]
pub mod migration {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("operations.md")]
pub mod operations {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("proxies.md")]
pub mod proxies {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("pubsub.md")]
pub mod pubsub {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("redis.md")]
pub mod redis {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("redis_cluster.md")]
pub mod redis_cluster {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("redis_commands.md")]
pub mod redis_commands {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("redis_tools.md")]
pub mod redis_tools {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("runbooks.md")]
pub mod runbooks {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("scripts.md")]
pub mod scripts {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("security.md")]
pub mod security {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("sharding.md")]
pub mod sharding {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("testing.md")]
pub mod testing {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("upgrade.md")]
pub mod upgrade {}

#[doc = include_str!("links.txt")]
#[doc = include_str!("watch.md")]
pub mod watch {}
