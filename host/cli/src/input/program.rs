//! Opens a binary of minicloud that the user wants to send to other machines.
use std::fs::{self, File};
use std::io::{Read, Seek};
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_node::limits::PROGRAM_BYTES_MAX;

/// Returns the file and its size. Only the machine that gets it can check that it runs there.
pub fn open(path: &Path) -> anyhow::Result<(File, u64)> {
    let shown = path.display();
    let unreadable = || format!("cannot read {shown}");

    // Opening a pipe would wait for its writer.
    let metadata = fs::metadata(path).with_context(unreadable)?;
    if !metadata.is_file() {
        bail!("{shown} is not a file; name the binary of minicloud");
    }
    if metadata.len() > PROGRAM_BYTES_MAX {
        let limit_mib = PROGRAM_BYTES_MAX >> 20;
        bail!("{shown} is too large: the maximum is {limit_mib} MiB");
    }

    let mut file = File::open(path).with_context(unreadable)?;
    let mut magic = Vec::new();
    let read = (&file).take(4).read_to_end(&mut magic);
    read.and_then(|_| file.rewind()).with_context(unreadable)?;
    if magic != b"\x7fELF" && !magic.starts_with(b"#!") {
        bail!(
            "{shown} is no executable; unpack an archive or a package, and use its bin/minicloud"
        );
    }
    Ok((file, metadata.len()))
}
