//! `services`: one service, after `canonical` converted its short forms to long ones.
use std::collections::BTreeMap;
use std::fmt;

use minicloud_core::limits::HOST_NAME_CHARS_MAX;
use minicloud_core::spec::settings::SettingsChange;
use minicloud_keys::Obstacle;
use serde::Deserialize;
use serde::de::value::{Error as ValueError, StrDeserializer};
use serde::de::{self, Deserializer, MapAccess, SeqAccess, Visitor};

use super::{
    At, AttachmentModel, Bytes, Cores, DeployModel, DevelopModel, FileMountModel, KeyValues,
    Milliseconds, MinicloudModel, Named, PortModel, StringOrList, VolumeKind, VolumeMountModel,
    Words,
};
use crate::keys::KEYS;
use crate::place::Place;

/// Only `size` matters: a task has one user, and neither devices nor executable files.
const TMPFS_OPTIONS: [&str; 13] = [
    "size", "rw", "mode", "uid", "gid", "exec", "noexec", "suid", "nosuid", "dev", "nodev",
    "noatime", "relatime",
];

/// A service needs `image` or `build`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct ServiceModel {
    /// With `false`, `up` does not show the output of the service.
    pub attach: Option<bool>,
    /// Builds the image from source code. `stack deploy` does not build, and needs `image`.
    pub build: Option<At<BuildModel>>,
    /// The command of an image with programs, and otherwise the arguments of the tasks. A string is split as a shell does.
    pub command: Option<At<Words>>,
    /// The configs that the tasks can read.
    pub configs: Vec<At<FileMountModel>>,
    /// A further name of the service in its networks.
    pub container_name: Option<At<String>>,
    /// As `--limit-cpu`. `deploy.resources` takes precedence.
    pub cpus: Option<Cores>,
    /// The services that start before this one.
    pub depends_on: BTreeMap<String, At<DependencyModel>>,
    /// The number and placement of the tasks, their resources, restarts and updates.
    pub deploy: DeployModel,
    /// What `compose watch` does after a file has changed.
    pub develop: DevelopModel,
    /// As `--entrypoint`. A string is split as a shell does.
    pub entrypoint: Option<At<Words>>,
    /// Files with environment variables for the tasks.
    pub env_file: Vec<EnvFileModel>,
    /// Environment variables for the tasks. They take precedence over `env_file`. A name without a
    /// value gets the value from the environment of the command.
    pub environment: KeyValues,
    /// Ports of the tasks. They only matter for the labels of Traefik.
    pub expose: StringOrList,
    /// Fixed addresses for names, as `--host`. An entry without an IP address, such as `host-gateway`,
    /// is an obstacle.
    pub extra_hosts: Option<At<ExtraHosts>>,
    /// Replaces tasks that run but do not work.
    pub healthcheck: Option<At<HealthModel>>,
    /// Temporary folders, as `PATH` or `PATH:size=SIZE`. Options for users, modes and programs do not apply to a task. Any other is an obstacle.
    pub tmpfs: Option<At<StringOrList>>,
    /// As `--hostname`.
    pub hostname: Option<At<String>>,
    /// The image of the tasks. With `build`, the name of the result.
    pub image: Option<At<String>>,
    /// Files with labels for the service.
    pub label_file: Named<String>,
    /// Labels of the service. They take precedence over `label_file`.
    pub labels: KeyValues,
    /// `SERVICE[:ALIAS]`: depends on that service, and gives it another name.
    pub links: Vec<At<String>>,
    /// The older name of `logging.driver`.
    pub log_driver: Option<At<String>>,
    /// Whether the nodes store the output of the tasks.
    pub logging: LoggingModel,
    /// As `--limit-memory`. `deploy.resources` takes precedence.
    pub mem_limit: Option<Bytes>,
    /// As `--reserve-memory`. `deploy.resources` takes precedence.
    pub mem_reservation: Option<Bytes>,
    /// `none` gives the tasks no network, ports or routes. Other values are obstacles.
    pub network_mode: Option<At<String>>,
    /// The networks of the tasks. The default is the network `default`.
    pub networks: Option<BTreeMap<String, At<AttachmentModel>>>,
    /// The published ports.
    pub ports: Vec<At<PortModel>>,
    /// The service runs only if one of these profiles is enabled, or if the command names it.
    pub profiles: StringOrList,
    /// When the image is pulled: `always`, `missing`, `if_not_present` or `never`. `build` always
    /// builds it. `refresh`, `daily`, `weekly` and `every_DURATION` are the same as no policy.
    pub pull_policy: Option<At<String>>,
    /// `no`, `always`, `unless-stopped` or `on-failure[:ATTEMPTS]`. The default is `no`, and in a
    /// stack `always`. `deploy.restart_policy` takes precedence.
    pub restart: Option<At<String>>,
    /// The same as `deploy.replicas`. Different numbers in the two keys are an error.
    pub scale: Option<u32>,
    /// The secrets that the tasks can read.
    pub secrets: Vec<At<FileMountModel>>,
    /// As `--stop-grace-period`.
    pub stop_grace_period: Option<Milliseconds>,
    /// A task receives `SIGTERM`. Other signals are obstacles.
    pub stop_signal: Option<At<String>>,
    /// Replaces the `USER` of the Dockerfile, which decides the variable `HOME`.
    pub user: Option<String>,
    /// The volumes, and the folders and files of the machine, that the tasks mount.
    pub volumes: Vec<At<VolumeMountModel>>,
    /// As `--workdir`.
    pub working_dir: Option<At<String>>,
    /// Routes, as `--route`.
    #[serde(rename = "x-routes")]
    pub routes: Option<At<StringOrList>>,
    /// A percentage, as `--weight`.
    #[serde(rename = "x-weight")]
    pub weight: Option<At<String>>,
    /// Settings that the compose specification does not have.
    #[serde(rename = "x-minicloud")]
    pub minicloud: MinicloudModel,
}

impl ServiceModel {
    /// Whether it replaces the health check of its image, or turns it off.
    pub fn has_own_health(&self) -> bool {
        let check = self.healthcheck.as_ref();
        check.is_some_and(|it| it.value.disable || it.value.test.is_some())
    }

    /// The settings that the keys ask for, and the values that are obstacles.
    pub(crate) fn settings(&self) -> (SettingsChange, Vec<(&Place, Obstacle)>) {
        let (mut settings, mut refused) = (SettingsChange::default(), Vec::new());

        if let Some(At { value: hosts, at }) = &self.extra_hosts {
            for text in &hosts.0 {
                match text.parse() {
                    Ok(host) => settings.hosts_add.push(host),
                    Err(_) => refused.push((
                        at,
                        KEYS.refuse("extra_hosts", text, "use NAME:IP, such as db:192.0.2.7"),
                    )),
                }
            }
        }

        if let Some(At { value: driver, at }) =
            self.logging.driver.as_ref().or(self.log_driver.as_ref())
        {
            settings.no_logs = (driver == "none").then_some(true);
            if !["", "json-file", "local", "none"].contains(&driver.as_str()) {
                let remedy = "each node stores the output of its tasks, and can send it to a collector for OpenTelemetry";
                refused.push((
                    at,
                    KEYS.refuse("logging", &format!("driver: {driver}"), remedy),
                ));
            }
        }
        if let Some(At { value: signal, at }) = &self.stop_signal
            && !["SIGTERM", "TERM", "15"].contains(&signal.to_uppercase().as_str())
        {
            let remedy = "a task receives SIGTERM, so let the program handle that";
            refused.push((
                at,
                KEYS.refuse("stop_signal", &format!("stop_signal: {signal}"), remedy),
            ));
        }

        let limit = |size: Option<Bytes>| size.map(|size| size.0).filter(|bytes| *bytes > 0);
        if let Some(At { value: folders, at }) = &self.tmpfs {
            for text in &folders.0 {
                let (path, options) = text.split_once(':').unwrap_or((text, ""));
                let names = options
                    .split_terminator(',')
                    .map(|it| it.split_once('=').map_or(it, |(name, _)| name));
                for name in names.filter(|name| !TMPFS_OPTIONS.contains(name)) {
                    refused.push((
                        at,
                        KEYS.refuse("tmpfs", text, &format!("remove the option '{name}'")),
                    ));
                }

                let size = options
                    .split(',')
                    .find_map(|option| option.strip_prefix("size="));
                let size =
                    size.map(|size| Bytes::deserialize(StrDeserializer::<ValueError>::new(size)));
                let size = size.transpose().unwrap_or_else(|_| {
                    refused.push((at, KEYS.refuse("tmpfs", text, "use a size such as 64m")));
                    None
                });
                settings.tmpfs_add.insert(path.to_owned(), limit(size));
            }
        }
        for At { value: mount, .. } in &self.volumes {
            if let (VolumeKind::Tmpfs, Some(path)) = (mount.kind, &mount.target) {
                settings
                    .tmpfs_add
                    .insert(path.clone(), limit(mount.tmpfs.size));
            }
        }

        settings.idle_timeout_ms = self.minicloud.idle_timeout.map(|timeout| timeout.0);
        settings.instances = self.minicloud.instances;
        settings.automation = crate::automation::change(&self.minicloud).unwrap_or_default();
        (settings, refused)
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct LoggingModel {
    /// With `none`, the output is not stored. `json-file` and `local` store it, and other drivers are obstacles.
    pub driver: Option<At<String>>,
    /// They are harmless, because each node limits the size of its logs.
    pub options: KeyValues,
}

/// `[a=IP, "b:IP"]` or `{a: IP, b: [IP, IP]}`, as a list of the first form.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExtraHosts(pub Vec<String>);

/// The short form is the folder.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct BuildModel {
    /// A folder that `minicloud build` accepts. A URL is an error.
    pub context: Option<String>,
    /// The values of `ARG` in a Dockerfile, and environment variables for the build command.
    pub args: KeyValues,
    /// The path of the Dockerfile in the folder. The default is `Dockerfile` or `dockerfile`, if that exists.
    pub dockerfile: Option<String>,
    /// The text of the Dockerfile.
    pub dockerfile_inline: Option<String>,
    /// The stage of the Dockerfile that becomes the image. The default is the last one.
    pub target: Option<String>,
    /// The tools of a build use the network of your machine, so `none` is an obstacle.
    pub network: Option<String>,
}

/// The short form is the path. One file needs no list.
#[derive(Clone, Debug, Deserialize)]
pub struct EnvFileModel {
    /// The file.
    pub path: At<String>,
    /// With `false`, the file may be missing.
    #[serde(default)]
    pub required: Option<bool>,
    /// With `raw`, quotes and variables in the values are taken as they are.
    #[serde(default)]
    pub format: Option<FormatValue>,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum FormatValue {
    /// Values are taken as they are.
    Raw,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct HealthModel {
    /// `[NONE]`, or a command that the node can replace by a request of its own: `curl`, `wget`, `nc`, `pg_isready`,
    /// `redis-cli ping`, or `python -c` with `urlopen`. Other commands are an error. Without a test, that of the image applies.
    pub test: Option<At<Test>>,
    /// As `--health-interval`.
    pub interval: Option<Milliseconds>,
    /// As `--health-timeout`.
    pub timeout: Option<Milliseconds>,
    /// As `--health-retries`.
    pub retries: Option<u32>,
    /// As `--health-start-period`.
    pub start_period: Option<Milliseconds>,
    /// As `--no-healthcheck`.
    pub disable: bool,
}

/// The test of a health check: a shell command, or `[CMD, …]`, `[CMD-SHELL, …]` or `[NONE]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Test {
    Shell(String),
    List(Vec<String>),
}

/// The short form is a list of names.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct DependencyModel {
    /// What the other service must reach first. The default is `service_started`.
    pub condition: ConditionValue,
    /// With `false`, the other service may be undefined or disabled.
    pub required: Option<bool>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub enum ConditionValue {
    #[default]
    ServiceStarted,
    ServiceHealthy,
    ServiceCompletedSuccessfully,
}

impl<'de> Deserialize<'de> for Test {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Form;

        impl<'de> Visitor<'de> for Form {
            type Value = Test;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a command or a list")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Test, E> {
                Ok(Test::Shell(text.to_owned()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Test, A::Error> {
                let mut list = Vec::new();
                while let Some(word) = seq.next_element()? {
                    list.push(word);
                }
                Ok(Test::List(list))
            }
        }

        deserializer.deserialize_any(Form)
    }
}

impl<'de> Deserialize<'de> for ExtraHosts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Form;

        impl<'de> Visitor<'de> for Form {
            type Value = Vec<String>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a mapping or a list of NAME=IP")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Vec<String>, E> {
                Ok(vec![text.to_owned()])
            }

            fn visit_seq<A: SeqAccess<'de>>(self, seq: A) -> Result<Vec<String>, A::Error> {
                Vec::deserialize(de::value::SeqAccessDeserializer::new(seq))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Vec<String>, A::Error> {
                let mut hosts = Vec::new();
                while let Some((name, ips)) = map.next_entry::<String, StringOrList>()? {
                    // Each address gets a copy of the name. A name that is too long stays invalid.
                    let name: String = name.chars().take(HOST_NAME_CHARS_MAX + 2).collect();
                    hosts.extend(ips.0.iter().map(|ip| format!("{name}={ip}")));
                }
                Ok(hosts)
            }
        }

        deserializer.deserialize_any(Form).map(ExtraHosts)
    }
}
