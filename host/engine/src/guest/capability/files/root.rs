//! The root folder of a task with programs: a private copy of the files of its image, which ends with the task.
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use minicloud_core::image_sections::{MODES_FILE, SUPPORT_FOLDER};
use minicloud_core::limits::TMPFS_SIZE_DEFAULT_BYTES;

use super::device::DEVICES;
use super::modes;
use super::space::has_space;
use super::tree::{Entry, Node, path_segments};
use crate::error::EngineError;
use crate::spec::{HostMount, RunSpec};

/// The name of the root of a task with programs in its scratch folder.
pub const ROOT_FOLDER: &str = "root";
/// It exists beside the folder when that is complete. A task that wakes finds its files again.
pub(super) const COMPLETE: &str = "root.complete";
/// Programs look for this file to choose the paths of their volumes.
const CONTAINER_MARK: &str = ".dockerenv";
const USUAL_FOLDERS: [&str; 5] = ["dev/shm", "root", "run", "tmp", "var/tmp"];

pub struct Root {
    image: Node,
    folder: PathBuf,
    /// What is mounted, with the path on the host. Its folder has an empty entry for each, so that listings show it.
    mounts: Vec<(PathBuf, Option<PathBuf>)>,
}

impl Root {
    pub fn new(image: Node, spec: &RunSpec) -> Result<Root, EngineError> {
        let scratch = spec.scratch.as_ref().ok_or_else(|| EngineError::Setup {
            reason: "an image with programs needs a scratch folder".to_owned(),
        })?;
        let folder = scratch.join(ROOT_FOLDER);

        let of_host = spec
            .mounts
            .iter()
            .map(|it| (it.guest.as_str(), Some(it.host.clone())));
        let temporary = spec
            .settings
            .tmpfs
            .keys()
            .map(|it| (it.as_str(), Some(scratch.clone())));
        let files = spec.files.iter().map(|file| file.path.as_str());
        let files = files
            .chain(DEVICES.map(|(path, _)| path))
            .map(|path| (path, None));

        let mut mounts = Vec::new();
        for (guest, host) in of_host.chain(temporary).chain(files) {
            let names = path_segments(guest);
            if names.is_empty() || names.contains(&"..") {
                return Err(EngineError::Incompatible {
                    reason: format!(
                        "an image with programs cannot have a mount at '{guest}': use a folder such as /data"
                    ),
                });
            }
            mounts.push((folder.join(names.join("/")), host));
        }
        Ok(Root {
            image,
            folder,
            mounts,
        })
    }

    pub fn image(&self) -> Node {
        self.image.clone()
    }

    /// The task can write as much as to a temporary folder, beyond the files of its image.
    pub fn mount(&self) -> HostMount {
        HostMount {
            host: self.folder.clone(),
            guest: "/".to_owned(),
            read_only: false,
            size_bytes: Some(self.image.total_bytes() + TMPFS_SIZE_DEFAULT_BYTES),
        }
    }

    /// Blocks. It writes only into a new folder, in which no guest can have left a link.
    pub fn unpack(&self) -> Result<(), EngineError> {
        let complete = self.folder.with_file_name(COMPLETE);
        if complete.exists() {
            return Ok(());
        }

        let written = self.write().and_then(|()| File::create(complete));
        written.map(drop).map_err(|error| {
            fs::remove_dir_all(&self.folder).ok();
            let reason = format!("cannot copy the files of the image: {error}");
            match error.kind() {
                io::ErrorKind::StorageFull => EngineError::Full { reason },
                _ => EngineError::Setup { reason },
            }
        })
    }

    fn write(&self) -> io::Result<()> {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&self.folder)?;
        self.write_folder(&self.image, &self.folder, &self.modes())?;

        // These fail only where the image or another mount has a file, and only listings need them.
        for name in USUAL_FOLDERS {
            fs::create_dir_all(self.folder.join(name)).ok();
        }
        File::create(self.folder.join(CONTAINER_MARK)).ok();
        for (path, host) in &self.mounts {
            let is_folder = host.as_ref().is_some_and(|host| !host.is_file());
            let folder = path.parent().filter(|_| !is_folder).unwrap_or(path);
            if fs::create_dir_all(folder).is_ok() && !is_folder {
                File::create(path).ok();
            }
        }
        Ok(())
    }

    /// The paths are those on the host. They only serve to look a mode up, so none can lead out of the folder.
    fn modes(&self) -> BTreeMap<PathBuf, u32> {
        let Ok(Entry::Memory(file)) = self.image.find(MODES_FILE) else {
            return BTreeMap::new();
        };
        let content = file.content_from(0).unwrap_or_default();
        let entry = |text: &str| {
            let (mode, path) = text.split_once(" /")?;
            Some((
                self.folder.join(path),
                u32::from_str_radix(mode, 8).ok()? & 0o777,
            ))
        };
        String::from_utf8_lossy(&content)
            .split('\0')
            .filter_map(entry)
            .collect()
    }

    fn write_folder(
        &self,
        node: &Node,
        folder: &Path,
        modes: &BTreeMap<PathBuf, u32>,
    ) -> io::Result<()> {
        if !has_space(&File::open(folder)?) {
            return Err(io::ErrorKind::StorageFull.into());
        }

        for (name, is_folder) in node.entries().unwrap_or_default() {
            let path = folder.join(&name);
            let is_support = name == SUPPORT_FOLDER && folder == self.folder;
            let is_hidden = self.mounts.iter().any(|(mount, _)| *mount == path);
            match node.find(&name) {
                Ok(Entry::Memory(_)) if is_support || is_hidden => continue,
                Ok(Entry::Memory(inner)) if is_folder => {
                    fs::create_dir(&path)?;
                    self.write_folder(&inner, &path, modes)?;
                }
                Ok(Entry::Memory(file)) => {
                    fs::write(&path, file.content_from(0).unwrap_or_default())?
                }
                _ => continue,
            }
            if let Some(mode) = modes.get(&path) {
                modes::set(&File::open(&path)?, *mode)?;
            }
        }
        Ok(())
    }
}
