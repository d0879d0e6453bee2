//! The API server, as a pod reaches it with the token of its service account.
//!
//! Kubernetes exchanges token and authorities while the pod runs, so each call reads them again.

use std::sync::Arc;
use std::time::Duration;

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use hyper::http::request::{Builder, Request};
use hyper::{Method, StatusCode};
use serde_json::{Value, json};

use super::{Config, Pod};
use crate::platform::disk::Disk;
use crate::platform::http_client::{HttpClient, Options, Tls};
use crate::platform::text;

/// Longest time for an answer.
const ANSWER: Duration = Duration::from_secs(5);

/// Longest answer that is read. Objects have at most 1.5 MiB.
const MAX_ANSWER_BYTES: usize = 4 << 20;

const SETTINGS_ANNOTATION: &str = "kvorum-settings";

/// The API server and this pod's way to it.
#[derive(Clone, Debug)]
pub struct ApiServer {
    disk: Arc<dyn Disk>,
    address: String,
    config: Config,
}

impl ApiServer {
    /// The API server at this host and port. Kubernetes gives them to each container as `KUBERNETES_SERVICE_HOST` and
    /// `KUBERNETES_SERVICE_PORT`.
    pub fn new(disk: Arc<dyn Disk>, config: Config, host: &str, port: &str) -> ApiServer {
        let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
        ApiServer { disk, address: format!("https://{host}:{port}"), config }
    }

    /// The API server of the cluster that this process runs in.
    ///
    /// # Errors
    /// The process does not run in a pod.
    pub(crate) fn of_this_process(disk: Arc<dyn Disk>, config: Config) -> Result<ApiServer, String> {
        let variable =
            |name: &str| std::env::var(name).map_err(|_| format!("{name} is not set: is this a pod?"));
        let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
        Ok(ApiServer::new(disk, config, &host, &port))
    }

    /// Whether scaling has made a pod one too many: [`Pod::is_surplus`].
    ///
    /// # Errors
    /// The API server gives no clear answer.
    pub async fn is_surplus(&self, pod: &Pod, may_all_go: bool) -> Result<bool, String> {
        pod.is_surplus(&self.stateful_set(pod).await?, may_all_go)
    }

    /// The uid of a pod's StatefulSet. An upgrade keeps it, and a reinstall does not.
    pub(crate) async fn stateful_set_uid(&self, pod: &Pod) -> Option<String> {
        Some(self.stateful_set(pod).await.ok()?["metadata"]["uid"].as_str()?.to_owned())
    }

    /// The text of the settings file that a pod's StatefulSet carries.
    pub(crate) async fn settings_file(&self, pod: &Pod) -> Result<String, String> {
        let set = self.stateful_set(pod).await?;
        let text = set["metadata"]["annotations"][SETTINGS_ANNOTATION].as_str().map(str::to_owned);
        text.ok_or_else(|| format!("the StatefulSet {} has no annotation {SETTINGS_ANNOTATION}", pod.set))
    }

    async fn stateful_set(&self, pod: &Pod) -> Result<Value, String> {
        let path = format!("/apis/apps/v1/namespaces/{}/statefulsets/{}", self.namespace()?, pod.set);
        self.call(Request::builder().method(Method::GET), &path, String::new()).await
    }

    /// Gives a pod a label.
    ///
    /// # Errors
    /// The API server refuses, or does not answer.
    pub async fn label(&self, pod: &Pod, label: &str, value: bool) -> Result<(), String> {
        let path = format!("/api/v1/namespaces/{}/pods/{}", self.namespace()?, pod.name());
        let patch = json!({ "metadata": { "labels": { label: value.to_string() } } });
        let request =
            Request::builder().method(Method::PATCH).header(CONTENT_TYPE, "application/merge-patch+json");
        self.call(request, &path, patch.to_string()).await.map(|_| ())
    }

    fn namespace(&self) -> Result<String, String> {
        self.read("namespace")
    }

    fn read(&self, name: &str) -> Result<String, String> {
        let path = self.config.account_dir.join(name);
        let bytes = text::read(self.disk.as_ref(), &path).map_err(|error| error.to_string());
        bytes.and_then(|bytes| text::token(&bytes)).map_err(|error| format!("{}: {error}", path.display()))
    }

    async fn call(&self, request: Builder, path: &str, body: String) -> Result<Value, String> {
        let token = self.read("token")?;
        let request = request
            .uri(format!("{}{path}", self.address))
            .header(ACCEPT, "application/json")
            .header(AUTHORIZATION, format!("Bearer {token}"))
            .body(Full::new(Bytes::from(body)))
            .map_err(|error| format!("cannot query the API server: {error}"))?;
        let response = self.client()?.send(request).await;
        let response = response.map_err(|error| format!("no response from the API server: {error}"))?;
        let status = response.status();
        let answer: Value = serde_json::from_slice(&response.into_body().to_bytes()).unwrap_or_default();
        match status {
            StatusCode::OK => Ok(answer),
            status => Err(format!(
                "the API server returned {status}: {}",
                answer["message"].as_str().unwrap_or_default()
            )),
        }
    }

    fn client(&self) -> Result<HttpClient, String> {
        let ca_file = self.config.account_dir.join("ca.crt");
        HttpClient::new(&Options {
            tls: Some(Tls { disk: self.disk.as_ref(), ca_file: Some(&ca_file), identity: None }),
            is_http2: false,
            timeout: ANSWER,
            idle_timeout: ANSWER,
            max_response_bytes: MAX_ANSWER_BYTES,
        })
    }
}
