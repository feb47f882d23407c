//! Asks the compose files around the folder of a build what is private, whether or not the command uses them.
//!
//! They are in the folder, in those above it up to the top of the repository, and in those directly below it.
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use minicloud_compose::{Files, PrivatePath, PrivateRole, Request, private_paths_of_file};
use minicloud_node_base::text_file;

struct Disk;

pub(super) fn private_paths(project: &Path) -> anyhow::Result<Vec<PrivatePath>> {
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let request = Request {
        folder: std::env::current_dir().unwrap_or_default(),
        env: variables.collect(),
        home: std::env::var_os("HOME").map(PathBuf::from),
        ..Request::default()
    };

    let mut found = Vec::new();
    for folder in project.ancestors() {
        for file in entries(folder).filter(|path| is_compose_file(path)) {
            found.extend(read(&file, &request)?);
        }
        if folder.join(".git").exists() {
            break;
        }
    }

    // Such a file can be an example that a site offers, so it is not private itself, and may be invalid.
    let below = entries(project).filter(|path| path.is_dir());
    for file in below.flat_map(|folder| entries(&folder)) {
        if is_compose_file(&file) {
            let paths = read(&file, &request).unwrap_or_default().into_iter();
            found.extend(paths.filter(|path| path.role != PrivateRole::ComposeFile));
        }
    }
    Ok(found)
}

fn read(file: &Path, request: &Request) -> anyhow::Result<Vec<PrivatePath>> {
    let may_name_some = || {
        let text = text_file::read(file).unwrap_or_default();
        ["secrets", "env_file", "include"]
            .iter()
            .any(|key| text.contains(key))
    };
    match private_paths_of_file(file, request, &Disk) {
        Err(_) if !may_name_some() => Ok(Vec::new()),
        found => found.context("cannot find out which files are private"),
    }
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths = Vec::from_iter(entries.map(|entry| entry.path()));
    paths.sort();
    paths.into_iter()
}

fn is_compose_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    (name.ends_with(".yml") || name.ends_with(".yaml"))
        && (name.contains("compose") || name.contains("stack"))
}

impl Files for Disk {
    fn read(&self, path: &Path) -> io::Result<String> {
        text_file::read(path)
    }

    fn is_file(&self, path: &Path) -> bool {
        path.is_file()
    }

    fn is_folder(&self, path: &Path) -> bool {
        path.is_dir()
    }
}
