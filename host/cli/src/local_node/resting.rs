//! The stopped node of a compose project that still has the data of removed volumes.
//!
//! A file in its data directory lists them, so that commands need not start the node to find them. Each start
//! removes the file, because it would become outdated.
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context;
use minicloud_client::Client;
use minicloud_client::types::DeletedVolume;
use minicloud_node_base::data_dir::NODE;
use minicloud_node_base::disk::{remove_tree, write_atomic};
use serde::{Deserialize, Serialize};

use super::data_dir::{Choice, process_id, process_lives, projects_folder};
use super::start_again;
use super::stop::stop_node;
use crate::remote;
use crate::runtime::block_on;

pub(crate) const RESTING_FILE: &str = "compose-deleted.json";

pub(crate) struct Resting {
    folder: PathBuf,
    content: Content,
}

/// What the node had when it was stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Content {
    pub deleted: Vec<DeletedVolume>,
    /// If it has nothing else, the node is removed when the last of them has expired.
    pub has_other_data: bool,
}

impl Resting {
    /// Returns the chosen node if it rests, or without a choice those of all projects.
    pub(crate) fn find(choice: &Choice) -> anyhow::Result<Vec<Resting>> {
        if remote::chosen().is_some() {
            return Ok(Vec::new());
        }
        if choice.is_given() {
            return Ok(Vec::from_iter(Resting::open(&choice.for_new()?)));
        }

        let projects = projects_folder()?
            .read_dir()
            .into_iter()
            .flatten()
            .flatten();
        Ok(projects
            .filter_map(|entry| Resting::open(&entry.path()))
            .collect())
    }

    pub(crate) fn open(folder: &Path) -> Option<Resting> {
        let bytes = std::fs::read(folder.join(RESTING_FILE)).ok()?;
        let content = serde_json::from_slice(&bytes).ok()?;
        let folder = folder.to_owned();
        (!process_lives(&folder)).then_some(Resting { folder, content })
    }

    /// Call this after the node has stopped.
    pub(crate) fn note(folder: &Path, content: &Content) -> anyhow::Result<()> {
        if !content.deleted.is_empty() {
            write_atomic(&folder.join(RESTING_FILE), &serde_json::to_vec(content)?)?;
        }
        Ok(())
    }

    /// Removes the nodes that have nothing but expired volumes.
    pub(crate) fn remove_expired(choice: &Choice) -> anyhow::Result<()> {
        for node in Resting::find(choice)? {
            if node.has_only_deleted_volumes() && node.deleted().next().is_none() {
                remove_node(&node.folder)?;
            }
        }
        Ok(())
    }

    pub(crate) fn has_only_deleted_volumes(&self) -> bool {
        !self.content.has_other_data
    }

    /// Those that have not expired.
    pub(crate) fn deleted(&self) -> impl Iterator<Item = &DeletedVolume> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now_ms = now.unwrap_or_default().as_millis();
        let deleted = self.content.deleted.iter();
        deleted.filter(move |volume| u128::from(volume.expires_at_ms.0) > now_ms)
    }

    /// Starts the node for a change to its volumes, and stops it again.
    pub(crate) fn visit(
        &self,
        change: impl AsyncFnOnce(&Client) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let client = start_again(&self.folder)?;
        let changed = block_on(change(&client));
        let content = block_on(async {
            anyhow::Ok(Content {
                deleted: client.deleted_volumes().await?,
                has_other_data: self.content.has_other_data
                    || !client.volumes().await?.is_empty()
                    || !client.snapshots().await?.is_empty(),
            })
        });

        if let Some(pid) = process_id(&self.folder) {
            stop_node(&self.folder, pid)?;
        }
        Resting::note(&self.folder, &content?)?;
        changed
    }
}

/// Removes the data directory of a stopped node.
pub(crate) fn remove_node(folder: &Path) -> anyhow::Result<()> {
    let _ = std::fs::remove_file(folder.join(NODE));
    remove_tree(folder).with_context(|| format!("cannot remove {}", folder.display()))
}
