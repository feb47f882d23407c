//! The settings of tasks from version 0.4 on: what is stored, how it changes, which values are valid,
//! and how `service inspect` shows them.
//!
//! The API, the log, the node and the engine pass these types on as a whole, and name no field.
//! Older settings are fields of [`super::TaskTemplate`], where the stored state has them.
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{AutomationChange, Instances, is_host_name};
use crate::id::TaskId;
use crate::limits::{HOST_NAME_CHARS_MAX, TASK_TEXT_BYTES_MAX, TMPFS_SIZE_DEFAULT_BYTES};

/// The stored values. The JSON leaves out a setting that has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct TaskSettings {
    /// Names in lower case that resolve to fixed addresses, like the lines of `/etc/hosts`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = BTreeMap<String, Vec<String>>))]
    pub hosts: BTreeMap<String, BTreeSet<IpAddr>>,
    /// Folders that start empty and end with their task: each path with its size limit in bytes.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub tmpfs: BTreeMap<String, u64>,
    /// A task sleeps after this time without a connection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idle_timeout_ms: Option<u64>,
    /// The maximum number of instances of an HTTP task, or `auto`. Without it, WASI 0.3 has 1, and WASI 0.2 `auto`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Value>))]
    pub instances: Option<Instances>,
    /// Replaces the `ENTRYPOINT` of an image with programs, and also drops its `CMD`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entrypoint: Option<Vec<String>>,
    /// Replaces the `WORKDIR` of an image with programs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workdir: Option<String>,
    /// Whether a task uses its volumes together with other tasks that have this setting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub share_volumes: bool,
    /// A task uses the root folder of this task, which must run on the same node.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub beside: Option<TaskId>,
    /// Whether the task cannot call the routes of the cluster. Previews have this setting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_routes: bool,
    /// Whether the task leaves more of a disk free than other tasks do. Previews have this setting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub spares_disk: bool,
    /// The folder of a volume that the task sees in place of all of it, by the target of the mount.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub subpaths: BTreeMap<String, String>,
    /// Whether nodes drop the output of the task.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_logs: bool,
    /// Whether the next task of the same slot, node and template finds the files that this one has written.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_files: bool,
}

/// A change to the settings. A node rejects a field that it does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct SettingsChange {
    /// Addresses for names, such as `db:192.0.2.7`. A name keeps its other addresses.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub hosts_add: Vec<HostEntry>,
    /// Removes a name such as `db`, or one of its addresses, before `hosts_add` takes effect.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hosts_rm: Vec<String>,
    /// Temporary folders: each path with its size limit in bytes, or `null` for the default.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub tmpfs_add: BTreeMap<String, Option<u64>>,
    /// 0 means that tasks never sleep.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idle_timeout_ms: Option<u64>,
    /// A number, or `auto`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Value>))]
    pub instances: Option<Instances>,
    /// An empty list removes the `ENTRYPOINT` of the image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entrypoint: Option<Vec<String>>,
    /// An empty path means the folder of the image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workdir: Option<String>,
    /// Whether the tasks use their volumes together with other tasks that have this setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub share_volumes: Option<bool>,
    /// The id of a running task whose root folder the tasks use, as for `compose exec`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub beside: Option<TaskId>,
    /// Folders of volumes, by the target of their mount. The tasks see only these folders.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub subpaths_add: BTreeMap<String, String>,
    /// Whether nodes drop the output of the tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub no_logs: Option<bool>,
    /// Whether a task that restarts on the same node keeps its files, as a container of Docker Compose does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keeps_files: Option<bool>,
    /// The settings that concern the service as a whole.
    #[serde(skip_serializing_if = "AutomationChange::is_empty")]
    pub automation: AutomationChange,
}

/// A name and one of its addresses: `NAME:IP` or `NAME=IP`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct HostEntry {
    name: String,
    ip: IpAddr,
}

/// Why a change does not fit a service.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    #[error("{0}")]
    Invalid(String),
    /// The change removes something that the service does not have.
    #[error("{0}")]
    NotFound(String),
}

/// A value as `service inspect` shows it. An empty one means the default.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shown {
    Text(String),
    List(Vec<String>),
}

impl TaskSettings {
    pub fn is_empty(&self) -> bool {
        *self == TaskSettings::default()
    }

    /// Every setting, with the name and in the form that it has in Docker's `ContainerSpec`.
    pub fn shown(&self) -> Vec<(&'static str, Shown)> {
        let hosts = self.host_lines().collect();
        let tmpfs = self
            .tmpfs
            .iter()
            .map(|(path, bytes)| format!("{path}:size={bytes}"));
        let subpaths = (self.subpaths.iter()).map(|(target, folder)| format!("{folder}:{target}"));
        let idle_timeout = self.idle_timeout().map(|timeout| format!("{timeout:?}"));
        let instances = self.instances.map(|instances| instances.to_string());
        let flag = |is_set: bool| Shown::Text(if is_set { "true" } else { "" }.to_owned());
        vec![
            ("Hosts", Shown::List(hosts)),
            ("Tmpfs", Shown::List(tmpfs.collect())),
            ("IdleTimeout", Shown::Text(idle_timeout.unwrap_or_default())),
            ("Instances", Shown::Text(instances.unwrap_or_default())),
            (
                "Command",
                Shown::List(self.entrypoint.clone().unwrap_or_default()),
            ),
            ("Dir", Shown::Text(self.workdir.clone().unwrap_or_default())),
            ("ShareVolumes", flag(self.share_volumes)),
            (
                "Beside",
                Shown::Text(self.beside.map(|task| task.to_string()).unwrap_or_default()),
            ),
            ("NoRoutes", flag(self.no_routes)),
            ("SparesDisk", flag(self.spares_disk)),
            ("Subpaths", Shown::List(subpaths.collect())),
            ("NoLogs", flag(self.no_logs)),
            ("KeepsFiles", flag(self.keeps_files)),
        ]
    }

    pub fn idle_timeout(&self) -> Option<Duration> {
        self.idle_timeout_ms.map(Duration::from_millis)
    }

    /// Returns what is wrong with the values, and what to do.
    pub(crate) fn check(&self) -> Result<(), String> {
        if self.host_lines().map(|line| line.len()).sum::<usize>() > TASK_TEXT_BYTES_MAX {
            return Err(format!(
                "the hosts are too long: the maximum is {TASK_TEXT_BYTES_MAX} bytes in total"
            ));
        }

        let texts = self.entrypoint.iter().flatten().chain(&self.workdir);
        if texts.map(|text| text.len() + 1).sum::<usize>() > TASK_TEXT_BYTES_MAX {
            return Err(format!(
                "the entrypoint and the workdir are too long: the maximum is {TASK_TEXT_BYTES_MAX} bytes in total"
            ));
        }
        match &self.workdir {
            Some(folder) if !folder.starts_with('/') => Err(format!(
                "invalid workdir '{folder:.100}': use an absolute path, such as /app"
            )),
            _ => Ok(()),
        }
    }

    fn host_lines(&self) -> impl Iterator<Item = String> {
        let hosts = self.hosts.iter();
        hosts.flat_map(|(name, ips)| ips.iter().map(move |ip| format!("{ip} {name}")))
    }

    /// `text` is a name, or a name with an address. Returns whether there was such a host.
    fn remove_host(&mut self, text: &str) -> bool {
        let Ok(HostEntry { name, ip }) = text.parse() else {
            return self.hosts.remove(&normal_name(text)).is_some();
        };
        let Some(ips) = self.hosts.get_mut(&name) else {
            return false;
        };

        let was_there = ips.remove(&ip);
        if ips.is_empty() {
            self.hosts.remove(&name);
        }
        was_there
    }
}

impl SettingsChange {
    pub fn is_empty(&self) -> bool {
        *self == SettingsChange::default()
    }

    pub(super) fn apply(self, settings: &mut TaskSettings) -> Result<(), ChangeError> {
        for host in self.hosts_rm {
            if !settings.remove_host(&host) {
                return Err(ChangeError::NotFound(format!(
                    "the service has no host '{host}'"
                )));
            }
        }
        for HostEntry { name, ip } in self.hosts_add {
            settings.hosts.entry(name).or_default().insert(ip);
        }
        for (path, bytes) in self.tmpfs_add {
            settings
                .tmpfs
                .insert(path, bytes.unwrap_or(TMPFS_SIZE_DEFAULT_BYTES));
        }

        let idle_timeout_ms = self.idle_timeout_ms.or(settings.idle_timeout_ms);
        settings.idle_timeout_ms = idle_timeout_ms.filter(|timeout_ms| *timeout_ms > 0);
        settings.instances = self.instances.or(settings.instances);
        settings.entrypoint = self.entrypoint.or(settings.entrypoint.take());
        let workdir = self.workdir.or(settings.workdir.take());
        settings.workdir = workdir.filter(|folder| !folder.is_empty());
        settings.share_volumes = self.share_volumes.unwrap_or(settings.share_volumes);
        settings.beside = self.beside.or(settings.beside);
        settings.subpaths.extend(self.subpaths_add);
        settings.no_logs = self.no_logs.unwrap_or(settings.no_logs);
        settings.keeps_files = self.keeps_files.unwrap_or(settings.keeps_files);
        Ok(())
    }
}

impl fmt::Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Shown::Text(text) => f.write_str(text),
            Shown::List(items) => f.write_str(&items.join(", ")),
        }
    }
}

impl FromStr for HostEntry {
    type Err = ChangeError;

    fn from_str(text: &str) -> Result<HostEntry, ChangeError> {
        let (name, ip) = text.split_once([':', '=']).unwrap_or((text, ""));
        let name = normal_name(name);
        let without_brackets = ip.strip_prefix('[').and_then(|ip| ip.strip_suffix(']'));

        match without_brackets.unwrap_or(ip).parse() {
            Ok(ip) if is_host_name(&name) => Ok(HostEntry { name, ip }),
            _ => Err(ChangeError::Invalid(format!(
                "invalid host '{text:.HOST_NAME_CHARS_MAX$}': use NAME:IP, such as db:192.0.2.7"
            ))),
        }
    }
}

impl TryFrom<String> for HostEntry {
    type Error = ChangeError;

    fn try_from(text: String) -> Result<HostEntry, ChangeError> {
        text.parse()
    }
}

impl From<HostEntry> for String {
    fn from(HostEntry { name, ip }: HostEntry) -> String {
        format!("{name}:{ip}")
    }
}

fn normal_name(name: &str) -> String {
    name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase()
}
