//! Finds the component of an image by its name or digest, and its defaults. The API calls this.
use minicloud_client::image::{ImageDefaults, ParseReferenceError, Reference};
use minicloud_core::command::Rejection;
use minicloud_core::spec::{Digest, Image};
use tracing::warn;

use super::{ImageError, Images};

impl Images {
    /// Returns the image that a user means, and its defaults. `image` is a name on this node, the
    /// name of a bundled image, or the digest of a component that this node or a peer has. If it is
    /// a digest, `shown` is the name to show. Registries are not asked.
    pub async fn resolve(
        &self,
        image: &str,
        shown: Option<&str>,
    ) -> Result<(Image, ImageDefaults), Rejection> {
        if let Ok(digest) = image.parse::<Digest>() {
            self.ensure(digest)
                .await
                .map_err(|error| Rejection::NotFound(error.to_string()))?;
            let name = shown
                .or_else(|| self.bundled_name(digest))
                .unwrap_or(image)
                .to_owned();
            let defaults = self.defaults(&name, digest);
            return Ok((Image { name, digest }, defaults));
        }

        let reference: Reference = image
            .parse()
            .map_err(|error: ParseReferenceError| Rejection::Invalid(error.to_string()))?;

        let Some((digest, defaults)) = self.find(&reference) else {
            return Err(Rejection::NotFound(self.no_such_image(image)));
        };

        // The next version of the program bundles other components, so the service needs a stored
        // copy. If the disk is full, the reconciler stores it later.
        if self.bundled(digest).is_some()
            && let Err(error) = self.ensure(digest).await
        {
            warn!(%error, image, "cannot store a bundled image");
        }
        let name = image.to_owned();
        Ok((Image { name, digest }, defaults))
    }

    /// Returns the bundled image that replaces `image`, which could not be fetched.
    ///
    /// Up to version 0.3, a node stored a bundled image only when a task needed it. After an
    /// upgrade, no node has the component of a service that never ran. An image of a user is on a
    /// majority of the managers instead, so it is not replaced even if it has the same name.
    pub(super) fn successor(&self, image: &Image, error: &ImageError) -> Option<Digest> {
        let all_peers_lack_it = matches!(error, ImageError::NotFound { last: None, .. });
        if !all_peers_lack_it || self.has_name(image.digest) {
            return None;
        }
        self.bundled_with_name_of(image)
    }

    /// Whether the image is the bundled one with this name, from this version of the program or another one.
    pub(crate) fn is_version_of(&self, image: &Image, bundled: &str) -> bool {
        let current = self.shared.bundled.get(bundled).map(|image| image.digest);
        current.is_some()
            && (current == Some(image.digest) || current == self.bundled_with_name_of(image))
    }

    pub(super) fn bundled_with_name_of(&self, image: &Image) -> Option<Digest> {
        let reference: Reference = image.name.parse().ok()?;
        Some(self.shared.bundled.get(reference.plain()?)?.digest)
    }

    /// Returns the component with this name on this node and its defaults. Bundled images are
    /// included.
    pub fn find(&self, reference: &Reference) -> Option<(Digest, ImageDefaults)> {
        if let Some(named) = self.shared.names.get(reference) {
            return Some((named.digest, named.defaults));
        }
        let bundled = self.shared.bundled.get(reference.plain()?)?;
        Some((bundled.digest, bundled.defaults.clone()))
    }

    /// Returns the defaults of the component with this digest. If it has several names, those of
    /// `name` are preferred.
    fn defaults(&self, name: &str, digest: Digest) -> ImageDefaults {
        let name = name
            .parse::<Reference>()
            .map_or_else(|_| name.to_owned(), |reference| reference.to_string());
        let named = self.shared.names.defaults(&name, digest);
        named.unwrap_or_else(|| self.bundled_defaults(digest))
    }

    /// A component that is not bundled has empty defaults.
    pub(crate) fn bundled_defaults(&self, digest: Digest) -> ImageDefaults {
        let bundled = self.bundled(digest);
        bundled
            .map(|image| image.defaults.clone())
            .unwrap_or_default()
    }

    fn no_such_image(&self, image: &str) -> String {
        let names: Vec<_> = self.shared.bundled.keys().copied().collect();
        format!(
            "no such image on this node: {image}; build it with 'minicloud build -t {image} PATH', or use the path of a component file or the name of a bundled image ({})",
            names.join(", ")
        )
    }
}
