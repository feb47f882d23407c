//! The events of deployments. They belong to the cluster, and have the name of the stack.
use crate::deployment::{DeploymentKind, DeploymentState};
use crate::id::DeploymentId;

use super::{Recorder, Subject};

impl Recorder<'_> {
    pub(super) fn deployment(&mut self, id: DeploymentId) {
        let (before, after) = (self.before, self.after);
        let old = before.deployment(id).map(|row| row.state);
        let Some(row) = after
            .deployment(id)
            .filter(|row| row.kind != DeploymentKind::Earlier)
        else {
            return;
        };

        let ended = match row.state {
            state if Some(state) == old => None,
            DeploymentState::Running | DeploymentState::TakingBack => None,
            DeploymentState::Succeeded => Some("deployment_succeeded"),
            DeploymentState::TakenBack => Some("deployment_taken_back"),
            DeploymentState::Failed => Some("deployment_failed"),
            DeploymentState::Replaced => Some("deployment_replaced"),
        };
        let started = old.is_none().then_some("deployment_started");
        for action in started.into_iter().chain(ended) {
            self.add(Subject::Cluster, action, id, &row.stack).detail =
                format!("deployment {}", row.number);
        }
    }
}
