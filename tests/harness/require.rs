//! Programs and privileges that a test needs. Without them it is skipped visibly, or fails if `CI` is set.

use std::io::Write;
use std::path::{Path, PathBuf};

/// Reports that the running test, or a part of it, cannot run.
pub fn skip(reason: &str) {
    assert!(std::env::var_os("CI").is_none(), "no test may be skipped in CI: {reason}");
    let line = format!("SKIPPED {}: {reason}\n", std::thread::current().name().unwrap_or("a test"));
    // The test runner hides `eprintln!` of a test that passes, but not a direct write.
    std::io::stderr().write_all(line.as_bytes()).expect("standard error is open");
}

/// Whether `program` is installed. Reports a skip if not.
pub fn require(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_installed = std::env::split_paths(&path).any(|directory| directory.join(program).is_file());
    if !is_installed {
        skip(&format!("{program} is not installed"));
    }
    is_installed
}

/// Whether this is Linux. Reports a skip of `what` if not.
pub fn require_linux(what: &str) -> bool {
    let is_linux = cfg!(target_os = "linux");
    if !is_linux {
        skip(&format!("{what} needs Linux"));
    }
    is_linux
}

/// Whether util-linux's `script` is installed: that of BSD has other options. Reports a skip if not.
pub fn require_script() -> bool {
    require_linux("script -c") && require("script")
}

/// The path of libfaketime, for `LD_PRELOAD`. Reports a skip if it is missing.
pub fn require_faketime() -> Option<String> {
    let library = format!("/usr/lib/{}-linux-gnu/faketime/libfaketime.so.1", std::env::consts::ARCH);
    if !Path::new(&library).exists() {
        skip("libfaketime is not installed (Debian package faketime)");
        return None;
    }
    Some(library)
}

/// The directories with the tools of `.ci/run tools`, and those of `PATH`.
pub fn tool_directories() -> Vec<PathBuf> {
    let variable = |name| std::env::var_os(name).map(PathBuf::from);
    let cache = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")));
    let tools = cache.and_then(|cache| std::fs::read_dir(cache.join("kvorum/conda")).ok());
    let tools = tools.into_iter().flatten().flatten().map(|tool| tool.path().join("bin"));
    let path = std::env::var_os("PATH").unwrap_or_default();
    tools.chain(std::env::split_paths(&path)).collect()
}
