//! `volume update`, `volume recover` and `volume verify`.
use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{DamagedFile, RecoverVolume, VerifiedVolume, VerifyVolume};
use minicloud_core::copies::CopiesChange;
use minicloud_core::units::format_size;

use super::backup::BackupFlags;
use crate::flags::parse;
use crate::format::render::{one_line, print_json, table};
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
pub(super) struct CopyFlags {
    /// Number of nodes that keep the data
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    copies: Option<u32>,
    /// The task waits while fewer copies are reachable; 0 selects the default: 1 of two, 2 of more
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    min_copies: Option<u32>,
    /// Keep the copies apart by a label of the nodes, such as node.labels.zone; or none
    #[arg(long, value_name = "LABEL")]
    spread: Option<String>,
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud volume update --copies 3 --spread node.labels.zone data
  minicloud volume update --backup s3://backups/data --backup-retention 30d data")]
pub(crate) struct Update {
    #[command(flatten)]
    copies: CopyFlags,
    #[command(flatten)]
    backup: BackupFlags,
    /// Name or ID of the volume
    volume: String,
}

#[derive(Args, Debug)]
#[command(
    after_help = "Without --accept-data-loss, this only says what may be lost.

Example:
  minicloud volume recover --accept-data-loss data"
)]
pub(crate) struct Recover {
    /// Give up the changes that the copy lacks
    #[arg(long)]
    accept_data_loss: bool,
    /// Node of the copy [default: that of the newest one]
    #[arg(long)]
    node: Option<String>,
    /// Name or ID of the volume
    volume: String,
}

#[derive(Args, Debug)]
#[command(
    after_help = "The task continues meanwhile. The exit code is 1 if the copies still differ.

Example:
  minicloud volume verify data"
)]
pub(crate) struct Verify {
    /// Node whose copy is right where no majority exists, as with two copies
    #[arg(long, value_name = "NODE")]
    trust: Option<String>,
    /// Format of the output
    #[arg(long, default_value = "table", value_parser = ["table", "json"])]
    format: String,
    /// Name or ID of the volume
    volume: String,
}

impl CopyFlags {
    pub(super) fn change(self) -> CopiesChange {
        CopiesChange {
            copies: self.copies,
            min_copies: self.min_copies,
            spread: self.spread,
        }
    }
}

impl Update {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let change = self.copies.change();
        if change.is_empty() && self.backup.is_empty() {
            bail!("nothing to change; see 'minicloud volume update --help'");
        }

        self.backup.apply(client, &self.volume).await?;
        if !change.is_empty() {
            warn(&client.update_volume(&self.volume, &change).await?.warnings);
        }
        say!("{}", self.volume);
        Ok(())
    }
}

impl Recover {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let request = RecoverVolume {
            accept_data_loss: self.accept_data_loss,
            node: self.node,
        };

        warn(
            &client
                .recover_volume(&self.volume, &request)
                .await?
                .warnings,
        );
        say!("{}", self.volume);
        Ok(())
    }
}

impl Verify {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let request = VerifyVolume { trust: self.trust };
        let result = client.verify_volume(&self.volume, &request).await?;
        if self.format == "json" {
            print_json(&result)?;
        } else {
            print_verified(&result)?;
        }

        if result.undecided_blocks > 0 {
            bail!(
                "the copies differ, and no majority exists; choose the right one with --trust NODE"
            );
        }
        Ok(())
    }
}

fn print_verified(result: &VerifiedVolume) -> anyhow::Result<()> {
    let row = |file: &DamagedFile| {
        let outcome = match file.repaired_on.join(", ") {
            nodes if nodes.is_empty() => "not repaired".to_owned(),
            nodes => format!("repaired on {nodes}"),
        };
        vec![
            one_line(&file.path),
            file.offset.to_string(),
            file.blocks.to_string(),
            outcome,
        ]
    };
    if !result.files.is_empty() {
        let rows = result.files.iter().map(row).collect();
        say!("{}\n", table(&["FILE", "OFFSET", "BLOCKS", "RESULT"], rows));
    }

    let outcome = match (result.repaired_blocks, result.undecided_blocks) {
        (0, 0) => "the copies are equal".to_owned(),
        (1, 0) => "1 block was repaired".to_owned(),
        (repaired, 0) => format!("{repaired} blocks were repaired"),
        (repaired, undecided) => format!(
            "{repaired} of {} blocks that differ were repaired",
            repaired + undecided
        ),
    };
    let (size, nodes) = (format_size(result.compared_bytes), result.nodes.join(", "));
    say!("Compared {size} on {nodes}: {outcome}");
    Ok(())
}
