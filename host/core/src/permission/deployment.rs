//! Decides whether a deployer may start, cancel or forget a deployment.
use crate::access::Grants;
use crate::command::Command;
use crate::deployment::{Deployment, DeploymentCommand};
use crate::state::ClusterState;

impl Grants {
    /// Checks that the user may deploy the stack. The error is the message for the user.
    pub fn check_deploys(&self, state: &ClusterState, stack: &str) -> Result<(), String> {
        if self.may_deploy(state, stack) {
            return Ok(());
        }
        Err(format!(
            "stack '{stack:.100}' is not in your stacks; ask an administrator to add it with 'minicloud user update --stack'"
        ))
    }

    pub(super) fn check_deployment(
        &self,
        state: &ClusterState,
        command: &DeploymentCommand,
    ) -> Result<(), String> {
        match command {
            DeploymentCommand::Begin(row) => self.check_steps(state, row),
            DeploymentCommand::Forget { stack } => self.check_deploys(state, stack),
            DeploymentCommand::Cancel { id, .. } => {
                let row = state.deployment(*id);
                row.map_or(Ok(()), |row| self.check_deploys(state, &row.stack))
            }
            _ => Err("only the leader can make this change".to_owned()),
        }
    }

    /// The user must be allowed to do everything that the cluster will do in its name.
    fn check_steps(&self, state: &ClusterState, row: &Deployment) -> Result<(), String> {
        self.check_deploys(state, &row.stack)?;
        // `check_spec` leaves the services of a preview to its rules. They cover no scrub, and end with the preview.
        let check_outside = |name: &str, own: &str| match state.preview_of(name) {
            Some(preview) if preview.stack != own => Err(format!(
                "the name '{name:.100}' belongs to the preview {}; choose another one",
                preview.stack
            )),
            _ => Ok(()),
        };
        for spec in row.scrub.iter().filter_map(|step| step.spec.as_ref()) {
            check_outside(&spec.name, "")?;
            self.check_spec(state, spec)?;
        }
        for step in &row.steps {
            if let Some(service) = state.service_named(&step.name) {
                self.check(state, &Command::RemoveService { id: service.id })?;
            }
            if let Some(spec) = &step.spec {
                check_outside(&spec.name, &row.stack)?;
                self.check_spec(state, spec)?;
            }
        }
        Ok(())
    }
}
