//! Opens folders below a top folder, and never follows a link, because it could lead to other files of the machine.
//!
//! A task can nest folders more deeply than a path can be long. Each folder is therefore opened relative to the one
//! that contains it.
use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{Mode, OFlags, openat};

/// Finds the folders for the entries of an archive.
#[derive(Default)]
pub struct Folders {
    /// The folder of the last entry. The next entry is usually in the same one.
    last: Option<(PathBuf, Arc<File>)>,
}

impl Folders {
    /// Opens a relative path without `..`. `enter` opens one of its parts, and creates it if it is missing.
    pub fn open(
        &mut self,
        top: &File,
        path: &Path,
        mut enter: impl FnMut(&File, &OsStr) -> io::Result<File>,
    ) -> io::Result<Arc<File>> {
        if let Some((_, folder)) = self.last.as_ref().filter(|(last, _)| last == path) {
            return Ok(Arc::clone(folder));
        }

        let mut folder = top.try_clone()?;
        for name in path {
            folder = enter(&folder, name)?;
        }
        let folder = Arc::new(folder);
        self.last = Some((path.to_owned(), Arc::clone(&folder)));
        Ok(folder)
    }
}

/// Fails if the name is a link.
pub fn open_folder(parent: impl AsFd, name: impl rustix::path::Arg) -> rustix::io::Result<File> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    Ok(openat(parent, name, flags, Mode::empty())?.into())
}

/// Fails if any part of the relative path is a link.
pub fn open_path(top: &File, path: &Path) -> rustix::io::Result<File> {
    let mut folder = open_folder(top, ".")?;
    for name in path {
        folder = open_folder(&folder, name)?;
    }
    Ok(folder)
}
