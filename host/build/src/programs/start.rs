//! What a service says about the start of its tasks.
use std::collections::BTreeMap;
use std::path::PathBuf;

use minicloud_shell::path;

/// What a service sets in place of its image.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Start {
    pub entrypoint: Option<Vec<String>>,
    pub args: Vec<String>,
    pub folder: Option<String>,
    pub env: BTreeMap<String, String>,
    /// The variables that the service names, but for which it has no value.
    pub unset: Vec<String>,
    /// Folders and files of this machine, by their path in the task.
    pub mounts: BTreeMap<String, PathBuf>,
    /// The targets of volumes, secrets and configs, whose files a build cannot see.
    pub unseen: Vec<String>,
    /// Replaces the `USER` of the image.
    pub user: Option<String>,
    /// Whether the service publishes, routes or checks a port.
    pub has_clients: bool,
    /// Whether the service belongs to a stack, in which Docker gives each task new anonymous volumes.
    pub is_in_stack: bool,
}

impl Start {
    /// The targets of all mounts, secrets and configs.
    pub(crate) fn targets(&self) -> impl Iterator<Item = String> {
        let targets = self.mounts.keys().chain(&self.unseen);
        targets.map(|target| path::resolve("/", target))
    }

    pub fn has_command(&self) -> bool {
        self.entrypoint.is_some() || !self.args.is_empty()
    }
}
