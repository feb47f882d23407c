//! `volume rm`, `volume prune`, `volume undelete` and `volume ls --deleted`.
use anyhow::bail;
use clap::Args;
use minicloud_client::types::{DeletedVolume, ErrorKind, RemoveVolume, UndeleteVolume};
use minicloud_client::{Client, ClientError};
use minicloud_core::time::Timestamp;

use crate::flags::names::each;
use crate::format::list::{self, Filter, ListFlags, Listed};
use crate::format::render::volume::kept;
use crate::format::render::{ago, duration, iso_time, milliseconds_now};
use crate::format::template::{Column, Field, Row};
use crate::local_node::connect;
use crate::local_node::data_dir::{Choice, process_lives};
use crate::local_node::resting::Resting;
use crate::runtime::block_on;
use crate::terminal::output::{say, warn};

const FORBIDDEN: u16 = 403;

#[derive(Args, Debug)]
pub(super) struct Purge {
    /// Delete the data at once, instead of keeping it for 'volume undelete'
    #[arg(long)]
    purge: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Rm {
    #[command(flatten)]
    purge: Purge,
    /// Names or IDs; with --purge, also of volumes that were removed earlier
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Prune {
    /// Remove volumes that have a name; without it, nothing is removed
    #[arg(short, long)]
    all: bool,
    /// Remove only volumes with this label: label=KEY or label=KEY=VALUE
    #[arg(long, value_name = "KEY=VALUE", value_parser = list::filter)]
    filter: Vec<Filter>,
    /// Confirm --purge
    #[arg(short, long)]
    force: bool,
    #[command(flatten)]
    purge: Purge,
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud volume undelete data
  minicloud volume undelete --force data      instead of today's volume 'data'
  minicloud volume undelete --name old data   beside it")]
pub(crate) struct Undelete {
    /// Give the volume another name
    #[arg(long)]
    name: Option<String>,
    /// Remove a volume that has the name, and restart its task
    #[arg(short, long)]
    force: bool,
    /// ID, or the name of the last volume or snapshot that had it
    volume: String,
}

impl Purge {
    /// Says what is kept.
    pub(super) async fn remove(&self, client: &Client, name: &str) -> Result<(), ClientError> {
        let request = RemoveVolume { purge: self.purge };
        let removed = client.remove_volume(name, &request).await?;

        warn(&removed.warnings);
        if let Some(volume) = &removed.kept {
            eprintln!("{}", kept(volume, "minicloud volume undelete"));
        }
        Ok(())
    }
}

impl Rm {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        each(&self.names, async |name| {
            self.purge.remove(client, name).await?;
            say!("{name}");
            Ok(())
        })
        .await
    }
}

impl Prune {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        list::check(&self.filter, &["label"])?;
        if self.purge.purge && !self.force {
            bail!(
                "--purge deletes the data of all unused volumes for good; add --force to confirm that"
            );
        }
        if !self.all {
            eprintln!(
                "Every volume has a name, so none was removed. Add --all to remove those that no service uses."
            );
            return Ok(());
        }

        for volume in client.volumes().await? {
            let has_label = |filter: &Filter| match filter.value.split_once('=') {
                Some((key, value)) => volume.labels.get(key).is_some_and(|own| own == value),
                None => volume.labels.contains_key(&filter.value),
            };
            if volume.is_incomplete || !self.filter.iter().all(has_label) {
                continue;
            }
            if !client.volume(&volume.name).await?.services.is_empty() {
                continue;
            }

            match self.purge.remove(client, &volume.name).await {
                Ok(()) => say!("{}", volume.name),
                // It belongs to another stack, or a task has it through a placeholder.
                Err(
                    ClientError::Api {
                        status: FORBIDDEN, ..
                    }
                    | ClientError::Api {
                        kind: ErrorKind::Conflict,
                        ..
                    },
                ) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }
}

impl Undelete {
    /// The volume can also be on the stopped node of a compose project.
    pub(crate) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let resting = Resting::find(choice)?;
        let of_projects = resting
            .iter()
            .flat_map(|node| node.deleted().map(move |volume| (Some(node), volume)));
        let (client, own) = block_on(deleted_on_running_node(choice, &resting))?;

        let all = of_projects.chain(own.iter().map(|volume| (None, volume)));
        let matching = all.filter(|(_, volume)| {
            volume.name == self.volume || volume.id.to_string() == self.volume
        });
        match (
            matching.max_by_key(|(_, volume)| volume.deleted_at_ms),
            client,
        ) {
            (Some((Some(node), volume)), _) => {
                node.visit(async |client| self.send(client, volume).await)
            }
            (Some((None, volume)), Some(client)) => block_on(self.send(&client, volume)),
            _ => bail!(
                "no such deleted volume: {}; 'minicloud volume ls --deleted' lists them",
                self.volume
            ),
        }
    }

    async fn send(&self, client: &Client, volume: &DeletedVolume) -> anyhow::Result<()> {
        let mut request = UndeleteVolume::default();
        (request.name, request.force) = (self.name.clone(), self.force);
        let changed = client
            .undelete_volume(&volume.id.to_string(), &request)
            .await?;

        warn(&changed.warnings);
        if let Some(replaced) = &changed.kept {
            eprintln!("{}", kept(replaced, "minicloud volume undelete --force"));
        }
        say!("{}", self.name.as_ref().unwrap_or(&volume.name));
        Ok(())
    }
}

pub(super) fn list_deleted(choice: &Choice, listing: &ListFlags) -> anyhow::Result<()> {
    let resting = Resting::find(choice)?;
    let (_, mut deleted) = block_on(deleted_on_running_node(choice, &resting))?;
    deleted.extend(resting.iter().flat_map(Resting::deleted).cloned());
    listing.print(deleted)
}

/// If projects have stopped nodes, no other node needs to run.
async fn deleted_on_running_node(
    choice: &Choice,
    resting: &[Resting],
) -> anyhow::Result<(Option<Client>, Vec<DeletedVolume>)> {
    if !resting.is_empty() && !process_lives(&choice.for_running()?) {
        return Ok((None, Vec::new()));
    }

    let client = connect::client(choice).await?;
    let deleted = client.deleted_volumes().await?;
    Ok((Some(client), deleted))
}

impl Listed for DeletedVolume {
    const COLUMNS: &'static [&'static str] = &["ID", "VOLUME NAME", "NODE", "REMOVED", "KEPT FOR"];
    const FILTERS: &'static [&'static str] = &["name", "node"];

    fn cells(&self) -> Vec<String> {
        let now_ms = milliseconds_now();
        vec![
            self.id.to_string(),
            self.name.clone(),
            self.node.clone().unwrap_or_default(),
            ago(self.deleted_at_ms, now_ms),
            duration(self.expires_at_ms.since(Timestamp(now_ms))),
        ]
    }

    /// Several deleted volumes and a present one can have the same name.
    fn handle(&self) -> String {
        self.id.to_string()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "name" => self.name.contains(value),
            _ => self.node.as_deref() == Some(value),
        }
    }
}

impl Row for DeletedVolume {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "ID", |row| Field::text(row.id)),
        ("Name", "VOLUME NAME", |row| Field::text(&row.name)),
        ("Node", "NODE", |row| {
            Field::text(row.node.as_deref().unwrap_or_default())
        }),
        ("DeletedAt", "REMOVED AT", |row| {
            Field::text(iso_time(row.deleted_at_ms.0))
        }),
        ("ExpiresAt", "KEPT UNTIL", |row| {
            Field::text(iso_time(row.expires_at_ms.0))
        }),
    ];
}
