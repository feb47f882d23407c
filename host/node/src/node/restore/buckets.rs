//! Gives a restored cluster the data in the continuous backups of its volumes, and pauses all its backups.
//!
//! This only reads the buckets, because the original cluster may still run. It changes the state directly, which is
//! safe before the first start: the new node is the only manager, and has no log yet.
use std::io;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use minicloud_backup::continuous::Survey;
use minicloud_backup::s3::while_busy;
use minicloud_client::types::{BACKUP_PAUSED, BucketAccess};
use minicloud_core::certificate::SealedKey;
use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, Row, Volume};
use minicloud_core::time::Timestamp;
use minicloud_node_base::disk::{create_dir, remove_dir};
use minicloud_node_base::env::{Env, spawn_blocking};
use minicloud_node_volumes::backup::{Restored, download};
use zeroize::Zeroizing;

use super::super::data_dir::VOLUMES;
use super::{RestoreReport, UNPACKED_VOLUMES, Unpacked};
use crate::backup::foreign_owner;

/// A volume that had a continuous backup.
#[derive(Debug)]
pub struct ContinuousVolume {
    pub name: String,
    pub url: String,
    pub source: VolumeSource,
}

/// Where the data of a volume has come from.
#[derive(Debug)]
pub enum VolumeSource {
    /// Its continuous backup, whose last change has this time.
    Bucket(Timestamp),
    /// The backup of the cluster, which has all changes in the bucket.
    ClusterBackup,
    /// The backup of the cluster, because the bucket cannot be read for this reason.
    ClusterBackupInstead(String),
    /// The data directory already had its folder.
    Folder,
    /// No task has used it yet.
    Unused,
    /// The bucket cannot be read for this reason. Its tasks wait for a restore.
    Missing(String),
}

pub(super) struct Buckets<'a> {
    pub(super) env: &'a Env,
    pub(super) dir: &'a Path,
    pub(super) unpacked: &'a Unpacked,
    /// The new node.
    pub(super) node: NodeId,
}

impl Buckets<'_> {
    /// `state` is that of the restored cluster, in which the volumes of lost nodes have no backup.
    pub(super) async fn restore(
        &self,
        state: &mut ClusterState,
        report: &mut RestoreReport,
    ) -> anyhow::Result<()> {
        for old in self.unpacked.state.volumes.values() {
            let Some(mut backup) = old.backup.clone().filter(|_| !old.removing) else {
                continue;
            };
            let access = self.pause(&mut Arc::make_mut(&mut backup).access);

            // The restored state lacks a volume that was still waiting for its data.
            let current = state.volumes.get(&old.id);
            let mut volume = Volume::clone(current.unwrap_or(old));
            if old.deletion().is_some() {
                // It stays deleted. If a worker has kept it, it can return with its backup.
                if current.is_some_and(|row| row.deletion().is_some()) {
                    volume.backup = Some(backup);
                    state.put_row(Row::Volume(Arc::new(volume)));
                }
                continue;
            }

            report.paused.push(backup.url.clone());
            let is_lost =
                volume.copy_set.is_none() && volume.node.is_none_or(|node| node == self.node);
            if is_lost || current.is_none() {
                let created_at = report.summary.created_at_ms;
                let source = self.fill(old, &mut volume, access, created_at).await?;
                volume.is_filling = matches!(source, VolumeSource::Missing(_));
                volume.node = (!matches!(source, VolumeSource::Unused)).then_some(self.node);
                // A node learns only about volumes with roles.
                volume.copy_set = volume.roles().filter(|_| !volume.is_filling);
                report.continuous.push(ContinuousVolume {
                    name: volume.spec.name.clone(),
                    url: backup.url.clone(),
                    source,
                });
            }
            volume.backup = Some(backup);
            state.put_row(Row::Volume(Arc::new(volume)));
        }

        if let Some(mut cluster) = state.cluster.clone() {
            if let Some(backups) = &mut Arc::make_mut(&mut cluster).backups {
                let backups = Arc::make_mut(backups);
                // Without the credentials, it cannot write either.
                self.pause(&mut backups.access).ok();
                backups.outcome.problem = Some(BACKUP_PAUSED.to_owned());
                report.paused.push(backups.plan.url.clone());
            }
            state.put_row(Row::Cluster(cluster));
        }
        Ok(())
    }

    /// The id stays, because the owner of a path names it.
    fn pause(&self, sealed: &mut SealedKey) -> anyhow::Result<BucketAccess> {
        let key = self.unpacked.seal_key.as_ref();
        let key = key.context("the backup of the cluster lacks the key of its secrets")?;
        let mut access: BucketAccess = serde_json::from_slice(&key.open(sealed.id, &sealed.data)?)?;
        access.is_paused = true;

        let json = Zeroizing::new(serde_json::to_vec(&access)?);
        sealed.data = key.seal(sealed.id, &json, &*self.env.random)?;
        Ok(access)
    }

    /// Puts the newest data that exists into the folder of a volume. `created_at` is the time of the backup of the
    /// cluster.
    async fn fill(
        &self,
        old: &Volume,
        volume: &mut Volume,
        access: anyhow::Result<BucketAccess>,
        created_at: Timestamp,
    ) -> anyhow::Result<VolumeSource> {
        if self.dir.join(VOLUMES).join(old.id.to_string()).exists() {
            return Ok(VolumeSource::Folder);
        }
        let folder = self.dir.join(UNPACKED_VOLUMES).join(VOLUMES);
        create_dir(&folder)?;

        let has_data = self.unpacked.volumes.contains(&old.id);
        let downloading = async { self.download(old, access?, &folder).await };
        let restored = match downloading.await {
            Ok(Some(restored)) if has_data && restored.at < created_at => {
                return Ok(VolumeSource::ClusterBackup);
            }
            Ok(Some(restored)) => restored,
            Ok(None) => return Ok(VolumeSource::Unused),
            Err(error) if has_data && old.node.is_some() => {
                return Ok(VolumeSource::ClusterBackupInstead(format!("{error:#}")));
            }
            Err(error) => return Ok(VolumeSource::Missing(format!("{error:#}"))),
        };

        remove_dir(&folder.join(old.id.to_string()))?;
        restored.staged.keep_as(old.id)?;
        volume.size_bytes = (volume.size_bytes.zip(restored.size_bytes)).map(|(a, b)| a.max(b));
        Ok(VolumeSource::Bucket(restored.at))
    }

    /// Returns `None` for a volume that never had data.
    async fn download(
        &self,
        volume: &Volume,
        access: BucketAccess,
        folder: &Path,
    ) -> anyhow::Result<Option<Restored>> {
        let survey = while_busy(|| Survey::of(&access)).await?;
        if let Some(other) = foreign_owner(&self.unpacked.state, volume, &access, &survey) {
            anyhow::bail!("{other} has taken over the path");
        }
        if volume.node.is_none() && !survey.has_runs {
            return Ok(None);
        }

        let folder = folder.to_owned();
        let downloaded = spawn_blocking(move || download(&access, &folder)).await;
        Ok(Some(downloaded.map_err(io::Error::from)??))
    }
}
