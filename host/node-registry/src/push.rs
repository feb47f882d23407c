//! Writes an image to a registry: its component, its configuration, and then its manifest.
//!
//! A blob is uploaded in one request, because registries disagree on uploads in parts.
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{Method, StatusCode};
use minicloud_client::image::ImageDefaults;

use super::connection::Request;
use super::retry::{Failure, Retry};
use super::session::Access;
use super::{OciError, Passed, Remote, manifest};
use crate::limits::REGISTRY_PAUSES_MAX;

struct Blob {
    content: Bytes,
    digest: String,
    passed: Option<Passed>,
}

impl Remote {
    /// Pushes a component, unless the registry already has it. Returns the digest of the manifest.
    pub async fn push(
        &self,
        component: Bytes,
        defaults: &ImageDefaults,
        passed: Passed,
    ) -> Result<String, OciError> {
        let new = manifest::make(&component, defaults);
        let layer = Blob {
            content: component,
            digest: new.layer_digest,
            passed: Some(passed),
        };
        let config = Blob {
            content: new.config,
            digest: new.config_digest,
            passed: None,
        };
        for blob in [layer, config] {
            let retry = Retry::new(REGISTRY_PAUSES_MAX);
            self.repeat(retry, || self.push_blob(&blob)).await?;
        }

        let url = self.url(&format!("manifests/{}", self.version()));
        let mut request =
            Request::new(Method::PUT, url).with_header(CONTENT_TYPE, manifest::MEDIA_TYPE);
        request.body = new.bytes;
        let retry = Retry::new(REGISTRY_PAUSES_MAX);
        self.repeat(retry, || self.store(&request)).await?;
        Ok(new.digest)
    }

    /// Each attempt opens a new upload, because the state of one that failed is unknown.
    async fn push_blob(&self, blob: &Blob) -> Result<(), Failure> {
        if self.has_blob(&blob.digest).await? {
            if let Some(passed) = &blob.passed {
                passed(blob.content.len() as u64);
            }
            return Ok(());
        }

        let open = Request::new(Method::POST, self.url("blobs/uploads/"));
        let opened = self.session.fetch(&open, Access::Push).await?;
        let mut url = self.session.connection.location(&opened)?;
        url.query_pairs_mut().append_pair("digest", &blob.digest);

        let mut upload =
            Request::new(Method::PUT, url).with_header(CONTENT_TYPE, "application/octet-stream");
        upload.body = blob.content.clone();
        upload.passed = blob.passed.clone();
        self.store(&upload).await
    }

    /// Returns whether the registry has a blob. If it cannot say, the blob is pushed again.
    async fn has_blob(&self, digest: &str) -> Result<bool, Failure> {
        let request = Request::new(Method::HEAD, self.url(&format!("blobs/{digest}")));
        let response = self.session.send(&request, Access::Push).await?;

        match response.status() {
            // The registry asks for a pause, which the upload must respect.
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => {
                self.session.check(response).await.map(|_| false)
            }
            status => Ok(status.is_success()),
        }
    }

    /// Sends content. Any status but 201 means that the registry has not stored it, for example
    /// because the answer is the login page of a proxy.
    async fn store(&self, request: &Request) -> Result<(), Failure> {
        let response = self.session.fetch(request, Access::Push).await?;
        if response.status() == StatusCode::CREATED {
            return Ok(());
        }

        let connection = &self.session.connection;
        let (server, status) = (
            connection.subject(response.url()),
            response.status().as_u16(),
        );
        Err(connection.refused(format!(
            "{server} answered with status {status} instead of 201"
        )))
    }
}
