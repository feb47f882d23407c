//! Waits until a service has converged, and shows the progress.
mod bars;
mod lines;

use std::io::IsTerminal;

use anyhow::{Context, anyhow, bail};
use minicloud_client::types::{ErrorKind, Progress};
use minicloud_client::{Client, ClientError};
use minicloud_core::state::UpdateState;

use super::ports;
use crate::flags::service::WaitFlags;
use crate::format::render::milliseconds_now;
use crate::format::render::service::next_run;
use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::say;
use bars::Bars;
use lines::Lines;

/// If a service has more tasks than this, only their total is shown.
const TASKS_SHOWN_MAX: usize = 20;

/// How to show the progress.
enum Display {
    /// A progress bar for each task, on a terminal.
    Bars(Bars),
    /// A line for each change, for files and pipes.
    Lines(Lines),
    Quiet,
}

impl Display {
    fn new(waiting: WaitFlags) -> Self {
        if waiting.quiet {
            Display::Quiet
        } else if std::io::stdout().is_terminal() {
            Display::Bars(Bars::default())
        } else {
            Display::Lines(Lines::default())
        }
    }

    fn show(&mut self, progress: &Progress) -> anyhow::Result<()> {
        match self {
            Display::Bars(bars) => bars.show(progress),
            Display::Lines(lines) => {
                for line in lines.changes(progress) {
                    say!("{line}");
                }
            }
            Display::Quiet => {}
        }
        Ok(())
    }

    fn finish(self, last_line: &str) -> anyhow::Result<()> {
        match self {
            Display::Bars(bars) => bars.finish(),
            Display::Lines(_) => {}
            Display::Quiet => return Ok(()),
        }
        say!("{last_line}");
        Ok(())
    }
}

/// What a command waits for. It determines whether an automatic rollback is a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Goal {
    /// The tasks run the new version of the service. A rollback is a failure.
    NewVersion,
    /// The tasks run the previous version of the service again.
    PreviousVersion,
    /// The service has the requested number of tasks, of any version.
    ReplicaCount,
}

/// Waits until the service has converged to its new version, and warns about closed ports. With
/// `--detach`, this returns immediately.
pub(crate) async fn wait(client: &Client, service: &str, waiting: WaitFlags) -> anyhow::Result<()> {
    wait_for(client, service, waiting, Goal::NewVersion).await?;
    report_ports(client, service, waiting).await
}

/// Prints where the service answers, as far as the flags allow.
pub(crate) async fn report_ports(
    client: &Client,
    service: &str,
    waiting: WaitFlags,
) -> anyhow::Result<()> {
    match waiting {
        WaitFlags { detach: true, .. } => Ok(()),
        WaitFlags { quiet: true, .. } => ports::check(client, service).await.map(drop),
        _ => ports::report(client, service).await,
    }
}

/// Waits until the service has reached the goal. With `--detach`, this returns immediately.
pub(crate) async fn wait_for(
    client: &Client,
    service: &str,
    waiting: WaitFlags,
    goal: Goal,
) -> anyhow::Result<()> {
    if waiting.detach {
        return Ok(());
    }

    let mut display = Display::new(waiting);
    let result = tokio::select! {
        result = watch(client, service, goal, &mut display) => result,
        () = interrupted() => Err(Interrupted::service(service).into()),
    };

    match result {
        Ok(last_line) => display.finish(&last_line),
        Err(error) => {
            // Keep the progress bars on the screen above the error.
            if let Display::Bars(bars) = display {
                bars.finish();
            }
            Err(error)
        }
    }
}

/// Shows the progress until the goal is reached. Returns the last line to print.
async fn watch(
    client: &Client,
    service: &str,
    goal: Goal,
    display: &mut Display,
) -> anyhow::Result<String> {
    let mut changes = client.watch_service(service).await?;
    while let Some(progress) = changes.next().await {
        let progress = progress?;
        display.show(&progress)?;

        if let Some(result) = result(service, goal, &progress) {
            result?;
            return Ok(if progress.is_scheduled {
                let schedule = client
                    .service(service)
                    .await?
                    .summary
                    .schedule
                    .unwrap_or_default();
                format!("job scheduled: {}", next_run(&schedule, milliseconds_now()))
            } else if progress.job.is_some() {
                "job complete".to_owned()
            } else {
                format!("verify: Service {service} converged")
            });
        }
    }
    bail!(
        "lost the connection to the node while waiting for service {service}; see 'minicloud service ps {service}'"
    )
}

/// The final result, or `None` if the service is still making progress.
pub(crate) fn result(service: &str, goal: Goal, progress: &Progress) -> Option<anyhow::Result<()>> {
    if progress.removed {
        return Some(Err(anyhow!("service {service} was removed")));
    }
    if progress.is_paused() {
        return Some(Err(update_error(service, progress)));
    }

    if let Some(task) = progress.given_up.first()
        && progress.cannot_converge()
    {
        let reason = if task.error.is_empty() {
            task.state.to_string()
        } else {
            task.error.clone()
        };
        return Some(Err(anyhow!(
            "{} ended and is not restarted: {reason}; see 'minicloud service ps --no-trunc {service}'",
            task.name
        )));
    }

    if !progress.converged {
        return None;
    }
    let was_rolled_back = progress.update_state == Some(UpdateState::RollbackCompleted);
    if goal == Goal::NewVersion && was_rolled_back {
        return Some(Err(update_error(service, progress)));
    }
    Some(Ok(()))
}

/// An error such as `service web: update rolled back: task web.1 failed: exit code 3`.
fn update_error(service: &str, progress: &Progress) -> anyhow::Error {
    anyhow!(
        "service {service}: {}; see 'minicloud service ps --no-trunc {service}'",
        progress.update_message
    )
}

/// Waits until the tasks of a removed service have stopped. With `--detach`, this returns
/// immediately.
pub(crate) async fn wait_for_removal(
    client: &Client,
    service: &str,
    waiting: WaitFlags,
) -> anyhow::Result<()> {
    if waiting.detach {
        return Ok(());
    }
    tokio::select! {
        result = watch_removal(client, service, waiting) => result,
        () = interrupted() => Err(Interrupted::service(service).into()),
    }
}

async fn watch_removal(client: &Client, service: &str, waiting: WaitFlags) -> anyhow::Result<()> {
    let mut changes = match client.watch_service(service).await {
        Err(ClientError::Api {
            kind: ErrorKind::NotFound,
            ..
        }) => return Ok(()),
        other => other.with_context(|| {
            format!("service {service} is being removed, but its progress is unknown")
        })?,
    };

    let mut shown = None;
    while let Some(progress) = changes.next().await {
        let progress = progress?;
        if progress.removed {
            return Ok(());
        }

        let stopping = progress.stopping;
        if stopping > 0 && stopping == progress.unreachable {
            eprintln!("{}", unreachable_tasks(service, stopping));
            return Ok(());
        }
        if !waiting.quiet && stopping > 0 && shown != Some(stopping) {
            let noun = if stopping == 1 { "task" } else { "tasks" };
            eprintln!("{service}: waiting for {stopping} {noun} to stop");
            shown = Some(stopping);
        }
    }
    Ok(())
}

/// Explains why the command does not wait for tasks on a node that is down.
fn unreachable_tasks(service: &str, count: u32) -> String {
    let tasks = if count == 1 {
        "1 task is".to_owned()
    } else {
        format!("{count} tasks are")
    };
    format!(
        "{service}: {tasks} on a node that is down; the removal finishes when the node is back or is removed with 'minicloud node rm'"
    )
}

#[cfg(test)]
mod tests {
    use minicloud_client::types::ProgressTask;
    use minicloud_core::id::TaskId;
    use minicloud_core::task::TaskState;

    use super::*;

    #[test]
    fn waiting_ends_with_the_right_result() {
        let progress = Progress {
            desired: 2,
            running: 1,
            update_state: Some(UpdateState::Updating),
            ..Default::default()
        };
        let result = |progress: &Progress| super::result("web", Goal::NewVersion, progress);
        let error = |progress: &Progress| result(progress).unwrap().unwrap_err().to_string();

        assert!(result(&progress).is_none());
        let converged = Progress {
            converged: true,
            ..progress.clone()
        };
        assert!(result(&converged).unwrap().is_ok());

        let paused = Progress {
            update_state: Some(UpdateState::Paused),
            update_message: "update paused: task web.1 failed: boom".into(),
            ..progress.clone()
        };
        assert_eq!(
            error(&paused),
            "service web: update paused: task web.1 failed: boom; see 'minicloud service ps --no-trunc web'"
        );
        let scaled_to_0 = Progress {
            desired: 0,
            running: 0,
            converged: true,
            ..paused
        };
        assert!(result(&scaled_to_0).unwrap().is_ok());

        let rolled_back = Progress {
            update_state: Some(UpdateState::RollbackCompleted),
            update_message: "update rolled back: task web.1 failed: boom".into(),
            ..progress.clone()
        };
        assert!(
            result(&rolled_back).is_none(),
            "the tasks of the previous version are not all running yet"
        );
        let rolled_back = Progress {
            converged: true,
            ..rolled_back
        };
        assert_eq!(
            error(&rolled_back),
            "service web: update rolled back: task web.1 failed: boom; see 'minicloud service ps --no-trunc web'"
        );
        for goal in [Goal::PreviousVersion, Goal::ReplicaCount] {
            assert!(
                super::result("web", goal, &rolled_back).unwrap().is_ok(),
                "{goal:?} accepts any version"
            );
        }

        let task = ProgressTask {
            id: TaskId(1),
            slot: Some(1),
            name: "web.1".into(),
            state: TaskState::Failed,
            node: None,
            error: "exit code 7".into(),
        };
        let one_failed = Progress {
            given_up: vec![task.clone()],
            desired: 3,
            ..progress.clone()
        };
        assert!(
            result(&one_failed).is_none(),
            "another task may still start"
        );
        let hopeless = Progress {
            given_up: vec![task],
            ..progress.clone()
        };
        assert_eq!(
            error(&hopeless),
            "web.1 ended and is not restarted: exit code 7; see 'minicloud service ps --no-trunc web'"
        );

        let removed = Progress {
            removed: true,
            converged: true,
            ..progress
        };
        assert_eq!(error(&removed), "service web was removed");
    }
}
