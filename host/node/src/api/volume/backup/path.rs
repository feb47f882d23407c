//! Decides whether the path of a continuous backup belongs to a volume, and records that in the bucket.
use std::io;
use std::time::Duration;

use minicloud_backup::continuous::{Owner, OwningVolume, Survey};
use minicloud_backup::s3::while_busy;
use minicloud_client::types::{BACKUP_PAUSED, Base64, BucketAccess};
use minicloud_core::id::FileId;
use minicloud_core::state::{ClusterState, Volume};
use tokio::time::timeout;

use super::super::super::error::ApiError;
use crate::backup::foreign_owner;

/// How long a restore waits to learn the owner. Its node reports a bucket that does not answer.
const OWNER_TIMEOUT: Duration = Duration::from_secs(30);

/// The wish of a volume to write to a path.
pub(super) struct Claim {
    /// Without the new writer.
    owner: Owner,
    /// Why this needs a take-over.
    conflict: Option<String>,
}

impl Claim {
    /// Reads the path, and gives `new` its encrypted key. `stored` is the current access of the volume.
    pub(super) async fn prepare(
        state: &ClusterState,
        volume: &Volume,
        stored: Option<&BucketAccess>,
        new: &mut BucketAccess,
    ) -> Result<Claim, ApiError> {
        let survey = Survey::of(new).await;
        let survey = survey.map_err(|error| unusable(new, &error))?;
        // Only a command with the passphrase can vouch for a key that has changed.
        if new.encrypted_key.is_none() {
            new.encrypted_key = survey.encrypted_key.map(Base64);
        }

        let cluster = state.cluster.as_ref();
        let cluster = cluster.ok_or_else(|| ApiError::unavailable("there is no cluster yet"))?;
        let own = Some(OwningVolume {
            cluster: cluster.settings.id,
            cluster_epoch: cluster.epoch,
            id: volume.id,
            name: volume.spec.name.clone(),
        });

        let url = &new.url;
        let stored = stored.filter(|stored| stored.url == *url);
        let backup = volume.backup.as_ref().filter(|backup| backup.url == *url);
        let writer = backup.map(|backup| backup.access.id);
        let is_own = |owner: &Owner| {
            owner.volume == own || writer.is_some_and(|writer| owner.has_writer(writer))
        };
        let taken = |other: &str| {
            Some(format!(
                "{url} has the backup of {other}; choose another path, or add --take-over to end that backup and continue it with this volume"
            ))
        };

        let conflict = match &survey.owner {
            _ if stored.is_some_and(|stored| stored.is_paused) => Some(format!(
                "cannot change the backup in {url}: {BACKUP_PAUSED}; choose another path, or add --take-over to resume it"
            )),
            _ if survey.has_runs && stored.is_some_and(|stored| stored.key != new.key) => {
                Some(format!(
                    "the object key.age in {url} is not the key of this backup; remove it and repeat the command, or add --take-over to give up all earlier times"
                ))
            }
            Some(owner) if !is_own(owner) => taken(&owner.shown()),
            None if survey.has_runs && writer.is_none() => taken("another volume"),
            _ => None,
        };

        let mut owner = Owner::default();
        if conflict.is_none() {
            owner = survey.owner.unwrap_or_default();
            // The node uploads with it until the change is committed.
            if let Some(writer) = writer.filter(|writer| !owner.has_writer(*writer)) {
                owner.add_writer(writer);
            }
        }
        owner.volume = own;
        Ok(Claim { owner, conflict })
    }

    pub(super) fn check_is_own(&self) -> Result<(), ApiError> {
        let conflict = self.conflict.as_deref();
        conflict.map_or(Ok(()), |conflict| Err(ApiError::conflict(conflict)))
    }

    pub(super) async fn store(
        mut self,
        access: &BucketAccess,
        writer: FileId,
    ) -> Result<(), ApiError> {
        self.owner.add_writer(writer);
        let stored = self.owner.store(access).await;
        stored.map_err(|error| unusable(access, &error))
    }
}

/// Fails if a restore from the backup of this volume would get the data of another one.
pub(in crate::api::volume) async fn check_source(
    state: &ClusterState,
    volume: &Volume,
    access: &BucketAccess,
) -> Result<(), ApiError> {
    let Ok(Ok(survey)) = timeout(OWNER_TIMEOUT, while_busy(|| Survey::of(access))).await else {
        return Ok(());
    };
    let (url, name) = (&access.url, &volume.spec.name);
    match foreign_owner(state, volume, access, &survey) {
        Some(other) => Err(ApiError::conflict(format!(
            "{other} has taken {url} from volume '{name}'; to restore from there anyway, use --from {url}, with --at for a time before that"
        ))),
        None => Ok(()),
    }
}

fn unusable(access: &BucketAccess, error: &io::Error) -> ApiError {
    ApiError::unavailable(format!("the manager cannot use {}: {error}", access.url))
}
