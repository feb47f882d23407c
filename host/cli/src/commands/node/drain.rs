//! Waits until a drained node has no running tasks.
use std::time::{Duration, Instant};

use anyhow::bail;
use minicloud_client::Client;
use minicloud_client::types::TaskSummary;
use minicloud_core::task::TaskState;

use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::say;

/// Interval between checks of the tasks on the node.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// After this time without progress, check whether the remaining tasks can run on other nodes.
const STUCK_AFTER: Duration = Duration::from_secs(3);

/// Waits until the node has no running tasks, or until the user presses Ctrl-C.
pub(super) async fn wait(client: &Client, node: &str) -> anyhow::Result<()> {
    tokio::select! {
        drained = wait_until_drained(client, node) => drained,
        () = interrupted() => Err(Interrupted::node(node).into()),
    }
}

async fn wait_until_drained(client: &Client, node: &str) -> anyhow::Result<()> {
    let mut last_count = None;
    let mut changed_at = Instant::now();

    loop {
        let mut tasks = client.node_tasks(node).await?;
        tasks.retain(is_active);
        if tasks.is_empty() {
            say!("verify: Node {node} is drained");
            return Ok(());
        }

        let count = tasks.len();
        if last_count != Some(count) {
            let noun = if count == 1 { "task" } else { "tasks" };
            say!("overall progress: {count} {noun} left to move");
            last_count = Some(count);
            changed_at = Instant::now();
        }

        if changed_at.elapsed() > STUCK_AFTER
            && let Some((name, reason)) = stuck_task(&tasks, &client.tasks().await?)
        {
            bail!(
                "node {node} gets no new tasks, but {name} still runs there, because no other node can run it: {reason}"
            );
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// If none of the remaining tasks can move, returns the name of the first one and the reason.
///
/// A task cannot move while its replacement is pending with an error.
fn stuck_task(remaining: &[TaskSummary], all: &[TaskSummary]) -> Option<(String, String)> {
    let mut stuck = None;
    for task in remaining {
        let replacement = all.iter().find(|other| {
            other.service == task.service
                && other.name == task.name
                && other.current_state == TaskState::Pending
                && !other.error.is_empty()
        })?;
        stuck.get_or_insert_with(|| (task.name.clone(), replacement.error.clone()));
    }
    stuck
}

fn is_active(task: &TaskSummary) -> bool {
    (TaskState::Assigned..=TaskState::Running).contains(&task.current_state)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(name: &str, state: &str, error: &str) -> TaskSummary {
        let task = serde_json::json!({
            "id": "000000000001", "name": name, "slot": 1, "image": "web", "node": null, "desired_state": "running",
            "current_state": state, "error": error, "addresses": [], "service": "web", "since_ms": 0,
        });
        serde_json::from_value(task).unwrap()
    }

    #[test]
    fn a_drain_fails_if_none_of_the_remaining_tasks_can_move() {
        let remaining = [task("web.1", "running", ""), task("web.2", "running", "")];
        let pending = |name| task(name, "pending", "no suitable node (1 drained)");
        assert_eq!(
            stuck_task(&remaining, &[pending("web.1")]),
            None,
            "web.2 can still move"
        );

        let stuck = stuck_task(&remaining, &[pending("web.1"), pending("web.2")]);
        assert_eq!(
            stuck,
            Some((
                "web.1".to_owned(),
                "no suitable node (1 drained)".to_owned()
            ))
        );

        assert_eq!(
            stuck_task(
                &remaining,
                &[pending("web.1"), task("web.2", "pending", "")]
            ),
            None,
            "the scheduler has not tried to place web.2 yet"
        );
    }
}
