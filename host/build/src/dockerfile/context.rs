//! The files that `COPY` can read: those of the project, without the ignored and the private ones.
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use minicloud_node_base::data_dir;
use minicloud_shell::path::{file_name, resolve};

use super::left_out::Kind;
use crate::git;
use crate::private::Private;
use crate::programs::tree::{Entry, Tree, on_disk};

const VERSION_CONTROL: [&str; 3] = [".git", ".hg", ".svn"];
/// What tools have installed or generated for this machine.
const GENERATED: [&str; 2] = ["__pycache__", PACKAGES];
const PACKAGES: &str = "node_modules";
/// Servers publish the files of these folders.
const SERVED: [&str; 4] = ["assets", "public", "static", "www"];
/// A folder with one of these is a virtual environment, or has the keys of a node.
const MARKERS: [&str; 3] = ["pyvenv.cfg", "conda-meta", data_dir::NODE];
/// A larger file is no key, and no copy of a secret.
const SECRET_BYTES_MAX: u64 = 256 << 10;

pub(crate) struct Context {
    pub tree: Tree,
    /// What Docker would copy too, by its path in the tree.
    pub left_out: BTreeSet<String>,
    /// Otherwise, a provider has written the Dockerfile.
    pub(super) has_dockerfile: bool,
    /// The reason for each of those paths, if the project has its own Dockerfile. Version control has none.
    pub(super) kinds: BTreeMap<String, Kind>,
    /// The text of each link, by its path in the tree.
    pub links: BTreeMap<String, String>,
    private: Private,
}

impl Context {
    /// `folder` is a real path.
    pub(crate) fn read(folder: &Path) -> anyhow::Result<Context> {
        Context::with(folder, Private::of(folder)?)
    }

    /// The same for a Dockerfile of the project. It can have an ignore file of its own, and copy env files.
    pub(crate) fn for_dockerfile(folder: &Path, name: &str) -> anyhow::Result<Context> {
        let mut private = Private::of(folder)?;
        (private.dockerignore).add(&folder.join(format!("{name}.dockerignore")))?;
        let mut context = Context::with(folder, private)?;
        context.has_dockerfile = true;

        let is_env_file = |inner: &String| {
            let real = on_disk(folder, inner).canonicalize().ok();
            let found = real
                .filter(|real| real.starts_with(folder))
                .and_then(|real| real.metadata().ok());
            // A service receives the variables of its `env_file` anyway.
            let is_own =
                inner.ends_with(".env") && !context.private.is_named(&on_disk(folder, inner));
            (file_name(inner).starts_with(".env") || is_own)
                && found.is_some_and(|it| it.is_file() && it.len() <= SECRET_BYTES_MAX)
        };
        let tracked = LazyCell::new(|| git::tracked(folder));
        for inner in Vec::from_iter(context.left_out.extract_if(.., is_env_file)) {
            let file = on_disk(folder, &inner);
            let entry = match fs::metadata(&file)?.len() {
                0 => Entry::Memory([].into()),
                _ => Entry::EnvFile {
                    // That Git tracks a link says nothing about its target.
                    is_tracked: !file.is_symlink() && tracked.contains(&inner[1..]),
                    file: file.into(),
                },
            };
            context.tree.insert(&inner, entry)?;
        }

        for inner in &context.left_out {
            let kind = match file_name(inner) {
                name if VERSION_CONTROL.contains(&name) => continue,
                PACKAGES if is_own_content(&inner[1..], &tracked) => Kind::OwnPackages,
                PACKAGES => Kind::InstalledPackages,
                // Packages contain keys for their tests.
                _ if inner.contains("/node_modules/") => Kind::Other,
                _ if context.private.is_unnamed_key(&on_disk(folder, inner)) => Kind::Key,
                _ => Kind::Other,
            };
            context.kinds.insert(inner.clone(), kind);
        }
        Ok(context)
    }

    fn with(folder: &Path, private: Private) -> anyhow::Result<Context> {
        let private = private.without_source_folders();
        let mut reader = Reader::default();
        reader.add_folder("/", &mut vec![folder.to_owned()], &private)?;
        Ok(Context {
            tree: reader.tree,
            left_out: reader.left_out,
            has_dockerfile: false,
            kinds: BTreeMap::new(),
            links: reader.links,
            private,
        })
    }

    /// Whether `!PATH` in `.dockerignore` brings back a path that is left out.
    pub(crate) fn can_include(&self, inner: &str) -> bool {
        let path = on_disk(&self.private.project, inner);
        !path.is_symlink() && !self.private.is_certain(&path)
    }

    /// Applies the rules for the project to a file of an archive, by its relative path there.
    pub(crate) fn leaves_out_member(&self, name: &str, content: &[u8]) -> bool {
        let (private, path) = (&self.private, self.private.project.join(name));
        let mut own = path.ancestors().take_while(|path| *path != private.project);
        let is_usual = own.any(|path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            is_usual_secret(&name) && !private.is_asked_for(path)
        });

        let content = if content.len() as u64 <= SECRET_BYTES_MAX {
            content
        } else {
            &[]
        };
        is_usual || private.reason(&path, content).is_some()
    }
}

#[derive(Default)]
struct Reader {
    tree: Tree,
    left_out: BTreeSet<String>,
    links: BTreeMap<String, String>,
}

impl Reader {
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
                let text = fs::read_link(found.path()).with_context(shown)?;
                (self.links).insert(inner.clone(), text.to_string_lossy().into_owned());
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
    // If the user asks for packages, that includes their own dependencies.
    let mut above = private.relative(real).iter().rev().skip(1);
    let is_dependency = name == PACKAGES && above.any(|folder| folder == PACKAGES);
    let is_usual = is_usual_secret(&name) || GENERATED.contains(&&*name) && !is_dependency;
    if real.is_dir() {
        let is_marked = MARKERS.iter().any(|marker| real.join(marker).exists());
        return (is_usual || is_marked || private.is_named(real)) && !private.is_asked_for(real);
    }

    let is_small = fs::metadata(real).is_ok_and(|it| it.is_file() && it.len() <= SECRET_BYTES_MAX);
    let content = is_small.then(|| fs::read(real).ok()).flatten();
    is_usual && !private.is_asked_for(real)
        || private.reason(real, &content.unwrap_or_default()).is_some()
}

/// Whether a folder of packages is more than the installation of a developer.
fn is_own_content(folder: &str, tracked: &BTreeSet<String>) -> bool {
    let prefix = format!("{folder}/");
    let next = tracked.range(prefix.clone()..).next();
    next.is_some_and(|it| it.starts_with(&prefix))
        || folder.split('/').any(|it| SERVED.contains(&it))
}

fn is_usual_secret(name: &str) -> bool {
    let is_example = ["example", "sample", "template", "dist"]
        .iter()
        .any(|it| name.ends_with(it));
    VERSION_CONTROL.contains(&name) || name.starts_with(".env.") && !is_example
}
