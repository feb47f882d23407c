//! The settings of a service of a project, as the change that the API takes.
use minicloud_core::spec::{
    HealthChange, HealthCheck, HealthProbe, RestartChange, ServiceChange, UpdateConfigChange,
};

use crate::health::{Health, Probe};
use crate::project::{Service, Update};

/// The label of a service that follows a Dockerfile. Its value is the name of that file.
pub const DOCKERFILE_LABEL: &str = "minicloud.dockerfile";

impl Service {
    /// Returns how the service differs from the defaults.
    pub fn change(&self) -> ServiceChange {
        let mut change = ServiceChange {
            settings: self.settings.clone(),
            ..ServiceChange::default()
        };
        for mount in &self.mounts {
            let subpath = mount.subpath.clone().map(|it| (mount.target.clone(), it));
            change.settings.subpaths_add.extend(subpath);
        }
        let follows = self.labels.contains_key(DOCKERFILE_LABEL) && !self.mounts.is_empty();
        change.settings.share_volumes = self
            .settings
            .share_volumes
            .unwrap_or(follows)
            .then_some(true);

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
        change.health.off = self.health.is_none() && self.has_own_health;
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
