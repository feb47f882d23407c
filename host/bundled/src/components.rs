//! The components that this binary contains in compressed form. `build.rs` generates the lists.
use minicloud_core::spec::Digest;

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

/// The images that the feature `dockercoins-only` leaves out.
const LEFT_OUT: &[&str] = include!(concat!(env!("OUT_DIR"), "/left_out.rs"));
const COMPONENTIZE: Option<Packed> = include!(concat!(env!("OUT_DIR"), "/componentize.rs"));
const KDF: Option<Packed> = include!(concat!(env!("OUT_DIR"), "/kdf.rs"));
const MIGRATE: Option<Packed> = include!(concat!(env!("OUT_DIR"), "/migrate.rs"));
const NODE: Option<Packed> = include!(concat!(env!("OUT_DIR"), "/node.rs"));
const RUBY: Option<Packed> = include!(concat!(env!("OUT_DIR"), "/ruby.rs"));
const SHELL: Option<Packed> = include!(concat!(env!("OUT_DIR"), "/shell.rs"));

/// Fails if this is the build for the demo, and lacks the bundled image of this name.
pub fn require_image(name: &str) -> anyhow::Result<()> {
    match LEFT_OUT.contains(&name) {
        true => Err(left_out(&format!("has no image {name}"))),
        false => Ok(()),
    }
}

/// Fails if this is the build for the demo, which lacks the components that builds need.
pub fn require_build_tools() -> anyhow::Result<()> {
    componentize().map(drop)
}

fn left_out(lack: &str) -> anyhow::Error {
    anyhow::anyhow!(
        "minicloud was built for the demo, and {lack}; build the rest with 'cargo xtask build', and start the nodes again"
    )
}

/// The guest that turns WebAssembly modules into components for `minicloud build`.
pub(crate) fn componentize() -> anyhow::Result<Packed> {
    COMPONENTIZE.ok_or_else(|| left_out("cannot build images"))
}

/// The shared library with which a Python image hashes passwords.
pub fn kdf() -> anyhow::Result<Packed> {
    KDF.ok_or_else(|| left_out("cannot build images"))
}

/// The interpreter of a Node.js application. See [`require_build_tools`].
pub fn node() -> Vec<u8> {
    NODE.expect("the build is complete").unpack()
}

/// The event loop of a Ruby image, which imports its interpreter.
pub fn ruby() -> anyhow::Result<Packed> {
    RUBY.ok_or_else(|| left_out("cannot build images"))
}

/// The shell of an image with programs. See [`require_build_tools`].
pub fn shell() -> Vec<u8> {
    SHELL.expect("the build is complete").unpack()
}

/// The program that applies the SQL files of its image to a database. See [`require_build_tools`].
pub fn migrator() -> Vec<u8> {
    MIGRATE.expect("the build is complete").unpack()
}

/// The component of the image `static`. See [`require_build_tools`].
pub fn static_server() -> Vec<u8> {
    let image = IMAGES.iter().find(|image| image.name == "static");
    image.expect("the build is complete").packed.unpack()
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
