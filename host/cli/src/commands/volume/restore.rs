//! `volume restore`: replaces the data of a volume with a snapshot or a backup.
use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::RestoreVolume;
use minicloud_core::copies::{SNAPSHOT_SEPARATOR, snapshot_name};
use minicloud_core::time::Timestamp;

use crate::backup::{PassphraseArgs, bucket};
use crate::flags::parse::{self, Since};
use crate::format::render::volume::kept;
use crate::format::render::{iso_time, milliseconds_now};
use crate::terminal::output::{say, warn};

/// The clock of a node can be so far ahead of that of this machine.
const CLOCK_DIFFERENCE_MS_MAX: u64 = 60_000;

#[derive(Args, Debug)]
#[command(
    after_help = "The volume is created if it does not exist. If the restore fails, the volume is unchanged.

Examples:
  minicloud volume restore data@before-migration
  minicloud volume restore --at 10m data                   from its backup
  minicloud volume restore --at 10m --from data earlier    into another volume
  minicloud volume restore --from s3://backups/data data   in a new cluster"
)]
pub(crate) struct Restore {
    /// Time in the backup: 10m (ago) or 2026-01-31T14:00:00Z [default: its end]
    #[arg(long, value_name = "TIME", value_parser = parse::since, conflicts_with = "snapshot")]
    at: Option<Since>,
    /// Backup to restore: s3://BUCKET/PATH, or a volume that has one [default: that of the volume]
    #[arg(long, value_name = "SOURCE", conflicts_with = "snapshot")]
    from: Option<String>,
    /// Restart the task that has the volume
    #[arg(short, long)]
    force: bool,
    /// Delete the replaced data at once, instead of keeping it for 'volume undelete'
    #[arg(long)]
    purge: bool,
    #[command(flatten)]
    passphrase: PassphraseArgs,
    /// Name of the volume, or VOLUME@SNAPSHOT
    volume: String,
    /// Name of one of its snapshots, or VOLUME@SNAPSHOT for that of another volume
    snapshot: Option<String>,
}

impl Restore {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut request = RestoreVolume::default();
        (request.force, request.purge) = (self.force, self.purge);
        request.at_ms = self.at.map(|at| Timestamp(at.at_ms(milliseconds_now())));
        if request.at_ms > Some(Timestamp(milliseconds_now() + CLOCK_DIFFERENCE_MS_MAX)) {
            bail!("the time of --at is in the future; add 'Z' to a time in UTC");
        }

        let mut volume = self.volume.as_str();
        request.snapshot = match (self.snapshot, volume.split_once(SNAPSHOT_SEPARATOR)) {
            (Some(name), _) if name.contains(SNAPSHOT_SEPARATOR) => Some(name),
            (Some(name), _) => Some(snapshot_name(volume, &name)),
            (None, Some((origin, _))) => Some(std::mem::replace(&mut volume, origin).to_owned()),
            (None, None) => None,
        };
        match self.from {
            Some(url) if url.contains("://") => {
                request.bucket = Some(bucket::open(&url, &self.passphrase).await?)
            }
            Some(other) if other.contains(SNAPSHOT_SEPARATOR) && request.snapshot.is_none() => {
                request.snapshot = Some(other);
            }
            Some(other) => request.backup_of = Some(other),
            None if request.snapshot.is_none() && request.at_ms.is_none() => {
                bail!(
                    "name a snapshot, or use --at or --from for a backup; see 'minicloud volume restore --help'"
                );
            }
            None => {}
        }

        let restored = client.restore_volume(volume, &request).await?;
        eprintln!(
            "Restored the volume as it was at {}",
            iso_time(restored.at_ms.0)
        );
        warn(&restored.warnings);
        if let Some(replaced) = &restored.kept {
            eprintln!("{}", kept(replaced, "minicloud volume undelete --force"));
        }
        say!("{}", restored.name);
        Ok(())
    }
}
