//! Offers the components that the binary contains as images.
use minicloud_bundled::{Bundled, IMAGES};
use minicloud_client::image::ImageDefaults;
use minicloud_node::worker::images::BundledImage;

/// All bundled images, with the names that `service create` accepts.
pub(crate) fn images() -> Vec<BundledImage> {
    IMAGES.iter().map(image).collect()
}

fn image(image: &'static Bundled) -> BundledImage {
    let defaults: ImageDefaults =
        toml::from_str(image.defaults).expect("a test parses the defaults of every bundled image");
    BundledImage {
        name: image.name,
        defaults,
        digest: image.packed.digest(),
        size_bytes: image.packed.size_bytes() as u64,
        component: std::sync::Arc::new(|| image.packed.unpack()),
    }
}

#[cfg(test)]
mod tests {
    use minicloud_node::worker::images::digest_of;

    use super::*;

    #[test]
    fn bundled_components_have_the_right_digest_and_size() {
        for image in images() {
            let component = (image.component)();
            assert_eq!(
                (digest_of(&component), component.len() as u64),
                (image.digest, image.size_bytes),
                "{}",
                image.name
            );
        }
    }

    #[test]
    fn rng_serves_one_request_at_a_time() {
        let rng = images()
            .into_iter()
            .find(|image| image.name == "rng")
            .unwrap();
        assert_eq!(rng.defaults.concurrency, Some(1));
    }
}
