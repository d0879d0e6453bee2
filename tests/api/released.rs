//! The public items of 71785147. `generate.py` writes this file; do not edit it.

#[rustfmt::skip]
use kvorum::{app, auth, cli, clock, config, disk, docs, history, http, kubernetes, model, net, raft, resp, service, shutdown, store, telemetry, ui, wal};

compiles! { { use kvorum::app::{Error, Reread, maintain, serve}; } }
variants! { app::Error: System(std::io::Error), Listen { setting: &'static str, address: std::net::SocketAddr, source: std::io::Error }, Tls(String), Open(raft::OpenError), Node(raft::Failure), Broken(String), Interrupted, Deadline }
implements! { app::Error: From<raft::Failure> + From<raft::OpenError> + From<std::io::Error> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
call! { std::convert::identity, (app::Reread) -> Box<dyn Fn() -> Result<config::Loaded, String> + Send + Sync> }
call! { app::maintain, (&config::Config) -> Result<(), app::Error> }
call! { app::serve, (config::Loaded, app::Reread) -> Result<(), app::Error> }

compiles! { { use kvorum::auth::{Hidden, Password, PasswordError, Presented, Secret}; } }
literal! { where [T] auth::Hidden<T>: 0: T }
implements! { auth::Password: Send + Sync + std::fmt::Debug }
call! { auth::Password::new, (auth::Hidden<String>) -> Result<auth::Password, auth::PasswordError> }
call! { auth::Password::shown, (auth::Hidden<String>) -> Result<auth::Password, auth::PasswordError> }
call! { auth::Password::as_bytes, (&auth::Password) -> &[u8] }
call! { auth::Password::hash, (&auth::Password) -> model::PasswordHash }
call! { auth::Password::is, (&auth::Password, Option<&model::PasswordHash>) -> bool }
variants! { auth::PasswordError: TooShort, TooLong }
implements! { auth::PasswordError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { auth::Presented: credential: model::CredentialId, secret: auth::Secret }
implements! { auth::Presented: Send + Sync + std::fmt::Debug }
call! { auth::Presented::parse, (&str) -> Option<auth::Presented> }
implements! { auth::Secret: Send + Sync + std::fmt::Debug }
call! { auth::Secret::random, () -> auth::Secret }
call! { auth::Secret::hash, (&auth::Secret) -> model::SecretHash }
call! { auth::Secret::is, (&auth::Secret, &model::SecretHash) -> bool }
call! { auth::Secret::text, (&auth::Secret, model::CredentialId) -> auth::Hidden<String> }

compiles! { { use kvorum::cli::{Exit, run}; } }
variants! { cli::Exit: Done, Negative, Usage, Precondition, Unreachable, Refused, UnknownOutcome, Compacted, Damaged, Listen, Fatal, Deadline, NoSpace, ReadOnly, Io, Locked, Foreign, LevelTooHigh, Configuration, UncleanBoot, Retired, Interrupted }
implements! { cli::Exit: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { cli::Exit::ALL: [cli::Exit; 22] }
call! { cli::run, () -> cli::Exit }

compiles! { { use kvorum::clock::{Clock, ManualClock, Stopwatch, SystemClock}; } }
call! { where [T: clock::Clock] <T as clock::Clock>::wall, (&T) -> model::Timestamp }
call! { where [T: clock::Clock] <T as clock::Clock>::boot, (&T) -> std::time::Duration }
compiles! { { #[derive(Debug)] struct Own; impl clock::Clock for Own { fn wall(self: &Self) -> model::Timestamp { crate::any() } fn boot(self: &Self) -> std::time::Duration { crate::any() } } } }
implements! { clock::ManualClock: Default + Send + Sync + clock::Clock + std::fmt::Debug }
call! { clock::ManualClock::new, (model::Timestamp) -> clock::ManualClock }
call! { clock::ManualClock::advance, (&clock::ManualClock, std::time::Duration) -> () }
call! { clock::ManualClock::set_wall, (&clock::ManualClock, model::Timestamp) -> () }
implements! { clock::Stopwatch: Clone + Copy + Send + Sync + std::fmt::Debug }
call! { clock::Stopwatch::start, () -> clock::Stopwatch }
call! { clock::Stopwatch::elapsed, (&clock::Stopwatch) -> std::time::Duration }
literal! { clock::SystemClock:  }
implements! { clock::SystemClock: Clone + Copy + Default + Send + Sync + clock::Clock + std::fmt::Debug }

compiles! { { use kvorum::config::{Config, Error, FirstAdmin, KEYS, Key, Loaded, Origin, Setting, Size, Sources, Threads, fit_open_files, load, memory_limit_bytes, raise_open_files, usage}; } }
literal! { config::Config: http: http::Config, resp: resp::Config, service: service::Config, data_dir: std::path::PathBuf, seed: model::Settings, peer: raft::PeerConfig, max_level: model::Level, state_hash_every: u64, restore_from: Option<raft::Restore>, restore_shard: Option<u8>, wal: wal::Config, wal_keep_bytes: u64, snapshot: raft::SnapshotConfig, raft: raft::Config, history: history::Config, scripts: service::ScriptConfig, watch: service::WatchConfig, threads: config::Threads, lifecycle_wait: std::time::Duration, is_under_maintenance: bool, shutdown: shutdown::Config, telemetry: telemetry::Config, export: telemetry::otlp::Settings, first_admin: Option<config::FirstAdmin>, allow_anonymous: bool, kubernetes: kubernetes::Config }
implements! { config::Config: Clone + Send + Sync + std::fmt::Debug }
variants! { config::Error: Unreadable { path: std::path::PathBuf, source: std::io::Error }, Malformed { path: std::path::PathBuf, reason: String }, UnknownKey { key: String, origin: config::Origin, nearest: Option<&'static str> }, BadValue { key: String, origin: config::Origin, reason: String }, Invalid(String) }
implements! { config::Error: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { config::FirstAdmin: name: String, password_file: std::path::PathBuf }
implements! { config::FirstAdmin: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { config::KEYS: &[config::Key] }
literal! { config::Key: name: &'static str, default: &'static str, doc: &'static str, seeds: bool, secret: bool, takes_empty: bool }
implements! { config::Key: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { config::Key::variable, (&config::Key) -> String }
literal! { config::Loaded: config: config::Config, settings: Vec<config::Setting> }
implements! { config::Loaded: Send + Sync + std::fmt::Debug }
call! { config::Loaded::differences, (&config::Loaded, &config::Loaded) -> Vec<&'static str> }
variants! { config::Origin: Default, File(std::path::PathBuf), Environment(String), Flag(String) }
implements! { config::Origin: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display }
literal! { config::Setting: key: &'static config::Key, value: String, origin: config::Origin }
implements! { config::Setting: Clone + Send + Sync + std::fmt::Debug }
literal! { config::Size: 0: u64 }
implements! { config::Size: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::str::FromStr }
literal! { config::Sources: file: Option<std::path::PathBuf>, environment: Vec<(std::ffi::OsString, std::ffi::OsString)>, flags: Vec<(String, String, String)> }
implements! { config::Sources: Default + Send + Sync + std::fmt::Debug }
literal! { config::Threads: front: Option<std::num::NonZeroUsize>, raft: Option<std::num::NonZeroUsize> }
implements! { config::Threads: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { config::Threads::front_on, (&config::Threads, usize) -> usize }
call! { config::Threads::raft_on, (&config::Threads, usize) -> usize }
call! { config::fit_open_files, (config::Config, Option<u64>) -> config::Config }
call! { config::load, (&config::Sources, &dyn disk::Disk) -> Result<config::Loaded, config::Error> }
call! { config::memory_limit_bytes, (&dyn disk::Disk) -> Option<u64> }
call! { config::raise_open_files, () -> Option<u64> }
call! { config::usage, (&dyn disk::Disk) -> resp::Usage }

compiles! { { use kvorum::disk::{Ballast, Disk, Fault, Faulty, File, Lock, LockError, Operation, Real, SECTOR, SocketName, Space, TEMPORARY, connect_at, is_full, is_lack_of_files, listen_at, publish, replace}; } }
implements! { disk::Ballast: Clone + Send + Sync + std::fmt::Debug }
constant! { disk::Ballast::MARKS_BYTES: u64 }
constant! { disk::Ballast::NAME: &str }
call! { disk::Ballast::new, (std::sync::Arc<dyn disk::Disk>, &std::path::Path) -> disk::Ballast }
call! { disk::Ballast::bytes, (&disk::Ballast) -> std::io::Result<u64> }
call! { disk::Ballast::keep, (&disk::Ballast, u64) -> std::io::Result<()> }
call! { disk::Ballast::give, (&disk::Ballast, u64) -> std::io::Result<bool> }
call! { where [T, I0: Fn() -> std::io::Result<T>] disk::Ballast::helping, (&disk::Ballast, u64, I0) -> std::io::Result<T> }
call! { where [T: disk::Disk] <T as disk::Disk>::create, (&T, &std::path::Path) -> std::io::Result<std::sync::Arc<dyn disk::File>> }
call! { where [T: disk::Disk] <T as disk::Disk>::open, (&T, &std::path::Path) -> std::io::Result<std::sync::Arc<dyn disk::File>> }
call! { where [T: disk::Disk] <T as disk::Disk>::open_read, (&T, &std::path::Path) -> std::io::Result<std::sync::Arc<dyn disk::File>> }
call! { where [T: disk::Disk] <T as disk::Disk>::read_to_end, (&T, &std::path::Path, u64) -> std::io::Result<Vec<u8>> }
call! { where [T: disk::Disk] <T as disk::Disk>::read_dir, (&T, &std::path::Path) -> std::io::Result<Vec<String>> }
call! { where [T: disk::Disk] <T as disk::Disk>::exists, (&T, &std::path::Path) -> std::io::Result<bool> }
call! { where [T: disk::Disk] <T as disk::Disk>::rename, (&T, &std::path::Path, &std::path::Path) -> std::io::Result<()> }
call! { where [T: disk::Disk] <T as disk::Disk>::remove, (&T, &std::path::Path) -> std::io::Result<()> }
call! { where [T: disk::Disk] <T as disk::Disk>::remove_dir_all, (&T, &std::path::Path) -> std::io::Result<()> }
call! { where [T: disk::Disk] <T as disk::Disk>::create_dir_all, (&T, &std::path::Path) -> std::io::Result<()> }
call! { where [T: disk::Disk] <T as disk::Disk>::is_open_to_others, (&T, &std::path::Path) -> std::io::Result<bool> }
call! { where [T: disk::Disk] <T as disk::Disk>::sync_dir, (&T, &std::path::Path) -> std::io::Result<()> }
call! { where [T: disk::Disk] <T as disk::Disk>::space, (&T, &std::path::Path) -> std::io::Result<disk::Space> }
call! { where [T: disk::Disk] <T as disk::Disk>::lock, (&T, &std::path::Path) -> Result<disk::Lock, disk::LockError> }
compiles! { { #[derive(Debug)] struct Own; impl disk::Disk for Own { fn create(self: &Self, _: &std::path::Path) -> std::io::Result<std::sync::Arc<dyn disk::File>> { crate::any() } fn open(self: &Self, _: &std::path::Path) -> std::io::Result<std::sync::Arc<dyn disk::File>> { crate::any() } fn open_read(self: &Self, _: &std::path::Path) -> std::io::Result<std::sync::Arc<dyn disk::File>> { crate::any() } fn read_dir(self: &Self, _: &std::path::Path) -> std::io::Result<Vec<String>> { crate::any() } fn exists(self: &Self, _: &std::path::Path) -> std::io::Result<bool> { crate::any() } fn rename(self: &Self, _: &std::path::Path, _: &std::path::Path) -> std::io::Result<()> { crate::any() } fn remove(self: &Self, _: &std::path::Path) -> std::io::Result<()> { crate::any() } fn remove_dir_all(self: &Self, _: &std::path::Path) -> std::io::Result<()> { crate::any() } fn create_dir_all(self: &Self, _: &std::path::Path) -> std::io::Result<()> { crate::any() } fn sync_dir(self: &Self, _: &std::path::Path) -> std::io::Result<()> { crate::any() } fn space(self: &Self, _: &std::path::Path) -> std::io::Result<disk::Space> { crate::any() } fn lock(self: &Self, _: &std::path::Path) -> Result<disk::Lock, disk::LockError> { crate::any() } } } }
literal! { disk::Fault: operation: disk::Operation, name: String, skip: u64, times: u64, errno: i32 }
implements! { disk::Fault: Clone + Send + Sync + std::fmt::Debug }
implements! { disk::Faulty: Clone + Default + Send + Sync + disk::Disk + std::fmt::Debug }
call! { disk::Faulty::new, () -> disk::Faulty }
call! { disk::Faulty::operations, (&disk::Faulty) -> u64 }
call! { disk::Faulty::trace, (&disk::Faulty) -> Vec<(disk::Operation, String)> }
call! { disk::Faulty::cut_off_at, (&disk::Faulty, u64) -> () }
call! { disk::Faulty::is_off, (&disk::Faulty) -> bool }
call! { disk::Faulty::inject, (&disk::Faulty, disk::Fault) -> () }
call! { disk::Faulty::clear_faults, (&disk::Faulty) -> () }
call! { disk::Faulty::set_capacity, (&disk::Faulty, Option<u64>) -> () }
call! { disk::Faulty::slow_down, (&disk::Faulty, std::time::Duration) -> () }
call! { disk::Faulty::after_power_cut, (&disk::Faulty, u64) -> disk::Faulty }
call! { disk::Faulty::after_kill, (&disk::Faulty) -> disk::Faulty }
call! { disk::Faulty::content, (&disk::Faulty, &std::path::Path) -> Option<Vec<u8>> }
call! { disk::Faulty::put, (&disk::Faulty, &std::path::Path, &[u8]) -> () }
call! { where [T: disk::File] <T as disk::File>::write_at, (&T, u64, &[u8]) -> std::io::Result<()> }
call! { where [T: disk::File] <T as disk::File>::read_at, (&T, u64, &mut [u8]) -> std::io::Result<usize> }
call! { where [T: disk::File] <T as disk::File>::len, (&T) -> std::io::Result<u64> }
call! { where [T: disk::File] <T as disk::File>::is_empty, (&T) -> std::io::Result<bool> }
call! { where [T: disk::File] <T as disk::File>::set_len, (&T, u64) -> std::io::Result<()> }
call! { where [T: disk::File] <T as disk::File>::allocate, (&T, u64) -> std::io::Result<()> }
call! { where [T: disk::File] <T as disk::File>::sync_data, (&T) -> std::io::Result<()> }
call! { where [T: disk::File] <T as disk::File>::sync_all, (&T) -> std::io::Result<()> }
call! { where [T: disk::File] <T as disk::File>::read_exact_at, (&T, u64, &mut [u8]) -> std::io::Result<()> }
compiles! { { #[derive(Debug)] struct Own; impl disk::File for Own { fn write_at(self: &Self, _: u64, _: &[u8]) -> std::io::Result<()> { crate::any() } fn read_at(self: &Self, _: u64, _: &mut [u8]) -> std::io::Result<usize> { crate::any() } fn len(self: &Self) -> std::io::Result<u64> { crate::any() } fn set_len(self: &Self, _: u64) -> std::io::Result<()> { crate::any() } fn allocate(self: &Self, _: u64) -> std::io::Result<()> { crate::any() } fn sync_data(self: &Self) -> std::io::Result<()> { crate::any() } fn sync_all(self: &Self) -> std::io::Result<()> { crate::any() } } } }
implements! { disk::Lock: Send + Sync + std::fmt::Debug }
variants! { disk::LockError: Held, Io(std::io::Error) }
implements! { disk::LockError: From<std::io::Error> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
variants! { disk::Operation: Create, Write, SetLen, Allocate, Sync, Rename, Remove, SyncDir }
implements! { disk::Operation: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { disk::Real:  }
implements! { disk::Real: Clone + Copy + Default + Send + Sync + disk::Disk + std::fmt::Debug }
constant! { disk::SECTOR: usize }
implements! { disk::SocketName: Send + Sync + std::fmt::Debug }
literal! { disk::Space: size_bytes: u64, free_bytes: u64 }
implements! { disk::Space: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { disk::TEMPORARY: &str }
call! { disk::connect_at, (&std::path::Path, &str) -> std::io::Result<std::os::unix::net::UnixStream> }
call! { disk::is_full, (&std::io::Error) -> bool }
call! { disk::is_lack_of_files, (&std::io::Error) -> bool }
call! { disk::listen_at, (&std::path::Path, &str) -> std::io::Result<(tokio::net::UnixListener, disk::SocketName)> }
call! { disk::publish, (&std::path::Path, &str, &[u8]) -> std::io::Result<()> }
call! { disk::replace, (&dyn disk::Disk, &std::path::Path, &str, &[u8]) -> std::io::Result<()> }

compiles! { { use kvorum::docs::{architecture, backup, benchmarks, cluster, command_line, configuration, connect, dashboard, data_types, docker, grpc, guarantees, guide, hosts, http, kubernetes, kubernetes_shards, memory, metrics, migration, opentelemetry, operations, proxies, pubsub, redis, redis_cluster, redis_commands, redis_files, redis_server, redis_tools, runbooks, scripts, security, sharding, testing, tls, tuning, undo, upgrade, watch}; } }

compiles! { { use kvorum::docs::guide::{backup, connect, first_start, kubernetes, monitor, queues, replace_redis, size, start, three_nodes, trial, undo, upgrade}; } }

compiles! { { use kvorum::history::{Ask, Audit, Config, Durations, FIGURES, Figure, History, Kind, Sample, Slow}; } }
literal! { history::Ask:  }
implements! { history::Ask: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { history::Config: sample: std::time::Duration, slow: std::time::Duration }
implements! { history::Config: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { history::Config::validate, (&history::Config) -> Result<(), String> }
call! { std::convert::identity, (history::Durations) -> [u64; 17] }
literal! { history::Figure: name: &'static str, kind: service::Kind }
implements! { history::Figure: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { history::History: Clone + Send + Sync }
call! { history::History::start, (std::sync::Arc<dyn disk::Disk>, std::sync::Arc<dyn clock::Clock>, std::path::PathBuf) -> std::io::Result<history::History> }
call! { history::History::add_sample, (&history::History, service::Sample) -> () }
call! { history::History::add_slow, (&history::History, service::Slow) -> () }
call! { history::History::add_audit, (&history::History, service::Audit) -> () }
call! { history::History::samples, (&history::History, model::Timestamp).await -> Result<Vec<service::Sample>, history::Ask> }
call! { history::History::slow, (&history::History, usize).await -> Result<Vec<service::Slow>, history::Ask> }
call! { history::History::audit, (&history::History, model::Timestamp, usize).await -> Result<Vec<service::Audit>, history::Ask> }
call! { history::History::dropped, (&history::History) -> u64 }
call! { history::History::close, (&history::History) -> () }

compiles! { { use kvorum::http::{AdminSocket, Config, Document, Head, Hosts, Proxies, Server, TLS_PROTOCOLS, document, json}; } }
implements! { http::AdminSocket: Send + Sync }
call! { http::AdminSocket::new, (std::sync::Arc<service::Gate>) -> http::AdminSocket }
call! { where [I0: Future<Output = ()>] http::AdminSocket::serve, (http::AdminSocket, tokio::net::UnixListener, http::Config, I0, std::time::Duration).await -> () }
literal! { http::Config: listen: std::net::SocketAddr, hosts: http::Hosts, proxies: http::Proxies, ops_listen: Option<std::net::SocketAddr>, default_consistency: service::Consistency, max_connections: usize, header_timeout: std::time::Duration, body_timeout: std::time::Duration, idle_timeout: std::time::Duration, tls: Option<net::TlsFiles> }
implements! { http::Config: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug }
call! { http::Config::validate, (&http::Config) -> Result<(), String> }
literal! { http::Document: json: Vec<u8>, packed: Vec<u8>, steps: Option<Vec<service::Step>> }
implements! { http::Document: PartialEq + Send + Sync + std::fmt::Debug }
call! { http::Document::read, (&[u8], bool) -> Option<http::Document> }
literal! { http::Head: key: Option<model::Key>, ttl: Option<Option<model::Ttl>>, consistency: Option<Option<service::Consistency>>, pages: bool, condition: Option<service::Precondition>, knows_version_7: Option<bool>, wants_envelope: Option<bool> }
implements! { http::Head: Clone + Send + Sync + std::fmt::Debug }
call! { http::Head::read, (&[u8], &[(&[u8], &[u8])]) -> Option<http::Head> }
implements! { http::Hosts: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { http::Hosts::parse, (&str) -> Result<http::Hosts, String> }
call! { http::Hosts::add, (&mut http::Hosts, &str) -> () }
implements! { http::Proxies: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { http::Server: Send + Sync }
call! { http::Server::bind, (http::Config, Option<std::sync::Arc<net::ServerTls>>).await -> std::io::Result<http::Server> }
call! { http::Server::bind_probes, (std::net::SocketAddr, http::Config).await -> std::io::Result<http::Server> }
call! { http::Server::with_pages, (http::Server, poem::endpoint::BoxEndpoint<'static>) -> http::Server }
call! { http::Server::address, (&http::Server) -> std::net::SocketAddr }
call! { where [I0: Future<Output = ()>] http::Server::serve, (http::Server, std::sync::Arc<service::Gate>, I0, std::time::Duration).await -> () }
call! { where [I0: Future<Output = ()>] http::Server::serve_probes, (http::Server, std::sync::Arc<service::Gate>, I0, std::time::Duration).await -> () }
constant! { http::TLS_PROTOCOLS: &[&str] }
call! { http::document, () -> String }
call! { http::json, (&[u8]) -> Result<serde_json::Value, serde_json::Error> }

compiles! { { use kvorum::kubernetes::{ApiServer, Config, Duties, Pod}; } }
implements! { kubernetes::ApiServer: Clone + Send + Sync + std::fmt::Debug }
call! { kubernetes::ApiServer::new, (std::sync::Arc<dyn disk::Disk>, kubernetes::Config, &str, &str) -> kubernetes::ApiServer }
call! { kubernetes::ApiServer::of_this_process, (std::sync::Arc<dyn disk::Disk>, kubernetes::Config) -> Result<kubernetes::ApiServer, String> }
call! { kubernetes::ApiServer::is_surplus, (&kubernetes::ApiServer, &kubernetes::Pod, bool).await -> Result<bool, String> }
call! { kubernetes::ApiServer::label, (&kubernetes::ApiServer, &kubernetes::Pod, &str, bool).await -> Result<(), String> }
literal! { kubernetes::Config: leave: bool, leader_label: Option<String>, account_dir: std::path::PathBuf }
implements! { kubernetes::Config: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { kubernetes::Config::is_on, (&kubernetes::Config) -> bool }
implements! { kubernetes::Duties: Send + Sync }
call! { kubernetes::Duties::new, (std::sync::Arc<service::Gate>, kubernetes::ApiServer, kubernetes::Config, kubernetes::Pod) -> kubernetes::Duties }
call! { where [I0: Future<Output = ()>] kubernetes::Duties::run, (kubernetes::Duties, I0).await -> () }
literal! { kubernetes::Pod: set: String, number: u64, domain: String }
implements! { kubernetes::Pod: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { kubernetes::Pod::of_member, (&str) -> Option<kubernetes::Pod> }
call! { kubernetes::Pod::name, (&kubernetes::Pod) -> String }
call! { kubernetes::Pod::is_beside, (&kubernetes::Pod, &kubernetes::Pod) -> bool }
call! { kubernetes::Pod::is_surplus, (&kubernetes::Pod, &serde_json::Value, bool) -> Result<bool, String> }

compiles! { { use kvorum::model::{Access, AccountChange, AccountRecord, Accounted, Answer, Check, Command, Condition, Credential, CredentialId, CredentialKind, Denial, Eviction, Expiry, FailedCheck, Found, Grant, Item, Key, KeyError, Level, LogEntry, Mode, NameError, NewCredential, NodeId, Outcome, Page, PasswordHash, PermissionError, Permissions, Principal, Query, Reason, Recency, Role, SecretHash, Settings, SettingsChange, ShardChange, Slot, Timestamp, Touch, Transaction, TransactionTooLarge, Ttl, TtlError, UnknownEviction, UnknownRole, User, UserId, UserName, Version, codec, limits}; } }
variants! { model::Access: Read, Write }
implements! { model::Access: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug }
variants! { model::AccountChange: AddUser { name: model::UserName, password: Option<model::PasswordHash>, permissions: model::Permissions }, Permit { user: model::UserId, permissions: model::Permissions }, SetPassword { user: model::UserId, password: model::PasswordHash, epoch: Option<u64>, keep: Option<model::CredentialId> }, RemoveUser(model::UserId), Issue(Box<model::NewCredential>), Renew { credential: model::CredentialId, from: model::SecretHash, to: model::SecretHash }, Revoke(model::CredentialId), RevokeSessions { user: model::UserId, keep: Option<model::CredentialId> } }
implements! { model::AccountChange: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { model::AccountRecord: User(std::sync::Arc<model::User>), Credential(std::sync::Arc<model::Credential>) }
implements! { model::AccountRecord: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { model::Accounted: Done { id: u64 }, NoSuch, NameTaken, Changed, LastAdmin, TooMany }
implements! { model::Accounted: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { model::Answer: Value(Option<model::Found>), Item(Option<model::Item>), Page(model::Page), Many(Vec<model::Answer>), Denied(model::Denial), Collection(model::Found) }
implements! { model::Answer: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::Check: key: model::Key, condition: model::Condition }
implements! { model::Check: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { model::Command: Set { key: model::Key, value: bytes::Bytes, expiry: model::Expiry, condition: model::Condition }, Delete { key: model::Key, condition: model::Condition }, Expire { key: model::Key, expiry: model::Expiry, condition: model::Condition }, Add { key: model::Key, by: i64 }, Clear, Configure(model::SettingsChange), Initialize { hash_seed: u128, settings: model::Settings }, Raise(model::Level), Account(model::AccountChange), Shard(model::ShardChange) }
implements! { model::Command: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { model::Command::key, (&model::Command) -> Option<&model::Key> }
call! { model::Command::size, (&model::Command) -> usize }
variants! { model::Condition: Always, Absent, Present, Version(model::Version), Persistent, Volatile, String, AbsentOrString }
implements! { model::Condition: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { model::Condition::since, (model::Condition) -> model::Level }
literal! { model::Credential: id: model::CredentialId, user: model::UserId, kind: model::CredentialKind, secret: model::SecretHash, next: Option<model::SecretHash>, previous: Option<model::SecretHash>, label: Box<str>, permissions: model::Permissions, created_at: model::Timestamp, used_at: model::Timestamp, expires_at: Option<model::Timestamp>, idle: Option<model::Ttl> }
implements! { model::Credential: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { model::Credential::ends_at, (&model::Credential) -> Option<model::Timestamp> }
call! { model::Credential::has_ended, (&model::Credential, model::Timestamp) -> bool }
literal! { model::CredentialId: 0: u64 }
implements! { model::CredentialId: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
variants! { model::CredentialKind: Session, Remembered, Token }
implements! { model::CredentialKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { model::CredentialKind::ALL: [model::CredentialKind; 3] }
call! { model::CredentialKind::is_session, (model::CredentialKind) -> bool }
variants! { model::Denial: Unauthenticated, Forbidden, Misrouted }
implements! { model::Denial: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { model::Eviction: Lru, VolatileLru, VolatileTtl, NoEviction, Lfu }
implements! { model::Eviction: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::str::FromStr }
constant! { model::Eviction::ALL: [model::Eviction; 5] }
call! { model::Eviction::name, (model::Eviction) -> &'static str }
variants! { model::Expiry: Never, Keep, After(model::Ttl), At(model::Timestamp) }
implements! { model::Expiry: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::FailedCheck: at: usize, version: model::Version }
implements! { model::FailedCheck: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::Found: value: bytes::Bytes, version: model::Version, deadline: Option<model::Timestamp>, slot: model::Slot }
implements! { model::Found: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::Grant: prefix: bytes::Bytes, access: model::Access }
implements! { model::Grant: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::Item: key: model::Key, size: u64, version: model::Version, deadline: Option<model::Timestamp>, value: Option<bytes::Bytes> }
implements! { model::Item: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { model::Key: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash }
call! { where [I0: Into<bytes::Bytes>] model::Key::new, (I0) -> Result<model::Key, model::KeyError> }
call! { model::Key::as_bytes, (&model::Key) -> &[u8] }
call! { model::Key::into_bytes, (model::Key) -> bytes::Bytes }
variants! { model::KeyError: Empty, TooLarge(usize) }
implements! { model::KeyError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { model::Level: 0: u16 }
implements! { model::Level: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
constant! { model::Level::FIRST: model::Level }
constant! { model::Level::VOTERS: model::Level }
constant! { model::Level::ACCOUNTS: model::Level }
constant! { model::Level::TYPES: model::Level }
constant! { model::Level::LATEST: model::Level }
literal! { where [T] model::LogEntry<T>: level: model::Level, at: model::Timestamp, touches: Vec<model::Touch>, transactions: Vec<T> }
variants! { model::Mode: Each, Multi, All }
implements! { model::Mode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::NameError:  }
implements! { model::NameError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { model::NewCredential: user: model::UserId, kind: model::CredentialKind, secret: model::SecretHash, label: Box<str>, permissions: model::Permissions, lifetime: Option<model::Ttl>, idle: Option<model::Ttl> }
implements! { model::NewCredential: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::NodeId: 0: u64 }
implements! { model::NodeId: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
variants! { model::Outcome: Written { version: model::Version, created: bool, deadline: Option<model::Timestamp> }, Deleted, Absent, Number { value: i64, version: model::Version }, Cleared { keys: u64 }, Configured, Unmet { version: model::Version }, NotAnInteger, Overflow, ValueTooLarge, OutOfMemory, Aborted, Accounted(model::Accounted), Denied(model::Denial), WrongType }
implements! { model::Outcome: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { model::Outcome::is_success, (&model::Outcome) -> bool }
literal! { model::Page: items: Vec<model::Item>, cursor: Option<u64> }
implements! { model::Page: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { model::PasswordHash: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { where [I0: Into<Box<str>>] model::PasswordHash::new, (I0) -> Option<model::PasswordHash> }
call! { model::PasswordHash::as_str, (&model::PasswordHash) -> &str }
variants! { model::PermissionError: TooMany, TooLong, OfAdmin }
implements! { model::PermissionError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
implements! { model::Permissions: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { model::Permissions::ALL: model::Permissions }
call! { model::Permissions::new, (model::Role, Vec<model::Grant>) -> Result<model::Permissions, model::PermissionError> }
call! { model::Permissions::with_role, (&model::Permissions, model::Role) -> model::Permissions }
call! { model::Permissions::role, (&model::Permissions) -> model::Role }
call! { model::Permissions::grants, (&model::Permissions) -> &[model::Grant] }
call! { model::Permissions::allow, (&model::Permissions, model::Access, &[u8]) -> bool }
call! { model::Permissions::allow_all, (&model::Permissions, model::Access) -> bool }
variants! { model::Principal: Anonymous, Node, Credential(model::CredentialId), Password { user: model::UserId, epoch: u64 } }
implements! { model::Principal: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash }
constant! { model::Principal::STRANGER: model::Principal }
variants! { model::Query: Get(model::Key), Describe(model::Key), Scan { cursor: u64, limit: usize, prefix: bytes::Bytes, values: bool }, Many(Vec<model::Query>) }
implements! { model::Query: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { model::Reason: Deleted, Expired, Evicted, Cleared }
implements! { model::Reason: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash }
call! { model::Reason::name, (model::Reason) -> &'static str }
literal! { model::Recency: 0: u64 }
implements! { model::Recency: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash }
variants! { model::Role: Reader, Editor, Admin }
implements! { model::Role: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::str::FromStr }
constant! { model::Role::ALL: [model::Role; 3] }
call! { model::Role::name, (model::Role) -> &'static str }
literal! { model::SecretHash: 0: [u8; 32] }
implements! { model::SecretHash: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::Settings: max_bytes: u64, max_keys: u64, eviction: model::Eviction, max_value_bytes: u64, voters: u64 }
implements! { model::Settings: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::SettingsChange: max_bytes: Option<u64>, max_keys: Option<u64>, eviction: Option<model::Eviction>, max_value_bytes: Option<u64>, voters: Option<u64> }
implements! { model::SettingsChange: Clone + Copy + Default + Eq + From<model::Settings> + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display }
call! { model::SettingsChange::applied_to, (model::SettingsChange, model::Settings) -> model::Settings }
implements! { model::ShardChange: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::Slot: 0: u32 }
implements! { model::Slot: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash }
literal! { model::Timestamp: 0: u64 }
implements! { model::Timestamp: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
call! { model::Timestamp::millis_since, (model::Timestamp, model::Timestamp) -> u64 }
call! { model::Timestamp::after, (model::Timestamp, model::Ttl) -> model::Timestamp }
literal! { model::Touch: slot: model::Slot, version: model::Version }
implements! { model::Touch: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::Transaction: mode: model::Mode, principal: model::Principal, checks: Vec<model::Check>, commands: Vec<model::Command> }
implements! { model::Transaction: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { model::Transaction::single, (model::Command) -> model::Transaction }
call! { model::Transaction::size, (&model::Transaction) -> usize }
call! { model::Transaction::validate, (&model::Transaction) -> Result<(), model::TransactionTooLarge> }
literal! { model::TransactionTooLarge:  }
implements! { model::TransactionTooLarge: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
implements! { model::Ttl: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash }
call! { model::Ttl::from_millis, (u64) -> Result<model::Ttl, model::TtlError> }
call! { model::Ttl::millis, (model::Ttl) -> u64 }
variants! { model::TtlError: Zero, TooLarge }
implements! { model::TtlError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { model::UnknownEviction: 0: String }
implements! { model::UnknownEviction: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { model::UnknownRole: 0: String }
implements! { model::UnknownRole: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { model::User: id: model::UserId, name: model::UserName, permissions: model::Permissions, password: Option<model::PasswordHash>, epoch: u64, created_at: model::Timestamp }
implements! { model::User: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { model::UserId: 0: u64 }
implements! { model::UserId: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
implements! { model::UserName: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
call! { model::UserName::new, (&str) -> Result<model::UserName, model::NameError> }
call! { model::UserName::as_str, (&model::UserName) -> &str }
literal! { model::Version: 0: u64 }
implements! { model::Version: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
constant! { model::Version::ABSENT: model::Version }

compiles! { { use kvorum::model::codec::{AccountRecord, DecodeError, decode, decode_account, encode, encode_account}; } }
variants! { model::codec::DecodeError: Unknown { what: &'static str, code: u64 }, Malformed { offset: usize, what: &'static str } }
implements! { model::codec::DecodeError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
call! { model::codec::decode, (&bytes::Bytes) -> Result<model::LogEntry, model::codec::DecodeError> }
call! { model::codec::decode_account, (&bytes::Bytes) -> Result<model::AccountRecord, model::codec::DecodeError> }
call! { where [T: std::borrow::Borrow<model::Transaction>] model::codec::encode, (&model::LogEntry<T>) -> bytes::Bytes }
call! { model::codec::encode_account, (&model::AccountRecord) -> Vec<u8> }

compiles! { { use kvorum::model::limits::{DEFAULT_MAX_VALUE_BYTES, MAX_DEADLINE_MS, MAX_GRANTS, MAX_KEY_BYTES, MAX_LABEL_BYTES, MAX_NAME_BYTES, MAX_PASSWORD_HASH_BYTES, MAX_PREFIX_BYTES, MAX_READ_BYTES, MAX_SCAN_BYTES, MAX_SCAN_ITEMS, MAX_SCAN_SLOTS, MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS, MAX_VALUE_BYTES}; } }
constant! { model::limits::DEFAULT_MAX_VALUE_BYTES: u64 }
constant! { model::limits::MAX_DEADLINE_MS: u64 }
constant! { model::limits::MAX_GRANTS: usize }
constant! { model::limits::MAX_KEY_BYTES: usize }
constant! { model::limits::MAX_LABEL_BYTES: usize }
constant! { model::limits::MAX_NAME_BYTES: usize }
constant! { model::limits::MAX_PASSWORD_HASH_BYTES: usize }
constant! { model::limits::MAX_PREFIX_BYTES: usize }
constant! { model::limits::MAX_READ_BYTES: u64 }
constant! { model::limits::MAX_SCAN_BYTES: usize }
constant! { model::limits::MAX_SCAN_ITEMS: usize }
constant! { model::limits::MAX_SCAN_SLOTS: usize }
constant! { model::limits::MAX_TRANSACTION_BYTES: usize }
constant! { model::limits::MAX_TRANSACTION_COMMANDS: usize }
constant! { model::limits::MAX_VALUE_BYTES: u64 }

compiles! { { use kvorum::net::{Arrival, Busy, KEEP_ALIVE, Limits, Listener, Port, Protocol, ServerTls, Socket, Stopping, Stream, Timeouts, TlsFiles, Watch, serve}; } }
implements! { net::Busy: Send + Sync }
call! { net::Busy::answers, (&net::Busy) -> () }
call! { net::Busy::pauses, (&net::Busy) -> () }
constant! { net::KEEP_ALIVE: std::time::Duration }
literal! { net::Limits: connections: usize, timeouts: net::Timeouts, farewell: Option<&'static [u8]> }
implements! { net::Limits: Clone + Copy + Send + Sync + std::fmt::Debug }
call! { where [T: net::Listener] <T as net::Listener>::accept, (&T) -> _ }
call! { where [T: net::Listener] <T as net::Listener>::accept_client, (&T) -> _ }
implements! { net::Port: Send + Sync + net::Listener }
call! { net::Port::bind, (std::net::SocketAddr, Option<std::sync::Arc<net::ServerTls>>) -> std::io::Result<net::Port> }
call! { net::Port::address, (&net::Port) -> std::net::SocketAddr }
call! { where [T: net::Protocol, S: net::Stream] <T as net::Protocol>::converse, (&T, S, Option<std::net::SocketAddr>, std::sync::Arc<net::Watch>, net::Stopping) -> _ }
call! { where [T: net::Protocol] <T as net::Protocol>::turned_away, (&T) -> () }
call! { where [T: net::Protocol] <T as net::Protocol>::idle_timeout, (&T) -> Option<std::time::Duration> }
compiles! { { #[derive(Debug)] struct Own; impl net::Protocol for Own { async fn converse<S: net::Stream>(self: &Self, _: S, _: Option<std::net::SocketAddr>, _: std::sync::Arc<net::Watch>, _: net::Stopping) { crate::any() } } } }
implements! { net::ServerTls: Send + Sync }
call! { net::ServerTls::load, (net::TlsFiles, &'static [&'static str], std::sync::Arc<dyn disk::Disk>, std::sync::Arc<dyn clock::Clock>) -> Result<std::sync::Arc<net::ServerTls>, String> }
call! { net::ServerTls::expires_at, (&net::ServerTls) -> model::Timestamp }
call! { where [I0: Future<Output = ()>] net::ServerTls::follow, (std::sync::Arc<net::ServerTls>, I0).await -> () }
variants! { net::Socket: Tcp(tokio::net::TcpStream), Tls(Box<tokio_rustls::server::TlsStream<tokio::net::TcpStream>>) }
implements! { net::Socket: Send + Sync + net::Stream }
implements! { net::Stopping: Clone + Default + Send + Sync }
call! { net::Stopping::begun, (&net::Stopping).await -> () }
call! { net::Stopping::has_begun, (&net::Stopping) -> bool }
call! { net::Stopping::cut, (&net::Stopping).await -> () }
call! { where [T: net::Stream] <T as net::Stream>::try_send, (&mut T, &[u8]) -> std::io::Result<usize> }
call! { where [T: net::Stream] <T as net::Stream>::local, (&T) -> Option<std::net::SocketAddr> }
call! { where [T: net::Stream] <T as net::Stream>::is_encrypted, (&T) -> bool }
call! { where [T: net::Stream] <T as net::Stream>::has_hung_up, (&T) -> Option<bool> }
call! { where [T: net::Stream] <T as net::Stream>::peer, (&T) -> Option<std::net::SocketAddr> }
call! { where [T: net::Stream] <T as net::Stream>::cork, (&T) -> () }
call! { where [T: net::Stream] <T as net::Stream>::peek_byte, (&T) -> Option<u8> }
call! { where [T: net::Stream] <T as net::Stream>::poll_readable, (&mut T, &mut std::task::Context<'_>) -> std::task::Poll<std::io::Result<()>> }
literal! { net::Timeouts: head: std::time::Duration, idle: std::time::Duration, send: std::time::Duration }
implements! { net::Timeouts: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { net::TlsFiles: cert: std::path::PathBuf, key: std::path::PathBuf, client_ca: Option<std::path::PathBuf> }
implements! { net::TlsFiles: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { net::Watch: Send + Sync }
call! { net::Watch::is_fresh, (&net::Watch) -> bool }
call! { net::Watch::multiplexes, (&net::Watch) -> () }
call! { net::Watch::received, (&net::Watch) -> () }
call! { net::Watch::sent, (&net::Watch, bool) -> () }
call! { net::Watch::is_before_request, (&net::Watch) -> bool }
call! { net::Watch::was_slow, (&net::Watch) -> bool }
call! { net::Watch::begin, (&std::sync::Arc<net::Watch>, bool) -> net::Busy }
call! { net::Watch::reads_body, (&net::Watch) -> () }
call! { net::Watch::read_body, (&net::Watch, bool) -> () }
call! { net::Watch::has_unread, (&net::Watch) -> bool }
call! { net::Watch::is_busy, (&net::Watch) -> bool }
call! { net::Watch::ended, (&net::Watch).await -> () }
call! { net::Watch::close, (&net::Watch) -> () }
call! { where [L: net::Listener, P: net::Protocol, I0: Future<Output = ()>] net::serve, (L, net::Limits, P, std::sync::Arc<tokio::sync::Notify>, I0, std::time::Duration).await -> () }

compiles! { { use kvorum::raft::{ADMIN_SOCKET, Accounts, AdminError, Backup, Cluster, ClusterError, Compaction, Config, Connection, Consistency, Cooperative, Failure, Figures, Gone, Incoming, LeaderFigures, Lifetimes, MemberStatus, Node, Noted, OpenError, Options, Pause, PeerConfig, Read, ReadError, Removals, Reply, Restore, Restored, Retired, Rights, SnapshotConfig, Status, StoreStatus, Taken, TlsFiles, Transport, WriteError, YieldPolicy, check_address, check_files, entry_bytes, recover, restore, snapshot}; } }
constant! { raft::ADMIN_SOCKET: &str }
variants! { raft::AdminError: Busy, OutOfDisk, Outrun, Unavailable, Failed(String) }
implements! { raft::AdminError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
implements! { raft::Backup: Send + Sync + std::fmt::Debug }
call! { raft::Backup::taken, (&raft::Backup) -> &service::Taken }
call! { raft::Backup::next, (&mut raft::Backup, usize) -> Result<Vec<u8>, raft::snapshot::Error> }
variants! { raft::ClusterError: NoSuchMember, Refused(String), Unreachable(String), NoLeader, Unavailable, Unknown(String) }
implements! { raft::ClusterError: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { raft::Config: heartbeat_ms: u64, election_min_ms: u64, election_max_ms: u64 }
implements! { raft::Config: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { raft::Config::validate, (&raft::Config) -> Result<(), String> }
implements! { raft::Connection: Send }
call! { where [I0: tokio::io::AsyncRead + tokio::io::AsyncWrite + Send + Unpin + 'static] raft::Connection::new, (I0) -> raft::Connection }
literal! { raft::Cooperative:  }
implements! { raft::Cooperative: Clone + Copy + Default + Send + Sync + raft::YieldPolicy + std::fmt::Debug }
variants! { raft::Failure: Core(String), Task, LevelTooHigh(String), Retired(raft::Retired), Log(wal::Error) }
implements! { raft::Failure: Clone + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { raft::Figures: voters: u64, of_leader: Option<raft::LeaderFigures>, elections: u64, leader_changes: u64, pending: u64, forwarded: u64, barrier_rounds: u64, mismatches: u64, refused_messages: std::collections::BTreeMap<&'static str, u64>, is_poisoned: bool, space: Option<disk::Space>, snapshots_ms: telemetry::metrics::Distribution, last_backup: Option<model::Timestamp>, certificate_expires_at: Option<model::Timestamp> }
implements! { raft::Figures: Clone + Send + Sync + std::fmt::Debug }
call! { std::convert::identity, (raft::Incoming) -> futures_util::stream::BoxStream<'static, std::io::Result<raft::Connection>> }
literal! { raft::LeaderFigures: reachable_voters: u64, lags: Vec<(model::NodeId, u64)> }
implements! { raft::LeaderFigures: Clone + Send + Sync + std::fmt::Debug }
variants! { raft::Lifetimes: Deadline, Remaining }
implements! { raft::Lifetimes: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { raft::Lifetimes::ALL: [(&'static str, raft::Lifetimes); 2] }
call! { raft::Lifetimes::named, (&str) -> Option<raft::Lifetimes> }
implements! { raft::Node: Clone + Send + Sync }
call! { where [T, I0: FnOnce(&store::Accounts, model::Timestamp) -> T] raft::Node::accounts, (&raft::Node, service::Consistency, tokio::time::Instant, I0).await -> Result<T, raft::ReadError> }
call! { where [T, I0: FnOnce(&store::Accounts, model::Timestamp) -> T] raft::Node::known_accounts, (&raft::Node, I0) -> T }
call! { raft::Node::has_users, (&raft::Node) -> bool }
call! { raft::Node::has_heard_leader, (&raft::Node, std::time::Duration) -> bool }
call! { raft::Node::write, (&raft::Node, model::Transaction, tokio::time::Instant).await -> Result<Vec<model::Outcome>, raft::WriteError> }
call! { raft::Node::transact, (&raft::Node, model::Transaction, Vec<(usize, model::Query)>, tokio::time::Instant).await -> Result<service::Reply, raft::WriteError> }
call! { raft::Node::read, (&raft::Node, &model::Principal, &model::Query, service::Consistency, tokio::time::Instant).await -> Result<service::Read, raft::ReadError> }
call! { raft::Node::peek, (&raft::Node, &model::Principal, &model::Query, service::Consistency, tokio::time::Instant).await -> Result<service::Read, raft::ReadError> }
call! { raft::Node::barrier, (&raft::Node, service::Consistency, tokio::time::Instant).await -> Result<Option<model::Timestamp>, raft::ReadError> }
call! { raft::Node::now, (&raft::Node) -> model::Timestamp }
call! { raft::Node::settings, (&raft::Node) -> model::Settings }
call! { raft::Node::note_use, (&raft::Node, &model::Answer) -> () }
call! { raft::Node::uses, (&raft::Node, &model::Found) -> u64 }
call! { raft::Node::gone, (&raft::Node, &model::Key) -> Option<service::Gone> }
call! { raft::Node::compact, (&raft::Node).await -> Result<service::Compaction, raft::AdminError> }
call! { raft::Node::snapshot, (&raft::Node).await -> Result<service::Taken, raft::AdminError> }
call! { raft::Node::backup, (&raft::Node).await -> Result<raft::Backup, raft::AdminError> }
call! { raft::Node::failed, (&raft::Node).await -> raft::Failure }
call! { raft::Node::close, (raft::Node).await -> Result<(), raft::Failure> }
call! { raft::Node::open, (raft::Options).await -> Result<raft::Node, raft::OpenError> }
call! { raft::Node::open_over, (raft::Options, Option<std::sync::Arc<dyn raft::Transport>>).await -> Result<raft::Node, raft::OpenError> }
call! { raft::Node::cluster, (&raft::Node).await -> service::Cluster }
call! { raft::Node::add_member, (&raft::Node, String, tokio::time::Instant).await -> Result<model::NodeId, raft::ClusterError> }
call! { raft::Node::remove_member, (&raft::Node, model::NodeId, tokio::time::Instant).await -> Result<model::NodeId, raft::ClusterError> }
call! { raft::Node::promote_member, (&raft::Node, model::NodeId, tokio::time::Instant).await -> Result<model::NodeId, raft::ClusterError> }
call! { raft::Node::transfer_leadership, (&raft::Node, Option<model::NodeId>, tokio::time::Instant).await -> Result<model::NodeId, raft::ClusterError> }
call! { raft::Node::raise_level, (&raft::Node, model::Level, tokio::time::Instant).await -> Result<(), raft::ClusterError> }
call! { raft::Node::leave, (&raft::Node, tokio::time::Instant).await -> Result<(), raft::ClusterError> }
call! { raft::Node::ask_to_stop, (&raft::Node, tokio::time::Instant).await -> Result<(), raft::ClusterError> }
call! { raft::Node::status, (&raft::Node) -> service::Status }
call! { raft::Node::max_value_bytes, (&raft::Node) -> u64 }
call! { raft::Node::level, (&raft::Node) -> model::Level }
call! { raft::Node::known_length, (&raft::Node, &model::Principal, &model::Key) -> u64 }
call! { raft::Node::store_status, (&raft::Node) -> service::StoreStatus }
call! { raft::Node::figures, (&raft::Node) -> raft::Figures }
implements! { raft::Noted: Clone + Copy + Default + Send + Sync + std::fmt::Debug }
variants! { raft::OpenError: Locked(std::path::PathBuf), Damaged { file: std::path::PathBuf, offset: u64, what: String }, Foreign { directory: std::path::PathBuf, what: String }, NotEmpty(std::path::PathBuf), LevelTooHigh(String), UncleanBoot(u64, std::path::PathBuf), NoSpace(std::path::PathBuf), Io { path: std::path::PathBuf, source: std::io::Error }, Core(String), Secret(String), Tls(String), Retired(std::path::PathBuf, raft::Retired), Listen { address: std::net::SocketAddr, source: std::io::Error } }
implements! { raft::OpenError: From<raft::snapshot::Error> + From<wal::Error> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { raft::Options: data_dir: std::path::PathBuf, raft: raft::Config, wal: wal::Config, wal_keep_bytes: u64, snapshot: raft::SnapshotConfig, peer: raft::PeerConfig, seed: model::Settings, restore_from: Option<raft::Restore>, restore_shard: Option<u8>, max_level: model::Level, state_hash_every: u64, clock: std::sync::Arc<dyn clock::Clock>, disk: std::sync::Arc<dyn disk::Disk>, yield_policy: std::sync::Arc<dyn raft::YieldPolicy> }
implements! { raft::Options: Send + Sync }
call! { where [I0: Into<std::path::PathBuf>] raft::Options::new, (I0, std::sync::Arc<dyn disk::Disk>, std::sync::Arc<dyn clock::Clock>) -> raft::Options }
call! { std::convert::identity, (raft::Pause) -> futures_util::future::BoxFuture<'static, ()> }
literal! { raft::PeerConfig: listen: Option<std::net::SocketAddr>, advertise: Option<String>, seeds: Vec<String>, secret_file: Option<std::path::PathBuf>, tls: Option<raft::TlsFiles>, learner: bool, rejoin: bool, replace_after: std::time::Duration, level_auto_raise_after: Option<std::time::Duration>, hand_over_after: Option<std::time::Duration> }
implements! { raft::PeerConfig: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { raft::PeerConfig::validate, (&raft::PeerConfig) -> Result<(), (&'static str, String)> }
variants! { raft::ReadError: NoLeader, Overloaded, Unavailable, Timeout }
implements! { raft::ReadError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
implements! { raft::Removals: Default + Send + Sync }
call! { raft::Removals::note, (&raft::Removals, &store::Effects, &mut raft::Noted, model::Timestamp) -> () }
call! { raft::Removals::find, (&raft::Removals, &model::Key) -> Option<service::Gone> }
literal! { raft::Restore: file: std::path::PathBuf, lifetimes: raft::Lifetimes }
implements! { raft::Restore: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { raft::Restored: cluster: u128, index: u64, revision: u64, keys: u64 }
implements! { raft::Restored: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { raft::Retired: Left, Removed, Replaced }
implements! { raft::Retired: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display }
call! { raft::Retired::name, (raft::Retired) -> &'static str }
literal! { raft::SnapshotConfig: every_bytes: u64, every_entries: u64, every_s: u64, side_buffer_bytes: u64 }
implements! { raft::SnapshotConfig: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { raft::SnapshotConfig::validate, (&raft::SnapshotConfig) -> Result<(), String> }
literal! { raft::TlsFiles: cert: std::path::PathBuf, key: std::path::PathBuf, ca: std::path::PathBuf }
implements! { raft::TlsFiles: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { where [T: raft::Transport] <T as raft::Transport>::connect, (&T, &str) -> futures_util::future::BoxFuture<'static, std::io::Result<raft::Connection>> }
call! { where [T: raft::Transport] <T as raft::Transport>::listen, (std::sync::Arc<T>, std::net::SocketAddr) -> std::io::Result<(std::net::SocketAddr, raft::Incoming)> }
compiles! { { #[derive(Debug)] struct Own; impl raft::Transport for Own { fn connect(self: &Self, _: &str) -> futures_util::future::BoxFuture<'static, std::io::Result<raft::Connection>> { crate::any() } fn listen(self: std::sync::Arc<Self>, _: std::net::SocketAddr) -> std::io::Result<(std::net::SocketAddr, raft::Incoming)> { crate::any() } } } }
variants! { raft::WriteError: NoLeader, Overloaded, TooLarge, OutOfDisk, Unavailable, UnknownOutcome }
implements! { raft::WriteError: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
call! { where [T: raft::YieldPolicy] <T as raft::YieldPolicy>::pause, (&T, usize) -> Option<raft::Pause> }
compiles! { { #[derive(Debug)] struct Own; impl raft::YieldPolicy for Own { fn pause(self: &Self, _: usize) -> Option<raft::Pause> { crate::any() } } } }
call! { raft::check_address, (&str) -> Result<(), &'static str> }
call! { raft::check_files, (&std::sync::Arc<dyn disk::Disk>, &raft::PeerConfig, Option<&raft::Restore>) -> Result<(), (&'static str, String)> }
call! { raft::recover, (std::sync::Arc<dyn disk::Disk>, &std::path::Path, wal::Config, &dyn clock::Clock, &mut dyn FnMut(u64, u64)) -> Result<raft::Restored, raft::OpenError> }
call! { raft::restore, (std::sync::Arc<dyn disk::Disk>, &std::path::Path, wal::Config, &dyn clock::Clock, &raft::Restore, &mut dyn FnMut(u64, u64)) -> Result<raft::Restored, raft::OpenError> }

compiles! { { use kvorum::raft::snapshot::{Built, Change, Deadlines, Error, Folder, Found, Loaded, Meta, Progress, Receiving, Rewrite, Sending, Summary, build, level, verify}; } }
literal! { raft::snapshot::Built: path: std::path::PathBuf, meta: raft::snapshot::Meta, bytes: u64, keys: u64, duration: std::time::Duration }
implements! { raft::snapshot::Built: Clone + Send + Sync + std::fmt::Debug }
literal! { raft::snapshot::Change: hash_seed: u128, revisions: u64, deadlines: raft::snapshot::Deadlines }
implements! { raft::snapshot::Change: Clone + Copy + Send + Sync + std::fmt::Debug }
variants! { raft::snapshot::Deadlines: Kept, From(model::Timestamp) }
implements! { raft::snapshot::Deadlines: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { raft::snapshot::Error: Io { doing: &'static str, file: std::path::PathBuf, source: std::io::Error }, Corrupt { file: std::path::PathBuf, offset: u64, what: String }, NoneValid(Vec<raft::snapshot::Error>), NoSpace { needed_bytes: u64, free_bytes: u64 }, Abandoned, Cancelled, WrongCluster { file: std::path::PathBuf, found: u128, wanted: u128 }, LevelTooHigh { file: std::path::PathBuf, found: model::Level } }
implements! { raft::snapshot::Error: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
implements! { raft::snapshot::Folder: Clone + Send + Sync + std::fmt::Debug }
call! { raft::snapshot::Folder::open, (std::sync::Arc<dyn disk::Disk>, &std::path::Path) -> Result<raft::snapshot::Folder, raft::snapshot::Error> }
call! { raft::snapshot::Folder::list, (&raft::snapshot::Folder) -> Result<Vec<raft::snapshot::Found>, raft::snapshot::Error> }
call! { raft::snapshot::Folder::load_newest, (&raft::snapshot::Folder, u128) -> Result<Option<raft::snapshot::Loaded>, raft::snapshot::Error> }
call! { raft::snapshot::Folder::load, (&raft::snapshot::Folder, &raft::snapshot::Found, u128) -> Result<raft::snapshot::Loaded, raft::snapshot::Error> }
call! { raft::snapshot::Folder::damaged_before, (&raft::snapshot::Folder, wal::LogId) -> Result<Vec<raft::snapshot::Error>, raft::snapshot::Error> }
call! { raft::snapshot::Folder::verify_again, (&raft::snapshot::Folder, &raft::snapshot::Found) -> Result<(), raft::snapshot::Error> }
call! { raft::snapshot::Folder::retain, (&raft::snapshot::Folder, usize) -> Result<Vec<raft::snapshot::Found>, raft::snapshot::Error> }
call! { raft::snapshot::Folder::send, (&raft::snapshot::Folder, &std::path::Path) -> Result<raft::snapshot::Sending, raft::snapshot::Error> }
call! { raft::snapshot::Folder::receive, (&raft::snapshot::Folder, u64) -> Result<raft::snapshot::Receiving, raft::snapshot::Error> }
call! { raft::snapshot::Folder::use_ballast, (&raft::snapshot::Folder) -> Result<(), raft::snapshot::Error> }
call! { raft::snapshot::Folder::accept, (&raft::snapshot::Folder, raft::snapshot::Receiving, u128) -> Result<raft::snapshot::Found, raft::snapshot::Error> }
literal! { raft::snapshot::Found: path: std::path::PathBuf, last_log: wal::LogId, bytes: u64 }
implements! { raft::snapshot::Found: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { raft::snapshot::Loaded: meta: raft::snapshot::Meta, store: store::Store, path: std::path::PathBuf, bytes: u64, damaged: Vec<raft::snapshot::Error> }
implements! { raft::snapshot::Loaded: Send + Sync + std::fmt::Debug }
literal! { raft::snapshot::Meta: cluster: u128, last_log: wal::LogId, membership: bytes::Bytes, membership_log: Option<wal::LogId> }
implements! { raft::snapshot::Meta: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { raft::snapshot::Meta::MAX_MEMBERSHIP_BYTES: usize }
implements! { raft::snapshot::Progress: Default + Send + Sync + std::fmt::Debug }
call! { raft::snapshot::Progress::cancel, (&raft::snapshot::Progress) -> () }
call! { raft::snapshot::Progress::keys, (&raft::snapshot::Progress) -> u64 }
call! { raft::snapshot::Progress::bytes, (&raft::snapshot::Progress) -> u64 }
implements! { raft::snapshot::Receiving: Send + Sync + std::fmt::Debug }
call! { raft::snapshot::Receiving::received, (&raft::snapshot::Receiving) -> u64 }
call! { raft::snapshot::Receiving::write, (&mut raft::snapshot::Receiving, &[u8]) -> Result<(), raft::snapshot::Error> }
implements! { raft::snapshot::Rewrite: Send + Sync + std::fmt::Debug }
call! { raft::snapshot::Rewrite::survey, (&dyn disk::Disk, &std::path::Path, raft::snapshot::Change, &mut dyn FnMut(u64, u64)) -> Result<raft::snapshot::Rewrite, raft::snapshot::Error> }
call! { raft::snapshot::Rewrite::last_log, (&raft::snapshot::Rewrite) -> wal::LogId }
call! { raft::snapshot::Rewrite::globals, (&raft::snapshot::Rewrite) -> &store::Globals }
call! { raft::snapshot::Rewrite::write, (&raft::snapshot::Rewrite, &dyn disk::Disk, &raft::snapshot::Folder, (u128, bytes::Bytes), &mut dyn FnMut(u64, u64)) -> Result<raft::snapshot::Found, raft::snapshot::Error> }
implements! { raft::snapshot::Sending: Send + Sync + std::fmt::Debug }
call! { raft::snapshot::Sending::meta, (&raft::snapshot::Sending) -> &raft::snapshot::Meta }
call! { raft::snapshot::Sending::globals, (&raft::snapshot::Sending) -> &store::Globals }
call! { raft::snapshot::Sending::bytes, (&raft::snapshot::Sending) -> u64 }
call! { raft::snapshot::Sending::next, (&mut raft::snapshot::Sending, usize) -> Result<Vec<u8>, raft::snapshot::Error> }
literal! { raft::snapshot::Summary: meta: raft::snapshot::Meta, globals: store::Globals, bytes: u64, blocks: u64, walked: u64, displaced: u64, content_bytes: u64 }
implements! { raft::snapshot::Summary: Clone + Send + Sync + std::fmt::Debug }
call! { raft::snapshot::build, (&parking_lot::RwLock<store::Store>, store::Globals, raft::snapshot::Meta, &raft::snapshot::Folder, &raft::snapshot::Progress) -> Result<raft::snapshot::Built, raft::snapshot::Error> }
call! { raft::snapshot::level, (&dyn disk::Disk, &std::path::Path) -> Result<model::Level, raft::snapshot::Error> }
call! { raft::snapshot::verify, (&dyn disk::Disk, &std::path::Path) -> Result<raft::snapshot::Summary, raft::snapshot::Error> }

compiles! { { use kvorum::resp::{Config, Parser, ReadUsage, Request, Requests, Server, Usage, Violation, command_table, serve_connection}; } }
literal! { resp::Config: listen: Option<std::net::SocketAddr>, may_be_taken: bool, advertise: Option<String>, cluster_listen: Option<std::net::SocketAddr>, cluster_advertise: Option<String>, cluster_mode: bool, anonymous_handshake: bool, sentinel_names: Vec<String>, quorum_timeout: std::time::Duration, default_consistency: service::Consistency, max_connections: usize, idle_timeout: Option<std::time::Duration>, send_timeout: std::time::Duration, tls: Option<net::TlsFiles> }
implements! { resp::Config: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug }
call! { resp::Config::validate, (&resp::Config) -> Result<(), String> }
fields! { resp::Parser: is_strict: bool }
implements! { resp::Parser: Default + Send + Sync + std::fmt::Debug }
call! { resp::Parser::advance, (&mut resp::Parser, &mut [u8]) -> Result<(), resp::Violation> }
call! { resp::Parser::take, (&mut resp::Parser, &mut bytes::BytesMut, resp::Requests) -> resp::Requests }
call! { resp::Parser::wanted, (&resp::Parser) -> usize }
call! { std::convert::identity, (resp::ReadUsage) -> Box<dyn Fn() -> resp::Usage + Send + Sync> }
call! { where ['a] resp::Request::<'a>::len, (&resp::Request<'a>) -> usize }
call! { where ['a] resp::Request::<'a>::word, (&resp::Request<'a>, usize) -> &'a [u8] }
call! { where ['a] resp::Request::<'a>::share, (&resp::Request<'a>, usize) -> bytes::Bytes }
call! { where ['a] resp::Request::<'a>::words, (&resp::Request<'a>, usize) -> _ }
call! { where ['a] resp::Request::<'a>::detached, (resp::Request<'a>) -> resp::Requests }
implements! { resp::Requests: Clone + Default + Send + Sync + std::fmt::Debug }
call! { resp::Requests::of, (&[&[u8]]) -> resp::Requests }
call! { resp::Requests::is_empty, (&resp::Requests) -> bool }
call! { resp::Requests::iter, (&resp::Requests) -> _ }
implements! { resp::Server: Send + Sync }
call! { resp::Server::bind, (std::net::SocketAddr, resp::Config, Option<std::sync::Arc<net::ServerTls>>, resp::ReadUsage).await -> std::io::Result<resp::Server> }
call! { resp::Server::address, (&resp::Server) -> std::net::SocketAddr }
call! { where [I0: Future<Output = ()>] resp::Server::serve, (resp::Server, std::sync::Arc<service::Gate>, I0, std::time::Duration).await -> () }
literal! { resp::Usage: resident_bytes: u64, peak_bytes: u64, system: std::time::Duration, user: std::time::Duration }
implements! { resp::Usage: Clone + Copy + Default + Send + Sync + std::fmt::Debug }
variants! { resp::Violation: ArrayLength, BulkLength, StrangerArrayLength, StrangerBulkLength, NoBulk(u8), LongArrayHead, LongBulkHead, LongLine, Quotes, TooLarge }
implements! { resp::Violation: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
call! { resp::command_table, () -> String }
call! { where [I0: net::Stream] resp::serve_connection, (I0, std::sync::Arc<service::Gate>).await -> () }

compiles! { { use kvorum::service::{AccountsConfig, Applied, Audit, Backup, Caller, Cluster, ClusterView, Code, Compaction, Config, Connected, Consistencies, Consistency, Countdown, CredentialView, Credentials, Delete, Describe, Door, Draft, Edit, Edited, Entry, Error, Expire, FIGURES, Gate, Get, Gone, Held, Identity, Incr, Kind, Kv, Log, MAX_POINTS, MAX_VOTERS, Me, MemberState, MemberStatus, MemoryBudget, MoveStep, NewToken, NewUser, Operations, Origin, Page, Percentiles, Point, Precondition, Put, Quorum, Read, ReadExpiry, Removal, Reply, Reservation, Reshard, Sample, Scan, ScriptConfig, Series, SessionChange, Slow, Stats, StatsHistory, Status, Step, StepDone, StoreStatus, Sum, Taken, Tally, Traffic, UserChange, UserView, WatchConfig, Written, entry_bytes, failure, integer, remaining}; } }
literal! { service::AccountsConfig: required: bool, open_registration: bool, registered_role: model::Role, session: std::time::Duration, idle: std::time::Duration, remember: std::time::Duration, max_stale: std::time::Duration }
implements! { service::AccountsConfig: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { service::AccountsConfig::validate, (&service::AccountsConfig) -> Result<(), String> }
variants! { service::Applied: No, Unknown }
implements! { service::Applied: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { service::Applied::name, (service::Applied) -> &'static str }
literal! { service::Audit: at: model::Timestamp, action: String, user: String, about: String, address: String }
implements! { service::Audit: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { service::Backup: Send + Sync + std::fmt::Debug }
call! { service::Backup::taken, (&service::Backup) -> &service::Taken }
call! { service::Backup::next, (&mut service::Backup).await -> Option<std::io::Result<bytes::Bytes>> }
literal! { service::Caller: principal: model::Principal, origin: service::Origin }
implements! { service::Caller: Clone + Default + From<model::Principal> + Send + Sync + std::fmt::Debug }
call! { service::Caller::credential, (&service::Caller) -> Option<model::CredentialId> }
literal! { service::Cluster: is_of_leader: bool, last_log_index: u64, commit_index: u64, wanted_voters: u64, checkpoint: Option<(u64, store::StateHash)>, mismatches: u64, members: Vec<service::MemberStatus> }
implements! { service::Cluster: Clone + Send + Sync + std::fmt::Debug }
literal! { service::ClusterView: node: service::Status, cluster: service::Cluster }
implements! { service::ClusterView: Send + Sync + std::fmt::Debug }
variants! { service::Code: InvalidArgument, NotFound, MethodNotAllowed, NotAcceptable, UnsupportedMediaType, RequestTimeout, HeadTooLarge, Unauthenticated, Forbidden, Misdirected, NotImplemented, PreconditionFailed, Conflict, KeyTooLarge, ValueTooLarge, BodyTooLarge, NotAnInteger, OutOfMemory, OutOfDisk, NoLeader, RateLimited, Overloaded, UnknownOutcome, Unavailable, Internal, Compacted, WrongType, CrossSlot }
implements! { service::Code: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash }
constant! { service::Code::ALL: [service::Code; 28] }
call! { service::Code::name, (service::Code) -> &'static str }
call! { service::Code::summary, (service::Code) -> &'static str }
literal! { service::Compaction: bytes_before: u64, bytes_after: u64, index: u64, snapshot_bytes: u64, duration: std::time::Duration }
implements! { service::Compaction: Clone + Copy + Send + Sync + std::fmt::Debug }
literal! { service::Config: request_timeout: std::time::Duration, drain: std::time::Duration, accounts: service::AccountsConfig }
implements! { service::Config: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { service::Connected: Send + Sync + std::fmt::Debug }
literal! { service::Consistencies:  }
implements! { service::Consistencies: Send + Sync + std::fmt::Debug }
constant! { service::Consistencies::ALL: [(&'static str, service::Consistency); 3] }
call! { service::Consistencies::named, (&str) -> Option<service::Consistency> }
variants! { service::Consistency: Linearizable, Lease, Stale }
implements! { service::Consistency: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Countdown: ttl_ms: Option<u64>, expires_at: Option<model::Timestamp>, version: model::Version }
implements! { service::Countdown: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::CredentialView: id: model::CredentialId, kind: model::CredentialKind, label: Box<str>, permissions: model::Permissions, created_at: model::Timestamp, used_at: model::Timestamp, ends_at: Option<model::Timestamp>, is_current: bool }
implements! { service::CredentialView: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Credentials: name: String, password: auth::Hidden<String>, remember: bool }
implements! { service::Credentials: Send + Sync + std::fmt::Debug }
literal! { service::Delete: key: model::Key, condition: service::Precondition }
implements! { service::Delete: Send + Sync + std::fmt::Debug }
literal! { service::Describe: key: model::Key, consistency: service::Consistency }
implements! { service::Describe: Send + Sync + std::fmt::Debug }
literal! { service::Door: must_log_in: bool, may_register: bool, has_users: bool }
implements! { service::Door: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { service::Draft: Send + Sync }
call! { service::Draft::now, (&service::Draft) -> model::Timestamp }
call! { service::Draft::max_value_bytes, (&service::Draft) -> u64 }
call! { service::Draft::spend, (&mut service::Draft, usize) -> () }
call! { service::Draft::is_overspent, (&service::Draft) -> bool }
call! { service::Draft::get, (&mut service::Draft, &model::Key) -> Option<&service::Held> }
call! { service::Draft::put, (&mut service::Draft, &model::Key, bytes::Bytes, model::Expiry) -> () }
call! { service::Draft::expire, (&mut service::Draft, &model::Key, model::Expiry) -> () }
call! { service::Draft::remove, (&mut service::Draft, &model::Key) -> Option<service::Held> }
call! { service::Draft::answer, (&mut service::Draft, &model::Query) -> model::Answer }
call! { service::Draft::carry_out, (&mut service::Draft, &model::Command) -> model::Outcome }
literal! { where ['a] service::Edit<'a>: operation: &'static str, watched: &'a [model::Check], attempts: Option<usize> }
variants! { where [T] service::Edited<T>: Done(T), Changed }
literal! { service::Entry: value: bytes::Bytes, version: model::Version, ttl_ms: Option<u64> }
implements! { service::Entry: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { service::Error: InvalidArgument(String), KeyTooLarge(usize), ValueTooLarge { limit_bytes: u64 }, BodyTooLarge { limit_bytes: u64 }, NotFound(Option<service::Removal>), PreconditionFailed { version: model::Version }, NotAnInteger(&'static str), Step { at: usize, error: Box<service::Error> }, NoSuchAccount, Conflict(std::borrow::Cow<'static, str>), NoSuchMember, Unauthenticated, WrongPassword, Forbidden, NeedsSession, RateLimited { retry_after_s: u32 }, OutOfMemory, OutOfDisk, NoLeader, Overloaded, UnknownOutcome, Unavailable(&'static str), Unreachable(String), Internal, Compacted, WrongType, CrossSlot, Misrouted, Moved { slot: u16, address: String }, ShardDown(u8), Unconfirmed(String) }
implements! { service::Error: Clone + Eq + From<model::Denial> + From<model::KeyError> + From<model::PermissionError> + From<raft::ClusterError> + From<raft::ReadError> + From<raft::WriteError> + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
call! { service::Error::code, (&service::Error) -> service::Code }
call! { service::Error::applied, (&service::Error) -> service::Applied }
literal! { service::Expire: key: model::Key, expiry: model::Expiry, condition: service::Precondition }
implements! { service::Expire: Send + Sync + std::fmt::Debug }
constant! { service::FIGURES: [history::Figure; 18] }
implements! { service::Gate: Default + Send + Sync }
call! { service::Gate::new, () -> service::Gate }
call! { service::Gate::closed, (&'static str) -> service::Gate }
call! { service::Gate::count_traffic, (&service::Gate, &'static str, &[&'static str]) -> std::sync::Arc<service::Traffic> }
call! { service::Gate::show_expiry, (&service::Gate, &'static str, service::ReadExpiry) -> () }
call! { service::Gate::metrics, (&service::Gate) -> telemetry::metrics::Sheet }
call! { service::Gate::measure, (&service::Gate) -> Result<service::Sample, service::Error> }
call! { service::Gate::sample, (&service::Gate) -> () }
call! { service::Gate::open, (&service::Gate, service::Kv) -> () }
call! { service::Gate::drain, (&service::Gate) -> () }
call! { service::Gate::drained, (&service::Gate).await -> () }
call! { service::Gate::dismissal, (&service::Gate) -> std::sync::Arc<tokio::sync::Notify> }
call! { service::Gate::leave, (&std::sync::Arc<service::Gate>, service::Caller).await -> Result<model::NodeId, service::Error> }
call! { service::Gate::memory, (&service::Gate) -> &service::MemoryBudget }
call! { service::Gate::login_memory, (&service::Gate) -> &service::MemoryBudget }
call! { service::Gate::kv, (&service::Gate) -> Result<&service::Kv, service::Error> }
call! { service::Gate::disk, (&service::Gate) -> &'static str }
call! { service::Gate::unready, (&service::Gate) -> Option<service::Error> }
call! { where [I0: Future<Output = ()>] service::Gate::serve_shards, (std::sync::Arc<service::Gate>, I0) -> _ }
literal! { service::Get: key: model::Key, consistency: service::Consistency }
implements! { service::Get: Send + Sync + std::fmt::Debug }
literal! { service::Gone: reason: model::Reason, index: u64, at: model::Timestamp }
implements! { service::Gone: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
fields! { service::Held: value: bytes::Bytes, deadline: Option<model::Timestamp> }
implements! { service::Held: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Identity: principal: model::Principal, change: Option<service::SessionChange> }
implements! { service::Identity: Clone + Send + Sync + std::fmt::Debug }
literal! { service::Incr: key: model::Key, by: i64, ttl: Option<model::Ttl>, condition: service::Precondition }
implements! { service::Incr: Send + Sync + std::fmt::Debug }
variants! { service::Kind: Counter, Gauge }
implements! { service::Kind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { service::Kv: Send + Sync }
call! { service::Kv::audit, (&service::Kv, &model::Principal, Option<model::Timestamp>, usize).await -> Result<Vec<service::Audit>, service::Error> }
call! { service::Kv::known_user, (&service::Kv, &model::Principal) -> Option<service::UserView> }
call! { service::Kv::me, (&service::Kv, &model::Principal).await -> Result<service::Me, service::Error> }
call! { service::Kv::credentials, (&service::Kv, &model::Principal, Option<&model::UserName>).await -> Result<Vec<service::CredentialView>, service::Error> }
call! { service::Kv::create_token, (&service::Kv, &service::Caller, Option<&model::UserName>, service::NewToken).await -> Result<(service::CredentialView, auth::Hidden<String>), service::Error> }
call! { service::Kv::revoke, (&service::Kv, &service::Caller, model::CredentialId).await -> Result<(), service::Error> }
call! { service::Kv::revoke_others, (&service::Kv, &service::Caller).await -> Result<(), service::Error> }
call! { service::Kv::await_admin, (&service::Kv) -> () }
call! { service::Kv::begin_with_admin, (&service::Kv, &str, auth::Hidden<String>).await -> Result<(), service::Error> }
call! { service::Kv::identify, (&service::Kv, &auth::Presented, Option<std::net::IpAddr>).await -> Result<service::Identity, service::Error> }
call! { service::Kv::authenticate, (&service::Kv, &service::Origin, Option<&str>, auth::Hidden<String>).await -> Result<model::Principal, service::Error> }
call! { service::Kv::door, (&service::Kv) -> service::Door }
call! { service::Kv::login, (&service::Kv, &service::Origin, service::Credentials).await -> Result<service::SessionChange, service::Error> }
call! { service::Kv::register, (&service::Kv, &service::Origin, service::Credentials).await -> Result<service::SessionChange, service::Error> }
call! { service::Kv::logout, (&service::Kv, &service::Caller).await -> Result<service::SessionChange, service::Error> }
call! { service::Kv::change_password, (&service::Kv, &service::Caller, auth::Hidden<String>, auth::Hidden<String>).await -> Result<service::SessionChange, service::Error> }
call! { service::Kv::nobody, (&service::Kv) -> model::Principal }
call! { service::Kv::administers, (&service::Kv, &model::Principal).await -> Result<(), service::Error> }
call! { service::Kv::knows, (&service::Kv, &model::Principal) -> Result<(), service::Error> }
call! { service::Kv::admits, (&service::Kv, &model::Principal) -> Result<(), service::Error> }
call! { service::Kv::trusts, (&service::Kv, &model::Principal) -> Result<(), service::Error> }
call! { service::Kv::name_of, (&service::Kv, &model::Principal) -> Option<String> }
call! { service::Kv::has_user, (&service::Kv, &str) -> bool }
call! { service::Kv::users, (&service::Kv, &model::Principal, Option<&model::UserName>, usize).await -> Result<Vec<service::UserView>, service::Error> }
call! { service::Kv::user, (&service::Kv, &model::Principal, &model::UserName).await -> Result<service::UserView, service::Error> }
call! { service::Kv::add_user, (&service::Kv, &service::Caller, service::NewUser).await -> Result<service::UserView, service::Error> }
call! { service::Kv::change_user, (&service::Kv, &service::Caller, &model::UserName, service::UserChange).await -> Result<service::UserView, service::Error> }
call! { service::Kv::remove_user, (&service::Kv, &service::Caller, &model::UserName).await -> Result<(), service::Error> }
call! { service::Kv::settle, (&service::Kv, &model::Principal, service::Consistency).await -> Result<(), service::Error> }
call! { service::Kv::compact, (&service::Kv, &service::Caller).await -> Result<service::Compaction, service::Error> }
call! { service::Kv::snapshot, (&service::Kv, &service::Caller).await -> Result<service::Taken, service::Error> }
call! { service::Kv::backup, (&service::Kv, &service::Caller).await -> Result<service::Backup, service::Error> }
call! { service::Kv::cluster, (&service::Kv, &model::Principal).await -> Result<service::ClusterView, service::Error> }
call! { service::Kv::add_member, (&service::Kv, &service::Caller, String).await -> Result<model::NodeId, service::Error> }
call! { service::Kv::remove_member, (&service::Kv, &service::Caller, model::NodeId).await -> Result<(), service::Error> }
call! { service::Kv::promote_member, (&service::Kv, &service::Caller, model::NodeId).await -> Result<model::NodeId, service::Error> }
call! { service::Kv::transfer_leadership, (&service::Kv, &service::Caller, Option<model::NodeId>).await -> Result<model::NodeId, service::Error> }
call! { service::Kv::ask_to_stop, (&service::Kv, &service::Caller).await -> Result<model::NodeId, service::Error> }
call! { service::Kv::raise_level, (&service::Kv, &service::Caller, model::Level).await -> Result<(), service::Error> }
call! { service::Kv::settings, (&service::Kv, &model::Principal).await -> Result<model::Settings, service::Error> }
call! { service::Kv::known_settings, (&service::Kv, &model::Principal) -> Result<model::Settings, service::Error> }
call! { service::Kv::configure, (&service::Kv, &service::Caller, model::SettingsChange).await -> Result<model::Settings, service::Error> }
call! { service::Kv::get, (&service::Kv, &model::Principal, service::Get).await -> Result<service::Entry, service::Error> }
call! { service::Kv::ttl, (&service::Kv, &model::Principal, service::Describe).await -> Result<service::Countdown, service::Error> }
call! { service::Kv::put, (&service::Kv, &model::Principal, service::Put).await -> Result<service::Written, service::Error> }
call! { service::Kv::delete, (&service::Kv, &model::Principal, service::Delete).await -> Result<(), service::Error> }
call! { service::Kv::incr, (&service::Kv, &model::Principal, service::Incr).await -> Result<service::Sum, service::Error> }
call! { service::Kv::expire, (&service::Kv, &model::Principal, service::Expire).await -> Result<service::Countdown, service::Error> }
call! { service::Kv::scan, (&service::Kv, &model::Principal, service::Scan).await -> Result<service::Page, service::Error> }
call! { service::Kv::clear, (&service::Kv, &model::Principal).await -> Result<u64, service::Error> }
call! { where [T, I0: FnMut(&mut service::Draft) -> T + Send] service::Kv::edit, (&service::Kv, &model::Principal, service::Edit<'_>, I0).await -> Result<service::Edited<T>, service::Error> }
call! { service::Kv::ask, (&service::Kv, &model::Principal, &'static str, &model::Query, service::Consistency, bool).await -> Result<service::Read, service::Error> }
call! { service::Kv::perform, (&service::Kv, &'static str, model::Transaction, Vec<(usize, model::Query)>).await -> Result<service::Reply, service::Error> }
call! { service::Kv::count, (&service::Kv, &model::Principal, &bytes::Bytes, usize).await -> Result<service::Tally, service::Error> }
call! { service::Kv::delete_all, (&service::Kv, &model::Principal, &bytes::Bytes).await -> Result<service::Tally, service::Error> }
call! { service::Kv::batch, (&service::Kv, &model::Principal, Vec<service::Step>).await -> Result<Vec<service::StepDone>, service::Error> }
call! { service::Kv::new, (raft::Node, service::Config, Option<service::StatsHistory>) -> service::Kv }
call! { service::Kv::level, (&service::Kv, &model::Principal) -> Result<(model::Level, model::Level), service::Error> }
call! { service::Kv::level_in_force, (&service::Kv) -> model::Level }
call! { service::Kv::uses, (&service::Kv, &model::Found) -> u64 }
call! { service::Kv::set_log_level, (&service::Kv, &service::Caller, &str).await -> Result<String, service::Error> }
call! { service::Kv::stats, (&service::Kv, &model::Principal) -> Result<service::Stats, service::Error> }
call! { service::Kv::history, (&service::Kv, &model::Principal, Option<model::Timestamp>, Option<u64>).await -> Result<service::Series, service::Error> }
call! { service::Kv::slow, (&service::Kv, &model::Principal, usize).await -> Result<Vec<service::Slow>, service::Error> }
call! { service::Kv::slow_limit, (&service::Kv) -> std::time::Duration }
call! { service::Kv::is_ready, (&service::Kv) -> bool }
call! { service::Kv::is_out_of_disk, (&service::Kv) -> bool }
call! { service::Kv::max_value_bytes, (&service::Kv) -> u64 }
call! { service::Kv::reshard, (&service::Kv, &service::Reshard).await -> Result<(), service::Error> }
call! { service::Kv::place_prefix, (&service::Kv, String, bool).await -> Result<(), service::Error> }
call! { service::Kv::move_step, (&service::Kv) -> Option<(u8, u8, service::MoveStep)> }
literal! { service::Log: bytes: u64, segments: u64, syncs: u64, first_index: Option<u64>, last_index: Option<u64>, durability: String }
implements! { service::Log: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { service::MAX_POINTS: u64 }
constant! { service::MAX_VOTERS: u64 }
literal! { service::Me: user: Option<service::UserView>, credential: Option<service::CredentialView> }
implements! { service::Me: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { service::MemberState: Ok, Silent, Full, Stuck, Behind, Diverged, Unknown }
implements! { service::MemberState: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { service::MemberState::of, (&service::MemberStatus, u64) -> service::MemberState }
call! { service::MemberState::name, (service::MemberState) -> &'static str }
literal! { service::MemberStatus: node: model::NodeId, name: String, is_voter: bool, is_learner_by_role: bool, silent: Option<std::time::Duration>, matched_index: Option<u64>, applied_index: Option<u64>, max_level: Option<model::Level>, agreed_index: Option<u64>, has_diverged: bool, trouble: Option<String>, is_out_of_disk: bool, free_disk_bytes: Option<u64> }
implements! { service::MemberStatus: Clone + Send + Sync + std::fmt::Debug }
implements! { service::MemoryBudget: Clone + Default + Send + Sync }
call! { where ['a] service::MemoryBudget::reserve, (&'a service::MemoryBudget, &mut service::Reservation<'a>, u64) -> Result<(), service::Error> }
variants! { service::MoveStep: Planned, Begun, Copying, Frozen, Committed, Released }
implements! { service::MoveStep: Clone + Copy + Eq + PartialEq + std::fmt::Debug }
literal! { service::NewToken: label: String, permissions: model::Permissions, lifetime: Option<model::Ttl> }
implements! { service::NewToken: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::NewUser: name: String, password: Option<auth::Hidden<String>>, permissions: model::Permissions }
implements! { service::NewUser: Send + Sync + std::fmt::Debug }
literal! { service::Operations: get: u64, set: u64, delete: u64, ttl: u64, incr: u64, expire: u64, scan: u64, clear: u64, batch: u64, hits: u64, misses: u64 }
implements! { service::Operations: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { service::Operations::total, (&service::Operations) -> u64 }
call! { service::Operations::hit_ratio, (&service::Operations) -> f64 }
literal! { service::Origin: address: Option<std::net::IpAddr>, agent: String }
implements! { service::Origin: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Page: items: Vec<model::Item>, cursor: Option<u64>, now: model::Timestamp }
implements! { service::Page: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Percentiles: p50_ms: f64, p95_ms: f64, p99_ms: f64 }
implements! { service::Percentiles: Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Point: at: model::Timestamp, values: [f64; 18], requests: Option<service::Percentiles>, syncs: Option<service::Percentiles> }
implements! { service::Point: Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug }
call! { service::Point::between, (&service::Sample, &service::Sample) -> service::Point }
call! { service::Point::figure, (&service::Point, &str) -> f64 }
variants! { service::Precondition: Is(model::Condition), AnyOf(Vec<model::Version>) }
implements! { service::Precondition: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { service::Precondition::NONE: service::Precondition }
literal! { service::Put: key: model::Key, value: bytes::Bytes, expiry: model::Expiry, condition: service::Precondition }
implements! { service::Put: Send + Sync + std::fmt::Debug }
literal! { service::Quorum: voters: usize, able: usize }
implements! { service::Quorum: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { service::Quorum::of, (&service::Cluster) -> Option<service::Quorum> }
call! { service::Quorum::spare, (service::Quorum) -> usize }
literal! { service::Read: answer: model::Answer, now: model::Timestamp }
implements! { service::Read: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { std::convert::identity, (service::ReadExpiry) -> Box<dyn Fn() -> model::Timestamp + Send + Sync> }
literal! { service::Removal: gone: service::Gone, ago_ms: u64 }
implements! { service::Removal: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Reply: outcomes: Vec<model::Outcome>, answers: Vec<model::Answer>, failed_check: Option<model::FailedCheck>, now: model::Timestamp }
implements! { service::Reply: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { service::Reservation::<'_>::bytes, (&service::Reservation<'_>) -> u64 }
variants! { service::Reshard: Add(String), Rebalance, Remove(u8) }
implements! { service::Reshard: Clone + std::fmt::Debug }
literal! { service::Sample: at: model::Timestamp, figures: [u64; 18], requests: history::Durations, syncs: history::Durations }
implements! { service::Sample: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Scan: prefix: bytes::Bytes, cursor: u64, limit: usize, values: bool, consistency: service::Consistency }
implements! { service::Scan: Send + Sync + std::fmt::Debug }
fields! { service::ScriptConfig: max_time: std::time::Duration, max_memory_bytes: usize }
implements! { service::ScriptConfig: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Series: since: model::Timestamp, step_s: u64, points: Vec<service::Point> }
implements! { service::Series: Clone + PartialEq + Send + Sync + std::fmt::Debug }
variants! { service::SessionChange: Begin { session: model::CredentialId, token: auth::Hidden<String>, keep: Option<std::time::Duration> }, End }
implements! { service::SessionChange: Clone + Send + Sync + std::fmt::Debug }
call! { service::SessionChange::principal, (&service::SessionChange) -> model::Principal }
literal! { service::Slow: at: model::Timestamp, operation: String, duration: std::time::Duration, bytes: u64 }
implements! { service::Slow: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Stats: node: service::Status, log: service::Log, store: service::StoreStatus, operations: service::Operations, uptime: std::time::Duration }
implements! { service::Stats: Send + Sync + std::fmt::Debug }
implements! { service::StatsHistory: Clone + Send + Sync }
call! { service::StatsHistory::new, (history::History, std::sync::Arc<dyn clock::Clock>, std::time::Duration) -> service::StatsHistory }
literal! { service::Status: node: model::NodeId, cluster: u128, role: &'static str, term: u64, leader: Option<model::NodeId>, last_log_index: u64, commit_index: u64, applied_index: u64, snapshot_index: u64, purged_index: u64, level: model::Level, max_level: model::Level, clock_offset_ms: i64, ready: bool, is_out_of_disk: bool, wal: wal::Stats }
implements! { service::Status: Clone + Send + Sync + std::fmt::Debug }
variants! { service::Step: Set { key: model::Key, value: bytes::Bytes, expiry: model::Expiry, condition: model::Condition }, Get(model::Key), Delete { key: model::Key, condition: model::Condition }, Incr { key: model::Key, by: i64, ttl: Option<model::Ttl> }, Expire { key: model::Key, expiry: model::Expiry }, Check(model::Check) }
implements! { service::Step: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { service::StepDone: Set(service::Written), Get(Option<service::Entry>), Delete { deleted: bool }, Incr(service::Sum), Expire(Option<service::Countdown>), Check }
implements! { service::StepDone: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::StoreStatus: is_initialized: bool, keys: u64, expiring: u64, bytes: u64, max_bytes: u64, max_keys: u64, eviction: model::Eviction, max_value_bytes: u64, voters: u64, revision: u64, evictions: u64, expirations: u64 }
implements! { service::StoreStatus: Clone + Copy + Send + Sync + std::fmt::Debug }
literal! { service::Sum: value: i64, version: model::Version }
implements! { service::Sum: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Taken: cluster: u128, index: u64, term: u64, at: model::Timestamp, revision: u64, keys: u64, state_hash: store::StateHash, bytes: u64, duration: std::time::Duration }
implements! { service::Taken: Clone + Copy + Send + Sync + std::fmt::Debug }
literal! { service::Tally: keys: u64, examples: Vec<model::Key>, is_whole: bool }
implements! { service::Tally: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { service::Traffic: Send + Sync + std::fmt::Debug }
call! { service::Traffic::unseen, () -> std::sync::Arc<service::Traffic> }
call! { service::Traffic::connect, (&std::sync::Arc<service::Traffic>) -> service::Connected }
call! { service::Traffic::turn_away, (&service::Traffic) -> () }
call! { service::Traffic::count, (&service::Traffic, usize, Option<service::Code>, std::time::Duration) -> () }
call! { service::Traffic::count_many, (&service::Traffic, usize, Option<service::Code>, std::time::Duration, u64) -> () }
call! { service::Traffic::durations, (&service::Traffic, usize) -> Option<telemetry::metrics::Distribution> }
literal! { service::UserChange: role: Option<model::Role>, grants: Option<Vec<model::Grant>>, password: Option<auth::Hidden<String>> }
implements! { service::UserChange: Default + Send + Sync + std::fmt::Debug }
literal! { service::UserView: id: model::UserId, name: model::UserName, permissions: model::Permissions, has_password: bool, created_at: model::Timestamp }
implements! { service::UserView: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
fields! { service::WatchConfig: buffer_bytes: u64, max_watchers: usize }
implements! { service::WatchConfig: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { service::Written: version: model::Version, created: bool }
implements! { service::Written: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { service::failure, (&service::Error) -> Option<service::Code> }
call! { service::integer, (&[u8]) -> Option<i64> }
call! { service::remaining, (Option<model::Timestamp>, model::Timestamp) -> Option<u64> }

compiles! { { use kvorum::shutdown::{Config, HangUps, Signals, Tasks}; } }
literal! { shutdown::Config: drain: std::time::Duration, deadline: std::time::Duration }
implements! { shutdown::Config: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { shutdown::Config::validate, (&shutdown::Config) -> Result<(), String> }
implements! { shutdown::HangUps: Send + Sync + std::fmt::Debug }
call! { shutdown::HangUps::listen, () -> std::io::Result<shutdown::HangUps> }
call! { shutdown::HangUps::next, (&mut shutdown::HangUps).await -> () }
implements! { shutdown::Signals: Send + Sync + std::fmt::Debug }
call! { shutdown::Signals::listen, () -> std::io::Result<shutdown::Signals> }
call! { shutdown::Signals::next, (&mut shutdown::Signals).await -> &'static str }
call! { shutdown::Signals::another, (&mut shutdown::Signals).await -> &'static str }
implements! { shutdown::Tasks: Clone + Default + Send + Sync + std::fmt::Debug }
call! { shutdown::Tasks::new, () -> shutdown::Tasks }
call! { where [I0: Future<Output = ()> + Send + 'static] shutdown::Tasks::spawn, (&shutdown::Tasks, &'static str, I0) -> () }
call! { shutdown::Tasks::broken, (&shutdown::Tasks) -> _ }
call! { shutdown::Tasks::stopped, (&shutdown::Tasks) -> _ }
call! { shutdown::Tasks::stop, (&shutdown::Tasks, tokio::time::Instant).await -> bool }

compiles! { { use kvorum::store::{AccountTotals, Accounts, Changes, Counters, CutActive, Effects, Garbage, Globals, Invalid, Limits, Loader, RecordRef, Removal, Rights, Side, StateHash, Store, Tally, Walk, cost}; } }
literal! { store::AccountTotals: last_id: u64, users: u64, credentials: u64, hash: u64 }
implements! { store::AccountTotals: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { store::Accounts: Default + Send + Sync }
call! { store::Accounts::totals, (&store::Accounts) -> store::AccountTotals }
call! { store::Accounts::is_empty, (&store::Accounts) -> bool }
call! { store::Accounts::user, (&store::Accounts, model::UserId) -> Option<&std::sync::Arc<model::User>> }
call! { store::Accounts::find_user, (&store::Accounts, &model::UserName) -> Option<&std::sync::Arc<model::User>> }
call! { store::Accounts::users_after, (&store::Accounts, Option<&model::UserName>) -> _ }
call! { store::Accounts::credential, (&store::Accounts, model::CredentialId) -> Option<&std::sync::Arc<model::Credential>> }
call! { store::Accounts::credentials_of, (&store::Accounts, model::UserId) -> _ }
call! { store::Accounts::rights, (&store::Accounts, &model::Principal, model::Timestamp) -> store::Rights<'_> }
call! { store::Accounts::refusal, (&store::Accounts, &model::Transaction, &[(usize, model::Query)], model::Timestamp) -> Option<model::Denial> }
literal! { store::Changes: written: u64, deleted: u64, expired: u64, evicted: u64, cleared: u64 }
implements! { store::Changes: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { store::Counters: evictions: u64, expirations: u64 }
implements! { store::Counters: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { store::CutActive:  }
implements! { store::CutActive: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
fields! { store::Effects: outcomes: Vec<model::Outcome>, answers: Vec<model::Answer>, failed_check: Option<model::FailedCheck>, changes: store::Changes, garbage: Vec<store::Garbage> }
implements! { store::Effects: Default + Send + Sync }
call! { store::Effects::new, () -> store::Effects }
call! { store::Effects::begin, (&mut store::Effects, u64, bool) -> () }
call! { store::Effects::position, (&store::Effects) -> u64 }
call! { store::Effects::clear, (&mut store::Effects) -> () }
call! { store::Effects::removals, (&store::Effects) -> _ }
call! { store::Effects::removals_after, (&store::Effects, usize) -> _ }
implements! { store::Garbage: Send + Sync }
call! { store::Garbage::is_small, (&store::Garbage) -> bool }
call! { store::Garbage::visit_keys, (&store::Garbage, usize, &mut dyn FnMut(&[u8])) -> () }
literal! { store::Globals: now: model::Timestamp, revision: u64, recency: u64, level: model::Level, hash_seed: u128, initialized: bool, settings: model::Settings, evictions: u64, expirations: u64, keys: u64, bytes: u64, accounts: store::AccountTotals, state_hash: store::StateHash }
implements! { store::Globals: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { store::Invalid: Level(model::Level), Record, Slot, Key, Recency, Count, Bytes, Accounts, StateHash }
implements! { store::Invalid: Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
literal! { store::Limits: max_bytes: u64, max_keys: u64 }
implements! { store::Limits: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { store::Loader: Send + Sync }
call! { store::Loader::new, (store::Globals) -> store::Loader }
call! { store::Loader::push_account, (&mut store::Loader, model::AccountRecord) -> Result<(), store::Invalid> }
call! { store::Loader::push, (&mut store::Loader, store::RecordRef<'_>) -> Result<(), store::Invalid> }
literal! { where ['a] store::RecordRef<'a>: slot: model::Slot, key: &'a [u8], value: &'a [u8], version: model::Version, deadline: Option<model::Timestamp>, recency: model::Recency }
literal! { where ['a] store::Removal<'a>: key: &'a [u8], version: model::Version, reason: model::Reason, position: u64 }
variants! { where ['a] store::Rights<'a>: All, Of(&'a std::sync::Arc<model::User>, Option<&'a std::sync::Arc<model::Credential>>), None(model::Denial) }
call! { where ['a] store::Rights::<'a>::user, (&store::Rights<'a>) -> Option<&'a std::sync::Arc<model::User>> }
call! { where ['a] store::Rights::<'a>::on_key, (&store::Rights<'a>, model::Access, &[u8]) -> Result<(), model::Denial> }
call! { where ['a] store::Rights::<'a>::on_all_keys, (&store::Rights<'a>, model::Access) -> Result<(), model::Denial> }
call! { where ['a] store::Rights::<'a>::on_query, (&store::Rights<'a>, &model::Query) -> Result<(), model::Denial> }
call! { where ['a] store::Rights::<'a>::as_role, (&store::Rights<'a>, model::Role) -> Result<(), model::Denial> }
call! { where ['a] store::Rights::<'a>::on_account, (&store::Rights<'a>, model::UserId) -> Result<(), model::Denial> }
implements! { store::Side: Default + Send + Sync }
call! { store::Side::bytes, (&store::Side) -> usize }
call! { store::Side::is_empty, (&store::Side) -> bool }
call! { store::Side::visit, (&store::Side, &mut dyn FnMut(store::RecordRef<'_>)) -> () }
literal! { store::StateHash: contents: u64, order: u64, globals: u64 }
implements! { store::StateHash: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
implements! { store::Store: Default + Send + Sync }
call! { store::Store::victims_considered, (&store::Store) -> u64 }
call! { store::Store::has_more_to_evict, (&store::Store) -> bool }
call! { store::Store::transact, (&mut store::Store, &model::Transaction, &[(usize, model::Query)], &mut store::Effects) -> () }
call! { store::Store::warm, (&store::Store, &[model::Transaction]) -> usize }
call! { store::Store::read, (&store::Store, model::Timestamp, &model::Query) -> model::Answer }
call! { store::Store::read_for, (&store::Store, &model::Principal, model::Timestamp, &model::Query) -> model::Answer }
call! { store::Store::read_all, (&store::Store, model::Timestamp, &[model::Query], &mut Vec<model::Answer>) -> () }
call! { store::Store::begin_cut, (&mut store::Store, usize) -> Result<store::Globals, store::CutActive> }
call! { store::Store::walk, (&store::Store, usize, usize, &mut dyn FnMut(store::RecordRef<'_>)) -> store::Walk }
call! { store::Store::drain_side, (&mut store::Store) -> Option<store::Side> }
call! { store::Store::end_cut, (&mut store::Store, &mut store::Effects) -> Option<store::Side> }
call! { store::Store::new, () -> store::Store }
call! { store::Store::load, (store::Loader) -> Result<store::Store, store::Invalid> }
call! { store::Store::open_entry, (&mut store::Store, model::Timestamp, &[model::Touch], &mut store::Effects) -> () }
call! { store::Store::now, (&store::Store) -> model::Timestamp }
call! { store::Store::revision, (&store::Store) -> u64 }
call! { store::Store::level, (&store::Store) -> model::Level }
call! { store::Store::settings, (&store::Store) -> model::Settings }
call! { store::Store::is_initialized, (&store::Store) -> bool }
call! { store::Store::effective_limits, (&store::Store) -> store::Limits }
call! { store::Store::accounts, (&store::Store) -> &store::Accounts }
call! { store::Store::len, (&store::Store) -> u64 }
call! { store::Store::expiring, (&store::Store) -> u64 }
call! { store::Store::is_empty, (&store::Store) -> bool }
call! { store::Store::bytes, (&store::Store) -> u64 }
call! { store::Store::counters, (&store::Store) -> store::Counters }
call! { store::Store::next_deadline, (&store::Store) -> Option<model::Timestamp> }
call! { store::Store::state_hash, (&store::Store) -> store::StateHash }
call! { store::Store::globals, (&store::Store) -> store::Globals }
call! { store::Store::abandon_cut, (&mut store::Store, &mut store::Effects) -> () }
call! { store::Store::is_fragmented, (&store::Store) -> bool }
call! { store::Store::defragment, (&mut store::Store) -> () }
call! { store::Store::entry, (&store::Store, model::Slot) -> Option<store::RecordRef<'_>> }
call! { store::Store::end_slot, (&store::Store) -> model::Slot }
implements! { store::Tally: Clone + Send + Sync + std::fmt::Debug }
call! { store::Tally::new, (store::Globals) -> store::Tally }
call! { store::Tally::add_account, (&mut store::Tally, &model::AccountRecord) -> () }
call! { store::Tally::add, (&mut store::Tally, &store::RecordRef<'_>) -> Result<(), store::Invalid> }
call! { store::Tally::total, (&store::Tally) -> store::Globals }
variants! { store::Walk: More, Done, Abandoned }
implements! { store::Walk: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { store::cost, (usize, usize) -> u64 }

compiles! { { use kvorum::telemetry::{Config, Format, Signal, dropped, metrics, otlp, set_level, start, trace}; } }
literal! { telemetry::Config: level: String, format: telemetry::Format }
implements! { telemetry::Config: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { telemetry::Config::validate, (&telemetry::Config) -> Result<(), String> }
variants! { telemetry::Format: Text, Json }
implements! { telemetry::Format: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::str::FromStr }
variants! { telemetry::Signal: Traces, Metrics }
implements! { telemetry::Signal: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { telemetry::Signal::ALL: [telemetry::Signal; 2] }
call! { telemetry::Signal::name, (telemetry::Signal) -> &'static str }
call! { telemetry::dropped, (telemetry::Signal) -> u64 }
call! { telemetry::set_level, (&str) -> Result<String, String> }
call! { telemetry::start, (&telemetry::Config) -> Result<(), String> }

compiles! { { use kvorum::telemetry::metrics::{BACKUP_INTERVAL, BACKUP_LAST_SUCCESS, BACKUP_REJECTED, BLOCKED_CLIENTS, BUILD, CERTIFICATE_EXPIRY, CLASS_BYTES, CLASS_EVICTIONS, CLASS_KEYS, CLIENT_MEMORY, CLIENT_MEMORY_WAITING, CLOCK_OFFSET, COMMANDS, COMMAND_DURATION, CONNECTIONS, CROSS_SLOT_REQUESTS, DISK_FREE, DISK_SIZE, DURATION_BOUNDS_US, Distribution, EVICTIONS, EVICTION_POLICY, EXPIRATIONS, FORWARDED, HISTORY_DROPPED, HITS, Histogram, KEYS, Kind, LEVEL, LOGINS, METRICS, MISSES, Metric, NODE, PUSHES, RAFT_APPLIED_INDEX, RAFT_BARRIER_ROUNDS, RAFT_COMMIT_INDEX, RAFT_ELECTIONS, RAFT_HAS_LEADER, RAFT_IS_LEADER, RAFT_LEADER_CHANGES, RAFT_MISMATCHES, RAFT_PEER_LAG, RAFT_PROPOSALS_PENDING, RAFT_REFUSED_PEERS, RAFT_TERM, RAFT_VOTERS, RAFT_VOTERS_REACHABLE, READY, SCRIPTS, SCRIPTS_STOPPED, SHARDS, SHARD_DETACHED, SHARD_ID, SHARD_MOVES_PENDING, SHARD_MOVE_FAILED, SHARD_MOVE_REMAINING, SHARD_REQUESTS, SHARD_SERVED_DURATION, SHARD_SLOTS, SHARD_UP, SLOW_SUBSCRIBERS, SNAPSHOT_DURATION, STORE_BYTES, STORE_HELD, STORE_LIMIT_BYTES, STORE_LIMIT_KEYS, SUBSCRIBERS, Scope, Sheet, TELEMETRY_DROPPED, TRACKING_CLIENTS, TURNED_AWAY, UPTIME, WAL_APPENDED, WAL_BATCH_ENTRIES, WAL_BYTES, WAL_FSYNC_DURATION, WAL_POISONED, WAL_SEGMENTS, WAL_TORN_ENDS, WAL_TRUNCATIONS, WATCHERS, WATCH_BUFFER}; } }
constant! { telemetry::metrics::BACKUP_INTERVAL: telemetry::metrics::Metric }
constant! { telemetry::metrics::BACKUP_LAST_SUCCESS: telemetry::metrics::Metric }
constant! { telemetry::metrics::BACKUP_REJECTED: telemetry::metrics::Metric }
constant! { telemetry::metrics::BLOCKED_CLIENTS: telemetry::metrics::Metric }
constant! { telemetry::metrics::BUILD: telemetry::metrics::Metric }
constant! { telemetry::metrics::CERTIFICATE_EXPIRY: telemetry::metrics::Metric }
constant! { telemetry::metrics::CLASS_BYTES: telemetry::metrics::Metric }
constant! { telemetry::metrics::CLASS_EVICTIONS: telemetry::metrics::Metric }
constant! { telemetry::metrics::CLASS_KEYS: telemetry::metrics::Metric }
constant! { telemetry::metrics::CLIENT_MEMORY: telemetry::metrics::Metric }
constant! { telemetry::metrics::CLIENT_MEMORY_WAITING: telemetry::metrics::Metric }
constant! { telemetry::metrics::CLOCK_OFFSET: telemetry::metrics::Metric }
constant! { telemetry::metrics::COMMANDS: telemetry::metrics::Metric }
constant! { telemetry::metrics::COMMAND_DURATION: telemetry::metrics::Metric }
constant! { telemetry::metrics::CONNECTIONS: telemetry::metrics::Metric }
constant! { telemetry::metrics::CROSS_SLOT_REQUESTS: telemetry::metrics::Metric }
constant! { telemetry::metrics::DISK_FREE: telemetry::metrics::Metric }
constant! { telemetry::metrics::DISK_SIZE: telemetry::metrics::Metric }
constant! { telemetry::metrics::DURATION_BOUNDS_US: &[u64] }
literal! { telemetry::metrics::Distribution: bounds: &'static [u64], counts: Vec<u64>, sum: u64 }
implements! { telemetry::metrics::Distribution: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { telemetry::metrics::Distribution::count, (&telemetry::metrics::Distribution) -> u64 }
constant! { telemetry::metrics::EVICTIONS: telemetry::metrics::Metric }
constant! { telemetry::metrics::EVICTION_POLICY: telemetry::metrics::Metric }
constant! { telemetry::metrics::EXPIRATIONS: telemetry::metrics::Metric }
constant! { telemetry::metrics::FORWARDED: telemetry::metrics::Metric }
constant! { telemetry::metrics::HISTORY_DROPPED: telemetry::metrics::Metric }
constant! { telemetry::metrics::HITS: telemetry::metrics::Metric }
implements! { telemetry::metrics::Histogram: Send + Sync + std::fmt::Debug }
call! { telemetry::metrics::Histogram::new, (&'static [u64]) -> telemetry::metrics::Histogram }
call! { telemetry::metrics::Histogram::record, (&telemetry::metrics::Histogram, u64) -> () }
call! { telemetry::metrics::Histogram::record_many, (&telemetry::metrics::Histogram, u64, u64) -> () }
call! { telemetry::metrics::Histogram::record_micros, (&telemetry::metrics::Histogram, std::time::Duration) -> () }
call! { telemetry::metrics::Histogram::record_millis, (&telemetry::metrics::Histogram, std::time::Duration) -> () }
call! { telemetry::metrics::Histogram::distribution, (&telemetry::metrics::Histogram) -> telemetry::metrics::Distribution }
constant! { telemetry::metrics::KEYS: telemetry::metrics::Metric }
variants! { telemetry::metrics::Kind: Counter, Gauge, Histogram }
implements! { telemetry::metrics::Kind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { telemetry::metrics::LEVEL: telemetry::metrics::Metric }
constant! { telemetry::metrics::LOGINS: telemetry::metrics::Metric }
constant! { telemetry::metrics::METRICS: &[telemetry::metrics::Metric] }
constant! { telemetry::metrics::MISSES: telemetry::metrics::Metric }
literal! { telemetry::metrics::Metric: name: &'static str, kind: telemetry::metrics::Kind, labels: &'static [&'static str], scope: telemetry::metrics::Scope, help: &'static str }
implements! { telemetry::metrics::Metric: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { telemetry::metrics::NODE: telemetry::metrics::Metric }
constant! { telemetry::metrics::PUSHES: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_APPLIED_INDEX: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_BARRIER_ROUNDS: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_COMMIT_INDEX: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_ELECTIONS: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_HAS_LEADER: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_IS_LEADER: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_LEADER_CHANGES: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_MISMATCHES: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_PEER_LAG: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_PROPOSALS_PENDING: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_REFUSED_PEERS: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_TERM: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_VOTERS: telemetry::metrics::Metric }
constant! { telemetry::metrics::RAFT_VOTERS_REACHABLE: telemetry::metrics::Metric }
constant! { telemetry::metrics::READY: telemetry::metrics::Metric }
constant! { telemetry::metrics::SCRIPTS: telemetry::metrics::Metric }
constant! { telemetry::metrics::SCRIPTS_STOPPED: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARDS: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_DETACHED: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_ID: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_MOVES_PENDING: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_MOVE_FAILED: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_MOVE_REMAINING: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_REQUESTS: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_SERVED_DURATION: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_SLOTS: telemetry::metrics::Metric }
constant! { telemetry::metrics::SHARD_UP: telemetry::metrics::Metric }
constant! { telemetry::metrics::SLOW_SUBSCRIBERS: telemetry::metrics::Metric }
constant! { telemetry::metrics::SNAPSHOT_DURATION: telemetry::metrics::Metric }
constant! { telemetry::metrics::STORE_BYTES: telemetry::metrics::Metric }
constant! { telemetry::metrics::STORE_HELD: telemetry::metrics::Metric }
constant! { telemetry::metrics::STORE_LIMIT_BYTES: telemetry::metrics::Metric }
constant! { telemetry::metrics::STORE_LIMIT_KEYS: telemetry::metrics::Metric }
constant! { telemetry::metrics::SUBSCRIBERS: telemetry::metrics::Metric }
variants! { telemetry::metrics::Scope: Node, Cluster, Leader }
implements! { telemetry::metrics::Scope: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { telemetry::metrics::Sheet: Default + Send + Sync }
call! { telemetry::metrics::Sheet::new, () -> telemetry::metrics::Sheet }
call! { telemetry::metrics::Sheet::identify, (&mut telemetry::metrics::Sheet, &str, u64) -> () }
call! { telemetry::metrics::Sheet::add, (&mut telemetry::metrics::Sheet, &telemetry::metrics::Metric, &[&str], f64) -> () }
call! { telemetry::metrics::Sheet::count, (&mut telemetry::metrics::Sheet, &telemetry::metrics::Metric, &[&str], u64) -> () }
call! { telemetry::metrics::Sheet::add_histogram, (&mut telemetry::metrics::Sheet, &telemetry::metrics::Metric, &[&str], &telemetry::metrics::Distribution, u64) -> () }
call! { telemetry::metrics::Sheet::add_process, (&mut telemetry::metrics::Sheet) -> () }
call! { telemetry::metrics::Sheet::text, (telemetry::metrics::Sheet) -> Vec<u8> }
constant! { telemetry::metrics::TELEMETRY_DROPPED: telemetry::metrics::Metric }
constant! { telemetry::metrics::TRACKING_CLIENTS: telemetry::metrics::Metric }
constant! { telemetry::metrics::TURNED_AWAY: telemetry::metrics::Metric }
constant! { telemetry::metrics::UPTIME: telemetry::metrics::Metric }
constant! { telemetry::metrics::WAL_APPENDED: telemetry::metrics::Metric }
constant! { telemetry::metrics::WAL_BATCH_ENTRIES: telemetry::metrics::Metric }
constant! { telemetry::metrics::WAL_BYTES: telemetry::metrics::Metric }
constant! { telemetry::metrics::WAL_FSYNC_DURATION: telemetry::metrics::Metric }
constant! { telemetry::metrics::WAL_POISONED: telemetry::metrics::Metric }
constant! { telemetry::metrics::WAL_SEGMENTS: telemetry::metrics::Metric }
constant! { telemetry::metrics::WAL_TORN_ENDS: telemetry::metrics::Metric }
constant! { telemetry::metrics::WAL_TRUNCATIONS: telemetry::metrics::Metric }
constant! { telemetry::metrics::WATCHERS: telemetry::metrics::Metric }
constant! { telemetry::metrics::WATCH_BUFFER: telemetry::metrics::Metric }

compiles! { { use kvorum::telemetry::otlp::{Exporter, Identity, Settings, Source, Switch}; } }
implements! { telemetry::otlp::Exporter: Send }
call! { telemetry::otlp::Exporter::start, (telemetry::otlp::Settings, &telemetry::otlp::Identity, telemetry::otlp::Source) -> std::io::Result<telemetry::otlp::Exporter> }
call! { telemetry::otlp::Exporter::stop, (telemetry::otlp::Exporter, std::time::Duration) -> () }
literal! { telemetry::otlp::Identity: cluster: String, node: u64 }
implements! { telemetry::otlp::Identity: Clone + Send + Sync + std::fmt::Debug }
implements! { telemetry::otlp::Settings: Clone + Default + Send + Sync + std::fmt::Debug }
call! { telemetry::otlp::Settings::read, (&[(std::ffi::OsString, std::ffi::OsString)], telemetry::otlp::Switch, telemetry::otlp::Switch) -> Result<telemetry::otlp::Settings, String> }
call! { telemetry::otlp::Settings::is_on, (&telemetry::otlp::Settings) -> bool }
call! { std::convert::identity, (telemetry::otlp::Source) -> std::sync::Arc<dyn Fn() -> telemetry::metrics::Sheet + Send + Sync> }
variants! { telemetry::otlp::Switch: Auto, On, Off }
implements! { telemetry::otlp::Switch: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::str::FromStr }

compiles! { { use kvorum::telemetry::trace::{Context, Parent, Span, Stages, current, request}; } }
implements! { telemetry::trace::Context: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { telemetry::trace::Context::to_bytes, (telemetry::trace::Context) -> Vec<u8> }
call! { telemetry::trace::Context::from_bytes, (&[u8]) -> Option<telemetry::trace::Context> }
literal! { where ['a] telemetry::trace::Parent<'a>: traceparent: Option<&'a str>, tracestate: Option<&'a str> }
implements! { telemetry::trace::Span: Send + Sync + std::fmt::Debug }
call! { telemetry::trace::Span::child, (&'static str, telemetry::trace::Context) -> Option<telemetry::trace::Span> }
call! { telemetry::trace::Span::linked, (&'static str, telemetry::trace::Context, &[telemetry::trace::Context]) -> Option<telemetry::trace::Span> }
call! { telemetry::trace::Span::context, (&telemetry::trace::Span) -> telemetry::trace::Context }
call! { where [I0: Into<opentelemetry::Value>] telemetry::trace::Span::note, (&mut telemetry::trace::Span, &'static str, I0) -> () }
call! { telemetry::trace::Span::fail, (&mut telemetry::trace::Span, &'static str) -> () }
call! { where [T, I0: Future<Output = T>] telemetry::trace::Span::cover, (&telemetry::trace::Span, I0).await -> T }
implements! { telemetry::trace::Stages: Send + Sync + std::fmt::Debug }
call! { telemetry::trace::Stages::begin, (&'static str) -> Option<Box<telemetry::trace::Stages>> }
call! { telemetry::trace::Stages::of, (telemetry::trace::Context, &'static str) -> Box<telemetry::trace::Stages> }
call! { telemetry::trace::Stages::next, (&mut telemetry::trace::Stages, &'static str) -> () }
call! { telemetry::trace::Stages::request, (&telemetry::trace::Stages) -> telemetry::trace::Context }
call! { telemetry::trace::current, () -> Option<telemetry::trace::Context> }
call! { where ['a, I0: FnOnce() -> telemetry::trace::Parent<'a>] telemetry::trace::request, (&'static str, I0) -> Option<telemetry::trace::Span> }

compiles! { { use kvorum::ui::{Pages, Redis}; } }
implements! { ui::Pages: Send + Sync }
call! { ui::Pages::endpoint, (std::sync::Arc<service::Gate>, Option<ui::Redis>) -> poem::endpoint::BoxEndpoint<'static> }
literal! { ui::Redis: address: std::net::SocketAddr, is_encrypted: bool }
implements! { ui::Redis: Clone + Copy + Send + Sync + std::fmt::Debug }

compiles! { { use kvorum::wal::{Admission, BATCH_BOUNDS, Callback, Config, Durability, Entry, Error, FSYNC_BOUNDS_US, Finding, Grant, GroupState, Histogram, Identity, Kind, Lack, Line, LogId, Room, SegmentReport, Span, Stats, Survey, Urgency, Vote, Wal, append_bytes, inspect, is_blank, is_of_log, verify}; } }
variants! { wal::Admission: Granted(wal::Grant), Later, Refused }
implements! { wal::Admission: Send + Sync + std::fmt::Debug }
constant! { wal::BATCH_BOUNDS: [u64; 16] }
call! { std::convert::identity, (wal::Callback) -> Box<dyn FnOnce(Result<(), wal::Error>) + Send> }
literal! { wal::Config: segment_bytes: u64, durability: wal::Durability, interval: std::time::Duration, cache_bytes: usize }
implements! { wal::Config: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { wal::Config::SEGMENT_BYTES_MIN: u64 }
constant! { wal::Config::SEGMENT_BYTES_MAX: u64 }
call! { wal::Config::validate, (&wal::Config) -> Result<(), wal::Error> }
variants! { wal::Durability: Always, Interval }
implements! { wal::Durability: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { wal::Durability::name, (wal::Durability) -> &'static str }
literal! { wal::Entry: id: wal::LogId, payload: bytes::Bytes }
implements! { wal::Entry: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
constant! { wal::Entry::PAYLOAD_BYTES_MAX: usize }
compiles! { { use kvorum::wal::Error::{Io, NoSpace, Corrupt, Identity, Format, Poisoned, Invalid, Closed}; } }
implements! { wal::Error: Clone + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
call! { wal::Error::is_lack_of_files, (&wal::Error) -> bool }
constant! { wal::FSYNC_BOUNDS_US: [u64; 16] }
literal! { wal::Finding: file: String, offset: u64, what: String, refused: bool }
implements! { wal::Finding: Clone + Eq + From<wal::Error> + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display }
implements! { wal::Grant: Send + Sync + std::fmt::Debug }
literal! { wal::GroupState: vote: Option<wal::Vote>, last: Option<wal::LogId>, committed: Option<wal::LogId>, purged: Option<wal::LogId> }
implements! { wal::GroupState: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { wal::Histogram: bounds: &'static [u64; 16], counts: [u64; 17], sum: u64 }
implements! { wal::Histogram: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
call! { wal::Histogram::distribution, (&wal::Histogram) -> telemetry::metrics::Distribution }
call! { wal::Histogram::count, (&wal::Histogram) -> u64 }
literal! { wal::Identity: cluster: u128, node: u64, incarnation: u128 }
implements! { wal::Identity: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { wal::Kind: Head { identity: wal::Identity, sequence: u32, id: u64, length: u64, previous_id: u64 }, Entry { group: u16, id: wal::LogId, payload_bytes: u64 }, Vote { group: u16, vote: wal::Vote }, Truncate { group: u16, to: Option<wal::LogId> }, Purge { group: u16, upto: wal::LogId }, Committed { group: u16, id: wal::LogId }, Synced { upto: u64 }, GroupState { group: u16, state: wal::GroupState }, SegmentEnd { next_id: u64 }, Zeros, TornEnd, Damage(String) }
implements! { wal::Kind: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
variants! { wal::Lack: Space, Files }
implements! { wal::Lack: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { wal::Line: file: String, offset: u64, kind: wal::Kind }
implements! { wal::Line: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { wal::LogId: term: u64, leader: u64, index: u64 }
implements! { wal::LogId: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash }
variants! { wal::Room: Ample, Reserve }
implements! { wal::Room: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { wal::SegmentReport: file: String, bytes: u64, length: u64 }
implements! { wal::SegmentReport: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { wal::Span: group: u16, first_index: u64, last_index: u64 }
implements! { wal::Span: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { wal::Stats: bytes: u64, segments: u64, spans: Vec<wal::Span>, appended_bytes: u64, cached_bytes: u64, fsync_us: wal::Histogram, batch_entries: wal::Histogram, truncations: u64, torn_ends: u64, durability: wal::Durability }
implements! { wal::Stats: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { wal::Survey: Default + Send + Sync + std::fmt::Debug }
call! { wal::Survey::of, (&dyn disk::Disk, &std::path::Path, &wal::Identity) -> Result<wal::Survey, wal::Error> }
call! { wal::Survey::state, (&wal::Survey, u16) -> wal::GroupState }
variants! { wal::Urgency: Ordinary, Needed }
implements! { wal::Urgency: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
literal! { wal::Vote: term: u64, node: u64, committed: bool }
implements! { wal::Vote: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash }
implements! { wal::Wal: Clone + Send + Sync + std::fmt::Debug }
call! { wal::Wal::open, (std::sync::Arc<dyn disk::Disk>, &std::path::Path, wal::Identity, wal::Config) -> Result<wal::Wal, wal::Error> }
call! { wal::Wal::open_surveyed, (std::sync::Arc<dyn disk::Disk>, &std::path::Path, wal::Identity, wal::Config, wal::Survey) -> Result<wal::Wal, wal::Error> }
call! { wal::Wal::state, (&wal::Wal, u16) -> wal::GroupState }
call! { wal::Wal::append, (&wal::Wal, u16, Vec<wal::Entry>, wal::Callback) -> () }
call! { wal::Wal::append_synced, (&wal::Wal, u16, Vec<wal::Entry>, wal::Callback) -> () }
call! { wal::Wal::save_vote, (&wal::Wal, u16, wal::Vote, wal::Callback) -> () }
call! { wal::Wal::save_committed, (&wal::Wal, u16, wal::LogId) -> () }
call! { wal::Wal::truncate_after, (&wal::Wal, u16, Option<wal::LogId>, wal::Callback) -> () }
call! { wal::Wal::purge_upto, (&wal::Wal, u16, wal::LogId, wal::Callback) -> () }
call! { wal::Wal::entries, (&wal::Wal, u16) -> Option<(u64, u64)> }
call! { wal::Wal::log_id, (&wal::Wal, u16, u64) -> Option<wal::LogId> }
call! { wal::Wal::index_behind, (&wal::Wal, u16, u64) -> Option<u64> }
call! { wal::Wal::read, (&wal::Wal, u16, std::ops::Range<u64>, usize) -> Result<Vec<wal::Entry>, wal::Error> }
call! { wal::Wal::note_applied, (&wal::Wal, u16, u64) -> () }
call! { wal::Wal::roll, (&wal::Wal, wal::Callback) -> () }
call! { wal::Wal::room, (&wal::Wal) -> wal::Room }
call! { wal::Wal::segment_bytes, (&wal::Wal) -> u64 }
call! { wal::Wal::disk_bytes, (&wal::Wal) -> u64 }
call! { wal::Wal::lacks_segment, (&wal::Wal) -> bool }
call! { wal::Wal::lacks, (&wal::Wal) -> u64 }
call! { wal::Wal::lack, (&wal::Wal) -> Option<wal::Lack> }
call! { wal::Wal::admit, (&wal::Wal, u64, wal::Urgency) -> wal::Admission }
call! { wal::Wal::poisoned, (&wal::Wal) -> Option<wal::Error> }
call! { wal::Wal::stats, (&wal::Wal) -> wal::Stats }
call! { wal::Wal::give_up_waiting, (&wal::Wal) -> () }
call! { wal::Wal::close, (&wal::Wal) -> Result<(), wal::Error> }
call! { wal::append_bytes, (usize, usize) -> u64 }
call! { wal::inspect, (&dyn disk::Disk, &std::path::Path, &mut dyn FnMut(wal::Line)) -> Result<(), wal::Error> }
call! { wal::is_blank, (&dyn disk::Disk, &std::path::Path) -> Result<bool, wal::Error> }
call! { wal::is_of_log, (&str) -> bool }
call! { wal::verify, (&dyn disk::Disk, &std::path::Path) -> Result<(Vec<wal::SegmentReport>, Vec<wal::Finding>), wal::Error> }
