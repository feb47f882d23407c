//! The part of the state that a plan visits.
use std::collections::BTreeSet;

use crate::difference::changed_versions;
use crate::id::ServiceId;
use crate::state::{ClusterState, Service};

#[derive(Clone, Debug, Default)]
pub(super) struct Scope {
    /// Whether the plan visits every row, whatever the other fields say.
    pub(super) is_everything: bool,
    pub(super) services: BTreeSet<ServiceId>,
    /// Whether the stage `copies` runs. It always visits all volumes.
    pub(super) has_copies: bool,
}

impl Scope {
    pub(super) fn everything() -> Scope {
        Scope {
            is_everything: true,
            ..Scope::default()
        }
    }

    /// Adds the services whose plans can differ between two states.
    pub(super) fn add_changes(
        &mut self,
        old: &ClusterState,
        new: &ClusterState,
        volume_users: &VolumeUsers,
    ) {
        if self.is_everything || old.cluster != new.cluster || old.nodes != new.nodes {
            self.is_everything = true;
            return;
        }

        let services = &mut self.services;
        services.extend(changed_versions(&old.services, &new.services).map(|row| row.id));
        services.extend(changed_versions(&old.tasks, &new.tasks).map(|row| row.service));
        services.extend(changed_versions(&old.templates, &new.templates).map(|row| row.service));

        // Only a waiting task depends on a volume without a node, and its service is in the scope.
        if changed_versions(&old.volumes, &new.volumes).any(|volume| volume.node.is_some()) {
            services.extend(&volume_users.0);
            self.has_copies = true;
        }
    }
}

/// The services that mount a volume, or that have a task which does.
#[derive(Debug, Default)]
pub(super) struct VolumeUsers(BTreeSet<ServiceId>);

impl VolumeUsers {
    /// Checks the services in the scope again. Returns whether one of them is or was a user.
    pub(super) fn update(&mut self, state: &ClusterState, scope: &Scope) -> bool {
        if scope.is_everything {
            let users = state.services.values().filter(|row| is_user(state, row));
            self.0 = users.map(|service| service.id).collect();
            return true;
        }

        let mut has_user = false;
        for id in &scope.services {
            has_user |= self.0.remove(id);
            if state
                .services
                .get(id)
                .is_some_and(|row| is_user(state, row))
            {
                self.0.insert(*id);
                has_user = true;
            }
        }
        has_user
    }
}

fn is_user(state: &ClusterState, service: &Service) -> bool {
    let mut tasks = state.tasks_of_service(service.id);
    service.spec.task.volumes().next().is_some()
        || tasks.any(|task| state.template(task).volumes().next().is_some())
}
