//! The leader's loop that uploads the scheduled backups, and removes the old ones.
//!
//! A due time is done when its backup is in the bucket. If the leader fails before it has recorded that, the next one
//! uploads another backup. So does a leader that finds the last backup missing from the bucket.
use std::io;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use futures::future::BoxFuture;
use minicloud_backup::archive::Packer;
use minicloud_backup::s3::{explain, open_store};
use minicloud_client::types::{BACKUP_PAUSED, BackupSummary, BucketAccess, CreateBackup, Omission};
use minicloud_core::automation::{
    AutomationCommand, BackupOutcome, BackupPlan, SavedBackup, ScheduledBackups,
};
use minicloud_core::command::Command;
use minicloud_core::id::Index;
use minicloud_core::state::ClusterState;
use minicloud_core::time::Timestamp;
use minicloud_node_base::env::Clock;
use minicloud_node_consensus::cluster::{Cluster, ClusterSlot};
use minicloud_node_transport::peers::Peers;
use minicloud_node_volumes::limits::BACKUP_LISTING_INTERVAL;
use object_store::buffered::BufWriter;
use object_store::{ObjectStore, ObjectStoreExt};
use tokio::io::AsyncWriteExt;
use tokio::sync::mpsc::Receiver;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::monitor::calculate;
use super::seal::{SealKeys, open_sealed};
use crate::limits::{BACKUP_CHECK_INTERVAL, BACKUP_PART_BYTES, BACKUP_RETRY_DELAY};

const EXTENSION: &str = ".backup";
/// The time in the name of a backup, in UTC. Names sort by it.
const TIME_FORMAT: &str = "%Y-%m-%dT%H-%M-%SZ";

/// The summary of a backup, and the pieces of its archive. They end with an error if it is incomplete.
pub(crate) type Archive = (BackupSummary, Receiver<io::Result<Bytes>>);

pub(crate) struct Uploader {
    pub cluster: ClusterSlot,
    pub clock: Arc<dyn Clock>,
    pub peers: Peers,
    pub seal_keys: SealKeys,
    /// Gathers a backup from the nodes.
    pub begin:
        Box<dyn Fn(CreateBackup) -> BoxFuture<'static, anyhow::Result<Archive>> + Send + Sync>,
}

pub(crate) async fn run(uploader: Uploader) {
    let mut failed: Option<(Index, Instant)> = None;
    let (mut checked, mut lost) = (Instant::now(), None);
    loop {
        sleep(BACKUP_CHECK_INTERVAL).await;
        let cluster = uploader.cluster.filled().await;
        let Some(backups) = cluster.state().scheduled_backups().cloned() else {
            continue;
        };

        let (version, now) = (backups.version, uploader.clock.now());
        let is_resting =
            failed.is_some_and(|(plan, at)| plan == version && at.elapsed() < BACKUP_RETRY_DELAY);
        let is_leading = cluster.leadership().borrow().leading;
        if !is_leading || is_resting {
            continue;
        }

        if checked.elapsed() >= BACKUP_LISTING_INTERVAL.min(backups.plan.retention() / 2) {
            checked = Instant::now();
            if is_last_lost(&uploader, &cluster, &backups).await == Some(true) {
                warn!("the bucket has lost the last scheduled backup");
                lost.clone_from(&backups.outcome.last);
            }
        }
        let is_lost = lost.is_some() && lost == backups.outcome.last;
        if !is_lost && backups.due_at(now).is_none_or(|due| due > now) {
            continue;
        }

        let outcome = back_up(&uploader, &cluster, &backups, now)
            .await
            .unwrap_or_else(|error| BackupOutcome {
                problem: Some(format!("{error:#}")),
                ..BackupOutcome::default()
            });
        match &outcome.problem {
            Some(problem) => warn!(problem, "the scheduled backup has a problem"),
            None => info!(?outcome.last, "uploaded the scheduled backup"),
        }

        let is_saved = outcome.last.is_some();
        let command = Command::Automate(AutomationCommand::BackedUp { version, outcome });
        let is_recorded = cluster.propose(command).await.is_ok();
        failed = (!is_saved || !is_recorded).then(|| (version, Instant::now()));
    }
}

async fn back_up(
    uploader: &Uploader,
    cluster: &Cluster,
    backups: &ScheduledBackups,
    at: Timestamp,
) -> anyhow::Result<BackupOutcome> {
    let (plan, state) = (&backups.plan, cluster.read().await?);
    let access = open_access(&uploader.peers, &uploader.seal_keys, &state, backups).await?;
    if access.is_paused {
        bail!(BACKUP_PAUSED);
    }
    let bucket = open_store(&access)?;
    let request = CreateBackup {
        volumes: plan.volumes.clone(),
        all_volumes: plan.all_volumes,
        no_volumes: plan.no_volumes,
    };
    let (summary, pieces) = (uploader.begin)(request).await?;

    let time = jiff::Timestamp::from_millisecond(at.0.try_into()?)?;
    let prefix = format!("{}-", summary.cluster_id);
    let name = format!("{prefix}{}{EXTENSION}", time.strftime(TIME_FORMAT));
    let mut object =
        BufWriter::with_capacity(bucket.clone(), name.as_str().into(), BACKUP_PART_BYTES)
            .with_max_concurrency(1);
    let bytes = match pack(pieces, access, &mut object).await {
        Ok(bytes) => bytes,
        Err(error) => {
            let _ = object.abort().await;
            return Err(error.into());
        }
    };
    object.shutdown().await.map_err(explain)?;

    let problem = match lacks(&summary, plan) {
        Some(lack) => Some(lack),
        None => remove_old(&*bucket, &prefix, &name, plan)
            .await
            .err()
            .map(|error| {
                format!(
                    "cannot remove old backups: {}",
                    explain(io::Error::other(error))
                )
            }),
    };
    let last = Some(SavedBackup {
        url: format!("{}/{name}", plan.url),
        at,
        bytes,
    });
    Ok(BackupOutcome { last, problem })
}

/// Returns `None` if the server does not say. The next backup then shows the reason.
async fn is_last_lost(
    uploader: &Uploader,
    cluster: &Cluster,
    backups: &ScheduledBackups,
) -> Option<bool> {
    let last = backups.outcome.last.as_ref()?;
    let (_, name) = last.url.rsplit_once('/')?;
    let access = open_access(
        &uploader.peers,
        &uploader.seal_keys,
        &cluster.state(),
        backups,
    )
    .await;
    let bucket = open_store(&access.ok()?).ok()?;
    match bucket.head(&name.into()).await {
        Ok(object) => Some(object.size != last.bytes),
        Err(object_store::Error::NotFound { .. }) => Some(true),
        Err(_) => None,
    }
}

pub(crate) async fn open_access(
    peers: &Peers,
    keys: &SealKeys,
    state: &ClusterState,
    backups: &ScheduledBackups,
) -> anyhow::Result<BucketAccess> {
    let json = open_sealed(peers, keys, state, &backups.access)
        .await
        .context("cannot decrypt the credentials")?;
    Ok(serde_json::from_slice(&json)?)
}

/// Writes the file of the backup, and returns its size.
async fn pack(
    mut pieces: Receiver<io::Result<Bytes>>,
    access: BucketAccess,
    object: &mut BufWriter,
) -> io::Result<u64> {
    let mut packer =
        calculate(move || Packer::new(&String::from_utf8_lossy(&access.key.0))).await?;
    let mut bytes = 0;
    while let Some(piece) = pieces.recv().await.transpose()? {
        let part;
        (part, packer) = calculate(move || packer.push(&piece).map(|part| (part, packer))).await?;
        bytes += part.len();
        object.write_all(&part).await.map_err(explain)?;
    }

    let rest = packer.finish()?;
    object.write_all(&rest).await.map_err(explain)?;
    Ok((bytes + rest.len()) as u64)
}

/// The old backups stay while the new ones lack data that the user wants.
fn lacks(summary: &BackupSummary, plan: &BackupPlan) -> Option<String> {
    if let Some(digest) = summary.missing_images.first() {
        return Some(format!(
            "the last backup lacks the component {digest}, which no node could provide"
        ));
    }

    let missing = summary.volumes.iter().filter(|volume| {
        (plan.all_volumes && !volume.has_data) || volume.omission == Some(Omission::Unavailable)
    });
    let names = Vec::from_iter(missing.map(|volume| volume.name.as_str())).join(", ");
    (!names.is_empty()).then(|| {
        format!("the last backup lacks these volumes, whose nodes were not available: {names:.500}")
    })
}

/// Removes only the backups of this cluster. Their ages come from the server, so a wrong clock of a manager removes none.
async fn remove_old(
    bucket: &dyn ObjectStore,
    prefix: &str,
    newest: &str,
    plan: &BackupPlan,
) -> object_store::Result<()> {
    let now = bucket.head(&newest.into()).await?.last_modified;
    for object in bucket.list_with_delimiter(None).await?.objects {
        let name = object.location.as_ref();
        let time = name
            .strip_prefix(prefix)
            .and_then(|rest| rest.strip_suffix(EXTENSION));
        let is_own =
            time.is_some_and(|time| jiff::civil::DateTime::strptime(TIME_FORMAT, time).is_ok());

        let age = (now - object.last_modified).to_std().unwrap_or_default();
        if is_own && age > plan.retention() {
            bucket.delete(&object.location).await?;
        }
    }
    Ok(())
}
