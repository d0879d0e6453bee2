//! Checks that poem's router does not make: 405 with `Allow`, and refusing parameters and headers that an operation
//! would ignore, so that it would not do what the client wants. They use the paths of the OpenAPI document.

use poem::http::{HeaderMap, HeaderName, Method, header};
use poem::{Request, Result};
use poem_openapi::OpenApi;
use poem_openapi::registry::{MetaOperation, MetaParamIn};

use crate::api::http::api::operations::is_upstash;
use crate::api::http::codec::{Coding, Refusal, pairs, title};
use crate::platform::text::percent;

/// The names of commands in metrics, and the operations behind each. The service's own counts have the same names.
const COMMANDS: [(&str, &[&str]); 14] = [
    ("get", &["getKey", "headKey"]),
    ("set", &["putKey"]),
    ("delete", &["deleteKey"]),
    ("incr", &["incrKey"]),
    ("ttl", &["getKeyTtl"]),
    ("expire", &["putKeyTtl"]),
    ("persist", &["deleteKeyTtl"]),
    ("scan", &["scanKeys"]),
    ("clear", &["clearKeys"]),
    ("batch", &["batch"]),
    ("command", &["runCommand", "upstashCommand", "upstashPipeline", "upstashTransaction"]),
    ("watch", &["watch", "getChanges", "upstashSubscribe", "upstashPsubscribe"]),
    ("delete-prefix", &["prefixDelete"]),
    ("other", &[]),
];

/// The place of `get` among the commands.
pub(super) const GET: usize = 0;

/// The place of `set`.
pub(super) const SET: usize = 1;

/// The place of everything that is not about keys.
pub(super) const OTHER: usize = COMMANDS.len() - 1;

/// The names of all commands, in order.
pub(super) fn commands() -> [&'static str; COMMANDS.len()] {
    COMMANDS.map(|(name, _)| name)
}

/// The name of a command; `None` for [`OTHER`].
pub(super) fn command_name(command: usize) -> Option<&'static str> {
    COMMANDS[..OTHER].get(command).map(|(name, _)| *name)
}

/// The paths of an API.
pub(super) struct Routes(Vec<Route>);

struct Route {
    /// The whole path, if it has no parameter. Comparing it is faster than splitting.
    literal: Option<String>,
    segments: Vec<String>,
    operations: Vec<Operation>,
}

/// An operation.
pub(super) struct Operation {
    method: Method,
    /// Its path as the OpenAPI document has it, such as `/v1/kv/{key}`.
    pub(super) route: String,
    /// Its place among the commands.
    pub(super) command: usize,
    /// Whether it belongs to Upstash's protocol.
    pub(super) is_upstash: bool,
    /// The names of its query parameters.
    query: Vec<String>,
    /// The names of its headers, in lower case.
    headers: Vec<String>,
}

impl Routes {
    /// The paths of `A`.
    pub(super) fn of<A: OpenApi>() -> Routes {
        let paths = A::meta().into_iter().flat_map(|api| api.paths);
        Routes(
            paths
                .map(|path| Route {
                    literal: Some(path.path.clone()).filter(|path| !path.contains('{')),
                    segments: path.path.split('/').map(str::to_owned).collect(),
                    operations: path
                        .operations
                        .iter()
                        .map(|known| Operation::of(&path.path, known))
                        .collect(),
                })
                .collect(),
        )
    }

    /// The methods that a path knows, as `Allow` has them; `None` if there is no such path.
    pub(super) fn allow(&self, path: &str) -> Option<String> {
        let mut allow = Vec::new();
        for Operation { method, .. } in self.operations(path) {
            allow.push(method.as_str());
            if method == Method::GET {
                allow.push("HEAD");
            }
        }
        allow.sort_unstable();
        allow.dedup();
        if allow.is_empty() { None } else { Some(allow.join(", ")) }
    }

    /// The operation that is asked for.
    pub(super) fn operation(&self, request: &Request) -> Option<&Operation> {
        let (method, path) = (request.method(), request.uri().path());
        let find = |wanted: &Method| self.operations(path).find(|known| known.method == wanted);
        find(method).or_else(|| if method == Method::HEAD { find(&Method::GET) } else { None })
    }

    fn operations(&self, path: &str) -> impl Iterator<Item = &Operation> {
        self.0.iter().filter(move |route| route.matches(path)).flat_map(|route| &route.operations)
    }
}

impl Operation {
    fn of(route: &str, known: &MetaOperation) -> Operation {
        let names = |place: MetaParamIn| {
            let params = known.params.iter().filter(move |param| param.in_type == place);
            params.map(|param| param.name.clone())
        };
        let id = known.operation_id.unwrap_or_default();
        Operation {
            method: known.method.clone(),
            route: route.to_owned(),
            command: COMMANDS.iter().position(|(_, ids)| ids.contains(&id)).unwrap_or(OTHER),
            is_upstash: is_upstash(id),
            query: names(MetaParamIn::Query).collect(),
            headers: names(MetaParamIn::Header).map(|name| name.to_ascii_lowercase()).collect(),
        }
    }

    /// Refuses unknown parameters, preconditions that the operation ignores, and forms of web pages.
    pub(super) fn check(&self, request: &Request) -> Result<(), Refusal> {
        self.check_parameters(request)?;
        self.check_media_type(request.headers())
    }

    /// As [`Operation::check`], for any media type.
    pub(super) fn check_parameters(&self, request: &Request) -> Result<(), Refusal> {
        self.check_query(request)?;
        self.check_conditions(request.headers())
    }

    /// Refuses the preconditions that a write does not heed: it would be done where they do not hold.
    fn check_conditions(&self, headers: &HeaderMap) -> Result<(), Refusal> {
        if matches!(self.method, Method::GET | Method::HEAD) {
            return Ok(());
        }
        let is_heeded = |name: &HeaderName| self.headers.iter().any(|known| known == name.as_str());
        let names = [header::IF_MATCH, header::IF_NONE_MATCH];
        match names.iter().find(|name| headers.contains_key(*name) && !is_heeded(name)) {
            Some(name) => {
                Err(Refusal::invalid(format!("this operation does not support the {} header", title(name))))
            }
            None => Ok(()),
        }
    }

    /// Refuses forms of web pages, which a browser sends for any page without asking, and whatever else is no document. Here
    /// also where there is no body to be read; that there is a type is asked where a body is.
    fn check_media_type(&self, headers: &HeaderMap) -> Result<(), Refusal> {
        if self.method == Method::POST && headers.contains_key(header::CONTENT_TYPE) {
            Coding::of_body(headers)?;
        }
        Ok(())
    }

    /// Refuses query parameters that the operation does not know, and names that come twice.
    fn check_query(&self, request: &Request) -> Result<(), Refusal> {
        let Some(query) = request.uri().query() else { return Ok(()) };
        let known = &self.query;
        let mut seen = Vec::new();
        for (name, _) in pairs(query) {
            let Some(name) = percent::decode_text(name) else {
                return Err(Refusal::invalid("a query parameter is not valid percent-encoded UTF-8"));
            };
            if !known.contains(&name) {
                let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
                return Err(Refusal::invalid(format!(
                    "unknown query parameter; allowed parameters: {known}"
                )));
            }
            if seen.contains(&name) {
                return Err(Refusal::invalid(format!("duplicate query parameter {name}")));
            }
            seen.push(name);
        }
        Ok(())
    }
}

impl Route {
    fn matches(&self, path: &str) -> bool {
        if let Some(literal) = &self.literal {
            return path == literal;
        }
        let mut segments = path.split('/');
        let all = self.segments.iter().all(|wanted| {
            segments.next().is_some_and(|segment| {
                if wanted.starts_with('{') { !segment.is_empty() } else { segment == wanted }
            })
        });
        all && segments.next().is_none()
    }
}
