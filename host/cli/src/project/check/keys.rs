//! Finds the key of a compose file that a setting comes from, and its position.
use anyhow::anyhow;
use minicloud_compose::{Loaded, Node, Place, Service};
use minicloud_core::state::{Mistake, Setting};

/// The keys of one service, network, volume, secret or config.
pub(super) struct Keys<'a> {
    tree: &'a Node,
    section: &'a str,
    key: &'a str,
}

impl<'a> Keys<'a> {
    pub(super) fn new(loaded: &'a Loaded, section: &'a str, key: &'a str) -> Keys<'a> {
        Keys {
            tree: &loaded.tree,
            section,
            key,
        }
    }

    pub(super) fn of_service(loaded: &'a Loaded, service: &'a Service) -> Keys<'a> {
        Keys::new(loaded, "services", &service.key)
    }

    pub(super) fn mistake(&self, mistake: &Mistake) -> anyhow::Error {
        let paths = mistake.setting.map(paths).unwrap_or_default();
        anyhow!("{}: {}", self.path(paths, mistake.entry), mistake.message)
    }

    pub(super) fn error(&self, setting: Setting, message: &str) -> anyhow::Error {
        anyhow!("{}: {message}", self.setting(setting, None))
    }

    pub(super) fn error_at(&self, at: &Place, path: &str, message: &str) -> anyhow::Error {
        anyhow!("{at}: {}.{}.{path}: {message}", self.section, self.key)
    }

    pub(super) fn setting(&self, setting: Setting, entry: Option<usize>) -> String {
        self.path(paths(setting), entry)
    }

    /// Describes the first of `paths` that the file has, as in `compose.yml:4:15: services.web.hostname`.
    /// `entry` selects the position of one entry of a list.
    pub(super) fn path(&self, paths: &[&str], entry: Option<usize>) -> String {
        let name = format!("{}.{}", self.section, self.key);
        let Some(own) = self
            .tree
            .get(self.section)
            .and_then(|section| section.get(self.key))
        else {
            return name;
        };

        for path in paths {
            if let Some(node) = path.split('.').try_fold(own, step) {
                let node = entry.and_then(|index| node.item(index)).unwrap_or(node);
                return format!("{}: {name}.{path}", node.at);
            }
        }
        format!("{}: {name}", own.at)
    }
}

/// A path continues in the first entry of a list.
fn step<'a>(node: &'a Node, key: &str) -> Option<&'a Node> {
    node.item(0)
        .unwrap_or(node)
        .get(key)
        .filter(|node| !node.is_null())
}

/// The keys that can give a setting its value, the one with precedence first.
fn paths(setting: Setting) -> &'static [&'static str] {
    match setting {
        Setting::Name => &["name"],
        Setting::Labels => &["labels", "deploy.labels", "label_file"],
        Setting::Replicas => &["deploy.replicas", "scale"],
        Setting::ReplicasPerNode => &["deploy.placement.max_replicas_per_node"],
        Setting::Preferences => &["deploy.placement.preferences"],
        Setting::Networks => &["networks"],
        Setting::Ports => &["ports"],
        Setting::Routes => &["x-routes", "labels", "deploy.labels"],
        Setting::Weight => &["x-weight"],
        Setting::Update => &["deploy.update_config"],
        Setting::Rollback => &["deploy.rollback_config"],
        Setting::UpdateDelay => &["deploy.update_config.delay"],
        Setting::RollbackDelay => &["deploy.rollback_config.delay"],
        Setting::UpdateMonitor => &["deploy.update_config.monitor"],
        Setting::RollbackMonitor => &["deploy.rollback_config.monitor"],
        Setting::RollbackFailureAction => &["deploy.rollback_config.failure_action"],
        Setting::Args => &["command"],
        Setting::Env => &["environment", "env_file"],
        Setting::Hostname => &["hostname"],
        Setting::Mounts => &["volumes"],
        Setting::Secrets => &["secrets"],
        Setting::Configs => &["configs"],
        Setting::Buckets => &["x-minicloud.keyvalue"],
        Setting::EgressRules => &["x-minicloud.egress"],
        Setting::EgressAuthorities => &["x-minicloud.egress_ca"],
        Setting::HealthProbe => &["healthcheck.test"],
        Setting::HealthInterval => &["healthcheck.interval"],
        Setting::HealthTimeout => &["healthcheck.timeout"],
        Setting::HealthStartPeriod => &["healthcheck.start_period"],
        Setting::HealthRetries => &["healthcheck.retries"],
        Setting::HttpPort => &["x-minicloud.http_port"],
        Setting::Concurrency => &["x-minicloud.concurrency"],
        Setting::RequestTimeout => &["x-minicloud.request_timeout"],
        Setting::MemoryLimit => &["deploy.resources.limits.memory", "mem_limit"],
        Setting::StopGrace => &["stop_grace_period"],
        Setting::RestartDelay => &["deploy.restart_policy.delay"],
        Setting::Subnet => &["ipam.config.subnet"],
        Setting::Content => &["file", "content", "environment"],
        Setting::IdleTimeout => &["x-minicloud.idle_timeout"],
        Setting::Autoscale => &["x-minicloud.autoscale"],
        Setting::AutoscaleCpu => &["x-minicloud.autoscale_cpu"],
        Setting::Schedule => &["x-minicloud.schedule"],
        Setting::UpdateLimits => &[
            "x-minicloud.update_max_error_rate",
            "x-minicloud.update_max_latency",
        ],
    }
}
