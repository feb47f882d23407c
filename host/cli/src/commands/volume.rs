//! `volume`: manages volumes. Their data outlives the tasks that mount them.
mod archive;
mod backup;
mod copies;
mod cp;
mod database;
mod files;
mod removal;
mod restore;
mod snapshot;
mod used;

use std::collections::HashMap;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use futures::future::join_all;
use minicloud_client::Client;
use minicloud_client::types::{CreateVolume, VolumeDetail, VolumeSummary};
use minicloud_core::units::format_size;
use minicloud_node_base::data_dir::VOLUMES;

use crate::flags::parse::{self, KeyValue};
use crate::format::fields::{ListedVolume, With};
use crate::format::inspect::{Inspect, labels};
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{self, ago, facts, milliseconds_now};
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::runtime::block_on;
use crate::terminal::output::{say, warn};
use archive::{Export, Import};
use copies::{CopyFlags, Recover, Update, Verify};
use cp::Cp;
use files::Files;
use removal::{Prune, Rm, Undelete};
use restore::Restore;
use snapshot::{CloneVolume, Snapshot};

#[derive(Subcommand)]
pub(super) enum Volume {
    /// Check the continuous backup of a volume
    #[command(subcommand)]
    Backup(backup::Backup),
    /// Create a volume with the data of another one or of a snapshot
    Clone(CloneVolume),
    /// Copy files between this machine and a volume
    Cp(Cp),
    /// Create a volume; the node of the first task that mounts it keeps its data
    Create(Create),
    /// Write the files of a volume as a tar archive
    Export(Export),
    /// List the files in a volume
    Files(Files),
    /// Unpack a tar archive into a volume
    Import(Import),
    /// Show detailed information on one or more volumes
    Inspect(Inspect),
    /// List volumes
    #[command(alias = "list")]
    Ls(Ls),
    /// Remove the volumes that no service uses
    Prune(Prune),
    /// Continue from a copy that is behind, if all others are lost
    Recover(Recover),
    /// Replace the data of a volume with a snapshot or a backup
    Restore(Restore),
    /// Remove one or more volumes that no service uses; their data is kept for a day
    #[command(alias = "remove")]
    Rm(Rm),
    /// Manage snapshots: a volume as it was at one instant
    #[command(subcommand)]
    Snapshot(Snapshot),
    /// Bring back a volume or a snapshot that was removed
    Undelete(Undelete),
    /// Change the copies or the backup of a volume, also while its task runs
    Update(Update),
    /// Compare the copies of a volume, and repair damaged ones
    Verify(Verify),
}

#[derive(Args, Debug)]
#[command(after_help = "Example:
  minicloud volume create --copies 3 data
  minicloud service create --name db --mount source=data,target=/data redis")]
pub(super) struct Create {
    /// Driver of the volume
    #[arg(short, long, default_value = "local")]
    driver: String,
    /// Add a label to the volume
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = parse::key_value)]
    label: Vec<KeyValue>,
    #[command(flatten)]
    copies: CopyFlags,
    /// Name of the volume
    name: String,
}

#[derive(Args, Debug)]
pub(super) struct Ls {
    /// List the removed volumes and snapshots whose data is still kept
    #[arg(long)]
    deleted: bool,
    #[command(flatten)]
    listing: ListFlags,
}

impl Volume {
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        match self {
            Volume::Undelete(undelete) => undelete.run(choice),
            Volume::Ls(ls) if ls.deleted => removal::list_deleted(choice, &ls.listing),
            other => block_on(async { other.run_on(&connect::client(choice).await?).await }),
        }
    }

    async fn run_on(self, client: &Client) -> anyhow::Result<()> {
        match self {
            Volume::Backup(backup::Backup::Verify(verify)) => verify.run(client).await,
            Volume::Clone(clone) => clone.run(client).await,
            Volume::Cp(cp) => cp.run(client).await,
            Volume::Export(export) => export.run(client).await,
            Volume::Files(files) => files.run(client).await,
            Volume::Import(import) => import.run(client).await,
            Volume::Restore(restore) => restore.run(client).await,
            Volume::Snapshot(snapshot) => snapshot.run(client).await,
            Volume::Verify(verify) => verify.run(client).await,
            Volume::Create(create) => create.run(client).await,
            Volume::Inspect(inspect) => {
                let get = async |name: &str| {
                    let object = client.volume(name).await?;
                    let extra = folder(client, &object.summary).await;
                    Ok(With { object, extra })
                };
                inspect
                    .run(get, |volume, now_ms| pretty(&volume.object, now_ms))
                    .await
            }
            Volume::Ls(ls) => ls.run(client).await,
            Volume::Recover(recover) => recover.run(client).await,
            Volume::Update(update) => update.run(client).await,
            Volume::Rm(rm) => rm.run(client).await,
            Volume::Prune(prune) => prune.run(client).await,
            Volume::Undelete(_) => unreachable!("it finds its node itself"),
        }
    }
}

impl Ls {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        /// Each needs an answer of its node.
        const DETAILS_MAX: usize = 10;

        let volumes = client.volumes().await?;
        let used = match self.listing.shows_details() {
            true => used::bytes(client).await,
            false => HashMap::new(),
        };
        let rows = volumes.iter().map(|volume| ListedVolume {
            summary: volume.clone(),
            used_bytes: used.get(&volume.id).copied(),
        });
        let folder = async |volume: &ListedVolume| folder(client, &volume.summary).await;
        self.listing.print_with(rows.collect(), folder).await?;
        if !self.listing.is_overview() {
            return Ok(());
        }

        let lacks_copies = |volume: &&VolumeSummary| {
            volume.node.is_some() && volume.copies > volume.copies_in_sync.max(1)
        };
        let lacking = volumes.iter().filter(lacks_copies).take(DETAILS_MAX);
        let details = join_all(lacking.map(|volume| client.volume(&volume.name))).await;
        let details = Vec::from_iter(details.into_iter().flatten());
        if !details.is_empty() {
            say!(
                "\n{}",
                render::volume::copies_of_all(&details, milliseconds_now())
            );
        }
        Ok(())
    }
}

impl Create {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let labels = self
            .label
            .into_iter()
            .map(|label| (label.key, label.value))
            .collect();

        let created = client
            .create_volume(&CreateVolume {
                name: self.name,
                driver: Some(self.driver),
                labels,
                replication: self.copies.change(),
            })
            .await?;
        warn(&created.warnings);
        say!("{}", created.name);
        Ok(())
    }
}

/// The folder with the data of the volume, if the node of `client` has it.
async fn folder(client: &Client, volume: &VolumeSummary) -> Option<PathBuf> {
    if client.is_remote() {
        return None;
    }
    let node = client.info().await.ok()?;
    let folder = node.data_dir.join(VOLUMES).join(volume.id.to_string());
    (volume.node.as_ref() == Some(&node.hostname) && folder.is_dir()).then_some(folder)
}

fn pretty(volume: &VolumeDetail, now_ms: u64) -> String {
    let summary = &volume.summary;
    let mut lines = vec![
        ("ID", summary.id.to_string()),
        ("Name", summary.name.clone()),
        ("Labels", labels(&summary.labels)),
        ("Driver", summary.driver.clone()),
        (
            "Node",
            summary
                .node
                .clone()
                .unwrap_or_else(|| "none yet".to_owned()),
        ),
        ("Size limit", size_limit(summary)),
        ("Copies", render::volume::summary(volume)),
        ("Services", volume.services.join(", ")),
        ("Created", ago(volume.created_at_ms, now_ms)),
    ];
    lines.extend(
        volume
            .backup
            .iter()
            .flat_map(|backup| render::volume::backup(backup, now_ms)),
    );
    let facts = facts(&lines);

    match volume.copy_details.len() {
        0 | 1 if summary.copies == 1 => facts,
        _ => format!("{facts}\n\n{}", render::volume::copies(volume, now_ms)),
    }
}

fn size_limit(volume: &VolumeSummary) -> String {
    volume
        .size_bytes
        .map_or_else(|| "none".to_owned(), format_size)
}

impl Listed for ListedVolume {
    const COLUMNS: &'static [&'static str] = &[
        "DRIVER",
        "VOLUME NAME",
        "SIZE LIMIT",
        "NODE",
        "COPIES",
        "USED",
    ];
    const FILTERS: &'static [&'static str] = &["name", "driver", "node"];

    fn cells(&self) -> Vec<String> {
        let volume = &self.summary;
        let used = self.used_bytes.map(|used| {
            let share = volume
                .size_bytes
                .and_then(|limit| used.saturating_mul(100).checked_div(limit));
            let share = share.map_or(String::new(), |percent| format!(" ({percent} %)"));
            format!("{}{share}", format_size(used))
        });

        vec![
            volume.driver.clone(),
            volume.name.clone(),
            size_limit(volume),
            volume.node.clone().unwrap_or_default(),
            match volume.is_incomplete {
                true => "incomplete".to_owned(),
                false => format!("{}/{}", volume.copies_in_sync, volume.copies),
            },
            used.unwrap_or_default(),
        ]
    }

    /// As in Docker, `-q` prints the names of volumes, not their IDs.
    fn handle(&self) -> String {
        self.summary.name.clone()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        let volume = &self.summary;
        match key {
            "name" => volume.name.contains(value),
            "driver" => volume.driver == value,
            _ => volume.node.as_deref() == Some(value),
        }
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::id::VolumeId;

    use super::*;
    use crate::format::render::table;

    #[test]
    fn the_table_is_like_that_of_docker_and_has_the_node() {
        let data = VolumeSummary {
            id: VolumeId(1),
            name: "data".into(),
            driver: "local".into(),
            node: Some("node2".into()),
            size_bytes: Some(10 << 30),
            labels: Default::default(),
            copies: 3,
            copies_in_sync: 2,
            is_incomplete: false,
        };
        let fresh = VolumeSummary {
            name: "fresh".into(),
            node: None,
            size_bytes: None,
            copies_in_sync: 0,
            ..data.clone()
        };

        let [data, fresh] =
            [(data, Some(5 << 30)), (fresh, None)].map(|(summary, used_bytes)| ListedVolume {
                summary,
                used_bytes,
            });

        let expected = "\
DRIVER   VOLUME NAME   SIZE LIMIT   NODE    COPIES   USED
local    data          10 GiB       node2   2/3      5 GiB (50 %)
local    fresh         none                 0/3";
        assert_eq!(
            table(ListedVolume::COLUMNS, vec![data.cells(), fresh.cells()]),
            expected
        );
        assert!(data.fits("node", "node2") && !fresh.fits("node", "node2"));
    }
}
