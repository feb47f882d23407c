//! Translates the model of a compose file to a [`Project`]: prefixes names with the name of the
//! project, resolves references and sets defaults.
mod declarations;
mod dependencies;
mod deploy;
mod egress;
mod external;
mod files;
mod mounts;
mod names;
mod obstacles;
mod ports;
mod routes;
mod service;
mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use minicloud_core::spec::Labels;

use crate::files::Files;
use crate::limits::{Budget, Size};
use crate::load::Loaded;
use crate::model::{At, KeyValues};
use crate::place::{Error, Place, Result, Warning};
use crate::project::{Flavour, MountSource, Project, ProjectNetwork, ProjectVolume, Service};
use crate::suggest::{hint, hint_or};
pub use declarations::{Declarations, declarations};
use names::check_name;

pub(crate) const DEFAULT_NETWORK: &str = "default";

/// What the user selects on the command line.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    pub profiles: Vec<String>,
    /// Only these services and their dependencies. Empty: all services.
    pub services: Vec<String>,
    /// Number of tasks by service. These numbers take precedence over those of the files.
    pub scale: BTreeMap<String, u32>,
    /// Whether the services of a stack are built, like those of `compose`.
    pub builds_stack: bool,
}

/// Translates the loaded files to the project that `wanted` selects.
pub fn translate(
    loaded: &Loaded,
    flavour: Flavour,
    wanted: &Wanted,
    files: &dyn Files,
) -> Result<Project> {
    let mut context = Context {
        loaded,
        flavour,
        builds: flavour == Flavour::Compose || wanted.builds_stack,
        files,
        budget: Budget::default(),
        warnings: loaded.warnings.clone(),
        obstacles: BTreeMap::new(),
    };

    for name in wanted.services.iter().chain(wanted.scale.keys()) {
        if !loaded.compose.services.contains_key(name) {
            let hint = context.service_hint(name);
            return Err(Error::new(format!("no such service: {name}{hint}")));
        }
    }

    context.check_clashes()?;
    let enabled = context.enabled(wanted)?;
    let mut services = Vec::new();
    let mut disabled = Vec::new();
    for (key, model) in &loaded.compose.services {
        if enabled.contains(key.as_str()) {
            services.push(context.service(key, model, wanted.scale.get(key).copied())?);
        } else {
            disabled.push(key.clone());
        }
    }
    context.link(&mut services)?;
    context.add_routes(&mut services)?;
    // Called only for its error, which reports a dependency cycle.
    crate::order::start_order(&services)?;

    let networks = context.networks(&services)?;
    let mut volumes = context.volumes()?;
    context.add_unnamed_volumes(&services, &mut volumes);
    let secrets = context.secrets(&services)?;
    let configs = context.configs(&services)?;

    Ok(Project {
        name: loaded.name.clone(),
        folder: loaded.folder.clone(),
        services,
        disabled,
        networks,
        volumes,
        secrets,
        configs,
        warnings: context.warnings,
        obstacles: context.obstacles,
        flavour,
    })
}

struct Context<'a> {
    loaded: &'a Loaded,
    flavour: Flavour,
    builds: bool,
    files: &'a dyn Files,
    /// For the env files and variables that services read.
    budget: Budget,
    warnings: Vec<Warning>,
    obstacles: BTreeMap<String, Vec<String>>,
}

impl<'a> Context<'a> {
    fn lookup(&self, name: &str) -> Option<String> {
        self.loaded.env.get(name).cloned()
    }

    /// Like [`Context::lookup`], for a value that becomes a part of the project.
    fn copy(&self, name: &str, at: &Place) -> Result<Option<String>> {
        let value = self.lookup(name);
        self.budget
            .charge_at(Size::text(value.as_ref().map_or(0, String::len)), at)?;
        Ok(value)
    }

    /// Reads a text file that the compose file names at `at`.
    fn read(&self, path: &str, at: &Place) -> Result<String> {
        crate::files::read(self.files, Path::new(path), path, &self.budget)
            .map_err(|error| error.or_at(at))
    }

    fn warn(&mut self, at: &Place, message: impl Into<String>) {
        self.warnings.push(Warning::at(at, message));
    }

    /// Suggests the service that `key` probably means.
    fn service_hint(&self, key: &str) -> String {
        let services = self.loaded.compose.services.keys();
        hint(key, services.map(String::as_str))
    }

    /// The keys of the services to run: those that the user names, or else those without a profile
    /// or with a selected one. Their dependencies are included.
    fn enabled(&self, wanted: &Wanted) -> Result<BTreeSet<&'a str>> {
        let services = &self.loaded.compose.services;

        // Naming a service enables its profiles.
        let mut selected: BTreeSet<&String> = wanted.profiles.iter().collect();
        for model in wanted.services.iter().filter_map(|key| services.get(key)) {
            selected.extend(&model.value.profiles.0);
        }
        let has_all_profiles = wanted.profiles.iter().any(|profile| profile == "*");
        let mut active = BTreeSet::new();
        for (key, model) in services {
            let profiles = &model.value.profiles.0;
            if has_all_profiles
                || profiles.is_empty()
                || profiles.iter().any(|profile| selected.contains(profile))
            {
                active.insert(key.as_str());
            }
        }

        let mut waiting: Vec<&str> = Vec::new();
        for key in services.keys() {
            let is_selected = if wanted.services.is_empty() {
                active.contains(key.as_str())
            } else {
                wanted.services.contains(key)
            };
            if is_selected {
                waiting.push(key);
            }
        }

        let mut enabled: BTreeSet<&str> = BTreeSet::new();
        while let Some(key) = waiting.pop() {
            if !enabled.insert(key) {
                continue;
            }
            for link in &services[key].value.links {
                let other = link.value.split(':').next().unwrap_or_default();
                if active.contains(other) {
                    waiting.push(other);
                }
            }
            for (other, dependency) in &services[key].value.depends_on {
                let is_required = dependency.value.required != Some(false);
                match services.get(other) {
                    Some(_) if active.contains(other.as_str()) => waiting.push(other),
                    Some(model) if is_required => {
                        let profiles = model.value.profiles.0.join(", ");
                        let message = format!(
                            "service '{key}' depends on '{other}', which is disabled: enable one of its profiles with --profile ({profiles})"
                        );
                        return Err(Error::at(&dependency.at, message));
                    }
                    None if is_required => {
                        let hint = self.service_hint(other);
                        let message =
                            format!("service '{key}' depends on undefined service '{other}'{hint}");
                        return Err(Error::at(&dependency.at, message));
                    }
                    // An optional dependency that does not run.
                    Some(_) | None => {}
                }
            }
        }
        Ok(enabled)
    }

    fn own_labels(&self, key: Option<(&str, &str)>) -> Labels {
        self.flavour.labels(&self.loaded.name, key)
    }

    /// The labels that the file sets, and those of the project.
    fn labels(&self, given: &KeyValues, noun: &str, key: &str) -> Labels {
        let mut labels = Labels::new();
        for (name, value) in &given.0 {
            labels.insert(name.clone(), value.clone().unwrap_or_default());
        }
        labels.extend(self.own_labels(Some((noun, key))));
        labels
    }

    /// The networks that the services use, with the default network if needed.
    fn networks(&mut self, services: &[Service]) -> Result<Vec<ProjectNetwork>> {
        let mut networks = Vec::new();
        for (key, At { value: model, at }) in &self.loaded.compose.networks {
            let name =
                self.declared_name(key, model.name.as_ref(), &model.external, at, "network")?;

            let pools = &model.ipam.config;
            if let Some(second) = pools.get(1).and_then(|pool| pool.subnet.as_ref()) {
                self.warn(
                    &second.at,
                    "a network has only one subnet: the first one is used",
                );
            }
            let subnet = pools.first().and_then(|pool| pool.subnet.as_ref());

            networks.push(ProjectNetwork {
                key: key.clone(),
                name,
                external: model.external.external,
                internal: model.internal,
                attachable: model.attachable || self.flavour == Flavour::Compose,
                subnet: subnet.map(|subnet| subnet.value.clone()),
                labels: self.labels(&model.labels, "network", key),
                at: Some(at.clone()),
            });
        }

        let has_default = networks
            .iter()
            .any(|network| network.key == DEFAULT_NETWORK);
        if !has_default {
            networks.push(ProjectNetwork {
                key: DEFAULT_NETWORK.to_owned(),
                name: self.full_name(DEFAULT_NETWORK),
                external: false,
                internal: false,
                attachable: self.flavour == Flavour::Compose,
                subnet: None,
                labels: self.own_labels(Some(("network", DEFAULT_NETWORK))),
                at: None,
            });
        }

        let mut used: BTreeSet<&str> = BTreeSet::new();
        for service in services {
            for network in &service.networks {
                used.insert(&network.network);
            }
        }
        networks.retain(|network| used.contains(network.name.as_str()));
        Ok(networks)
    }

    /// The volumes that the file declares.
    fn volumes(&self) -> Result<Vec<ProjectVolume>> {
        let mut volumes = Vec::new();
        for (key, At { value: model, at }) in &self.loaded.compose.volumes {
            let name =
                self.declared_name(key, model.name.as_ref(), &model.external, at, "volume")?;

            if let Some(driver) = &model.driver
                && !["local", "default", ""].contains(&driver.value.as_str())
            {
                return Err(Error::at(
                    &driver.at,
                    format!("unsupported volume driver '{}': use local", driver.value),
                ));
            }

            if model.bound_folder().is_some() {
                continue;
            }
            volumes.push(ProjectVolume {
                key: key.clone(),
                name,
                external: model.external.external,
                labels: self.labels(&model.labels, "volume", key),
                at: at.clone(),
            });
        }
        Ok(volumes)
    }

    /// Adds the volumes that a service mounts without a declaration.
    fn add_unnamed_volumes(&self, services: &[Service], volumes: &mut Vec<ProjectVolume>) {
        let mut known: BTreeSet<String> =
            volumes.iter().map(|volume| volume.name.clone()).collect();
        for mount in services.iter().flat_map(|service| &service.mounts) {
            let MountSource::Volume(name) = &mount.source else {
                continue;
            };
            if !known.insert(name.clone()) {
                continue;
            }
            volumes.push(ProjectVolume {
                key: name.clone(),
                name: name.clone(),
                external: false,
                labels: self.own_labels(None),
                at: mount.at.clone(),
            });
        }
    }
}

/// The error for a service that uses a network, volume, secret or config that no file declares.
fn undefined<T>(
    service: &str,
    noun: &str,
    name: &str,
    declared: &BTreeMap<String, T>,
    at: &Place,
) -> Error {
    let declare = format!(": declare it under {noun}s");
    let hint = hint_or(name, declared.keys().map(String::as_str), &declare);
    Error::at(
        at,
        format!("service '{service}' refers to undefined {noun} '{name}'{hint}"),
    )
}
