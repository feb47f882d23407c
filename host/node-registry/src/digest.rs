//! Computes digests, and checks content from a registry against its digest.
use std::fmt::Write;

use aws_lc_rs::digest::{Context, SHA256, SHA512, digest};
use minicloud_core::spec::Digest;

/// Computes a digest in steps. On a processor without instructions for SHA-256, `aws-lc-rs` is faster than `sha2`.
pub struct Hasher(Context);

impl Default for Hasher {
    fn default() -> Hasher {
        Hasher(Context::new(&SHA256))
    }
}

impl Hasher {
    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    pub fn finish(self) -> Digest {
        let hash = self.0.finish();
        Digest(hash.as_ref().try_into().expect("SHA-256 has 32 bytes"))
    }
}

/// Returns the digest of a component.
pub fn digest_of(component: &[u8]) -> Digest {
    let mut hasher = Hasher::default();
    hasher.update(component);
    hasher.finish()
}

/// Returns the reason if `content` does not have the digest `expected`, which is SHA-256 or SHA-512.
pub(crate) fn check(content: &[u8], expected: &str) -> Result<(), String> {
    let (mut actual, hash) = if expected.starts_with("sha512:") {
        ("sha512:".to_owned(), digest(&SHA512, content))
    } else {
        ("sha256:".to_owned(), digest(&SHA256, content))
    };
    for byte in hash.as_ref() {
        let _ = write!(actual, "{byte:02x}");
    }

    if actual == expected {
        return Ok(());
    }
    Err(format!(
        "it sent content with the digest {actual} instead of {expected}"
    ))
}
