//! The caller of an operation, for the code and for the OpenAPI document.

use poem::{Request, RequestBody};
use poem_openapi::registry::{MetaSecurityScheme, Registry};
use poem_openapi::{ApiExtractor, ApiExtractorType, ExtractParamOptions};

use super::cookies::SESSION;
use crate::service::{Caller, Requester};

/// The document's names for the two ways to authenticate.
const SCHEMES: [&str; 2] = ["token", "session"];

impl<'a> ApiExtractor<'a> for Caller {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::SecurityScheme];

    type ParamType = ();
    type ParamRawType = ();

    fn register(registry: &mut Registry) {
        let blank = || MetaSecurityScheme {
            ty: "http",
            description: None,
            name: None,
            key_in: None,
            scheme: None,
            bearer_format: None,
            flows: None,
            openid_connect_url: None,
        };
        let [token, session] = SCHEMES;
        registry.create_security_scheme(
            token,
            MetaSecurityScheme {
                description: Some(
                    "API token from `kvorum token create` or `POST /v1/auth/tokens`. Required once users exist.",
                ),
                scheme: Some("bearer"),
                ..blank()
            },
        );
        registry.create_security_scheme(
            session,
            MetaSecurityScheme {
                ty: "apiKey",
                description: Some("Browser session cookie, set by `POST /v1/auth/login`."),
                name: Some(SESSION),
                key_in: Some("cookie"),
                ..blank()
            },
        );
    }

    fn security_schemes() -> Vec<&'static str> {
        SCHEMES.to_vec()
    }

    /// As long as there is no user, callers need no credentials.
    fn has_security_fallback() -> bool {
        true
    }

    async fn from_request(
        request: &'a Request,
        _body: &mut RequestBody,
        _options: ExtractParamOptions<()>,
    ) -> poem::Result<Caller> {
        // The router puts the caller there. The default is an anonymous one, who may do nothing once there are users.
        Ok(request.extensions().get::<Caller>().cloned().unwrap_or_default())
    }
}

impl<'a> ApiExtractor<'a> for Requester {
    const TYPES: &'static [ApiExtractorType] = Caller::TYPES;

    type ParamType = ();
    type ParamRawType = ();

    fn register(registry: &mut Registry) {
        Caller::register(registry);
    }

    fn security_schemes() -> Vec<&'static str> {
        Caller::security_schemes()
    }

    fn has_security_fallback() -> bool {
        Caller::has_security_fallback()
    }

    async fn from_request(
        request: &'a Request,
        _body: &mut RequestBody,
        _options: ExtractParamOptions<()>,
    ) -> poem::Result<Requester> {
        Ok(Requester::of(request.extensions().get(), request.extensions().get()))
    }
}
