//! `user`, `token`, `login` and `logout`.

use serde_json::{Value, json};

use super::workspace::Workspace;

fn run_json(home: &Workspace, line: &str) -> Value {
    let printed = home.run(&format!("{line} --json"), 0);
    serde_json::from_str(&printed).unwrap_or_else(|_| panic!("{line}: {printed}"))
}

/// Goal: a token that does not reach its user does not stay valid.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_token_that_cannot_be_saved_is_revoked() {
    let home = Workspace::new();
    let node = home.node_with_admin();
    let tokens = || run_json(&home, "token list --user admin --data-dir data")["items"].clone();
    let create = "token create ci --user admin --data-dir data";

    assert!(home.run(&format!("{create} --output no/such/file"), 74).contains("no/such/file"));
    assert_eq!(tokens(), json!([]));

    let full = std::fs::File::options().write(true).open("/dev/full").expect("a full device");
    assert_eq!(home.command(create).stdout(full).output().expect("it runs").status.code(), Some(74));
    assert_eq!(tokens(), json!([]));

    home.save("kvorum", "a file in place of the directory of tokens");
    home.run(&format!("login --name admin --password-file password --url {}", node.url()), 74);
    assert_eq!(tokens(), json!([]));

    home.run(&format!("{create} --output token"), 0);
    home.run(&format!("set k v --token-file token --url {}", node.url()), 0);
}

#[test]
fn every_change_of_an_account_prints_json() {
    let home = Workspace::new();
    let node = home.node_with_admin();
    let create = "token create ci --user admin --data-dir data --output token";
    let created = run_json(&home, create);
    assert_eq!([&created["file"], &created["created"]], [&json!("token"), &json!(true)]);
    let secret = std::fs::read_to_string(home.path("token")).expect("the token");
    assert!(!created.to_string().contains(secret.trim()), "{created}");
    assert_eq!(run_json(&home, create), json!({ "file": "token", "created": false }));
    let id = &created["credential"]["id"];
    assert_eq!(
        run_json(&home, &format!("token rm {id} --data-dir data")),
        json!({ "id": id, "removed": true })
    );

    let url = node.url();
    assert_eq!(
        run_json(&home, &format!("login --name admin --password-file password --url {url}"))["name"],
        "admin"
    );
    assert_eq!(run_json(&home, "user add ada --role reader --no-password --data-dir data")["name"], "ada");
    assert_eq!(
        run_json(&home, &format!("user rm ada --url {url}")),
        json!({ "name": "ada", "removed": true })
    );
    assert_eq!(run_json(&home, &format!("logout --url {url}")), json!({ "logged_out": true }));

    node.kill();
    assert_eq!(run_json(&home, "lifecycle pre-stop --wait-s 0 --data-dir data")["granted"], false);
}
