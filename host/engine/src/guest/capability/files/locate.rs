//! Finds the mount of a path in a task with programs, whose root is a mount too.
//!
//! The C library of a guest picks the folder with the longest prefix, and ignores `..`. A database at
//! `/app/src/../data/db` would then miss the volume at `/app/data`, and end with the task. Secrets, devices and single
//! files of the host are found here too, so that they do not hide the other files of their folder.
use wasmtime::component::Resource;

use super::tree::{Entry, OpenRequest, path_segments};
use super::{Fd, FilesView};

/// The descriptors that an instance got at its start. They stay empty unless the task has programs.
#[derive(Default)]
pub(super) struct Preopens {
    /// Each with the names in its path.
    folders: Vec<(u32, Vec<String>)>,
    /// The root of the single files, of which the guest has no handle.
    single_files: Option<u32>,
}

impl Preopens {
    pub(super) fn forget(&mut self, fd: &Fd) {
        self.folders.retain(|(index, _)| *index != fd.rep());
    }
}

impl FilesView<'_> {
    pub(super) fn remember_preopens(&mut self, folders: &[(Fd, String)]) -> wasmtime::Result<()> {
        let Some(root) = self.tree.single_files() else {
            return Ok(());
        };
        if self.mount_tags.preopens.single_files.is_none() {
            let fd = self.push(Entry::Memory(root.clone()), OpenRequest::default())?;
            self.mount_tags.preopens.single_files = Some(fd.rep());
        }

        let named = folders.iter().map(|(fd, path)| {
            let names = path_segments(path).into_iter().map(str::to_owned);
            (fd.rep(), names.collect())
        });
        self.mount_tags.preopens.folders.extend(named);
        Ok(())
    }

    /// Returns the folder and the path below it that a call must use.
    pub(super) fn locate(&self, fd: Fd, path: String) -> (Fd, String) {
        self.relocated(&fd, &path).unwrap_or((fd, path))
    }

    fn relocated(&self, fd: &Fd, path: &str) -> Option<(Fd, String)> {
        let preopens = &self.mount_tags.preopens;
        let (_, start) = preopens
            .folders
            .iter()
            .find(|(index, _)| *index == fd.rep())?;
        let mut names = Vec::from_iter(start.iter().map(String::as_str));
        let mut goes_up = false;
        for name in path_segments(path) {
            goes_up |= name == "..";
            match name {
                ".." => drop(names.pop()),
                name => names.push(name),
            }
        }

        let whole = names.join("/");
        let found = self.tree.single_files()?.find(&whole);
        if found.is_ok_and(|entry| !entry.is_folder()) {
            return Some((Resource::new_borrow(preopens.single_files?), whole));
        }

        let folders = preopens.folders.iter().filter(|_| goes_up);
        let around = folders.filter(|(_, folder)| {
            names
                .get(..folder.len())
                .is_some_and(|it| it == &folder[..])
        });
        let (index, folder) = around.max_by_key(|(_, folder)| folder.len())?;
        let rest = [&["."], &names[folder.len()..]].concat().join("/");
        Some((Resource::new_borrow(*index), rest))
    }
}
