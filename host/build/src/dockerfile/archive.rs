//! Unpacks a tar archive into the files of a stage, for `ADD` and for `tar -x`. Nothing is written to the disk.
use std::collections::BTreeSet;
use std::io::{self, Read};

use flate2::read::MultiGzDecoder;
use minicloud_engine::limits::COMPONENT_BYTES_MAX;
use minicloud_shell::{Program, path};
use tar::{Archive, EntryType};

use super::Context;
use crate::programs::tree::{Entry, STAGE_ENTRIES_MAX, Tree};

const GZIP: &[u8] = b"\x1f\x8b";
/// Those of bzip2, xz and Zstandard.
const OTHER_COMPRESSIONS: [&[u8]; 3] = [b"BZh", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd"];
const MAGIC: std::ops::Range<usize> = 257..262;

/// What a command of `tar` extracts, and where.
pub(super) struct Extraction {
    /// `None` for standard input.
    pub file: Option<String>,
    pub folder: String,
}

/// As in Docker, the content decides. The name only counts for a compression that cannot be read.
pub(super) fn is_archive(name: &str, content: &[u8]) -> bool {
    let mut start = Vec::new();
    decompressed(content)
        .take(MAGIC.end as u64)
        .read_to_end(&mut start)
        .ok();
    start.get(MAGIC) == Some(b"ustar") || has_other_compression(content) && name.contains(".t")
}

/// A link becomes a copy of its target. Returns the private files, which are left out as those of the project are.
pub(super) fn unpack(
    content: &[u8],
    folder: &str,
    tree: &mut Tree,
    context: &Context,
) -> io::Result<BTreeSet<String>> {
    if has_other_compression(content) {
        return Err(io::Error::other(
            "only gzip is supported: compress the archive with that",
        ));
    }

    let inside = |name: &[u8]| {
        path::resolve(
            folder,
            &format!(".{}", path::resolve("/", &String::from_utf8_lossy(name))),
        )
    };
    let too_large = || io::Error::other("the archive is larger than an image can be");
    let (mut links, mut left_bytes) = (Vec::new(), COMPONENT_BYTES_MAX as u64);
    let mut left_out = BTreeSet::new();
    let own = |name: &str| path::below(name, folder).unwrap_or_default().to_owned();
    let mut archive = Archive::new(decompressed(content).take(2 * left_bytes));

    tree.insert(folder, Entry::Folder)?;
    for (count, member) in archive.entries()?.enumerate() {
        let mut member = member?;
        let (name, target) = (
            inside(&member.path_bytes()),
            member.link_name_bytes().unwrap_or_default().into_owned(),
        );
        left_bytes = left_bytes
            .checked_sub(member.size())
            .filter(|_| count < STAGE_ENTRIES_MAX)
            .ok_or_else(too_large)?;

        match member.header().entry_type() {
            EntryType::Directory => tree.insert(&name, Entry::Folder)?,
            EntryType::Link => links.push((inside(&target), name)),
            EntryType::Symlink => links.push((
                path::resolve(path::parent(&name), &String::from_utf8_lossy(&target)),
                name,
            )),
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                let mut data = Vec::new();
                if member.read_to_end(&mut data)? as u64 != member.size() {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
                match context.leaves_out_member(&own(&name), &data) {
                    true => drop(left_out.insert(own(&name))),
                    false => tree.insert(&name, Entry::Memory(data.into()))?,
                }
            }
            _ => {}
        }
    }

    // The checksum of gzip comes after the end of the archive.
    io::copy(&mut archive.into_inner(), &mut io::sink())?;

    let unpacked = tree.clone();
    for (target, name) in links {
        if left_out.contains(&own(&target)) {
            left_out.insert(own(&name));
            continue;
        }
        let copied = tree.copy(&unpacked, &target, &name);
        copied.map_err(|error| io::Error::other(format!("the link {name:.100}: {error}")))?;
    }
    Ok(left_out)
}

impl Extraction {
    /// Returns `None` for any other use of `tar`.
    pub(super) fn of(program: &Program) -> Option<Extraction> {
        let (mut file, mut folder, mut extracts) = (None, program.folder.clone(), false);
        let mut args = program.args[1..].iter().enumerate();
        while let Some((index, arg)) = args.next() {
            let letters = arg.strip_prefix('-').or((index == 0).then_some(arg))?;
            for letter in letters.chars() {
                let mut operand = || Some(path::resolve(&program.folder, args.next()?.1));
                match letter {
                    'x' => extracts = true,
                    'f' => file = Some(operand()?).filter(|it| !it.ends_with("/-")),
                    'C' => folder = operand()?,
                    'v' | 'z' | 'p' => {}
                    _ => return None,
                }
            }
        }
        extracts.then_some(Extraction { file, folder })
    }
}

fn has_other_compression(content: &[u8]) -> bool {
    OTHER_COMPRESSIONS
        .iter()
        .any(|magic| content.starts_with(magic))
}

fn decompressed(content: &[u8]) -> Box<dyn Read + '_> {
    match content.starts_with(GZIP) {
        true => Box::new(MultiGzDecoder::new(content)),
        false => Box::new(content),
    }
}
