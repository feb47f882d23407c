//! `deploy` of a service: number and placement of tasks, resource limits, restarts and updates.
use serde::Deserialize;

use super::{At, Bytes, Cores, KeyValues, Milliseconds, Ratio};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct DeployModel {
    /// As `--mode`.
    pub mode: DeployMode,
    /// As `--replicas`. It is an error for a global service.
    pub replicas: Option<u32>,
    /// As `--endpoint-mode`.
    pub endpoint_mode: Option<At<EndpointValue>>,
    /// Labels of the service. They take precedence over its other labels.
    pub labels: KeyValues,
    /// The nodes on which the tasks run.
    pub placement: PlacementModel,
    /// The memory and CPU time of each task.
    pub resources: LimitsModel,
    /// When a task that has ended is restarted.
    pub restart_policy: Option<RestartModel>,
    /// How an update replaces the tasks. It is an error for a job.
    pub update_config: UpdateModel,
    /// How a rollback replaces the tasks. It is an error for a job.
    pub rollback_config: UpdateModel,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
pub enum DeployMode {
    #[default]
    Replicated,
    Global,
    ReplicatedJob,
    GlobalJob,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum EndpointValue {
    Vip,
    Dnsrr,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct PlacementModel {
    /// As `--constraint`.
    pub constraints: Vec<At<String>>,
    /// As `--placement-pref`.
    pub preferences: Vec<At<PreferenceModel>>,
    /// As `--replicas-max-per-node`.
    pub max_replicas_per_node: Option<u32>,
}

#[derive(Clone, Debug, Deserialize)]
pub struct PreferenceModel {
    /// The label over whose values the tasks are spread, such as `node.labels.zone`.
    pub spread: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct LimitsModel {
    /// The most that a task can use.
    pub limits: ResourceModel,
    /// What a node must have available for a task.
    pub reservations: ResourceModel,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct ResourceModel {
    /// Cores, as `--limit-cpu` and `--reserve-cpu`.
    pub cpus: Option<Cores>,
    /// As `--limit-memory` and `--reserve-memory`.
    pub memory: Option<Bytes>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct RestartModel {
    /// As `--restart-condition`.
    pub condition: Option<RestartValue>,
    /// As `--restart-delay`.
    pub delay: Option<Milliseconds>,
    /// As `--restart-max-attempts`.
    pub max_attempts: Option<u32>,
    /// As `--restart-window`.
    pub window: Option<Milliseconds>,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
pub enum RestartValue {
    None,
    OnFailure,
    Any,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct UpdateModel {
    /// As `--update-parallelism` and `--rollback-parallelism`.
    pub parallelism: Option<u32>,
    /// As `--update-delay` and `--rollback-delay`.
    pub delay: Option<Milliseconds>,
    /// As `--update-order` and `--rollback-order`.
    pub order: Option<OrderValue>,
    /// As `--update-monitor` and `--rollback-monitor`.
    pub monitor: Option<Milliseconds>,
    /// As `--update-failure-action` and `--rollback-failure-action`.
    pub failure_action: Option<ActionValue>,
    /// As `--update-max-failure-ratio` and `--rollback-max-failure-ratio`.
    pub max_failure_ratio: Option<Ratio>,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
pub enum OrderValue {
    StartFirst,
    StopFirst,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum ActionValue {
    Pause,
    Continue,
    Rollback,
}
