//! The calls for the images of a node.
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use hyper::Method;
use minicloud_core::spec::Digest;

use super::{Client, ClientError, Lines, Result, error, with_query};
use crate::image::{ImageDefaults, patch};
use crate::types::{
    BlockSize, ErrorKind, ImageDetail, ImageName, ImageSignature, ImageSummary, ImportImage,
    InspectImage, PatchBase, PatchImage, PrunedImages, RemovedImage, TagImage, Transfer,
    TransferImage,
};

impl Client {
    pub async fn images(&self) -> Result<Vec<ImageSummary>> {
        self.get("/v1/images").await
    }

    /// `image` is a name or a digest.
    pub async fn image(&self, image: &str) -> Result<ImageDetail> {
        let query = ImageName {
            image: image.to_owned(),
        };
        self.get(&with_query("/v1/images/inspect", &query)?).await
    }

    /// Like [`Client::image`], with the imports of the component.
    pub async fn image_with_imports(&self, image: &str) -> Result<ImageDetail> {
        let query = InspectImage {
            image: image.to_owned(),
            imports: true,
        };
        self.get(&with_query("/v1/images/inspect", &query)?).await
    }

    /// Uploads a component to the cluster. Services refer to it by its digest.
    pub async fn import_image(&self, component: Bytes) -> Result<ImageSummary> {
        self.upload("/v1/images", component).await
    }

    /// Uploads a component like [`Client::import_image`], and names it on this node.
    pub async fn import_named_image(
        &self,
        name: &str,
        defaults: &ImageDefaults,
        component: Bytes,
    ) -> Result<ImageSummary> {
        self.upload(
            &with_query("/v1/images", &named(name, defaults)?)?,
            component,
        )
        .await
    }

    /// Uploads a component with this digest, and names it if there is a name. If the cluster has an image that
    /// `earlier` names, only the difference from it crosses the network.
    pub async fn import_next_image(
        &self,
        name: Option<(&str, &ImageDefaults)>,
        earlier: &[&str],
        (digest, component): (Digest, Bytes),
    ) -> Result<ImageSummary> {
        let import = match name {
            Some((name, defaults)) => named(name, defaults)?,
            None => ImportImage::default(),
        };

        // On the socket of a node, the whole component arrives sooner than a patch is made.
        if self.is_remote()
            && let Some((base, patch)) = self.patch_of(earlier, &component).await
        {
            let query = PatchImage {
                base,
                digest,
                name: import.name.clone(),
                defaults: import.defaults.clone(),
            };
            let path = with_query("/v1/images/patch", &query)?;
            match self.upload(&path, patch.into()).await {
                // The base is gone, or its checksums have misled.
                Err(ClientError::Api {
                    kind: ErrorKind::NotFound,
                    ..
                }) => {}
                result => return result,
            }
        }
        self.upload(&with_query("/v1/images", &import)?, component)
            .await
    }

    async fn patch_of(&self, earlier: &[&str], component: &Bytes) -> Option<(Digest, Vec<u8>)> {
        let mut query = PatchBase {
            image: earlier.join(","),
            blocks: BlockSize::Large,
        };
        let first = self.patch_from(&query, component).await?;
        if !patch::needs_small_blocks(&first.1, component) {
            return Some(first);
        }

        query.blocks = BlockSize::Small;
        let second = self.patch_from(&query, component).await;
        second
            .filter(|second| second.1.len() < first.1.len())
            .or(Some(first))
    }

    async fn patch_from(&self, query: &PatchBase, component: &Bytes) -> Option<(Digest, Vec<u8>)> {
        let path = with_query("/v1/images/signature", query).ok()?;
        let base: ImageSignature = self.get(&path).await.ok()?;

        let (signature, component) = (STANDARD.decode(base.signature).ok()?, component.clone());
        let creating = tokio::task::spawn_blocking(move || patch::create(signature, &component));
        Some((base.digest, creating.await.ok()??))
    }

    /// Pulls an image from a registry and streams the progress. The last line contains the image or
    /// the error.
    pub async fn pull_image(&self, image: &TransferImage) -> Result<Lines<Transfer>> {
        self.send_for_lines("/v1/images/pull", image).await
    }

    /// Pushes an image to a registry. It streams the progress like [`Client::pull_image`].
    pub async fn push_image(&self, image: &TransferImage) -> Result<Lines<Transfer>> {
        self.send_for_lines("/v1/images/push", image).await
    }

    pub async fn tag_image(&self, tag: &TagImage) -> Result<ImageSummary> {
        self.send(Method::POST, "/v1/images/tag", tag).await
    }

    pub async fn remove_image(&self, image: &str) -> Result<RemovedImage> {
        let query = ImageName {
            image: image.to_owned(),
        };
        self.send(Method::DELETE, &with_query("/v1/images", &query)?, &())
            .await
    }

    pub async fn prune_images(&self) -> Result<PrunedImages> {
        self.send(Method::POST, "/v1/images/prune", &()).await
    }
}

fn named(name: &str, defaults: &ImageDefaults) -> Result<ImportImage> {
    Ok(ImportImage {
        name: Some(name.to_owned()),
        defaults: Some(serde_json::to_string(defaults).map_err(error::broken)?),
    })
}
