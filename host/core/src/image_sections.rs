//! The custom sections that turn a component into an image of an application.
//!
//! `minicloud build` appends them, and the engine takes them off before it compiles. Images that differ
//! only in these sections therefore share their compiled code. Other runtimes ignore them.
//!
//! ```text
//! minicloud:files = (length: u32 | path | length: u32 | content)*    lengths are little-endian
//! minicloud:root = the same, where an empty entry whose path ends with a slash is a folder
//! minicloud:reuse = nothing
//! minicloud:single = nothing
//! ```
use std::collections::{BTreeMap, BTreeSet};

use crate::limits::{IMAGE_ENTRIES_MAX, IMAGE_PATH_DEPTH_MAX, IMAGE_PATHS_BYTES_MAX};

/// The folder in which a task finds the files of its image.
pub const FILES_FOLDER: &str = "/app";

/// The folder of [`Sections::root`] with what the build has generated. A task gets no copy of it.
pub const SUPPORT_FOLDER: &str = ".minicloud";
/// The modes of some files in [`Sections::root`], each as in `600 /app/key` and followed by a zero byte. Since version 0.6.
pub const MODES_FILE: &str = ".minicloud/modes";
/// The component in [`Sections::root`] that starts the programs of the image.
pub const SHELL_FILE: &str = ".minicloud/shell.wasm";

/// The folder of [`Sections::root`] with compiled programs. Each is a command, in a file with its name.
pub const PROGRAMS_FOLDER: &str = ".minicloud/programs";

const ROOT: &[u8] = b"minicloud:root";
const FILES: &[u8] = b"minicloud:files";
const REUSE: &[u8] = b"minicloud:reuse";
const SINGLE: &[u8] = b"minicloud:single";
const PREAMBLE_BYTES: usize = 8;
const CUSTOM_SECTION: u8 = 0;

/// An image, taken apart.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Sections<'a> {
    /// The component without these sections, in pieces.
    pub code: Vec<&'a [u8]>,
    /// The content of each file, by its path below [`FILES_FOLDER`].
    pub files: Option<BTreeMap<&'a str, &'a [u8]>>,
    /// The files and empty folders of an image with programs, by their path below `/`.
    pub root: Option<BTreeMap<&'a str, &'a [u8]>>,
    /// Whether an instance of a WASI 0.2 service can handle one request after another.
    pub is_reusable: bool,
    /// Whether a WASI 0.3 service must have only one instance, because its memory coordinates the use of its files.
    pub is_single: bool,
}

/// Returns `None` if the image has none of these sections. The compiler then judges its bytes.
pub fn split(image: &[u8]) -> Result<Option<Sections<'_>>, String> {
    let mut sections = Sections::default();
    let (mut piece_start, mut start) = (0, PREAMBLE_BYTES);
    while let Some((id, content, length)) = image.get(start..).and_then(section) {
        let custom = prefixed(content).filter(|_| id == CUSTOM_SECTION);
        let is_ours = match custom {
            Some((FILES, files)) if sections.files.is_none() => {
                sections.files = Some(read_files(files, Entries::add)?);
                true
            }
            Some((ROOT, files)) if sections.root.is_none() => {
                sections.root = Some(read_files(files, Entries::add_file_or_folder)?);
                true
            }
            Some((REUSE, _)) if !sections.is_reusable => {
                sections.is_reusable = true;
                true
            }
            Some((SINGLE, _)) if !sections.is_single => {
                sections.is_single = true;
                true
            }
            Some((FILES | ROOT | REUSE | SINGLE, _)) => {
                return Err("it has a section of minicloud twice".into());
            }
            _ => false,
        };

        if is_ours {
            sections.code.push(&image[piece_start..start]);
            piece_start = start + length;
        }
        start += length;
    }

    if sections.code.is_empty() {
        return Ok(None);
    }
    sections.code.push(&image[piece_start..]);
    Ok(Some(sections))
}

/// Adds files to a component that has none.
pub fn append_files(
    component: &mut Vec<u8>,
    files: &BTreeMap<String, Vec<u8>>,
) -> Result<(), String> {
    append(component, FILES, &encoded(files, Entries::add)?);
    Ok(())
}

/// Turns a component into an image with programs. `files` must contain [`SHELL_FILE`].
pub fn append_root(
    component: &mut Vec<u8>,
    files: &BTreeMap<String, Vec<u8>>,
) -> Result<(), String> {
    append(
        component,
        ROOT,
        &encoded(files, Entries::add_file_or_folder)?,
    );
    Ok(())
}

fn encoded<'a>(files: &'a BTreeMap<String, Vec<u8>>, add: Add<'a>) -> Result<Vec<u8>, String> {
    let mut entries = Entries::default();
    let mut content = Vec::new();
    for (path, file) in files {
        add(&mut entries, path)?;
        for part in [path.as_bytes(), file] {
            let length = u32::try_from(part.len()).map_err(|_| format!("{path} is too large"))?;
            content.extend_from_slice(&length.to_le_bytes());
            content.extend_from_slice(part);
        }
    }
    Ok(content)
}

/// Marks the instances of a component as reusable.
pub fn append_reuse(component: &mut Vec<u8>) {
    append(component, REUSE, &[]);
}

fn append(component: &mut Vec<u8>, name: &[u8], content: &[u8]) {
    component.push(CUSTOM_SECTION);
    let mut length = 1 + name.len() + content.len();
    while length >= 0x80 {
        component.push(length as u8 | 0x80);
        length >>= 7;
    }
    component.extend_from_slice(&[length as u8, name.len() as u8]);
    component.extend_from_slice(name);
    component.extend_from_slice(content);
}

/// The id, the content and the whole length of the section at the start of `bytes`.
fn section(bytes: &[u8]) -> Option<(u8, &[u8], usize)> {
    let (id, rest) = bytes.split_first()?;
    let (content, rest) = prefixed(rest)?;
    Some((*id, content, bytes.len() - rest.len()))
}

/// Splits after as many bytes as a leading LEB128 number says.
fn prefixed(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut length = 0u64;
    for (index, byte) in bytes.iter().take(5).enumerate() {
        length |= u64::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            return bytes[index + 1..].split_at_checked(usize::try_from(length).ok()?);
        }
    }
    None
}

fn read_files<'a>(mut rest: &'a [u8], add: Add<'a>) -> Result<BTreeMap<&'a str, &'a [u8]>, String> {
    fn take<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
        let (length, after) = rest.split_first_chunk()?;
        let (part, after) = after.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        *rest = after;
        Some(part)
    }

    let (mut files, mut entries) = (BTreeMap::new(), Entries::default());
    while !rest.is_empty() {
        let path = take(&mut rest).and_then(|path| str::from_utf8(path).ok());
        let (Some(path), Some(content)) = (path, take(&mut rest)) else {
            return Err("its list of files is damaged".into());
        };
        add(&mut entries, path)?;
        files.insert(path, content);
    }
    Ok(files)
}

/// The paths of files and folders, which must form a tree within the limits.
#[derive(Default)]
struct Entries<'a> {
    files: BTreeSet<&'a str>,
    folders: BTreeSet<&'a str>,
    path_bytes: usize,
}

type Add<'a> = fn(&mut Entries<'a>, &'a str) -> Result<(), String>;

impl<'a> Entries<'a> {
    fn add_file_or_folder(&mut self, path: &'a str) -> Result<(), String> {
        self.add(path.strip_suffix('/').unwrap_or(path))
    }

    fn add(&mut self, path: &'a str) -> Result<(), String> {
        self.path_bytes += path.len();
        if self.path_bytes > IMAGE_PATHS_BYTES_MAX {
            return Err("the paths of its files are too long together".into());
        }

        let shown = || format!("'{}'", String::from_iter(path.escape_debug().take(200)));
        let is_invalid = |name: &str| matches!(name, "" | "." | "..") || name.contains('\0');
        if path.split('/').any(is_invalid) {
            return Err(format!("the path {} is invalid", shown()));
        }
        if path.split('/').count() > IMAGE_PATH_DEPTH_MAX {
            let shown = shown();
            return Err(format!(
                "the path {shown} has more than {IMAGE_PATH_DEPTH_MAX} parts"
            ));
        }

        let mut is_taken = self.folders.contains(path) || !self.files.insert(path);
        for (end, _) in path.match_indices('/') {
            is_taken |= self.files.contains(&path[..end]);
            self.folders.insert(&path[..end]);
        }
        if is_taken {
            return Err(format!("the path {} conflicts with another one", shown()));
        }

        if self.files.len() + self.folders.len() > IMAGE_ENTRIES_MAX {
            return Err(format!(
                "it has more than {IMAGE_ENTRIES_MAX} files and folders"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const COMPONENT: &[u8] = b"\0asm\x0d\0\x01\0\0\x03\x01a!";

    fn image(paths: &[&str]) -> Result<Vec<u8>, String> {
        let file = |path: &&str| (path.to_string(), path.as_bytes()[..1].repeat(100));
        let mut image = COMPONENT.to_vec();
        append_files(&mut image, &paths.iter().map(file).collect())?;
        Ok(image)
    }

    #[test]
    fn the_code_is_the_image_without_our_sections() {
        assert_eq!(split(COMPONENT), Ok(None));

        let mut image = image(&["a/ü.txt", "b"]).unwrap();
        append(&mut image, b"other", b"tool");
        append_reuse(&mut image);

        let sections = split(&image).unwrap().unwrap();
        let code = [COMPONENT, b"\0\x0a\x05othertool"].concat();
        assert_eq!(sections.code.concat(), code);
        assert!(sections.is_reusable);
        assert_eq!(sections.files.unwrap()["b"], "b".repeat(100).as_bytes());
    }

    #[test]
    fn paths_must_form_a_limited_tree() {
        let deep = ["a"; IMAGE_PATH_DEPTH_MAX + 1].join("/");
        for (paths, expected) in [
            (&["../a"][..], "invalid"),
            (&["/a"], "invalid"),
            (&["a", "a/b"], "conflicts"),
            (&[deep.as_str()], "parts"),
            (
                &["a".repeat(IMAGE_PATHS_BYTES_MAX + 1).as_str()],
                "too long",
            ),
        ] {
            assert!(image(paths).unwrap_err().contains(expected), "{paths:?}");
        }

        let mut written_by_another_tool = COMPONENT.to_vec();
        append(&mut written_by_another_tool, FILES, b"\x02\0\0\0..\0\0\0\0");
        assert!(split(&written_by_another_tool).is_err());
    }

    proptest! {
        #[test]
        fn damage_causes_no_panic(at in 0..60usize, byte: u8, length in 0..400usize) {
            let mut image = image(&["a/b", "c"]).unwrap();
            image[at] = byte;
            image.truncate(length);

            if let Ok(Some(sections)) = split(&image) {
                prop_assert!(sections.code.concat().len() < image.len());
            }
        }
    }
}
