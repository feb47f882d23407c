//! Sends data to the collector or the webhook. No error contains the path of the URL, which can be a password.
use std::error::Error;
use std::net::IpAddr;

use bytes::Bytes;
use minicloud_core::limits::MONITORING_URL_BYTES_MAX;
use reqwest::header::HeaderMap;
use reqwest::redirect::Policy;
use reqwest::{Client, Url};

use crate::limits::POST_TIMEOUT;

const USER_AGENT: &str = concat!("minicloud/", env!("CARGO_PKG_VERSION"));

/// A client for one server.
pub struct Poster(Client);

#[derive(Debug)]
#[non_exhaustive]
pub struct Failure {
    pub reason: String,
    /// `None` if the server has not answered.
    pub status: Option<u16>,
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
        client.map(Poster).map_err(|error| root_cause(&error))
    }

    pub async fn post(&self, url: &Url, content_type: &str, body: Bytes) -> Result<(), Failure> {
        let request = self
            .0
            .post(url.clone())
            .header("content-type", content_type);
        let origin = url.origin().ascii_serialization();
        let status = match request.body(body).send().await {
            Ok(response) => response.status(),
            Err(error) => {
                let reason = format!(
                    "cannot reach {origin}: {}",
                    root_cause(&error.without_url())
                );
                return Err(Failure {
                    reason,
                    status: None,
                });
            }
        };

        if status.is_success() {
            return Ok(());
        }
        Err(Failure {
            reason: format!("{origin} answers with the status {status}"),
            status: Some(status.as_u16()),
        })
    }
}

fn root_cause(error: &(dyn Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| (*error).source());
    causes.last().unwrap_or(error).to_string()
}
