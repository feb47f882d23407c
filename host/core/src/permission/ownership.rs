//! Decides whether an object or a name is in the stacks of a user.
use crate::access::names::{is_named_after, stack_label};
use crate::access::{Grants, ObjectKind};
use crate::spec::Labels;
use crate::state::{ClusterState, Object};

impl Grants {
    /// Whether the user owns the objects of the stack.
    pub fn has_stack(&self, state: &ClusterState, stack: &str) -> bool {
        if let Some(preview) = state.preview_named(stack) {
            return self.owns_preview(state, preview);
        }
        if self.is_administrator() || self.lists(stack) {
            return true;
        }
        match state.records_owners() {
            true => state.founder_of(stack).is_some_and(|own| self.lists(own)),
            false => state.inherits(self, stack),
        }
    }

    /// Whether the user has the stack, or may found it.
    pub fn may_deploy(&self, state: &ClusterState, stack: &str) -> bool {
        self.has_stack(state, stack) || self.founder_for(state, stack).is_some()
    }

    pub fn owns_object(&self, state: &ClusterState, object: Object) -> bool {
        if self.is_administrator() || self.stacks.is_empty() {
            return self.is_administrator();
        }
        let owner = state.owner_of(object, &self.stacks);
        owner.admits(|stack| self.has_stack(state, stack))
    }

    /// Like [`Grants::owns_object`]. The error is the message for the user.
    pub fn check_object(&self, state: &ClusterState, object: Object) -> Result<(), String> {
        if self.owns_object(state, object) {
            return Ok(());
        }

        let Object { kind, name, .. } = object;
        self.check_owns(&kind.to_string(), name)?;
        Err(format!(
            "{kind} '{name:.100}' is not in your stacks: it {}; use another name, or ask an administrator",
            state.owner_of(object, &self.stacks).belonging()
        ))
    }

    /// Checks that the object with this name is the user's, or would be if it were created with these labels.
    pub fn check_name(
        &self,
        state: &ClusterState,
        kind: ObjectKind,
        name: &str,
        labels: &Labels,
    ) -> Result<(), String> {
        match state.object_named(kind, name) {
            Some(existing) => self.check_object(state, existing),
            None => self.check_free_name(state, kind, name, stack_label(labels)),
        }
    }

    /// `stack` is the one to which the new object would belong whatever its name is.
    pub(super) fn check_free_name(
        &self,
        state: &ClusterState,
        kind: ObjectKind,
        name: &str,
        stack: Option<&str>,
    ) -> Result<(), String> {
        if state
            .preview_of(name)
            .is_some_and(|it| self.owns_preview(state, it))
        {
            return Ok(());
        }
        self.check_owns(&kind.to_string(), name)?;
        if stack.is_some_and(|stack| is_named_after(name, stack) && self.may_deploy(state, stack)) {
            return Ok(());
        }

        match state.stack_by_name(name, &self.stacks) {
            Some(other) if !self.has_stack(state, other) => Err(format!(
                "{kind} '{name:.100}' is not in your stacks: names such as {other}_* are for stack '{other}'; use another name"
            )),
            _ => Ok(()),
        }
    }

    /// Whether a new object with this name and without labels would be the user's.
    pub fn has_names_like(&self, state: &ClusterState, name: &str) -> bool {
        self.check_free_name(state, ObjectKind::default(), name, None)
            .is_ok()
    }
}
