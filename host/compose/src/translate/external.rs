//! A service with `x-minicloud.external`. Its name leads to a server outside the cluster, through the image `external`.
use minicloud_core::external::{External, IMAGE, STATUS_PORT, usual_port};
use minicloud_core::spec::{EgressChange, RestartPolicy};

use super::Context;
use super::dependencies::dependencies;
use super::deploy::constraints;
use super::ports::ports;
use crate::health::{Health, Probe};
use crate::model::{At, ServiceModel};
use crate::place::{Error, Result};
use crate::project::{Mode, Service, Source};

impl Context<'_> {
    pub(super) fn external(
        &mut self,
        key: &str,
        declared: &At<ServiceModel>,
        address: &At<String>,
    ) -> Result<Service> {
        let At { value: model, at } = declared;
        let external: External =
            (address.value.parse()).map_err(|error| Error::at(&address.at, error))?;
        let image = model.image.as_ref().map_or("", |image| &image.value);
        let usual = usual_port(image).into_iter();
        let exposed = model.expose.0.iter().filter_map(|port| port.parse().ok());

        let published = ports(model)?;
        if !published.is_empty() {
            self.warn(
                at,
                format!("the ports of the external service '{key}' are not published"),
            );
        }
        let targets = published.iter().map(|port| port.target);

        Ok(Service {
            key: key.to_owned(),
            name: self.full_name(key),
            at: at.clone(),
            source: Source::Image(IMAGE.to_owned()),
            args: external.args(usual.chain(exposed).chain(targets)),
            egress: EgressChange {
                rules: vec![external.rule()],
                ..EgressChange::default()
            },
            health: Some(Health {
                probe: Probe::Tcp { port: STATUS_PORT },
                interval_ms: Some(External::CHECK_INTERVAL_MS),
                timeout_ms: None,
                retries: None,
                start_period_ms: None,
            }),
            mode: Mode::Replicated { replicas: 1 },
            constraints: constraints(&model.deploy.placement.constraints)?,
            networks: self.attachments(key, model, at)?,
            labels: self.service_labels(key, declared)?,
            needs: dependencies(model),
            has_own_health: true,
            settings: model.settings().0,
            skip: model.minicloud.skipped().to_vec(),
            attach: true,
            restart: RestartPolicy::default(),
            env: Default::default(),
            hostname: None,
            max_per_node: None,
            spread: Vec::new(),
            endpoint_mode: Default::default(),
            ports: Vec::new(),
            routes: Vec::new(),
            weight: None,
            mounts: Vec::new(),
            secrets: Vec::new(),
            configs: Vec::new(),
            keyvalue: Vec::new(),
            resources: Default::default(),
            update: Default::default(),
            rollback: Default::default(),
            stop_grace_ms: None,
            concurrency: None,
            request_timeout_ms: None,
            http_port: None,
            pull: None,
        })
    }
}
