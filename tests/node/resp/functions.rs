//! The limits of functions, and the commands that Redis 7.2 does not have. `differential` compares the rest.

use crate::harness::eventually;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;

/// Goal: a library or a function that passes a limit gets an error that names it, and changes nothing.
#[test]
fn functions_have_the_limits_of_scripts() {
    let (_directory, mut node) =
        alone(&[("scripts.max_memory_bytes", "8MiB"), ("scripts.max_time_ms", "25000")]);
    let [mut link, mut killer] = [(); 2].map(|()| Link::to_node(&mut node));
    let trace = "redis.call('set', 'trace', 1)";
    assert_eq!(link.load_function("large", &format!("{trace} return string.rep('x', 2^30)")), "large");
    assert_eq!(link.load_function("endless", &format!("{trace} while true do pcall(pcall) end")), "endless");
    link.check(&[("FCALL large 0", "-ERR the script ran out of memory")]);
    link.begin(&["FCALL endless 0"]);
    eventually("the function is killed", || (killer.call("FUNCTION KILL") == "OK").then_some(()));
    assert!(link.text().starts_with("-ERR Script killed by user"));
    for (body, error) in [
        ("local s = 'x' while true do s = s .. s end".to_owned(), "ran out of memory"),
        (format!("--{}", "x".repeat(1 << 20)), "a library may have at most 1048576 bytes"),
        (
            "for i = 1, 20 do redis.register_function(('f'):rep(6e4) .. i, redis.log) end".to_owned(),
            "names and descriptions",
        ),
    ] {
        let reply = link.load_library("large", &body);
        assert!(reply.starts_with("-ERR") && reply.contains(error), "{reply}");
    }
    let filler = format!("--[[{}]]", "x".repeat(1_000_000));
    for name in (0..8).map(|n| format!("filler{n}")) {
        assert_eq!(link.load_function(&name, &filler), name);
    }
    assert!(link.load_function("more", &filler).starts_with("-ERR all libraries together may have at most"));
    assert_eq!(link.load_function("filler0", &format!("{filler} return 1")), "filler0");
    link.check(&[
        ("FCALL large 0", "-ERR the script ran out of memory"),
        ("FCALL filler0 0", "1"),
        ("DBSIZE", "0"),
    ]);
}

/// Goal: a source that never ends does not wedge the leader.
#[test]
fn an_endless_library_is_not_loaded() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let reply = link.load_library("endless", "redis.register_function('f', redis.log) while true do end");
    assert_eq!(reply, "-ERR Error registering functions: ERR FUNCTION LOAD timeout");
    link.check(&[("FUNCTION LIST", "[]")]);
}

/// Goal: the source of a library runs once for all calls, even if it keeps much memory, and whatever scripts do.
#[test]
fn a_library_runs_once() {
    let (_directory, mut node) = alone(&[("scripts.max_time_ms", "25000")]);
    let mut link = Link::to_node(&mut node);
    let body = "local n, kept = 0, ('x'):rep(6e6) redis.register_function('f', function() n = n + 1 return {n, #kept} end)";
    assert_eq!(link.load_library("counter", body), "counter");
    assert_eq!(
        ["number_of_libraries", "number_of_functions"].map(|field| link.info("memory", field)),
        [1, 1]
    );
    for n in 1..=3 {
        link.check(&[("FCALL f 0", &format!("[{n} 6000000]"))]);
        assert!(
            link.eval("return string.rep('x', 2^30)", "0").starts_with("-ERR the script ran out of memory")
        );
    }
}

/// Goal: SCRIPT SHOW and `os.clock` work as in Valkey, and `os` has nothing else.
#[test]
fn scripts_are_shown_and_have_a_clock() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let script = "local start = os.clock() while os.clock() == start do end return {os.clock() > start, type(os.exit)}";
        let sha = link.load(script).to_uppercase();
        link.check(&[
            (&format!("SCRIPT SHOW {sha}"), script),
            ("SCRIPT SHOW none", "-NOSCRIPT No matching script."),
            (&format!("EVALSHA {sha} 0"), "[1 nil]"),
        ]);
    }
}
