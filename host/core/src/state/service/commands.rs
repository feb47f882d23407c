//! The commands that create, change, scale and remove services.
//!
//! `apply` calls them. The command that rolls a service back is in `versions`.
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::access::ObjectKey;
use crate::automation::Runs;
use crate::command::Rejection;
use crate::id::{Index, ServiceId};
use crate::spec::{ServiceMode, ServiceSpec};

use super::super::http_route::routed_since;
use super::super::{Row, Writer, find, validate};
use super::Service;
use super::versions::has_changed;

impl Writer<'_> {
    pub(crate) fn create_service(
        &mut self,
        id: ServiceId,
        spec: &ServiceSpec,
    ) -> Result<(), Rejection> {
        validate::service(spec, self.state.cluster_version())?;
        self.state.check_references(id, spec)?;
        let name = &spec.name;
        if self.state.service_named(name).is_some() {
            return Err(Rejection::Conflict(format!(
                "service '{name}' already exists; to change it, use 'minicloud service update {name}'"
            )));
        }
        validate::fresh_id("service", self.state.services.contains_key(&id))?;
        self.state.check_uses(spec)?;

        let service = Service {
            id,
            spec: Arc::new(spec.clone()),
            previous_spec: None,
            template_version: self.index,
            previous_template_version: None,
            proven: None,
            vips: BTreeMap::new(),
            ports: Vec::new(),
            routed_since: routed_since(spec, &BTreeMap::new(), self.index),
            allocated: Index(0),
            update: None,
            approved: None,
            sizing: None,
            runs: Runs::default(),
            removing: false,
            created_at: self.at,
            updated_at: self.at,
            version: self.index,
        };
        self.put(Row::Service(Arc::new(service)));
        self.keep_template(id);
        self.record_owner(ObjectKey::Service(id));
        self.note_uses(id, &spec.task);
        Ok(())
    }

    pub(crate) fn update_service(
        &mut self,
        id: ServiceId,
        version: Index,
        spec: &ServiceSpec,
    ) -> Result<(), Rejection> {
        let service = self.state.service_to_change(id)?;
        let name = &service.spec.name;
        if spec.name != *name {
            return Err(Rejection::Invalid(format!(
                "service '{name}' cannot be renamed to '{}'; create a new service, then remove this one",
                spec.name
            )));
        }
        if service.version != version {
            return Err(has_changed(name));
        }
        validate::service(spec, self.state.cluster_version())?;
        self.state.check_references(id, spec)?;
        self.state.check_uses(spec)?;

        self.put_spec(&service, spec.clone());
        self.note_uses(id, &spec.task);
        Ok(())
    }

    pub(crate) fn scale_services(
        &mut self,
        replicas: &BTreeMap<ServiceId, u32>,
    ) -> Result<(), Rejection> {
        for (id, replicas) in replicas {
            let service = self.state.service_to_change(*id)?;
            let name = &service.spec.name;
            if service.spec.mode.is_per_node() {
                return Err(Rejection::Invalid(format!(
                    "service '{name}' is global: it has one task per node and cannot be scaled"
                )));
            }
            validate::replicas(name, *replicas)?;
            validate::within_bounds(&service.spec, *replicas)?;
            self.state.check_preview_replicas(name, *replicas)?;
        }

        for (id, replicas) in replicas {
            let service = self.state.service_to_change(*id)?;
            let mode = match service.spec.mode {
                ServiceMode::ReplicatedJob { max_concurrent, .. } => ServiceMode::ReplicatedJob {
                    total: *replicas,
                    max_concurrent,
                },
                _ => ServiceMode::Replicated {
                    replicas: *replicas,
                },
            };

            if service.spec.mode != mode {
                let spec = ServiceSpec {
                    mode,
                    ..ServiceSpec::clone(&service.spec)
                };
                self.put_spec(&service, spec);
            }
        }
        Ok(())
    }

    pub(crate) fn remove_service(&mut self, id: ServiceId) -> Result<(), Rejection> {
        if !self.state.services.contains_key(&id) {
            return Err(find::no_such("service", id));
        }

        let (index, at) = (self.index, self.at);
        self.edit_service(id, |service| {
            service.removing = true;
            service.version = index;
            service.updated_at = at;
        });
        Ok(())
    }
}
