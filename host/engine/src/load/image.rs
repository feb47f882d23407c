//! Reads an image, and separates its code from its files.
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;
use memmap2::{Mmap, UncheckedAdvice};
use minicloud_core::image_sections::{self, PROGRAMS_FOLDER, SHELL_FILE};
use minicloud_core::spec::Digest;

use crate::error::EngineError;
use crate::guest::capability::files::Node;
use crate::guest::component::Additions;
use crate::limits::{COMPONENT_BYTES_MAX, PROGRAMS_PER_IMAGE_MAX};
use crate::spec::ComponentSource;

pub(super) enum Image {
    /// A component without sections of minicloud.
    Plain(Bytes),
    Extended(Code, Additions, Option<Box<Further>>),
}

/// The components among the files of an image with programs.
pub(super) struct Further {
    pub shell: Code,
    pub programs: BTreeMap<String, Code>,
}

/// The component in an image with additions.
pub(super) struct Code {
    pub digest: Digest,
    pieces: Vec<Bytes>,
    mapping: Mapping,
}

/// The mapping of an image, if that is a file.
#[derive(Clone)]
struct Mapping(Option<Arc<Mmap>>);

impl Image {
    /// Reads an image, and checks it against its digest.
    pub(super) fn open(digest: Digest, source: &ComponentSource) -> Result<Image, EngineError> {
        let (image, mapping) = read_unchecked(source)?;
        let sections = match image_sections::split(&image) {
            Ok(Some(sections)) => sections,
            other => {
                check(digest, finish(Context::new(&SHA256), &[&image]))?;
                other.map_err(|reason| {
                    let reason = format!("the image is invalid: {reason}");
                    EngineError::Incompatible { reason }
                })?;
                return Ok(Image::Plain(image.clone()));
            }
        };

        let (of_image, of_code) = digests(&image, &sections.code);
        check(digest, of_image)?;
        let code = Code {
            digest: of_code,
            pieces: Vec::from_iter(sections.code.iter().map(|piece| image.slice_ref(piece))),
            mapping: mapping.clone(),
        };

        // Servers derive ETags from this time, so it must differ from that of the previous image.
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let further = match &sections.root {
            Some(root) => Some(Box::new(Further::of(&mapping, &image, root)?)),
            None => None,
        };
        let files = sections.root.or(sections.files).map(|files| {
            let shared = |(path, content)| (path, image.slice_ref(content));
            Node::of_image(files.into_iter().map(shared), now)
        });

        let additions = Additions {
            files,
            is_reusable: sections.is_reusable,
            is_single: sections.is_single,
            shell: None,
            programs: BTreeMap::new(),
        };
        mapping.release();
        Ok(Image::Extended(code, additions, further))
    }
}

impl Code {
    pub(super) fn bytes(&self) -> Vec<u8> {
        let bytes = self.pieces.concat();
        self.mapping.release();
        bytes
    }
}

impl Mapping {
    /// Takes the pages that were read out of the node's memory. The files of an image keep its whole mapping alive.
    #[expect(
        unsafe_code,
        reason = "this advice would discard the changes to a private mapping"
    )]
    fn release(&self) {
        if let Some(mapped) = &self.0 {
            // SAFETY: the mapping is shared and read-only, so the next access reads the same bytes again.
            unsafe { mapped.unchecked_advise(UncheckedAdvice::DontNeed) }.ok();
        }
    }
}

impl AsRef<[u8]> for Mapping {
    fn as_ref(&self) -> &[u8] {
        self.0.as_deref().map_or(&[], |mapped| mapped)
    }
}

impl Further {
    fn of(
        mapping: &Mapping,
        image: &Bytes,
        root: &BTreeMap<&str, &[u8]>,
    ) -> Result<Further, EngineError> {
        let invalid = |problem: String| EngineError::Incompatible {
            reason: format!("the image is invalid: {problem}"),
        };
        let code = |file: &[u8]| Code {
            digest: finish(Context::new(&SHA256), &[file]),
            pieces: vec![image.slice_ref(file)],
            mapping: mapping.clone(),
        };

        let mut programs = BTreeMap::new();
        for (path, file) in root {
            if let Some((PROGRAMS_FOLDER, name)) = path.rsplit_once('/') {
                programs.insert(name.to_owned(), code(file));
            }
        }
        // The image itself is one more.
        if programs.len() >= PROGRAMS_PER_IMAGE_MAX {
            return Err(invalid(format!(
                "it has more than {PROGRAMS_PER_IMAGE_MAX} programs"
            )));
        }

        let shell = root.get(SHELL_FILE);
        let shell = code(shell.ok_or_else(|| invalid(format!("it lacks {SHELL_FILE}")))?);
        Ok(Further { shell, programs })
    }
}

/// Returns the bytes of an image, after checking them against its digest.
pub(super) fn read(digest: Digest, source: &ComponentSource) -> Result<Bytes, EngineError> {
    let (bytes, _) = read_unchecked(source)?;
    check(digest, finish(Context::new(&SHA256), &[&bytes]))?;
    Ok(bytes)
}

fn read_unchecked(source: &ComponentSource) -> Result<(Bytes, Mapping), EngineError> {
    let (bytes, mapping) = match source {
        ComponentSource::Bytes(bytes) => (bytes.clone(), Mapping(None)),
        ComponentSource::File(path) => {
            let mapping = map(path).map_err(|error| EngineError::Unreadable {
                path: path.clone(),
                reason: error.to_string(),
            })?;
            (Bytes::from_owner(mapping.clone()), mapping)
        }
    };

    if bytes.len() > COMPONENT_BYTES_MAX {
        return Err(EngineError::TooLarge {
            bytes: bytes.len(),
            limit: COMPONENT_BYTES_MAX,
        });
    }
    Ok((bytes, mapping))
}

/// Returns the digests of an image and of its code. Both begin with the first piece of the code, which is
/// hashed only once.
fn digests(image: &[u8], code: &[&[u8]]) -> (Digest, Digest) {
    let (first, others) = code.split_first().expect("code has a preamble");
    let mut hasher = Context::new(&SHA256);
    hasher.update(first);

    let of_image = finish(hasher.clone(), &[&image[first.len()..]]);
    (of_image, finish(hasher, others))
}

/// On a processor without instructions for SHA-256, `aws-lc-rs` is faster than `sha2`.
fn finish(mut hasher: Context, pieces: &[&[u8]]) -> Digest {
    for piece in pieces {
        hasher.update(piece);
    }
    let hash = hasher.finish();
    Digest(hash.as_ref().try_into().expect("SHA-256 has 32 bytes"))
}

fn check(expected: Digest, found: Digest) -> Result<(), EngineError> {
    if found != expected {
        return Err(EngineError::WrongDigest { expected, found });
    }
    Ok(())
}

/// Maps a file, so that the files of a large site cost only the pages that are read.
#[expect(unsafe_code, reason = "another process could change a mapped file")]
fn map(path: &Path) -> io::Result<Mapping> {
    let file = File::open(path)?;
    // SAFETY: a node never writes to the file of an image again. It only removes it, or renames another
    // one over it. `ComponentSource::File` asks the same of other callers.
    let mapped = unsafe { Mmap::map(&file)? };
    Ok(Mapping(Some(Arc::new(mapped))))
}

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;

    const PREAMBLE: &[u8] = b"\0asm\x0d\0\x01\0";
    const OTHER_SECTION: &[u8] = b"\0\x03\x01ab";

    fn digest_of(bytes: &[u8]) -> Digest {
        Digest(Sha256::digest(bytes).into())
    }

    fn image() -> Vec<u8> {
        let mut image = PREAMBLE.to_vec();
        let files = [("page".to_owned(), b"text".to_vec())].into();
        image_sections::append_files(&mut image, &files).unwrap();
        image.extend(OTHER_SECTION);
        image
    }

    #[test]
    fn the_digest_of_the_code_covers_both_sides_of_the_files() {
        let source = ComponentSource::Bytes(image().into());
        let Ok(Image::Extended(code, ..)) = Image::open(digest_of(&image()), &source) else {
            panic!("the image has no additions");
        };

        assert_eq!(code.bytes(), [PREAMBLE, OTHER_SECTION].concat());
        assert_eq!(code.digest, digest_of(&code.bytes()));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn an_image_that_was_checked_and_compiled_takes_no_memory() {
        let mut image = PREAMBLE.to_vec();
        let files = [("large".to_owned(), vec![1; 8 << 20])].into();
        image_sections::append_files(&mut image, &files).unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, &image).unwrap();

        let source = ComponentSource::File(file.path().to_owned());
        let Ok(Image::Extended(code, ..)) = Image::open(digest_of(&image), &source) else {
            panic!("the image has no additions");
        };
        assert_eq!(code.bytes(), PREAMBLE);

        let mappings = std::fs::read_to_string("/proc/self/smaps").unwrap();
        let (_, own) = mappings.split_once(file.path().to_str().unwrap()).unwrap();
        let resident = own.lines().find_map(|line| line.strip_prefix("Rss:"));
        assert_eq!(resident.map(str::trim), Some("0 kB"));
    }

    #[test]
    fn damage_to_any_byte_is_reported_as_a_wrong_digest() {
        for index in 0..image().len() {
            let mut damaged = image();
            damaged[index] ^= 0xff;

            let source = ComponentSource::Bytes(damaged.into());
            let opened = Image::open(digest_of(&image()), &source);
            assert!(
                matches!(opened, Err(EngineError::WrongDigest { .. })),
                "{index}"
            );
        }
    }
}
