//! The files that `COPY` can read: those of the project, without the ignored and the private ones.
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use minicloud_node_base::data_dir;
use minicloud_shell::path::resolve;

use crate::private::Private;
use crate::programs::tree::{Entry, Tree};

/// Version control, and what tools have installed or generated for this machine.
const LEFT_OUT: [&str; 5] = [".git", ".hg", ".svn", "__pycache__", "node_modules"];
/// A folder with one of these is a virtual environment, or has the keys of a node.
const MARKERS: [&str; 3] = ["pyvenv.cfg", "conda-meta", data_dir::NODE];
/// A larger file is no key, and no copy of a secret.
const SECRET_BYTES_MAX: u64 = 256 << 10;

pub struct Context {
    pub tree: Tree,
    /// What Docker would copy too, by its path in the tree.
    pub left_out: BTreeSet<String>,
}

impl Context {
    /// `folder` is a real path.
    pub fn read(folder: &Path) -> anyhow::Result<Context> {
        let private = Private::of(folder)?.without_source_folders();
        let mut context = Context {
            tree: Tree::default(),
            left_out: BTreeSet::new(),
        };
        context.add_folder("/", &mut vec![folder.to_owned()], &private)?;
        Ok(context)
    }

    /// `trail` ends with the real path of this folder, after those of the folders above it.
    fn add_folder(
        &mut self,
        path: &str,
        trail: &mut Vec<PathBuf>,
        private: &Private,
    ) -> anyhow::Result<()> {
        let folder = trail.last().cloned().unwrap_or_default();
        let shown = || format!("cannot read {}; list it in .dockerignore", folder.display());
        for found in fs::read_dir(&folder).with_context(shown)? {
            let found = found.with_context(shown)?;
            let inner = resolve(path, &found.file_name().to_string_lossy());
            if is_ignored(&found.path(), Path::new(&inner[1..]), private) {
                continue;
            }

            // A link stands for its target, if `COPY` could read that too.
            let is_link = found.file_type().with_context(shown)?.is_symlink();
            let real = if is_link {
                found.path().canonicalize().ok()
            } else {
                Some(found.path())
            };
            let allows = |real: &PathBuf| match is_link {
                true => {
                    real.starts_with(&private.project)
                        && !trail.contains(real)
                        && !is_hidden(real, private)
                }
                false => !is_left_out(real, private),
            };
            match real.filter(allows) {
                Some(real) if real.is_dir() => {
                    self.tree
                        .insert(&inner, Entry::Folder)
                        .with_context(shown)?;
                    trail.push(real);
                    self.add_folder(&inner, trail, private)?;
                    trail.pop();
                }
                Some(real) if real.is_file() => {
                    self.tree
                        .insert(&inner, Entry::Disk(real.into()))
                        .with_context(shown)?;
                }
                _ if inner.ends_with("/__pycache__") => {}
                _ => drop(self.left_out.insert(inner)),
            }
        }
        Ok(())
    }
}

fn is_ignored(real: &Path, inside: &Path, private: &Private) -> bool {
    match real.is_dir() {
        true => !private.dockerignore.enters(inside),
        false => private.dockerignore.ignores(inside),
    }
}

/// Whether a path or one of its folders is ignored or left out.
fn is_hidden(real: &Path, private: &Private) -> bool {
    let mut inside = real.ancestors().take_while(|path| *path != private.project);
    inside
        .any(|path| is_left_out(path, private) || is_ignored(path, private.relative(path), private))
}

fn is_left_out(real: &Path, private: &Private) -> bool {
    let name = real.file_name().unwrap_or_default().to_string_lossy();
    let is_example = ["example", "sample", "template", "dist"]
        .iter()
        .any(|it| name.ends_with(it));
    let is_usual = LEFT_OUT.contains(&&*name) || name.starts_with(".env.") && !is_example;
    if real.is_dir() {
        let is_marked = MARKERS.iter().any(|marker| real.join(marker).exists());
        return (is_usual || is_marked || private.is_named(real)) && !private.is_asked_for(real);
    }

    let is_small = fs::metadata(real).is_ok_and(|it| it.is_file() && it.len() <= SECRET_BYTES_MAX);
    let content = is_small.then(|| fs::read(real).ok()).flatten();
    is_usual && !private.is_asked_for(real)
        || private.reason(real, &content.unwrap_or_default()).is_some()
}
