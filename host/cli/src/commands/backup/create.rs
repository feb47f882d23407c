//! `backup create`: receives the backup from the node, and compresses, encrypts and stores it.
use anyhow::{Context, anyhow, ensure};
use clap::Args;
use minicloud_backup::archive::{self, Packer};
use minicloud_client::types::{BackupSummary, CreateBackup, Omission};
use minicloud_client::{Client, ClientError, Download};
use minicloud_core::units::format_size;

use crate::backup::{Output, PassphraseArgs, Place, missing};
use crate::terminal::interrupt::Signals;
use crate::terminal::output::warn;

/// The longest summary that this command reads from the beginning of a backup.
const SUMMARY_BYTES_MAX: usize = 16 << 20;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  minicloud backup create cloud.backup
  minicloud backup create --passphrase-file secret s3://backups/cloud
  minicloud init --from-backup cloud.backup

The cluster continues to work while the backup is created. It contains each volume that has no continuous backup, as it is at one instant. \
For s3://, set AWS_ACCESS_KEY_ID, \
AWS_SECRET_ACCESS_KEY, and AWS_REGION or AWS_ENDPOINT_URL, or use a profile in ~/.aws, which AWS_PROFILE selects.")]
pub(crate) struct Create {
    /// Include the data of only this volume; can be repeated
    #[arg(long, value_name = "NAME")]
    volume: Vec<String>,
    /// Include the data of all volumes, also of those that have a continuous backup
    #[arg(long)]
    all_volumes: bool,
    /// Include the data of no volume
    #[arg(long, conflicts_with_all = ["volume", "all_volumes"])]
    no_volumes: bool,
    #[command(flatten)]
    passphrase: PassphraseArgs,
    /// File to create, s3://BUCKET/PATH, or '-' for standard output
    #[arg(value_name = "FILE")]
    place: Place,
}

impl Create {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        // Missing credentials are reported before the user types a passphrase. A file is created
        // later, because Ctrl-C at the prompt would leave it behind.
        let upload = match self.place {
            Place::Object(_) => Some(self.place.create().await?),
            Place::Standard | Place::File(_) => None,
        };
        let passphrase = self.passphrase.get_new()?;
        let is_default = self.volume.is_empty() && !self.no_volumes;
        let request = CreateBackup {
            volumes: self.volume,
            all_volumes: self.all_volumes || (is_default && super::omits_volumes(client).await?),
            no_volumes: self.no_volumes,
        };
        let download = client.create_backup(&request).await?;

        let mut output = match upload {
            Some(upload) => upload,
            None => self.place.create().await?,
        };
        let mut signals = match output {
            // There is nothing to remove, so a signal ends the process, even while a reader is slow.
            Output::Standard | Output::Special(_) => None,
            _ => Some(Signals::listen()?),
        };
        let copied = tokio::select! {
            copied = copy(download, &passphrase, &mut output) => copied,
            error = interrupted(&mut signals) => Err(error),
        };
        let written = match copied {
            Ok(written) => written,
            Err(error) => {
                // Another signal ends the command at once.
                tokio::select! {
                    () = output.abort() => {}
                    _ = interrupted(&mut signals) => {}
                }
                return Err(error.context("the backup was not created"));
            }
        };
        let finished = tokio::select! {
            finished = output.finish() => finished,
            error = interrupted(&mut signals) => {
                return Err(error.context("the backup was not created"));
            }
        };
        finished.with_context(|| format!("cannot create {}", self.place))?;
        report(&written, &self.place, request.all_volumes);
        written.summary.as_ref().map_or(Ok(()), check_complete)
    }
}

/// Waits for a signal, if signals do not end the process anyway.
async fn interrupted(signals: &mut Option<Signals>) -> anyhow::Error {
    match signals {
        Some(signals) => signals.next().await,
        None => std::future::pending().await,
    };
    anyhow!("the command was interrupted")
}

struct Written {
    bytes: u64,
    summary: Option<BackupSummary>,
}

async fn copy(
    mut download: Download,
    passphrase: &str,
    output: &mut Output,
) -> anyhow::Result<Written> {
    let mut packer = Packer::new(passphrase)?;
    let mut written = Written {
        bytes: 0,
        summary: None,
    };

    let mut start = Vec::new();
    while let Some(piece) = download.next().await {
        let piece = match piece {
            // The node has reported the reason.
            Err(error @ ClientError::Api { .. }) => return Err(error.into()),
            piece => {
                piece.context("the node did not send the whole backup; see the log of the node")?
            }
        };
        if written.summary.is_none() && start.len() < SUMMARY_BYTES_MAX {
            start.extend(&piece);
            written.summary = archive::summary_at_start(&start);
        }

        let encrypted = packer.push(&piece)?;
        written.bytes += encrypted.len() as u64;
        output.write(&encrypted).await?;
    }

    let rest = packer.finish()?;
    written.bytes += rest.len() as u64;
    output.write(&rest).await?;
    Ok(written)
}

/// Reports on standard error, because the backup itself may be on standard output.
fn report(written: &Written, place: &Place, wants_all_volumes: bool) {
    let size = format_size(written.bytes);
    match place {
        Place::Standard => eprintln!("The backup is complete: {size}"),
        _ => eprintln!("Created the backup {place}: {size}"),
    }

    let advice = if wants_all_volumes {
        "start their nodes, and create the backup again"
    } else {
        "use --volume or --all-volumes to include it"
    };
    if let Some(summary) = &written.summary {
        warn(&missing(
            summary,
            |volume| !volume.has_data && volume.omission.is_none(),
            advice,
        ));
    }
}

/// The file stays, because it is better than none. But a script must not take it for a complete backup.
fn check_complete(summary: &BackupSummary) -> anyhow::Result<()> {
    let volumes = summary.volumes.iter();
    let lacking = volumes.filter(|volume| volume.omission == Some(Omission::Unavailable));
    let names = Vec::from_iter(lacking.map(|volume| volume.name.as_str())).join(", ");
    ensure!(
        names.is_empty(),
        "the backup lacks these volumes, whose nodes are not available: {names}; start the nodes and create it again, or choose the volumes with --volume or --no-volumes"
    );
    Ok(())
}
