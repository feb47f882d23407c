//! Sends data to the collector or the webhook. No error contains the path of the URL, which can be a password.
use std::error::Error;
use std::net::IpAddr;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use minicloud_core::limits::MONITORING_URL_BYTES_MAX;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTracePartialSuccess;
use percent_encoding::percent_decode_str;
use prost::Message;
use reqwest::header::{CONTENT_TYPE, HeaderMap, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Client, Response, Url};

use crate::limits::{POST_ANSWER_BYTES_MAX, POST_REASON_CHARS_MAX, POST_TIMEOUT};
use crate::text::printable;

const USER_AGENT: &str = concat!("minicloud/", env!("CARGO_PKG_VERSION"));
/// A shorter part of a URL or a header is no secret.
const SECRET_BYTES_MIN: usize = 4;

/// A client for one server.
pub struct Poster {
    client: Client,
    /// The values of the headers.
    secrets: Vec<String>,
}

#[derive(Debug)]
pub struct Failure {
    pub reason: String,
    /// `None` if the server has not answered.
    pub status: Option<u16>,
    /// How long the server wants no further request.
    pub retry_after: Option<Duration>,
}

/// Checks a URL that a user has given for `flag`.
pub fn parse_url(flag: &str, text: &str) -> Result<Url, String> {
    if text.len() > MONITORING_URL_BYTES_MAX {
        return Err(format!(
            "the URL for {flag} is too long: the maximum is {MONITORING_URL_BYTES_MAX} bytes"
        ));
    }
    let has_scheme = ["http://", "https://"]
        .iter()
        .any(|scheme| text.trim().to_ascii_lowercase().starts_with(scheme));
    let problem = match Url::parse(text.trim()) {
        _ if !has_scheme => "use one that starts with http:// or https://, or 'off'".to_owned(),
        Ok(url) if url.port() == Some(0) => "invalid port number".to_owned(),
        Ok(url) => return Ok(url),
        Err(error) => error.to_string(),
    };
    Err(format!("invalid URL for {flag}: {problem}"))
}

impl Poster {
    pub async fn new(url: &Url, headers: HeaderMap) -> Result<Poster, String> {
        let values = headers
            .values()
            .map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned());
        let secrets = values.collect();
        let mut builder = Client::builder()
            .user_agent(USER_AGENT)
            .default_headers(headers)
            .redirect(Policy::none())
            .timeout(POST_TIMEOUT);

        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        if host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback()) {
            builder = builder.no_proxy();
        }
        if url.scheme() == "http" {
            builder = builder.tls_certs_only([]);
        }

        // This reads the root certificates of the system from the disk.
        let built = tokio::task::spawn_blocking(move || builder.build()).await;
        let client = built.map_err(|error| error.to_string())?;
        let client = client.map_err(|error| root_cause(&error))?;
        Ok(Poster { client, secrets })
    }

    pub async fn post(&self, url: &Url, content_type: &str, body: Bytes) -> Result<(), Failure> {
        self.exchange(url, content_type, body).await.map(drop)
    }

    /// Returns the start of the body of a successful response.
    pub(crate) async fn exchange(
        &self,
        url: &Url,
        content_type: &str,
        body: Bytes,
    ) -> Result<Vec<u8>, Failure> {
        let request = self
            .client
            .post(url.clone())
            .header(CONTENT_TYPE, content_type);
        let origin = url.origin().ascii_serialization();
        let mut response = request.body(body).send().await.map_err(|error| Failure {
            reason: format!(
                "cannot reach {origin}: {}",
                root_cause(&error.without_url())
            ),
            status: None,
            retry_after: None,
        })?;

        let mut answer = Vec::new();
        while answer.len() < POST_ANSWER_BYTES_MAX
            && let Ok(Some(piece)) = response.chunk().await
        {
            answer.extend_from_slice(&piece);
        }

        let status = response.status();
        if status.is_success() {
            return Ok(answer);
        }
        let said = self.quoted(url, &text_of(&response, &answer));
        Err(Failure {
            reason: format!("{origin} answers with the status {status}{said}"),
            status: Some(status.as_u16()),
            retry_after: retry_after(response.headers(), SystemTime::now()),
        })
    }

    /// Returns a text of the server after a colon, or nothing. Servers often repeat the path or the token.
    pub(crate) fn quoted(&self, url: &Url, text: &str) -> String {
        let parts = [
            url.path(),
            url.query().unwrap_or_default(),
            url.username(),
            url.password().unwrap_or_default(),
        ];
        let parts = parts
            .into_iter()
            .chain(self.secrets.iter().map(String::as_str));
        let mut secrets = Vec::new();
        for word in parts.flat_map(|part| part.split(['/', '&', '=', ' '])) {
            secrets.extend([
                word.to_owned(),
                percent_decode_str(word).decode_utf8_lossy().into_owned(),
            ]);
        }
        secrets.retain(|word| !matches!(word.as_str(), "traces" | "metrics" | "logs"));
        secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));

        let mut text = text.to_owned();
        for secret in secrets
            .iter()
            .filter(|secret| secret.len() >= SECRET_BYTES_MIN)
        {
            text = text.replace(secret, "...");
        }
        let text = Vec::from_iter(printable(&text).split_whitespace()).join(" ");
        match text.is_empty() {
            true => text,
            false => format!(": {text:.POST_REASON_CHARS_MAX$}"),
        }
    }
}

/// Returns the message in the body of an error. A page for browsers has none that is worth showing.
fn text_of(response: &Response, body: &[u8]) -> String {
    let kind = response.headers().get(CONTENT_TYPE);
    match kind.map_or(&b""[..], |kind| kind.as_bytes()) {
        kind if kind.starts_with(b"text/html") => String::new(),
        // OTLP sends a `google.rpc.Status`, which starts with the same two fields.
        b"application/x-protobuf" => {
            ExportTracePartialSuccess::decode(body)
                .unwrap_or_default()
                .error_message
        }
        _ => String::from_utf8_lossy(body).into_owned(),
    }
}

/// The header has seconds or a date (RFC 9110, section 10.2.3).
fn retry_after(headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    match text.parse() {
        Ok(seconds) => Some(Duration::from_secs(seconds)),
        Err(_) => httpdate::parse_http_date(text)
            .ok()?
            .duration_since(now)
            .ok(),
    }
}

fn root_cause(error: &(dyn Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| (*error).source());
    causes.last().unwrap_or(error).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_names_its_pause_in_seconds_or_as_a_date() {
        let pause = |text: &str| {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, text.parse().unwrap())]);
            retry_after(&headers, SystemTime::UNIX_EPOCH).map(|pause| pause.as_secs())
        };
        let texts = ["8", "Thu, 01 Jan 1970 00:01:00 GMT", "soon", "-1"];
        assert_eq!(texts.map(pause), [Some(8), Some(60), None, None]);
    }
}
