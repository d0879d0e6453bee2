//! The manual of Kvorum. [`guide`] has one page for each task, and the other modules are the reference.
//!
//! The pages are Markdown files in this folder. The README links to them, and `cargo doc` shows them here.
//!
//! Links between pages work in both places. Each page ends with definitions such as `[http]: http.md`, which serve readers
//! of the files. `links.txt` defines the same names as modules. It stands before each page, and Markdown takes the first
//! definition of a name.

#![cfg_attr(
    not(doc),
    allow(missing_docs, reason = "only rustdoc reads the pages, so an edit needs no build")
)]

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("architecture.md"))]
pub mod architecture {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("backup.md"))]
pub mod backup {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("benchmarks.md"))]
pub mod benchmarks {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("cluster.md"))]
pub mod cluster {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("command_line.md"))]
pub mod command_line {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("configuration.md"))]
pub mod configuration {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("connect.md"))]
pub mod connect {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("dashboard.md"))]
pub mod dashboard {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("data_types.md"))]
pub mod data_types {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("docker.md"))]
pub mod docker {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("grpc.md"))]
pub mod grpc {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guarantees.md"))]
pub mod guarantees {}

/// One page for each task, with its commands and their output. Begin with [`guide::start`].
pub mod guide {
    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/start.md"))]
    pub mod start {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/replace_redis.md"))]
    pub mod replace_redis {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/connect.md"))]
    pub mod connect {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/http.md"))]
    pub mod http {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/three_nodes.md"))]
    pub mod three_nodes {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/first_start.md"))]
    pub mod first_start {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/trial.md"))]
    pub mod trial {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/kubernetes.md"))]
    pub mod kubernetes {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/size.md"))]
    pub mod size {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/queues.md"))]
    pub mod queues {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/backup.md"))]
    pub mod backup {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/undo.md"))]
    pub mod undo {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/monitor.md"))]
    pub mod monitor {}

    #[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("guide/upgrade.md"))]
    pub mod upgrade {}
}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("hosts.md"))]
pub mod hosts {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("http.md"))]
pub mod http {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("kubernetes.md"))]
pub mod kubernetes {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("kubernetes_gitops.md"))]
pub mod kubernetes_gitops {}

/// See [Shards with Helm](crate::docs::sharding#shards-with-helm).
pub mod kubernetes_shards {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("memory.md"))]
pub mod memory {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("metrics.md"))]
pub mod metrics {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("migration.md"))]
pub mod migration {}

/// See [OpenTelemetry](crate::docs::metrics#opentelemetry).
pub mod opentelemetry {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("operations.md"))]
pub mod operations {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("proxies.md"))]
pub mod proxies {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("pubsub.md"))]
pub mod pubsub {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("redis.md"))]
pub mod redis {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("redis_cluster.md"))]
pub mod redis_cluster {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("redis_commands.md"))]
pub mod redis_commands {}

/// See [Dumps, and the way back to Redis](crate::docs::redis_server#dumps-and-the-way-back-to-redis).
pub mod redis_files {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("redis_server.md"))]
pub mod redis_server {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("redis_tools.md"))]
pub mod redis_tools {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("runbooks.md"))]
pub mod runbooks {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("scripts.md"))]
pub mod scripts {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("security.md"))]
pub mod security {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("sharding.md"))]
pub mod sharding {}

/// See `.github/TESTING.md` in the source.
pub mod testing {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("tls.md"))]
pub mod tls {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("undo.md"))]
pub mod undo {}

/// See [Tuning](crate::docs::guarantees#tuning).
pub mod tuning {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("upgrade.md"))]
pub mod upgrade {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("upstash.md"))]
pub mod upstash {}

#[cfg_attr(doc, doc = include_str!("links.txt"), doc = include_str!("watch.md"))]
pub mod watch {}
