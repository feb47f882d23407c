//! The continuous backup: the flags of `volume update`, and `volume backup verify`.
use std::time::Duration;

use anyhow::{Context, bail};
use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::{SetVolumeBackup, VerifiedBackup, VerifyBackup};
use minicloud_core::units::format_size;
use tokio::time::{Instant, sleep, timeout};

use crate::backup::{PassphraseArgs, bucket};
use crate::flags::parse;
use crate::format::choice::TextOrJson;
use crate::format::render::{iso_time, one_line, print_json};
use crate::terminal::output::{say, warn};

/// How long the command watches the first upload, so that it can report a problem of the node.
const FIRST_UPLOAD_WAIT: Duration = Duration::from_secs(5);
/// Until then, a problem can be that of the old settings.
const NEW_SETTINGS_WAIT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Args, Debug)]
pub(super) struct BackupFlags {
    /// Upload all changes, encrypted, to s3://BUCKET/PATH; or none
    #[arg(long, value_name = "URL")]
    backup: Option<String>,
    /// How far back a restore can go [default: 7d]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration_ms)]
    backup_retention: Option<u64>,
    /// How often the changes are uploaded [default: 4s]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration_ms)]
    backup_interval: Option<u64>,
    /// Use the path although another volume or cluster has its backup there, or resume a paused backup
    #[arg(long)]
    take_over: bool,
    #[command(flatten)]
    passphrase: PassphraseArgs,
}

#[derive(Subcommand)]
pub(crate) enum Backup {
    /// Restore the backup of a volume from the bucket alone, and compare it with the volume
    Verify(Verify),
}

#[derive(Args, Debug)]
#[command(
    after_help = "This uses your credentials for S3 and the passphrase, as a new cluster would. The task continues \
meanwhile, and its node needs room for a copy of the data. The exit code is 1 unless the backup equals the volume.

Example:
  minicloud volume backup verify data"
)]
pub(crate) struct Verify {
    #[command(flatten)]
    passphrase: PassphraseArgs,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: TextOrJson,
    /// Name or ID of the volume
    volume: String,
}

impl BackupFlags {
    pub(super) fn is_empty(&self) -> bool {
        self.backup.is_none() && !self.has_settings()
    }

    fn has_settings(&self) -> bool {
        self.backup_retention.is_some() || self.backup_interval.is_some() || self.take_over
    }

    pub(super) async fn apply(&self, client: &Client, name: &str) -> anyhow::Result<()> {
        let mut request = SetVolumeBackup {
            retention_ms: self.backup_retention,
            interval_ms: self.backup_interval,
            take_over: self.take_over.then_some(true),
            ..SetVolumeBackup::default()
        };

        match self.backup.as_deref() {
            None if !self.has_settings() => return Ok(()),
            None => {}
            Some("none") if self.has_settings() => {
                bail!("--backup none cannot have a retention, an interval or --take-over")
            }
            Some("none") => {
                client.end_volume_backup(name).await?;
                return Ok(());
            }
            Some(url) => {
                let access = bucket::prepare(url, &self.passphrase, client, name).await?;
                (request.bucket, request.take_over) = (Some(access), Some(self.take_over));
            }
        }

        client.set_volume_backup(name, &request).await?;
        if self.backup.is_some() || self.take_over {
            warn(&Vec::from_iter(first_problem(client, name).await));
        }
        Ok(())
    }
}

async fn first_problem(client: &Client, name: &str) -> Option<String> {
    let began = Instant::now();
    let watching = async {
        loop {
            sleep(POLL_INTERVAL).await;
            let volume = client.volume(name).await.ok()?;
            let progress = volume.backup?.progress;
            if volume.summary.node.is_none() || progress.saved_at_ms.is_some() {
                return None;
            }
            if let Some(problem) = progress.problem
                && began.elapsed() > NEW_SETTINGS_WAIT
            {
                return Some(format!(
                    "the node of the volume cannot upload it: {problem}"
                ));
            }
        }
    };

    let unfinished = format!(
        "the first upload is not complete yet; see 'minicloud volume inspect --pretty {name}'"
    );
    timeout(FIRST_UPLOAD_WAIT, watching)
        .await
        .unwrap_or(Some(unfinished))
}

impl Verify {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let volume = client.volume(&self.volume).await?;
        let name = &volume.summary.name;
        let backup = volume.backup.with_context(|| {
            format!(
                "volume '{name}' has no backup; start one with 'minicloud volume update --backup s3://BUCKET/PATH {name}'"
            )
        })?;
        let bucket = bucket::open(&backup.url, &self.passphrase).await?;
        let request = VerifyBackup { bucket };
        let result = client.verify_volume_backup(name, &request).await?;

        match self.format {
            TextOrJson::Json => print_json(&result)?,
            TextOrJson::Text => say!("{}", describe(&backup.url, &result)),
        }
        if let Some(problem) = result.problem {
            bail!("the backup has a problem: {problem}; see 'minicloud why {name}'");
        }
        match (result.different_files, result.is_repairing) {
            (0, _) => Ok(()),
            (_, true) => bail!(
                "the backup differs from the volume; its node uploads the volume again, so repeat this command later"
            ),
            (_, false) => bail!("the backup differs from the volume; see 'minicloud why {name}'"),
        }
    }
}

fn describe(url: &str, result: &VerifiedBackup) -> String {
    let mut text = String::new();
    for path in &result.different_paths {
        text += &format!("differs: {}\n", one_line(path));
    }
    let outcome = match result.different_files {
        0 => "it equals the volume".to_owned(),
        1 => "1 file differs from the volume".to_owned(),
        count => format!("{count} files differ from the volume"),
    };
    let (size, at) = (format_size(result.bytes), iso_time(result.at_ms.0));
    text + &format!("Restored {size} from {url}, as it was at {at}: {outcome}")
}
