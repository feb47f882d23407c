//! Records in the state whether the disk of a node works.
use minicloud_core::command::Command;
use minicloud_core::id::NodeId;
use minicloud_core::spec::DiskProblem;
use minicloud_core::state::ClusterState;
use tokio::time::sleep;
use tracing::debug;

use super::Dispatcher;
use crate::limits::DISK_PROBE_INTERVAL;

impl Dispatcher {
    /// Runs beside the session, because the log can be on the disk that hangs, and heartbeats must not wait for it.
    /// Never returns: the proposal of an earlier session can still take effect.
    pub(super) async fn record_disk(&self, node: NodeId, problem: Option<DiskProblem>) {
        loop {
            let command = correction(&self.replicated.state(), node, problem);
            if let Some(command) = command
                && let Err(error) = self.replicated.propose(command).await
            {
                debug!(%node, %error, "cannot record the state of the disk of a node");
            }
            sleep(DISK_PROBE_INTERVAL).await;
        }
    }
}

/// Older managers would drop the problem, and their states would differ from the others.
fn correction(state: &ClusterState, node: NodeId, problem: Option<DiskProblem>) -> Option<Command> {
    let row = state.nodes.get(&node)?;
    if row.description.disk_problem == problem || state.awaits_upgrade() {
        return None;
    }

    let mut description = row.description.clone();
    description.disk_problem = problem;
    Some(Command::DescribeNode {
        node,
        hostname: row.hostname.clone(),
        address: row.address,
        description,
    })
}
