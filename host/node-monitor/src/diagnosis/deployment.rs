//! Deployments that take very long, or have left a stack between two versions.
use minicloud_client::types::Explanation;
use minicloud_core::deployment::{Deployment, DeploymentKind, DeploymentState};

use super::{Finding, Kind, Situation};
use crate::limits::DEPLOYMENT_DURATION_USUAL;
use crate::text::list;

impl Situation {
    pub(super) fn of_deployment(&self, row: &Deployment) -> Option<Finding> {
        let (stack, number) = (&row.stack, row.number);
        if !row.state.has_ended() && self.now.since(row.started_at) >= DEPLOYMENT_DURATION_USUAL {
            let names = Vec::from_iter(row.current_steps().map(|step| step.name.clone()));
            return Some(Finding::warning(
                Kind::DeploymentIncomplete,
                format!(
                    "Deployment {number} of {stack} began {} ago, and waits for {}.",
                    self.since(row.started_at),
                    list(names)
                ),
                format!("If it is stuck, end it with 'minicloud stack cancel {stack}'."),
            ));
        }

        // A deployment that was taken back has restored the same mixture.
        let mut later = self
            .state
            .deployments()
            .filter(|other| other.stack == *stack && other.number > number);
        let is_current = !later.any(|other| other.state != DeploymentState::TakenBack);
        if !row.is_partial() || !is_current || self.state.services_of_stack(stack).next().is_none()
        {
            return None;
        }
        Some(Finding::problem(
            Kind::DeploymentIncomplete,
            format!(
                "Deployment {number} of {stack} has failed halfway, so its services can have different versions."
            ),
            format!(
                "See 'minicloud stack history {stack} {number}'. Deploy again, or run 'minicloud stack rollback {stack}'."
            ),
        ))
    }

    pub(super) fn explain_stack(&self, stack: &str) -> Option<Explanation> {
        let history = self.state.history_of(stack);
        let last = history
            .last()
            .filter(|row| row.kind != DeploymentKind::Earlier)?;
        let (number, age, state) = (last.number, self.since(last.started_at), last.state);

        let sentences = vec![format!(
            "Deployment {number} of {stack} began {age} ago; its state is '{state}'."
        )];
        let findings = history.iter().filter_map(|row| self.of_deployment(row));
        Some(self.explanation("stack", stack, sentences, findings.collect()))
    }
}
