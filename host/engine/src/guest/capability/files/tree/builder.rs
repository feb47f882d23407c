//! Builds the tree of a task, and the folder of an image, which all its tasks share.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use minicloud_core::image_sections::FILES_FOLDER;

use super::super::device::{DEVICES, Device};
use super::{Entry, File, Folder, HostFile, Node, Tree, path_segments};
use crate::spec::GuestFile;

/// The numbers of the entries of an image start here, above those of a task.
const IMAGE_NUMBERS: u64 = 1 << 30;
/// Where a task with programs finds its unchanged image.
const IMAGE_FOLDER: &str = "/.image";

/// A folder while the tree is built.
#[derive(Default)]
struct FolderBuilder {
    /// The entries of the same folder in the image. The others hide them.
    below: BTreeMap<String, Entry>,
    files: BTreeMap<String, Content>,
    folders: BTreeMap<String, FolderBuilder>,
}

enum Content {
    Memory(Bytes, Option<Duration>),
    HostFile(Arc<HostFile>),
    Device(Device),
}

impl Tree {
    /// Builds the tree from secrets and configs, from host files with their paths in the task, and from
    /// the folder of the image.
    pub fn new(
        files: &[GuestFile],
        host_files: Vec<(String, Arc<HostFile>)>,
        image: Option<Node>,
    ) -> Tree {
        let mut root = FolderBuilder::default();
        let mut folder_paths = BTreeSet::new();
        if let Some(image) = image {
            folder_paths.insert(FILES_FOLDER.to_owned());
            let name = FILES_FOLDER.trim_start_matches('/').to_owned();
            root.below.insert(name, Entry::Memory(image));
        }

        for file in files {
            folder_paths.insert(parent_path(&file.path));
            let content = Content::Memory(file.content.clone(), None);
            root.insert(&path_segments(&file.path), content);
        }
        for (path, file) in host_files {
            folder_paths.insert(parent_path(&path));
            root.insert(&path_segments(&path), Content::HostFile(file));
        }

        let root = root.build(&mut 0);
        let mut folders = Vec::new();
        for path in folder_paths {
            if let Ok(Entry::Memory(node)) = root.find(path.trim_start_matches('/')) {
                folders.push((node, path));
            }
        }
        Tree {
            folders: Arc::new(folders),
            single_files: None,
        }
    }

    /// Builds the tree of a task that has a root folder of its own.
    pub fn of_programs(
        files: &[GuestFile],
        host_files: Vec<(String, Arc<HostFile>)>,
        image: Node,
    ) -> Tree {
        let mut root = FolderBuilder::default();
        for (path, device) in DEVICES {
            root.insert(&path_segments(path), Content::Device(device));
        }
        for file in files {
            let content = Content::Memory(file.content.clone(), None);
            root.insert(&path_segments(&file.path), content);
        }
        for (path, file) in host_files {
            root.insert(&path_segments(&path), Content::HostFile(file));
        }

        Tree {
            folders: Arc::new(vec![(image, IMAGE_FOLDER.to_owned())]),
            single_files: Some(root.build(&mut 0)),
        }
    }
}

impl Node {
    /// Builds the folder of an image from the path and the content of each file.
    pub fn of_image<'a>(files: impl Iterator<Item = (&'a str, Bytes)>, modified: Duration) -> Node {
        let mut folder = FolderBuilder::default();
        for (path, content) in files {
            let content = Content::Memory(content, Some(modified));
            let mut names = path_segments(path);
            names.extend(path.ends_with('/').then_some(""));
            folder.insert(&names, content);
        }

        let mut last_number = IMAGE_NUMBERS;
        folder.build(&mut last_number)
    }
}

impl FolderBuilder {
    fn insert(&mut self, path: &[&str], content: Content) {
        match path {
            // An empty name follows that of an empty folder.
            [] | [""] => {}
            [name] => {
                self.files.insert((*name).to_owned(), content);
            }
            [name, rest @ ..] => {
                let folder = self.folders.entry((*name).to_owned()).or_default();
                if let Some(Entry::Memory(Node::Folder(below))) = self.below.remove(*name) {
                    folder.below = below.entries.clone();
                }
                folder.insert(rest, content);
            }
        }
    }

    /// Builds the folder. Its entries get the numbers after `last_number`, which is updated.
    fn build(self, last_number: &mut u64) -> Node {
        let mut entries = self.below;
        for (name, content) in self.files {
            *last_number += 1;
            let number = *last_number;
            let file = |content, modified, device| {
                Entry::Memory(Node::File(Arc::new(File {
                    number,
                    content,
                    modified,
                    device,
                })))
            };
            let entry = match content {
                Content::Memory(content, modified) => file(content, modified, None),
                Content::Device(device) => file(Bytes::new(), None, Some(device)),
                Content::HostFile(file) => Entry::HostFile { number, file },
            };
            entries.insert(name, entry);
        }
        for (name, folder) in self.folders {
            entries.insert(name, Entry::Memory(folder.build(last_number)));
        }

        *last_number += 1;
        Node::Folder(Arc::new(Folder {
            number: *last_number,
            entries,
        }))
    }
}

fn parent_path(path: &str) -> String {
    match path.rsplit_once('/') {
        Some((parent, _)) if !parent.is_empty() => parent.to_owned(),
        _ => "/".to_owned(),
    }
}
