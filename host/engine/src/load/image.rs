//! Reads an image, and separates its code from its files.
use std::fs::File;
use std::io;
use std::path::Path;
use std::time::SystemTime;

use bytes::Bytes;
use minicloud_core::image_sections;
use minicloud_core::spec::Digest;
use sha2::{Digest as _, Sha256};

use crate::error::EngineError;
use crate::guest::capability::files::Node;
use crate::guest::component::Additions;
use crate::limits::COMPONENT_BYTES_MAX;
use crate::spec::ComponentSource;

pub enum Image {
    /// A component without sections of minicloud.
    Plain(Bytes),
    Extended(Code, Additions),
}

/// The component in an image with additions.
pub struct Code {
    pub digest: Digest,
    pieces: Vec<Bytes>,
}

impl Image {
    pub fn split(image: Bytes) -> Result<Image, EngineError> {
        let sections = image_sections::split(&image).map_err(|reason| {
            let reason = format!("the image is invalid: {reason}");
            EngineError::Incompatible { reason }
        })?;
        let Some(sections) = sections else {
            return Ok(Image::Plain(image.clone()));
        };

        let mut hasher = Sha256::new();
        let mut pieces = Vec::new();
        for piece in sections.code {
            hasher.update(piece);
            pieces.push(image.slice_ref(piece));
        }
        let digest = Digest(hasher.finalize().into());

        // Servers derive ETags from this time, so it must differ from that of the previous image.
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let files = sections.files.map(|files| {
            let shared = |(path, content)| (path, image.slice_ref(content));
            Node::of_image(files.into_iter().map(shared), now)
        });

        let additions = Additions {
            files,
            is_reusable: sections.is_reusable,
            is_single: sections.is_single,
        };
        Ok(Image::Extended(Code { digest, pieces }, additions))
    }
}

impl Code {
    pub fn bytes(&self) -> Vec<u8> {
        self.pieces.concat()
    }
}

/// Returns the bytes of an image, after checking them against its digest.
pub fn read(digest: Digest, source: &ComponentSource) -> Result<Bytes, EngineError> {
    let bytes = match source {
        ComponentSource::Bytes(bytes) => bytes.clone(),
        ComponentSource::File(path) => map(path).map_err(|error| EngineError::Unreadable {
            path: path.clone(),
            reason: error.to_string(),
        })?,
    };

    if bytes.len() > COMPONENT_BYTES_MAX {
        return Err(EngineError::TooLarge {
            bytes: bytes.len(),
            limit: COMPONENT_BYTES_MAX,
        });
    }
    let found = Digest(Sha256::digest(&bytes).into());
    if found != digest {
        return Err(EngineError::WrongDigest {
            expected: digest,
            found,
        });
    }
    Ok(bytes)
}

/// Maps a file, so that the files of a large site cost only the pages that are read.
#[expect(unsafe_code, reason = "another process could change a mapped file")]
fn map(path: &Path) -> io::Result<Bytes> {
    let file = File::open(path)?;
    // SAFETY: a node never writes to the file of an image again. It only removes it, or renames another
    // one over it. `ComponentSource::File` asks the same of other callers.
    let mapped = unsafe { memmap2::Mmap::map(&file)? };
    Ok(Bytes::from_owner(mapped))
}
