//! Describes a component by its difference from one that the receiver has, as rsync does.
//!
//! The signature and the patch have the formats of librsync, and the patch is compressed with deflate. Their checksums
//! are weak, so the receiver must check the digest of the result. All functions take a while for a large component.
use std::io::{Read, Write};

use fast_rsync::{Signature, SignatureOptions};
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;

/// A signature has 12 bytes for each block.
const BLOCKS: usize = 16_384;
const BLOCK_BYTES_MIN: usize = 128;
const CHECKSUM_BYTES: u32 = 8;

/// Returns the checksums from which the sender can see what `base` contains.
pub fn signature(base: &[u8]) -> Vec<u8> {
    let block_bytes = (base.len() / BLOCKS).max(BLOCK_BYTES_MIN);
    let options = SignatureOptions {
        block_size: u32::try_from(block_bytes).unwrap_or(u32::MAX),
        crypto_hash_size: CHECKSUM_BYTES,
    };
    Signature::calculate(base, options).into_serialized()
}

/// Returns `None` if the signature is invalid, or if the patch would be no smaller than the component.
pub fn create(signature: Vec<u8>, component: &[u8]) -> Option<Vec<u8>> {
    // The library panics if the size of the blocks is zero.
    signature.get(4..8).filter(|size| size != &[0; 4])?;
    let signature = Signature::deserialize(signature).ok()?;
    let mut difference = Vec::new();
    fast_rsync::diff(&signature.index(), component, &mut difference).ok()?;

    let mut patch = DeflateEncoder::new(Vec::new(), Compression::new(3));
    patch.write_all(&difference).ok()?;
    let patch = patch.finish().ok()?;
    (patch.len() < component.len()).then_some(patch)
}

/// Returns `None` if the patch is invalid, or if the result would have more than `bytes_max` bytes.
pub fn apply(base: &[u8], patch: &[u8], bytes_max: usize) -> Option<Vec<u8>> {
    // Each block that is copied saves more bytes than its command needs.
    let mut inflated = DeflateDecoder::new(patch).take(bytes_max as u64 + BLOCK_BYTES_MIN as u64);
    let mut difference = Vec::new();
    inflated.read_to_end(&mut difference).ok()?;

    let mut component = Vec::new();
    fast_rsync::apply_limited(base, &difference, &mut component, bytes_max).ok()?;
    Some(component)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn noise(count: usize) -> Vec<u8> {
        let next = |number: &u64| Some(number.wrapping_mul(6_364_136_223_846_793_005) | 1);
        let numbers = std::iter::successors(Some(3), next);
        Vec::from_iter(numbers.map(|number| (number >> 56) as u8).take(count))
    }

    #[test]
    fn an_insertion_costs_about_a_block() {
        let base = noise(1 << 20);
        let edited = [&base[..1_000], b"Sorry.", &base[1_000..]].concat();

        let patch = create(signature(&base), &edited).unwrap();
        assert!(patch.len() < 2 * BLOCK_BYTES_MIN, "{}", patch.len());
        assert_eq!(apply(&base, &patch, edited.len()).unwrap(), edited);
        assert_eq!(apply(&base, &patch, edited.len() - 1), None);
        assert_eq!(apply(&base[..500], &patch, edited.len()), None);
    }

    #[test]
    fn damage_causes_no_panic() {
        let base = noise(1_000);
        let edited = [b"new", &base[..]].concat();
        let (signature, patch) = (signature(&base), create(signature(&base), &edited).unwrap());

        for byte in [0, 1, 0x7f, 0xff] {
            for at in 0..signature.len() {
                let mut damaged = signature.clone();
                damaged[at] = byte;
                let patch = create(damaged, &edited);
                assert!(patch.is_none_or(|patch| patch.len() < edited.len()));
            }
            for at in 0..patch.len() {
                let mut damaged = patch.clone();
                damaged[at] = byte;
                assert!(apply(&base, &damaged, 2_000).is_none_or(|result| result.len() <= 2_000));
            }
        }
    }
}
