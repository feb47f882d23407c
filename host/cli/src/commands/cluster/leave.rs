//! `leave`: removes this node from the cluster, and its data from this machine.
use std::path::Path;

use anyhow::Context;
use clap::Args;
use minicloud_node::node::data_dir::{NODE, VOLUMES};

use crate::local_node::connect;
use crate::local_node::data_dir::{Choice, process_id, process_lives};
use crate::local_node::leftovers::{entries, remove_entry};
use crate::local_node::not_running::refused_as_copy;
use crate::local_node::service::become_owner;
use crate::local_node::stop::wait_for_end;
use crate::runtime::block_on;
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
#[command(
    after_help = "The volumes of the node are kept in its data directory; everything else there is removed.
Demote a manager first with 'minicloud node demote', or use --force."
)]
pub(crate) struct Leave {
    /// Leave even if this node is a manager, or if no manager can be reached
    #[arg(short, long)]
    force: bool,
}

impl Leave {
    pub(crate) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        // A copy must not speak for its original, so only its files are removed.
        let own = choice.for_new()?;
        let is_copy = refused_as_copy(&own).is_some() && !process_lives(&own);
        let folder = if is_copy { own } else { choice.for_running()? };

        if !is_copy {
            let pid = process_id(&folder);
            let left = block_on(async {
                Ok::<_, anyhow::Error>(connect::client(choice).await?.leave(self.force).await?)
            })?;
            warn(&left.warnings);
            if let Some(pid) = pid {
                wait_for_end(pid, &folder)?;
            }
        }

        become_owner(&folder)?;
        let has_volumes = remove_node(&folder)?;
        say!("This node left the cluster.");
        if has_volumes {
            say!(
                "Its volumes are kept in {}.",
                folder.join(VOLUMES).display()
            );
        }
        Ok(())
    }
}

/// Removes everything but the volumes from the data directory. Returns whether there are volumes.
fn remove_node(folder: &Path) -> anyhow::Result<bool> {
    let volumes = folder.join(VOLUMES);
    // The top of a disk has `lost+found`, and cannot be removed.
    let has_volumes = volumes.read_dir().is_ok_and(|mut all| all.next().is_some());

    // Without this file, the directory no longer counts as a node. It is removed first. If the
    // removal is interrupted, the other files do not prevent a new node.
    let _ = std::fs::remove_file(folder.join(NODE));

    for entry in entries(folder) {
        if has_volumes && entry == volumes {
            continue;
        }
        remove_entry(&entry).with_context(|| {
            format!(
                "this node left the cluster, but {} cannot be removed",
                entry.display()
            )
        })?;
    }

    if !has_volumes {
        let _ = std::fs::remove_dir(folder);
    }
    Ok(has_volumes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::local_node::connect::holds_node;

    #[test]
    fn volumes_are_kept() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().join("n1");
        std::fs::create_dir_all(data.join("volumes/db")).unwrap();
        std::fs::create_dir(data.join("logs")).unwrap();
        std::fs::write(data.join(NODE), "").unwrap();

        assert!(holds_node(&data));
        assert!(remove_node(&data).unwrap());
        assert!(data.join("volumes/db").is_dir() && !holds_node(&data));

        std::fs::remove_dir(data.join("volumes/db")).unwrap();
        assert!(!remove_node(&data).unwrap());
        assert!(!data.exists());
    }
}
