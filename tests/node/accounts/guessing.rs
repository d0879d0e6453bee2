//! Guessing names and passwords.

use std::time::{Duration, Instant};

use super::holder::{PASSWORD, first_admin, log_in, try_log_in};
use crate::harness::Node;

/// Attempts that a name has at one address.
const ATTEMPTS: usize = 10;

/// Goal: after some wrong passwords the answer is 429 and says when to try again, even to the right password. It slows down
/// that name only, and no session.
#[test]
fn wrong_passwords_are_slowed_down() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let admin = first_admin(&node, "ada");
    admin.add(&node, "bob", "reader", &serde_json::json!([]));
    for n in 0..ATTEMPTS {
        try_log_in(&node, "bob", &format!("wrong horse {n}")).problem(401, "unauthenticated");
    }
    for password in ["wrong horse 0", PASSWORD] {
        let refused = try_log_in(&node, "Bob", password);
        refused.problem(429, "rate-limited");
        let wait: u64 = refused.header("retry-after").and_then(|wait| wait.parse().ok()).expect("a number");
        assert!((1..=120).contains(&wait), "{wait}");
    }
    log_in(&node, "ada");
    assert_eq!(admin.send(&node, "GET", "/v1/auth/me").status, 200);
    let metrics = String::from_utf8(admin.send(&node, "GET", "/metrics").body).expect("text");
    for outcome in ["outcome=\"failed\"} 10", "outcome=\"throttled\"} 2"] {
        let has = |line: &str| line.starts_with("kvorum_logins_total") && line.ends_with(outcome);
        assert!(metrics.lines().any(has), "{outcome}: {metrics}");
    }
}

/// Goal: neither the answer nor its duration tells whether a name exists.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn an_unknown_name_looks_like_a_wrong_password() {
    // The fastest of each: other work on this machine only adds. Without the hash, one takes a hundredth of the other.
    // A node allows only a few attempts, and one busy moment can slow all of them.
    let samples = [(); 4].map(|()| fastest_rejections());
    let [known, unknown] = [0, 1].map(|at| samples.iter().map(|pair| pair[at]).min().expect("samples"));
    assert!(
        unknown * 2 > known && known * 2 > unknown,
        "{known:?} for a known name, {unknown:?} for another"
    );
}

/// The shortest time in which a new node rejects a known name, and an unknown one. Both get the same response.
fn fastest_rejections() -> [Duration; 2] {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    first_admin(&node, "ada");
    let mut durations = [Vec::new(), Vec::new()];
    let mut answers = Vec::new();
    for n in 0..ATTEMPTS - 1 {
        for (name, durations) in ["ada", "eve"].iter().zip(&mut durations) {
            let begun = Instant::now();
            answers
                .push(try_log_in(&node, name, &format!("wrong horse {n}")).problem(401, "unauthenticated"));
            durations.push(begun.elapsed());
        }
    }
    assert!(answers.iter().all(|answer| *answer == answers[0]), "{answers:?}");
    durations.map(|all| all.into_iter().min().unwrap_or(Duration::ZERO))
}
