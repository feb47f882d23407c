//! The flags of `volume update` for the continuous backup.
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::SetVolumeBackup;
use tokio::time::{sleep, timeout};

use crate::backup::{PassphraseArgs, bucket};
use crate::flags::parse;
use crate::terminal::output::warn;

/// How long the command watches the first upload, so that it can report a problem of the node.
const FIRST_UPLOAD_WAIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Args, Debug)]
pub struct BackupFlags {
    /// Upload all changes, encrypted, to s3://BUCKET/PATH; or none
    #[arg(long, value_name = "URL")]
    backup: Option<String>,
    /// How far back a restore can go [default: 7d]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration_ms)]
    backup_retention: Option<u64>,
    #[command(flatten)]
    passphrase: PassphraseArgs,
}

impl BackupFlags {
    pub fn is_empty(&self) -> bool {
        self.backup.is_none() && self.backup_retention.is_none()
    }

    pub async fn apply(&self, client: &Client, name: &str) -> anyhow::Result<()> {
        let mut request = SetVolumeBackup::default();
        request.retention_ms = self.backup_retention;

        match (self.backup.as_deref(), self.backup_retention) {
            (None, None) => {}
            (None, Some(_)) => _ = client.set_volume_backup(name, &request).await?,
            (Some("none"), None) => _ = client.end_volume_backup(name).await?,
            (Some("none"), Some(_)) => bail!("--backup none cannot have a retention"),
            (Some(url), _) => {
                let old = client.volume(name).await?.backup.map(|backup| backup.url);
                let (access, is_used) = bucket::prepare(url, &self.passphrase).await?;
                let is_foreign = is_used && old.as_ref() != Some(&access.url);
                request.bucket = Some(access);
                client.set_volume_backup(name, &request).await?;

                if is_foreign {
                    warn(&[format!(
                        "this continues the backup that {url} has already; make sure that no other cluster writes there"
                    )]);
                }
                warn(&Vec::from_iter(first_problem(client, name).await));
            }
        }
        Ok(())
    }
}

async fn first_problem(client: &Client, name: &str) -> Option<String> {
    let watching = async {
        loop {
            sleep(POLL_INTERVAL).await;
            let volume = client.volume(name).await.ok()?;
            let progress = volume.backup?.progress;
            if volume.summary.node.is_none() || progress.saved_at_ms.is_some() {
                return None;
            }
            if let Some(problem) = progress.problem {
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
