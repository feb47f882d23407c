//! `services`: one service, after `canonical` converted its short forms to long ones.
use std::collections::BTreeMap;
use std::fmt;

use minicloud_core::limits::HOST_NAME_CHARS_MAX;
use minicloud_core::spec::settings::SettingsChange;
use serde::Deserialize;
use serde::de::{self, Deserializer, MapAccess, SeqAccess, Visitor};

use super::{
    At, AttachmentModel, Bytes, Cores, DeployModel, FileMountModel, KeyValues, Milliseconds, Named,
    PortModel, StringOrList, VolumeMountModel, Words,
};
use crate::place::Warning;

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct ServiceModel {
    /// `false`: `up` does not show the output of the service.
    pub attach: Option<bool>,
    pub build: Option<At<BuildModel>>,
    pub command: Option<At<Words>>,
    pub configs: Vec<At<FileMountModel>>,
    pub cpus: Option<Cores>,
    pub depends_on: BTreeMap<String, At<DependencyModel>>,
    pub deploy: DeployModel,
    pub env_file: Vec<EnvFileModel>,
    pub environment: KeyValues,
    /// Only matters for the labels of Traefik.
    pub expose: StringOrList,
    pub extra_hosts: Option<At<ExtraHosts>>,
    pub healthcheck: Option<At<HealthModel>>,
    pub hostname: Option<At<String>>,
    pub image: Option<At<String>>,
    pub label_file: Named<String>,
    pub labels: KeyValues,
    pub links: Vec<At<String>>,
    pub mem_limit: Option<Bytes>,
    pub mem_reservation: Option<Bytes>,
    pub network_mode: Option<At<String>>,
    pub networks: Option<BTreeMap<String, At<AttachmentModel>>>,
    pub ports: Vec<At<PortModel>>,
    pub profiles: StringOrList,
    pub pull_policy: Option<At<String>>,
    pub restart: Option<At<String>>,
    pub scale: Option<u32>,
    pub secrets: Vec<At<FileMountModel>>,
    pub stop_grace_period: Option<Milliseconds>,
    pub volumes: Vec<At<VolumeMountModel>>,
    /// Routes as in `--route`.
    #[serde(rename = "x-routes")]
    pub routes: Option<At<StringOrList>>,
    #[serde(rename = "x-weight")]
    pub weight: Option<At<String>>,
    /// Settings that the specification does not have.
    #[serde(rename = "x-minicloud")]
    pub minicloud: MinicloudModel,
}

impl ServiceModel {
    /// The settings that the keys ask for, and warnings about values that have no effect.
    pub(crate) fn settings(&self) -> (SettingsChange, Vec<Warning>) {
        let (mut settings, mut warnings) = (SettingsChange::default(), Vec::new());

        // Files for Docker can have the address `host-gateway`, and must still load.
        if let Some(At { value: hosts, at }) = &self.extra_hosts {
            for text in &hosts.0 {
                match text.parse() {
                    Ok(host) => settings.hosts_add.push(host),
                    Err(error) => warnings.push(Warning::at(at, format!("ignoring {error}"))),
                }
            }
        }
        (settings, warnings)
    }
}

/// `[a=IP, "b:IP"]` or `{a: IP, b: [IP, IP]}`, as a list of the first form.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExtraHosts(pub Vec<String>);

/// `x-minicloud` of a service.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct MinicloudModel {
    /// The URL of each bucket of `wasi:keyvalue`, with its options.
    pub keyvalue: BTreeMap<String, At<String>>,
    /// Rules as in `--egress`.
    pub egress: Option<At<StringOrList>>,
    /// Paths as in `--egress-ca`.
    pub egress_ca: Option<At<StringOrList>>,
    /// Number of requests that one task serves at the same time.
    pub concurrency: Option<u32>,
    /// Time in which a task must begin its response.
    pub request_timeout: Option<Milliseconds>,
    /// Port that an HTTP component is served at.
    pub http_port: Option<u16>,
}

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct BuildModel {
    pub context: Option<String>,
    pub args: KeyValues,
}

#[derive(Clone, Debug, Deserialize)]
pub struct EnvFileModel {
    pub path: At<String>,
    #[serde(default)]
    pub required: Option<bool>,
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
    pub test: Option<At<Test>>,
    pub interval: Option<Milliseconds>,
    pub timeout: Option<Milliseconds>,
    pub retries: Option<u32>,
    pub start_period: Option<Milliseconds>,
    pub disable: bool,
}

/// The test of a health check: a shell command, or `[CMD, …]`, `[CMD-SHELL, …]` or `[NONE]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Test {
    Shell(String),
    List(Vec<String>),
}

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct DependencyModel {
    pub condition: ConditionValue,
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
