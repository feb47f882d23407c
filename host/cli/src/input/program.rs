//! Opens a binary of minicloud that the user wants to send to other machines: a file, or one from a release.
mod release;

use std::fs::{self, File};
use std::io::{Read, Seek};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use minicloud_node_base::limits::PROGRAM_BYTES_MAX;

use release::Release;

/// The values of `e_machine` in the header of an ELF file.
const MACHINES: [([u8; 2], &str); 2] = [([0x3e, 0], "x86_64"), ([0xb7, 0], "aarch64")];
const MACHINE_OFFSET: usize = 18;

/// Where the binaries come from.
pub(crate) enum Source {
    File(PathBuf),
    Release(Release),
}

/// An open binary. Only the machine that gets it can check that it runs there.
pub(crate) struct Binary {
    pub file: File,
    pub bytes: u64,
    /// `None` for a script, and for architectures without releases.
    arch: Option<&'static str>,
}

impl Source {
    /// `place` is a binary, or the folder or URL of a release.
    pub(crate) fn new(place: &Path) -> anyhow::Result<Source> {
        if let Some(release) = Release::open(place)? {
            return Ok(Source::Release(release));
        }
        Binary::open(place)?;
        Ok(Source::File(place.to_owned()))
    }

    /// Returns the binary for a machine. `arch` is what `uname -m` prints there.
    pub(crate) fn binary_for(&self, machine: &str, arch: &str) -> anyhow::Result<Binary> {
        let (binary, name) = match self {
            Source::File(path) => (Binary::open(path)?, path.display().to_string()),
            Source::Release(release) => {
                let name = format!("the binary in the archive for {arch}");
                (Binary::read(release.binary(machine, arch)?, &name)?, name)
            }
        };

        match binary.arch {
            Some(own) if own != arch => bail!(
                "{name} is for {own}, and {machine} has {arch}; name the folder or the URL of a release with both"
            ),
            _ => Ok(binary),
        }
    }
}

impl Binary {
    fn open(path: &Path) -> anyhow::Result<Binary> {
        let shown = path.display().to_string();
        let unreadable = || format!("cannot read {shown}");
        // Opening a pipe would wait for its writer.
        if !fs::metadata(path).with_context(unreadable)?.is_file() {
            bail!("{shown} is not a file; name the binary of minicloud");
        }
        Binary::read(File::open(path).with_context(unreadable)?, &shown)
    }

    fn read(mut file: File, name: &str) -> anyhow::Result<Binary> {
        let unreadable = || format!("cannot read {name}");
        let bytes = file.metadata().with_context(unreadable)?.len();
        if bytes > PROGRAM_BYTES_MAX {
            let limit_mib = PROGRAM_BYTES_MAX >> 20;
            bail!("{name} is too large: the maximum is {limit_mib} MiB");
        }

        let mut start = Vec::new();
        let read = (&file)
            .take(MACHINE_OFFSET as u64 + 2)
            .read_to_end(&mut start);
        read.and_then(|_| file.rewind()).with_context(unreadable)?;
        let is_elf = start.starts_with(b"\x7fELF");
        if !is_elf && !start.starts_with(b"#!") {
            bail!(
                "{name} is no executable; unpack an archive or a package, and use its bin/minicloud"
            );
        }

        let machine = start.get(MACHINE_OFFSET..).filter(|_| is_elf);
        let known = MACHINES.iter().find(|(code, _)| machine == Some(code));
        let arch = known.map(|(_, arch)| *arch);
        Ok(Binary { file, bytes, arch })
    }
}
