//! Chooses the node for a project: the user's node if one runs, or else a node of the project's
//! own.
//!
//! The data directory of a node that was started for a project contains a marker file, so that
//! `down` never stops or removes another node. It keeps the node if anything else uses it: see
//! [`Remaining`].
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use minicloud_client::Client;

use super::remaining::Remaining;
use crate::local_node::connect::{checked, holds_node};
use crate::local_node::data_dir::{self, Choice, PROJECT_MARKER, process_id, process_lives};
use crate::local_node::resting::{Resting, remove_node};
use crate::local_node::stop::stop_node;
use crate::local_node::{create_for_project, start_again, users};
use crate::remote;
use crate::runtime::block_on;
use crate::terminal::shell::shell_word;

pub(super) struct ProjectNode {
    folder: PathBuf,
    /// Whether the node was started for the project, or will be.
    own: bool,
    project: String,
}

impl ProjectNode {
    /// The node for the project. It may be stopped, or not exist yet.
    pub(super) fn find(choice: &Choice, project: &str) -> anyhow::Result<ProjectNode> {
        let node = |folder: PathBuf, own: bool| {
            let project = project.to_owned();
            Ok(ProjectNode {
                folder,
                own,
                project,
            })
        };
        if remote::chosen().is_some() {
            return node(PathBuf::new(), false);
        }
        if choice.is_given() {
            let folder = choice.for_new()?;
            let own = is_own(&folder) || !holds_node(&folder);
            return node(folder, own);
        }

        let own = data_dir::project_folder(project)?;
        // After `down -v`, the project may as well run on the node of the user.
        let is_over = Resting::open(&own).is_some_and(|node| node.has_only_deleted_volumes());
        if holds_node(&own) && !is_over {
            return node(own, true);
        }

        let default = data_dir::default_folder()?;
        let user_nodes: Vec<PathBuf> = data_dir::running()?
            .into_iter()
            .filter(|folder| !is_own(folder))
            .collect();

        match user_nodes.as_slice() {
            _ if user_nodes.contains(&default) || process_lives(&default) => node(default, false),
            [] => node(own, true),
            [only] => node(only.clone(), false),
            several => {
                let list: Vec<String> = several
                    .iter()
                    .map(|folder| folder.display().to_string())
                    .collect();
                bail!(
                    "several nodes run on this machine; choose one with --data-dir or MINICLOUD_DATA_DIR: {}; or use a new directory to start \
                     a node for the project: --data-dir {}",
                    list.join(", "),
                    shell_word(&own.display().to_string())
                )
            }
        }
    }

    /// Starts the node for the project if it does not run, and creates it if it does not exist.
    pub(super) fn ensure(
        choice: &Choice,
        project: &str,
        address: Option<IpAddr>,
    ) -> anyhow::Result<(ProjectNode, Client)> {
        Resting::remove_expired(choice)?;
        let node = ProjectNode::find(choice, project)?;
        if let Some(remote) = remote::chosen() {
            // It is easy to forget that the context is not the default one.
            eprintln!("Using context {}", remote.name);
            return Ok((node, block_on(checked(remote.client.clone()))?));
        }
        if node.is_running() {
            if address.is_some() {
                eprintln!("warning: --address has no effect, because the node is already running");
            }
            let own = is_own(&node.folder);
            node.enter()?;
            let client = block_on(client(&node.folder))?;
            return Ok((ProjectNode { own, ..node }, client));
        }

        let client = if node.exists() {
            if address.is_some() {
                eprintln!(
                    "warning: --address has no effect, because the node exists; 'minicloud compose down -v --purge' removes it with its data"
                );
            }
            start_again(&node.folder)?
        } else if node.own {
            create_for_project(&node.folder, address.unwrap_or(Ipv4Addr::LOCALHOST.into()))?
        } else {
            bail!("the node in {} is not running", node.folder.display());
        };
        node.enter()?;
        Ok((node, client))
    }

    /// Keeps other projects from stopping the node while this command runs.
    fn enter(&self) -> anyhow::Result<()> {
        if !is_own(&self.folder) {
            return Ok(());
        }
        users::enter(&self.folder, &self.project)
            .with_context(|| format!("cannot write to {}", self.folder.display()))
    }

    /// Notes the compose file in the marker of a project's own node. The first time, returns a warning for each
    /// node that has data of the same file under another project name.
    pub(super) fn note_file(&self, file: &Path) -> Vec<String> {
        let marker = self.folder.join(PROJECT_MARKER);
        if !self.own || !std::fs::metadata(&marker).is_ok_and(|marker| marker.len() == 0) {
            return Vec::new();
        }

        // A directory keeps its inode when it is renamed.
        let directory = file.parent().and_then(|parent| parent.metadata().ok());
        let inode = directory.map_or(0, |found| found.ino()).to_string();
        let is_same = |(old_inode, old): (&str, &str)| {
            Path::new(old) == file || old_inode == inode && !Path::new(old).exists()
        };

        let mut warnings = Vec::new();
        let beside = self.folder.parent().and_then(|all| all.read_dir().ok());
        for other in beside.into_iter().flatten().flatten() {
            let noted = std::fs::read_to_string(other.path().join(PROJECT_MARKER));
            if noted.is_ok_and(|noted| noted.split_once(' ').is_some_and(is_same)) {
                let (name, folder) = (other.file_name(), other.path());
                warnings.push(format!(
                    "the volumes start empty, and the node in {} has earlier data of this file; to use it, keep the project name {}",
                    folder.display(),
                    name.display()
                ));
            }
        }

        // A failure only costs a later warning.
        std::fs::write(marker, format!("{inode} {}", file.display())).ok();
        warnings
    }

    /// Whether the node was started for the project.
    pub(super) fn is_own(&self) -> bool {
        self.own
    }

    /// Whether the node exists, running or not.
    pub(super) fn exists(&self) -> bool {
        remote::chosen().is_some() || holds_node(&self.folder)
    }

    pub(super) fn is_running(&self) -> bool {
        remote::chosen().is_some() || process_lives(&self.folder)
    }

    /// The start of a command for the running node. It has `--data-dir` only if it needs that flag.
    pub(super) fn command(&self) -> String {
        if let Some(remote) = remote::chosen() {
            return format!("{} --context {}", data_dir::program(), remote.name);
        }

        let implied = Choice::new(None).for_running();
        if implied.is_ok_and(|folder| folder == self.folder) {
            data_dir::program()
        } else {
            data_dir::program() + &data_dir::flag(&self.folder)
        }
    }

    /// A client of the node, which must run.
    pub(super) async fn client(&self, project: &str) -> anyhow::Result<Client> {
        if let Some(remote) = remote::chosen() {
            return checked(remote.client.clone()).await;
        }
        if !self.is_running() {
            bail!("project {project} is not running; start it with 'minicloud compose up -d'");
        }
        client(&self.folder).await
    }

    /// Stops a node that was started for the project, unless something else uses it. Removes the
    /// node if it no longer has any data.
    pub(super) fn release(&self, remaining: &Remaining) -> anyhow::Result<()> {
        if !self.own {
            return Ok(());
        }

        let user = users::other(&self.folder, &self.project)
            .with_context(|| format!("cannot read {}", self.folder.display()))?;
        if let Some(user) = user.filter(|_| !matches!(remaining, Remaining::Others(_))) {
            eprintln!(
                "The node in {} keeps running, because a command of the project {user} uses it.",
                self.folder.display()
            );
            return Ok(());
        }

        match remaining {
            Remaining::Nothing => {
                self.stop()?;
                self.remove()
            }
            Remaining::Own(content) => {
                self.stop()?;
                Resting::note(&self.folder, content)
            }
            Remaining::Others(others) => {
                eprintln!(
                    "The node in {} keeps running, because it also has {others}.",
                    self.folder.display()
                );
                Ok(())
            }
        }
    }

    /// Stops the process of the node, and keeps its data.
    fn stop(&self) -> anyhow::Result<()> {
        if self.is_running()
            && let Some(pid) = process_id(&self.folder)
        {
            stop_node(&self.folder, pid)?;
        }
        Ok(())
    }

    /// Removes the data directory of the stopped node.
    fn remove(&self) -> anyhow::Result<()> {
        if is_own(&self.folder) && !self.is_running() {
            remove_node(&self.folder)?;
        }
        Ok(())
    }
}

async fn client(folder: &Path) -> anyhow::Result<Client> {
    checked(Client::connect_data_dir(folder).await?).await
}

fn is_own(folder: &Path) -> bool {
    folder.join(PROJECT_MARKER).is_file()
}
