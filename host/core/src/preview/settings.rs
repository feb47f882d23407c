//! What administrators decide about previews: their domain, and what those of one stack may do.
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::limits::{PREVIEW_CPU_DEFAULT_MILLIS, PREVIEW_MEMORY_DEFAULT_BYTES};
use crate::spec::{EgressRule, FileKind};

const DOMAIN_DEFAULT: &str = "previews.localhost";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct PreviewSettings {
    /// The default is `previews.localhost`.
    pub domain: Option<String>,
    /// By the name of the original stack.
    pub allowances: BTreeMap<String, Allowance>,
}

/// What the previews of a stack may do besides the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Allowance {
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub egress: Vec<EgressRule>,
    /// Networks outside the preview that its services may join.
    pub networks: Vec<String>,
    pub secrets: Vec<String>,
    pub configs: Vec<String>,
    /// The paths that its services may mount from their nodes.
    pub binds: Vec<String>,
    /// Whether its tasks can call the routes of the cluster.
    pub routes: bool,
    /// Whether it can publish ports, which the cluster chooses.
    pub ports: bool,
    pub schedules: bool,
    /// Whether everybody can visit it.
    pub public: bool,
    /// The most tasks of a service.
    pub replicas: Option<u32>,
    /// The highest memory limit of a task.
    pub memory_bytes: Option<u64>,
    /// The highest CPU limit of a task.
    pub cpu_millis: Option<u32>,
}

impl PreviewSettings {
    pub fn domain(&self) -> &str {
        self.domain.as_deref().unwrap_or(DOMAIN_DEFAULT)
    }

    /// Whether the host, which can be a wildcard, is the domain or below it.
    pub fn covers(&self, host: &str) -> bool {
        let rest = host.strip_suffix(self.domain());
        rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
    }

    pub fn allowance(&self, origin: &str) -> Allowance {
        self.allowances.get(origin).cloned().unwrap_or_default()
    }
}

impl Allowance {
    pub fn replicas(&self) -> u32 {
        self.replicas.unwrap_or(1)
    }

    pub fn memory_bytes(&self) -> u64 {
        self.memory_bytes.unwrap_or(PREVIEW_MEMORY_DEFAULT_BYTES)
    }

    pub fn cpu_millis(&self) -> u32 {
        self.cpu_millis.unwrap_or(PREVIEW_CPU_DEFAULT_MILLIS)
    }

    pub fn shares(&self, kind: FileKind, name: &str) -> bool {
        let names = match kind {
            FileKind::Secret => &self.secrets,
            FileKind::Config => &self.configs,
        };
        names.iter().any(|shared| shared == name)
    }

    pub fn allows(&self, rule: &EgressRule) -> bool {
        let is_public = self.egress.contains(&EgressRule::Public);
        *rule == EgressRule::None
            || self.egress.contains(rule)
            || (is_public && matches!(rule, EgressRule::Name { .. }))
    }
}
