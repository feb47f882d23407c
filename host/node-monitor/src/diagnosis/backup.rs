//! The problems of backups: those of volumes, and the scheduled ones of the cluster.
use minicloud_client::types::{BACKUP_PAUSED, BackupProgress};
use minicloud_core::state::Volume;

use super::{Finding, Kind, Situation};
use crate::text::sentence;

impl Situation {
    pub(super) fn of_backup(&self, volume: &Volume) -> Option<Finding> {
        let (name, url) = (&volume.spec.name, &volume.backup.as_ref()?.url);
        let progress = self.backup_progress(volume)?;
        let problem = progress.problem.as_ref()?;

        let take_over = format!("run 'minicloud volume update --take-over {name}'");
        let (state, advice) = match progress.needs_take_over {
            true if problem == BACKUP_PAUSED => (
                format!("in {url} has ended"),
                format!("If the original cluster is gone for good, {take_over}."),
            ),
            true => (
                "has ended".to_owned(),
                format!(
                    "Choose another path with 'minicloud volume update --backup URL {name}'. Or end the other backup, and {take_over}."
                ),
            ),
            false => (
                "fails".to_owned(),
                format!(
                    "Check the bucket. To change it or its credentials, run 'minicloud volume update --backup URL {name}'."
                ),
            ),
        };
        let summary = format!("The backup of volume {name} {state}. {}", sentence(problem));
        Some(Finding::problem(Kind::BackupFailing, summary, advice))
    }

    /// Only a restore of the cluster leaves an incomplete volume that has a backup, or no node.
    pub(super) fn of_unrestored(&self, volume: &Volume) -> Option<Finding> {
        let name = &volume.spec.name;
        if volume.awaits_data() {
            return Some(Finding::problem(
                Kind::LacksCopies,
                format!(
                    "Volume {name} has no data, because the backup from which the cluster was restored does not contain it. Its tasks wait."
                ),
                format!(
                    "Restore the cluster from a backup that has the volume. To start without data, run 'minicloud volume rm {name}' and 'minicloud volume create {name}'."
                ),
            ));
        }

        let url = &volume.backup.as_ref()?.url;
        Some(Finding::problem(
            Kind::BackupFailing,
            format!(
                "Volume {name} has no data, because the restore of the cluster could not read its backup in {url}. That backup has ended."
            ),
            format!(
                "Run 'minicloud volume restore --from {url} {name}'. To start without data, run 'minicloud volume rm {name}'."
            ),
        ))
    }

    pub(super) fn describe_backup(&self, volume: &Volume) -> Vec<String> {
        let Some(progress) = self.backup_progress(volume) else {
            return Vec::new();
        };

        let mut sentences = Vec::new();
        if let Some(saved) = progress.saved_at_ms {
            sentences.push(format!("Its backup is {} old.", self.since(saved)));
        }
        if let Some(damaged) = progress.damaged_at_ms {
            sentences.push(format!(
                "An object of the backup was missing or damaged {} ago, so earlier times may be lost. Check the lifecycle rules of the bucket.",
                self.since(damaged)
            ));
        }
        sentences
    }

    pub(super) fn scheduled_backups(&self) -> Option<Finding> {
        let backups = self.state.scheduled_backups()?;
        let problem = backups.outcome.problem.as_ref()?;
        let (state, advice) = match problem == BACKUP_PAUSED {
            true => (
                format!("in {} has ended", backups.plan.url),
                "If the original cluster is gone for good, run 'minicloud backup schedule --take-over'.",
            ),
            false => (
                "fails".to_owned(),
                "Check the bucket and the volumes. To change the settings, see 'minicloud backup schedule --help'.",
            ),
        };
        Some(Finding::problem(
            Kind::BackupFailing,
            format!(
                "The scheduled backup of the cluster {state}. {}",
                sentence(problem)
            ),
            advice.to_owned(),
        ))
    }

    fn backup_progress(&self, volume: &Volume) -> Option<&BackupProgress> {
        self.report_of(volume)?.backup.as_ref()
    }
}
