//! [`Settings`]: reads and checks the variables `OTEL_*` before anything starts.
//!
//! Names and meanings are those of the OpenTelemetry specification ("Environment Variable Specification",
//! "Protocol Exporter"). Two defaults differ: one request in a hundred is traced, not every one. And the
//! protocol is gRPC if the port of the endpoint is 4317.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use hyper::http::Uri;
use opentelemetry_sdk::trace::Sampler;

use super::variables::{Variables, pairs};

/// The standard port for gRPC.
const GRPC_PORT: u16 = 4_317;

/// Share of requests that are traced unless `OTEL_TRACES_SAMPLER` says otherwise.
const DEFAULT_RATIO: f64 = 0.01;

/// The timeout that 0, "no limit", stands for. A receiver that hangs must not end the export for good.
const LONG_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Exporters of the specification that Kvorum lacks.
const OTHER_EXPORTERS: [&str; 6] = ["console", "jaeger", "logging", "otlp/stdout", "prometheus", "zipkin"];

const LIST: &str = "a list such as name=value,other=value";

/// Whether a signal is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Switch {
    /// Only if the variables `OTEL_*` name an endpoint for it.
    #[default]
    Auto,
    /// Yes; to this machine if no variable names an endpoint.
    On,
    /// No.
    Off,
}

impl FromStr for Switch {
    type Err = String;

    fn from_str(name: &str) -> Result<Switch, String> {
        match name {
            "auto" => Ok(Switch::Auto),
            "on" => Ok(Switch::On),
            "off" => Ok(Switch::Off),
            _ => Err("expected auto, on or off".to_owned()),
        }
    }
}

/// The signals that are sent, and their receivers.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    pub(super) traces: Option<Target>,
    pub(super) metrics: Option<Target>,
    /// Attributes of all telemetry. They override the node's own.
    pub(super) resource: BTreeMap<String, String>,
    pub(super) sampling: Sampling,
    pub(super) batching: Batching,
    /// Time from one report of metrics to the next.
    pub(super) interval: Duration,
    /// Whether counters and histograms report their change since the last report.
    pub(super) is_delta: bool,
    warnings: Vec<String>,
}

/// The choice of the requests that are traced.
#[derive(Clone, Debug)]
pub(super) struct Sampling(pub(super) Sampler);

impl Default for Sampling {
    fn default() -> Sampling {
        Sampling(Sampler::ParentBased(Box::new(Sampler::TraceIdRatioBased(DEFAULT_RATIO))))
    }
}

/// How spans are grouped into messages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Batching {
    /// Most spans that wait.
    pub(super) queue: usize,
    /// Most spans of a message.
    pub(super) most: usize,
    /// How long the first span of a message waits for others.
    pub(super) delay: Duration,
}

impl Default for Batching {
    fn default() -> Batching {
        Batching { queue: 2_048, most: 512, delay: Duration::from_secs(5) }
    }
}

/// The receiver of a signal.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) protocol: Protocol,
    pub(super) uri: Uri,
    pub(super) headers: HeaderMap,
    /// How long the receiver may take for a message.
    pub(super) timeout: Duration,
    pub(super) gzip: bool,
    /// The CAs that sign the receiver's certificate; `None` for those of the machine.
    pub(super) ca_file: Option<PathBuf>,
    /// The client certificate and its key.
    pub(super) client_files: Option<(PathBuf, PathBuf)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    Grpc,
    Http,
}

/// The names of a signal in variables, and its paths for HTTP and gRPC.
struct Names {
    variable: &'static str,
    http: &'static str,
    grpc: &'static str,
}

const TRACES: Names = Names {
    variable: "TRACES",
    http: "/v1/traces",
    grpc: "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
};

const METRICS: Names = Names {
    variable: "METRICS",
    http: "/v1/metrics",
    grpc: "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
};

const NO_LOGS: &str =
    "OTEL_LOGS_EXPORTER is ignored: set log.format to json, and let a collector read the container's log";

impl Settings {
    /// Reads the variables. Empty ones count as missing.
    ///
    /// # Errors
    /// None at present: an unusable value gives a warning and counts as missing.
    pub fn read(
        variables: &[(OsString, OsString)],
        traces: Switch,
        metrics: Switch,
    ) -> Result<Settings, String> {
        let variables = Variables::new(variables);
        let mut settings = Settings::default();
        if !variables.is_true("OTEL_SDK_DISABLED") {
            settings.traces = variables.target(&TRACES, traces);
            settings.metrics = variables.target(&METRICS, metrics);
            let is_local = |exporter: &str| matches!(&*exporter.trim().to_lowercase(), "none" | "console");
            if variables.text("OTEL_LOGS_EXPORTER").is_some_and(|list| !list.split(',').all(is_local)) {
                variables.warn(NO_LOGS.to_owned());
            }
        }
        if settings.is_on() {
            settings.resource = variables.resource();
            settings.sampling = variables.sampling();
            settings.batching = variables.batching();
            settings.interval =
                variables.millis("OTEL_METRIC_EXPORT_INTERVAL", 1).unwrap_or(Duration::from_secs(60));
            settings.is_delta = variables.is_delta();
            // Buckets are fixed, so this only warns about another choice.
            let aggregation = "OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION";
            variables.choice(aggregation, &[("explicit_bucket_histogram", ())]);
        }
        settings.warnings = variables.into_warnings();
        Ok(settings)
    }

    /// Whether anything is sent.
    pub(crate) fn is_on(&self) -> bool {
        self.traces.is_some() || self.metrics.is_some()
    }

    /// Logs one line for each variable that cannot be used.
    pub(crate) fn log_warnings(&self) {
        for reason in &self.warnings {
            tracing::warn!(reason, "an OpenTelemetry variable cannot be used");
        }
    }
}

impl Variables<'_> {
    /// The name of the variable that applies to a signal: its own, or else the common one.
    fn of(&self, names: &Names, what: &str) -> String {
        let own = format!("OTEL_EXPORTER_OTLP_{}_{what}", names.variable);
        if self.has(&own) { own } else { format!("OTEL_EXPORTER_OTLP_{what}") }
    }

    /// Whether the list of exporters for a signal has OTLP. `None` if it names no known exporter.
    fn wants_otlp(&self, names: &Names) -> Option<bool> {
        let name = format!("OTEL_{}_EXPORTER", names.variable);
        let list = self.text(&name)?.to_lowercase();
        let list: Vec<_> = list.split(',').map(str::trim).collect();
        let is_supported = |exporter: &&str| matches!(*exporter, "otlp" | "none");
        if !list.iter().all(is_supported) {
            self.warn(format!("{name} names an unsupported exporter: only otlp and none have an effect"));
        }
        let is_known =
            list.iter().any(|exporter| is_supported(exporter) || OTHER_EXPORTERS.contains(exporter));
        is_known.then(|| list.contains(&"otlp"))
    }

    fn target(&self, names: &Names, switch: Switch) -> Option<Target> {
        let is_on = match switch {
            Switch::Off => false,
            Switch::On => self.wants_otlp(names) != Some(false),
            Switch::Auto => self.wants_otlp(names).unwrap_or_else(|| self.has(&self.of(names, "ENDPOINT"))),
        };
        if !is_on {
            return None;
        }
        let (protocol, uri) = self.endpoint(names)?;
        let timeout = self.millis(&self.of(names, "TIMEOUT"), 0).unwrap_or(Duration::from_secs(10));
        let file = |what| self.text(&self.of(names, what)).map(PathBuf::from);
        let (certificate, key) = (file("CLIENT_CERTIFICATE"), file("CLIENT_KEY"));
        if certificate.is_some() != key.is_some() {
            let name = self.of(names, if key.is_some() { "CLIENT_KEY" } else { "CLIENT_CERTIFICATE" });
            self.warn(format!("{name} is ignored: set both the client certificate and its key"));
        }
        Some(Target {
            protocol,
            uri,
            headers: self.parsed(&self.of(names, "HEADERS"), LIST, headers).unwrap_or_default(),
            timeout: if timeout.is_zero() { LONG_TIMEOUT } else { timeout },
            gzip: self.choice(&self.of(names, "COMPRESSION"), &[("gzip", true), ("none", false)])
                == Some(true),
            ca_file: file("CERTIFICATE"),
            client_files: certificate.zip(key),
        })
    }

    /// `None` if the endpoint is unusable: its data and headers must not go to the default one instead.
    fn endpoint(&self, names: &Names) -> Option<(Protocol, Uri)> {
        let protocols = [("grpc", Protocol::Grpc), ("http/protobuf", Protocol::Http)];
        let chosen = self.choice(&self.of(names, "PROTOCOL"), &protocols);
        let name = self.of(names, "ENDPOINT");
        let scheme = if self.is_true(&self.of(names, "INSECURE")) { "http" } else { "https" };
        let parse = |text: &str| {
            let text = text.strip_prefix("dns:///").unwrap_or(text);
            let has_scheme = text.contains("://");
            let uri: Uri =
                if has_scheme { text.parse() } else { format!("{scheme}://{text}").parse() }.ok()?;
            let by_port = if uri.port_u16() == Some(GRPC_PORT) { Protocol::Grpc } else { Protocol::Http };
            let protocol = chosen.unwrap_or(by_port);
            let is_valid = matches!(uri.scheme_str()?, "http" | "https")
                && !uri.host()?.is_empty()
                && (has_scheme || protocol == Protocol::Grpc && uri.path() == "/");
            is_valid.then_some((protocol, with_path(&uri, names, protocol, name.contains(names.variable))?))
        };
        match chosen {
            _ if self.has(&name) => {
                self.parsed(&name, "a URL such as http://collector:4317; nothing is sent", parse)
            }
            Some(Protocol::Grpc) => parse("http://localhost:4317"),
            _ => parse("http://localhost:4318"),
        }
    }

    fn resource(&self) -> BTreeMap<String, String> {
        let attributes = self.parsed("OTEL_RESOURCE_ATTRIBUTES", LIST, pairs).unwrap_or_default();
        let mut resource = BTreeMap::from_iter(attributes);
        resource.extend(self.text("OTEL_SERVICE_NAME").map(|service| ("service.name".to_owned(), service)));
        resource
    }

    fn sampling(&self) -> Sampling {
        let share = |text: &str| text.parse().ok().filter(|ratio| (0.0..=1.0).contains(ratio));
        let ratio = self.parsed("OTEL_TRACES_SAMPLER_ARG", "a ratio from 0 to 1", share);
        let by_ratio = || Sampler::TraceIdRatioBased(ratio.unwrap_or(DEFAULT_RATIO));
        let by_parent = |root: Sampler| Sampler::ParentBased(Box::new(root));
        let samplers = [
            ("always_on", Sampler::AlwaysOn),
            ("always_off", Sampler::AlwaysOff),
            ("traceidratio", by_ratio()),
            ("parentbased_always_on", by_parent(Sampler::AlwaysOn)),
            ("parentbased_always_off", by_parent(Sampler::AlwaysOff)),
            ("parentbased_traceidratio", by_parent(by_ratio())),
        ];
        Sampling(self.choice("OTEL_TRACES_SAMPLER", &samplers).unwrap_or_else(|| by_parent(by_ratio())))
    }

    fn batching(&self) -> Batching {
        let default = Batching::default();
        let count = |name| {
            let positive = |text: &str| text.parse().ok().filter(|count| (1..=1_000_000).contains(count));
            self.parsed(name, "a number from 1 to 1000000", positive)
        };
        let queue = count("OTEL_BSP_MAX_QUEUE_SIZE").unwrap_or(default.queue);
        let most = count("OTEL_BSP_MAX_EXPORT_BATCH_SIZE").unwrap_or(default.most).min(queue);
        let delay = self.millis("OTEL_BSP_SCHEDULE_DELAY", 1).unwrap_or(default.delay);
        Batching { queue, most, delay }
    }

    fn is_delta(&self) -> bool {
        let choices = [("cumulative", false), ("delta", true), ("lowmemory", true)];
        self.choice("OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE", &choices).unwrap_or(false)
    }
}

fn headers(text: &str) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    for (name, value) in pairs(text)? {
        let mut value = HeaderValue::from_str(&value).ok()?;
        value.set_sensitive(true);
        headers.try_insert(HeaderName::from_str(&name).ok()?, value).ok()?;
    }
    Some(headers)
}

/// The address for the messages of a signal. An HTTP endpoint for this signal alone is already complete.
fn with_path(uri: &Uri, names: &Names, protocol: Protocol, is_own: bool) -> Option<Uri> {
    let base = uri.path().trim_end_matches('/');
    let path = match protocol {
        Protocol::Grpc => names.grpc.to_owned(),
        Protocol::Http if is_own => uri.path_and_query().map_or("/".to_owned(), ToString::to_string),
        Protocol::Http => format!("{base}{}", names.http),
    };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(path.parse().ok()?);
    Uri::from_parts(parts).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(variables: &[(&str, &str)]) -> Result<Settings, String> {
        let variables: Vec<_> = variables.iter().map(|(name, value)| (name.into(), value.into())).collect();
        Settings::read(&variables, Switch::Auto, Switch::Auto)
    }

    fn uris(variables: &[(&str, &str)]) -> [Option<(Protocol, String)>; 2] {
        let settings = read(variables).expect("it makes sense");
        [settings.traces, settings.metrics].map(|target| target.map(|at| (at.protocol, at.uri.to_string())))
    }

    /// Goal: each signal goes to the endpoint of the specification, by the named protocol or the one that
    /// fits the port.
    #[test]
    fn endpoints_are_those_of_the_specification() {
        assert_eq!(uris(&[]), [None, None], "nobody asks for it");
        let [traces, metrics] = uris(&[("OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4317")]);
        assert_eq!(traces, Some((Protocol::Grpc, format!("http://c:4317{}", TRACES.grpc))));
        assert_eq!(metrics, Some((Protocol::Grpc, format!("http://c:4317{}", METRICS.grpc))));
        let [traces, metrics] = uris(&[
            ("OTEL_EXPORTER_OTLP_ENDPOINT", "https://c/otlp/"),
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://t:9/x"),
        ]);
        assert_eq!(traces, Some((Protocol::Http, "http://t:9/x".to_owned())));
        assert_eq!(metrics, Some((Protocol::Http, "https://c/otlp/v1/metrics".to_owned())));
        let endpoint = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4318");
        assert_eq!(uris(&[endpoint, ("OTEL_SDK_DISABLED", "true")]), [None, None]);
        assert!(matches!(uris(&[endpoint, ("OTEL_METRICS_EXPORTER", "none")]), [Some(_), None]));
    }

    #[test]
    fn switches_go_before_endpoints() {
        let named = [(OsString::from("OTEL_EXPORTER_OTLP_ENDPOINT"), OsString::from("http://c:4317"))];
        let off = Settings::read(&named, Switch::Off, Switch::On).expect("it makes sense");
        assert!(off.traces.is_none() && off.metrics.is_some());
        let here = Settings::read(&[], Switch::On, Switch::Off).expect("it makes sense").traces;
        assert_eq!(here.expect("it is on").uri, "http://localhost:4318/v1/traces");
    }

    #[test]
    fn lists_are_decoded() {
        let settings = read(&[
            ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4318"),
            ("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Basic%20eA==, x-scope = a"),
            ("OTEL_RESOURCE_ATTRIBUTES", "service.name=other,deployment.environment.name=test"),
            ("OTEL_SERVICE_NAME", "cache"),
        ]);
        let settings = settings.expect("it makes sense");
        let headers = settings.metrics.expect("it is on").headers;
        assert_eq!(
            (&headers["authorization"], &headers["x-scope"]),
            (&"Basic eA==".parse().unwrap(), &"a".parse().unwrap())
        );
        assert_eq!(settings.resource["service.name"], "cache");
        assert_eq!(settings.resource["deployment.environment.name"], "test");
    }

    /// Goal: an invalid value gives one warning with the name of its variable, and a secret is not repeated.
    #[test]
    fn slips_are_named() {
        let endpoint = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4317");
        for (name, value) in [
            ("OTEL_EXPORTER_OTLP_ENDPOINT", "collector:4318"),
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "ftp://user:secret@c"),
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"),
            ("OTEL_EXPORTER_OTLP_TIMEOUT", "-1"),
            ("OTEL_EXPORTER_OTLP_COMPRESSION", "zstd"),
            ("OTEL_EXPORTER_OTLP_CLIENT_KEY", "key.pem"),
            ("OTEL_EXPORTER_OTLP_HEADERS", "secret"),
            ("OTEL_RESOURCE_ATTRIBUTES", "a=%zz"),
            ("OTEL_TRACES_SAMPLER", "xray"),
            ("OTEL_TRACES_SAMPLER_ARG", "2"),
            ("OTEL_TRACES_EXPORTER", "zipkin"),
            ("OTEL_METRIC_EXPORT_INTERVAL", "1s"),
            ("OTEL_SDK_DISABLED", "1"),
            ("OTEL_LOGS_EXPORTER", "otlp"),
        ] {
            let settings = read(&[endpoint, (name, value)]).expect(name);
            let [warning] = settings.warnings.as_slice() else { panic!("{name}: {:?}", settings.warnings) };
            assert!(warning.starts_with(name) && !warning.contains("secret"), "{warning}");
            let is_off = name.ends_with("_ENDPOINT") || name.ends_with("TRACES_EXPORTER");
            assert_eq!(settings.traces.is_none(), is_off, "{name}");
        }
    }

    /// Goal: a gRPC endpoint without a scheme uses TLS unless it is declared insecure.
    #[test]
    fn grpc_endpoints_need_no_scheme() {
        for (endpoint, insecure, base) in [
            ("c:4317", "", "https://c:4317"),
            ("dns:///c:4317", "TRUE", "http://c:4317"),
            ("https://c:4317", "true", "https://c:4317"),
        ] {
            let [traces, _] =
                uris(&[("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint), ("OTEL_EXPORTER_OTLP_INSECURE", insecure)]);
            assert_eq!(traces, Some((Protocol::Grpc, format!("{base}{}", TRACES.grpc))));
        }
    }
}
