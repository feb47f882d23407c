//! The components that this binary contains in compressed form. `build.rs` generates the lists.
use minicloud_core::spec::Digest;

#[non_exhaustive]
pub struct Bundled {
    pub name: &'static str,
    /// The default settings of the image, as TOML.
    pub defaults: &'static str,
    pub packed: Packed,
}

/// A compressed component.
pub struct Packed {
    digest: [u8; 32],
    /// Size of the component in bytes, before compression.
    size: usize,
    deflated: &'static [u8],
}

pub const IMAGES: &[Bundled] = include!(concat!(env!("OUT_DIR"), "/bundled.rs"));

/// The guest that turns WebAssembly modules into components for `minicloud build`.
pub const COMPONENTIZE: Packed = include!(concat!(env!("OUT_DIR"), "/componentize.rs"));

/// The program that applies the SQL files of its image to a database.
pub fn migrator() -> Vec<u8> {
    const MIGRATE: Packed = include!(concat!(env!("OUT_DIR"), "/migrate.rs"));
    MIGRATE.unpack()
}

/// The component of the image `static`.
pub fn static_server() -> Vec<u8> {
    let image = IMAGES.iter().find(|image| image.name == "static");
    image.expect("build.rs bundles it").packed.unpack()
}

impl Packed {
    pub fn digest(&self) -> Digest {
        Digest(self.digest)
    }

    pub fn size_bytes(&self) -> usize {
        self.size
    }

    pub fn unpack(&self) -> Vec<u8> {
        let unpacked = miniz_oxide::inflate::decompress_to_vec_with_limit(self.deflated, self.size);
        unpacked.expect("build.rs compressed this component")
    }
}
