//! Translates one service.
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use minicloud_core::spec::settings::SettingsChange;
use minicloud_core::spec::{BucketSpec, EndpointMode, Labels, expand};

use super::dependencies::dependencies;
use super::deploy::{constraints, mode, resources, update};
use super::egress::has_no_network;
use super::ports::ports;
use super::{Context, DEFAULT_NETWORK, check_name, source, undefined};
use crate::health::health;
use crate::model::{At, EndpointValue, FileModel, FileMountModel, FormatValue, ServiceModel};
use crate::place::{Error, Place, Result};
use crate::project::{FileMount, NetworkRef, Service};
use crate::{Flavour, dotenv};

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

        crate::automation::change(&model.minicloud)?;

        if let Some(address) = &model.minicloud.external {
            return self.external(key, declared, address);
        }
        self.find_obstacles(key, model);

        let env = self.environment(model, at)?;
        let health = match &model.healthcheck {
            Some(check) => health(check, &env, model.minicloud.skipped(), &self.budget)?,
            None => None,
        };

        Ok(Service {
            key: key.to_owned(),
            name,
            at: at.clone(),
            source: self.source(key, model, at)?,
            args: match &model.command {
                Some(command) => command.value.0.clone(),
                None => Vec::new(),
            },
            env,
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
            labels: self.service_labels(key, declared)?,
            resources: resources(model),
            restart: self.restart(model)?,
            update: update(&deploy.update_config),
            rollback: update(&deploy.rollback_config),
            health,
            has_own_health: model.has_own_health(),
            stop_grace_ms: model.stop_grace_period.map(|period| period.0),
            concurrency: model.minicloud.concurrency,
            request_timeout_ms: model.minicloud.request_timeout.map(|timeout| timeout.0),
            http_port: model.minicloud.http_port,
            needs: dependencies(model),
            settings: SettingsChange {
                entrypoint: model.entrypoint.clone().map(|words| words.value.0),
                workdir: model.working_dir.clone().map(|folder| folder.value),
                share_volumes: model.minicloud.share_volumes,
                ..model.settings().0
            },
            skip: model.minicloud.skipped().to_vec(),
            attach: model.attach != Some(false),
            pull: source::pull(model)?,
        })
    }

    /// The environment of the tasks. `environment` takes precedence over `env_file`.
    fn environment(&self, model: &ServiceModel, at: &Place) -> Result<BTreeMap<String, String>> {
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
            let reader = dotenv::Reader {
                file: path,
                lookup: &lookup,
                budget: &self.budget,
            };
            let text = self.read(path, at)?;
            match file.format {
                Some(FormatValue::Raw) => reader.read_raw(&text, &mut env)?,
                None => drop(reader.read(&text, &mut env)?),
            }
        }

        for (name, value) in &model.environment.0 {
            let value = match value {
                Some(value) => Some(value.clone()),
                None => self.copy(name, at)?,
            };
            match value {
                Some(value) => env.insert(name.clone(), value),
                None => env.remove(name),
            };
        }
        env.values_mut().for_each(quote_braces);
        Ok(env)
    }

    pub(super) fn service_labels(&self, key: &str, declared: &At<ServiceModel>) -> Result<Labels> {
        let At { value: model, at } = declared;
        let mut labels = Labels::new();
        for file in &model.label_file.0 {
            let reader = dotenv::Reader {
                file,
                lookup: &|name| self.lookup(name),
                budget: &self.budget,
            };
            reader.read(&self.read(file, at)?, &mut labels)?;
        }
        labels.extend(self.labels(&model.labels, "service", key));
        labels.extend(self.labels(&model.deploy.labels, "service", key));
        Ok(labels)
    }

    /// The networks of the service, and its names in each of them.
    pub(super) fn attachments(
        &self,
        key: &str,
        model: &ServiceModel,
        at: &Place,
    ) -> Result<Vec<NetworkRef>> {
        if has_no_network(model) {
            return Ok(Vec::new());
        }

        let mut own_names = BTreeSet::from([key.to_lowercase()]);
        if let Some(At { value: name, at }) = model
            .container_name
            .as_ref()
            .filter(|it| !it.value.is_empty())
        {
            check_name(&name.to_lowercase(), "alias", at)?;
            own_names.insert(name.to_lowercase());
        }
        if let Some(At { value: name, at }) = &model.hostname
            && self.flavour == Flavour::Compose
            && check_name(&name.to_lowercase(), "alias", at).is_ok()
        {
            own_names.insert(name.to_lowercase());
        }

        let Some(networks) = &model.networks else {
            return Ok(vec![NetworkRef {
                network: self.network_name(key, DEFAULT_NETWORK, at)?,
                aliases: own_names.into_iter().collect(),
            }]);
        };

        let mut attachments = Vec::new();
        for (name, attachment) in networks {
            let mut aliases = own_names.clone();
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
}

/// Compose passes on the braces of a password or of a template. Only a mistake in one of our placeholders stays an error.
fn quote_braces(value: &mut String) {
    let is_ours = [".Service.", ".Node.", ".Task."]
        .iter()
        .any(|it| value.contains(it));
    if !is_ours && expand(value, |_| None).is_err() {
        *value = value.replace("{{", r#"{{"{{"}}"#);
    }
}
