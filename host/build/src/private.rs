//! Keeps out of an image what the project knows to be private: the secrets, env files and data that its compose
//! files name, these files themselves, copies of them, and private keys.
//!
//! Sites, Python and JavaScript choose their files in different ways. All of them then pass [`Private::remove`].
mod compose_files;
mod keys;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::bail;
use minicloud_compose::{PrivatePath, PrivateRole};
use minicloud_node_base::text_file;
use parking_lot::Mutex;

use super::dockerignore::Dockerignore;
use super::folder::Files;
use crate::Job;

/// A shorter content can be that of another file by chance. Such a copy must also have the same name.
const DISTINCT_CONTENT_BYTES_MIN: usize = 12;
/// So many of the files that are left out get a warning each.
const WARNINGS_MAX: usize = 10;

/// What the project of this command has named. A command loads one project, and all its builds must know it.
static OF_COMMAND: Mutex<Vec<Known>> = Mutex::new(Vec::new());

/// What is private for the build of one folder.
pub(crate) struct Private {
    /// The real path of the folder.
    pub project: PathBuf,
    pub dockerignore: Dockerignore,
    known: Vec<Known>,
}

#[derive(Clone)]
struct Known {
    path: PathBuf,
    /// Completes "it is".
    what: String,
    /// Whether the project says that it is private. Otherwise that is only likely, and the user can object.
    is_certain: bool,
    content: Option<Vec<u8>>,
}

/// Makes all later builds leave out these paths, and the files from which the project was loaded.
pub fn keep_out(paths: Vec<PrivatePath>, project_files: Vec<PathBuf>) {
    let mut known = OF_COMMAND.lock();
    known.extend(paths.into_iter().map(Known::from));
    known.extend(project_files.into_iter().map(|path| Known {
        path,
        what: "a compose file or env file of the project".to_owned(),
        is_certain: true,
        content: None,
    }));
}

impl Private {
    /// `project` is a real path.
    pub(crate) fn of(project: &Path) -> anyhow::Result<Private> {
        let mut named = OF_COMMAND.lock().clone();
        let around = compose_files::private_paths(project)?;
        named.extend(around.into_iter().map(Known::from));

        let mut known = Vec::new();
        for mut entry in named {
            // A service that mounts the whole project does not make its code private.
            let real = entry.path.canonicalize().ok();
            let Some(path) = real.filter(|path| !project.starts_with(path)) else {
                continue;
            };

            let is_small = |found: fs::Metadata| {
                found.is_file() && (1..=text_file::BYTES_MAX).contains(&found.len())
            };
            if entry.is_certain && fs::metadata(&path).is_ok_and(is_small) {
                entry.content = fs::read(&path).ok();
            }
            known.push(Known { path, ..entry });
        }
        known.sort_by_key(|known| !known.is_certain);

        Ok(Private {
            project: project.to_owned(),
            dockerignore: Dockerignore::read(project)?,
            known,
        })
    }

    /// Removes the private files, with a warning. Their paths are relative to `origin`, which is a real path.
    pub(crate) fn remove(&self, files: &mut Files, origin: &Path, job: &Job) {
        let mut warnings = Vec::new();
        files.retain(|name, content| {
            let reason = self.reason(&origin.join(name), content);
            let is_public = reason.is_none();
            warnings.extend(reason);
            is_public
        });

        for warning in warnings.iter().take(WARNINGS_MAX) {
            job.warn(warning);
        }
        if let Some(more @ 1..) = warnings.len().checked_sub(WARNINGS_MAX) {
            job.warn(&format!(
                "{more} more private files are left out of the image"
            ));
        }
    }

    /// Fails if a file that has become a part of the code is private.
    pub(crate) fn check_imported(&self, path: &Path) -> anyhow::Result<()> {
        let Ok(content) = fs::read(path) else {
            return Ok(());
        };
        let what = match self.named(path) {
            Some(known) if known.is_certain => &known.what,
            _ if keys::is_key(path, &content) && !self.is_asked_for(path) => "a private key",
            _ => return Ok(()),
        };
        bail!(
            "the code imports {}, which is {what}: give it to the service as a secret, and read it from /run/secrets",
            self.relative(path).display()
        )
    }

    /// A folder of Python code that a service mounts for development is no data.
    pub(crate) fn without_source_folders(mut self) -> Private {
        let has_code = |folder: &Path| {
            let mut entries = fs::read_dir(folder).into_iter().flatten().flatten();
            entries.any(|entry| entry.path().extension().is_some_and(|it| it == "py"))
        };
        self.known
            .retain(|known| known.is_certain || !has_code(&known.path));
        self
    }

    /// Whether the project names this path, or a folder above it, as a secret or as data.
    pub(crate) fn is_named(&self, path: &Path) -> bool {
        self.named(path).is_some()
    }

    /// Whether the project says that this path is private, so that no line of `.dockerignore` includes it.
    pub(crate) fn is_certain(&self, path: &Path) -> bool {
        self.named(path).is_some_and(|known| known.is_certain)
    }

    /// Whether a file is a private key that the project does not name as a secret.
    pub(crate) fn is_unnamed_key(&self, path: &Path) -> bool {
        let is_small = |found: fs::Metadata| found.is_file() && found.len() <= text_file::BYTES_MAX;
        fs::symlink_metadata(path).is_ok_and(is_small)
            && !self.is_named(path)
            && fs::read(path).is_ok_and(|content| keys::is_key(path, &content))
    }

    /// The path as `.dockerignore` and messages have it.
    pub(crate) fn relative<'a>(&self, path: &'a Path) -> &'a Path {
        path.strip_prefix(&self.project).unwrap_or(path)
    }

    pub(crate) fn is_asked_for(&self, path: &Path) -> bool {
        self.dockerignore.asks_for(self.relative(path))
    }

    /// Says why a file is left out, if it is.
    pub(crate) fn reason(&self, path: &Path, content: &[u8]) -> Option<String> {
        let shown = self.relative(path).display();
        let is_original = |known: &&Known| {
            let is_distinct = content.len() >= DISTINCT_CONTENT_BYTES_MIN;
            known.content.as_deref() == Some(content)
                && (is_distinct || known.path.file_name() == path.file_name())
        };

        let mut asked = path;
        let what = if let Some(known) = self.named(path) {
            if known.is_certain {
                let what = &known.what;
                return Some(format!(
                    "{shown} is left out of the image, because it is {what}"
                ));
            }
            asked = &known.path;
            known.what.clone()
        } else if let Some(known) = self.known.iter().find(is_original) {
            let original = self.relative(&known.path).display();
            format!("a copy of {original}, {}", known.what)
        } else if keys::is_key(path, content) {
            "a private key".to_owned()
        } else if path.as_os_str().as_encoded_bytes().ends_with(b".env") {
            "an env file".to_owned()
        } else {
            return None;
        };

        let line = self.relative(asked).display();
        (!self.is_asked_for(path) && !self.is_asked_for(asked)).then(|| {
            format!(
                "{shown} is left out of the image, because it is {what}; to include it, add '!{line}' to .dockerignore"
            )
        })
    }

    fn named(&self, path: &Path) -> Option<&Known> {
        if self.known.is_empty() {
            return None;
        }
        let real = path.canonicalize().ok()?;
        let mut known = self.known.iter();
        known.find(|known| real.starts_with(&known.path))
    }
}

impl From<PrivatePath> for Known {
    fn from(private: PrivatePath) -> Known {
        let at = format!("{}:{}", private.at.file, private.at.line);
        let what = match private.role {
            PrivateRole::ComposeFile => "a compose file".to_owned(),
            PrivateRole::EnvFile => format!("an env file ({at})"),
            PrivateRole::Data => format!("data of a service ({at})"),
            _ => format!("a secret ({at})"),
        };
        Known {
            path: private.path,
            what,
            is_certain: private.role != PrivateRole::Data,
            content: None,
        }
    }
}
