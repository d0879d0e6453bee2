//! Compiles the two pieces of C that Kvorum adds to its dependencies, orders the hot code, and sets two `cfg` names.
//!
//! `jemalloc` says that the program uses that allocator. `unoptimized` is set here because only a build script learns the
//! level of optimisation.

use std::process::Command;
use std::{env, fs};

/// Every source of Lua includes the header that `LUA_USER_H` names.
const LUA_FLAGS: &str = "-Isrc/build/lua -DLUA_USER_H=<full_hash.h>";

/// `full_hash.h` puts this text into the library if it applies.
const LUA_MARK: &[u8] = b"Lua hashes whole strings";

const JEMALLOC_OPTIONS: &str = "src/build/jemalloc/options.c";

const HOT_CODE: &str = "src/build/hot_code.ld";

fn main() {
    // lua-src takes flags only from the environment, and safe code can set that only for a new process.
    let flags = env::var("CFLAGS").unwrap_or_default();
    if !flags.ends_with(LUA_FLAGS) {
        let script = env::current_exe().expect("the build script has a path");
        let status = Command::new(script).env("CFLAGS", format!("{flags} {LUA_FLAGS}")).status();
        return assert!(status.is_ok_and(|status| status.success()), "the C sources do not compile");
    }
    link_lua();
    println!("cargo::rustc-check-cfg=cfg(jemalloc, replay, unoptimized)");
    if is_set("CARGO_CFG_TARGET_OS", "linux") {
        println!("cargo::rustc-cfg=jemalloc");
        link_jemalloc_options();
    }
    if is_set("OPT_LEVEL", "0") {
        println!("cargo::rustc-cfg=unoptimized");
    } else if is_set("CARGO_CFG_TARGET_OS", "linux") && is_set("PROFILE", "release") {
        order_hot_code();
    }
}

fn is_set(variable: &str, value: &str) -> bool {
    env::var(variable).is_ok_and(|found| found == value)
}

/// Links Lua 5.1 with the string hash of `full_hash.h`, in place of the copy that mlua would build.
#[allow(clippy::disallowed_methods, reason = "a build script has no `Disk`")]
fn link_lua() {
    // With assertions, Lua 5.1 aborts on its own `pcall` of a function with many results, which uses a spare stack slot.
    let lua = lua_src::Build::new().debug(false).build(lua_src::Lua51);
    println!("cargo::rerun-if-changed=src/build/lua");
    println!("cargo::rustc-link-search=native={}", lua.lib_dir().display());
    for library in lua.libs() {
        let bytes =
            fs::read(lua.lib_dir().join(format!("lib{library}.a"))).expect("lua-src has built this file");
        let is_patched = bytes.windows(LUA_MARK.len()).any(|window| window == LUA_MARK);
        assert!(is_patched, "the source of Lua has changed: adapt src/build/lua/full_hash.h");
        // Whole, because the linker sees mlua's calls only after this library.
        println!("cargo::rustc-link-lib=static:+whole-archive={library}");
    }
}

/// Links the options into the programs of this package, however it is installed.
fn link_jemalloc_options() {
    println!("cargo::rerun-if-changed={JEMALLOC_OPTIONS}");
    for object in cc::Build::new().file(JEMALLOC_OPTIONS).compile_intermediates() {
        println!("cargo::rustc-link-arg-bins={}", object.display());
        println!("cargo::rustc-link-arg-benches={}", object.display());
    }
}

/// Puts the functions that requests run side by side. Some linkers, such as gold and mold, cannot read the script.
fn order_hot_code() {
    println!("cargo::rerun-if-changed={HOT_CODE}");
    let argument = format!("-T{}/{HOT_CODE}", variable("CARGO_MANIFEST_DIR"));
    if links_with(&argument) {
        println!("cargo::rustc-link-arg-bins={argument}");
    }
}

/// Whether an empty program links with this argument, and then runs if it is for this machine.
#[allow(clippy::disallowed_methods, reason = "a build script has no `Disk`")]
fn links_with(argument: &str) -> bool {
    let program = format!("{}/probe", variable("OUT_DIR"));
    let (source, target) = (format!("{program}.rs"), variable("TARGET"));
    fs::write(&source, "fn main() {}").expect("cargo has created the directory");
    let mut rustc = Command::new(variable("RUSTC"));
    rustc.args([&source, "-o", &program, "--target", &target, &format!("-Clink-arg={argument}")]);
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    rustc.args(variable("CARGO_ENCODED_RUSTFLAGS").split('\x1f').filter(|flag| !flag.is_empty()));
    let succeeds = |command: &mut Command| command.output().is_ok_and(|output| output.status.success());
    succeeds(&mut rustc) && (!is_set("HOST", &target) || succeeds(&mut Command::new(&program)))
}

fn variable(name: &str) -> String {
    env::var(name).unwrap_or_else(|_| panic!("cargo sets {name}"))
}
