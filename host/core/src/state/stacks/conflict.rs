//! What goes wrong between stacks whose names overlap: objects that both claim, and services that mean an object
//! of their own stack, but would get one of the other.
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::access::names::{is_ambiguous, is_named_after, stack_label};
use crate::access::{ObjectKey, ObjectKind, Owner};
use crate::id::ServiceId;
use crate::spec::ServiceSpec;
use crate::state::{ClusterState, Object, Volume};

/// An object that some deployers cannot use, although it is named after their stack.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct StackConflict {
    pub kind: ObjectKind,
    pub name: String,
    /// The stack to which the object belongs. It is absent if the cluster could not decide.
    pub stack: Option<String>,
    /// The other stacks that have a claim.
    pub rivals: Vec<String>,
    /// The deployers of these stacks who have no access.
    pub users: Vec<String>,
}

impl ClusterState {
    /// Returns the conflicts that no administrator has settled, sorted by name.
    pub fn stack_conflicts(&self) -> Vec<StackConflict> {
        if self.users.values().all(|row| row.grants.stacks.is_empty()) {
            return Vec::new();
        }

        let mut objects = Vec::from_iter(self.objects().filter(|object| self.is_listed(*object)));
        if !self.records_owners() {
            objects.extend(self.ambiguous_images().into_iter().map(Object::image));
        }

        let mut conflicts = Vec::new();
        for object in objects {
            let owner = self.owner_of(object, &[]);
            let users = self.excluded_by(&owner);
            if !users.is_empty() {
                conflicts.push(StackConflict {
                    kind: object.kind,
                    name: object.name.to_owned(),
                    stack: owner.stack,
                    rivals: owner.rivals.into_iter().collect(),
                    users: users.into_iter().collect(),
                });
            }
        }
        conflicts.sort_by(|a, b| (&a.name, a.kind).cmp(&(&b.name, b.kind)));
        conflicts
    }

    /// Returns a sentence for each object that the service could take for one of its own stack.
    pub fn foreign_uses(&self, spec: &ServiceSpec) -> Vec<String> {
        let Some(stack) = self.stack_of_spec(spec) else {
            return Vec::new();
        };

        let mut sentences = Vec::new();
        for object in self.used_by(spec) {
            if let Some(owner) = self.other_owner(object, stack)
                && !self.has_same_deployers(owner, stack)
            {
                sentences.push(not_of(object, owner, stack));
            }
        }
        sentences
    }

    /// Returns the names of the services that use the object, although they are not of its stack.
    pub fn foreign_users(&self, kind: ObjectKind, name: &str) -> Vec<&str> {
        let Some(object) = self.object_named(kind, name) else {
            return Vec::new();
        };

        let stack = self.owner_of(object, &[]).stack;
        let users = self.services.values().filter(|row| {
            self.uses(row, object) && self.owner_of(Object::service(row), &[]).stack != stack
        });
        users.map(|row| row.spec.name.as_str()).collect()
    }

    /// Returns the stack to which the service belongs once it has this spec.
    pub(crate) fn stack_of_spec<'a>(&'a self, spec: &'a ServiceSpec) -> Option<&'a str> {
        let label = stack_label(&spec.labels);
        let existing = self.service_named(&spec.name);
        let existing = existing.map(|row| Object::service(row));
        let unchanged = existing.filter(|old| label.is_none() || old.label() == label);

        match unchanged.and_then(|old| self.owners.of(old)) {
            Some(row) => row.owner.stack.as_deref(),
            None => label.or_else(|| self.stack_by_name(&spec.name, &[])),
        }
    }

    /// Returns why a service of the stack must not begin to use the object.
    ///
    /// An administrator may share objects between stacks. But a deployer must not be able to prepare an object that
    /// another stack takes for its own. A volume is refused in both directions, because a mount can name one before
    /// it exists.
    pub(crate) fn refusal_of_use(&self, object: Object, stack: &str) -> Option<String> {
        let owner = self.other_owner(object, stack)?;
        let is_refused = match (object.kind, &owner.stack) {
            (ObjectKind::Volume, _) => !owner.mounted_by.contains(stack),
            (_, Some(other)) => is_named_after(stack, other) && self.is_granted(other),
            (_, None) => false,
        };
        if !is_refused || self.has_same_deployers(owner, stack) {
            return None;
        }

        let Object { kind, name, .. } = object;
        Some(format!(
            "{}; use another name, or let an administrator run 'minicloud user assign {stack} {kind} {name}'",
            not_of(object, owner, stack)
        ))
    }

    /// Returns why a task of the service must not mount the volume.
    pub(crate) fn refusal_of_mount(&self, service: ServiceId, volume: &Volume) -> Option<String> {
        let stack = self.owners.stack_of(ObjectKey::Service(service))?;
        self.refusal_of_use(Object::volume(volume), stack)
    }

    /// Returns the recorded owner of an object that is named after the stack, but does not belong to it.
    pub(crate) fn other_owner(&self, object: Object, stack: &str) -> Option<&Owner> {
        let owner = &self.owners.of(object)?.owner;
        (is_named_after(object.name, stack) && !owner.is(stack)).then_some(owner)
    }

    /// Returns the deployers of a rival who do not own the object.
    pub(crate) fn excluded_by(&self, owner: &Owner) -> BTreeSet<String> {
        let excluded = self.users.values().filter(|user| {
            owner.rivals.iter().any(|rival| user.grants.lists(rival))
                && !owner.admits(|stack| user.grants.has_stack(self, stack))
        });
        excluded.map(|user| user.name.clone()).collect()
    }

    fn has_same_deployers(&self, owner: &Owner, stack: &str) -> bool {
        let mut grants = self.users.values().map(|user| &user.grants);
        grants.all(|grants| {
            grants.is_administrator()
                || grants.has_stack(self, stack) == owner.admits(|own| grants.has_stack(self, own))
        })
    }

    /// Leaves out what is about to go, what follows its volume, and what cannot have rivals.
    fn is_listed(&self, object: Object) -> bool {
        let is_going = match object.key {
            Some(ObjectKey::Service(id)) => self.services.get(&id).is_some_and(|row| row.removing),
            Some(ObjectKey::Volume(id)) => {
                let row = self.volumes.get(&id);
                row.is_some_and(|row| row.removing || row.deletion().is_some())
            }
            _ => false,
        };
        let can_have_rivals = match self.owners.of(object) {
            Some(row) => !row.owner.rivals.is_empty(),
            None => {
                !self.records_owners() && (is_ambiguous(object.name) || object.label().is_some())
            }
        };
        can_have_rivals && !is_going && self.origin_of(object).is_none()
    }
}

fn not_of(object: Object, owner: &Owner, stack: &str) -> String {
    let Object { kind, name, .. } = object;
    format!("{kind} '{name}' {}, not to '{stack}'", owner.belonging())
}
