//! Chooses the node that a command uses: the one in `--data-dir`, or else the only node of this
//! user that runs. The nodes of one demo count as one.
//!
//! Every node that starts writes the path of its data directory to a registry of the user. An entry
//! counts only while the process of its node is alive.
mod process;

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};

use crate::terminal::shell::shell_word;

pub(crate) use process::lives;

/// Marker file in the data directory of a node that was started for a compose project.
pub(crate) const PROJECT_MARKER: &str = "compose-project";
/// Marker file in the directory that contains the data directories of a demo.
pub(crate) const DEMO_MARKER: &str = ".minicloud-demo";

/// The data directory that the user chose, if any.
pub(crate) struct Choice {
    given: Option<PathBuf>,
}

impl Choice {
    pub(crate) fn new(given: Option<PathBuf>) -> Self {
        Choice { given }
    }

    /// The data directory of a node that is to be created or started.
    pub(crate) fn for_new(&self) -> anyhow::Result<PathBuf> {
        let folder = match &self.given {
            Some(folder) => folder.clone(),
            None => default_folder()?,
        };
        std::path::absolute(&folder).with_context(|| format!("--data-dir {}", folder.display()))
    }

    /// The given data directory as an absolute path, or `default`.
    pub(crate) fn given_or(
        &self,
        default: impl FnOnce() -> anyhow::Result<PathBuf>,
    ) -> anyhow::Result<PathBuf> {
        if self.given.is_some() {
            self.for_new()
        } else {
            default()
        }
    }

    /// The data directory of a running node.
    pub(crate) fn for_running(&self) -> anyhow::Result<PathBuf> {
        if self.given.is_some() {
            return self.for_new();
        }

        let default = default_folder()?;
        let running = running()?;

        match running.as_slice() {
            [] => Ok(default),
            [only] => Ok(only.clone()),
            several if several.contains(&default) => Ok(default),
            several if is_one_demo(several) => Ok(several[0].clone()),
            several => {
                let list: Vec<String> = several
                    .iter()
                    .map(|folder| folder.display().to_string())
                    .collect();
                bail!(
                    "several nodes run on this machine; choose one with --data-dir or MINICLOUD_DATA_DIR: {}",
                    list.join(", ")
                )
            }
        }
    }

    /// Whether the user chose a data directory.
    pub(crate) fn is_given(&self) -> bool {
        self.given.is_some()
    }
}

/// The data directory from the environment. An empty variable counts as unset.
pub(crate) fn from_env() -> Option<PathBuf> {
    let folder = std::env::var_os("MINICLOUD_DATA_DIR");
    folder
        .filter(|folder| !folder.is_empty())
        .map(PathBuf::from)
}

fn is_one_demo(nodes: &[PathBuf]) -> bool {
    let demo = nodes.first().and_then(|node| node.parent());
    demo.is_some_and(|demo| demo.join(DEMO_MARKER).is_file())
        && nodes.iter().all(|node| node.parent() == demo)
}

/// The flag that chooses the node in `folder`, for a command that is printed. It is empty for the
/// default directory, and begins with a space otherwise.
pub(crate) fn flag(folder: &Path) -> String {
    match default_folder() {
        Ok(default) if default == folder => String::new(),
        _ => format!(" --data-dir {}", shell_word(&folder.display().to_string())),
    }
}

/// The data directory of the node that `compose` starts for a project, beside the default one.
pub(crate) fn project_folder(project: &str) -> anyhow::Result<PathBuf> {
    Ok(projects_folder()?.join(project))
}

pub(crate) fn projects_folder() -> anyhow::Result<PathBuf> {
    Ok(default_folder()?.with_file_name("minicloud-compose"))
}

/// The default data directory: `/var/lib/minicloud` for root, or else `minicloud` in the user's
/// directory for data.
pub(crate) fn default_folder() -> anyhow::Result<PathBuf> {
    if rustix::process::geteuid().is_root() {
        return Ok(PathBuf::from("/var/lib/minicloud"));
    }

    if let Some(folder) = std::env::var_os("XDG_DATA_HOME").filter(|folder| !folder.is_empty()) {
        return Ok(PathBuf::from(folder).join("minicloud"));
    }
    let home = std::env::var_os("HOME").context(
        "neither HOME nor XDG_DATA_HOME is set; choose the data directory with --data-dir",
    )?;
    Ok(PathBuf::from(home).join(".local/share/minicloud"))
}

/// Directory with one file for each node that this user has started.
fn registry() -> PathBuf {
    let uid = rustix::process::geteuid().as_raw();
    let base = std::env::var_os("XDG_RUNTIME_DIR")
        .filter(|folder| !folder.is_empty())
        .map_or_else(std::env::temp_dir, PathBuf::from);
    base.join(format!("minicloud-{uid}"))
}

/// Records that a node runs in `folder`. Errors are ignored: without the entry, the user only has
/// to add `--data-dir` to commands.
pub(crate) fn register(folder: &Path) {
    use std::os::unix::fs::DirBuilderExt;

    let registry = registry();
    let _ = std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&registry);

    let _ = std::fs::write(
        registry.join(entry_name(folder)),
        folder.as_os_str().as_encoded_bytes(),
    );
}

/// Removes the record of the node in `folder`.
pub(crate) fn unregister(folder: &Path) {
    let _ = std::fs::remove_file(registry().join(entry_name(folder)));
}

fn entry_name(folder: &Path) -> String {
    use sha2::Digest;
    let hash = sha2::Sha256::digest(folder.as_os_str().as_encoded_bytes());
    hash.iter()
        .take(8)
        .map(|byte| format!("{byte:02x}"))
        .collect()
}

/// The data directories of all running nodes of this user.
pub(crate) fn running() -> anyhow::Result<Vec<PathBuf>> {
    use std::os::unix::ffi::OsStringExt;
    use std::os::unix::fs::MetadataExt;

    let registry = registry();
    let Ok(entries) = std::fs::read_dir(&registry) else {
        return Ok(Vec::new());
    };

    // The registry may be in a shared temporary directory, where another user could have created
    // it.
    if std::fs::metadata(&registry)
        .is_ok_and(|metadata| metadata.uid() != rustix::process::geteuid().as_raw())
    {
        return Ok(Vec::new());
    }

    let mut folders = Vec::new();
    for entry in entries.flatten() {
        let folder = PathBuf::from(std::ffi::OsString::from_vec(
            std::fs::read(entry.path()).unwrap_or_default(),
        ));
        if process_lives(&folder) {
            folders.push(folder);
        } else {
            let _ = std::fs::remove_file(entry.path());
        }
    }

    folders.sort();
    Ok(folders)
}

/// Whether the process of the node in `folder` is alive.
pub(crate) fn process_lives(folder: &Path) -> bool {
    process_id(folder).is_some_and(|pid| process::runs_node(pid, folder))
}

/// The process ID of the node in `folder`, from its file `minicloud.pid`.
pub(crate) fn process_id(folder: &Path) -> Option<rustix::process::Pid> {
    let text = std::fs::read_to_string(folder.join("minicloud.pid")).ok()?;
    rustix::process::Pid::from_raw(text.trim().parse().ok()?)
}

/// This program as the user can call it: `minicloud` if that is what the search path finds, or else
/// the path of the executable.
pub(crate) fn program() -> String {
    let Ok(own) = std::env::current_exe() else {
        return "minicloud".to_owned();
    };

    let found = std::env::var_os("PATH").and_then(|path| {
        std::env::split_paths(&path)
            .map(|folder| folder.join("minicloud"))
            .find(|program| program.is_file())
    });
    let is_found = found.is_some_and(|found| found.canonicalize().ok() == own.canonicalize().ok());

    if is_found {
        "minicloud".to_owned()
    } else {
        shell_word(&own.display().to_string())
    }
}
