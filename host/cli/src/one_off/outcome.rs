//! Maps the end of a task to an exit code, as `docker run` does.
use minicloud_client::types::TaskSummary;
use minicloud_core::task::TaskState;

use crate::terminal::exit::Exit;

/// The task did not run, or its end is unknown.
pub(super) const NOT_RUN: u8 = 125;
/// The task trapped, which corresponds to SIGABRT: 128 + 6.
const TRAPPED: u8 = 134;
/// The task was stopped, but not by this command. This corresponds to SIGTERM: 128 + 15.
const STOPPED: u8 = 143;

/// The exit code as an error, or `Ok` if the task completed successfully.
///
/// If this program stopped the task because of a signal, `stopped` is the exit code for that
/// signal.
pub(super) fn of(
    service: &str,
    task: Option<&TaskSummary>,
    stopped: Option<u8>,
) -> anyhow::Result<()> {
    match exit(service, task, stopped) {
        None => Ok(()),
        Some(exit) => Err(exit.into()),
    }
}

fn exit(service: &str, task: Option<&TaskSummary>, stopped: Option<u8>) -> Option<Exit> {
    let Some(task) = task else {
        return Some(match stopped {
            Some(code) => Exit { code, reason: None },
            None => Exit::new(NOT_RUN, format!("service {service} had no task")),
        });
    };

    match (task.current_state, task.exit_code) {
        (TaskState::Complete, _) => None,
        // A code that does not fit into a byte still means failure.
        (TaskState::Failed, Some(code)) => Some(Exit {
            code: u8::try_from(code).unwrap_or(1),
            reason: None,
        }),
        (TaskState::Failed, None) => Some(Exit::new(TRAPPED, reason(task, "the task failed"))),
        (TaskState::Rejected, _) => Some(Exit::new(NOT_RUN, reason(task, "the task was rejected"))),
        (TaskState::Shutdown, _) | (_, None) if stopped.is_some() => {
            stopped.map(|code| Exit { code, reason: None })
        }
        (TaskState::Shutdown, _) => Some(Exit::new(STOPPED, reason(task, "the task was stopped"))),
        _ => {
            let node = task.node.as_deref().unwrap_or("its node");
            let default = format!("{node} was lost while the task was running");
            Some(Exit::new(NOT_RUN, reason(task, &default)))
        }
    }
}

/// The name of the task with its error, such as `hello-x7k2p9.1: trap: unreachable`. If the task
/// has no error, `default` takes its place.
fn reason(task: &TaskSummary, default: &str) -> String {
    let reason = if task.error.is_empty() {
        default
    } else {
        &task.error
    };
    format!("{}: {reason}", task.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(state: TaskState, exit_code: Option<i32>, error: &str) -> TaskSummary {
        serde_json::from_value(serde_json::json!({
            "id": "000000000001", "name": "hello.1", "slot": 1, "image": "hello", "node": "node2", "desired_state": "complete",
            "current_state": state, "error": error, "addresses": [], "service": "hello", "since_ms": 0, "exit_code": exit_code,
        }))
        .unwrap()
    }

    fn exit_of(task: Option<TaskSummary>, stopped: Option<u8>) -> (u8, String) {
        exit("hello", task.as_ref(), stopped).map_or_else(Default::default, |exit| {
            (exit.code, exit.reason.unwrap_or_default())
        })
    }

    #[test]
    fn each_end_has_its_exit_code() {
        let silent = |code: u8| (code, String::new());
        assert_eq!(
            exit_of(Some(task(TaskState::Complete, Some(0), "")), None),
            silent(0)
        );
        assert_eq!(
            exit_of(Some(task(TaskState::Failed, Some(3), "exit code 3")), None),
            silent(3)
        );
        assert_eq!(
            exit_of(
                Some(task(TaskState::Failed, Some(-1), "exit code -1")),
                None
            ),
            silent(1)
        );

        assert_eq!(
            exit_of(Some(task(TaskState::Failed, None, "unreachable")), None),
            (134, "hello.1: unreachable".into())
        );
        assert_eq!(
            exit_of(Some(task(TaskState::Rejected, None, "no image")), None),
            (125, "hello.1: no image".into())
        );

        assert_eq!(
            exit_of(Some(task(TaskState::Shutdown, None, "")), Some(130)),
            silent(130)
        );
        assert_eq!(
            exit_of(Some(task(TaskState::Shutdown, None, "")), None),
            (143, "hello.1: the task was stopped".into())
        );

        assert_eq!(
            exit_of(Some(task(TaskState::Running, None, "")), None),
            (
                125,
                "hello.1: node2 was lost while the task was running".into()
            )
        );
        assert_eq!(
            exit_of(None, None),
            (125, "service hello had no task".into())
        );
        assert_eq!(exit_of(None, Some(130)), silent(130));

        // A task that ended before it was stopped keeps its own exit code.
        assert_eq!(
            exit_of(
                Some(task(TaskState::Failed, Some(3), "exit code 3")),
                Some(130)
            ),
            silent(3)
        );
    }
}
