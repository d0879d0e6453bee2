//! The tokens of client commands: from `kvorum login`, a file or the environment.
//!
//! ```text
//! --token-file, KVORUM_TOKEN_FILE  <  KVORUM_TOKEN  <  $XDG_CONFIG_HOME/kvorum/tokens.json, or ~/.config/...
//! ```
//!
//! A token is never an argument, because others on the machine can see arguments. Only its owner can read the file, and
//! each token in it goes only to the servers that it was made for.

use std::path::{Path, PathBuf};

use serde_json::{Map, Value};

use crate::cli::arguments::server::Server;
use crate::cli::exit::{Exit, Failure};
use crate::cli::terminal::input;
use crate::platform::auth::Presented;
use crate::platform::disk::{self, Disk, Real};
use crate::platform::text;

const FILE: &str = "tokens.json";

/// The token for the server at `base`, if there is one.
pub(crate) fn token(server: &Server, base: &str) -> Result<Option<String>, Failure> {
    let parse = |source: &str, bytes: &[u8]| {
        text::token(bytes)
            .map(Some)
            .map_err(|reason| Failure::new(Exit::Usage, format!("{source}: {reason}")))
    };
    if let Some(file) = &server.token_file {
        if file.to_str().map(text::trim).and_then(Presented::parse).is_some() {
            return Err(Failure::new(
                Exit::Usage,
                "--token-file takes a file: put the token itself in KVORUM_TOKEN",
            ));
        }
        return parse(&file.to_string_lossy(), &input::file(file)?);
    }
    let variable = std::env::var("KVORUM_TOKEN").unwrap_or_default();
    if !text::trim(&variable).is_empty() {
        return parse("KVORUM_TOKEN", variable.as_bytes());
    }
    Ok(kept()?.get(base).and_then(Value::as_str).map(str::to_owned))
}

/// Stores a token for these servers, or removes the stored one.
pub(crate) fn keep(server: &Server, token: Option<&str>) -> Result<PathBuf, Failure> {
    let mut tokens = kept()?;
    for (_, base) in server.bases()? {
        match token {
            Some(token) => tokens.insert(base, token.into()),
            None => tokens.remove(&base),
        };
    }
    let directory = directory().ok_or_else(|| {
        Failure::new(Exit::Io, "no home directory to save the token in: use KVORUM_TOKEN_FILE")
    })?;
    let text = format!("{:#}\n", Value::Object(tokens));
    let file = directory.join(FILE);
    Real.create_dir_all(&directory)
        .and_then(|()| disk::replace(&Real, &directory, FILE, text.as_bytes()))
        .map_err(|error| {
            let advice = "use --token-file, or --data-dir DIR on the node's machine";
            Failure::new(Exit::Io, format!("{}: {error}; {advice}", file.display()))
        })?;
    Ok(file)
}

fn kept() -> Result<Map<String, Value>, Failure> {
    let Some(file) = directory().map(|directory| directory.join(FILE)) else { return Ok(Map::new()) };
    if !Real.exists(&file).unwrap_or(false) {
        return Ok(Map::new());
    }
    let wrong = || Failure::new(Exit::Io, format!("{}: invalid token list", file.display()));
    serde_json::from_slice(&text::normalize(&input::file(&file)?)).map_err(|_| wrong())
}

fn directory() -> Option<PathBuf> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let config = set("XDG_CONFIG_HOME").map(PathBuf::from);
    let config = config.or_else(|| Some(Path::new(&set("HOME")?).join(".config")))?;
    Some(config.join("kvorum"))
}
