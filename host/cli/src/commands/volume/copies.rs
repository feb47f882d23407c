//! `volume update` and `volume recover`, and how `volume inspect` shows the copies.
use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{RecoverVolume, VolumeCopy, VolumeDetail};
use minicloud_core::copies::CopiesChange;

use crate::flags::parse;
use crate::format::render::{ago, bytes, table};
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
pub struct CopyFlags {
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
#[command(after_help = "Example:
  minicloud volume update --copies 3 --spread node.labels.zone data")]
pub struct Update {
    #[command(flatten)]
    copies: CopyFlags,
    /// Name or ID of the volume
    volume: String,
}

#[derive(Args, Debug)]
#[command(
    after_help = "Without --accept-data-loss, this only says what may be lost.

Example:
  minicloud volume recover --accept-data-loss data"
)]
pub struct Recover {
    /// Give up the changes that the copy lacks
    #[arg(long)]
    accept_data_loss: bool,
    /// Node of the copy [default: that of the newest one]
    #[arg(long)]
    node: Option<String>,
    /// Name or ID of the volume
    volume: String,
}

impl CopyFlags {
    pub fn change(self) -> CopiesChange {
        let mut change = CopiesChange::default();
        change.copies = self.copies;
        change.min_copies = self.min_copies;
        change.spread = self.spread;
        change
    }
}

impl Update {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
        let change = self.copies.change();
        if change.is_empty() {
            bail!("nothing to change; see 'minicloud volume update --help'");
        }

        warn(&client.update_volume(&self.volume, &change).await?.warnings);
        say!("{}", self.volume);
        Ok(())
    }
}

impl Recover {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut request = RecoverVolume::default();
        request.accept_data_loss = self.accept_data_loss;
        request.node = self.node;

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

pub fn summary(volume: &VolumeDetail) -> String {
    let (in_sync, copies) = (volume.summary.copies_in_sync, volume.summary.copies);
    let mut text = format!(
        "{in_sync} of {copies} in sync, at least {}",
        volume.min_copies
    );
    if let Some(label) = &volume.spread {
        text += &format!(", spread over {label}");
    }
    text
}

pub fn listing(copies: &[VolumeCopy], now_ms: u64) -> String {
    let row = |copy: &VolumeCopy| {
        let state = match copy.repair_percent {
            Some(percent) => format!("{} ({percent} %)", copy.state),
            None => copy.state.clone(),
        };
        let behind = match copy.behind_since_ms {
            Some(since) => format!("since {}", ago(since, now_ms)),
            None => copy.behind_bytes.map(bytes).unwrap_or_default(),
        };
        let problem = copy.problem.clone().unwrap_or_default();
        vec![copy.node.clone(), state, behind, problem]
    };
    table(
        &["NODE", "STATE", "BEHIND", "PROBLEM"],
        copies.iter().map(row).collect(),
    )
}
