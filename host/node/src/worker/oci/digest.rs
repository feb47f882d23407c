//! Checks content from a registry against its digest.
use std::fmt::Write;

use sha2::{Digest, Sha256, Sha512};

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
