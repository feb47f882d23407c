//! Syncs files and folders to disk. In a component, the call of `std` would block all other requests.

use std::io;
use std::path::Path;

/// `path` must be below `volume`, which is the target of a mount.
#[cfg(target_family = "wasm")]
pub async fn sync(volume: &Path, path: &Path) -> io::Result<()> {
    use wasip3::filesystem::preopens::get_directories;
    use wasip3::filesystem::types::{DescriptorFlags, ErrorCode, OpenFlags, PathFlags};

    let io_error = |code| match code {
        ErrorCode::InsufficientSpace | ErrorCode::Quota => io::ErrorKind::StorageFull.into(),
        code => io::Error::other(format!("{code:?}")),
    };

    let mut mounts = get_directories().into_iter();
    let mount = mounts.find(|(_, target)| Path::new(target) == volume);
    let (folder, _) = mount.ok_or(io::ErrorKind::NotFound)?;
    let path = path.strip_prefix(volume).map_err(io::Error::other)?;

    let opening = folder.open_at(
        PathFlags::empty(),
        path.to_string_lossy().into_owned(),
        OpenFlags::empty(),
        DescriptorFlags::READ,
    );
    let file = opening.await.map_err(io_error)?;
    file.sync().await.map_err(io_error)
}

#[cfg(not(target_family = "wasm"))]
pub async fn sync(_volume: &Path, path: &Path) -> io::Result<()> {
    std::fs::File::open(path)?.sync_all()
}
