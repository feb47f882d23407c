//! Finds the keys that stand in the way of a service: its own, and those of the declarations that it uses.
use minicloud_keys::Obstacle;

use super::egress::has_no_network;
use super::{Context, DEFAULT_NETWORK};
use crate::keys::KEYS;
use crate::model::{At, ServiceModel, VolumeKind};
use crate::place::Place;

impl Context<'_> {
    /// Adds an obstacle, unless the service skips it.
    pub(super) fn refuse(&mut self, key: &str, at: &Place, obstacle: &Obstacle) {
        let skip = self.loaded.compose.services[key].value.minicloud.skipped();
        if !obstacle.is_skipped(skip) {
            let lines = self.obstacles.entry(key.to_owned()).or_default();
            let line =
                format!("{}:{}: {obstacle}", at.file, at.line).replace(char::is_control, " ");
            if lines.last() != Some(&line) {
                lines.push(line);
            }
        }
    }

    pub(super) fn find_obstacles(&mut self, key: &str, model: &ServiceModel) {
        let used = declarations(model);
        for refused in &self.loaded.refused {
            let is_concerned = match &refused.owner[..] {
                [section, name] if section == "services" => name == key,
                [section, name] => used.contains(&(section, name)),
                _ => true,
            };
            if is_concerned {
                self.refuse(key, &refused.at, &refused.obstacle);
            }
        }

        for (at, obstacle) in model.settings().1 {
            self.refuse(key, at, &obstacle);
        }
        self.check_values(key, model);
        for (section, name) in used {
            match section {
                "networks" => self.check_network(key, name),
                "volumes" => self.check_volume(key, name),
                _ => {}
            }
        }
    }

    fn check_values(&mut self, key: &str, model: &ServiceModel) {
        if let Some(At { value: mode, at }) = &model.network_mode
            && !has_no_network(model)
            && !mode.is_empty()
        {
            let remedy = "a task is in the networks of the cluster, so use networks, ports and x-minicloud.egress";
            self.refuse(
                key,
                at,
                &KEYS.refuse("network_mode", &format!("network_mode: {mode}"), remedy),
            );
        }

        let Some(At { value: build, at }) = model.build.as_ref().filter(|_| self.builds) else {
            return;
        };
        if build.network.as_deref() == Some("none") {
            let remedy = "the tools of a build use the network of your machine";
            self.refuse(
                key,
                at,
                &KEYS.refuse("build.network", "network: none", remedy),
            );
        }
        for mount in model
            .volumes
            .iter()
            .filter(|mount| mount.value.volume.nocopy)
        {
            let remedy =
                "an empty volume receives the files of the image, so remove them from the image";
            self.refuse(
                key,
                &mount.at,
                &KEYS.refuse("mount.volume.nocopy", "nocopy", remedy),
            );
        }
    }

    fn check_network(&mut self, key: &str, name: &str) {
        let Some(At { value: model, at }) = self.loaded.compose.networks.get(name) else {
            return;
        };
        if let Some(At { value: driver, at }) = &model.driver
            && !["overlay", "bridge", "default", ""].contains(&driver.as_str())
        {
            let remedy = "every network is an overlay, so publish ports";
            self.refuse(
                key,
                at,
                &KEYS.refuse("network.driver", &format!("driver: {driver}"), remedy),
            );
        }
        for option in model.driver_opts.0.keys() {
            if let Err(obstacle) = KEYS.check(&format!("network.driver_opts.{option}")) {
                self.refuse(key, at, &obstacle);
            }
        }
    }

    fn check_volume(&mut self, key: &str, name: &str) {
        if let Some(At { value: model, at }) = self.loaded.compose.volumes.get(name)
            && !model.driver_opts.0.is_empty()
            && model.bound_folder().is_none()
        {
            let remedy = "the volume would be new and empty; mount the data on the machine, and use 'o: bind' or a bind mount";
            self.refuse(
                key,
                at,
                &KEYS.refuse("volume.driver_opts", "driver_opts", remedy),
            );
        }
    }
}

/// The section and the key of each declaration that a service uses.
fn declarations(model: &ServiceModel) -> Vec<(&str, &str)> {
    let mut used = match &model.networks {
        Some(networks) => Vec::from_iter(networks.keys().map(|name| ("networks", name.as_str()))),
        None if has_no_network(model) => Vec::new(),
        None => vec![("networks", DEFAULT_NETWORK)],
    };
    let volumes = model
        .volumes
        .iter()
        .filter(|it| it.value.kind == VolumeKind::Volume);
    used.extend(volumes.filter_map(|it| Some(("volumes", it.value.source.as_deref()?))));
    for (section, mounts) in [("secrets", &model.secrets), ("configs", &model.configs)] {
        used.extend(
            mounts
                .iter()
                .filter_map(|it| Some((section, it.value.source.as_deref()?))),
        );
    }
    used
}
