//! The components that this binary contains in compressed form. `build.rs` generates the lists.
use minicloud_client::image::ImageDefaults;
use minicloud_core::spec::Digest;
use minicloud_node::worker::images::BundledImage;

/// The files of the dashboard.
pub const DASHBOARD: minicloud_node::api::Page =
    include!(concat!(env!("OUT_DIR"), "/dashboard.rs"));

struct Bundled {
    name: &'static str,
    /// The default settings of the image, as TOML.
    defaults: &'static str,
    packed: Packed,
}

/// A compressed component.
pub struct Packed {
    digest: [u8; 32],
    /// Size of the component in bytes, before compression.
    size: usize,
    deflated: &'static [u8],
}

const BUNDLED: &[Bundled] = include!(concat!(env!("OUT_DIR"), "/bundled.rs"));

/// The guest that turns WebAssembly modules into components for `minicloud build`.
pub const COMPONENTIZE: Packed = include!(concat!(env!("OUT_DIR"), "/componentize.rs"));

/// The program that applies the SQL files of its image to a database.
pub fn migrator() -> Vec<u8> {
    const MIGRATE: Packed = include!(concat!(env!("OUT_DIR"), "/migrate.rs"));
    MIGRATE.unpack()
}

/// The component of the image `static`.
pub fn static_server() -> Vec<u8> {
    let image = BUNDLED.iter().find(|image| image.name == "static");
    image.expect("build.rs bundles it").packed.unpack()
}

impl Packed {
    pub fn digest(&self) -> Digest {
        Digest(self.digest)
    }

    pub fn unpack(&self) -> Vec<u8> {
        let unpacked = miniz_oxide::inflate::decompress_to_vec_with_limit(self.deflated, self.size);
        unpacked.expect("build.rs compressed this component")
    }
}

/// All bundled images, with the names that `service create` accepts.
pub fn images() -> Vec<BundledImage> {
    BUNDLED.iter().map(image).collect()
}

fn image(image: &'static Bundled) -> BundledImage {
    let defaults: ImageDefaults =
        toml::from_str(image.defaults).expect("a test parses the defaults of every bundled image");
    BundledImage {
        name: image.name,
        defaults,
        digest: image.packed.digest(),
        size_bytes: image.packed.size as u64,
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
        assert_eq!(digest_of(&COMPONENTIZE.unpack()), COMPONENTIZE.digest());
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
