//! Infers the stack of an object in a cluster below version 0.5, which has no records.
//!
//! There, a deployer of `shop` has owned every name `shop_*`. The result never gives more than that. Managers use
//! it for requests until the version is raised, and `apply` then writes it down, so it must not change.
//!
//! If several stacks fit a name, the evidence is the label, then the creator in the audit log, and then the
//! services that use the object. If that does not decide, an administrator must.
use std::collections::BTreeSet;

use crate::access::grants::is_stack;
use crate::access::names::{fixed_start, is_ambiguous, is_named_after, mount_source, prefixes};
use crate::access::{AuditEntry, AuditOutcome, Grants, ObjectKind, Owner};
use crate::spec::has_placeholder;
use crate::state::{ClusterState, Object, Service};

const IMAGE_ACTIONS: [&str; 3] = ["image upload", "image tag", "image pull"];

impl ClusterState {
    /// `also` has stacks that count as granted.
    pub(crate) fn inferred_owner(&self, object: Object, also: &[String]) -> Owner {
        if let Some(origin) = self.origin_of(object) {
            return self.inferred_owner(origin, also);
        }

        let is_granted = |stack: &&str| self.is_granted(stack) || also.iter().any(|s| s == stack);
        let mut claims = Vec::from_iter(prefixes(object.name).filter(is_granted));
        let stack = match object.label() {
            Some(label) if is_named_after(object.name, label) => Some(label),
            Some(label) => {
                claims.extend((!claims.is_empty()).then_some(label));
                None
            }
            None if is_ambiguous(object.name) => {
                let fits = |stack: &&str| is_granted(stack) || self.has_services(stack);
                claims = prefixes(object.name).filter(fits).collect();
                self.best_claim(object, claims.clone())
            }
            None => claims.first().copied(),
        };

        let rivals = claims.into_iter().filter(|claim| Some(*claim) != stack);
        Owner {
            stack: stack.map(str::to_owned),
            rivals: rivals.map(str::to_owned).collect(),
            mounted_by: BTreeSet::new(),
        }
    }

    /// Whether a stack such as `shop_staging` counts as founded by the user, who has `shop`.
    pub(crate) fn inherits(&self, grants: &Grants, stack: &str) -> bool {
        if grants.is_administrator()
            || !grants.owns(stack)
            || !is_stack(stack)
            || self.is_granted(stack)
        {
            return false;
        }

        let is_of_stack = |name: &str| {
            let service = self.service_named(name);
            service.is_some_and(|row| Object::service(row).label() == Some(stack))
        };
        let mut is_anothers = false;
        for entry in self.changes() {
            if !entry.action.starts_with("service ") || !is_of_stack(&entry.object) {
                continue;
            }
            match self.find_user(&entry.user).map(|user| &user.grants) {
                Ok(actor) if prefixes(stack).any(|own| grants.lists(own) && actor.lists(own)) => {
                    return true;
                }
                // A user who was removed can have been a deployer of the same stack.
                Err(_) if !entry.user.starts_with('(') => {}
                _ => is_anothers |= entry.action == "service create",
            }
        }

        let nearest = prefixes(stack).find(|own| grants.lists(own) || self.is_granted(own));
        !is_anothers && nearest.is_some_and(|own| grants.lists(own))
    }

    /// Returns the names of images for which the state has evidence, and which several stacks could use.
    pub(crate) fn ambiguous_images(&self) -> BTreeSet<&str> {
        let used = self.services.values().map(|row| &row.spec.task.image.name);
        let named = self.changes();
        let named = named.filter(|entry| IMAGE_ACTIONS.contains(&entry.action.as_str()));

        let references = used.chain(named.map(|entry| &entry.object));
        let names = references.map(|reference| Object::image(reference).name);
        names.filter(|name| is_ambiguous(name)).collect()
    }

    /// Returns the volume of a snapshot.
    pub(crate) fn origin_of(&self, object: Object) -> Option<Object<'_>> {
        let (volume, _) = object.name.split_once(crate::copies::SNAPSHOT_SEPARATOR)?;
        self.volume_named(volume).map(|row| Object::volume(row))
    }

    /// Whether the service names the object, or has a task that mounts it.
    pub(crate) fn uses(&self, service: &Service, object: Object) -> bool {
        let is_same = |used: &Object| (used.kind, used.name) == (object.kind, object.name);
        if self.used_by(&service.spec).iter().any(is_same) {
            return true;
        }
        let mut tasks = self.tasks_of_service(service.id);
        object.kind == ObjectKind::Volume
            && tasks.any(|task| task.node.is_some() && self.mounts(task, object.name))
    }

    /// The claims are sorted, the longest first.
    fn best_claim<'a>(&self, object: Object, mut claims: Vec<&'a str>) -> Option<&'a str> {
        if claims.len() > 1 {
            let creators = self.creators(object);
            narrow(&mut claims, |stack| {
                creators.iter().any(|grants| grants.has_stack(self, stack))
            });
        }
        if claims.len() > 1 && object.kind != ObjectKind::Service {
            let users = self.stacks_that_use(object, claims[0]);
            narrow(&mut claims, |stack| users.contains(stack));
        }

        // The choice does not matter if the stacks have the same deployers.
        let longest = *claims.first()?;
        let is_indifferent = |grants: &Grants| {
            let has_longest = grants.has_stack(self, longest);
            let mut others = claims[1..].iter();
            others.all(|stack| grants.has_stack(self, stack) == has_longest)
        };
        let mut users = self.users.values();
        let is_decided = claims.len() == 1 || users.all(|user| is_indifferent(&user.grants));
        is_decided.then_some(longest)
    }

    fn creators(&self, object: Object) -> Vec<&Grants> {
        let action = format!("{} create", object.kind);
        let is_creation = |entry: &&AuditEntry| match object.created_at {
            Some(at) => entry.at_ms == at && entry.action == action && entry.object == object.name,
            None => {
                IMAGE_ACTIONS.contains(&entry.action.as_str())
                    && Object::image(&entry.object).name == object.name
            }
        };

        let entries = self.changes().filter(is_creation);
        let users = entries.filter_map(|entry| self.find_user(&entry.user).ok());
        let grants = users.map(|user| &user.grants);
        grants.filter(|grants| !grants.is_administrator()).collect()
    }

    /// A slot that was scaled away has no task, so a mount with placeholders counts too, unless it is too general.
    fn stacks_that_use(&self, object: Object, longest: &str) -> BTreeSet<String> {
        let could_mount = |service: &Service| {
            service.spec.task.volumes().any(|source| {
                let source = mount_source(&service.spec, source);
                let start = fixed_start(&source);
                has_placeholder(&source)
                    && is_named_after(start, longest)
                    && object.name.starts_with(start)
            })
        };

        let users = self.services.values().filter(|row| {
            self.uses(row, object) || (object.kind == ObjectKind::Volume && could_mount(row))
        });
        let owners = users.map(|row| self.inferred_owner(Object::service(row), &[]));
        owners.filter_map(|owner| owner.stack).collect()
    }

    fn has_services(&self, stack: &str) -> bool {
        let mut services = self.services.values();
        services.any(|row| Object::service(row).label() == Some(stack))
    }

    fn changes(&self) -> impl Iterator<Item = &AuditEntry> {
        let entries = self.audit_entries().map(|entry| &**entry);
        entries.filter(|entry| entry.outcome == AuditOutcome::Allowed)
    }
}

/// Keeps the claims that the evidence supports, unless it supports none.
fn narrow(claims: &mut Vec<&str>, is_supported: impl Fn(&str) -> bool) {
    if claims.iter().any(|claim| is_supported(claim)) {
        claims.retain(|claim| is_supported(claim));
    }
}
