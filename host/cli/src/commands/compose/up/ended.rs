//! Finds out whether the tasks of a project have ended for good.
use std::time::Duration;

use minicloud_client::Client;
use minicloud_client::types::Progress;
use minicloud_compose::Project;
use minicloud_core::task::TaskState;

/// Whether tasks of the service have ended and will not be restarted.
pub(super) async fn has_ended(client: &Client, service: &str) -> anyhow::Result<bool> {
    let Some(progress) = current_progress(client, service).await? else {
        return Ok(false);
    };
    let is_complete = progress
        .tasks
        .iter()
        .any(|it| it.state == TaskState::Complete);
    if !is_complete || progress.running > 0 || progress.is_scheduled {
        return Ok(!progress.given_up.is_empty());
    }

    // A job would wait for good for a volume that a running service keeps to itself. Both must share it.
    let task = client.service(service).await?.spec.task;
    for volume in task.volumes() {
        for user in client.volume(volume).await?.services {
            if !client
                .service(&user)
                .await?
                .spec
                .task
                .settings
                .share_volumes
            {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// Waits until no task of the project runs, and none will be started.
pub(super) async fn wait_until_all_have_ended(
    client: &Client,
    project: &Project,
) -> anyhow::Result<()> {
    const POLL_INTERVAL: Duration = Duration::from_millis(500);

    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let mut is_active = false;
        for service in &project.services {
            if let Some(progress) = current_progress(client, &service.name).await? {
                let is_done = progress.cannot_converge() || progress.converged;
                is_active |= progress.running > 0 || !is_done || progress.is_scheduled;
            }
        }
        if !is_active {
            return Ok(());
        }
    }
}

async fn current_progress(client: &Client, service: &str) -> anyhow::Result<Option<Progress>> {
    let mut changes = client.watch_service(service).await?;
    Ok(changes.next().await.transpose()?)
}
