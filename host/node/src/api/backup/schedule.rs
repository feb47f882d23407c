//! The settings of the scheduled backups of the cluster.
use axum::Json;
use minicloud_client::types::{
    BACKUP_PAUSED, BackupSchedule, Changed, CreateBackup, ErrorKind, SetBackupSchedule,
};
use minicloud_core::automation::{AutomationCommand, BackupPlan};
use minicloud_core::limits::BACKUP_RETENTION_DEFAULT;
use minicloud_core::spec::Schedule;
use minicloud_core::version::ClusterVersion;

use super::super::State;
use super::super::automation::change;
use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::volume::backup::seal;
use crate::manager::scheduled_backups::open_access;

#[utoipa::path(
    get,
    path = "/v1/backup/schedule",
    security(("user" = ["administrator"])),
    operation_id = "backup_schedule",
    tag = "cluster",
    summary = "Show the schedule for backups of the cluster, and the last backup",
    responses((status = 200, body = BackupSchedule), ApiError)
)]
pub(crate) async fn get(api: State) -> Result<Json<BackupSchedule>, ApiError> {
    let state = api.read().await?;
    let backups = state.scheduled_backups().ok_or_else(no_schedule)?;
    Ok(Json(BackupSchedule {
        plan: backups.plan.clone(),
        outcome: backups.outcome.clone(),
        next_at_ms: backups.due_at(api.clock.now()),
    }))
}

#[utoipa::path(
    post,
    path = "/v1/backup/schedule",
    security(("user" = ["administrator"])),
    operation_id = "set_backup_schedule",
    tag = "cluster",
    summary = "Upload a backup of the cluster now, and then on a schedule",
    request_body = SetBackupSchedule,
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn set(
    api: State,
    Body(request): Body<SetBackupSchedule>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let schedule = Schedule {
        expression: request.schedule,
        timezone: request.timezone,
        ..Schedule::default()
    };
    schedule.calendar().map_err(ApiError::invalid)?;
    if !str::from_utf8(&request.bucket.key.0).is_ok_and(|passphrase| !passphrase.is_empty()) {
        return Err(ApiError::invalid("the backups need a passphrase in UTF-8"));
    }

    // The backups of a copy have the same names as those of the original.
    if let Some(old) = state.scheduled_backups()
        && old.plan.url == request.bucket.url
        && !request.take_over
        && open_access(&api.peers, &api.seal_keys, &state, old)
            .await
            .is_ok_and(|old| old.is_paused)
    {
        return Err(ApiError::conflict(format!(
            "cannot change the schedule for {}: {BACKUP_PAUSED}; choose another folder, or add --take-over to resume it",
            old.plan.url
        )));
    }

    super::check_choice(&CreateBackup {
        volumes: request.volumes.clone(),
        all_volumes: request.all_volumes,
        no_volumes: request.no_volumes,
    })?;
    if request.no_volumes && state.cluster_version() < ClusterVersion::V0_6 {
        return Err(ApiError::conflict(
            "--no-volumes needs version 0.6 on all managers; upgrade them first",
        ));
    }

    let mut volumes = Vec::new();
    for name in &request.volumes {
        volumes.push(state.find_volume(name)?.spec.name.clone());
    }
    volumes.sort();
    volumes.dedup();

    // A leader of version 0.5 would understand the default as no volumes.
    let is_misread = volumes.is_empty() && state.cluster_version() < ClusterVersion::V0_6;
    let access = seal(&api, &request.bucket).await?;
    let plan = BackupPlan {
        url: request.bucket.url,
        schedule,
        retention_ms: request
            .retention_ms
            .unwrap_or(BACKUP_RETENTION_DEFAULT.as_secs() * 1_000),
        volumes,
        all_volumes: request.all_volumes || is_misread,
        no_volumes: request.no_volumes,
    };
    change(
        &api,
        AutomationCommand::ScheduleBackups(Some(Box::new((plan, access)))),
    )
    .await
}

#[utoipa::path(
    post,
    path = "/v1/backup/schedule/resume",
    security(("user" = ["administrator"])),
    operation_id = "resume_backup_schedule",
    tag = "cluster",
    summary = "Resume the scheduled backups that a restore of the cluster has paused",
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn resume(api: State) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let backups = state.scheduled_backups().ok_or_else(no_schedule)?;
    let opened = open_access(&api.peers, &api.seal_keys, &state, backups).await;
    let mut access = opened.map_err(|error| ApiError::unavailable(format!("{error:#}")))?;
    access.is_paused = false;

    let settings = Box::new((backups.plan.clone(), seal(&api, &access).await?));
    change(&api, AutomationCommand::ScheduleBackups(Some(settings))).await
}

#[utoipa::path(
    delete,
    path = "/v1/backup/schedule",
    security(("user" = ["administrator"])),
    operation_id = "end_backup_schedule",
    tag = "cluster",
    summary = "End the scheduled backups of the cluster; those in the bucket remain",
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn end(api: State) -> Result<Json<Changed>, ApiError> {
    change(&api, AutomationCommand::ScheduleBackups(None)).await
}

fn no_schedule() -> ApiError {
    ApiError::new(
        ErrorKind::NotFound,
        "backups have no schedule; set one with 'minicloud backup schedule @daily s3://BUCKET/PATH'",
    )
}
