//! Sends one request to a registry, or to a server that the registry names. It follows redirects,
//! keeps each secret away from other servers, and notices a transfer that stalls.
//!
//! A transfer has no overall timeout. A download fails if no byte arrives for a while. An upload is
//! harder to judge: sockets and proxies accept megabytes at once, and the node cannot see how fast
//! they pass them on. Therefore, two timeouts apply. The kernel ends a connection whose peer stops
//! accepting data. And after the last piece that the connection took, the node waits as long as a
//! slow link needs for the bytes that can still be in those buffers.
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http::header::{AUTHORIZATION, CONTENT_LENGTH, LOCATION};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use minicloud_node_transport::identity::explain_untimely_server;
use parking_lot::Mutex;
use reqwest::redirect::Policy;
use reqwest::{Body, Certificate, Client, ClientBuilder, Response, Url};
use tokio::time::{Instant, timeout, timeout_at};

use super::error::root;
use super::retry::Failure;
use super::{OciError, Passed, certificates};
use crate::limits::{
    REGISTRY_CONNECT_TIMEOUT, REGISTRY_DOCUMENT_BYTES_MAX, REGISTRY_DRAIN_BYTES_PER_S,
    REGISTRY_DRAIN_TIMEOUT, REGISTRY_PIECE_BYTES, REGISTRY_READ_TIMEOUT, REGISTRY_REDIRECTS_MAX,
};

pub(crate) struct Connection {
    client: Client,
    /// The name of the registry, for messages.
    pub registry: String,
    /// The root of the registry.
    pub url: Url,
    has_roots: bool,
    /// Whether the registry has answered. Until then, a server that is down is not tried again, so
    /// that a wrong address is reported at once.
    has_answered: AtomicBool,
    read_timeout: Duration,
}

/// A request that can be sent any number of times.
pub(crate) struct Request {
    pub method: Method,
    pub url: Url,
    pub headers: HeaderMap,
    pub body: Bytes,
    /// Whether the body must not follow a redirect to another server.
    pub is_secret: bool,
    /// Reports the progress of the body.
    pub passed: Option<Passed>,
}

/// The value of the header `Authorization`. It is sent only to the scheme, host and port of
/// `server`.
#[derive(Clone)]
pub(crate) struct Authorization {
    pub server: Url,
    pub value: HeaderValue,
}

impl Request {
    pub(crate) fn new(method: Method, url: Url) -> Request {
        Request {
            method,
            url,
            headers: HeaderMap::new(),
            body: Bytes::new(),
            is_secret: false,
            passed: None,
        }
    }

    pub(crate) fn with_header(mut self, name: HeaderName, value: &'static str) -> Request {
        self.headers.insert(name, HeaderValue::from_static(value));
        self
    }
}

impl Connection {
    pub(crate) fn new(registry: &str, url: Url) -> Result<Connection, OciError> {
        // This only fails if the process already has a provider, which works as well.
        let _ = minicloud_node_transport::tls_provider().install_default();

        let invalid = |error: &(dyn std::error::Error + 'static)| OciError::Refused {
            registry: registry.to_owned(),
            reason: format!("invalid certificate in certs.d/{registry}: {}", root(error)),
        };
        let mut added = Vec::new();
        if url.scheme() == "https" {
            for certificate in certificates::of(registry)? {
                added.push(Certificate::try_from(&certificate).map_err(|error| invalid(&error))?);
            }
        }

        // The first way fails on a machine without root certificates. Plain HTTP needs none.
        let with_roots = builder(&url).tls_certs_merge(added.clone()).build();
        let has_roots = with_roots.is_ok();
        let client = with_roots.or_else(|_| builder(&url).tls_certs_only(added).build());

        Ok(Connection {
            client: client.map_err(|error| invalid(&error))?,
            registry: registry.to_owned(),
            url,
            has_roots,
            has_answered: AtomicBool::new(false),
            read_timeout: REGISTRY_READ_TIMEOUT,
        })
    }

    /// Returns the first answer that is no redirect, whatever its status is.
    pub(crate) async fn send(
        &self,
        request: &Request,
        authorization: Option<&Authorization>,
    ) -> Result<Response, Failure> {
        let mut url = request.url.clone();

        for _ in 0..=REGISTRY_REDIRECTS_MAX {
            let own = authorization.filter(|own| own.server.origin() == url.origin());
            let response = self.send_to(&url, request, own).await?;
            self.has_answered.store(true, Ordering::Relaxed);

            let is_redirect = match response.status().as_u16() {
                301 | 302 | 307 | 308 => true,
                303 => request.method.is_safe(),
                _ => false,
            };
            if !is_redirect {
                return Ok(response);
            }

            let next = self.location(&response)?;
            if request.is_secret && next.origin() != url.origin() {
                let (from, to) = (self.subject(&url), next.origin().ascii_serialization());
                return Err(self.refused(format!(
                    "{from} redirects to {to}, but the login is not sent to other servers"
                )));
            }
            url = next;
        }
        Err(self.refused(format!(
            "it redirects more than {REGISTRY_REDIRECTS_MAX} times"
        )))
    }

    async fn send_to(
        &self,
        url: &Url,
        request: &Request,
        authorization: Option<&Authorization>,
    ) -> Result<Response, Failure> {
        let mut builder = self.client.request(request.method.clone(), url.clone());
        builder = builder.headers(request.headers.clone());
        if let Some(authorization) = authorization {
            builder = builder.header(AUTHORIZATION, authorization.value.clone());
        }
        // Some registries require the length of an empty body, too.
        if !request.method.is_safe() {
            builder = builder.header(CONTENT_LENGTH, request.body.len());
        }

        let deadline = Arc::new(Mutex::new(Instant::now() + self.read_timeout));
        if !request.body.is_empty() {
            builder = builder.body(self.body(request, deadline.clone()));
        }

        let mut sending = pin!(builder.send());
        loop {
            let until = *deadline.lock();
            match timeout_at(until, &mut sending).await {
                Ok(result) => return result.map_err(|error| self.broken(url, error)),
                Err(_) if *deadline.lock() > until => {}
                Err(_) => return Err(self.silent(url)),
            }
        }
    }

    /// Returns the body in pieces. Each piece that the connection takes postpones `deadline`.
    fn body(&self, request: &Request, deadline: Arc<Mutex<Instant>>) -> Body {
        let (body, passed) = (request.body.clone(), request.passed.clone());
        let read_timeout = self.read_timeout;

        let starts = (0..body.len()).step_by(REGISTRY_PIECE_BYTES);
        Body::wrap_stream(futures::stream::iter(starts.map(move |start| {
            let end = body.len().min(start + REGISTRY_PIECE_BYTES);
            *deadline.lock() = Instant::now() + read_timeout + drain_time(end as u64);
            if let Some(passed) = &passed {
                passed(end as u64);
            }
            Ok::<_, Infallible>(body.slice(start..end))
        })))
    }

    /// Returns the next bytes of an answer, or `None` at its end.
    pub(crate) async fn next(&self, response: &mut Response) -> Result<Option<Bytes>, Failure> {
        match timeout(self.read_timeout, response.chunk()).await {
            Ok(result) => result.map_err(|error| self.broken(response.url(), error)),
            Err(_) => Err(self.silent(response.url())),
        }
    }

    /// Returns the body of an answer that is not a component.
    pub(crate) async fn document(&self, mut response: Response) -> Result<Bytes, Failure> {
        let mut body = BytesMut::new();
        while let Some(piece) = self.next(&mut response).await? {
            body.extend_from_slice(&piece);
            if body.len() as u64 > REGISTRY_DOCUMENT_BYTES_MAX {
                let (server, mib) = (
                    self.subject(response.url()),
                    REGISTRY_DOCUMENT_BYTES_MAX >> 20,
                );
                return Err(self.refused(format!("{server} sent an answer of more than {mib} MiB")));
            }
        }
        Ok(body.freeze())
    }

    /// Returns the URL in the header `Location`, which can be relative.
    pub(crate) fn location(&self, response: &Response) -> Result<Url, Failure> {
        let text = response
            .headers()
            .get(LOCATION)
            .and_then(|value| value.to_str().ok());
        let url = text.and_then(|text| response.url().join(text).ok());

        url.filter(is_http).ok_or_else(|| {
            let server = self.subject(response.url());
            self.refused(format!("{server} answered without a valid location"))
        })
    }

    pub(crate) fn is_registry(&self, url: &Url) -> bool {
        url.origin() == self.url.origin()
    }

    /// Names the server of `url` in a message about the registry. The rest of a URL is never shown,
    /// because it can contain a signature.
    pub(crate) fn subject(&self, url: &Url) -> String {
        if self.is_registry(url) {
            "it".to_owned()
        } else {
            url.origin().ascii_serialization()
        }
    }

    pub(crate) fn refused(&self, reason: String) -> Failure {
        let registry = self.registry.clone();
        OciError::Refused { registry, reason }.into()
    }

    pub(crate) fn unreachable(&self, reason: String, retry_after: Option<Duration>) -> Failure {
        let registry = self.registry.clone();
        Failure {
            error: OciError::Unreachable { registry, reason },
            retry_after,
        }
    }

    /// Returns the failure for an answer that reports a temporary problem.
    pub(crate) fn busy(
        &self,
        status: StatusCode,
        reason: String,
        retry_after: Duration,
    ) -> Failure {
        // A missing feature or a full disk outlasts the pauses.
        let lasts = matches!(status.as_u16(), 501 | 505 | 507);
        self.unreachable(reason, (!lasts).then_some(retry_after))
    }

    fn silent(&self, url: &Url) -> Failure {
        self.unreachable(format!("{} does not answer", self.subject(url)), None)
    }

    fn broken(&self, url: &Url, error: reqwest::Error) -> Failure {
        if error.is_timeout() {
            return self.silent(url);
        }

        let is_down = error.is_connect() && !self.has_answered.load(Ordering::Relaxed);
        let mut reason = root(&error.without_url());
        let is_untrusted = reason.contains("certificate");
        if !self.is_registry(url) {
            reason = format!("{}: {reason}", self.subject(url));
        }

        if let Some(reason) = explain_untimely_server(&reason) {
            let registry = self.registry.clone();
            return OciError::Refused { registry, reason }.into();
        }
        if is_untrusted {
            if !self.has_roots {
                reason.push_str("; this machine has no root certificates, so install ca-certificates for a public registry");
            }
            let registry = self.registry.clone();
            return OciError::Untrusted { registry, reason }.into();
        }
        self.unreachable(reason, (!is_down).then_some(Duration::ZERO))
    }
}

pub(crate) fn is_http(url: &Url) -> bool {
    matches!(url.scheme(), "http" | "https")
}

fn builder(registry: &Url) -> ClientBuilder {
    let builder = Client::builder()
        .user_agent(concat!("minicloud/", env!("CARGO_PKG_VERSION")))
        .redirect(Policy::none())
        .connect_timeout(REGISTRY_CONNECT_TIMEOUT)
        // The flow control of HTTP/2 would hide a stalled upload from the kernel.
        .http1_only();
    #[cfg(target_os = "linux")]
    let builder = builder.tcp_user_timeout(REGISTRY_READ_TIMEOUT);

    // A proxy from the environment cannot reach a plain registry, which is on this machine.
    match registry.scheme() {
        "http" => builder.no_proxy(),
        _ => builder,
    }
}

/// Returns how long the buffers on the way to a registry may take to pass on an upload.
fn drain_time(sent_bytes: u64) -> Duration {
    (Duration::from_secs(sent_bytes) / REGISTRY_DRAIN_BYTES_PER_S).min(REGISTRY_DRAIN_TIMEOUT)
}

#[cfg(test)]
mod tests;
