//! Translates one service.
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use minicloud_core::spec::{
    BucketSpec, Constraint, EndpointMode, FailureAction, Labels, Protocol, PublishMode,
    PublishedPort, Resources, RestartCondition, RestartPolicy, UpdateOrder,
};

use super::egress::has_no_network;
use super::{Context, DEFAULT_NETWORK, check_name, source, undefined};
use crate::canonical::range;
use crate::dotenv;
use crate::health::health;
use crate::model::{
    ActionValue, At, ConditionValue, DeployMode, EndpointValue, FileModel, FileMountModel,
    FormatValue, ModeValue, OrderValue, PortModel, ProtocolValue, RestartValue, ServiceModel,
    UpdateModel,
};
use crate::place::{Error, Place, Result};
use crate::project::{
    Condition, Dependency, FileMount, Flavour, Mode, NetworkRef, Service, Update, specific,
};
use crate::suggest::hint_or_list;

impl Context<'_> {
    /// Translates the service `key`. `scale` is the number of tasks that the user sets.
    pub(super) fn service(
        &mut self,
        key: &str,
        declared: &At<ServiceModel>,
        scale: Option<u32>,
    ) -> Result<Service> {
        let At { value: model, at } = declared;
        let deploy = &model.deploy;
        let placement = &deploy.placement;
        let compose = &self.loaded.compose;

        let name = self.full_name(key);
        check_name(&key.to_lowercase(), "service", at)?;
        check_name(&name, "service", at)?;

        Ok(Service {
            key: key.to_owned(),
            name,
            at: at.clone(),
            source: self.source(key, model, at)?,
            args: match &model.command {
                Some(command) => command.value.0.clone(),
                None => Vec::new(),
            },
            env: self.environment(model)?,
            hostname: model.hostname.as_ref().map(|name| name.value.clone()),
            mode: mode(key, model, scale, at)?,
            max_per_node: placement.max_replicas_per_node.filter(|max| *max > 0),
            spread: placement
                .preferences
                .iter()
                .map(|preference| preference.value.spread.clone())
                .collect(),
            constraints: constraints(&placement.constraints)?,
            networks: self.attachments(key, model, at)?,
            endpoint_mode: match deploy.endpoint_mode.as_ref().map(|mode| mode.value) {
                Some(EndpointValue::Dnsrr) => EndpointMode::Dnsrr,
                Some(EndpointValue::Vip) | None => EndpointMode::Vip,
            },
            ports: ports(model)?,
            // `add_routes` sets these two.
            routes: Vec::new(),
            weight: None,
            egress: self.egress(model)?,
            mounts: self.mounts(key, model)?,
            secrets: self.file_mounts(key, &model.secrets, &compose.secrets, "secret")?,
            configs: self.file_mounts(key, &model.configs, &compose.configs, "config")?,
            keyvalue: self.buckets(key, model)?,
            labels: self.service_labels(key, model)?,
            resources: resources(model),
            restart: self.restart(model)?,
            update: update(&deploy.update_config),
            rollback: update(&deploy.rollback_config),
            health: match &model.healthcheck {
                Some(check) => health(check)?,
                None => None,
            },
            stop_grace_ms: model.stop_grace_period.map(|period| period.0),
            concurrency: model.minicloud.concurrency,
            request_timeout_ms: model.minicloud.request_timeout.map(|timeout| timeout.0),
            http_port: model.minicloud.http_port,
            needs: dependencies(model),
            attach: model.attach != Some(false),
            pull: source::pull(model)?,
        })
    }

    /// The environment of the tasks. `environment` takes precedence over `env_file`.
    fn environment(&self, model: &ServiceModel) -> Result<BTreeMap<String, String>> {
        let mut env = BTreeMap::new();
        for file in &model.env_file {
            let At { value: path, at } = &file.path;
            if !self.files.is_file(Path::new(path)) {
                if file.required == Some(false) {
                    continue;
                }
                return Err(Error::at(
                    at,
                    format!("env file {path} not found: create it or set 'required: false'"),
                ));
            }

            let lookup = |name: &str| {
                self.lookup(name)
                    .or_else(|| model.environment.0.get(name).cloned().flatten())
            };
            let text = self.read(path).map_err(|error| error.or_at(at))?;
            let variables = match file.format {
                Some(FormatValue::Raw) => dotenv::parse_raw(path, &text, &lookup)?,
                None => dotenv::parse_after(&env, path, &text, &lookup)?,
            };
            env.extend(variables);
        }

        for (name, value) in &model.environment.0 {
            match value.clone().or_else(|| self.lookup(name)) {
                Some(value) => env.insert(name.clone(), value),
                None => env.remove(name),
            };
        }
        Ok(env)
    }

    fn read(&self, path: &str) -> Result<String> {
        self.files
            .read(Path::new(path))
            .map_err(|error| Error::new(format!("cannot read {path}: {error}")))
    }

    pub(super) fn service_labels(&self, key: &str, model: &ServiceModel) -> Result<Labels> {
        let mut labels = Labels::new();
        for file in &model.label_file.0 {
            let lookup = |name: &str| self.lookup(name);
            labels.extend(dotenv::parse_after(
                &labels,
                file,
                &self.read(file)?,
                &lookup,
            )?);
        }
        labels.extend(self.labels(&model.labels, "service", key));
        labels.extend(self.labels(&model.deploy.labels, "service", key));
        Ok(labels)
    }

    /// The networks of the service, and its names in each of them.
    fn attachments(&self, key: &str, model: &ServiceModel, at: &Place) -> Result<Vec<NetworkRef>> {
        if has_no_network(model) {
            return Ok(Vec::new());
        }

        let own_name = key.to_lowercase();
        let Some(networks) = &model.networks else {
            return Ok(vec![NetworkRef {
                network: self.network_name(key, DEFAULT_NETWORK, at)?,
                aliases: vec![own_name],
            }]);
        };

        let mut attachments = Vec::new();
        for (name, attachment) in networks {
            let mut aliases = BTreeSet::from([own_name.clone()]);
            for alias in &attachment.value.aliases {
                let lowercase = alias.value.to_lowercase();
                check_name(&lowercase, "alias", &alias.at)?;
                aliases.insert(lowercase);
            }

            attachments.push(NetworkRef {
                network: self.network_name(key, name, &attachment.at)?,
                aliases: aliases.into_iter().collect(),
            });
        }
        Ok(attachments)
    }

    /// The name in the cluster of the network `name`, which `service` uses.
    fn network_name(&self, service: &str, name: &str, at: &Place) -> Result<String> {
        let networks = &self.loaded.compose.networks;
        match networks.get(name) {
            Some(At { value: model, at }) => {
                self.declared_name(name, model.name.as_ref(), &model.external, at, "network")
            }
            None if name == DEFAULT_NETWORK => Ok(self.full_name(name)),
            None => Err(undefined(service, "network", name, networks, at)),
        }
    }

    /// The secrets or configs of the service. `noun` is `secret` or `config`.
    fn file_mounts(
        &self,
        key: &str,
        mounts: &[At<FileMountModel>],
        declared: &BTreeMap<String, At<FileModel>>,
        noun: &str,
    ) -> Result<Vec<FileMount>> {
        let mut files = Vec::new();
        for At { value: mount, at } in mounts {
            let source = mount.source.as_deref().ok_or_else(|| {
                Error::at(
                    at,
                    format!("the {noun} has no key 'source'; set it to a name that is declared under {noun}s"),
                )
            })?;
            let At { value: model, at } = declared
                .get(source)
                .ok_or_else(|| undefined(key, noun, source, declared, at))?;

            files.push(FileMount {
                name: self.declared_name(source, model.name.as_ref(), &model.external, at, noun)?,
                target: mount.target.clone().unwrap_or_else(|| source.to_owned()),
            });
        }
        Ok(files)
    }

    /// The key-value buckets. Their passwords are secrets of the project.
    fn buckets(&self, key: &str, model: &ServiceModel) -> Result<Vec<BucketSpec>> {
        let declared = &self.loaded.compose.secrets;
        let mut buckets = Vec::new();
        for (name, At { value: url, at }) in &model.minicloud.keyvalue {
            let bucket = format!("{name}={url}").parse::<BucketSpec>();
            let mut bucket = bucket.map_err(|error| Error::at(at, error.to_string()))?;

            if let Some(secret) = &mut bucket.password_secret {
                let At { value: file, at } = declared
                    .get(secret)
                    .ok_or_else(|| undefined(key, "secret", secret, declared, at))?;
                *secret =
                    self.declared_name(secret, file.name.as_ref(), &file.external, at, "secret")?;
            }
            buckets.push(bucket);
        }
        Ok(buckets)
    }

    /// The restart policy: `deploy.restart_policy`, else `restart`, else the default of the flavour.
    fn restart(&self, model: &ServiceModel) -> Result<RestartPolicy> {
        if let Some(policy) = model.deploy.restart_policy {
            return Ok(RestartPolicy {
                condition: match policy.condition {
                    Some(RestartValue::None) => RestartCondition::None,
                    Some(RestartValue::OnFailure) => RestartCondition::OnFailure,
                    Some(RestartValue::Any) | None => RestartCondition::Any,
                },
                delay_ms: policy.delay.map(|delay| delay.0),
                max_attempts: policy.max_attempts.unwrap_or(0),
                window_ms: policy.window.map_or(0, |window| window.0),
            });
        }

        let policy = |condition, max_attempts| RestartPolicy {
            condition,
            max_attempts,
            ..RestartPolicy::default()
        };
        let Some(restart) = &model.restart else {
            return Ok(match self.flavour {
                Flavour::Compose => policy(RestartCondition::None, 0),
                Flavour::Stack => RestartPolicy::default(),
            });
        };
        match restart.value.as_str() {
            "no" | "false" | "" => Ok(policy(RestartCondition::None, 0)),
            "always" | "unless-stopped" => Ok(policy(RestartCondition::Any, 0)),
            "on-failure" => Ok(policy(RestartCondition::OnFailure, 0)),
            other => {
                let attempts = other.strip_prefix("on-failure:");
                if let Some(attempts) = attempts.and_then(|attempts| attempts.parse().ok()) {
                    return Ok(policy(RestartCondition::OnFailure, attempts));
                }
                let known = ["no", "always", "on-failure", "unless-stopped"];
                let hint = hint_or_list(other, &known);
                Err(Error::at(
                    &restart.at,
                    format!("invalid restart policy '{other}'{hint}"),
                ))
            }
        }
    }

    /// Applies `links`: each gives the other service an alias, and adds a dependency on it.
    pub(super) fn link(&self, services: &mut [Service], enabled: &BTreeSet<&str>) -> Result<()> {
        let declared = &self.loaded.compose.services;
        for (key, model) in declared {
            if !enabled.contains(key.as_str()) {
                continue;
            }

            for link in &model.value.links {
                let text = link.value.as_str();
                let (other, alias) = text.split_once(':').unwrap_or((text, text));

                if !declared.contains_key(other) {
                    let hint = self.service_hint(other);
                    return Err(Error::at(
                        &link.at,
                        format!("service '{key}' links to undefined service '{other}'{hint}"),
                    ));
                }

                let alias = alias.to_lowercase();
                check_name(&alias, "alias", &link.at)?;

                for service in &mut *services {
                    if service.key == other {
                        add_alias(service, &alias);
                    }
                    if service.key == *key {
                        add_dependency(service, other);
                    }
                }
            }
        }
        Ok(())
    }
}

/// Adds an alias in all networks of the service.
fn add_alias(service: &mut Service, alias: &str) {
    for network in &mut service.networks {
        if !network.aliases.iter().any(|known| known == alias) {
            network.aliases.push(alias.to_owned());
        }
    }
}

fn add_dependency(service: &mut Service, key: &str) {
    if service.needs.iter().any(|need| need.key == key) {
        return;
    }
    service.needs.push(Dependency {
        key: key.to_owned(),
        condition: Condition::Started,
        required: true,
    });
}

fn dependencies(model: &ServiceModel) -> Vec<Dependency> {
    let mut dependencies = Vec::new();
    for (key, dependency) in &model.depends_on {
        dependencies.push(Dependency {
            key: key.clone(),
            condition: match dependency.value.condition {
                ConditionValue::ServiceStarted => Condition::Started,
                ConditionValue::ServiceHealthy => Condition::Healthy,
                ConditionValue::ServiceCompletedSuccessfully => Condition::Completed,
            },
            required: dependency.value.required != Some(false),
        });
    }
    dependencies
}

fn mode(key: &str, model: &ServiceModel, scale: Option<u32>, at: &Place) -> Result<Mode> {
    let deploy = &model.deploy;
    if let (Some(replicas), Some(model_scale)) = (deploy.replicas, model.scale)
        && replicas != model_scale
        && scale.is_none()
    {
        return Err(Error::at(
            at,
            format!(
                "service '{key}' sets scale to {model_scale} and deploy.replicas to {replicas}: remove one of them"
            ),
        ));
    }
    let replicas = scale.or(deploy.replicas).or(model.scale);

    let is_job = matches!(
        deploy.mode,
        DeployMode::ReplicatedJob | DeployMode::GlobalJob
    );
    let has_update_settings = update(&deploy.update_config) != Update::default()
        || update(&deploy.rollback_config) != Update::default();
    if is_job && has_update_settings {
        return Err(Error::at(
            at,
            format!(
                "service '{key}' is a job, and a job is not updated task by task: remove update_config and rollback_config"
            ),
        ));
    }

    match (deploy.mode, replicas) {
        (DeployMode::Replicated, replicas) => Ok(Mode::Replicated {
            replicas: replicas.unwrap_or(1),
        }),
        (DeployMode::ReplicatedJob, replicas) => Ok(Mode::ReplicatedJob {
            completions: replicas.unwrap_or(1),
        }),
        (DeployMode::Global, None) => Ok(Mode::Global),
        (DeployMode::GlobalJob, None) => Ok(Mode::GlobalJob),
        (DeployMode::Global | DeployMode::GlobalJob, Some(_)) => Err(Error::at(
            at,
            format!(
                "service '{key}' is global and runs one task on each node: remove the number of replicas"
            ),
        )),
    }
}

fn constraints(texts: &[At<String>]) -> Result<Vec<Constraint>> {
    let mut constraints = Vec::new();
    for At { value: text, at } in texts {
        let constraint = text.parse::<Constraint>();
        constraints.push(constraint.map_err(|error| Error::at(at, error.to_string()))?);
    }
    Ok(constraints)
}

fn ports(model: &ServiceModel) -> Result<Vec<PublishedPort>> {
    if has_no_network(model) {
        return Ok(Vec::new());
    }
    model.ports.iter().map(port).collect()
}

fn port(port: &At<PortModel>) -> Result<PublishedPort> {
    let At { value: port, at } = port;
    if port.target == 0 {
        return Err(Error::at(
            at,
            "the port has no target: set the port of the task, for example 'target: 80'",
        ));
    }

    let published = match port.published.as_deref() {
        None | Some("" | "0") => 0,
        Some(text) => {
            let (first, _) = range(text).ok_or_else(|| {
                Error::at(
                    at,
                    format!("invalid published port '{text}': use for example 8000"),
                )
            })?;
            first
        }
    };

    let address = match port.host_ip.as_deref() {
        None | Some("") => None,
        Some(text) => {
            let address: IpAddr = text.parse().map_err(|_| {
                Error::at(
                    at,
                    format!("invalid IP address '{text}': use for example 127.0.0.1"),
                )
            })?;
            specific(address)
        }
    };

    Ok(PublishedPort {
        published,
        target: port.target,
        protocol: match port.protocol {
            Some(ProtocolValue::Udp) => Protocol::Udp,
            Some(ProtocolValue::Tcp) | None => Protocol::Tcp,
        },
        mode: match port.mode {
            Some(ModeValue::Host) => PublishMode::Host,
            Some(ModeValue::Ingress) | None => PublishMode::Ingress,
        },
        address,
    })
}

/// The limits and reservations. `deploy.resources` takes precedence over the older keys.
fn resources(model: &ServiceModel) -> Resources {
    let limits = model.deploy.resources.limits;
    let reservations = model.deploy.resources.reservations;

    let limit_memory = limits.memory.or(model.mem_limit);
    let limit_cpu = limits.cpus.or(model.cpus);
    let reserve_memory = reservations.memory.or(model.mem_reservation);
    Resources {
        limit_memory_bytes: limit_memory.map_or(0, |bytes| bytes.0),
        limit_cpu_millis: limit_cpu.map_or(0, |cores| cores.0),
        reserve_memory_bytes: reserve_memory.map_or(0, |bytes| bytes.0),
        reserve_cpu_millis: reservations.cpus.map_or(0, |cores| cores.0),
    }
}

fn update(model: &UpdateModel) -> Update {
    Update {
        parallelism: model.parallelism,
        delay_ms: model.delay.map(|delay| delay.0),
        order: model.order.map(|order| match order {
            OrderValue::StartFirst => UpdateOrder::StartFirst,
            OrderValue::StopFirst => UpdateOrder::StopFirst,
        }),
        monitor_ms: model.monitor.map(|monitor| monitor.0),
        failure_action: model.failure_action.map(|action| match action {
            ActionValue::Pause => FailureAction::Pause,
            ActionValue::Continue => FailureAction::Continue,
            ActionValue::Rollback => FailureAction::Rollback,
        }),
        max_failure_permille: model.max_failure_ratio.map(|ratio| ratio.0),
    }
}
