//! Turns the continuous backup of a volume on and off.
use std::sync::Arc;
use std::time::Duration;

use crate::command::Rejection;
use crate::copies::ContinuousBackup;
use crate::id::VolumeId;
use crate::limits::BACKUP_RETENTION_MIN;

use super::{ClusterState, Volume, Writer};

impl Writer<'_> {
    pub(super) fn set_backup(
        &mut self,
        id: VolumeId,
        backup: Option<&Arc<ContinuousBackup>>,
    ) -> Result<(), Rejection> {
        let volume = self.volume(id)?;
        if let Some(backup) = backup {
            self.state.check_backup(&volume, backup)?;
        }

        self.edit_volume(id, |volume| {
            volume.backup = backup.cloned();
            // A node learns only about volumes with roles.
            if backup.is_some() {
                volume.copy_set = volume.roles();
            }
        });
        Ok(())
    }
}

impl ClusterState {
    fn check_backup(&self, volume: &Volume, backup: &ContinuousBackup) -> Result<(), Rejection> {
        self.check_copies_supported()?;
        if volume.as_snapshot().is_some() || volume.is_filling {
            return Err(Rejection::Conflict(format!(
                "'{}' is a snapshot or is incomplete, so it cannot have a backup",
                volume.spec.name
            )));
        }
        check_retention(backup.retention())?;
        self.check_can_open(&backup.access)?;

        match self.owner_of_path(volume.id, backup) {
            Some((other, theirs)) => Err(Rejection::Conflict(format!(
                "{} has the backup of volume '{}'; choose another path",
                theirs.url, other.spec.name
            ))),
            None => Ok(()),
        }
    }

    /// Returns another volume whose backup overlaps with this one.
    pub(super) fn owner_of_path(
        &self,
        volume: VolumeId,
        backup: &ContinuousBackup,
    ) -> Option<(&Volume, &ContinuousBackup)> {
        let others = self.volumes.values().filter(|other| other.id != volume);
        others
            .filter(|other| !other.removing && other.deletion().is_none())
            .filter_map(|other| Some((&**other, other.backup.as_deref()?)))
            .find(|(_, theirs)| theirs.overlaps(backup))
    }
}

pub(super) fn check_retention(retention: Duration) -> Result<(), Rejection> {
    if retention < BACKUP_RETENTION_MIN {
        return Err(Rejection::Invalid(format!(
            "the retention is too short: use at least {}s",
            BACKUP_RETENTION_MIN.as_secs()
        )));
    }
    Ok(())
}
