//! Web identity, and secrets in messages.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;

use rustls::{ServerConnection, StreamOwned};

use super::rig::{Bucket, KEY, SECRET, fails, printed};
use crate::harness::authority::{Authority, server_config};

/// Starts a token service that exchanges the token `good` for the keys. Its errors repeat the request, as those of S3 do.
fn token_service(directory: &Path) -> String {
    let authority = Authority::new();
    let [ca, certificate, key] = ["ca", "certificate", "key"].map(|name| directory.join(name));
    authority.give(&certificate, &key);
    std::fs::write(ca, authority.pem).unwrap();
    let tls = server_config(&certificate, &key);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for socket in listener.incoming().flatten() {
            let mut stream = StreamOwned::new(ServerConnection::new(Arc::clone(&tls)).unwrap(), socket);
            let request: String = BufReader::new(&mut stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .collect();
            let (status, body) = match request.contains("WebIdentityToken=good ") {
                false => (
                    403,
                    format!("<Error><Code>InvalidIdentityToken</Code><Message>{request}</Message></Error>"),
                ),
                true => (
                    200,
                    format!(
                        "<R><AssumeRoleWithWebIdentityResult><Credentials><SessionToken/><AccessKeyId>{KEY}</AccessKeyId>\
                     <SecretAccessKey>{SECRET}</SecretAccessKey><Expiration>2100-01-01T00:00:00Z</Expiration>\
                     </Credentials></AssumeRoleWithWebIdentityResult></R>"
                    ),
                ),
            };
            _ = write!(
                stream,
                "HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            );
        }
    });
    url
}

#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_web_identity_logs_in_and_its_token_stays_secret() {
    let Some(mut bucket) = Bucket::new() else { return };
    let directory = tempfile::tempdir().unwrap();
    let path = |name| directory.path().join(name).display().to_string();
    let service = token_service(directory.path());
    bucket.variables.extend([
        ("AWS_ACCESS_KEY_ID", String::new()),
        ("AWS_SECRET_ACCESS_KEY", String::new()),
        ("AWS_ROLE_ARN", "role".into()),
        ("AWS_WEB_IDENTITY_TOKEN_FILE", path("token")),
        ("AWS_ENDPOINT_URL_STS", service.clone()),
        // Even a fault in the choice of credentials then stays on loopback.
        ("AWS_METADATA_ENDPOINT", service.clone()),
    ]);
    let list = |bucket: &Bucket| bucket.run(&["backup", "--list", &bucket.url, "--json"]);
    bucket.send("PUT", "kvorum-20200101T000000Z.backup", b"12345");
    std::fs::write(path("token"), SECRET).unwrap();
    fails(&list(&bucket), 74, "certificate");
    bucket.variables.push(("AWS_CA_BUNDLE", path("ca")));
    fails(&list(&bucket), 74, "InvalidIdentityToken");
    std::fs::write(path("token"), "good").unwrap();
    assert_eq!(printed(&list(&bucket))["backups"][0]["bytes"], 5);
    bucket.variables.push(("AWS_ENDPOINT_URL_STS", service.replace("https", "http")));
    fails(&list(&bucket), 74, "must use HTTPS");
}

#[test]
fn no_message_repeats_a_secret() {
    let Some(mut bucket) = Bucket::new() else { return };
    let url = format!("s3://{KEY}:{SECRET}@backups/shop");
    for command in [&["backup"][..], &["restore"], &["import"], &["snapshot", "verify"]] {
        fails(&bucket.run(&[command, &[&url]].concat()), 2, "AWS_*");
    }
    for key in ["backup.url", "cluster.restore_from"] {
        fails(&bucket.run(&["config", "show", "--set", &format!("{key}={url}")]), 78, key);
    }
    bucket.variables.push(("KVORUM_BACKUP_URL", bucket.url.clone()));
    let shown = String::from_utf8(bucket.run(&["config", "show"]).stdout).unwrap();
    assert!(shown.contains(&bucket.url) && !shown.contains(SECRET), "{shown}");
    for (name, value) in [
        ("AWS_ENDPOINT_URL", format!("http://a:{SECRET}@127.0.0.1:1")),
        ("AWS_ACCESS_KEY_ID", format!("{KEY}\n{SECRET}")),
    ] {
        bucket.variables.push((name, value));
        fails(&bucket.run(&["backup", "--list", &bucket.url]), 74, name);
    }
}
