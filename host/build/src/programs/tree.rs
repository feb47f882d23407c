//! The files of an image while it is built. Those of the project stay on the disk until they are needed.
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{OpenOptionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::{fs, ops};

use anyhow::{Context, ensure};
use minicloud_core::limits::IMAGE_PATH_DEPTH_MAX;
use minicloud_core::text;
use minicloud_engine::limits::COMPONENT_BYTES_MAX;
use minicloud_shell::path::{below, parent, resolve};

use crate::folder::Files;

/// The maximum number of files and folders of a stage. Those of `node_modules` count too.
pub(crate) const STAGE_ENTRIES_MAX: usize = 400_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Entry {
    Folder,
    Disk(Arc<Path>),
    Memory(Arc<[u8]>),
    /// A link that a tool has made, with its target. Only tools follow it.
    Link(Arc<Path>),
    /// A private env file. No image has it, and a step can read it only if Git tracks it.
    EnvFile {
        file: Arc<Path>,
        is_tracked: bool,
    },
}

/// Each entry by its absolute path. The root has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tree(BTreeMap<String, Entry>);

impl Entry {
    pub(crate) fn content(&self) -> io::Result<Vec<u8>> {
        match self {
            Entry::Disk(path) if fs::metadata(path)?.len() > COMPONENT_BYTES_MAX as u64 => {
                Err(ErrorKind::FileTooLarge.into())
            }
            Entry::Disk(path) => fs::read(path),
            Entry::Memory(content) => Ok(content.to_vec()),
            Entry::EnvFile { file, is_tracked } => match is_tracked {
                true => Entry::Disk(file.clone()).content(),
                false => Err(io::Error::other(
                    "a step can read an env file only if Git tracks it",
                )),
            },
            Entry::Folder => Err(ErrorKind::IsADirectory.into()),
            Entry::Link(_) => Err(io::Error::other("an image cannot have links")),
        }
    }

    fn is_in_image(&self) -> bool {
        !matches!(self, Entry::Link(_) | Entry::EnvFile { .. })
    }
}

impl Tree {
    pub(crate) fn get(&self, path: &str) -> Option<&Entry> {
        self.0.get(path).or((path == "/").then_some(&Entry::Folder))
    }

    pub(crate) fn is_folder(&self, path: &str) -> bool {
        self.get(path) == Some(&Entry::Folder)
    }

    /// Invalid bytes become replacement characters, because the tools that read such files accept them.
    pub(crate) fn text(&self, path: &str) -> Option<String> {
        Some(text::decode_lossy(&self.get(path)?.content().ok()?))
    }

    pub(crate) fn untracked_env_files(&self) -> Vec<String> {
        let is_untracked = |entry: &Entry| {
            matches!(
                entry,
                Entry::EnvFile {
                    is_tracked: false,
                    ..
                }
            )
        };
        let found = self.0.iter().filter(|(_, entry)| is_untracked(entry));
        found.map(|(path, _)| path.clone()).collect()
    }

    /// Runs a step, which sees the env files that Git tracks as ordinary files, and does not see the others.
    pub(crate) fn for_step<T>(&mut self, step: impl FnOnce(&mut Tree) -> T) -> T {
        let is_env_file = |_: &String, entry: &mut Entry| matches!(entry, Entry::EnvFile { .. });
        let env_files = Vec::from_iter(self.0.extract_if(.., is_env_file));
        for (path, entry) in &env_files {
            if let Entry::EnvFile {
                file,
                is_tracked: true,
            } = entry
            {
                self.0.insert(path.clone(), Entry::Disk(file.clone()));
            }
        }

        let result = step(self);

        // What the step has written or removed stays so.
        for (path, entry) in env_files {
            let content = self.get(&path).and_then(|now| now.content().ok());
            if content == entry.content().ok() && self.is_folder(parent(&path)) {
                self.0.insert(path, entry);
            }
        }
        result
    }

    /// Everything below a folder, with its path in that folder. A folder comes before its content.
    pub(crate) fn below<'a>(
        &'a self,
        folder: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a Entry)> {
        let start = format!("{}/", folder.trim_end_matches('/'));
        let entries = self
            .0
            .range::<String, _>((ops::Bound::Included(start), ops::Bound::Unbounded));
        entries.map_while(move |(path, entry)| Some((below(path, folder)?, entry)))
    }

    pub(crate) fn names(&self, folder: &str) -> Vec<String> {
        let paths = self.below(folder).map(|(path, _)| path);
        paths
            .filter(|path| !path.contains('/'))
            .map(str::to_owned)
            .collect()
    }

    /// Also creates the folders above it. A file and a folder cannot replace each other.
    pub(crate) fn insert(&mut self, path: &str, entry: Entry) -> io::Result<()> {
        match self.get(path) {
            Some(Entry::Folder) if entry == Entry::Folder => return Ok(()),
            Some(Entry::Folder) => return Err(ErrorKind::IsADirectory.into()),
            Some(_) if entry == Entry::Folder => return Err(ErrorKind::NotADirectory.into()),
            Some(_) => {}
            None if self.0.len() >= STAGE_ENTRIES_MAX
                || path.matches('/').count() > IMAGE_PATH_DEPTH_MAX =>
            {
                return Err(io::Error::other(
                    "the image has too many files, or too deep folders",
                ));
            }
            None => self.insert(parent(path), Entry::Folder)?,
        }
        self.0.insert(path.to_owned(), entry);
        Ok(())
    }

    /// Removes an entry with everything below it.
    pub(crate) fn remove(&mut self, path: &str) {
        for inner in Vec::from_iter(self.below(path).map(|(inner, _)| resolve(path, inner))) {
            self.0.remove(&inner);
        }
        self.0.remove(path);
    }

    /// Copies a file, or the content of a folder.
    pub(crate) fn copy(&mut self, other: &Tree, from: &str, to: &str) -> io::Result<()> {
        self.insert(to, other.get(from).ok_or(ErrorKind::NotFound)?.clone())?;
        for (inner, entry) in other.below(from) {
            self.insert(&resolve(to, inner), entry.clone())?;
        }
        Ok(())
    }

    /// The files and empty folders below a folder, as an image has them.
    pub(crate) fn files(&self, folder: &str) -> anyhow::Result<Files> {
        let (mut files, mut total_bytes) = (Files::new(), 0);
        for (path, entry) in self.below(folder) {
            if *entry == Entry::Folder {
                let whole = resolve(folder, path);
                let has_content = self.below(&whole).any(|(_, entry)| entry.is_in_image());
                files.extend((!has_content).then(|| (format!("{path}/"), Vec::new())));
            } else if entry.is_in_image() {
                let content = entry
                    .content()
                    .with_context(|| format!("cannot read {path}"))?;
                total_bytes += content.len();
                ensure!(
                    total_bytes <= COMPONENT_BYTES_MAX,
                    "the files exceed the {} MiB of an image at {path}: list what it does not need in .dockerignore",
                    COMPONENT_BYTES_MAX >> 20
                );
                files.insert(path.to_owned(), content);
            }
        }
        Ok(files)
    }

    /// Reads what a step has left in a folder. It follows no link.
    pub(crate) fn scan(root: &Path) -> io::Result<Tree> {
        let (mut tree, mut pending) = (Tree::default(), vec!["/".to_owned()]);
        while let Some(folder) = pending.pop() {
            for found in fs::read_dir(on_disk(root, &folder))? {
                let found = found?;
                let path = resolve(&folder, &found.file_name().to_string_lossy());
                let entry = match found.file_type()? {
                    kind if kind.is_dir() => Entry::Folder,
                    kind if kind.is_file() => Entry::Disk(found.path().into()),
                    _ => Entry::Link(fs::read_link(found.path()).unwrap_or_default().into()),
                };
                pending.extend((entry == Entry::Folder).then(|| path.clone()));
                tree.insert(&path, entry)?;
            }
        }
        Ok(tree)
    }

    /// Makes a folder equal to this tree. Files that are in their place stay untouched.
    pub(crate) fn write(&self, root: &Path) -> io::Result<()> {
        fs::create_dir_all(root)?;
        let mut changed = Vec::new();
        for (path, entry) in &self.0 {
            let target = on_disk(root, path);
            match entry {
                Entry::Disk(source) if **source == target => {}
                Entry::Link(link)
                    if !stays_inside(path, link)
                        || target.read_link().is_ok_and(|it| it == **link) => {}
                // The original can be among the files that are removed.
                Entry::Disk(source) if source.starts_with(root) => {
                    changed.push((target, Entry::Memory(entry.content()?.into())));
                }
                _ => changed.push((target, entry.clone())),
            }
        }

        for (path, old) in Tree::scan(root)?.0.iter().rev() {
            match (old, self.get(path)) {
                (old, Some(new)) if old == new => {}
                (Entry::Folder, _) => fs::remove_dir_all(on_disk(root, path))?,
                _ => fs::remove_file(on_disk(root, path))?,
            }
        }
        for (target, entry) in changed {
            match entry {
                Entry::Folder => fs::create_dir_all(target)?,
                Entry::Disk(source) => {
                    io::copy(&mut File::open(source)?, &mut create(&target)?)?;
                }
                Entry::Memory(content) => create(&target)?.write_all(&content)?,
                Entry::Link(link) => symlink(link, target)?,
                Entry::EnvFile { .. } => {}
            }
        }
        Ok(())
    }
}

pub(crate) fn on_disk(root: &Path, path: &str) -> PathBuf {
    root.join(path.trim_start_matches('/'))
}

/// A tree has no permissions, and a tool may run any of its files.
fn create(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    options
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o755)
        .open(path)
}

/// Whether a link first goes up, at most to the root, and then only down. A chain of such links cannot leave the root.
fn stays_inside(path: &str, link: &Path) -> bool {
    let ups = link
        .components()
        .take_while(|it| *it == Component::ParentDir)
        .count();
    let mut rest = link.components().skip(ups);
    ups < path.matches('/').count()
        && link != Path::new("")
        && rest.all(|it| matches!(it, Component::Normal(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_still_runs_after_a_copy() {
        let (root, mut tree) = (tempfile::tempdir().unwrap(), Tree::default());
        tree.insert("/first", Entry::Memory(b"#!/bin/sh".as_slice().into()))
            .unwrap();
        tree.write(root.path()).unwrap();

        let scanned = Tree::scan(root.path()).unwrap();
        tree.copy(&scanned, "/first", "/second").unwrap();
        tree.write(root.path()).unwrap();
        let mode =
            std::os::unix::fs::MetadataExt::mode(&root.path().join("second").metadata().unwrap());
        assert_eq!(mode & 0o100, 0o100);
    }

    #[test]
    fn only_a_link_that_stays_in_its_stage_is_written() {
        let (root, mut tree) = (tempfile::tempdir().unwrap(), Tree::default());
        let links = [
            ("inside", "../tool/bin.js"),
            ("above", "../.."),
            ("absolute", "/etc"),
            ("around", "inside/../.."),
        ];
        for (name, target) in links {
            tree.insert(
                &format!("/bin/{name}"),
                Entry::Link(Path::new(target).into()),
            )
            .unwrap();
        }

        tree.write(root.path()).unwrap();
        tree.write(root.path()).unwrap();
        assert_eq!(Tree::scan(root.path()).unwrap().names("/bin"), ["inside"]);
    }
}
