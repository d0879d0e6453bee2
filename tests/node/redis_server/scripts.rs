//! The time limit of scripts.

use super::server::Server;

#[test]
fn the_directive_raises_the_limit_and_never_lowers_it() {
    let mut server = Server::new();
    for (given, in_force) in [("5000", "60000"), ("90000", "90000"), ("10", "60000")] {
        let shown = format!("[lua-time-limit {in_force}]");
        server.start(&["--lua-time-limit", given]).check(&[("CONFIG GET lua-time-limit", &shown)]);
    }
    let mut link = server.connect();
    assert_eq!(
        link.eval("local start = os.clock() while os.clock() - start < 0.1 do end return 1", "0"),
        "1"
    );
    link.check(&[("CONFIG SET lua-time-limit 20", "OK")]);
    assert!(link.eval("while true do end", "0").ends_with("lua-time-limit is 20"));
}

#[test]
fn a_stop_ends_a_script_and_saves_the_dump() {
    let mut server = Server::new();
    let mut link = server.start(&["--lua-time-limit", "0", "--save", "3600 1"]);
    link.check(&[("SET kept 1", "OK")]);
    let mut monitor = server.connect();
    monitor.call("MONITOR");
    link.begin_script("redis.call('set', 'undone', 1) while true do end", "0");
    while !monitor.text().contains("while true") {}
    server.stop();
    std::fs::remove_dir_all(server.path("kvorum")).unwrap();
    server.start(&[]).check(&[("KEYS *", "[kept]")]);
}
