//! Task templates: what a task runs, its limits, and when it is restarted.
use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::settings::TaskSettings;
use super::{
    Bucket, Constraint, Egress, FileKind, FileReference, HealthCheck, Image, Mount, Placeholder,
    Placement, expand, has_placeholder,
};
use crate::limits;

/// The description of what a task runs. A task keeps the template that it was created from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TaskTemplate {
    pub image: Image,
    #[serde(default)]
    pub args: Vec<String>,
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// The value of the variable `HOSTNAME`, by default `<service>-<slot>`. It can contain
    /// placeholders.
    #[serde(default)]
    pub hostname: Option<String>,
    #[serde(default)]
    pub mounts: Vec<Mount>,
    #[serde(default)]
    pub secrets: Vec<FileReference>,
    #[serde(default)]
    pub configs: Vec<FileReference>,
    /// The buckets of `wasi:keyvalue`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keyvalue: Vec<Bucket>,
    /// The port on which an HTTP component serves requests, at the address of its task.
    #[serde(default = "http_port_default")]
    pub http_port: u16,
    /// The maximum number of requests that an HTTP component processes at the same time. If it is
    /// `None`, the default of the image applies. If the image has none, only the limits of the host
    /// apply.
    #[serde(default)]
    pub concurrency: Option<u32>,
    /// The time in which an HTTP component must begin its response, in milliseconds. `None` means the
    /// default, and 0 means no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_timeout_ms: Option<u64>,
    #[serde(default)]
    pub resources: Resources,
    #[serde(default)]
    pub restart: RestartPolicy,
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub constraints: Vec<Constraint>,
    #[serde(default)]
    pub placement: Placement,
    #[serde(default)]
    pub health: Option<HealthCheck>,
    /// The time that a stopping task has to finish its work, in milliseconds.
    #[serde(default = "stop_grace_default")]
    pub stop_grace_ms: u64,
    #[serde(default, skip_serializing_if = "Egress::is_empty")]
    pub egress: Egress,
    /// A counter that `update --force` increases, so that all tasks are replaced even if nothing
    /// else has changed.
    #[serde(default)]
    pub force_update: u64,
    /// Whether a client attaches to the standard streams of the task, as `minicloud run` does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub console: bool,
    #[serde(default, skip_serializing_if = "TaskSettings::is_empty")]
    pub settings: TaskSettings,
}

pub const HTTP_PORT_DEFAULT: u16 = 80;

fn http_port_default() -> u16 {
    HTTP_PORT_DEFAULT
}

fn stop_grace_default() -> u64 {
    limits::STOP_GRACE_DEFAULT.as_millis() as u64
}

impl TaskTemplate {
    /// Creates a template for `image` with the default settings.
    pub fn new(image: Image) -> Self {
        TaskTemplate {
            image,
            args: Vec::new(),
            env: BTreeMap::new(),
            hostname: None,
            mounts: Vec::new(),
            secrets: Vec::new(),
            configs: Vec::new(),
            keyvalue: Vec::new(),
            http_port: http_port_default(),
            concurrency: None,
            request_timeout_ms: None,
            resources: Resources::default(),
            restart: RestartPolicy::default(),
            constraints: Vec::new(),
            placement: Placement::default(),
            health: None,
            stop_grace_ms: stop_grace_default(),
            egress: Egress::default(),
            force_update: 0,
            console: false,
            settings: TaskSettings::default(),
        }
    }

    /// Returns `None` if requests have no timeout.
    pub fn request_timeout(&self) -> Option<Duration> {
        match self.request_timeout_ms {
            None => Some(limits::REQUEST_TIMEOUT_DEFAULT),
            Some(0) => None,
            Some(timeout_ms) => Some(Duration::from_millis(timeout_ms)),
        }
    }

    /// The texts that can contain placeholders: the hostname, the values of environment variables
    /// and the sources of mounts.
    pub fn texts(&self) -> impl Iterator<Item = &String> {
        self.hostname
            .iter()
            .chain(self.env.values())
            .chain(self.mounts.iter().map(|mount| &mount.source))
    }

    /// The names of the mounted volumes.
    pub fn volumes(&self) -> impl Iterator<Item = &String> + Clone {
        self.mounts.iter().filter_map(Mount::volume)
    }

    pub fn mounts_volume(&self, name: &str) -> bool {
        self.volumes().any(|volume| volume == name)
    }

    /// The secrets and configs, including the passwords of buckets.
    pub fn files(&self) -> impl Iterator<Item = (FileKind, &FileReference)> {
        let passwords = self.keyvalue.iter().flat_map(|bucket| &bucket.password);
        self.mounted_files()
            .chain(passwords.map(|file| (FileKind::Secret, file)))
    }

    /// The secrets and configs that the task can read.
    pub fn mounted_files(&self) -> impl Iterator<Item = (FileKind, &FileReference)> {
        let secrets = self.secrets.iter().map(|file| (FileKind::Secret, file));
        secrets.chain(self.configs.iter().map(|file| (FileKind::Config, file)))
    }

    pub fn has_placeholders(&self) -> bool {
        self.texts().any(|text| has_placeholder(text))
    }

    /// Returns the template with its placeholders replaced. Placeholders for which `value_of`
    /// returns `None` stay. A text with an invalid placeholder does not change, because specs that
    /// are older than placeholders may contain such texts.
    pub fn expanded(&self, value_of: impl Fn(&Placeholder) -> Option<String>) -> TaskTemplate {
        let expand_text = |text: &mut String| {
            if let Ok(expanded) = expand(text, &value_of) {
                *text = expanded;
            }
        };

        let mut template = self.clone();
        if let Some(hostname) = &mut template.hostname {
            expand_text(hostname);
        }
        for value in template.env.values_mut() {
            expand_text(value);
        }
        for mount in &mut template.mounts {
            expand_text(&mut mount.source);
        }
        template
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Resources {
    /// The limit for all memories and buffers of the task, in bytes. 0 means the default limit.
    #[serde(default)]
    pub limit_memory_bytes: u64,
    /// The CPU limit, in thousandths of a core. 0 means no limit.
    #[serde(default)]
    pub limit_cpu_millis: u32,
    /// The memory that the scheduler reserves for the task, in bytes.
    #[serde(default)]
    pub reserve_memory_bytes: u64,
    /// The CPU that the scheduler reserves for the task, in thousandths of a core.
    #[serde(default)]
    pub reserve_cpu_millis: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RestartPolicy {
    #[serde(default)]
    pub condition: RestartCondition,
    /// The delay before a restart, in milliseconds. If it is `None`, the delay is 100 ms after the
    /// first failure and doubles with each further one, up to 30 s.
    #[serde(default)]
    pub delay_ms: Option<u64>,
    /// The maximum number of restarts within the window. 0 means no limit.
    #[serde(default)]
    pub max_attempts: u32,
    /// The period in which restarts are counted, in milliseconds. 0 means that all restarts count.
    #[serde(default)]
    pub window_ms: u64,
}

impl Default for RestartPolicy {
    fn default() -> Self {
        RestartPolicy {
            condition: RestartCondition::Any,
            delay_ms: None,
            max_attempts: 0,
            window_ms: 0,
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "kebab-case")]
pub enum RestartCondition {
    None,
    OnFailure,
    #[default]
    Any,
}
