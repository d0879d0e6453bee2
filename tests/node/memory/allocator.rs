//! The options of jemalloc are linked into the program.

use crate::harness::program;

/// Goal: jemalloc accepts the options, and runs with them. They do not come from its own build, which `cargo install --git`
/// and a dependent configure otherwise.
#[test]
#[cfg_attr(not(jemalloc), ignore = "the program uses the allocator of the system")]
fn jemalloc_runs_with_its_options() {
    let output = program(&["--version"]).env("_RJEM_MALLOC_CONF", "stats_print:true").output().unwrap();
    let report = String::from_utf8(output.stderr).unwrap();
    for line in [
        "config.malloc_conf: \"\"\n",
        "opt.narenas: 1\n",
        "opt.dirty_decay_ms: 200 ",
        "opt.background_thread: true ",
        "opt.cache_oblivious: false\n",
    ] {
        assert!(report.contains(line), "{line} is not in {report}");
    }
    assert!(!report.contains("Invalid conf"), "{report}");
}
