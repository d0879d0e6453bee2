//! TLS on the listeners for clients.

use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use crate::harness::authority::Authority;
use crate::harness::require::require;
use crate::harness::{Node, PROGRAM, eventually, program};
use crate::watch::support::Running;

/// A directory with a node's data and certificates.
struct Place {
    directory: tempfile::TempDir,
    authority: Authority,
}

impl Place {
    fn new() -> Place {
        let place =
            Place { directory: tempfile::tempdir().expect("a directory"), authority: Authority::new() };
        fs::write(place.file("ca"), &place.authority.pem).expect("it can be written");
        place.authority.give(&place.file("cert"), &place.file("key"));
        place
    }

    fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn name(&self, name: &str) -> String {
        self.file(name).display().to_string()
    }

    /// Starts a node whose listeners for clients speak TLS.
    fn start(&self, more: &[(&str, &str)]) -> Node {
        let (cert, key) = (self.name("cert"), self.name("key"));
        let files = [("http.tls_cert_file", &*cert), ("http.tls_key_file", &key)];
        Node::start_with(&self.file("data"), &[&files, more].concat())
    }

    /// Runs a command as a client that trusts the authority.
    fn client(&self, node: &Node, arguments: &[&str]) -> Output {
        let url = format!("https://{}", node.address());
        let ca = self.name("ca");
        program(&[arguments, &["--url", &url, "--ca", &ca]].concat()).output().expect("the program runs")
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[track_caller]
fn done(output: &Output) -> String {
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    text(&output.stdout)
}

/// Runs curl, which must come through.
#[track_caller]
fn curl(place: &Place, node: &Node, arguments: &[&str]) -> String {
    let (url, ca) = (format!("https://{}/v1/kv/k", node.address()), place.name("ca"));
    let output = Command::new("curl").args(["-sS", "--cacert", &ca, &url]).args(arguments).output();
    done(&output.expect("curl runs"))
}

/// Goal: Kvorum's own client and other clients connect, by HTTP/2 too. A client fails if it speaks plain HTTP
/// or does not trust the signer of the certificate. A client that never ends its handshake delays no other.
#[test]
fn an_api_with_a_certificate_speaks_https_only() {
    let place = Place::new();
    let node = place.start(&[]);
    let silent = TcpStream::connect(node.address()).expect("it listens");
    done(&place.client(&node, &["set", "k", "v"]));
    assert_eq!(done(&place.client(&node, &["get", "k"])), "v");
    let url = format!("https://{}", node.address());
    Running::start(program(&["watch", "--url", &url, "--ca", &place.name("ca")])).wait_for("watching after");
    if require("curl") {
        let version = ["--write-out", "%{http_version}"];
        assert_eq!(curl(&place, &node, &[&version[..], &["--http2"]].concat()), "v2");
        assert_eq!(curl(&place, &node, &[&version[..], &["--http1.1", "--tls-max", "1.2"]].concat()), "v1.1");
    }
    let bench = place.client(&node, &["bench", "--requests", "200", "--connections", "4", "--json"]);
    assert!(done(&bench).contains("\"requests\""));

    let plain = program(&["get", "k", "--url", &node.url()]).output().expect("the program runs");
    assert_eq!(plain.status.code(), Some(4), "{}", text(&plain.stderr));
    let stranger = Authority::new();
    fs::write(place.file("ca"), &stranger.pem).expect("it can be written");
    let untrusting = place.client(&node, &["get", "k"]);
    assert_eq!(untrusting.status.code(), Some(4), "{}", text(&untrusting.stderr));
    assert!(text(&untrusting.stderr).contains("certificate"), "{}", text(&untrusting.stderr));
    drop(silent);
}

/// Goal: every command trusts a self-signed certificate that is given as the CA. A write to a server that it does not
/// trust is not sent, so its outcome is known.
#[test]
fn a_self_signed_certificate_is_its_own_authority() {
    let place = Place::new();
    let key = rcgen::KeyPair::generate().expect("a key");
    let mut params = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).expect("a name");
    // As `openssl req -x509` does.
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let certificate = params.self_signed(&key).expect("a certificate").pem();
    fs::write(place.file("cert"), &certificate).expect("it can be written");
    fs::write(place.file("key"), key.serialize_pem()).expect("it can be written");
    let node = place.start(&[]);

    let untrusting = place.client(&node, &["set", "k", "v"]);
    let complaint = text(&untrusting.stderr);
    assert_eq!(untrusting.status.code(), Some(4), "{complaint}");
    assert!(complaint.contains("the TLS handshake failed: invalid peer certificate"), "{complaint}");

    fs::write(place.file("ca"), certificate).expect("it can be written");
    done(&place.client(&node, &["set", "k", "v", "--if-absent"]));
    assert_eq!(done(&place.client(&node, &["get", "k"])), "v");
    done(&place.client(&node, &["bench", "--requests", "10", "--connections", "1"]));
}

/// Goal: a certificate that was exchanged is in force without a restart; one that does not fit its key changes nothing.
#[test]
fn a_new_certificate_needs_no_restart() {
    let place = Place::new();
    let mut node = place.start(&[]);
    done(&place.client(&node, &["set", "k", "v"]));
    let next = Authority::new();
    next.give(&place.file("cert"), &place.file("other-key"));
    let wrong = node.wait_for("the new certificate for clients is unusable; the previous one stays in use");
    assert!(wrong["error"].as_str().is_some_and(|error| error.contains("key does not match")), "{wrong}");
    assert_eq!(done(&place.client(&node, &["get", "k"])), "v", "the former one holds");

    fs::rename(place.file("other-key"), place.file("key")).expect("it can be moved");
    node.wait_for("the certificate for clients was rotated");
    fs::write(place.file("ca"), &next.pem).expect("it can be written");
    assert_eq!(done(&place.client(&node, &["get", "k"])), "v");
}

/// Goal: if an authority for clients is set, the node serves only clients with a certificate from it.
#[test]
fn clients_show_a_certificate_where_one_is_asked_for() {
    let place = Place::new();
    let ca = place.name("ca");
    let node = place.start(&[("http.tls_client_ca_file", &ca)]);
    let (cert, key) = (place.file("client"), place.file("client-key"));
    let shown = |cert: &Path, key: &Path| {
        let own =
            ["--cert", &cert.display().to_string(), "--key", &key.display().to_string()].map(str::to_owned);
        let own: Vec<&str> = own.iter().map(String::as_str).collect();
        place.client(&node, &[&["set", "k", "v"], &own[..]].concat())
    };
    place.authority.give(&cert, &key);
    done(&shown(&cert, &key));
    let none = place.client(&node, &["get", "k"]);
    assert!(matches!(none.status.code(), Some(4)), "{}", text(&none.stderr));
    Authority::new().give(&cert, &key);
    assert!(!shown(&cert, &key).status.success());
}

/// Goal: Redis clients have the same, and the end of each certificate is a metric.
#[test]
fn redis_clients_come_by_tls_too() {
    let place = Place::new();
    let (cert, key) = (place.name("cert"), place.name("key"));
    let mut node = place.start(&[
        ("resp.listen", "127.0.0.1:0"),
        ("resp.tls_cert_file", &cert),
        ("resp.tls_key_file", &key),
        ("ops.listen", "127.0.0.1:0"),
    ]);
    let address = |line: serde_json::Value| line["address"].as_str().expect("an address").to_owned();
    let (resp, ops) = (address(node.wait_for("resp listens")), address(node.wait_for("ops listens")));
    let (url, ca) = (format!("rediss://{resp}"), place.name("ca"));
    let run =
        ["bench", "--protocol", "resp", "--pipeline", "8", "--requests", "400", "--url", &url, "--ca", &ca];
    done(&program(&run).output().expect("the program runs"));

    let metrics = eventually("metrics", || {
        let response = crate::harness::http::Connection::try_open(ops.parse().ok()?)?.try_send(
            "GET",
            "/metrics",
            &[],
            b"",
        )?;
        Some(text(&response.body))
    });
    for listener in ["http", "resp"] {
        let label = format!("listener=\"{listener}\"");
        let is_its = |line: &&str| {
            line.starts_with("kvorum_tls_certificate_expiry_timestamp_seconds") && line.contains(&label)
        };
        let series = metrics.lines().find(is_its).expect("a series of its own");
        let expiry = series.rsplit(' ').next().and_then(|value| value.parse::<f64>().ok());
        assert!(expiry.is_some_and(|at| at > 1.7e9), "{series}");
    }
}

/// Goal: a generated certificate serves clients and members alike. It stays as long as it is valid. If it is
/// missing, the same authority issues a new one.
#[test]
fn certificates_that_the_program_makes_can_be_used() {
    let place = Place::new();
    let tls = place.name("tls");
    let make = || done(&program(&["generate", "certificates", &tls]).output().expect("the program runs"));
    assert!(make().contains("a new certificate for localhost, 127.0.0.1"));
    let of = |name: &str| fs::read(place.file("tls").join(name)).expect("it is there");
    let first = (of("ca.pem"), of("cert.pem"));
    assert!(make().contains("stays"));
    assert_eq!(first, (of("ca.pem"), of("cert.pem")));
    let renew = ["generate", "certificates", &tls, "--renew", "--host", "localhost,127.0.0.1,kv.example.com"];
    assert!(done(&program(&renew).output().expect("the program runs")).contains("kv.example.com"));
    let second = of("cert.pem");
    assert!(first.0 == of("ca.pem") && first.1 != second);
    fs::remove_file(place.file("tls").join("cert.pem")).expect("it is there");
    make();
    assert!(first.0 == of("ca.pem") && second != of("cert.pem"));
    for (name, used) in [("ca.pem", "ca"), ("cert.pem", "cert"), ("key.pem", "key")] {
        fs::write(place.file(used), of(name)).expect("it can be written");
    }
    let node = place.start(&[]);
    done(&place.client(&node, &["set", "k", "v"]));
}

/// Goal: a node whose certificate cannot be used does not start, and says which file is wrong.
#[test]
fn a_certificate_without_its_key_is_refused_at_the_start() {
    let place = Place::new();
    Authority::new().give(&place.file("other"), &place.file("key"));
    let (cert, key) = (place.name("cert"), place.name("key"));
    let files = [("http.tls_cert_file", &*cert), ("http.tls_key_file", &key)];
    let refused =
        Node::try_start(Command::new(PROGRAM), &place.file("data"), &files).err().expect("it is wrong");
    assert_eq!(refused.status, Some(78), "{}", refused.said);
    assert!(refused.said.contains(&format!("{key}: the key does not match {cert}")), "{}", refused.said);
    let half = [("http.tls_cert_file", &*cert)];
    let refused =
        Node::try_start(Command::new(PROGRAM), &place.file("data"), &half).err().expect("it is wrong");
    assert_eq!(refused.status, Some(78), "{}", refused.said);
}
