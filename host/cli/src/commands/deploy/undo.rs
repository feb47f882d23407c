//! After a failed deployment on a cluster before version 0.5: prints the log of the task that failed, and
//! takes the changes back.
//!
//! Volumes stay, and so does what a job has done.
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::anyhow;
use minicloud_client::types::{ErrorKind, LogQuery, Outcome, TaskSummary};
use minicloud_client::{Client, ClientError};
use minicloud_compose::{Project, Service};
use minicloud_core::id::TaskId;
use minicloud_core::task::{Health, TaskState};
use tokio::time::timeout;

use crate::flags::service::WaitFlags;
use crate::project::wait;
use crate::rollout::progress::{self, Goal};
use crate::terminal::output::print_error;

/// So many of the last lines of a task that made a deployment fail are shown.
const FAILED_TASK_LINES: u64 = 40;
/// Timeout for getting them.
const FAILED_TASK_LOG_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Undo {
    stack: String,
    /// The tasks that had failed before the deployment.
    failed_before: BTreeSet<TaskId>,
    /// The services so far, in the order of the deployment.
    services: Vec<String>,
    created: Vec<String>,
    updated: Vec<String>,
}

impl Undo {
    pub(super) async fn begin(client: &Client, project: &Project) -> anyhow::Result<Undo> {
        let mut failed_before = BTreeSet::new();
        for service in &project.services {
            let tasks = client
                .service_tasks(&service.name)
                .await
                .unwrap_or_default();
            failed_before.extend(
                tasks
                    .iter()
                    .filter(|task| has_failed(task))
                    .map(|task| task.id),
            );
        }

        Ok(Undo {
            stack: project.name.clone(),
            failed_before,
            services: Vec::new(),
            created: Vec::new(),
            updated: Vec::new(),
        })
    }

    /// The rollback of a service that `ends` would run its old version once more.
    pub(super) fn note(&mut self, service: &Service, outcome: Outcome, ends: bool) {
        self.services.push(service.name.clone());
        match outcome {
            Outcome::Created => self.created.push(service.name.clone()),
            Outcome::Updated if !ends => self.updated.push(service.name.clone()),
            Outcome::Updated | Outcome::Unchanged => {}
        }
    }

    /// Returns the error for the user.
    pub(super) async fn run(
        self,
        client: &Client,
        cause: anyhow::Error,
        patience: Duration,
    ) -> anyhow::Error {
        timeout(FAILED_TASK_LOG_TIMEOUT, self.print_log(client))
            .await
            .ok();

        let mut is_complete = !has_unknown_outcome(&cause);
        for name in self.services.iter().rev() {
            let undoing = timeout(patience, self.undo(client, name)).await;
            if let Err(error) = undoing.unwrap_or_else(|_| Err(anyhow!("it takes too long"))) {
                print_error(&error.context(format!("cannot roll back service {name}")));
                is_complete = false;
            }
        }

        let stack = &self.stack;
        cause.context(match is_complete {
            true => format!("the deployment of {stack} was rolled back"),
            false => format!("the deployment of {stack} failed; see 'minicloud stack ps {stack}'"),
        })
    }

    async fn undo(&self, client: &Client, name: &String) -> anyhow::Result<()> {
        if self.created.contains(name) {
            client.remove_service(name).await?;
            progress::wait_for_removal(client, name, WaitFlags::QUIET).await?;
            eprintln!("Service {name}  removed");
        } else if self.updated.contains(name) {
            wait::roll_back(client, name).await?;
            progress::wait_for(client, name, WaitFlags::QUIET, Goal::PreviousVersion).await?;
            eprintln!("Service {name}  rolled back");
        }
        Ok(())
    }

    /// The cause of the failure matters more than an error here.
    async fn print_log(&self, client: &Client) -> Option<()> {
        let mut failed = Vec::new();
        for name in &self.services {
            let tasks = client.service_tasks(name).await.unwrap_or_default();
            let is_new =
                |task: &TaskSummary| has_failed(task) && !self.failed_before.contains(&task.id);
            failed.extend(tasks.into_iter().filter(is_new));
        }
        let task = failed.into_iter().min_by_key(|task| task.since_ms)?;

        let query = LogQuery {
            tail: Some(FAILED_TASK_LINES),
            ..LogQuery::default()
        };
        let mut lines = client.service_logs(&task.service, &query).await.ok()?;
        eprintln!("Task {} failed: {}", task.name, task.error);
        while let Some(Ok(line)) = lines.next().await {
            if line.task_id == task.id {
                eprintln!("{} | {}", task.name, line.text);
            }
        }
        Some(())
    }
}

/// Such a request can have made a change that is not among those to take back.
fn has_unknown_outcome(error: &anyhow::Error) -> bool {
    let is_open = |error: &ClientError| {
        matches!(
            error.kind(),
            None | Some(ErrorKind::Unavailable | ErrorKind::Internal)
        )
    };
    error.downcast_ref().is_some_and(is_open)
}

fn has_failed(task: &TaskSummary) -> bool {
    matches!(task.current_state, TaskState::Failed | TaskState::Rejected)
        || task.health == Some(Health::Unhealthy)
}
