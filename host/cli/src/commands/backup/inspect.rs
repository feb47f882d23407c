//! `backup inspect`: shows the summary of a backup. It reads the whole backup, to check that it is
//! complete and not damaged.
use anyhow::Context;
use clap::Args;
use minicloud_backup::archive;
use minicloud_client::types::BackupSummary;
use minicloud_core::state::Role;

use crate::backup::{PassphraseArgs, Place, open};
use crate::format::inspect::InspectFlags;
use crate::format::render::{ago, facts, milliseconds_now};

#[derive(Args, Debug)]
pub(crate) struct Inspect {
    #[command(flatten)]
    inspecting: InspectFlags,
    #[command(flatten)]
    passphrase: PassphraseArgs,
    /// Backup to inspect: a file, s3://BUCKET/PATH, or '-' for standard input
    #[arg(value_name = "FILE")]
    place: Place,
}

impl Inspect {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let source = open(&self.place, &self.passphrase)?;
        let summary = archive::read(source, |_, _, _| Ok(()))
            .with_context(|| format!("cannot read the backup {}", self.place))?;
        self.inspecting.print(&[summary], pretty)
    }
}

fn pretty(summary: &BackupSummary) -> String {
    let (mut with_data, mut without_data) = (Vec::new(), Vec::new());
    for volume in &summary.volumes {
        let names = if volume.has_data {
            &mut with_data
        } else {
            &mut without_data
        };
        names.push(volume.name.clone());
    }

    let missing_images = summary.missing_images.iter().map(ToString::to_string);
    let missing_images: Vec<String> = missing_images.collect();
    let age = ago(summary.created_at_ms, milliseconds_now());
    facts(&[
        ("Cluster", summary.cluster_id.to_string()),
        (
            "Created",
            format!("{age}, by minicloud {}", summary.version),
        ),
        ("Managers", nodes(summary, Role::Manager)),
        ("Workers", nodes(summary, Role::Worker)),
        ("Services", summary.services.join(", ")),
        ("Networks", summary.networks.join(", ")),
        ("Secrets", summary.secrets.join(", ")),
        ("Configs", summary.configs.join(", ")),
        ("Volumes", with_data.join(", ")),
        ("Volumes without data", without_data.join(", ")),
        ("Images", summary.images.len().to_string()),
        ("Missing images", missing_images.join(", ")),
    ])
}

/// The nodes with this role, such as `node1 (10.0.0.1:2377)`.
fn nodes(summary: &BackupSummary, role: Role) -> String {
    let mut texts = Vec::new();
    for node in summary.nodes.iter().filter(|node| node.role == role) {
        texts.push(format!("{} ({})", node.hostname, node.address));
    }
    texts.join(", ")
}
