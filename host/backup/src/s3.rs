//! The client for S3, which the nodes and the command line share.
mod checksum;
mod error;
mod patience;
mod progress;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use minicloud_client::types::BucketAccess;
use object_store::aws::AmazonS3Builder;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{Certificate, ClientOptions, ObjectStore, RetryConfig};

use crate::invalid;
pub use checksum::with_checksum_on_demand;
pub use error::explain;
pub(crate) use error::{explained, is_missing};
pub use patience::{through_outages, while_busy};

/// How long a request that has failed is repeated.
#[derive(Clone, Copy, Debug)]
pub enum Retries {
    /// For callers that repeat their whole work, and report each failure.
    Seconds,
    /// For a transfer that would have to start again. The signature of a request is valid for 15 minutes.
    Minutes,
    /// Like `Seconds`, for a caller that never gives up. It wants to learn of a delay soon.
    Forever,
}

/// The options of the HTTP client. With `authorities`, it trusts only these.
pub fn client_options(authorities: Option<Vec<Certificate>>) -> ClientOptions {
    // Backups are encrypted, and requests are signed, so plain HTTP reveals neither the data nor the secret key.
    // `progress` replaces the timeout.
    let mut options = ClientOptions::new()
        .with_allow_http(true)
        .with_timeout_disabled()
        .with_no_system_certificates(authorities.is_some());
    for root in authorities.into_iter().flatten() {
        options = options.with_root_certificate(root);
    }
    options
}

/// Makes a client give slow requests their time, end those that stall, and repeat those that fail.
pub fn with_limits(builder: AmazonS3Builder, retries: Retries) -> AmazonS3Builder {
    // This only fails if the process already has a provider, which works as well.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();

    let (max_retries, timeout_s) = match retries {
        Retries::Seconds | Retries::Forever => (3, 10),
        Retries::Minutes => (10, 300),
    };
    builder
        .with_http_connector(progress::Connector(retries))
        .with_retry(RetryConfig {
            max_retries,
            retry_timeout: Duration::from_secs(timeout_s),
            ..RetryConfig::default()
        })
}

/// Returns the objects below the path. This uses only the given keys, and no setting of the machine.
pub fn open_store(access: &BucketAccess) -> io::Result<Arc<dyn ObjectStore>> {
    open_store_with(access, Retries::Seconds)
}

pub(crate) fn open_store_with(
    access: &BucketAccess,
    retries: Retries,
) -> io::Result<Arc<dyn ObjectStore>> {
    let (bucket, path) = access.location().map_err(invalid)?;
    let mut builder = with_limits(AmazonS3Builder::new(), retries);

    let authorities = access.authorities.as_deref().map(str::as_bytes);
    let authorities = authorities.map(Certificate::from_pem_bundle).transpose();
    builder = builder
        .with_client_options(client_options(authorities.map_err(explained)?))
        .with_bucket_name(bucket)
        .with_virtual_hosted_style_request(access.has_bucket_in_host)
        .with_access_key_id(&access.access_key_id)
        .with_secret_access_key(&access.secret_access_key);
    if let Some(token) = &access.session_token {
        builder = builder.with_token(token);
    }
    if let Some(region) = &access.region {
        builder = builder.with_region(region);
    }
    if let Some(endpoint) = &access.endpoint {
        builder = builder.with_endpoint(endpoint);
    }

    let path = Path::parse(path).map_err(invalid)?;
    let store = with_checksum_on_demand(builder).map_err(explained)?;
    Ok(Arc::new(PrefixStore::new(store, path)))
}
