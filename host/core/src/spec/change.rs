//! A change to a service. Flags, compose files and the requests of the API all become a
//! [`ServiceChange`], and a new service is a change to the defaults of its image.
//!
//! What needs the cluster or differs between `create` and `update` is not here: the image, the mode,
//! and lists such as networks and mounts. A new setting belongs in [`super::settings`].
use serde::{Deserialize, Serialize};

use super::settings::{ChangeError, SettingsChange};
use super::{
    EgressChange, FailureAction, HealthCheck, HealthProbe, RestartCondition, RestartPolicy,
    ServiceMode, ServiceSpec, UpdateConfig, UpdateOrder,
};

/// The settings of a service that a user has given. An absent one keeps its value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ServiceChange {
    /// In an update, an empty string means the default hostname.
    #[serde(default)]
    pub hostname: Option<String>,
    /// 0 means the default limit.
    #[serde(default)]
    pub limit_memory_bytes: Option<u64>,
    /// 0 means no limit.
    #[serde(default)]
    pub limit_cpu_millis: Option<u32>,
    #[serde(default)]
    pub reserve_memory_bytes: Option<u64>,
    #[serde(default)]
    pub reserve_cpu_millis: Option<u32>,
    /// In an update, 0 means the default of the image.
    #[serde(default)]
    pub concurrency: Option<u32>,
    /// 0 means no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_timeout_ms: Option<u64>,
    #[serde(default)]
    pub http_port: Option<u16>,
    /// 0 means no limit.
    #[serde(default)]
    pub replicas_max_per_node: Option<u32>,
    #[serde(default)]
    pub stop_grace_ms: Option<u64>,
    #[serde(default)]
    pub health: HealthChange,
    #[serde(default, skip_serializing_if = "EgressChange::is_empty")]
    pub egress: EgressChange,
    #[serde(default)]
    pub restart: RestartChange,
    #[serde(default)]
    pub update: UpdateConfigChange,
    #[serde(default)]
    pub rollback: UpdateConfigChange,
    #[serde(default, skip_serializing_if = "SettingsChange::is_empty")]
    pub settings: SettingsChange,
}

impl ServiceChange {
    /// Changes the spec. The cluster checks the new values when it applies the command.
    pub fn apply(self, spec: &mut ServiceSpec) -> Result<(), ChangeError> {
        let task = &mut spec.task;
        task.hostname = self.hostname.or(task.hostname.take());
        task.concurrency = self.concurrency.or(task.concurrency);
        task.request_timeout_ms = self.request_timeout_ms.or(task.request_timeout_ms);
        set(&mut task.http_port, self.http_port);
        set(&mut task.stop_grace_ms, self.stop_grace_ms);

        let (resources, placement) = (&mut task.resources, &mut task.placement);
        set(&mut resources.limit_memory_bytes, self.limit_memory_bytes);
        set(&mut resources.limit_cpu_millis, self.limit_cpu_millis);
        set(
            &mut resources.reserve_memory_bytes,
            self.reserve_memory_bytes,
        );
        set(&mut resources.reserve_cpu_millis, self.reserve_cpu_millis);
        set(
            &mut placement.replicas_max_per_node,
            self.replicas_max_per_node,
        );

        let health = self.health.applied_to(task.health.take());
        task.health = health.map_err(|message| ChangeError::Invalid(message.to_owned()))?;
        task.egress = self.egress.applied_to(std::mem::take(&mut task.egress));
        task.restart = self.restart.applied_to(task.restart);
        spec.update = self.update.applied_to(spec.update);
        spec.rollback = self.rollback.applied_to(spec.rollback);

        let automation = &self.settings.automation;
        automation
            .apply(&mut spec.automation)
            .map_err(ChangeError::Invalid)?;
        let new_bounds = spec
            .automation
            .autoscale
            .filter(|_| automation.autoscale.is_some());
        if let (Some(bounds), ServiceMode::Replicated { replicas }) = (new_bounds, &mut spec.mode) {
            *replicas = bounds.nearest(*replicas);
        }

        self.settings.apply(&mut task.settings)
    }
}

fn set<T>(field: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *field = value;
    }
}

/// The changed fields of a health check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HealthChange {
    #[serde(default)]
    pub probe: Option<HealthProbe>,
    #[serde(default)]
    pub interval_ms: Option<u64>,
    #[serde(default)]
    pub timeout_ms: Option<u64>,
    #[serde(default)]
    pub retries: Option<u32>,
    #[serde(default)]
    pub start_period_ms: Option<u64>,
    /// Removes the health check. It cannot be combined with other fields.
    #[serde(default)]
    pub off: bool,
}

impl HealthChange {
    /// Returns `check` with the changes applied. Returns an error if the changes contradict each
    /// other, or if there is no health check to change.
    pub fn applied_to(
        &self,
        check: Option<HealthCheck>,
    ) -> Result<Option<HealthCheck>, &'static str> {
        let changes_settings = self.interval_ms.is_some()
            || self.timeout_ms.is_some()
            || self.retries.is_some()
            || self.start_period_ms.is_some();

        if self.off {
            if changes_settings || self.probe.is_some() {
                return Err("--no-healthcheck cannot be combined with the --health flags");
            }
            return Ok(None);
        }

        let check = match (&self.probe, check) {
            (Some(probe), Some(check)) => HealthCheck {
                probe: probe.clone(),
                ..check
            },
            (Some(probe), None) => HealthCheck::new(probe.clone()),
            (None, Some(check)) => check,
            (None, None) if changes_settings => {
                return Err(
                    "the service has no health check; add one with --health-http or --health-tcp",
                );
            }
            (None, None) => return Ok(None),
        };

        Ok(Some(HealthCheck {
            interval_ms: self.interval_ms.unwrap_or(check.interval_ms),
            timeout_ms: self.timeout_ms.unwrap_or(check.timeout_ms),
            retries: self.retries.unwrap_or(check.retries),
            start_period_ms: self.start_period_ms.unwrap_or(check.start_period_ms),
            ..check
        }))
    }
}

/// The changed fields of a restart policy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RestartChange {
    #[serde(default)]
    pub condition: Option<RestartCondition>,
    #[serde(default)]
    pub delay_ms: Option<u64>,
    #[serde(default)]
    pub max_attempts: Option<u32>,
    #[serde(default)]
    pub window_ms: Option<u64>,
}

impl RestartChange {
    /// Returns `policy` with the changes applied.
    pub fn applied_to(&self, policy: RestartPolicy) -> RestartPolicy {
        RestartPolicy {
            condition: self.condition.unwrap_or(policy.condition),
            delay_ms: self.delay_ms.or(policy.delay_ms),
            max_attempts: self.max_attempts.unwrap_or(policy.max_attempts),
            window_ms: self.window_ms.unwrap_or(policy.window_ms),
        }
    }
}

/// The changed fields of an update configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct UpdateConfigChange {
    #[serde(default)]
    pub parallelism: Option<u32>,
    #[serde(default)]
    pub delay_ms: Option<u64>,
    #[serde(default)]
    pub order: Option<UpdateOrder>,
    #[serde(default)]
    pub monitor_ms: Option<u64>,
    #[serde(default)]
    pub failure_action: Option<FailureAction>,
    #[serde(default)]
    pub max_failure_permille: Option<u32>,
}

impl UpdateConfigChange {
    /// Returns `config` with the changes applied.
    pub fn applied_to(&self, config: UpdateConfig) -> UpdateConfig {
        UpdateConfig {
            parallelism: self.parallelism.unwrap_or(config.parallelism),
            delay_ms: self.delay_ms.unwrap_or(config.delay_ms),
            order: self.order.or(config.order),
            monitor_ms: self.monitor_ms.unwrap_or(config.monitor_ms),
            failure_action: self.failure_action.unwrap_or(config.failure_action),
            max_failure_permille: self
                .max_failure_permille
                .unwrap_or(config.max_failure_permille),
        }
    }
}
