//! The specifications that users declare: services, networks, volumes, secrets and configs. This
//! module also describes nodes. Every new field needs a default value.
mod automation;
mod bucket;
mod change;
mod constraint;
mod egress;
mod egress_rule;
mod file;
mod health;
mod http_route;
mod https;
mod image;
mod instances;
mod mount;
mod node;
mod placeholder;
mod placement;
mod port;
mod route_clients;
mod route_rules;
pub mod settings;
mod sticky_cookie;
mod task;
mod update;

use std::collections::BTreeMap;

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

use crate::id::{NetworkId, NodeId};

pub use automation::{Automation, AutomationChange, Autoscale, Calendar, Overlap, Schedule};
pub use bucket::{Bucket, BucketSpec, ParseBucketError, RedisUrl};
pub use change::{HealthChange, RestartChange, ServiceChange, UpdateConfigChange};
pub use constraint::{Constraint, ConstraintKey, ParseConstraintError};
pub use egress::{Egress, EgressChange};
pub use egress_rule::{EgressRule, ParseEgressRuleError, is_host_name};
pub use file::{FILE_MODE_DEFAULT, FileKind, FileReference, FileSpec, Fingerprint, Payload};
pub use health::{HealthCheck, HealthProbe};
pub use http_route::{HttpRoute, HttpVersion, ParseRouteError};
pub use https::{HttpsChange, HttpsSettings, RoutePorts};
pub use image::{Digest, Image, ParseDigestError};
pub use instances::{Instances, ParseInstancesError};
pub use mount::{Mount, MountKind};
pub use node::{Availability, DiskProblem, NodeDescription, NodeStatus, Role};
pub use placeholder::{ParsePlaceholderError, Placeholder, expand, has_placeholder};
pub use placement::{ParsePreferenceError, Placement, PlacementPreference};
pub use port::{Protocol, PublishMode, PublishedPort};
pub use route_clients::{AddressRange, RateLimit, RouteClients, RouteClientsChange};
pub use route_rules::{RouteAccess, RouteRules, RouteUser};
pub use sticky_cookie::StickyCookie;
pub use task::{HTTP_PORT_DEFAULT, Resources, RestartCondition, RestartPolicy, TaskTemplate};
pub use update::{
    FailureAction, ProvenVersion, UpdateConfig, UpdateOrder, UpdateProgress, UpdateState,
};

/// The optional last label of the name of a service in DNS.
pub const ZONE: &str = "minicloud";

/// Labels as key-value pairs, sorted by key.
pub type Labels = BTreeMap<String, String>;

/// A service: what its tasks run, how many tasks it has, and how clients reach them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ServiceSpec {
    /// The name, which is unique in the cluster and never changes.
    pub name: String,
    #[serde(default)]
    pub labels: Labels,
    pub mode: ServiceMode,
    pub task: TaskTemplate,
    /// The networks that the tasks are attached to, in the order in which the user gave them.
    #[serde(default)]
    pub networks: Vec<NetworkAttachment>,
    #[serde(default)]
    pub endpoint_mode: EndpointMode,
    #[serde(default)]
    pub ports: Vec<PublishedPort>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub routes: Vec<HttpRoute>,
    /// The percentage of the requests that the service gets on routes that other services have too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weight: Option<u8>,
    #[serde(default)]
    pub update: UpdateConfig,
    /// How tasks are replaced during a rollback.
    #[serde(default)]
    pub rollback: UpdateConfig,
    #[serde(default, skip_serializing_if = "Automation::is_empty")]
    pub automation: Automation,
}

impl ServiceSpec {
    /// Whether the tasks need an address on the network `ingress`.
    pub fn needs_ingress(&self) -> bool {
        !self.ports.is_empty() || !self.routes.is_empty()
    }

    /// Returns the order in which `config`, the settings for updates or for rollbacks, replaces tasks.
    pub fn update_order(&self, config: &UpdateConfig) -> UpdateOrder {
        let has_volumes = self.task.volumes().next().is_some();
        if has_volumes && !self.task.settings.share_volumes {
            return UpdateOrder::StopFirst;
        }

        let has_host_port = self.ports.iter().any(|port| port.mode == PublishMode::Host);
        // A program that runs alone does not expect a second writer of its files.
        let is_alone = !matches!(self.mode, ServiceMode::Replicated { replicas: 2.. });
        let writes = self.task.mounts.iter().any(|mount| !mount.read_only);
        match config.order {
            Some(order) => order,
            None if has_host_port || (is_alone && writes) => UpdateOrder::StopFirst,
            // Both versions would use the data at the same time.
            None if has_volumes => UpdateOrder::StopFirst,
            None => UpdateOrder::StartFirst,
        }
    }

    /// When a task that has ended is restarted. A complete task of a job does not run again, so for
    /// jobs `any` means `on-failure`. For a scheduled job it means `none`, because the next run tries again.
    pub fn restart_policy(&self) -> RestartPolicy {
        let policy = self.task.restart;
        match policy.condition {
            RestartCondition::Any if self.automation.schedule.is_some() => RestartPolicy {
                condition: RestartCondition::None,
                ..policy
            },
            RestartCondition::Any if self.mode.is_job() => RestartPolicy {
                condition: RestartCondition::OnFailure,
                ..policy
            },
            _ => policy,
        }
    }

    /// Returns this spec with the number of replicas of `other`, if both services are replicated.
    pub fn scaled_like(&self, other: &ServiceSpec) -> ServiceSpec {
        let mut spec = self.clone();
        let is_replicated = |mode: ServiceMode| matches!(mode, ServiceMode::Replicated { .. });
        if is_replicated(self.mode) && is_replicated(other.mode) {
            spec.mode = other.mode;
        }
        spec
    }

    /// Takes from the current spec of the service what a description of it does not contain.
    pub fn continue_from(&mut self, current: &ServiceSpec) {
        self.keep_size_of(current);
        self.task.force_update = current.task.force_update;
    }

    /// If the autoscaler chooses the replicas, takes those of `current`, within the bounds. A description of a
    /// service, or an earlier version, would otherwise undo its work. A stopped service starts with its own number.
    pub fn keep_size_of(&mut self, current: &ServiceSpec) {
        if let (
            Some(bounds),
            ServiceMode::Replicated {
                replicas: own @ 1..,
            },
        ) = (self.automation.autoscale, &mut self.mode)
        {
            *own = match current.mode {
                ServiceMode::Replicated {
                    replicas: chosen @ 1..,
                } => bounds.nearest(chosen),
                _ => bounds.nearest(*own),
            };
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NetworkAttachment {
    pub network: NetworkId,
    /// Additional names of the service on this network.
    #[serde(default)]
    pub aliases: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum ServiceMode {
    /// This number of tasks, spread over the nodes.
    Replicated { replicas: u32 },
    /// One task on every eligible node.
    Global,
    /// This number of tasks, each of which runs to completion once.
    ReplicatedJob {
        total: u32,
        /// The maximum number of tasks that run at the same time. 0 means all of them.
        #[serde(default)]
        max_concurrent: u32,
    },
    /// One task on every eligible node, each of which runs to completion once.
    GlobalJob,
}

impl ServiceMode {
    /// Whether the tasks run to completion once.
    pub fn is_job(self) -> bool {
        matches!(
            self,
            ServiceMode::ReplicatedJob { .. } | ServiceMode::GlobalJob
        )
    }

    /// Whether there is one task per node, so that the number of tasks depends on the nodes.
    pub fn is_per_node(self) -> bool {
        matches!(self, ServiceMode::Global | ServiceMode::GlobalJob)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum EndpointMode {
    /// The name resolves to one virtual IP, which distributes the connections.
    #[default]
    Vip,
    /// The name resolves to the addresses of the running tasks.
    Dnsrr,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NetworkSpec {
    pub name: String,
    #[serde(default)]
    pub labels: Labels,
    /// The subnet. If it is `None`, the cluster allocates one from its address pool.
    #[serde(default)]
    pub subnet: Option<Ipv4Net>,
    /// Whether the network is internal. The default egress rules of the cluster do not apply to a
    /// task whose networks are all internal.
    #[serde(default)]
    pub internal: bool,
    /// Whether foreground tasks and `minicloud proxy` can attach to the network.
    #[serde(default)]
    pub attachable: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeSpec {
    pub name: String,
    #[serde(default)]
    pub labels: Labels,
    /// The node that holds the data. If it is `None`, it becomes the node of the first task that
    /// mounts the volume.
    #[serde(default)]
    pub node: Option<NodeId>,
}
