//! Waits until services have started, are healthy or have completed. If that fails, the error gives
//! the reason.
mod failures;
mod listening;
mod timeout;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use minicloud_client::Client;
use minicloud_client::types::Progress;
use minicloud_compose::{Condition, Project, Service};
use minicloud_core::state::UpdateState;
use minicloud_core::task::TaskState;
use tokio::time::{sleep, timeout};

use crate::format::render::one_line;
use crate::rollout::ports;
use crate::rollout::progress::{self, Goal};
use failures::Failures;
pub(crate) use timeout::ProgressTimeout;

/// Give up on a service after this time without progress.
const NO_PROGRESS_MAX: Duration = Duration::from_secs(60);
/// Interval between checks for failed tasks.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The conditions that other services wait for, by the key of the service that must fulfil them.
pub(crate) fn conditions(project: &Project) -> BTreeMap<&str, Vec<Condition>> {
    let mut conditions: BTreeMap<&str, Vec<Condition>> = BTreeMap::new();
    for service in &project.services {
        for need in &service.needs {
            let known = conditions.entry(&need.key).or_default();
            if !known.contains(&need.condition) {
                known.push(need.condition);
            }
        }
    }
    conditions
}

/// Waits for a service on which others depend, like [`service`].
pub(crate) async fn dependency(
    client: &Client,
    service: &Service,
    until: Condition,
) -> anyhow::Result<()> {
    let message = match until {
        Condition::Completed => format!("service '{}' did not complete successfully", service.key),
        Condition::Started | Condition::Healthy => {
            format!("dependency failed to start: service '{}'", service.key)
        }
    };
    wait_until(client, &service.name, until)
        .await
        .context(message)
}

/// Waits until the service fulfils the condition `until`.
///
/// There is no time limit while a task that must complete is running, or while a task is starting:
/// its health check decides how long that may take. This fails
/// - if a task has ended and its restart policy does not allow a restart;
/// - if a task is unhealthy, but must be healthy;
/// - if the tasks of a slot have failed too often, see [`Failures`];
/// - if nothing has changed for [`NO_PROGRESS_MAX`], for example because no node can run the task. See
///   [`ProgressTimeout`] for the exception.
pub(crate) async fn service(client: &Client, name: &str, until: Condition) -> anyhow::Result<()> {
    wait_until(client, name, until)
        .await
        .with_context(|| format!("service {name}"))
}

async fn wait_until(client: &Client, name: &str, until: Condition) -> anyhow::Result<()> {
    let mut failures = Failures::since_now(client, name).await?;
    let mut last = Progress::default();
    let progress_timeout = ProgressTimeout(NO_PROGRESS_MAX);
    let mut changed_at = Instant::now();

    loop {
        let mut changes = client.watch_service(name).await?;
        loop {
            match timeout(POLL_INTERVAL, changes.next()).await {
                Err(_) if has_no_time_limit(&last, until) => {}
                Err(_) if changed_at.elapsed() < progress_timeout.after(&last) => {}
                Err(_) => bail!("no progress: {}", reason(&last)),
                // The node ends a watch when all tasks are running and stable. A task that must
                // complete still needs time after that, so watch again.
                Ok(None) if until == Condition::Completed && last.running > 0 => break,
                Ok(None) => bail!(reason(&last)),
                Ok(Some(progress)) => {
                    last = progress?;
                    changed_at = Instant::now();
                    if check(&last, until)? {
                        return Ok(());
                    }
                }
            }
            if failures.check(client, name, until).await? {
                return Ok(());
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Whether the condition is fulfilled. Fails if it can no longer be fulfilled.
fn check(progress: &Progress, until: Condition) -> anyhow::Result<bool> {
    if progress.removed {
        bail!("the service was removed");
    }
    if is_fulfilled(progress, until) {
        return Ok(true);
    }

    let Some(failed) = progress.given_up.first() else {
        return Ok(false);
    };
    let error = if failed.error.is_empty() {
        failed.state.to_string()
    } else {
        one_line(&failed.error)
    };
    match until {
        Condition::Completed => bail!(error),
        Condition::Started | Condition::Healthy => {
            bail!("{} ended and is not restarted: {error}", failed.name)
        }
    }
}

/// Whether a task may take as long as it needs: one that is starting, because its health check has
/// a limit of its own, or one that must complete.
fn has_no_time_limit(progress: &Progress, until: Condition) -> bool {
    let has_task = |state: TaskState| progress.tasks.iter().any(|task| task.state == state);
    has_task(TaskState::Starting) || (until == Condition::Completed && has_task(TaskState::Running))
}

/// Returns a service to its version before a failed update, unless it does so by itself.
pub(crate) async fn roll_back(client: &Client, name: &str) -> anyhow::Result<()> {
    let update = client.service(name).await?.update;
    let is_returning = update.is_some_and(|update| {
        use UpdateState::{RollbackCompleted, RollbackPaused, RollbackStarted};
        matches!(
            update.state,
            RollbackStarted | RollbackPaused | RollbackCompleted
        )
    });
    if !is_returning {
        client.rollback_service(name, &Default::default()).await?;
    }
    Ok(())
}

/// Waits until all tasks of the new version run. Fails if they cannot, or if nothing changes within `progress_timeout`.
pub(crate) async fn updated(
    client: &Client,
    name: &str,
    progress_timeout: ProgressTimeout,
) -> anyhow::Result<()> {
    let mut changes = client.watch_service(name).await?;
    let mut last = Progress::default();
    loop {
        let progress = match timeout(progress_timeout.after(&last), changes.next()).await {
            Err(_) => bail!("service {name} makes no progress: {}", reason(&last)),
            Ok(None) => bail!("service {name}: {}", reason(&last)),
            Ok(Some(progress)) => progress.with_context(|| format!("service {name}"))?,
        };
        if let Some(result) = progress::result(name, Goal::NewVersion, &progress) {
            return result;
        }
        if progress.running >= progress.desired
            && progress.update_state == Some(UpdateState::Updating)
        {
            return Ok(());
        }
        last = progress;
    }
}

/// Waits until the service has started, its published ports are open, and it listens on one of them.
pub(crate) async fn serving(client: &Client, service: &Service) -> anyhow::Result<()> {
    self::service(client, &service.name, Condition::Started).await?;
    match ports::closed(client, &service.name)
        .await?
        .into_iter()
        .next()
    {
        Some(closed) => bail!(closed),
        None => listening::check(client, service).await,
    }
}

fn is_fulfilled(progress: &Progress, until: Condition) -> bool {
    let completed = progress
        .tasks
        .iter()
        .filter(|task| task.state == TaskState::Complete)
        .count();
    let completed = u32::try_from(completed).unwrap_or(u32::MAX);

    match until {
        Condition::Started => {
            progress.converged || progress.running.saturating_add(completed) >= progress.desired
        }
        Condition::Healthy => {
            progress.running >= progress.desired || (progress.job.is_some() && progress.converged)
        }
        Condition::Completed => completed >= progress.job.map_or(progress.desired, |job| job.total),
    }
}

/// Why not all tasks of the service are running: their number, and the first error.
pub(crate) fn reason(progress: &Progress) -> String {
    one_line(&progress.shortfall())
}
