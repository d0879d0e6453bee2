//! ACL rules, which spaces separate. The line that ACL LIST shows for accepted rules makes a user with the same line.

use std::sync::{LazyLock, Mutex};

use tokio::runtime::Runtime;

use crate::commands::{Client, FAULTS};

static NODE: LazyLock<Mutex<(Client, Runtime)>> = LazyLock::new(|| {
    let (mut client, runtime) = Client::with_own_node();
    call(&mut client, b"ACL SETUSER root on >root-password ~* &* +@all", &[]).expect("the first user");
    Mutex::new((client, runtime))
});

/// Accepts the rules if ACL SETUSER does.
pub fn check(bytes: &[u8]) -> bool {
    let client = &mut NODE.lock().expect("no earlier panic").0;
    // The hash of a password takes long.
    let rules: Vec<_> = bytes.split(|byte| *byte == b' ').filter(|rule| !rule.starts_with(b">")).collect();
    let Some(line) = set(client, &rules) else { return false };
    let listed: Vec<_> = line.split(|byte| *byte == b' ').skip(2).collect();
    assert_eq!(set(client, &listed).as_ref(), Some(&line), "{}", line.escape_ascii());
    for name in rules {
        for command in [&b"ACL DRYRUN user GET"[..], b"ACL DRYRUN user SUBSCRIBE"] {
            call(client, command, &[name]).expect("a verdict");
        }
    }
    true
}

/// Returns the user's line of ACL LIST, unless the rules are rejected.
fn set(client: &mut Client, rules: &[&[u8]]) -> Option<Vec<u8>> {
    call(client, b"ACL SETUSER user reset", rules)?;
    call(client, b"ACL LIST", &[])
}

/// The last string of the reply, or `None` for an error.
fn call(client: &mut Client, command: &[u8], arguments: &[&[u8]]) -> Option<Vec<u8>> {
    client.send_words([command.split(|byte| *byte == b' ').chain(arguments.iter().copied()).collect()]);
    let mut last = None;
    client.read(&mut |kind, text| {
        let is_fault = kind == b'-' && FAULTS.iter().any(|fault| text.starts_with(fault.as_bytes()));
        assert!(!is_fault, "{}", text.escape_ascii());
        last = (kind != b'-').then(|| text.to_vec());
    });
    last
}
