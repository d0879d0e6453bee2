//! `config check`, `config show`, and [`loaded`], which other commands use too.

use toml_writer::{ToTomlValue, TomlStringBuilder};

use crate::cli::arguments::root::{Config, ConfigAction, Settings};
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::output;
use crate::model::sizing::Load;
use crate::platform::disk::Real;
use crate::platform::text::redact;
use crate::server::app;
use crate::server::config::{Loaded, Origin, Sources, load, sized_values};

/// Checks or shows the configuration.
pub(crate) fn run(config: &Config) -> Result<Exit, Failure> {
    match &config.action {
        ConfigAction::Check(settings) => {
            let config = loaded(settings)?;
            output::show_warnings();
            let checked = app::check(&config);
            checked.map_err(|(key, what)| Failure::new(Exit::Configuration, format!("`{key}`: {what}")))?;
            output::line("the configuration can be used")
        }
        ConfigAction::Show(settings) => show(&loaded(settings)?),
    }
}

/// Loads the configuration from flags, the environment and the file.
pub(crate) fn loaded(settings: &Settings) -> Result<Loaded, Failure> {
    let mut flags = Vec::new();
    let mut flag = |flag: &str, key: &str, value: &Option<String>| {
        flags.extend(value.iter().map(|value| (flag.to_owned(), key.to_owned(), value.clone())));
    };
    flag("--data-dir", "data.dir", &settings.data_dir);
    flag("--listen", "http.listen", &settings.listen);
    for pair in &settings.set {
        let Some((key, value)) = pair.split_once('=') else {
            return Err(Failure::new(Exit::Usage, format!("--set {}: expected KEY=VALUE", redact(pair))));
        };
        flags.push(("--set".to_owned(), key.trim().to_owned(), value.trim().to_owned()));
    }
    let sources =
        Sources { file: settings.config.clone(), environment: std::env::vars_os().collect(), flags };
    load(&sources, &Real).map_err(|error| Failure::of(Exit::Configuration, &error))
}

/// Prints TOML that can be used as a configuration file, with the meaning and the source of each setting.
fn show(loaded: &Loaded) -> Result<Exit, Failure> {
    let mut text = String::new();
    let mut section = "";
    let sizing = loaded.sizing();
    let max_bytes = loaded.config.seed.max_bytes;
    let full_bytes = if max_bytes == 0 { sizing.unlimited_store_bytes() } else { max_bytes };
    let [empty, full] = [0, full_bytes]
        .map(|data_bytes| sized_values(&sizing, &Load { data_bytes, max_bytes, ..Load::default() }));
    for setting in &loaded.settings {
        let (of, key) = setting.key.name.split_once('.').unwrap_or(("", setting.key.name));
        if of != section {
            text += &format!("{}[{of}]\n", if section.is_empty() { "" } else { "\n" });
            section = of;
        }
        let seeds = if setting.key.seeds { " Applies only to a new cluster." } else { "" };
        text += &format!("# {}.{seeds}\n", setting.key.doc);
        let sized = empty
            .iter()
            .zip(&full)
            .find(|((name, _), _)| *name == setting.key.name && setting.origin == Origin::Default);
        if let Some(((_, empty), (_, full))) = sized {
            let growth = if empty == full {
                String::new()
            } else {
                format!(": {empty} while the store is empty, and this value when it is full")
            };
            text += &format!("# Sized for this node{growth}.\n");
        }
        let value = TomlStringBuilder::new(sized.map_or(&setting.value, |(_, (_, full))| full))
            .as_basic()
            .to_toml_value();
        let origin = setting.origin.to_string().replace(char::is_control, " ");
        text += &format!("{key} = {value}  # {origin}\n");
    }
    output::print(&text)
}
