//! `minicloud rebalance`: moves tasks from full nodes to empty ones, and waits for them.
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{self, PlannedMove};
use minicloud_core::limits::REBALANCE_MOVES_MAX;
use minicloud_core::task::TaskState;

use crate::format::render::table;
use crate::terminal::output::say;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A slot has no live task between the end of the old one and the next plan. A move has therefore failed only after
/// this many polls without progress.
const QUIET_POLLS_MAX: u32 = 8;

#[derive(Args, Debug)]
#[command(
    after_help = "Each new task runs before the old one stops. A task with volumes pauses for a moment.
'minicloud update --rebalance auto' lets the cluster do this by itself."
)]
pub(super) struct Rebalance {
    /// Show the moves, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Exit immediately instead of waiting for the tasks to move
    #[arg(short, long, conflicts_with = "dry_run")]
    detach: bool,
}

impl Rebalance {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        use types::Rebalance as Request;
        let moves = client
            .rebalance(&Request {
                dry_run: self.dry_run,
            })
            .await?;
        if moves.is_empty() {
            say!("No move would make the load more even.");
            return Ok(());
        }

        let cells = |row: &PlannedMove| {
            vec![
                row.task.clone(),
                row.from.clone(),
                row.to.clone(),
                row.volumes.join(", "),
            ]
        };
        say!(
            "{}",
            table(
                &["TASK", "FROM", "TO", "VOLUMES"],
                moves.iter().map(cells).collect()
            )
        );
        if moves.len() == REBALANCE_MOVES_MAX {
            say!("One command moves at most {REBALANCE_MOVES_MAX} tasks; run it again afterwards.");
        }
        if self.dry_run || self.detach {
            return Ok(());
        }

        if let Some(task) = wait(client, &moves).await?.first() {
            bail!("task {task} has not moved; see 'minicloud why {task}'");
        }
        say!("All tasks have moved.");
        Ok(())
    }
}

/// Returns the tasks that do not run at their destination in the end.
async fn wait<'a>(client: &Client, moves: &'a [PlannedMove]) -> anyhow::Result<Vec<&'a str>> {
    let mut watch = Watch::default();
    loop {
        let tasks = client.tasks().await?;
        if let Some(left) = watch.left_behind(moves, &Vec::from_iter(tasks.iter().map(Seen::of))) {
            return Ok(left);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[derive(Default)]
struct Watch {
    quiet_polls: u32,
}

/// What a poll shows of a task.
#[derive(Clone, Copy)]
struct Seen<'a> {
    name: &'a str,
    node: Option<&'a str>,
    desired: TaskState,
    current: TaskState,
    has_destination: bool,
    has_error: bool,
}

impl Watch {
    /// Returns `None` while a move can still succeed.
    fn left_behind<'a>(
        &mut self,
        moves: &'a [PlannedMove],
        tasks: &[Seen<'_>],
    ) -> Option<Vec<&'a str>> {
        let (mut left, mut is_moving) = (Vec::new(), false);
        for planned in moves {
            let slot = Vec::from_iter(tasks.iter().filter(|task| task.name == planned.task));
            is_moving |= is_changing(&slot);

            let has_arrived = |task: &&Seen<'_>| {
                task.current == TaskState::Running && task.node == Some(&planned.to)
            };
            if !slot.iter().any(has_arrived) {
                left.push(planned.task.as_str());
            }
        }

        self.quiet_polls = if is_moving { 0 } else { self.quiet_polls + 1 };
        let is_over = !is_moving && (left.is_empty() || self.quiet_polls >= QUIET_POLLS_MAX);
        is_over.then_some(left)
    }
}

/// A task that stops before its replacement starts can need its whole grace period for that.
fn is_changing(slot: &[&Seen<'_>]) -> bool {
    let has_successor = slot.iter().any(|task| task.desired == TaskState::Running);
    slot.iter().any(|task| {
        let is_starting = task.desired == TaskState::Running
            && task.current < TaskState::Running
            && !task.has_error;
        let is_stopping = task.desired > TaskState::Running && task.current == TaskState::Running;
        task.has_destination || is_starting || (is_stopping && !has_successor)
    })
}

impl Seen<'_> {
    fn of(task: &types::TaskSummary) -> Seen<'_> {
        Seen {
            name: &task.name,
            node: task.node.as_deref(),
            desired: task.desired_state,
            current: task.current_state,
            has_destination: task.destination.is_some(),
            has_error: !task.error.is_empty(),
        }
    }
}

#[cfg(test)]
mod tests {
    use TaskState::{Running, Shutdown};

    use super::*;

    #[test]
    fn a_move_has_not_failed_while_its_task_stops_or_waits_for_its_replacement() {
        let moves = [PlannedMove {
            task: "db.1".to_owned(),
            to: "node2".to_owned(),
            ..PlannedMove::default()
        }];
        let task = |node, desired, current| Seen {
            name: "db.1",
            node: Some(node),
            desired,
            current,
            has_destination: false,
            has_error: false,
        };
        let (stopping, stopped) = (
            task("node1", Shutdown, Running),
            task("node1", Shutdown, Shutdown),
        );

        let mut watch = Watch::default();
        for _ in 0..2 * QUIET_POLLS_MAX {
            assert_eq!(watch.left_behind(&moves, &[stopping]), None);
        }
        assert_eq!(watch.left_behind(&moves, &[stopped]), None);
        assert_eq!(
            watch.left_behind(&moves, &[stopped, task("node2", Running, Running)]),
            Some(vec![])
        );

        let (mut watch, stayed) = (Watch::default(), [task("node1", Running, Running)]);
        let verdict = (0..QUIET_POLLS_MAX).find_map(|_| watch.left_behind(&moves, &stayed));
        assert_eq!(verdict, Some(vec!["db.1"]));
    }
}
