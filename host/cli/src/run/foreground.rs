//! Attaches this command to a task: passes on its input and output, explains why it does not start,
//! and stops it on a signal.
use std::pin::pin;

use anyhow::{Context, bail};
use minicloud_client::types::{ErrorKind, Progress, ScaleServices, TaskSummary};
use minicloud_client::{Client, ClientError, Lines};
use minicloud_core::task::TaskState;

use super::console::{self, Ending, Input};
use super::outcome;
use crate::exit::Exit;
use crate::interrupt::Signals;
use crate::output::Escaping;
use crate::render::one_line;

/// Waits until the task of the service has ended and all of its output is printed. The exit code of
/// the task is returned as an error.
pub async fn attach(
    client: &Client,
    service: &str,
    input: Input,
    escaping: Escaping,
    signals: &mut Signals,
) -> anyhow::Result<()> {
    let stream = client.attach_console(service).await?;
    let mut copying = pin!(console::copy(stream, input, escaping));
    let mut pending = PendingReason {
        changes: client.watch_service(service).await.ok(),
        last: String::new(),
    };
    let mut stopped = None;

    let ending = loop {
        tokio::select! {
            ending = &mut copying => break ending,
            () = pending.report_next() => {}
            code = signals.next() => {
                // The second signal ends this command immediately.
                if let Some(code) = stopped.replace(code) {
                    return Err(Exit { code, reason: None }.into());
                }
                stop(client, service).await?;
            }
        }
    };

    // Nobody reads the output any more, as in `minicloud run yes | head -1`.
    if ending.is_err() {
        stop(client, service).await?;
    }

    // A task that is stopped at once may never reach its node, so it has no console there.
    if let (Ending::Lost(reason), None) = (ending?, stopped) {
        bail!("the output of service {service} is incomplete: {reason}");
    }
    let task = first_task(client, service).await?;
    outcome::of(service, task.as_ref(), stopped)
}

/// The console belongs to the first task. An update of the service can have added others.
async fn first_task(client: &Client, service: &str) -> anyhow::Result<Option<TaskSummary>> {
    match client.service_tasks(service).await {
        Ok(tasks) => Ok(tasks.into_iter().next_back()),
        Err(ClientError::Api {
            kind: ErrorKind::NotFound,
            ..
        }) => bail!("service {service} was removed"),
        Err(error) => Err(error.into()),
    }
}

async fn stop(client: &Client, service: &str) -> anyhow::Result<()> {
    let services = [(service.to_owned(), 0)].into();
    client
        .scale_services(&ScaleServices { services })
        .await
        .map(drop)
        .with_context(|| format!("cannot stop service {service}"))
}

/// Reports why the task is still pending.
struct PendingReason {
    changes: Option<Lines<Progress>>,
    /// The last reason that was printed.
    last: String,
}

impl PendingReason {
    /// Waits for the next change of the service, and prints the reason if it is new.
    async fn report_next(&mut self) {
        let Some(changes) = &mut self.changes else {
            return std::future::pending().await;
        };
        let Some(Ok(progress)) = changes.next().await else {
            self.changes = None;
            return;
        };

        let pending = progress
            .tasks
            .iter()
            .find(|task| task.state < TaskState::Starting && !task.error.is_empty());
        if let Some(task) = pending
            && task.error != self.last
        {
            eprintln!("waiting: {}", one_line(&task.error));
            self.last.clone_from(&task.error);
        }
    }
}
