//! Finds the files that a compose file knows to be private, so that a build can leave them out.
//!
//! [`private_paths_of_file`] reads a file that the command does not use, such as the one for production. That file
//! need not be valid on its own, and its variables need not be set.
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::include::texts;
use super::{Loaded, Loader, Request};
use crate::canonical::canonical;
use crate::files::{Files, normal};
use crate::paths;
use crate::place::{Place, Result};
use crate::tree::{Kind, Node};

/// A file or folder that does not belong in an image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrivatePath {
    pub path: PathBuf,
    pub role: PrivateRole,
    /// Where a compose file names it.
    pub at: Place,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PrivateRole {
    Secret,
    EnvFile,
    ComposeFile,
    /// A folder of the machine in which a service keeps its data.
    Data,
}

impl Loaded {
    /// The secrets, env files and data of all services, whether or not they are enabled.
    pub fn private_paths(&self) -> Vec<PrivatePath> {
        let mut found = Vec::new();
        collect(&self.tree, &mut found);
        found
    }
}

/// The private paths of the file at `path`, and of those that it includes or extends. Of `request`, only the
/// environment and the folders count. Fails if a file is not YAML.
pub fn private_paths_of_file(
    path: &Path,
    request: &Request,
    files: &dyn Files,
) -> Result<Vec<PrivatePath>> {
    let mut search = Search {
        loader: Loader::new(request, files),
        seen: BTreeSet::new(),
        found: Vec::new(),
    };
    search.file(path, path.parent().unwrap_or(path), &[], &request.env)?;
    Ok(search.found)
}

struct Search<'a> {
    loader: Loader<'a>,
    seen: BTreeSet<PathBuf>,
    found: Vec<PrivatePath>,
}

impl Search<'_> {
    fn file(
        &mut self,
        path: &Path,
        folder: &Path,
        env_files: &[PathBuf],
        outer: &BTreeMap<String, String>,
    ) -> Result<()> {
        if !self.loader.files.is_file(path) || !self.seen.insert(path.to_owned()) {
            return Ok(());
        }
        let env = self.loader.environment(outer, env_files, folder);
        let env = env.as_deref().unwrap_or(outer);

        for mut root in self.loader.other_documents(path)? {
            if ["services", "secrets", "include"].map(|key| root.get(key).is_some()) == [false; 3] {
                continue;
            }
            self.add(path, PrivateRole::ComposeFile, &root.at);

            self.interpolate(&mut root, env);
            paths::resolve(&mut root, folder, self.loader.home, &self.loader.budget)?;
            root.visit(&["services", "*"], &mut |service| {
                // Only these keys matter, so a mistake in another one must not hide them.
                if let Some(map) = service.as_map_mut() {
                    let keys = ["env_file", "volumes", "extends"];
                    map.entries.retain(|entry| keys.contains(&&*entry.key));
                }
            });
            canonical(&mut root, &self.loader.budget).ok();
            collect(&root, &mut self.found);

            for entry in items(root.get("include")) {
                self.included(entry, folder, env)?;
            }
            for service in values(root.get("services")) {
                let base = service.get("extends").and_then(|base| base.get("file"));
                if let Some(base) = base.and_then(Node::as_text).map(Path::new) {
                    self.file(base, base.parent().unwrap_or(folder), &[], env)?;
                }
            }
        }
        Ok(())
    }

    fn included(&mut self, entry: &Node, own: &Path, env: &BTreeMap<String, String>) -> Result<()> {
        let absolute =
            |node| Vec::from_iter(texts(node).iter().map(|path| normal(&own.join(path))));
        let paths = absolute(entry.get("path").or(Some(entry)));
        let env_files = absolute(entry.get("env_file"));
        for path in &env_files {
            self.add(path, PrivateRole::EnvFile, &entry.at);
        }

        let named = absolute(entry.get("project_directory")).pop();
        let beside = paths.first().and_then(|first| first.parent());
        let folder = named.as_deref().or(beside).unwrap_or(own);
        for path in &paths {
            self.file(path, folder, &env_files, env)?;
        }
        Ok(())
    }

    /// A value whose variable is required and not set stays as it is.
    fn interpolate(&mut self, node: &mut Node, env: &BTreeMap<String, String>) {
        match &mut node.kind {
            Kind::Scalar(_) => drop(self.loader.interpolate(node, env)),
            Kind::List(list) => list.iter_mut().for_each(|item| self.interpolate(item, env)),
            Kind::Map(map) => {
                for entry in &mut map.entries {
                    self.interpolate(&mut entry.value, env);
                }
            }
        }
    }

    fn add(&mut self, path: &Path, role: PrivateRole, at: &Place) {
        self.found.push(PrivatePath {
            path: path.to_owned(),
            role,
            at: at.clone(),
        });
    }
}

/// The paths in `root` are absolute.
fn collect(root: &Node, found: &mut Vec<PrivatePath>) {
    let mut add = |node: Option<&Node>, role| {
        if let Some(node) = node
            && let Some(path) = node.as_text()
        {
            let (path, at) = (PathBuf::from(path), node.at.clone());
            found.push(PrivatePath { path, role, at });
        }
    };

    for secret in values(root.get("secrets")) {
        add(secret.get("file"), PrivateRole::Secret);
    }
    for service in values(root.get("services")) {
        for file in items(service.get("env_file")) {
            add(file.get("path").or(Some(file)), PrivateRole::EnvFile);
        }

        for mount in items(service.get("volumes")) {
            let text = |key| mount.get(key).and_then(Node::as_text).unwrap_or_default();
            let target = Path::new(text("target"));
            let is_data = target.starts_with("/data") || target.starts_with("/var/lib");
            if text("type") != "bind" {
                continue;
            }

            if target.starts_with("/run/secrets") {
                add(mount.get("source"), PrivateRole::Secret);
            } else if is_data && text("read_only") != "true" {
                add(mount.get("source"), PrivateRole::Data);
            }
        }
    }
}

fn values(map: Option<&Node>) -> impl Iterator<Item = &Node> {
    let maps = map.and_then(Node::as_map).into_iter();
    maps.flat_map(|map| &map.entries).map(|entry| &entry.value)
}

/// The items of a list, or the value itself if it is not a list.
fn items(node: Option<&Node>) -> &[Node] {
    match node.map(|node| &node.kind) {
        Some(Kind::List(list)) => list,
        _ => node.map(std::slice::from_ref).unwrap_or_default(),
    }
}
