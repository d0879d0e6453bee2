//! Files and environment values as editors, shells and Kubernetes write them.

use super::workspace::Workspace;
use crate::harness::{Node, eventually};

const JSON: [(&str, &str); 1] = [("Content-Type", "application/json")];

/// A text as Notepad and PowerShell save it.
fn windows(text: &str) -> [Vec<u8>; 2] {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [text.encode_utf16().flat_map(u16::to_le_bytes).collect(), text.into_bytes()]
}

/// Goal: the encoding of a file is no part of a password or a token; `#` and spaces are part of a password.
#[test]
fn credentials_are_read_from_any_encoding() {
    let home = Workspace::new();
    let passwords = windows("# correct horse \n");
    home.save("password", &passwords[0]);
    let file = home.path("password").display().to_string();
    let node = Node::start_with(&home.path("data"), &[("auth.admin_password_file", &file)]);
    eventually("the admin", || (node.get("/readyz").status == 200).then_some(()));
    let login = br##"{"name": "admin", "password": "# correct horse "}"##;
    assert_eq!(node.send("POST", "/v1/auth/login", &JSON, login).status, 200);
    assert!(home.run("token create ci --data-dir data", 5).contains("add --user NAME"));
    let token = home.run("token create ci --user admin --data-dir data", 0);
    let url = format!("{}\r\n", node.url());
    let url = ("KVORUM_URL", url.as_str());
    home.run_with(&[url, ("KVORUM_TOKEN", &token), ("KVORUM_TOKEN_FILE", "\r")], "set k v", 0);
    for (token, password) in windows(&format!("# for CI\n{token}")).iter().zip(passwords) {
        home.save("token", token);
        home.save("password", password);
        assert_eq!(home.run_with(&[url, ("KVORUM_TOKEN_FILE", "token\r")], "get k", 0), "v");
        home.run_with(&[url], "login --name admin --password-file password", 0);
    }
    // An older version made the mark and the CR part of the password.
    let bearer = format!("Bearer {}", token.trim());
    let user = br#"{"name": "ada", "role": "reader", "password": "\ufeffold password\r"}"#;
    assert!(node.send("POST", "/v1/users", &[JSON[0], ("Authorization", &bearer)], user).status < 300);
    home.save("password", "\u{feff}old password\r");
    home.run_with(&[url], "login --name ada --password-file password", 0);
}

/// Goal: `config check` rejects what keeps a node from serving, and names the setting.
#[test]
fn config_check_finds_what_serve_rejects() {
    let home = Workspace::new();
    home.save("short", "admin\n");
    home.save("node.json", "{");
    home.save("comment", "# put the secret below this line\n");
    for (settings, expected) in [
        ("auth.admin_password_file=short", "at least 8"),
        ("auth.admin_password_file=absent", "auth.admin_password_file"),
        ("cluster.secret_file=comment --set peer.listen=127.0.0.1:0", "no secret"),
        ("http.tls_cert_file=short --set http.tls_key_file=short", "http.tls"),
        ("resp.tls_cert_file=short --set resp.tls_key_file=short", "resp.tls"),
        ("ops.listen=0.0.0.0:8080", "used by `http.listen`"),
        ("data.dir=short/data", "data.dir"),
        ("data.dir=.", "node.json"),
    ] {
        let printed = home.run(&format!("config check --set {settings}"), 78);
        assert!(printed.contains(expected), "{settings}: {printed}");
    }
    home.run("generate certificates .", 0);
    let read = |name| windows(&std::fs::read_to_string(home.path(name)).expect("PEM").replace('\n', "\n  "));
    for (cert, key) in read("cert.pem").iter().zip(read("key.pem")) {
        home.save("both", [cert.as_slice(), &key].concat());
        home.run("config check --set http.tls_cert_file=both --set http.tls_key_file=both", 0);
    }
}

/// Goal: a file in UTF-16 without a byte order mark is rejected with the cause and the remedy, and is not replaced.
#[test]
fn a_zero_byte_is_named() {
    let home = Workspace::new();
    home.run("generate certificates .", 0);
    for unit in [u16::to_le_bytes, u16::to_be_bytes] {
        let unmarked = Vec::from_iter("# correct horse\n".encode_utf16().flat_map(unit));
        home.save("file", &unmarked);
        home.save("ca-key.pem", &unmarked);
        for (line, status) in [
            ("config check -c file", 78),
            ("config check --set auth.admin_password_file=file", 78),
            ("config check --set http.tls_cert_file=file --set http.tls_key_file=key.pem", 78),
            ("redis-server file", 78),
            ("get k --token-file file", 2),
            ("batch file", 2),
            ("generate certificates . --renew", 74),
        ] {
            let printed = home.run(line, status);
            let words = ["line 1 has a zero byte", "UTF-16 without a byte order mark", "save it as UTF-8"];
            assert!(words.iter().all(|words| printed.contains(words)), "{line}: {printed}");
        }
    }
}

/// Goal: a note in another encoding hides no certificate that follows a byte order mark.
#[test]
fn notes_in_a_pem_file_have_any_encoding() {
    let home = Workspace::new();
    home.run("generate certificates .", 0);
    let certificate = std::fs::read(home.path("cert.pem")).expect("PEM");
    home.save("noted", ["\u{feff}".as_bytes(), &certificate, b"K\xf6ln\n"].concat());
    home.run("config check --set http.tls_cert_file=noted --set http.tls_key_file=key.pem", 0);
}

/// Goal: lists and odd characters survive `config show`.
#[test]
fn config_show_loads_again() {
    let home = Workspace::new();
    let values = |shown: &str| {
        shown.lines().filter_map(|line| Some(line.split_once("  # ")?.0.to_owned())).collect::<Vec<_>>()
    };
    let toml = "http.allowed_hosts = ['a.test', 'b.test']\nlifecycle.maintenance = []\n\
                http.trusted_proxies = ['10.0.0.0/8', '::1']\n\
                cluster.seeds = ['a:1', 'b:1']\npeer.listen = '127.0.0.1:7000'\ndata.dir = \"u\\u0308\\u0007\"\n";
    for content in windows(toml) {
        home.save("two\nlines", content);
        let shown = home.run_with(&[("KVORUM_STORE__MAX_KEYS", "7\r\n")], "config show -c two\nlines", 0);
        for expected in [r#"seeds = "a:1,b:1""#, r#"allowed_hosts = "a.test,b.test""#, r#"max_keys = "7""#] {
            assert!(shown.contains(expected), "{expected}: {shown}");
        }
        home.save("shown", &shown);
        assert_eq!(values(&home.run("config show -c shown", 0)), values(&shown));
    }
}

/// Goal: a node whose directory got a CR from an env file keeps its data.
#[test]
fn an_existing_path_is_not_trimmed() {
    let home = Workspace::new();
    let shown = || home.run_with(&[("KVORUM_DATA__DIR", "state\r")], "config show", 0);
    assert!(shown().contains(r#"dir = "state""#));
    std::fs::create_dir(home.path("state\r")).expect("a directory");
    assert!(shown().contains(r#"dir = "state\r""#));
}

/// Goal: `5M`, a typo for five minutes, means five months nowhere.
#[test]
fn every_duration_has_the_same_units() {
    let home = Workspace::new();
    for line in ["set k v --ttl 5M", "undo --at 5M", "backup file --data-dir data --at 5M", "bench -d 5M"] {
        assert!(home.run(line, 2).contains("invalid value '5M'"), "{line}");
    }
    let variables = [
        ("AWS_TIMEOUT", "5M"),
        ("AWS_ENDPOINT_URL", "http://127.0.0.1:1"),
        ("AWS_ACCESS_KEY_ID", "id"),
        ("AWS_SECRET_ACCESS_KEY", "key"),
    ];
    let output =
        home.command("snapshot verify s3://bucket/a.backup").envs(variables).output().expect("it runs");
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("AWS_TIMEOUT: expected a duration"),
        "{output:?}"
    );
}

/// Goal: an error names the cause without the password.
#[test]
fn errors_show_no_password() {
    let home = Workspace::new();
    home.save("toml", "[auth]\npassword = hunter2\n");
    home.save("token", "hunter2\u{1}");
    let variables = [("KVORUM_URL", "http://ada:hunter2@localhost:0")];
    for (line, status, expected) in [
        ("config check -c toml", 78, "line 2"),
        ("config check --set http.allowed_hosts=http://ada:hunter2@localhost", 78, "allowed_hosts"),
        ("config check --set http.tls_cert_file=toml --set http.tls_key_file=-----BEGIN-hunter2", 78, "path"),
        ("get k", 2, "port"),
        ("get --help", 0, "KVORUM_URL"),
        ("get k --url ada:hunter2,x@localhost:0", 2, "localhost"),
        ("get k --url localhost?token=hunter2", 2, "query"),
        ("get k --url localhost --token-file token", 2, "line 1"),
        ("bench --url redis://:hunter2@localhost", 2, "http://HOST"),
    ] {
        let printed = home.run_with(&variables, line, status);
        assert!(printed.contains(expected) && !printed.contains("hunter2"), "{line}: {printed}");
    }
}

/// Goal: an error in JSON names its line and its field, but not the value.
#[test]
fn json_errors_name_line_and_field() {
    let home = Workspace::new();
    let node = Node::start(&home.path("data"));
    for (step, status, expected) in [
        (r#"{"op": "get" "key": "a"}"#, 2, "column 14"),
        (r#"{"op": "get", "key": "a", "key": "b"}"#, 2, "`key` is repeated"),
        (r#"{"op": "incr", "key": "a", "by": "1"}"#, 5, "`by` must be a 64-bit integer"),
        (r#"{"op": "incr", "key": "a", "ttl_ms": -1}"#, 5, "`ttl_ms` must be an unsigned integer"),
        (r#"{"op": "get", "key_base64": "%"}"#, 5, "`key_base64` must be a base64 string"),
        (r#"{"op": "get", "key": "a", "ttl": 1}"#, 5, "unknown field `ttl`"),
    ] {
        for content in
            windows(&format!("{{\"steps\": [\n{{\"op\": \"get\", \"key\": \"{{\"}},\n{step}\n]}}\n"))
        {
            home.save("steps", content);
            let printed = home.run("batch steps --data-dir data", status);
            assert!(printed.contains("line 3") && printed.contains(expected), "{step}: {printed}");
        }
    }
    for (path, body, expected) in [
        ("/v1/auth/login", "\u{feff}{\"name\": \"ada\"}", "field `password` is missing"),
        ("/v1/auth/login", r#"{"name": "ada", "password": 12345678}"#, "field `password` must be a string"),
        ("/v1/batch", r#"{"steps": [{"key": null}]}"#, "field `steps[0].key` is null: omit it instead"),
    ] {
        assert_eq!(
            node.send("POST", path, &JSON, body.as_bytes()).problem(400, "invalid-argument")["detail"],
            expected
        );
    }
}

/// Goal: a backup into a directory that does not exist names that directory.
#[test]
fn a_missing_directory_is_named() {
    let home = Workspace::new();
    let _node = Node::start(&home.path("data"));
    for line in ["backup nightly --keep 3", "backup nightly/today.backup", "export nightly/dump.rdb"] {
        let printed = home.run(&format!("{line} --data-dir data"), 74);
        assert!(printed.contains("the directory nightly does not exist"), "{line}: {printed}");
    }
}
