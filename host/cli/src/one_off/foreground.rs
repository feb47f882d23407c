//! Attaches this command to a task: passes on its input and output, explains why it does not start,
//! and stops it on a signal.
use std::cell::Cell;
use std::convert::Infallible;
use std::pin::pin;

use anyhow::{Context, bail};
use minicloud_client::console::STATE_UNKNOWN;
use minicloud_client::types::{ErrorKind, ScaleServices, TaskSummary};
use minicloud_client::{Client, ClientError};
use minicloud_core::task::TaskState;
use tokio::sync::Notify;

use super::console::{self, Ending, Input};
use super::outcome;
use crate::format::render::one_line;
use crate::terminal::exit::Exit;
use crate::terminal::interrupt::Signals;
use crate::terminal::output::{Escaping, warn};

/// Whether the user still waits for the cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Patience {
    Lasts,
    /// The user has sent a second signal.
    Over,
}

/// Waits until the task of the service has ended and all of its output is printed. The exit code of
/// the task is returned as an error. `signal` is the exit code of a signal that has already arrived.
pub(super) async fn attach(
    client: &Client,
    service: &str,
    input: Input,
    escaping: Escaping,
    signals: &mut Signals,
    signal: Option<u8>,
) -> (anyhow::Result<()>, Patience) {
    let received = Cell::new(signal);
    let signalled = Notify::new();
    if signal.is_some() {
        signalled.notify_one();
    }
    let mut following = pin!(follow(
        client, service, input, escaping, &received, &signalled
    ));

    // Each request can take seconds while the cluster has no quorum, so none may delay a signal.
    loop {
        tokio::select! {
            result = &mut following => return (result, Patience::Lasts),
            code = signals.next() => {
                // The second signal ends this command immediately.
                if let Some(code) = received.replace(Some(code)) {
                    return (Err(Exit { code, reason: None }.into()), Patience::Over);
                }
                signalled.notify_one();
            }
        }
    }
}

/// Does the work of [`attach`]. `received` is the exit code of the signal that `signalled` announces.
async fn follow(
    client: &Client,
    service: &str,
    input: Input,
    escaping: Escaping,
    received: &Cell<Option<u8>>,
    signalled: &Notify,
) -> anyhow::Result<()> {
    let stream = client.attach_console(service).await?;
    let copying = console::copy(stream, input, escaping);
    let stopping = async {
        signalled.notified().await;
        stop(client, service).await?;
        std::future::pending().await
    };

    let ending = tokio::select! {
        ending = copying => ending,
        never = report_delays(client, service) => match never {},
        failed = stopping => return failed,
    };

    // Nobody reads the output any more, as in `minicloud run yes | head -1`.
    if ending.is_err() {
        stop(client, service).await?;
    }

    match (ending?, received.get()) {
        (Ending::Lost(reason), _) if reason.starts_with(STATE_UNKNOWN) => {
            bail!("service {service}: {reason}")
        }
        (Ending::Lost(reason), None) => {
            bail!("the output of service {service} is incomplete: {reason}")
        }
        // A task that is stopped at once may never reach its node, so it has no console there.
        (Ending::Lost(_), Some(_)) | (Ending::Complete, _) => {}
    }
    let task = first_task(client, service).await?;
    outcome::of(service, task.as_ref(), received.get())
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

/// Reports why the task is still pending, and if the cluster loses its quorum while the task runs.
async fn report_delays(client: &Client, service: &str) -> Infallible {
    if let Ok(mut changes) = client.watch_service(service).await {
        let mut last_reason = String::new();
        let mut is_running = false;

        while let Some(change) = changes.next().await {
            let progress = match change {
                Ok(progress) => progress,
                Err(error @ ClientError::Api { .. }) if is_running => {
                    warn(&[format!("{error}; a task that still runs is not affected")]);
                    break;
                }
                Err(_) => break,
            };

            is_running = progress.running > 0;
            let pending = progress
                .tasks
                .iter()
                .find(|task| task.state < TaskState::Starting && !task.error.is_empty());
            if let Some(task) = pending
                && task.error != last_reason
            {
                eprintln!("waiting: {}", one_line(&task.error));
                last_reason.clone_from(&task.error);
            }
        }
    }
    std::future::pending().await
}
