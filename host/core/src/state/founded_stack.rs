//! Writes the records of stacks that a deployer has founded. `crate::access::Grants::may_deploy` is the rule.
use super::find::no_such;
use super::{ClusterState, RowKey, Writer};
use crate::access::Owner;
use crate::command::{Command, Outcome, Rejection};
use crate::state::Object;

impl Writer<'_> {
    /// Executes a command, and makes the user the founder of a stack to which it gives the first object.
    pub(super) fn command_of_user(&mut self, user: &str, command: &Command) -> Outcome {
        let state = &*self.state;
        let founded = state.stack_of_command(command).and_then(|new| {
            let founder = state.find_user(user).ok()?.grants.founder_for(state, new)?;
            Some((new.to_owned(), Owner::of(founder)))
        });
        let Some((stack, founder)) = founded else {
            return self.command(command);
        };

        // The record comes first, because the command checks what the stack may use.
        self.set_owner(Object::stack(&stack), founder);
        let outcome = self.command(command);
        self.end_if_empty(&stack);
        outcome
    }

    /// Gives stacks to the deployers of `founder`. A stack that is given to itself has no founder afterwards.
    pub(super) fn assign_stacks(
        &mut self,
        founder: &str,
        stacks: &[String],
    ) -> Result<(), Rejection> {
        for stack in stacks {
            if !self.state.is_in_use(stack) {
                return Err(no_such("stack", stack));
            }
            if stack != founder && self.state.is_granted(stack) {
                return Err(Rejection::Conflict(format!(
                    "stack '{stack}' has deployers of its own; add it to the list of a user with 'minicloud user update --stack'"
                )));
            }
        }

        let owner = Owner::of(self.state.lasting_stack(founder));
        for stack in stacks {
            match stack == founder {
                true => self.forget_founder(stack),
                false => self.set_owner(Object::stack(stack), owner.clone()),
            }
        }
        Ok(())
    }

    /// The next stack with this name can be another's.
    pub(super) fn end_if_empty(&mut self, stack: &str) {
        if self.state.founder_of(stack).is_some() && !self.state.is_in_use(stack) {
            self.forget_founder(stack);
        }
    }

    pub(super) fn forget_founder(&mut self, stack: &str) {
        if let Some(row) = self.state.owners.of(Object::stack(stack)) {
            self.remove(RowKey::Ownership(row.object));
        }
    }
}

impl ClusterState {
    /// Returns the founder of the stack, or else the stack. Images go there, because they outlive a founded stack.
    pub(super) fn lasting_stack<'a>(&'a self, stack: &'a str) -> &'a str {
        self.founder_of(stack).unwrap_or(stack)
    }
}
