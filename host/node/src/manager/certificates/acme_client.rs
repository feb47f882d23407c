//! The HTTP client for `instant-acme`. It limits the time and size of answers, and reads `Retry-After`.
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures::future::BoxFuture;
use http::header::RETRY_AFTER;
use http::response::Parts;
use http::{HeaderValue, Method, Request, Response, StatusCode, Uri};
use http_body_util::BodyExt;
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient};
use minicloud_core::certificate::Cause;
use minicloud_node_transport::identity::explain_untimely_server;
use parking_lot::Mutex;
use reqwest::RequestBuilder;
use serde_json::Value;

use super::failed::Failed;
use crate::limits::{ACME_ANSWER_BYTES_MAX, ACME_REQUEST_TIMEOUT, ACME_RETRY_AFTER_DEFAULT};

/// RFC 8555, section 6.1, requires one.
const USER_AGENT: &str = concat!("minicloud/", env!("CARGO_PKG_VERSION"));

/// The connections of one attempt. Cheap to clone.
#[derive(Clone)]
pub(super) struct AcmeClient {
    http: reqwest::Client,
    retry_after: Arc<Mutex<Option<Duration>>>,
}

impl AcmeClient {
    /// Without `roots`, this reads the roots of the system from the disk.
    pub(super) fn new(roots: Option<&str>) -> reqwest::Result<AcmeClient> {
        let mut builder = reqwest::Client::builder()
            .https_only(true)
            .user_agent(USER_AGENT)
            .timeout(ACME_REQUEST_TIMEOUT);
        if let Some(roots) = roots.map(minicloud_core::pem::clean_stored) {
            builder =
                builder.tls_certs_only(reqwest::Certificate::from_pem_bundle(roots.as_bytes())?);
        }
        Ok(AcmeClient {
            http: builder.build()?,
            retry_after: Arc::default(),
        })
    }

    /// Returns the delay that the last answer asked for.
    pub(super) fn retry_after(&self) -> Option<Duration> {
        *self.retry_after.lock()
    }

    /// Returns a document that needs no account. It is null if the server has none, or if it is not JSON.
    pub(super) async fn get(&self, url: &str) -> Result<Value, Failed> {
        let (head, _, json) = self.exchange(self.http.get(url)).await?;
        Ok(if head.status.is_success() {
            json
        } else {
            Value::Null
        })
    }

    async fn send(self, request: Request<BodyWrapper<Bytes>>) -> Result<BytesResponse, Failed> {
        let (head, body) = request.into_parts();
        let Ok(body) = body.collect().await;
        let request = self.http.request(head.method.clone(), head.uri.to_string());
        let request = request.headers(head.headers).body(body.to_bytes());

        let (parts, body, json) = self.exchange(request).await?;
        if head.method == Method::GET {
            check_directory(&json)?;
        }
        Ok(BytesResponse {
            parts,
            body: Box::new(Bytes::from(body)),
        })
    }

    /// Returns the body both as it is and as JSON.
    async fn exchange(&self, request: RequestBuilder) -> Result<(Parts, Vec<u8>, Value), Failed> {
        let mut response = request.send().await.map_err(no_answer)?;

        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(no_answer)? {
            body.extend_from_slice(&chunk);
            if body.len() > ACME_ANSWER_BYTES_MAX {
                let reason =
                    format!("the answer of the ACME server exceeds {ACME_ANSWER_BYTES_MAX} bytes");
                return Err(Failed::new(Cause::Refusal, reason));
            }
        }

        // The header is removed, because instant-acme panics on a very large value.
        let (mut parts, ()) = Response::new(()).into_parts();
        parts.status = response.status();
        parts.headers = std::mem::take(response.headers_mut());
        let retry_after = parts.headers.remove(RETRY_AFTER).as_ref().and_then(delay);
        *self.retry_after.lock() = retry_after;

        let json = serde_json::from_slice(&body).unwrap_or_default();
        check_status(parts.status, retry_after, &json)?;
        Ok((parts, body, json))
    }
}

impl HttpClient for AcmeClient {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> BoxFuture<'static, Result<BytesResponse, Error>> {
        let answer = self.clone().send(request);
        Box::pin(async {
            answer
                .await
                .map_err(|failed| Error::Other(Box::new(failed)))
        })
    }
}

/// Fails if the server is overloaded or broken. Such an answer can come from a proxy, without JSON.
fn check_status(
    status: StatusCode,
    retry_after: Option<Duration>,
    body: &Value,
) -> Result<(), Failed> {
    let cause = match retry_after {
        Some(delay) if status.is_client_error() || status.is_server_error() => {
            Cause::RateLimit(delay)
        }
        None if status == StatusCode::TOO_MANY_REQUESTS => {
            Cause::RateLimit(ACME_RETRY_AFTER_DEFAULT)
        }
        None if status.is_server_error() => Cause::Outage,
        _ => return Ok(()),
    };

    let detail = body["detail"].as_str().unwrap_or("no reason given");
    Err(Failed::new(
        cause,
        format!("the ACME server answered {status}: {detail}"),
    ))
}

/// instant-acme panics if this URL of the directory is invalid.
fn check_directory(body: &Value) -> Result<(), Failed> {
    match body["newNonce"].as_str().map(str::parse::<Uri>) {
        Some(Ok(_)) => Ok(()),
        _ => Err(Failed::new(
            Cause::Outage,
            "the URL is not an ACME directory; check --acme-directory",
        )),
    }
}

/// Reads a number of seconds or a date (RFC 9110, section 10.2.3).
fn delay(value: &HeaderValue) -> Option<Duration> {
    let text = value.to_str().ok()?.trim();
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }

    let date = httpdate::parse_http_date(text).ok()?;
    Some(date.duration_since(SystemTime::now()).unwrap_or_default())
}

fn no_answer(error: reqwest::Error) -> Failed {
    if error.is_timeout() {
        let seconds = ACME_REQUEST_TIMEOUT.as_secs();
        return Failed::new(
            Cause::Outage,
            format!("the ACME server did not answer within {seconds} s"),
        );
    }

    let cause = anyhow::Error::new(error).root_cause().to_string();
    let cause = explain_untimely_server(&cause).unwrap_or(cause);
    let mut reason = format!("cannot reach the ACME server: {cause}");
    if cause.contains("UnknownIssuer") {
        reason.push_str("; add its root with 'minicloud update --acme-ca FILE'");
    }
    Failed::new(Cause::Outage, reason)
}
