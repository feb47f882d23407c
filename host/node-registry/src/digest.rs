//! Computes digests, and checks content from a registry against its digest.
use std::fmt::Write;

use minicloud_core::spec::Digest;
use sha2::{Digest as _, Sha256, Sha512};

/// Returns the digest of a component.
pub fn digest_of(component: &[u8]) -> Digest {
    Digest(Sha256::digest(component).into())
}

/// Returns the reason if `content` does not have the digest `expected`, which is SHA-256 or SHA-512.
pub fn check(content: &[u8], expected: &str) -> Result<(), String> {
    let (mut actual, hash) = if expected.starts_with("sha512:") {
        ("sha512:".to_owned(), Sha512::digest(content).to_vec())
    } else {
        ("sha256:".to_owned(), Sha256::digest(content).to_vec())
    };
    for byte in hash {
        let _ = write!(actual, "{byte:02x}");
    }

    if actual == expected {
        return Ok(());
    }
    Err(format!(
        "it sent content with the digest {actual} instead of {expected}"
    ))
}
