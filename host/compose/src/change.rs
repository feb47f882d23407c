//! The settings of a service of a project, as the change that the API takes.
use minicloud_core::spec::{
    HealthChange, HealthCheck, HealthProbe, RestartChange, ServiceChange, UpdateConfigChange,
};

use crate::health::{Health, Probe};
use crate::load::Loaded;
use crate::model::VolumeKind;
use crate::project::{Service, Update, VolumeMount};

/// The label of a service that follows a Dockerfile. Its value is the name of that file.
pub const DOCKERFILE_LABEL: &str = "minicloud.dockerfile";

impl Service {
    /// Returns the number of copies that the declaration of a mounted volume sets in `loaded`.
    pub fn copies(&self, mount: &VolumeMount, loaded: &Loaded) -> Option<u32> {
        let mut written = loaded.compose.services.get(&self.key)?.value.volumes.iter();
        let written = written.find(|model| model.value.target.as_ref() == Some(&mount.target))?;
        let declared = loaded
            .compose
            .volumes
            .get(written.value.source.as_deref()?)?;

        let is_volume = matches!(written.value.kind, VolumeKind::Volume);
        declared.value.minicloud.copies.filter(|_| is_volume)
    }

    /// Returns how the service differs from the defaults. It was translated from `loaded`, which has
    /// the settings that this released type has no field for.
    pub fn change(&self, loaded: &Loaded) -> ServiceChange {
        let mut change = ServiceChange::default();
        if let Some(model) = loaded.compose.services.get(&self.key) {
            (change.settings, _) = model.value.settings();
        }

        let keys = loaded.program_keys(&self.key).unwrap_or_default();
        if keys.external.is_none() {
            let follows = self.labels.contains_key(DOCKERFILE_LABEL) && !self.mounts.is_empty();
            let subpaths = self
                .mounts
                .iter()
                .filter_map(|it| Some((it.target.clone(), it.subpath.clone()?)));
            change.settings.subpaths_add = subpaths.collect();
            change.settings.keeps_files = self.keeps_files.then_some(true);
            change.settings.entrypoint = keys.entrypoint.map(|words| words.value);
            change.settings.workdir = keys.working_dir.map(|folder| folder.value);
            change.settings.share_volumes = keys.share_volumes.unwrap_or(follows).then_some(true);
        }

        // 0 means that the file has no value.
        let bytes = |value: u64| (value > 0).then_some(value);
        let millis = |value: u32| (value > 0).then_some(value);
        change.limit_memory_bytes = bytes(self.resources.limit_memory_bytes);
        change.limit_cpu_millis = millis(self.resources.limit_cpu_millis);
        change.reserve_memory_bytes = bytes(self.resources.reserve_memory_bytes);
        change.reserve_cpu_millis = millis(self.resources.reserve_cpu_millis);

        change.hostname = self.hostname.clone();
        change.concurrency = self.concurrency;
        change.request_timeout_ms = self.request_timeout_ms;
        change.http_port = self.http_port;
        change.replicas_max_per_node = self.max_per_node;
        change.stop_grace_ms = self.stop_grace_ms;
        change.health = self.health.as_ref().map(health).unwrap_or_default();
        // The image can have a check, which `disable` turns off.
        let model = loaded.compose.services.get(&self.key);
        change.health.off =
            self.health.is_none() && model.is_some_and(|it| it.value.has_own_health());
        change.egress = self.egress.clone();
        change.restart = RestartChange {
            condition: Some(self.restart.condition),
            delay_ms: self.restart.delay_ms,
            max_attempts: Some(self.restart.max_attempts),
            window_ms: Some(self.restart.window_ms),
        };
        change.update = update(&self.update);
        change.rollback = update(&self.rollback);
        change
    }
}

impl Health {
    /// Returns the check with the defaults of a node.
    pub fn check(&self) -> Option<HealthCheck> {
        health(self).applied_to(None).ok().flatten()
    }
}

fn health(health: &Health) -> HealthChange {
    HealthChange {
        probe: Some(match &health.probe {
            Probe::Http {
                port,
                path,
                headers,
            } => HealthProbe::Http {
                headers: headers.clone(),
                path: path.clone(),
                port: *port,
            },
            Probe::Tcp { port } => HealthProbe::Tcp { port: *port },
        }),
        interval_ms: health.interval_ms,
        timeout_ms: health.timeout_ms,
        retries: health.retries,
        start_period_ms: health.start_period_ms,
        off: false,
    }
}

fn update(config: &Update) -> UpdateConfigChange {
    UpdateConfigChange {
        parallelism: config.parallelism,
        delay_ms: config.delay_ms,
        order: config.order,
        monitor_ms: config.monitor_ms,
        failure_action: config.failure_action,
        max_failure_permille: config.max_failure_permille,
    }
}
