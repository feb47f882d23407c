//! Services: their rows, and functions that look up services and their published ports.
//!
//! `commands` creates, changes and removes services. `versions` replaces their specs and rolls them
//! back.
mod commands;
mod versions;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::automation::{Runs, Sizing};
use crate::command::Rejection;
use crate::id::{Index, NetworkId, ServiceId};
use crate::limits;
use crate::spec::{
    ProvenVersion, PublishMode, PublishedPort, ServiceMode, ServiceSpec, UpdateConfig,
    UpdateProgress, UpdateState,
};
use crate::task::TaskState;
use crate::time::Timestamp;

use super::{ClusterState, Task, find};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Service {
    pub id: ServiceId,
    pub spec: Arc<ServiceSpec>,
    #[serde(default)]
    pub previous_spec: Option<Arc<ServiceSpec>>,
    /// The index at which the task template last changed. Tasks with another template version are
    /// replaced.
    pub template_version: Index,
    /// The template version of `previous_spec`. After a rollback, tasks that still run this version
    /// stay.
    #[serde(default)]
    pub previous_template_version: Option<Index>,
    /// The version to which a failed update is rolled back: the last one that was created or updated
    /// completely.
    #[serde(default)]
    pub proven: Option<ProvenVersion>,
    /// The virtual IP on each network of the service.
    #[serde(default)]
    pub vips: BTreeMap<NetworkId, Ipv4Addr>,
    /// The published ports of the spec, including those that the cluster chose.
    #[serde(default)]
    pub ports: Vec<PublishedPort>,
    /// The index at which the service got each of its routes, by their names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub routed_since: BTreeMap<String, Index>,
    /// The version of the service that `vips` and `ports` belong to. It is lower than `version`
    /// until the allocator has run.
    #[serde(default)]
    pub allocated: Index,
    #[serde(default)]
    pub update: Option<UpdateProgress>,
    /// The template version whose first answers were within the limits for updates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approved: Option<Index>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sizing: Option<Sizing>,
    /// Empty without a schedule.
    #[serde(default, skip_serializing_if = "Runs::is_empty")]
    pub runs: Runs,
    /// Whether the service is being removed. Its tasks stop first, and then the row is removed.
    #[serde(default)]
    pub removing: bool,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The index at which the spec last changed. Changes that the cluster makes on its own do not
    /// affect it.
    pub version: Index,
}

impl Service {
    /// Returns the allocated ports. Until they are allocated, returns the ports of the spec.
    pub fn effective_ports(&self) -> &[PublishedPort] {
        if self.allocated == self.version {
            &self.ports
        } else {
            &self.spec.ports
        }
    }

    /// Returns the settings for replacing tasks: those for rollbacks if the last update was a
    /// rollback, or else those for updates.
    pub fn update_config(&self) -> &UpdateConfig {
        let update = self.update.as_ref();
        if update.is_some_and(|update| update.state.is_rollback()) {
            &self.spec.rollback
        } else {
            &self.spec.update
        }
    }

    /// Whether an update is in progress whose answers are watched.
    pub fn has_watched_update(&self) -> bool {
        let is_updating = self
            .update
            .as_ref()
            .is_some_and(|update| update.state == UpdateState::Updating);
        is_updating && self.spec.automation.watches_updates() && !self.removing
    }

    /// Whether the update stays at its first tasks until their answers are approved.
    pub fn awaits_approval(&self) -> bool {
        self.has_watched_update() && self.approved != Some(self.template_version)
    }

    /// Whether the service is a job and this task has completed its work. If the template of the
    /// job has changed since then, the work must be done again, and the result is `false`.
    pub fn is_done(&self, task: &Task) -> bool {
        let is_current =
            task.template_version == self.template_version && task.desired < TaskState::Remove;
        self.spec.mode.is_job() && is_current && task.status.state == TaskState::Complete
    }
}

impl ClusterState {
    /// Returns the service with this name. Services that are being removed do not count, so a new
    /// service can have the same name.
    pub(super) fn service_to_change(&self, id: ServiceId) -> Result<Arc<Service>, Rejection> {
        let service = self.services.get(&id);
        let service = service.ok_or_else(|| find::no_such("service", id))?;
        if service.removing {
            return Err(Rejection::Conflict(format!(
                "service '{}' is being removed; create a new one",
                service.spec.name
            )));
        }
        Ok(Arc::clone(service))
    }

    /// Checks that the networks, secrets and configs of the spec exist, and that its ports are
    /// free.
    fn check_references(&self, id: ServiceId, spec: &ServiceSpec) -> Result<(), Rejection> {
        for attachment in &spec.networks {
            let Some(network) = self.networks.get(&attachment.network) else {
                return Err(find::no_such("network", attachment.network));
            };
            if network.is_ingress() {
                return Err(Rejection::Invalid(
                    "network 'ingress' is only for published ports; use --publish instead"
                        .to_owned(),
                ));
            }
        }

        self.check_confinement(spec)?;
        self.check_egress(spec, &self.egress())?;
        self.check_routes(id, spec)?;

        if let Some(missing) = self.missing_file(&spec.task) {
            return Err(Rejection::NotFound(format!(
                "{missing} no longer exists; use another one for the service"
            )));
        }

        for port in spec.ports.iter().filter(|port| port.published != 0) {
            if let Some(other) = self.port_conflict(*port, id) {
                return Err(Rejection::Conflict(format!(
                    "port {}/{} is already published by service '{}'; choose another port with --publish",
                    port.published, port.protocol, other.spec.name
                )));
            }
        }
        Ok(())
    }

    /// Whether the service should have a task, so that a connection can wait for one. A job expects
    /// connections only while it has a live task.
    pub(crate) fn expects_tasks(&self, service: &Service) -> bool {
        match service.spec.mode {
            _ if service.removing => false,
            ServiceMode::Replicated { replicas } => replicas > 0,
            ServiceMode::Global => true,
            ServiceMode::ReplicatedJob { .. } | ServiceMode::GlobalJob => {
                self.tasks_of_service(service.id).any(|task| task.is_live())
            }
        }
    }

    /// Returns a service other than `own` whose published ports clash with `port`.
    pub(crate) fn port_conflict(
        &self,
        port: PublishedPort,
        own: ServiceId,
    ) -> Option<&Arc<Service>> {
        let clashes = |other: &PublishedPort| port.excludes(other);
        self.services.values().find(|service| {
            service.id != own && !service.removing && service.effective_ports().iter().any(clashes)
        })
    }

    /// Chooses the published port for `port`, which belongs to the service `own`. The result
    /// clashes neither with ports of other services nor with `taken`. Returns `None` if no port of
    /// the automatic range is free.
    pub(crate) fn free_port(
        &self,
        port: PublishedPort,
        taken: &[PublishedPort],
        own: ServiceId,
    ) -> Option<u16> {
        for published in limits::PUBLISH_PORTS_AUTOMATIC {
            let candidate = PublishedPort { published, ..port };

            // The port must not be in use in host mode either. `port_conflict` checks that only for a
            // port in ingress mode.
            let exclusive = PublishedPort {
                mode: PublishMode::Ingress,
                ..candidate
            };
            let is_free = self.port_conflict(exclusive, own).is_none()
                && !self.route_ports().contains(published)
                && !taken.iter().any(|other| candidate.clashes(other));
            if is_free {
                return Some(published);
            }
        }
        None
    }
}
