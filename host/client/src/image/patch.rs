//! Describes a component by its difference from one that the receiver has, as rsync does.
//!
//! The signature and the patch have the formats of librsync, and the patch is compressed with deflate. Their checksums
//! are weak, so the receiver must check the digest of the result. All functions take a while for a large component.
use std::io::{Read, Write};

use fast_rsync::{Signature, SignatureOptions};
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;

use crate::types::BlockSize;

/// The number of large and of small blocks. A signature has 12 bytes for each.
const LARGE_BLOCKS: usize = 16_384;
const SMALL_BLOCKS: usize = 131_072;
/// An edit to compiled code changes addresses all over it. Small blocks then leave a third of such a patch, which is
/// worth the download of their signature.
const PATCH_BYTES_HIGH: usize = 256 << 10;
const BLOCK_BYTES_MIN: usize = 128;
const CHECKSUM_BYTES: u32 = 8;

/// Returns the checksums from which the sender can see what `base` contains.
pub fn signature(base: &[u8], blocks: BlockSize) -> Vec<u8> {
    let count = match blocks {
        BlockSize::Large => LARGE_BLOCKS,
        BlockSize::Small => SMALL_BLOCKS,
    };
    let block_bytes = (base.len() / count).max(BLOCK_BYTES_MIN);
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

    let mut patch = DeflateEncoder::new(Vec::new(), Compression::default());
    patch.write_all(&difference).ok()?;
    let patch = patch.finish().ok()?;
    (patch.len() < component.len()).then_some(patch)
}

/// Whether a patch with large blocks should be made again with small ones.
pub(crate) fn needs_small_blocks(patch: &[u8], component: &[u8]) -> bool {
    patch.len() > PATCH_BYTES_HIGH && component.len() / LARGE_BLOCKS > BLOCK_BYTES_MIN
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

        let patch = create(signature(&base, BlockSize::Large), &edited).unwrap();
        assert!(patch.len() < 2 * BLOCK_BYTES_MIN, "{}", patch.len());
        assert_eq!(apply(&base, &patch, edited.len()).unwrap(), edited);
        assert_eq!(apply(&base, &patch, edited.len() - 1), None);
        assert_eq!(apply(&base[..500], &patch, edited.len()), None);
    }

    #[test]
    fn small_blocks_help_if_the_changes_are_everywhere() {
        let base = noise(8 << 20);
        let mut edited = base.clone();
        for byte in edited.iter_mut().step_by(8 << 10) {
            *byte ^= 1;
        }

        let large = create(signature(&base, BlockSize::Large), &edited).unwrap();
        let small = create(signature(&base, BlockSize::Small), &edited).unwrap();
        assert!(needs_small_blocks(&large, &edited));
        assert!(small.len() < large.len() / 3, "{}", small.len());
        assert_eq!(apply(&base, &small, edited.len()).unwrap(), edited);
    }

    #[test]
    fn damage_causes_no_panic() {
        let base = noise(1_000);
        let edited = [b"new", &base[..]].concat();
        let (signature, patch) = (
            signature(&base, BlockSize::Large),
            create(signature(&base, BlockSize::Large), &edited).unwrap(),
        );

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
