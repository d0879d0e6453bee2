//! Configures the client of a bucket from the `AWS_*` variables.

use std::collections::BTreeMap;
use std::time::Duration;

use hyper::Uri;
use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum};
use object_store::{BackoffConfig, RetryConfig};

use super::transport::Transport;
use crate::platform::http_client::cause;
use crate::platform::text::parse_millis;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_RETRIES: usize = 4;

/// R2 and Google Cloud Storage allow one write a second to a name.
const BACKOFF: BackoffConfig =
    BackoffConfig { init_backoff: Duration::from_secs(1), max_backoff: Duration::from_secs(2), base: 2.0 };

/// Each of these sets of variables is a source of credentials.
const CREDENTIALS: [&[&str]; 4] = [
    &["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"],
    &["AWS_ROLE_ARN", "AWS_WEB_IDENTITY_TOKEN_FILE"],
    &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
    &["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"],
];

const NO_CREDENTIALS: &str = "no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_ROLE_ARN and \
     AWS_WEB_IDENTITY_TOKEN_FILE, or AWS_EC2_METADATA_DISABLED=false for the role of an EC2 instance";

type Variables = BTreeMap<String, String>;

/// Sends no request.
pub(super) fn client(bucket: &str, checksum: Option<Checksum>) -> Result<AmazonS3, String> {
    let variables: Variables = std::env::vars_os()
        .filter_map(|(name, value)| {
            Some((name.into_string().ok()?, crate::platform::text::trim(value.to_str()?).to_owned()))
        })
        .filter(|(name, value)| name.starts_with("AWS_") && !value.is_empty())
        .collect();
    check(&variables)?;
    let timeout = variables
        .get("AWS_TIMEOUT")
        .map_or(Ok(DEFAULT_TIMEOUT), |text| parse_millis(text).map(Duration::from_millis));
    let timeout = timeout.map_err(|_| "AWS_TIMEOUT: expected a duration, such as 30s")?;
    let mut builder = AmazonS3Builder::new();
    if let Some(checksum) = checksum {
        builder = builder.with_checksum_algorithm(checksum);
    }
    for (name, value) in &variables {
        if let Ok(key) = name.to_ascii_lowercase().parse() {
            builder = builder.with_config(key, value);
        }
    }
    builder
        .with_bucket_name(bucket)
        .with_allow_http(
            variables.get("AWS_ALLOW_HTTP").is_none_or(|value| !value.eq_ignore_ascii_case("false")),
        )
        // A request that has timed out is repeated once.
        .with_retry(RetryConfig {
            max_retries: MAX_RETRIES,
            retry_timeout: timeout.saturating_mul(2),
            backoff: BACKOFF,
        })
        .with_http_connector(Transport { timeout, ca_file: variables.get("AWS_CA_BUNDLE").map(Into::into) })
        .build()
        .map_err(|error| cause(&error))
}

fn check(variables: &Variables) -> Result<(), String> {
    // The library would ask the metadata service, whatever the endpoint is.
    let uses_metadata =
        variables.get("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("false"));
    if !uses_metadata
        && !CREDENTIALS.iter().any(|names| names.iter().all(|name| variables.contains_key(*name)))
    {
        return Err(NO_CREDENTIALS.to_owned());
    }
    let is_endpoint = |uri: Uri| {
        matches!(uri.scheme_str(), Some("http" | "https"))
            && uri.host().is_some_and(|host| {
                !host.is_empty() && (uri.port().is_some() || uri.authority().is_some_and(|all| all == host))
            })
    };
    for (name, value) in variables {
        if name.starts_with("AWS_ENDPOINT") && (value.contains('@') || !value.parse().is_ok_and(is_endpoint))
        {
            return Err(format!("{name}: expected https://HOST[:PORT] or http://HOST[:PORT]"));
        }
        let is_in_header = ["_KEY_ID", "_TOKEN", "_REGION"].iter().any(|ending| name.ends_with(ending));
        if is_in_header && !value.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(format!("{name} has a space, a line break or a character outside ASCII"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_metadata_service_needs_a_request_for_it() {
        let checked = |pairs: &[(&str, &str)]| {
            check(&pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect())
        };
        assert_eq!(checked(&[]), Err(NO_CREDENTIALS.to_owned()));
        assert_eq!(
            checked(&[("AWS_ROLE_ARN", "r"), ("AWS_EC2_METADATA_DISABLED", "true")]),
            Err(NO_CREDENTIALS.to_owned())
        );
        assert_eq!(checked(&[("AWS_EC2_METADATA_DISABLED", "false")]), Ok(()));
    }
}
