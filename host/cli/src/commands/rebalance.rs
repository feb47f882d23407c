//! `minicloud rebalance`: moves tasks from full nodes to empty ones, and waits for them.
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{self, PlannedMove};
use minicloud_core::filled;
use minicloud_core::limits::REBALANCE_MOVES_MAX;
use minicloud_core::task::TaskState;

use crate::format::render::table;
use crate::terminal::output::say;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Args, Debug)]
#[command(
    after_help = "Each new task runs before the old one stops. A task with volumes pauses for a moment.
'minicloud update --rebalance auto' lets the cluster do this by itself."
)]
pub struct Rebalance {
    /// Show the moves, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Exit immediately instead of waiting for the tasks to move
    #[arg(short, long, conflicts_with = "dry_run")]
    detach: bool,
}

impl Rebalance {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
        use types::Rebalance as Request;
        let moves = client
            .rebalance(&filled!(Request {
                dry_run: self.dry_run
            }))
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
    let names = BTreeSet::from_iter(moves.iter().map(|planned| &planned.task));
    loop {
        let mut tasks = client.tasks().await?;
        tasks.retain(|task| names.contains(&task.name));
        let is_moving = |task: &types::TaskSummary| {
            let is_starting = task.current_state < TaskState::Running && task.error.is_empty();
            task.destination.is_some() || (task.desired_state == TaskState::Running && is_starting)
        };

        if !tasks.iter().any(is_moving) {
            let running = tasks
                .iter()
                .filter(|task| task.current_state == TaskState::Running);
            let places = BTreeSet::from_iter(running.map(|task| (&task.name, task.node.as_ref())));
            let left = moves
                .iter()
                .filter(|planned| !places.contains(&(&planned.task, Some(&planned.to))));
            return Ok(left.map(|planned| planned.task.as_str()).collect());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
