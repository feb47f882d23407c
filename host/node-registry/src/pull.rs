//! Reads an image from a registry: the digest of its name, its manifest, and its component.
use bytes::{Bytes, BytesMut};
use http::header::{ACCEPT, CONTENT_RANGE, RANGE};
use http::{HeaderValue, Method, StatusCode};
use minicloud_client::image::Reference;
use oci_client::manifest::{OciDescriptor, OciImageManifest};
use reqwest::{Response, Url};
use serde::Deserialize;
use tokio::time::timeout;

use super::connection::{Request, is_http};
use super::error::one_line;
use super::index::Index;
use super::retry::{Failure, Retry};
use super::session::Access;
use super::{Found, OciError, Passed, Remote, digest, manifest, spin};
use crate::digest::digest_of;
use crate::limits::{
    IMAGE_BYTES_MAX, REGISTRY_MANIFESTS_MAX, REGISTRY_PAUSES_MAX, REGISTRY_PROBE_PAUSES_MAX,
    REGISTRY_PROBE_TIMEOUT, REGISTRY_REDIRECTS_MAX,
};

const MANIFEST_TYPES: &str = "application/vnd.oci.image.manifest.v1+json, \
    application/vnd.oci.image.index.v1+json, \
    application/vnd.docker.distribution.manifest.v2+json, \
    application/vnd.docker.distribution.manifest.list.v2+json";

/// What a name or a digest refers to.
#[derive(Deserialize)]
#[serde(untagged)]
enum Document {
    Manifest(Box<OciImageManifest>),
    Index(Index),
}

impl Remote {
    /// Returns the current digest of the manifest. The timeout is short.
    pub async fn probe(&self) -> Result<String, OciError> {
        let retry = Retry::new(REGISTRY_PROBE_PAUSES_MAX);
        let probing = self.repeat(retry, || self.current_digest());
        timeout(REGISTRY_PROBE_TIMEOUT, probing)
            .await
            .map_err(|_| OciError::silent(&self.reference.to_string()))?
    }

    /// Returns the entry of this image in the registry.
    pub async fn find(&self) -> Result<Found, OciError> {
        let (document, digest) = self.document(self.version()).await?;
        let manifest = match document {
            Document::Manifest(manifest) => *manifest,
            Document::Index(index) => self.choose(&index).await?,
        };

        let description = spin::description(&manifest).cloned();
        let mut found = manifest::read(manifest, digest)?;
        if let Some(blob) = description {
            manifest::check_digest(&blob.digest)?;
            let retry = Retry::new(REGISTRY_PAUSES_MAX);
            let description = self.repeat(retry, || self.small_blob(&blob)).await?;
            spin::apply(&description, &mut found);
        }
        Ok(found)
    }

    /// Returns the component after checking its digest.
    pub async fn pull(&self, found: &Found, passed: Passed) -> Result<Bytes, OciError> {
        if found.size_bytes() > IMAGE_BYTES_MAX {
            return Err(OciError::TooLarge(found.size_bytes()));
        }

        let size = usize::try_from(found.size_bytes()).unwrap_or(0);
        let mut component = BytesMut::with_capacity(size);
        let mut retry = Retry::new(REGISTRY_PAUSES_MAX);
        let mut furthest = 0;
        while let Err(failure) = self.resume(&found.layer, &mut component, &passed).await {
            if component.len() > furthest {
                furthest = component.len();
                retry.progressed();
            }
            self.pause(&mut retry, failure).await?;
        }

        let checked = self.verify(&component, &found.layer.digest);
        checked.map_err(|failure| failure.error)?;
        Ok(component.freeze())
    }

    async fn current_digest(&self) -> Result<String, Failure> {
        let request = self.manifest_request(Method::HEAD, self.version());
        let response = self.session.send(&request, Access::Pull).await?;

        // The answer to `GET` explains a refusal, and has the content if the header is missing.
        let is_explained = matches!(response.status().as_u16(), 400 | 403..=405 | 501);
        if !is_explained
            && let Some(digest) = announced_digest(&self.session.check(response).await?)
        {
            return Ok(self.reference.manifest.clone().unwrap_or(digest));
        }
        let (_, digest) = self.manifest(self.version()).await?;
        Ok(digest)
    }

    /// Returns the first manifest of an index that has a component. An index can contain others.
    async fn choose(&self, index: &Index) -> Result<OciImageManifest, OciError> {
        // The next candidate is at the end.
        let candidates = |index: &Index| -> Vec<String> {
            index
                .candidates()
                .into_iter()
                .rev()
                .map(str::to_owned)
                .collect()
        };
        let mut waiting = candidates(index);
        let mut first_error = index.other_platforms();

        for _ in 0..REGISTRY_MANIFESTS_MAX {
            let Some(digest) = waiting.pop() else { break };
            manifest::check_digest(&digest)?;

            let error = match self.document(&digest).await {
                Ok((Document::Index(inner), _)) => {
                    waiting.extend(candidates(&inner));
                    inner.other_platforms()
                }
                Ok((Document::Manifest(manifest), _)) => {
                    match manifest::read((*manifest).clone(), digest) {
                        Ok(_) => return Ok(*manifest),
                        Err(error) => Some(error),
                    }
                }
                // A copy of an index can lack some platforms.
                Err(error @ OciError::NotFound { .. }) => Some(error),
                Err(error) => return Err(error),
            };
            first_error = first_error.or(error);
        }

        Err(first_error.unwrap_or_else(|| {
            OciError::NoComponent(format!(
                "the first {REGISTRY_MANIFESTS_MAX} manifests of its index have no component"
            ))
        }))
    }

    /// Returns the manifest or the index with this tag or digest, and its digest.
    async fn document(&self, version: &str) -> Result<(Document, String), OciError> {
        let retry = Retry::new(REGISTRY_PAUSES_MAX);
        let (content, digest) = self.repeat(retry, || self.manifest(version)).await?;

        match serde_json::from_slice(&content) {
            Ok(document) => Ok((document, digest)),
            Err(_) => {
                let error = serde_json::from_slice::<OciImageManifest>(&content).err();
                let detail = one_line(&error.map(|error| error.to_string()).unwrap_or_default());
                let reason = format!("it sent an invalid manifest: {detail}");
                Err(self.session.connection.refused(reason).error)
            }
        }
    }

    /// Returns the content of a manifest and its digest, after checking them.
    async fn manifest(&self, version: &str) -> Result<(Bytes, String), Failure> {
        let request = self.manifest_request(Method::GET, version);
        let response = self.session.fetch(&request, Access::Pull).await?;
        let announced = announced_digest(&response);
        let content = self.session.connection.document(response).await?;

        let requested = Reference::is_digest(version).then(|| version.to_owned());
        let digest = requested.or(announced);
        let digest = digest.unwrap_or_else(|| digest_of(&content).to_string());
        self.verify(&content, &digest)?;
        Ok((content, digest))
    }

    fn manifest_request(&self, method: Method, version: &str) -> Request {
        let url = self.url(&format!("manifests/{version}"));
        Request::new(method, url).with_header(ACCEPT, MANIFEST_TYPES)
    }

    async fn small_blob(&self, blob: &OciDescriptor) -> Result<Bytes, Failure> {
        let response = self.open_blob(blob, 0).await?;
        let response = self.session.check(response).await?;
        let content = self.session.connection.document(response).await?;
        self.verify(&content, &blob.digest)?;
        Ok(content)
    }

    /// Appends the rest of a blob to `content`, or starts again if the server cannot send a part.
    async fn resume(
        &self,
        blob: &OciDescriptor,
        content: &mut BytesMut,
        passed: &Passed,
    ) -> Result<(), Failure> {
        let mut response = self.open_blob(blob, content.len()).await?;

        let range = response.headers().get(CONTENT_RANGE);
        let start = format!("bytes {}-", content.len());
        let continues = range.is_some_and(|range| range.as_bytes().starts_with(start.as_bytes()));
        match response.status() {
            StatusCode::PARTIAL_CONTENT if continues => {}
            StatusCode::PARTIAL_CONTENT | StatusCode::RANGE_NOT_SATISFIABLE => {
                content.clear();
                response = self.session.check(self.open_blob(blob, 0).await?).await?;
            }
            _ => {
                response = self.session.check(response).await?;
                content.clear();
            }
        }

        while let Some(piece) = self.session.connection.next(&mut response).await? {
            content.extend_from_slice(&piece);
            if content.len() as u64 > IMAGE_BYTES_MAX {
                return Err(OciError::TooLarge(content.len() as u64).into());
            }
            passed(content.len() as u64);
        }
        Ok(())
    }

    /// Requests a blob from `offset` on. If the registry does not have it, the descriptor can name
    /// other places. They never get the login.
    async fn open_blob(&self, blob: &OciDescriptor, offset: usize) -> Result<Response, Failure> {
        let mut request = Request::new(Method::GET, self.url(&format!("blobs/{}", blob.digest)));
        if offset > 0 {
            let range = HeaderValue::from_str(&format!("bytes={offset}-"));
            request
                .headers
                .insert(RANGE, range.expect("digits are valid in a header"));
        }
        let mut response = self.session.send(&request, Access::Pull).await?;

        let urls = blob.urls.iter().flatten();
        let urls: Vec<Url> = urls
            .filter_map(|url| url.parse().ok())
            .filter(is_http)
            .collect();
        for url in urls.into_iter().take(REGISTRY_REDIRECTS_MAX) {
            if response.status().is_success() {
                break;
            }
            request.url = url;
            response = self.session.connection.send(&request, None).await?;
        }
        Ok(response)
    }

    fn verify(&self, content: &[u8], expected: &str) -> Result<(), Failure> {
        digest::check(content, expected).map_err(|reason| self.session.connection.refused(reason))
    }
}

fn announced_digest(response: &Response) -> Option<String> {
    let digest = response
        .headers()
        .get("docker-content-digest")?
        .to_str()
        .ok()?;
    Reference::is_digest(digest).then(|| digest.to_owned())
}
