//! `x-minicloud`: the settings of a service that the compose specification does not have.
use std::collections::BTreeMap;

use minicloud_core::spec::Instances;
use serde::Deserialize;

use super::{At, Milliseconds, StringOrList};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct MinicloudModel {
    /// The URL of each bucket of `wasi:keyvalue`, as `--keyvalue`. `password-secret` names a secret
    /// of the project.
    pub keyvalue: BTreeMap<String, At<String>>,
    /// Rules, as `--egress`. An empty list allows nothing.
    pub egress: Option<At<StringOrList>>,
    /// Paths, as `--egress-ca`.
    pub egress_ca: Option<At<StringOrList>>,
    /// As `--concurrency`.
    pub concurrency: Option<u32>,
    /// As `--instances`.
    pub instances: Option<Instances>,
    /// As `--request-timeout`.
    pub request_timeout: Option<Milliseconds>,
    /// As `--http-port`.
    pub http_port: Option<u16>,
    /// As `--idle-timeout`.
    pub idle_timeout: Option<Milliseconds>,
    /// As `--autoscale`. `deploy.replicas` is then only the number at the start.
    pub autoscale: Option<At<String>>,
    /// As `--autoscale-cpu`.
    pub autoscale_cpu: Option<At<String>>,
    /// As `--schedule`. It needs a job as `deploy.mode`.
    pub schedule: Option<At<String>>,
    /// As `--timezone`.
    pub timezone: Option<At<String>>,
    /// As `--overlap`.
    pub overlap: Option<At<OverlapValue>>,
    /// As `--time-limit`.
    pub time_limit: Option<At<Milliseconds>>,
    /// As `--catch-up`.
    pub catch_up: Option<At<bool>>,
    /// As `--update-max-error-rate`.
    pub update_max_error_rate: Option<At<String>>,
    /// As `--update-max-latency`.
    pub update_max_latency: Option<Milliseconds>,
    /// With `false`, the build ignores the Dockerfile. `true` confirms that a deployed service begins to follow it.
    pub dockerfile: Option<bool>,
    /// Programs, line numbers of the Dockerfile, and packages that the build leaves out, and accepted obstacles as `TOOL:KEY`.
    pub skip: Option<StringOrList>,
    /// As `--share-volumes`. It is on by default for a service that follows a Dockerfile.
    pub share_volumes: Option<bool>,
    /// As `--external`. It replaces the image, the command, the variables, the volumes and the health check.
    pub external: Option<At<String>>,
}

impl MinicloudModel {
    pub fn skipped(&self) -> &[String] {
        self.skip.as_ref().map_or(&[], |names| &names.0)
    }
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum OverlapValue {
    /// The due run does not start.
    Skip,
    /// It waits for the previous run.
    Queue,
    /// It stops the previous run.
    Replace,
}
