//! Counts the failed tasks of a service during a wait, and decides when to give up.
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use anyhow::bail;
use minicloud_client::Client;
use minicloud_client::types::TaskSummary;
use minicloud_compose::Condition;
use minicloud_core::id::TaskId;
use minicloud_core::task::{Health, TaskState};

use super::POLL_INTERVAL;
use crate::format::render::one_line;

/// Give up after this many failed tasks in one slot.
const FAILURES_MAX: usize = 3;
/// The same for a service that must complete. It may fail more often, for example until a service
/// that it needs is ready.
const COMPLETION_FAILURES_MAX: usize = 10;

/// The tasks that have ended since the wait began, by the name of their slot.
///
/// A service with a restart policy may recover, so a single failure does not count. This gives up
/// after [`FAILURES_MAX`] failures in one slot, or [`COMPLETION_FAILURES_MAX`] if the service must
/// complete.
pub(super) struct Failures {
    /// Tasks that had already ended, or were about to, when the wait began.
    ignored: BTreeSet<TaskId>,
    failed: BTreeMap<String, BTreeSet<TaskId>>,
    completed: BTreeSet<String>,
    checked_at: Instant,
}

impl Failures {
    pub(super) async fn since_now(client: &Client, service: &str) -> anyhow::Result<Failures> {
        let mut ignored = BTreeSet::new();
        for task in client.service_tasks(service).await? {
            let is_ending = task.current_state.is_final()
                || task.desired_state >= TaskState::Shutdown
                || task.health == Some(Health::Unhealthy);
            if is_ending {
                ignored.insert(task.id);
            }
        }
        Ok(Failures {
            ignored,
            failed: BTreeMap::new(),
            completed: BTreeSet::new(),
            checked_at: Instant::now(),
        })
    }

    /// Whether the service must complete and every slot has completed at least once. A slot counts
    /// even if its task is restarted. Fails if tasks have failed too often.
    pub(super) async fn check(
        &mut self,
        client: &Client,
        service: &str,
        until: Condition,
    ) -> anyhow::Result<bool> {
        if self.checked_at.elapsed() < POLL_INTERVAL {
            return Ok(false);
        }
        self.checked_at = Instant::now();

        let tasks = client.service_tasks(service).await?;
        self.add(&tasks, until)?;

        let all_completed = tasks.iter().all(|task| self.completed.contains(&task.name));
        Ok(until == Condition::Completed && !tasks.is_empty() && all_completed)
    }

    fn add(&mut self, tasks: &[TaskSummary], until: Condition) -> anyhow::Result<()> {
        for task in tasks {
            if self.ignored.contains(&task.id) {
                continue;
            }
            if until == Condition::Healthy && task.health == Some(Health::Unhealthy) {
                bail!("{} is unhealthy: {}", task.name, error(task));
            }

            match task.current_state {
                TaskState::Complete => {
                    self.completed.insert(task.name.clone());
                }
                TaskState::Failed | TaskState::Rejected => {
                    let failed = self.failed.entry(task.name.clone()).or_default();
                    failed.insert(task.id);
                    let max = if until == Condition::Completed {
                        COMPLETION_FAILURES_MAX
                    } else {
                        FAILURES_MAX
                    };
                    if failed.len() >= max {
                        bail!("{} failed {max} times: {}", task.name, error(task));
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}

fn error(task: &TaskSummary) -> String {
    if task.error.is_empty() {
        task.current_state.to_string()
    } else {
        one_line(&task.error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(id: u64, state: TaskState, error: &str) -> TaskSummary {
        TaskSummary {
            id: TaskId(id),
            name: "shop_db.1".into(),
            slot: Some(1),
            image: "db".into(),
            node: None,
            desired_state: TaskState::Running,
            current_state: state,
            error: error.into(),
            addresses: Vec::new(),
            networks: BTreeMap::new(),
            node_id: None,
            ports: Vec::new(),
            service: "shop_db".into(),
            since_ms: Default::default(),
            exit_code: None,
            health: None,
            backtrace: String::new(),
            is_sleeping: false,
            destination: None,
        }
    }

    fn failures() -> Failures {
        Failures {
            ignored: BTreeSet::from([TaskId(7)]),
            failed: BTreeMap::new(),
            completed: BTreeSet::new(),
            checked_at: Instant::now(),
        }
    }

    #[test]
    fn three_new_failures_in_a_slot_are_too_many() {
        let mut failures = failures();
        let failed = |id| task(id, TaskState::Failed, "exit code 1");
        failures
            .add(&[failed(7), failed(8)], Condition::Started)
            .unwrap();
        failures
            .add(&[failed(7), failed(8), failed(9)], Condition::Started)
            .unwrap();
        let error = failures
            .add(&[failed(9), failed(10)], Condition::Started)
            .unwrap_err()
            .to_string();
        assert_eq!(error, "shop_db.1 failed 3 times: exit code 1");
    }

    #[test]
    fn a_task_that_must_complete_may_fail_several_times() {
        let mut failures = failures();
        for id in 10..15 {
            failures
                .add(
                    &[task(id, TaskState::Failed, "exit code 1")],
                    Condition::Completed,
                )
                .unwrap();
        }
        assert!(failures.completed.is_empty());
        failures
            .add(&[task(15, TaskState::Complete, "")], Condition::Completed)
            .unwrap();
        assert!(failures.completed.contains("shop_db.1"));
    }

    #[test]
    fn one_unhealthy_task_is_a_failure_if_it_must_be_healthy() {
        let unhealthy = TaskSummary {
            health: Some(Health::Unhealthy),
            ..task(8, TaskState::Failed, "status 500")
        };
        failures()
            .add(std::slice::from_ref(&unhealthy), Condition::Started)
            .unwrap();
        let error = failures()
            .add(&[unhealthy], Condition::Healthy)
            .unwrap_err()
            .to_string();
        assert_eq!(error, "shop_db.1 is unhealthy: status 500");
    }
}
