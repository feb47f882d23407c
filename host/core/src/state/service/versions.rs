//! The versions of a service: replaces its spec, and returns to an earlier one.
//!
//! `commands` calls this when a spec changes. `apply` calls it for a rollback by the user, and
//! `change` for the rollback of a failed update.
use std::sync::Arc;

use crate::access::ObjectKey;
use crate::automation::Runs;
use crate::command::Rejection;
use crate::id::{Index, NetworkId, ServiceId};
use crate::spec::{
    Automation, ProvenVersion, PublishMode, PublishedPort, ServiceSpec, UpdateProgress, UpdateState,
};
use crate::state::{Object, Rule};

use super::super::Writer;
use super::super::http_route::routed_since;
use super::Service;

impl Writer<'_> {
    /// Replaces the spec of a service. Unless the service is only scaled, this continues a paused
    /// update, and clears the result of an earlier one.
    pub(super) fn put_spec(&mut self, service: &Service, spec: ServiceSpec) {
        let index = self.index;
        let needs_new_tasks = tasks_differ(&service.spec, &spec);
        let only_scaled = ServiceSpec {
            mode: service.spec.mode,
            ..spec.clone()
        } == *service.spec;

        let update = match &service.update {
            // A job has no rolling update: all its tasks start again.
            _ if spec.mode.is_job() => None,
            _ if needs_new_tasks => Some(self.start_update(UpdateState::Updating, String::new())),
            Some(update) if update.state.is_paused() && !only_scaled => {
                Some(self.start_update(UpdateState::Updating, String::new()))
            }
            Some(update) if !update.state.is_under_way() && !only_scaled => None,
            update => update.clone(),
        };
        let proven = if needs_new_tasks {
            self.proven_before_change(service)
        } else {
            service.proven.clone()
        };

        self.replace_spec(service, Arc::new(spec), |row| {
            row.previous_spec = Some(Arc::clone(&service.spec));
            row.previous_template_version = Some(service.template_version);
            row.proven = proven;
            if needs_new_tasks {
                row.template_version = index;
            }
            row.update = update;
        });
    }

    /// Returns to the previous spec. The current spec becomes the previous one, so another rollback
    /// reverses this one.
    pub(crate) fn rollback_service(
        &mut self,
        id: ServiceId,
        version: Index,
    ) -> Result<(), Rejection> {
        let service = self.state.service_to_change(id)?;
        let name = &service.spec.name;
        if service.version != version {
            return Err(has_changed(name));
        }
        let Some(previous) = service.previous_spec.clone() else {
            return Err(Rejection::Conflict(format!(
                "service '{name}' has no previous version to return to"
            )));
        };
        self.state.check_references(id, &previous)?;

        let proven = self.proven_before_change(&service);
        let update = self.start_update(UpdateState::RollbackStarted, String::new());
        self.put_previous(
            &service,
            previous,
            service.previous_template_version,
            update,
        );
        self.edit_service(id, |row| {
            row.previous_spec = Some(Arc::clone(&service.spec));
            row.previous_template_version = Some(service.template_version);
            row.proven = proven;
        });
        Ok(())
    }

    /// Rolls back a failed update to the last version that did not fail, with the current number of
    /// replicas. Afterwards the service has no previous version, because the failed one does not
    /// count.
    pub(crate) fn undo_update(
        &mut self,
        service: &Service,
        message: &str,
    ) -> Result<(), Rejection> {
        let missing = || Rejection::Conflict("there is no previous version".to_owned());
        let (previous, template_version) = match &service.proven {
            Some(proven) => (
                Arc::new(proven.spec.scaled_like(&service.spec)),
                Some(proven.template_version),
            ),
            None => (
                service.previous_spec.clone().ok_or_else(missing)?,
                service.previous_template_version,
            ),
        };
        self.state.check_references(service.id, &previous)?;

        let update = self.start_update(UpdateState::RollbackStarted, message.to_owned());
        self.put_previous(service, previous, template_version, update);
        Ok(())
    }

    /// Takes back what a deployment has changed, unless the service is returning by itself.
    pub(in crate::state) fn return_to(
        &mut self,
        service: &Service,
        before: &ProvenVersion,
    ) -> Result<(), Rejection> {
        let mut spec = ServiceSpec::clone(&before.spec);
        spec.keep_size_of(&service.spec);
        if spec == *service.spec {
            return Ok(());
        }
        self.state.check_references(service.id, &spec)?;

        let update = self.start_update(UpdateState::RollbackStarted, String::new());
        self.put_previous(
            service,
            Arc::new(spec),
            Some(before.template_version),
            update,
        );
        Ok(())
    }

    /// Restores an earlier spec together with its template version, so that tasks which still run
    /// this version stay. A job starts again instead.
    fn put_previous(
        &mut self,
        service: &Service,
        mut previous: Arc<ServiceSpec>,
        template_version: Option<Index>,
        mut update: UpdateProgress,
    ) {
        Arc::make_mut(&mut previous).keep_size_of(&service.spec);
        let template_version = if previous.mode.is_job() {
            update.state = UpdateState::RollbackCompleted;
            update.completed_at = Some(self.at);
            self.index
        } else if let Some(template_version) = template_version {
            template_version
        } else if tasks_differ(&service.spec, &previous) {
            self.index
        } else {
            service.template_version
        };

        self.replace_spec(service, previous, |row| {
            row.previous_spec = None;
            row.previous_template_version = None;
            row.template_version = template_version;
            row.update = Some(update);
        });
    }

    /// Replaces the spec. The service keeps its virtual IPs and ports if the new spec needs the
    /// same ones. `edit` changes the other fields of the row.
    pub(in crate::state) fn replace_spec(
        &mut self,
        service: &Service,
        spec: Arc<ServiceSpec>,
        edit: impl FnOnce(&mut Service),
    ) {
        let (index, at) = (self.index, self.at);
        let same_endpoint =
            service.allocated == service.version && !endpoint_differs(&service.spec, &spec);
        self.edit_service(service.id, |row| {
            row.routed_since = routed_since(&spec, &service.routed_since, index);
            row.follow_automation(&spec.automation);
            row.spec = spec;
            row.version = index;
            row.updated_at = at;
            if same_endpoint {
                row.allocated = index;
            }
            edit(row);
        });

        self.follow_label(
            ObjectKey::Service(service.id),
            Object::service(service).label(),
        );
        self.keep_template(service.id);
        self.forget_template(service.id, service.template_version);
    }

    /// Returns the value of `proven` for a service whose tasks are about to change.
    fn proven_before_change(&self, service: &Service) -> Option<ProvenVersion> {
        if self.state.follows(Rule::ProvenVersions) {
            Some(service.last_proven())
        } else {
            service.proven.clone()
        }
    }

    fn start_update(&self, state: UpdateState, message: String) -> UpdateProgress {
        UpdateProgress {
            state,
            started_at: self.at,
            started: if self.state.follows(Rule::ProvenVersions) {
                self.index
            } else {
                Index(0)
            },
            completed_at: None,
            message,
        }
    }
}

impl Service {
    /// Forgets what no longer holds with new settings.
    fn follow_automation(&mut self, new: &Automation) {
        let old = &self.spec.automation;
        if old.autoscale != new.autoscale {
            self.sizing = None;
        }
        match (&old.schedule, &new.schedule) {
            (Some(old), Some(new)) if old.has_times_of(new) => {}
            (_, Some(_)) => self.runs.next_at = None,
            (_, None) => self.runs = Runs::default(),
        }
    }

    /// Whether no task has run the current template yet, and an earlier one is known to work. Jobs
    /// have no updates that could prove a template.
    pub(crate) fn is_untested(&self) -> bool {
        let proven = self.proven.as_ref();
        !self.spec.mode.is_job()
            && proven.is_some_and(|proven| proven.template_version != self.template_version)
    }

    /// Returns the current version, or the one before an update that has not completed.
    pub(in crate::state) fn last_working(&self) -> ProvenVersion {
        let update = self.update.as_ref().map(|update| update.state);
        let is_unfinished = matches!(update, Some(UpdateState::Updating | UpdateState::Paused));
        let proven = self.proven.as_ref().filter(|_| is_unfinished);
        match proven {
            Some(proven) => ProvenVersion {
                spec: Arc::new(proven.spec.scaled_like(&self.spec)),
                template_version: proven.template_version,
            },
            None => ProvenVersion {
                spec: Arc::clone(&self.spec),
                template_version: self.template_version,
            },
        }
    }

    /// Returns the version to which an update that starts now is rolled back if it fails. The
    /// current version does not qualify if its own update has not completed, or if no task has run
    /// it yet.
    fn last_proven(&self) -> ProvenVersion {
        match &self.proven {
            Some(proven) if !is_over(self.update.as_ref()) || self.is_untested() => proven.clone(),
            _ => ProvenVersion {
                spec: Arc::clone(&self.spec),
                template_version: self.template_version,
            },
        }
    }
}

/// Whether no update is under way or paused.
fn is_over(update: Option<&UpdateProgress>) -> bool {
    update.is_none_or(|update| update.state.is_complete())
}

/// Whether the new spec requires new tasks.
fn tasks_differ(old: &ServiceSpec, new: &ServiceSpec) -> bool {
    let needs_ingress = !old.needs_ingress() && new.needs_ingress();

    old.mode.is_job() != new.mode.is_job()
        || old.task != new.task
        || network_ids(old) != network_ids(new)
        || host_ports(old) != host_ports(new)
        || needs_ingress
}

fn network_ids(spec: &ServiceSpec) -> Vec<NetworkId> {
    spec.networks.iter().map(|at| at.network).collect()
}

fn host_ports(spec: &ServiceSpec) -> Vec<PublishedPort> {
    let ports = spec.ports.iter().copied();
    ports
        .filter(|port| port.mode == PublishMode::Host)
        .collect()
}

fn endpoint_differs(old: &ServiceSpec, new: &ServiceSpec) -> bool {
    old.networks != new.networks || old.endpoint_mode != new.endpoint_mode || old.ports != new.ports
}

pub(super) fn has_changed(name: &str) -> Rejection {
    Rejection::Stale(format!(
        "service '{name}' has changed in the meantime; read it again and retry"
    ))
}
