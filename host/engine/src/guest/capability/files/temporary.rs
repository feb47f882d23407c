//! The temporary folders of a task: `/tmp`, and each `tmpfs`. They are on the disk of the node.
//!
//! All instances share one descriptor for each, so that a request does not pay for opening them.
use std::fs::{DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use minicloud_core::limits::TMPFS_SIZE_DEFAULT_BYTES;
use wasmtime_wasi::FsPerms;
use wasmtime_wasi::filesystem::{Descriptor, Dir, OpenMode};

use super::root::Root;
use super::tree::path_segments;
use crate::spec::{HostMount, RunSpec};

const TMP: &str = "/tmp";
/// Descriptors block the thread that uses them. The module `wasi` says why.
const BLOCKS: bool = true;

/// The folders that the task should get. It has no `/tmp` if that would hide something else, or if its root has one.
pub(super) fn mounts(spec: &RunSpec, root: Option<&Root>) -> Vec<HostMount> {
    let Some(scratch) = &spec.scratch else {
        return Vec::new();
    };
    let mut sizes = spec.settings.tmpfs.clone();

    let mounts = spec
        .mounts
        .iter()
        .map(|mount| &mount.guest)
        .chain(sizes.keys());
    let mut others = mounts.chain(spec.files.iter().map(|file| &file.path));
    if root.is_none()
        && !others.any(|path| matches!(path_segments(path)[..], [] | ["tmp"] | ["tmp", _]))
    {
        sizes.insert(TMP.to_owned(), TMPFS_SIZE_DEFAULT_BYTES);
    }

    let mount = |(number, (guest, bytes)): (usize, (String, u64))| HostMount {
        host: scratch.join(number.to_string()),
        guest,
        read_only: false,
        size_bytes: Some(bytes),
    };
    let mounts = sizes.into_iter().enumerate().map(mount);
    mounts.chain(root.map(Root::mount)).collect()
}

/// Blocks.
pub(super) fn create(folder: &Path) -> io::Result<Descriptor> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)?;
    let mode = OpenMode::READ | OpenMode::WRITE;
    Ok(Descriptor::Dir(Dir::new(
        File::open(folder)?,
        FsPerms::ReadWrite,
        mode,
        BLOCKS,
    )))
}
