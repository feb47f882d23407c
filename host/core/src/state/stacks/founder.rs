//! The stacks that deployers have founded, besides those that were granted to them.
//!
//! A deployer of `shop` may found `shop_preview` while that stack has no deployer and no object. A record then gives
//! it to the deployers of `shop`, until its last object is removed, or until it is granted to a user.
use crate::access::Grants;
use crate::access::grants::is_stack;
use crate::access::names::stack_label;
use crate::automation::AutomationCommand;
use crate::command::Command;
use crate::copies::CopiesCommand;
use crate::deployment::DeploymentCommand;
use crate::state::{ClusterState, Object};

impl Grants {
    /// Returns the stack of the user that would be the founder of a new one.
    pub(crate) fn founder_for<'a>(&self, state: &'a ClusterState, new: &'a str) -> Option<&'a str> {
        if !state.records_owners() || !is_stack(new) || state.has_stack(new) {
            return None;
        }
        let nearest = state.stack_by_name(new, &self.stacks);
        let nearest = nearest.filter(|_| !state.owners.has_images(new))?;
        Some(state.founder_of(nearest).unwrap_or(nearest)).filter(|own| self.lists(own))
    }
}

impl ClusterState {
    /// Whether some deployer has this stack in its list.
    pub fn is_granted(&self, stack: &str) -> bool {
        self.users.values().any(|user| user.grants.lists(stack))
    }

    /// Returns the stacks that the user has besides those in its list.
    pub fn founded_stacks<'a>(&'a self, grants: &'a Grants) -> impl Iterator<Item = &'a str> {
        let founded = self.owners.founded();
        founded.filter(|stack| self.founder_of(stack).is_some_and(|own| grants.lists(own)))
    }

    /// Returns the stack whose deployers have this one too.
    pub fn founder_of(&self, stack: &str) -> Option<&str> {
        self.owners.of(Object::stack(stack))?.owner.stack.as_deref()
    }

    /// Whether the stack has a deployer or an object.
    pub(crate) fn has_stack(&self, stack: &str) -> bool {
        self.is_in_use(stack) || self.is_granted(stack)
    }

    /// Whether the stack has an object or a history, or is a preview.
    pub(crate) fn is_in_use(&self, stack: &str) -> bool {
        self.preview_named(stack).is_some()
            || self.owners.has_objects(stack)
            || self.deployments().any(|row| row.stack == stack)
    }

    /// Returns the stack in which the command would put an object because of its label.
    pub(crate) fn stack_of_command<'a>(&'a self, command: &'a Command) -> Option<&'a str> {
        stack_label(match command {
            Command::CreateService { spec, .. } | Command::UpdateService { spec, .. } => {
                &spec.labels
            }
            Command::RollbackService { id, .. } => {
                &self.services.get(id)?.previous_spec.as_ref()?.labels
            }
            Command::CreateNetwork { spec, .. } => &spec.labels,
            Command::CreateVolume { spec, .. } => &spec.labels,
            Command::ChangeCopies(CopiesCommand::BeginFill(fill)) => &fill.labels,
            Command::CreateFile { spec, .. } => &spec.labels,
            Command::LabelFile { labels, .. } => labels,
            Command::Automate(AutomationCommand::Deploy(command)) => match &**command {
                DeploymentCommand::Begin(row) => return Some(&row.stack),
                _ => return None,
            },
            _ => return None,
        })
    }
}
