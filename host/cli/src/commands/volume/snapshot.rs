//! `volume snapshot` and `volume clone`.
use anyhow::bail;
use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::{CopyVolume, SnapshotSummary};
use minicloud_core::copies::SNAPSHOT_SEPARATOR;

use super::copies::CopyFlags;
use super::removal::Purge;
use crate::flags::names::each;
use crate::flags::parse::{self, KeyValue};
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{ago, iso_time, milliseconds_now};
use crate::format::template::{Column, Field, Row};
use crate::terminal::output::{say, warn};

#[derive(Subcommand)]
pub(crate) enum Snapshot {
    /// Take a snapshot of a volume, also while its task runs
    Create(Create),
    /// List snapshots
    #[command(alias = "list")]
    Ls(Ls),
    /// Remove one or more snapshots
    #[command(alias = "remove")]
    Rm(Rm),
}

#[derive(Args, Debug)]
#[command(after_help = "Example:
  minicloud volume snapshot create data before-migration
  minicloud volume restore data@before-migration")]
pub(crate) struct Create {
    /// Number of nodes that keep the snapshot [default: as for the volume]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    copies: Option<u32>,
    /// Name or ID of the volume
    volume: String,
    /// Name of the snapshot [default: the time in UTC]
    name: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Ls {
    #[command(flatten)]
    listing: ListFlags,
    /// Show only the snapshots of this volume
    volume: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Rm {
    #[command(flatten)]
    purge: Purge,
    /// Snapshots, as VOLUME@NAME
    #[arg(required = true, value_name = "SNAPSHOT")]
    names: Vec<String>,
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud volume clone data trial
  minicloud volume clone --copies 1 data@before-migration trial")]
pub(crate) struct CloneVolume {
    /// Add a label to the new volume
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = parse::key_value)]
    label: Vec<KeyValue>,
    #[command(flatten)]
    copies: CopyFlags,
    /// Volume or snapshot
    source: String,
    /// Name of the new volume
    name: String,
}

impl Snapshot {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        match self {
            Snapshot::Create(create) => create.run(client).await,
            Snapshot::Ls(ls) => ls.run(client).await,
            Snapshot::Rm(rm) => {
                each(&rm.names, async |name| {
                    remove(client, name, &rm.purge).await
                })
                .await
            }
        }
    }
}

impl Create {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let (volume, name) = match (self.volume.split_once(SNAPSHOT_SEPARATOR), self.name) {
            (Some((volume, name)), None) => (volume, Some(name.to_owned())),
            (_, name) => (self.volume.as_str(), name),
        };
        let mut request = CopyVolume::default();
        (request.name, request.replication.copies) = (name, self.copies);

        let created = client.create_snapshot(volume, &request).await?;
        warn(&created.warnings);
        say!("{}", created.name);
        Ok(())
    }
}

impl Ls {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut snapshots = client.snapshots().await?;
        if let Some(mut volume) = self.volume {
            // Snapshots outlive their volume.
            if !snapshots.iter().any(|snapshot| snapshot.volume == volume) {
                volume = client.volume(&volume).await?.summary.name;
            }
            snapshots.retain(|snapshot| snapshot.volume == volume);
        }
        self.listing.print(snapshots)
    }
}

async fn remove(client: &Client, name: &str, purge: &Purge) -> anyhow::Result<()> {
    if !name.contains(SNAPSHOT_SEPARATOR) {
        bail!(
            "invalid snapshot '{name}': use VOLUME@NAME, as 'minicloud volume snapshot ls' shows"
        );
    }
    purge.remove(client, name).await?;
    say!("{name}");
    Ok(())
}

impl CloneVolume {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut request = CopyVolume::default();
        (request.name, request.replication) = (Some(self.name), self.copies.change());
        let labels = self.label.into_iter().map(|label| (label.key, label.value));
        request.labels = labels.collect();

        let created = client.clone_volume(&self.source, &request).await?;
        warn(&created.warnings);
        say!("{}", created.name);
        Ok(())
    }
}

impl Listed for SnapshotSummary {
    const COLUMNS: &'static [&'static str] = &["SNAPSHOT", "CREATED", "NODE", "COPIES"];
    const FILTERS: &'static [&'static str] = &["name", "node"];

    fn cells(&self) -> Vec<String> {
        vec![
            self.name.clone(),
            ago(self.created_at_ms, milliseconds_now()),
            self.node.clone().unwrap_or_default(),
            copies(self),
        ]
    }

    fn handle(&self) -> String {
        self.name.clone()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "name" => self.name.contains(value),
            _ => self.node.as_deref() == Some(value),
        }
    }
}

impl Row for SnapshotSummary {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "ID", |row| Field::text(row.id)),
        ("Name", "SNAPSHOT", |row| Field::text(&row.name)),
        ("Volume", "VOLUME", |row| Field::text(&row.volume)),
        ("CreatedAt", "CREATED AT", |row| {
            Field::text(iso_time(row.created_at_ms.0))
        }),
        ("Node", "NODE", |row| {
            Field::text(row.node.as_deref().unwrap_or_default())
        }),
        ("Copies", "COPIES", |row| Field::text(copies(row))),
    ];
}

fn copies(snapshot: &SnapshotSummary) -> String {
    match snapshot.is_complete {
        true => format!("{}/{}", snapshot.copies_in_sync, snapshot.copies),
        false => "incomplete".to_owned(),
    }
}
