//! The command line against a real node: output and exit status of every command.

use std::ffi::OsStr;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::process::{Output, Stdio};

use crate::harness::{Node, clean, program};
use serde_json::{Value, json};

/// The standard output and the exit status of a command.
fn said(output: &Output) -> (String, i32) {
    (String::from_utf8_lossy(&output.stdout).into_owned(), output.status.code().expect("it was not killed"))
}

fn complaint(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn parsed(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout).expect("JSON")
}

/// Goal: a value goes in and comes out; each answer has its status.
#[test]
fn get_set_del_ttl() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    assert_eq!(said(&node.client(&["set", "k", "hello"])), ("created, version 1\n".into(), 0));
    assert_eq!(said(&node.client(&["set", "k", "-5", "--ttl", "10m"])), ("replaced, version 2\n".into(), 0));
    assert_eq!(said(&node.client(&["get", "k"])), ("-5".into(), 0), "no byte more than the value");
    assert_eq!(said(&node.client(&["get", "k", "--consistency", "stale"])), ("-5".into(), 0));
    let ttl: u64 = said(&node.client(&["ttl", "k"])).0.trim().parse().expect("milliseconds");
    assert!((500_000..=600_000).contains(&ttl), "{ttl} ms of ten minutes");
    assert!(parsed(&node.client(&["get", "k", "--json"]))["ttl_ms"].as_u64() <= Some(ttl));
    assert!(parsed(&node.client(&["ttl", "k", "--json"]))["expires_at"].is_u64());
    assert_eq!(said(&node.client(&["set", "k", "x", "--keep-ttl"])).1, 0);
    assert_ne!(said(&node.client(&["ttl", "k"])).0, "none\n");
    assert_eq!(
        parsed(&node.client(&["set", "k", "y", "--json"])),
        json!({"key": "k", "version": 4, "created": false})
    );
    assert_eq!(said(&node.client(&["ttl", "k"])), ("none\n".into(), 0));

    let unmet = node.client(&["set", "k", "z", "--if-version", "1"]);
    assert_eq!(said(&unmet), (String::new(), 3));
    assert!(complaint(&unmet).contains("current version: 4"), "{}", complaint(&unmet));
    assert_eq!(said(&node.client(&["set", "k", "z", "--if-absent"])).1, 3);
    assert_eq!(said(&node.client(&["set", "k", "z", "--if-version", "4"])).1, 0);
    assert_eq!(said(&node.client(&["del", "k", "--if-version", "4"])).1, 3);
    assert_eq!(said(&node.client(&["del", "k"])), ("deleted\n".into(), 0));
    for command in ["get", "ttl", "del"] {
        let missing = node.client(&[command, "k"]);
        assert_eq!(said(&missing), (String::new(), 1), "{command}");
        assert!(complaint(&missing).contains("not-found"), "{}", complaint(&missing));
    }
}

/// Goal: with `--json` an error is a document too: the server's own, or one that explains why the request did
/// not reach the server.
#[test]
fn errors_are_documents_on_demand() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let error = |output: &Output| -> Value { serde_json::from_slice(&output.stderr).expect("JSON") };
    let missing = node.client(&["get", "k", "--json"]);
    assert_eq!((said(&missing).1, &error(&missing)["code"]), (1, &json!("not-found")));
    let refused = node.client(&["cluster", "remove", "77", "--json"]);
    assert_eq!((said(&refused).1, &error(&refused)["applied"]), (1, &json!("no")));
    let nobody = program(&["stats", "--json", "--url", "127.0.0.1:1"]).output().expect("it runs");
    let error = error(&nobody);
    assert_eq!((said(&nobody).1, &error["exit"]), (4, &json!(4)));
    assert!(error["detail"].as_str().is_some_and(|text| text.contains("cannot reach")), "{error}");
}

/// Goal: of several servers, the first available one serves. A command that changes the addressed node itself
/// takes no list.
#[test]
fn the_next_server_is_asked() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let run =
        |arguments: &[&str], url: &str| program(arguments).env("KVORUM_URL", url).output().expect("it runs");
    let url = format!("127.0.0.1:1, {}", node.url());
    assert_eq!(said(&run(&["set", "k", "v"], &url)), ("created, version 1\n".into(), 0));
    assert_eq!(said(&run(&["get", "k"], &url)), ("v".into(), 0));
    assert_eq!(
        said(&run(&["get", "absent"], &format!("{},127.0.0.1:1", node.url()))).1,
        1,
        "an answer counts"
    );
    let nobody = run(&["get", "k"], "127.0.0.1:1,127.0.0.1:2");
    assert_eq!(said(&nobody).1, 4);
    assert!(complaint(&nobody).contains("none of 2 servers"), "{}", complaint(&nobody));
    assert_eq!(
        said(&run(&["get", "k"], &format!("{},no sense", node.url()))).1,
        2,
        "slips are found at once"
    );
    assert_eq!(said(&run(&["cluster", "leave"], &url)).1, 2);
    let stopping = Node::start_with(
        &directory.path().join("other"),
        &[("shutdown.drain_ms", "30000"), ("shutdown.deadline_ms", "60000")],
    );
    stopping.signal(rustix::process::Signal::TERM);
    crate::harness::eventually("it drains", || (stopping.get("/readyz").status == 503).then_some(()));
    let ready = run(&["ping"], &format!("{},{}", stopping.url(), node.url()));
    assert_eq!(said(&ready), ("ready\n".into(), 0), "a server that says that it cannot serve is passed over");
}

/// Goal: the names that people try first are commands too.
#[test]
fn other_names_of_commands() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    assert_eq!(said(&node.client(&["put", "k", "v"])), ("created, version 1\n".into(), 0));
    assert_eq!(said(&node.client(&["list"])), ("k\n".into(), 0));
    assert_eq!(said(&node.client(&["delete", "k"])), ("deleted\n".into(), 0));
    assert_eq!(said(&node.client(&["ping"])), ("ready\n".into(), 0));
}

/// Goal: a slip in a setting of the cluster is answered with the values that there are, by the command line and by the API.
#[test]
fn policies_are_named() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let refused = node.client(&["cluster", "settings", "--eviction", "mru"]);
    assert_eq!(said(&refused).1, 2);
    for word in ["--eviction", "lru", "volatile-lru", "volatile-ttl", "noeviction"] {
        assert!(complaint(&refused).contains(word), "{}", complaint(&refused));
    }
    let json = [("Content-Type", "application/json")];
    let problem = node.send("PUT", "/v1/cluster/settings", &json, br#"{"eviction":"mru"}"#);
    let detail = problem.problem(400, "invalid-argument")["detail"].clone();
    assert_eq!(
        detail,
        "eviction must be one of lru, volatile-lru, volatile-ttl, noeviction, lfu, volatile-lfu, volatile-random, allkeys-random"
    );
}

/// Goal: keys and values are bytes, from arguments and from standard input.
#[test]
fn bytes_survive() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let (key, value) = (OsStr::from_bytes(b"a/b\xff ?#%"), OsStr::from_bytes(b"\xfe\n"));
    let run = |arguments: &[&OsStr]| {
        let mut command = program(&[]);
        command.args(arguments).env("KVORUM_URL", node.url()).output().expect("the program runs")
    };
    assert_eq!(said(&run(&["set".as_ref(), key, value])).1, 0);
    assert_eq!(run(&["get".as_ref(), key]).stdout, b"\xfe\n");

    let large: Vec<u8> = (0..3_000_000_u32).map(|n| (n % 251) as u8).collect();
    let set = |value: &[u8]| {
        let mut command = program(&["set", "large", "-", "--url", &node.url()]);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it runs");
        child.stdin.take().expect("a pipe").write_all(value).expect("it reads");
        child.wait_with_output().expect("it ends")
    };
    assert_eq!(said(&set(&large)).1, 0);
    assert!(node.client(&["get", "large"]).stdout == large, "three million bytes are the same");
    let refused = set(&vec![0; 17 << 20]);
    assert_eq!(said(&refused).1, 5);
    assert!(complaint(&refused).contains("value-too-large"), "{}", complaint(&refused));
    assert!(node.client(&["get", "large"]).stdout == large);
}

/// Goal: figures, compaction and health, for humans and for programs.
#[test]
fn stats_compact_healthcheck() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    node.client(&["set", "k", "v"]);
    let (table, status) = said(&node.client(&["stats"]));
    assert_eq!(status, 0);
    assert!(table.lines().any(|line| line.split_whitespace().eq(["store.keys", "1"])), "{table}");
    assert_eq!(parsed(&node.client(&["stats", "--json"]))["store"]["keys"], 1);
    let (text, status) = said(&node.client(&["compact"]));
    assert!(status == 0 && text.starts_with("log: ") && text.contains("snapshot: "), "{text}");
    assert!(parsed(&node.client(&["compact", "--json"]))["bytes_after"].is_u64());
    assert_eq!(said(&node.client(&["healthcheck"])), ("ready\n".into(), 0));
    assert_eq!(said(&node.client(&["healthcheck", "--live"])), ("ok\n".into(), 0));
}

/// Goal: an absent server or an invalid address gives a helpful error.
#[test]
fn no_server() {
    for command in
        [&["get", "k"][..], &["set", "k", "v"], &["del", "k"], &["stats"], &["compact"], &["healthcheck"]]
    {
        let output = program(command).env("KVORUM_URL", "http://127.0.0.1:1").output().expect("it runs");
        assert_eq!(said(&output), (String::new(), 4), "{command:?}: {}", complaint(&output));
        assert!(complaint(&output).contains("is the server running"), "{}", complaint(&output));
    }
    assert_eq!(said(&program(&["get", "k", "--url", "no sense"]).output().expect("it runs")).1, 2);
}

/// Goal: wrong usage has status 2, and no command that is not one is taken for another.
#[test]
fn usage() {
    for arguments in [
        &["frobnicate"][..],
        &["get"],
        &["set", "k"],
        &["set", "k", "v", "--ttl", "-1s"],
        &["set", "k", "v", "--ttl", "5s", "--keep-ttl"],
        &["set", "k", "v", "--ttl", "60"],
        &["get", "base64:?"],
        &["set", "k", "v", "--if-version", "5", "--if-absent"],
        &["serve", "--set", "novalue"],
        &["--listen", "127.0.0.1:0", "get", "k"],
    ] {
        let output = program(arguments).output().expect("it runs");
        assert_eq!(said(&output).1, 2, "{arguments:?}: {}", complaint(&output));
    }
    assert_eq!(said(&program(&["--version"]).output().expect("it runs")).1, 0);
}

/// Goal: each way to ask for help leads with the ten commands of daily use, and has no colours in a pipe.
#[test]
fn the_help_leads_with_daily_commands() {
    for word in ["--help", "-h", "help"] {
        let (help, status) = said(&program(&[word]).output().expect("it runs"));
        let group = help.split("\n\n").nth(2).and_then(|group| group.strip_prefix("Common commands:\n"));
        let names = group.expect(&help).lines().filter_map(|line| line.split_whitespace().next());
        assert_eq!(Vec::from_iter(names).join(" "), "serve get set del ttl keys watch command stats cluster");
        assert!(help.contains("\nAccounts:\n  login ") && help.contains("--data-dir <DIR>"), "{help}");
        assert!(status == 0 && !help.contains('\u{1b}'), "{help}");
    }
}

/// Goal: `config check` finds mistakes, and `config show` prints the effective settings as a usable file.
#[test]
fn config_check_and_show() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("kvorum.toml");
    std::fs::write(&path, "[store]\nmax_bytes = \"1GiB\"\n").expect("a file can be written");
    let path = path.to_str().expect("UTF-8");
    assert_eq!(said(&program(&["config", "check", "--config", path]).output().expect("it runs")).1, 0);
    let (shown, status) = said(&program(&["config", "show", "--config", path]).output().expect("it runs"));
    assert_eq!(status, 0);
    assert!(shown.contains(&format!("max_bytes = \"1GiB\"  # in {path}")), "{shown}");
    for key in kvorum::server::config::KEYS {
        assert!(
            shown.contains(&format!("\n{} = ", key.name.split('.').nth(1).expect("a key"))),
            "{}",
            key.name
        );
    }
    let copy = directory.path().join("copy.toml");
    std::fs::write(&copy, &shown).expect("a file can be written");
    let copy = copy.to_str().expect("UTF-8");
    assert_eq!(
        said(&program(&["config", "check", "--config", copy]).output().expect("it runs")).1,
        0,
        "{shown}"
    );

    let slip = program(&["config", "check"]).env("KVORUM_HTTP__LISEN", "x").output().expect("it runs");
    assert_eq!(said(&slip), (String::new(), 78));
    assert!(complaint(&slip).contains("did you mean `http.listen`?"), "{}", complaint(&slip));
    let public = program(&["serve", "--listen", "0.0.0.0:0"]).output().expect("it runs");
    assert_eq!(said(&public).1, 78);
    assert!(complaint(&public).contains("auth.allow_anonymous"), "{}", complaint(&public));
}

/// Goal: an empty variable is as if it were not there, for the server's settings and for client commands alike.
#[test]
fn empty_variables_are_unset() {
    let check = |variables: &[(&str, &str)]| {
        let mut command = program(&["config", "check"]);
        command.envs(variables.iter().copied()).output().expect("it runs")
    };
    let empty = [("KVORUM_CONFIG", ""), ("KVORUM_LOG__LEVEL", ""), ("KVORUM_STORE__MAX_BYTES", "")];
    let checked = check(&empty);
    assert_eq!(said(&checked).1, 0, "{}", complaint(&checked));
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let asked = program(&["stats", "--url", &node.url()]).env("KVORUM_URL", "").output().expect("it runs");
    assert_eq!(said(&asked).1, 0, "{}", complaint(&asked));
    let asked = program(&["config", "check"]).env("KVORUM_URL", "").output().expect("it runs");
    assert_eq!(said(&asked).1, 0);
    // The client reads the token after it parses the URL and before it connects, so no server on port 8080 gets a request.
    let mut stats = program(&["stats", "--token-file", "absent-token"]);
    let stopped = stats.env("KVORUM_URL", "").current_dir(&directory).output().expect("it runs");
    assert!(complaint(&stopped).contains("absent-token"), "the default URL applies: {}", complaint(&stopped));
}

/// Goal: `config check` looks into the files that are named, as a start would.
#[test]
fn config_check_looks_for_files() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = |name: &str| directory.path().join(name).display().to_string();
    std::fs::write(path("secret"), "0123456789abcdef0123456789abcdef\n").expect("a file can be written");
    std::fs::write(path("short"), "secret\n").expect("a file can be written");
    std::fs::write(path("text"), "neither a certificate nor a backup\n").expect("a file can be written");
    let check = |settings: &[(&str, String)]| {
        let mut command = program(&["config", "check"]);
        for (key, value) in settings {
            command.args(["--set", &format!("{key}={value}")]);
        }
        let output = command.output().expect("it runs");
        (output.status.code(), complaint(&output))
    };
    let secret = |name: &str| ("cluster.secret_file", path(name));
    assert_eq!(check(&[secret("secret")]).0, Some(0));
    let tls = |name: &str| {
        ["peer.tls_cert_file", "peer.tls_key_file", "peer.tls_ca_file"].map(|key| (key, path(name)))
    };
    for (settings, key, words) in [
        (vec![secret("nowhere")], "cluster.secret_file", "nowhere"),
        (vec![secret("short")], "cluster.secret_file", "shorter"),
        (tls("nowhere").to_vec(), "peer.tls_cert_file", "nowhere"),
        (tls("text").to_vec(), "peer.tls_cert_file", "text"),
        (vec![("cluster.restore_from", path("nowhere"))], "cluster.restore_from", "nowhere"),
        (vec![("cluster.restore_from", path("text"))], "cluster.restore_from", "text"),
    ] {
        let (status, complaint) = check(&settings);
        assert_eq!(status, Some(78), "{settings:?}");
        assert!(complaint.contains(key) && complaint.contains(words), "{complaint}");
    }
}

/// Goal: a client command takes a pipe for a file, to its end; where positions are needed it says so, and calls nothing damaged.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn pipes_are_read_to_their_end() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(&directory.path().join("data"));
    let backup = directory.path().join("backup");
    node.put("/v1/kv/k", b"old");
    let taken = node.client(&["backup", backup.to_str().expect("UTF-8")]);
    assert_eq!(said(&taken).1, 0, "{}", complaint(&taken));
    let piped = |script: &str| {
        let mut command = clean(std::process::Command::new("bash"));
        command.args(["-c", script]).env("KVORUM_URL", node.url()).env("KVORUM", crate::harness::PROGRAM);
        command.env("PLACE", directory.path()).output().expect("it runs")
    };
    let large = piped(r#""$KVORUM" set k --file <(head -c 300000 /dev/zero)"#);
    assert_eq!(said(&large).1, 0, "{}", complaint(&large));
    assert_eq!(node.get("/v1/kv/k").body, [0; 300_000]);
    assert_eq!(said(&piped(r#"printf new | "$KVORUM" set k --file /dev/stdin"#)).1, 0);
    assert_eq!(node.get("/v1/kv/k").body, b"new");
    assert_eq!(said(&piped(r#""$KVORUM" set k --file /proc/self/comm"#)).1, 0);
    assert_eq!(node.get("/v1/kv/k").body, b"kvorum\n");
    let batch = piped(r#""$KVORUM" batch <(echo '{"op":"set","key":"b","value":"1"}')"#);
    assert_eq!(said(&batch).1, 0, "{}", complaint(&batch));
    assert_eq!(node.get("/v1/kv/b").body, b"1");
    let broken = piped(r#""$KVORUM" set k --file "$PLACE/nowhere""#);
    assert_eq!((said(&broken).1, node.get("/v1/kv/k").body), (74, b"kvorum\n".to_vec()));
    for command in [
        r#""$KVORUM" snapshot verify <(cat "$PLACE/backup")"#,
        r#""$KVORUM" restore <(cat "$PLACE/backup") --data-dir "$PLACE/new""#,
    ] {
        let refused = piped(command);
        assert_eq!(said(&refused).1, 2, "{}", complaint(&refused));
        assert!(complaint(&refused).contains("not a regular file"), "{}", complaint(&refused));
    }
    assert!(!directory.path().join("new").exists());
}

/// Goal: the document is printed as it is committed.
#[test]
fn openapi() {
    let output = program(&["openapi"]).output().expect("it runs");
    assert_eq!(said(&output), (kvorum::api::http::document(), 0));
}

/// Goal: the files of a stopped node can be looked at and checked; damage is found with file and offset.
#[test]
fn wal_and_snapshot_tools() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    node.put("/v1/kv/k", b"secret-value");
    node.client(&["compact"]);
    node.put("/v1/kv/k", b"secret-value");
    assert_eq!(node.terminate().status, Some(0));
    let data = directory.path().to_str().expect("UTF-8");
    let (text, status) = said(&program(&["wal", "inspect", data]).output().expect("it runs"));
    assert!(status == 0 && text.contains("Entry") && !text.contains("secret"), "{text}");
    let verified = program(&["wal", "verify", data, "--json"]).output().expect("it runs");
    assert_eq!((said(&verified).1, &parsed(&verified)["findings"]), (0, &json!([])));
    let snapshots = std::fs::read_dir(directory.path().join("snapshots")).expect("snapshots");
    let snapshot = snapshots.map(|file| file.expect("a file").path()).next().expect("a snapshot");
    let name = snapshot.to_str().expect("UTF-8");
    let checked = program(&["snapshot", "verify", name, "--json"]).output().expect("it runs");
    assert_eq!((said(&checked).1, &parsed(&checked)["keys"]), (0, &json!(1)));

    let mut bytes = std::fs::read(&snapshot).expect("a snapshot");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 4;
    std::fs::write(&snapshot, &bytes).expect("a file can be written");
    let damaged = program(&["snapshot", "verify", name]).output().expect("it runs");
    assert_eq!(said(&damaged), (String::new(), 65));
    assert!(
        complaint(&damaged).contains(name) && complaint(&damaged).contains("at byte"),
        "{}",
        complaint(&damaged)
    );
    assert_eq!(said(&program(&["snapshot", "verify", "/nowhere"]).output().expect("it runs")).1, 74);
    assert_eq!(said(&program(&["wal", "verify", "/nowhere"]).output().expect("it runs")).1, 74);
    let empty = tempfile::tempdir().expect("a directory");
    for action in ["verify", "inspect"] {
        let nothing = program(&["wal", action]).arg(empty.path()).output().expect("it runs");
        assert_eq!(nothing.status.code(), Some(1), "{action} of an empty directory is a negative answer");
        assert!(String::from_utf8_lossy(&nothing.stderr).contains("no WAL found"), "{nothing:?}");
    }
}

/// Goal: a generated secret is one that nodes take, only its owner reads it, and a second run leaves it alone.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_secret_is_generated_once() {
    use std::os::unix::fs::PermissionsExt;
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("secret");
    let generate = || program(&["generate", "secret"]).arg(&file).output().expect("it runs");
    let made = generate();
    assert!(said(&made).1 == 0 && said(&made).0.ends_with("secret: a new secret\n"), "{made:?}");
    let secret = std::fs::read_to_string(&file).expect("it is there");
    assert!(secret.len() == 65 && secret.trim_end().bytes().all(|byte| byte.is_ascii_hexdigit()));
    assert!(!said(&made).0.contains(secret.trim_end()), "it is not shown");
    let mode = std::fs::metadata(&file).expect("it is there").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let again = generate();
    assert!(said(&again).1 == 0 && said(&again).0.contains("stays as it is"), "{again:?}");
    assert_eq!(std::fs::read_to_string(&file).expect("it is there"), secret);
    assert_eq!(std::fs::read_dir(directory.path()).expect("a directory").count(), 1, "nothing is left over");

    let exchanged = program(&["generate", "secret", "--exchange"]).arg(&file).output().expect("it runs");
    assert!(
        said(&exchanged).1 == 0 && said(&exchanged).0.contains("the secret was exchanged"),
        "{exchanged:?}"
    );
    let (former, secret) = (secret, std::fs::read_to_string(&file).expect("it is there"));
    assert!(secret.len() == 65 && secret != former, "only the new one is left");

    let other = directory.path().join("other");
    program(&["generate", "secret"]).args([&file, &other]).output().expect("it runs");
    assert_eq!(std::fs::read_to_string(&file).expect("it is there"), secret);
    assert_ne!(std::fs::read_to_string(&other).expect("it is there"), secret, "each is of its own");
    std::fs::write(&other, "#0123456789abcdef\n").expect("it can be written");
    let commented = program(&["generate", "secret", "--exchange"]).arg(&other).output().expect("it runs");
    assert!(complaint(&commented).contains("would be a comment"), "{commented:?}");
    assert_eq!(std::fs::read_to_string(&other).expect("it is there"), "#0123456789abcdef\n");
    let nowhere = program(&["generate", "secret", "/no/such/place"]).output().expect("it runs");
    assert!(said(&nowhere).1 == 74 && complaint(&nowhere).contains("/no/such/place"), "{nowhere:?}");

    let data = directory.path().join("data");
    std::fs::create_dir(&data).expect("a directory");
    let file = file.to_str().expect("UTF-8");
    let node = Node::start_with(&data, &[("peer.listen", "127.0.0.1:0"), ("cluster.secret_file", file)]);
    assert_eq!(node.put("/v1/kv/k", b"v").status, 201);
}

/// Goal: a program logs in with a password and keeps a token that may do less than its user.
#[test]
fn a_login_may_have_fewer_rights() {
    let home = tempfile::tempdir().expect("a directory");
    let node = Node::start(&home.path().join("data"));
    let password = home.path().join("password");
    std::fs::write(&password, "correct horse battery staple\n").expect("it can be written");
    let password = password.display().to_string();
    let run = |arguments: &[&str]| {
        let mut command = program(arguments);
        command.env("KVORUM_URL", node.url()).env("XDG_CONFIG_HOME", home.path());
        said(&command.output().expect("the program runs")).1
    };
    assert_eq!(run(&["user", "add", "ada", "--role", "admin", "--password-file", &password]), 0);
    assert_eq!(run(&["set", "test:k", "v"]), 5, "nobody is logged in");
    let login =
        ["login", "--name", "ada", "--password-file", &password, "--role", "editor", "--write", "test:"];
    assert_eq!(run(&login), 0);
    assert_eq!(run(&["set", "test:k", "v"]), 0);
    assert_eq!(run(&["set", "other", "v"]), 5, "it may write other keys no more");
    assert_eq!(run(&["user", "list"]), 5, "it is no admin");
}
