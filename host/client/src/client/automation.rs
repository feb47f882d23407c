//! The calls for schedules and for rebalancing.
use hyper::Method;

use super::{Client, Result, segment};
use crate::types::{
    BackupSchedule, Changed, PlannedMove, Rebalance, RunStarted, SetBackupSchedule,
};

impl Client {
    /// Starts a run of a job, and does not wait for it.
    pub async fn run_job(&self, service: &str) -> Result<RunStarted> {
        self.send(
            Method::POST,
            &format!("/v1/services/{}/run", segment(service)),
            &(),
        )
        .await
    }

    pub async fn pause_job(&self, service: &str) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/services/{}/pause", segment(service)),
            &(),
        )
        .await
    }

    pub async fn resume_job(&self, service: &str) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/services/{}/resume", segment(service)),
            &(),
        )
        .await
    }

    /// Returns the moves that have begun. [`crate::types::TaskSummary::destination`] shows which ones continue.
    pub async fn rebalance(&self, request: &Rebalance) -> Result<Vec<PlannedMove>> {
        self.send(Method::POST, "/v1/rebalance", request).await
    }

    pub async fn backup_schedule(&self) -> Result<BackupSchedule> {
        self.get("/v1/backup/schedule").await
    }

    /// The first backup begins at once.
    pub async fn set_backup_schedule(&self, request: &SetBackupSchedule) -> Result<Changed> {
        self.send(Method::POST, "/v1/backup/schedule", request)
            .await
    }

    /// Resumes the schedule that a restore of the cluster has paused.
    pub async fn resume_backup_schedule(&self) -> Result<Changed> {
        self.send(Method::POST, "/v1/backup/schedule/resume", &())
            .await
    }

    pub async fn end_backup_schedule(&self) -> Result<Changed> {
        self.send(Method::DELETE, "/v1/backup/schedule", &()).await
    }
}
