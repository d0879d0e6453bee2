//! [`RedisServer`]: translates directives to settings, and holds those that have no setting.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

use super::directives::Directives;
use crate::auth::Hidden;
use crate::commands::parse_setting;
use crate::config::error::Error;
use crate::config::load::{Found, Loaded, Sources, load_over};
use crate::config::origin::Origin;
use crate::disk::Disk;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{
    Assignment, Database, Notifications, RegistryChange, SETTINGS, SettingValue, SettingsChange, Storage,
};
use crate::text::trim;

const PROTECTED_MODE: &str = "KVORUM_PROTECTED_MODE";

const LOG_LEVELS: [(&str, &str); 5] = [
    ("debug", "info,kvorum=debug"),
    ("verbose", "info"),
    ("notice", "info"),
    ("warning", "warn"),
    ("nothing", "error"),
];

const OPEN_HTTP: &str = "`http.listen` is reachable from other machines without a password: listen on 127.0.0.1, or \
    start with --requirepass PASSWORD or --protected-mode no";

/// The configuration of a node that runs as `redis-server`.
#[derive(Clone, Default)]
pub(crate) struct RedisServer {
    pub(crate) password: Option<Hidden<String>>,
    pub(crate) is_protected: bool,
    pub(crate) has_http: bool,
    /// Empty if `resp.listen` overrides `bind` and the ports.
    pub(crate) endpoints: Vec<Endpoint>,
    /// The cluster settings that every start stores.
    pub(crate) assignments: Vec<Assignment>,
    /// The places of Redis's data. The first that has any is loaded.
    pub(crate) old_files: Vec<PathBuf>,
    pub(crate) is_daemon: bool,
    pub(crate) log_file: Option<PathBuf>,
    pub(crate) pid_file: Option<PathBuf>,
    pub(crate) ignored: Vec<String>,
    dir: PathBuf,
    settings: Vec<Found>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub(crate) address: SocketAddr,
    /// Whether the machine may lack the address.
    pub(crate) is_optional: bool,
}

impl RedisServer {
    /// Reads the arguments of `redis-server`. The settings in `sources` override them.
    pub(crate) fn read(
        arguments: &[String],
        sources: &Sources,
        disk: &dyn Disk,
    ) -> Result<(RedisServer, Loaded), Error> {
        let given = Directives::read(arguments, disk)?;
        let dir = std::path::absolute(given.text("dir").unwrap_or("."))
            .and_then(|dir| disk.read_dir(&dir).map(|_| dir));
        let mut server = RedisServer {
            dir: dir.map_err(|error| given.invalid("dir", &error.to_string()))?,
            password: given.text("requirepass").filter(|text| !text.is_empty()).map(Hidden::from),
            is_protected: given
                .switch("protected-mode")?
                .map_or_else(|| is_protected_by_default(sources), Ok)?,
            ignored: given.ignored.iter().cloned().collect(),
            ..RedisServer::default()
        };
        server.read_process(&given)?;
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
        }
        let loaded = server.load(sources, disk)?;
        server.follow(&loaded)?;
        Ok((server, loaded))
    }

    pub(crate) fn load(&self, sources: &Sources, disk: &dyn Disk) -> Result<Loaded, Error> {
        let mut loaded = load_over(self.settings.clone(), sources, disk)?;
        // No variable turns a password off.
        loaded.config.service.accounts.required |= self.password.is_some();
        Ok(loaded)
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
        if self.is_protected && !config.http.listen.ip().to_canonical().is_loopback() {
            return Err(Error::Invalid(OPEN_HTTP.to_owned()));
        }
        if is_set("resp.listen") {
            self.endpoints.clear();
        }
        let seeds = loaded.extras().raft;
        let limits = SettingsChange { voters: None, ..config.seed.into() };
        self.assignments.extend(limits.assignments(Some(seeds.policy)));
        let redelivers = SettingValue::Switch(seeds.registry.contains(&RegistryChange::Redelivery(true)));
        let redelivery = SETTINGS.iter().find(|setting| matches!(setting.storage, Storage::Redelivery));
        self.assignments.extend(redelivery.map(|setting| (setting, redelivers)));
        Ok(())
    }

    fn read_process(&mut self, given: &Directives) -> Result<(), Error> {
        self.is_daemon = given.switch("daemonize")? == Some(true);
        if self.is_daemon && given.reads_stdin {
            return Err(given.invalid("daemonize", "a daemon needs its configuration in a file or in flags"));
        }
        self.log_file = self.path(given, "logfile");
        self.pid_file = self.path(given, "pidfile");
        if let Some(level) = given.choice("loglevel", &LOG_LEVELS)? {
            self.set("log.level", level, given.origin("loglevel"));
        }
        if given.number("databases")?.is_some_and(|count| !(1..=Database::COUNT).contains(&count)) {
            return Err(given.invalid("databases", &format!("Kvorum has {} databases", Database::COUNT)));
        }
        Ok(())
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
        self.set("data.dir", self.dir.join("kvorum").display(), given.origin("dir"));
        let log = given.text("appendfilename").unwrap_or("appendonly.aof");
        self.old_files = vec![
            self.dir
                .join(given.text("appenddirname").unwrap_or("appendonlydir"))
                .join(format!("{log}.manifest")),
            self.dir.join(log),
        ];
        let at = if given.switch("appendonly")? == Some(true) { self.old_files.len() } else { 0 };
        self.old_files
            .insert(at, self.path(given, "dbfilename").unwrap_or_else(|| self.dir.join("dump.rdb")));
        Ok(())
    }

    fn read_cluster_settings(&mut self, given: &Directives) -> Result<(), Error> {
        self.set("store.eviction", "noeviction", Origin::Default);
        self.set("store.max_value_bytes", MAX_VALUE_BYTES, Origin::Default);
        for setting in SETTINGS {
            let Some((name, text)) =
                setting.redis_names.iter().find_map(|name| Some((*name, given.text(name)?)))
            else {
                self.assignments.extend(match setting.storage {
                    Storage::Notifications => Some((setting, SettingValue::Events(Notifications::default()))),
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

fn is_protected_by_default(sources: &Sources) -> Result<bool, Error> {
    let value = sources.environment.iter().find(|(name, _)| name == PROTECTED_MODE);
    match trim(&value.map(|(_, value)| value.to_string_lossy().to_lowercase()).unwrap_or_default()) {
        "" | "yes" => Ok(true),
        "no" => Ok(false),
        _ => Err(Error::Invalid(format!("{PROTECTED_MODE}: expected yes or no"))),
    }
}

fn resolve(host: &str) -> Option<IpAddr> {
    match host {
        "*" => Some(Ipv4Addr::UNSPECIFIED.into()),
        "::*" => Some(Ipv6Addr::UNSPECIFIED.into()),
        _ => (host, 0).to_socket_addrs().ok()?.map(|address| address.ip()).min_by_key(IpAddr::is_ipv6),
    }
}
