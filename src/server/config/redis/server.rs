//! [`RedisServer`]: translates directives to settings, and holds those that have no setting.

use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::num::NonZeroUsize;
use std::path::PathBuf;

use super::access::{closes_default_user, read_declared_users, read_renames};
use super::directives::Directives;
use super::other_images::{check_other_data, ignored_password};
use super::values::{LOG_LEVELS, Values, parse_save_points};
use crate::engine::commands::renames::Renames;
use crate::engine::commands::{add_redis_server_commands, parse_setting};
use crate::model::{
    Assignment, Database, Notifications, Parameter, RegistryChange, SETTINGS, SettingValue, SettingsChange,
    Storage,
};
use crate::platform::auth::Hidden;
use crate::platform::disk::{Disk, is_writable, parent};
use crate::platform::text::trim;
use crate::server::config::error::Error;
use crate::server::config::load::{Found, Loaded, Sources, is_bundled, load_over};
use crate::server::config::origin::Origin;
use crate::service::DeclaredUsers;

const PROTECTED_MODE: &str = "KVORUM_PROTECTED_MODE";
const SKIP_UNSUPPORTED_KEYS: &str = "KVORUM_SKIP_UNSUPPORTED_KEYS";

const START_FROM: &str = "KVORUM_START_FROM";

/// The default time limit of scripts. Redis has none.
const SCRIPT_MILLIS: i128 = 60_000;

const OPEN_HTTP: &str = "`http.listen` is reachable from other machines without a password: listen on 127.0.0.1, or \
    start with --requirepass PASSWORD or --protected-mode no";

const FOLLOWS_FLAGS: &str = "redis-server follows its own flags: remove `cluster.settings_file` and \
    `auth.follow_admin_password`, and use --maxmemory and --requirepass";

/// The configuration of a node that runs as `redis-server`.
#[derive(Clone, Default)]
pub(crate) struct RedisServer {
    pub(crate) password: Option<Hidden<String>>,
    /// A variable with a password that the server does not read.
    pub(crate) ignored_password: Option<String>,
    pub(crate) users: DeclaredUsers,
    pub(crate) acl_file: Option<PathBuf>,
    pub(crate) config_file: Option<PathBuf>,
    pub(crate) renames: Renames,
    pub(crate) is_protected: bool,
    /// Whether only the password keeps other machines from the HTTP port.
    pub(crate) needs_password: bool,
    pub(crate) has_http: bool,
    /// Empty if `resp.listen` overrides `bind` and the ports.
    pub(crate) endpoints: Vec<Endpoint>,
    /// The cluster settings that every start stores.
    pub(crate) assignments: Vec<Assignment>,
    pub(crate) paths: RedisPaths,
    pub(crate) values: Values,
    pub(crate) skips_unsupported_keys: bool,
    pub(crate) start_from: Option<StartFrom>,
    /// Whether a temporary directory may replace a data directory that cannot be used.
    pub(crate) may_use_temporary_dir: bool,
    /// The socket of systemd, if the server is `supervised`.
    pub(crate) notify_socket: Option<OsString>,
    /// Whether the program runs as `valkey-server`.
    pub(crate) is_valkey: bool,
    pub(crate) is_daemon: bool,
    pub(crate) log_file: Option<PathBuf>,
    pub(crate) pid_file: Option<PathBuf>,
    pub(crate) ignored: Vec<String>,
    pub(crate) warnings: Vec<String>,
    pub(crate) dir: PathBuf,
    settings: Vec<Found>,
}

/// The user's choice between the files of Redis and the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartFrom {
    Files,
    Store,
}

/// The places of Redis's data.
#[derive(Clone, Default)]
pub(crate) struct RedisPaths {
    pub(crate) dump: PathBuf,
    pub(crate) manifest: PathBuf,
    /// The only append-only file of Redis before 7.0.
    pub(crate) single_aof: PathBuf,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub(crate) address: SocketAddr,
    /// Whether the machine may lack the address.
    pub(crate) is_optional: bool,
}

impl RedisServer {
    /// The name of the data directory in `dir`.
    pub(crate) const DATA_DIR: &str = "kvorum";

    /// Reads the arguments of `redis-server`. The settings in `sources` override them.
    pub(crate) fn read(
        arguments: &[String],
        sources: &Sources,
        disk: &dyn Disk,
    ) -> Result<(RedisServer, Loaded), Error> {
        add_redis_server_commands();
        let given = Directives::read(arguments, disk)?;
        let dir = std::path::absolute(given.text("dir").unwrap_or("."))
            .and_then(|dir| disk.read_dir(&dir).map(|_| dir));
        let mut server = RedisServer {
            dir: dir.map_err(|error| given.invalid("dir", &error.to_string()))?,
            password: given.text("requirepass").filter(|text| !text.is_empty()).map(Hidden::from),
            ignored_password: ignored_password(&given, sources),
            is_protected: given
                .switch("protected-mode")?
                .map_or_else(|| switch(sources, PROTECTED_MODE, true), Ok)?,
            ignored: given.ignored.keys().cloned().collect(),
            renames: read_renames(&given)?,
            values: Values::read(&given)?,
            config_file: given.file.as_deref().and_then(|file| std::path::absolute(file).ok()),
            skips_unsupported_keys: switch(sources, SKIP_UNSUPPORTED_KEYS, false)?,
            start_from: start_from(sources)?,
            ..RedisServer::default()
        };
        check_other_data(&given, &server.dir, disk)?;
        server.values.set("protected-mode", if server.is_protected { "yes" } else { "no" });
        server.acl_file = server.path(&given, "aclfile");
        server.users = read_declared_users(&given, server.acl_file.as_deref(), disk)?;
        server.read_process(&given, sources)?;
        server.read_listeners(&given)?;
        server.read_files(&given)?;
        server.read_cluster_settings(&given)?;
        let syncs = given.choice("appendfsync", &[("always", true), ("everysec", false), ("no", false)])?;
        if server.load(sources, disk)?.config.peer.listen.is_none() {
            server.set(
                "wal.durability",
                if syncs == Some(true) { "always" } else { "interval" },
                given.origin("appendfsync"),
            );
            // No other node could take its clients.
            server.set("shutdown.drain_ms", 0, Origin::Default);
            server.read_threads(&given);
        }
        let loaded = server.load(sources, disk)?;
        if loaded.config.cluster.settings_file.is_some() || loaded.config.auth.follow_admin_password {
            return Err(Error::Invalid(FOLLOWS_FLAGS.to_owned()));
        }
        server.follow(&loaded)?;
        server.read_save_points(&given, &loaded);
        Ok((server, loaded))
    }

    pub(crate) fn load(&self, sources: &Sources, disk: &dyn Disk) -> Result<Loaded, Error> {
        load_over(self.settings.clone(), sources, disk)
    }

    /// Whether a client without a password is rejected.
    pub(crate) fn needs_login(&self) -> bool {
        self.password.is_some() || closes_default_user(&self.users)
    }

    /// A URL for this server, for commands in the log.
    pub(crate) fn url(&self) -> String {
        let login = if self.needs_login() { "default:PASSWORD@" } else { "" };
        // The plain port comes last.
        let port = self.endpoints.last().map(|last| last.address.port());
        let mut addresses = self.endpoints.iter().map(|endpoint| endpoint.address);
        let Some(mut address) = addresses.find(|address| Some(address.port()) == port) else {
            return format!("redis://{login}HOST:PORT");
        };
        if address.ip().is_unspecified() {
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        let scheme =
            if self.values.get("tls-port") == address.port().to_string() { "rediss" } else { "redis" };
        format!("{scheme}://{login}{address}")
    }

    /// Takes over the overrides of the other sources.
    fn follow(&mut self, loaded: &Loaded) -> Result<(), Error> {
        let config = &loaded.config;
        let is_set = |name| {
            loaded
                .settings
                .iter()
                .any(|setting| setting.key.name == name && setting.origin != Origin::Default)
        };
        self.has_http = is_set("http.listen");
        self.is_protected &= !config.service.accounts.required;
        self.needs_password = self.is_protected && !config.http.listen.ip().to_canonical().is_loopback();
        if self.needs_password && !self.needs_login() {
            return Err(Error::Invalid(OPEN_HTTP.to_owned()));
        }
        if is_set("resp.listen") {
            self.endpoints.clear();
        }
        let limits = SettingsChange { voters: None, ..config.seed.into() };
        self.assignments.extend(limits.assignments(Some(config.policy)));
        let redelivers = config.registry.contains(&RegistryChange::Redelivery(true));
        let announces = [true, false]
            .into_iter()
            .find(|is_on| config.registry.contains(&RegistryChange::announce_cluster(*is_on)));
        let prefixes = config.registry.iter().find_map(|change| match change {
            RegistryChange::RedeliveryPrefixes(prefixes) => Some(prefixes),
            _ => None,
        });
        self.assignments.extend(SETTINGS.iter().filter_map(|setting| match setting.storage {
            Storage::Parameter(Parameter::AnnounceCluster) => {
                Some((setting, SettingValue::Switch(announces?)))
            }
            Storage::Redelivery => Some((setting, SettingValue::Switch(redelivers))),
            Storage::RedeliveryPrefixes if !loaded.settings.iter().any(|one| is_bundled(&one.origin)) => {
                Some((setting, SettingValue::Prefixes(prefixes.cloned().unwrap_or_default())))
            }
            _ => None,
        }));
        Ok(())
    }

    fn read_process(&mut self, given: &Directives, sources: &Sources) -> Result<(), Error> {
        if given.choice("supervised", &[("no", false), ("auto", true), ("systemd", true)])? == Some(true) {
            self.notify_socket = variable(sources, "NOTIFY_SOCKET").cloned();
        }
        // Systemd follows the process that it has started.
        self.is_daemon = given.switch("daemonize")? == Some(true) && self.notify_socket.is_none();
        if self.is_daemon && given.reads_stdin {
            return Err(given.invalid("daemonize", "a daemon needs its configuration in a file or in flags"));
        }
        self.log_file = self.path(given, "logfile");
        self.pid_file = self.path(given, "pidfile");
        if let Some(level) = given.choice("loglevel", &LOG_LEVELS)? {
            self.set("log.level", level, given.origin("loglevel"));
        }
        if given.number::<NonZeroUsize>("databases")?.is_some_and(|count| count.get() > Database::COUNT) {
            self.warnings.push(format!(
                "`databases` is too high: Kvorum has {} databases, and rejects SELECT of others",
                Database::COUNT
            ));
        }
        self.warnings.extend(given.ignored.iter().filter_map(|(name, value)| Values::warning(name, value)));
        Ok(())
    }

    /// A server without peers has one thread for its clients, unless `io-threads` asks for more.
    fn read_threads(&mut self, given: &Directives) {
        if let Some(Ok(threads @ 2..)) = given.ignored.get("io-threads").map(|value| value.parse::<u8>()) {
            self.set("runtime.front_threads", threads, given.origin("io-threads"));
            self.ignored.retain(|name| name != "io-threads");
        }
    }

    fn read_listeners(&mut self, given: &Directives) -> Result<(), Error> {
        let tls_port = given.number("tls-port")?.unwrap_or(0);
        let port = given.number("port")?.unwrap_or(6379);
        // The certificate belongs to the port that comes first.
        for port in [tls_port, port].into_iter().filter(|port| *port != 0) {
            for word in given.text("bind").unwrap_or("* -::*").split_whitespace() {
                let is_optional = word.starts_with('-');
                match resolve(word.trim_start_matches('-')) {
                    Some(ip) => {
                        self.endpoints.push(Endpoint { address: SocketAddr::new(ip, port), is_optional })
                    }
                    None if is_optional => {}
                    None => return Err(given.invalid("bind", &format!("cannot resolve {word}"))),
                }
            }
        }
        let first = self.endpoints.first().map(|first| first.address.to_string());
        self.set("resp.listen", first.unwrap_or_default(), Origin::Default);
        self.set("ops.listen", "", Origin::Default);
        // Protected mode takes the place of this check.
        self.set("auth.allow_anonymous", true, Origin::Default);
        for (name, key) in
            [("maxclients", "resp.max_connections"), ("unixsocketperm", "resp.unix_socket_mode")]
        {
            if let Some(value) = given.text(name) {
                self.set(key, value, given.origin(name));
            }
        }
        if let Some(path) = self.path(given, "unixsocket") {
            self.set("resp.unix_socket", path.display(), given.origin("unixsocket"));
        } else if self.endpoints.is_empty() {
            return Err(given
                .invalid("port", "the server would listen nowhere: set `port`, `tls-port` or `unixsocket`"));
        }
        if tls_port == 0 { Ok(()) } else { self.read_tls(given) }
    }

    fn read_tls(&mut self, given: &Directives) -> Result<(), Error> {
        let mut files = vec![("tls-cert-file", "resp.tls_cert_file"), ("tls-key-file", "resp.tls_key_file")];
        if given
            .choice("tls-auth-clients", &[("yes", true), ("no", false), ("optional", false)])?
            .unwrap_or(true)
        {
            files.push(("tls-ca-cert-file", "resp.tls_client_ca_file"));
        }
        for (name, key) in files {
            let path = self
                .path(given, name)
                .ok_or_else(|| given.invalid("tls-port", &format!("needs `{name}`")))?;
            self.set(key, path.display(), given.origin(name));
        }
        Ok(())
    }

    fn read_files(&mut self, given: &Directives) -> Result<(), Error> {
        self.set("data.dir", self.dir.join(Self::DATA_DIR).display(), given.origin("dir"));
        given.switch("appendonly")?;
        self.values.set("dir", &self.dir.components().as_path().to_string_lossy());
        if self.values.get("dbfilename").is_empty() {
            self.values.set("dbfilename", "dump.rdb");
        }
        let log = self.values.get("appendfilename");
        self.paths = RedisPaths {
            dump: self.dir.join(self.values.get("dbfilename")),
            manifest: self.dir.join(self.values.get("appenddirname")).join(format!("{log}.manifest")),
            single_aof: self.dir.join(log),
        };
        Ok(())
    }

    /// As in Redis, each line adds its points, and an empty one removes all.
    fn read_save_points(&mut self, given: &Directives, loaded: &Loaded) {
        let mut points: Option<Vec<String>> = None;
        for line in given.lines("save") {
            let text = line.values.0.join(" ");
            match parse_save_points(&text) {
                Some(added) if added.is_empty() => points = Some(Vec::new()),
                Some(_) => points.get_or_insert_default().push(text),
                // The log stores every write anyway, so this does not end the start.
                None => self
                    .warnings
                    .push(line.invalid("ignored: expected pairs of seconds and changes").to_string()),
            }
        }
        let data_dir = loaded.settings.iter().find(|setting| setting.key.name == "data.dir");
        let has_own_data_dir = data_dir.is_some_and(|setting| setting.origin != given.origin("dir"));
        if points.is_none() && has_own_data_dir && !is_writable(parent(&self.paths.dump)) {
            self.warnings.push("`dir` is not writable, so there are no save points and no dump".to_owned());
            points = Some(Vec::new());
        }
        let Some(points) = points else { return };
        self.values.set("save", &points.join(" "));
        self.may_use_temporary_dir = points.is_empty()
            && !self.values.is_append_only()
            && !has_own_data_dir
            && loaded.config.peer.listen.is_none();
    }

    fn read_cluster_settings(&mut self, given: &Directives) -> Result<(), Error> {
        self.set("scripts.max_time_ms", SCRIPT_MILLIS, Origin::Default);
        for setting in SETTINGS {
            let Some((name, text)) =
                setting.redis_names.iter().find_map(|name| Some((*name, given.text(name)?)))
            else {
                self.assignments.extend(match setting.storage {
                    Storage::Notifications => Some((setting, SettingValue::Events(Notifications::default()))),
                    // Without a directive, the choice of the first start stays.
                    Storage::Parameter(Parameter::AnnounceCluster) => None,
                    Storage::Parameter(_) => Some((setting, SettingValue::Unset)),
                    _ => None,
                });
                continue;
            };
            match (
                setting.seed,
                parse_setting(setting, text.as_bytes()).map_err(|reason| given.invalid(name, &reason))?,
            ) {
                (_, SettingValue::Number(number)) if number > *setting.range.end() => {
                    self.ignored.push(format!("{name} above {}", setting.range.end()))
                }
                // Redis only starts its BUSY replies at this time, so the directive cannot lower the limit.
                (_, SettingValue::Number(1..=SCRIPT_MILLIS))
                    if matches!(setting.storage, Storage::Parameter(Parameter::ScriptMillis)) =>
                {
                    self.assignments.push((setting, SettingValue::Unset))
                }
                (Some(seed), value) => self.set(seed.key, value, given.origin(name)),
                (None, value) => self.assignments.push((setting, value)),
            }
        }
        Ok(())
    }

    /// Redis works in `dir`, so relative paths start there.
    fn path(&self, given: &Directives, name: &str) -> Option<PathBuf> {
        given.text(name).filter(|path| !path.is_empty()).map(|path| self.dir.join(path))
    }

    fn set(&mut self, key: &str, value: impl std::fmt::Display, origin: Origin) {
        self.settings.push((key.to_owned(), value.to_string().into(), origin));
    }
}

fn variable<'a>(sources: &'a Sources, name: &str) -> Option<&'a OsString> {
    sources
        .environment
        .iter()
        .find(|(known, value)| known == name && !value.is_empty())
        .map(|(_, value)| value)
}

fn word(sources: &Sources, name: &str) -> String {
    variable(sources, name).map(|value| trim(&value.to_string_lossy()).to_lowercase()).unwrap_or_default()
}

fn start_from(sources: &Sources) -> Result<Option<StartFrom>, Error> {
    match word(sources, START_FROM).as_str() {
        "" => Ok(None),
        "files" => Ok(Some(StartFrom::Files)),
        "store" => Ok(Some(StartFrom::Store)),
        _ => Err(Error::Invalid(format!("{START_FROM}: expected files or store"))),
    }
}

fn switch(sources: &Sources, name: &str, default: bool) -> Result<bool, Error> {
    match word(sources, name).as_str() {
        "" => Ok(default),
        // YAML turns an unquoted `yes` into `true`.
        "yes" | "true" => Ok(true),
        "no" | "false" => Ok(false),
        _ => Err(Error::Invalid(format!("{name}: expected yes or no"))),
    }
}

fn resolve(host: &str) -> Option<IpAddr> {
    match host {
        "*" => Some(Ipv4Addr::UNSPECIFIED.into()),
        "::*" => Some(Ipv6Addr::UNSPECIFIED.into()),
        _ => (host, 0).to_socket_addrs().ok()?.map(|address| address.ip()).min_by_key(IpAddr::is_ipv6),
    }
}
