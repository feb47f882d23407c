//! Pulls components from registries and pushes them there, as defined by the OCI Distribution
//! Specification.
//!
//! A [`Remote`] is an image in a registry, for one operation. Connections use TLS, except for
//! loopback addresses, which use plain HTTP. A loopback address with a published port of the
//! cluster leads to the ingress of this node, see [`route`]. `api::image` checks and stores the
//! pulled components.
mod certificates;
mod credentials;
mod error;
mod helper;
mod manifest;
pub mod route;

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use futures::StreamExt;
use oci_client::client::{Client, ClientConfig, ClientProtocol};
use oci_client::manifest::OciDescriptor;
use oci_client::secrets::RegistryAuth;
use tokio::time::timeout;

use crate::limits::{
    IMAGE_BYTES_MAX, REGISTRY_CONNECT_TIMEOUT, REGISTRY_PIECE_BYTES, REGISTRY_PROBE_TIMEOUT,
    REGISTRY_READ_TIMEOUT,
};
pub use credentials::DockerConfig;
pub use error::OciError;
pub use helper::{Helper, HelperError};
pub use manifest::read as read_manifest;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_client::types::Login;

/// Called with the number of bytes that were transferred so far.
pub type Passed = Arc<dyn Fn(u64) + Send + Sync>;

/// An image in a registry.
pub struct Remote {
    client: Client,
    image: oci_client::Reference,
    auth: RegistryAuth,
    /// The complete name of the image, including the registry.
    name: String,
}

/// The entry of an image in a registry.
#[derive(Clone, Debug)]
pub struct Found {
    /// The digest of the manifest.
    pub manifest: String,
    pub defaults: ImageDefaults,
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
        let registry = reference
            .registry
            .clone()
            .ok_or_else(|| OciError::NoRegistry(reference.short()))?;

        let host = inside.map_or_else(|| registry.clone(), |address| address.to_string());
        let plain = inside.is_some() || route::is_loopback(&registry);
        let image = match &reference.manifest {
            Some(digest) => {
                oci_client::Reference::with_digest(host, reference.path.clone(), digest.clone())
            }
            None => {
                oci_client::Reference::with_tag(host, reference.path.clone(), reference.tag.clone())
            }
        };

        let auth = match login.or_else(|| DockerConfig::own().login(&registry)) {
            Some(login) => RegistryAuth::Basic(login.username, login.password),
            None => RegistryAuth::Anonymous,
        };

        let name = reference.to_string();
        let client = Client::try_from(config(&registry, plain))
            .map_err(|error| OciError::new(&name, error))?;
        Ok(Remote {
            client,
            image,
            auth,
            name,
        })
    }

    /// Returns the current digest of the manifest. The timeout is short.
    pub async fn probe(&self) -> Result<String, OciError> {
        let fetching = self.client.fetch_manifest_digest(&self.image, &self.auth);
        timeout(REGISTRY_PROBE_TIMEOUT, fetching)
            .await
            .map_err(|_| OciError::silent(&self.name))?
            .map_err(|error| OciError::new(&self.name, error))
    }

    /// Returns the entry of this image in the registry.
    pub async fn find(&self) -> Result<Found, OciError> {
        let pulled = self
            .client
            .pull_image_manifest(&self.image, &self.auth)
            .await;
        let (manifest, digest) = pulled.map_err(|error| OciError::new(&self.name, error))?;
        manifest::read(manifest, digest)
    }

    /// Returns the component after checking its digest.
    pub async fn pull(&self, found: &Found, passed: Passed) -> Result<Bytes, OciError> {
        let fail = |error| OciError::new(&self.name, error);
        if found.size_bytes() > IMAGE_BYTES_MAX {
            return Err(OciError::TooLarge(found.size_bytes()));
        }

        let mut stream = self
            .client
            .pull_blob_stream(&self.image, &found.layer)
            .await
            .map_err(fail)?;

        let size = usize::try_from(found.size_bytes()).unwrap_or(0);
        let mut component = BytesMut::with_capacity(size);
        while let Some(piece) = stream.next().await {
            component.extend_from_slice(&piece.map_err(|error| fail(error.into()))?);
            if component.len() as u64 > IMAGE_BYTES_MAX {
                return Err(OciError::TooLarge(component.len() as u64));
            }
            passed(component.len() as u64);
        }
        Ok(component.freeze())
    }

    /// Pushes a component, unless the registry already has it. Returns the digest of the manifest.
    pub async fn push(
        &self,
        component: Bytes,
        defaults: &ImageDefaults,
        passed: Passed,
    ) -> Result<String, OciError> {
        let fail = |error| OciError::new(&self.name, error);

        let operation = oci_client::RegistryOperation::Push;
        self.client
            .auth(&self.image, &self.auth, operation)
            .await
            .map_err(fail)?;

        let new = manifest::make(&component, defaults);
        let size = component.len() as u64;
        if self.has_blob(&new.layer_digest).await {
            passed(size);
        } else {
            let progress = passed.clone();
            let pieces = futures::stream::iter(pieces(component)).map(move |(piece, end)| {
                progress(end);
                Ok(piece)
            });
            self.client
                .push_blob_stream(&self.image, pieces, &new.layer_digest, Some(size))
                .await
                .map_err(fail)?;
        }
        if !self.has_blob(&new.config_digest).await {
            self.client
                .push_blob(&self.image, new.config, &new.config_digest)
                .await
                .map_err(fail)?;
        }

        let media_type = http::HeaderValue::from_static(manifest::MEDIA_TYPE);
        self.client
            .push_manifest_raw(&self.image, new.bytes, media_type)
            .await
            .map_err(fail)?;
        Ok(new.digest)
    }

    /// Returns whether the registry has a blob. If it cannot answer, the blob is pushed again.
    async fn has_blob(&self, digest: &str) -> bool {
        let exists = self.client.blob_exists(&self.image, digest).await;
        exists.unwrap_or(false)
    }
}

/// Returns the settings of the HTTP client.
fn config(registry: &str, plain: bool) -> ClientConfig {
    let mut config = ClientConfig {
        protocol: if plain {
            ClientProtocol::Http
        } else {
            ClientProtocol::Https
        },
        use_monolithic_push: true,
        connect_timeout: Some(REGISTRY_CONNECT_TIMEOUT),
        read_timeout: Some(REGISTRY_READ_TIMEOUT),
        user_agent: concat!("minicloud/", env!("CARGO_PKG_VERSION")),
        ..ClientConfig::default()
    };

    if plain {
        // A proxy from the environment cannot reach loopback addresses. The client only ignores it
        // if another proxy is set. `no_proxy` excludes all addresses from that other proxy.
        config.http_proxy = Some("http://127.0.0.1:9".to_owned());
        config.no_proxy = Some("0.0.0.0/0,::/0,*".to_owned());
    } else {
        config.extra_root_certificates = certificates::of(registry);
    }
    config
}

/// Splits the component into pieces. Each one comes with the number of bytes up to its end.
fn pieces(component: Bytes) -> impl Iterator<Item = (Bytes, u64)> {
    let starts = (0..component.len()).step_by(REGISTRY_PIECE_BYTES);
    starts.map(move |start| {
        let end = component.len().min(start + REGISTRY_PIECE_BYTES);
        (component.slice(start..end), end as u64)
    })
}
