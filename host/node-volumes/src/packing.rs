//! Compresses the entries for a follower with LZ4.
//!
//! A database writes a whole page for each small commit, and the commits that share a sync mostly write the same pages.
//! Files that are compressed already gain nothing, so a sender then skips some messages.
use std::io;

use minicloud_node_transport::frame;

use crate::limits::{COPY_MESSAGE_BYTES_MAX, PACKING_BYTES_MIN, PACKING_SKIPS};
use crate::message::ToFollower;
use crate::record::invalid;

#[derive(Default)]
pub(crate) struct Packer {
    skips: u32,
}

impl Packer {
    /// Returns `None` if the message should be sent as it is.
    pub(crate) fn pack(&mut self, message: &ToFollower) -> Option<ToFollower> {
        let ToFollower::Entries { entries, .. } = message else {
            return None;
        };
        if entries.iter().map(|entry| entry.len()).sum::<usize>() < PACKING_BYTES_MIN {
            return None;
        }
        if self.skips > 0 {
            self.skips -= 1;
            return None;
        }

        let plain = frame::encode(message).ok()?;
        let packed = lz4_flex::block::compress_prepend_size(&plain);
        if packed.len() > plain.len() / 4 * 3 {
            self.skips = PACKING_SKIPS;
            return None;
        }
        Some(ToFollower::Packed(packed.into()))
    }
}

/// Returns other messages as they are.
pub(crate) fn unpack(message: ToFollower) -> io::Result<ToFollower> {
    let ToFollower::Packed(packed) = message else {
        return Ok(message);
    };

    let (plain_bytes, block) = lz4_flex::block::uncompressed_size(&packed).map_err(invalid)?;
    if plain_bytes > COPY_MESSAGE_BYTES_MAX {
        return Err(invalid("the leader has sent a message that is too large"));
    }
    let mut plain = vec![0; plain_bytes];
    let length = lz4_flex::block::decompress_into(block, &mut plain).map_err(invalid)?;
    frame::decode(&plain[..length])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pages(page: &[u8]) -> ToFollower {
        ToFollower::Entries {
            after: 7,
            entries: vec![page.into()],
            committed: 5,
        }
    }

    #[test]
    fn only_entries_that_shrink_are_packed() {
        let mut noise = vec![0; 8_192];
        blake3::Hasher::new().finalize_xof().fill(&mut noise);
        let (mut packer, repeated) = (Packer::default(), pages(&noise.repeat(8)));

        let packed = packer.pack(&repeated).unwrap();
        assert!(frame::encoded_bytes(&packed).unwrap() < 9_000);
        assert_eq!(
            frame::encode(&unpack(packed).unwrap()).unwrap(),
            frame::encode(&repeated).unwrap()
        );

        assert!(packer.pack(&pages(&noise)).is_none());
        let skipped = (0..).take_while(|_| packer.pack(&repeated).is_none());
        assert_eq!(skipped.count(), PACKING_SKIPS as usize);
    }

    #[test]
    fn a_leader_cannot_make_a_follower_allocate_more_than_a_message() {
        let zeros = vec![0; COPY_MESSAGE_BYTES_MAX];
        let packed = Packer::default().pack(&pages(&zeros)).unwrap();
        assert!(
            unpack(packed)
                .unwrap_err()
                .to_string()
                .contains("too large")
        );
        assert!(unpack(ToFollower::Packed(vec![9, 0, 0, 0, 0xff].into())).is_err());
    }
}
