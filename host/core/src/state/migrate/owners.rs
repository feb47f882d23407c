//! Writes down the owners that `inferred` finds, when the cluster gets version 0.5.
use std::collections::BTreeSet;

use crate::access::names::prefixes;
use crate::access::{ObjectKind, Owner};
use crate::state::{ClusterState, Object, Writer};

impl Writer<'_> {
    /// Writes the first records. `before` is the state just before the cluster version was raised to 0.5.
    pub(super) fn record_all_owners(&mut self, before: &ClusterState) {
        let images = before.ambiguous_images().into_iter().map(Object::image);
        let objects = before.objects().chain(images);
        let inferred = Vec::from_iter(objects.map(|it| (it, before.inferred_owner(it, &[]))));

        let rows = inferred.iter().filter(|(object, _)| object.key.is_some());
        for stack in BTreeSet::from_iter(rows.filter_map(|(_, owner)| owner.stack.as_deref())) {
            self.infer_founder(before, stack);
        }

        for (object, mut owner) in inferred {
            if owner.stack.is_some() && self.state.excluded_by(&owner).is_empty() {
                owner.rivals.clear();
            }
            if object.kind == ObjectKind::Image {
                owner.stack = owner
                    .stack
                    .map(|it| self.state.lasting_stack(&it).to_owned());
            }
            // Without a record, the label would give the object to a deployer who has not had it.
            if owner != Owner::default() || object.label().is_some() {
                self.set_owner(object, owner);
            }
        }
        self.keep_mounts(before, |_, _| true);
    }

    /// `before` is the state just before the cluster version was raised to 0.5.
    fn infer_founder(&mut self, before: &ClusterState, stack: &str) {
        let founder = prefixes(stack).find(|own| {
            let mut grants = before.users.values().map(|user| &user.grants);
            grants.any(|grants| grants.lists(own) && before.inherits(grants, stack))
        });
        if let Some(founder) = founder {
            self.set_owner(Object::stack(stack), Owner::of(founder));
        }
    }
}
