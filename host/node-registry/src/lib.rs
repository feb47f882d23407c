//! Pulls components from registries and pushes them there, as defined by the OCI Distribution
//! Specification.
//!
//! A [`Remote`] is an image in a registry, for one operation. Connections use TLS, except for
//! loopback addresses, which use plain HTTP. A loopback address with a published port of the
//! cluster leads to the ingress of this node, see [`route`]. The API of `minicloud-node` checks
//! and stores the pulled components.
//!
//! ```text
//! pull, push    the steps of an operation; each one is repeated as `retry` decides
//! session       adds the login, or a token from the token server
//! connection    sends one request: TLS, redirects and timeouts
//! ```
//!
//! `oci-client` provides only the types of manifests. Its client cannot retry, see
//! `host/decisions/0033-the-node-has-its-own-registry-client.md`.
mod certificates;
mod connection;
mod credentials;
mod digest;
mod error;
mod helper;
mod index;
pub mod limits;
mod manifest;
mod pull;
mod push;
mod retry;
pub mod route;
mod session;
mod spin;
mod token;
mod world;

use std::net::SocketAddr;
use std::sync::Arc;

use oci_client::manifest::OciDescriptor;
use reqwest::Url;
use tracing::warn;

use connection::Connection;
pub use credentials::DockerConfig;
pub use digest::{Hasher, digest_of};
pub use error::OciError;
pub use helper::{Helper, HelperError};
pub use manifest::read as read_manifest;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_client::types::Login;
use session::Session;

/// Called with the number of bytes that were transferred so far.
pub type Passed = Arc<dyn Fn(u64) + Send + Sync>;

/// An image in a registry.
pub struct Remote {
    session: Session,
    reference: Reference,
    /// Called with a message for the user before a long pause.
    report_pause: Box<dyn Fn(String) + Send + Sync>,
}

/// The entry of an image in a registry.
#[derive(Clone, Debug)]
pub struct Found {
    /// The digest of the manifest, or of the index if the name refers to one.
    pub manifest: String,
    pub defaults: ImageDefaults,
    /// The parts of the image that a task does not get, as messages for the user.
    pub warnings: Vec<String>,
    layer: OciDescriptor,
}

impl Found {
    pub fn size_bytes(&self) -> u64 {
        u64::try_from(self.layer.size).unwrap_or(0)
    }

    /// Returns the digest of the component, or `None` if the registry identifies it by SHA-512.
    pub fn digest(&self) -> Option<minicloud_core::spec::Digest> {
        self.layer.digest.parse().ok()
    }
}

impl Remote {
    /// `inside` is the address at which this node itself reaches the registry, see
    /// [`route::inside`].
    pub fn new(
        reference: &Reference,
        login: Option<Login>,
        inside: Option<SocketAddr>,
    ) -> Result<Remote, OciError> {
        let login = login.or_else(|| own_login(reference.registry.as_deref()?));
        Remote::without_stored_login(reference, login, inside)
    }

    /// Like [`Remote::new`], but never uses a login of the user that runs this node.
    pub fn without_stored_login(
        reference: &Reference,
        login: Option<Login>,
        inside: Option<SocketAddr>,
    ) -> Result<Remote, OciError> {
        let registry = reference
            .registry
            .clone()
            .ok_or_else(|| OciError::NoRegistry(reference.short()))?;

        let url = registry_url(&registry, inside)?;
        let connection = Connection::new(&registry, url)?;
        Ok(Remote {
            session: Session::new(connection, reference, login)?,
            reference: reference.clone(),
            report_pause: Box::new(drop),
        })
    }

    /// Calls `report` with a message for the user before each long pause between two attempts.
    pub fn with_pause_report(self, report: impl Fn(String) + Send + Sync + 'static) -> Remote {
        Remote {
            report_pause: Box::new(report),
            ..self
        }
    }

    /// Returns the URL of `path` in the repository.
    fn url(&self, path: &str) -> Url {
        self.session.url(&format!("{}/{path}", self.reference.path))
    }

    /// Returns the digest in the name of the image, or else its tag.
    fn version(&self) -> &str {
        let digest = self.reference.manifest.as_deref();
        digest.unwrap_or(&self.reference.tag)
    }
}

fn registry_url(registry: &str, inside: Option<SocketAddr>) -> Result<Url, OciError> {
    let url = match inside {
        Some(address) => format!("http://{address}"),
        None if route::is_loopback(registry) => format!("http://{registry}"),
        None if registry == "docker.io" => "https://index.docker.io".to_owned(),
        None => format!("https://{registry}"),
    };
    url.parse().map_err(|error| OciError::Refused {
        registry: registry.to_owned(),
        reason: format!("invalid address: {error}"),
    })
}

/// Returns the login of the user that runs this node.
fn own_login(registry: &str) -> Option<Login> {
    let config = DockerConfig::own();
    if let Some(warning) = config.warning(registry) {
        warn!("{warning}");
    }
    config.login(registry)
}
