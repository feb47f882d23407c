//! What a service says about the start of its tasks.
use std::collections::BTreeMap;
use std::path::PathBuf;

use minicloud_core::spec::HTTP_PORT_DEFAULT;

use crate::Plan;

/// What a service sets in place of its image.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Start {
    pub entrypoint: Option<Vec<String>>,
    pub args: Vec<String>,
    pub folder: Option<String>,
    pub env: BTreeMap<String, String>,
    /// Folders and files of this machine, by their path in the task.
    pub mounts: BTreeMap<String, PathBuf>,
    /// The targets of volumes, secrets and configs, whose files a build cannot see.
    pub unseen: Vec<String>,
    /// The ports of the task that are published, routed or checked. `None` stands for the HTTP port of the service.
    pub ports: Vec<Option<u16>>,
    pub http_port: Option<u16>,
}

/// Where the clients of a service connect. Version 0.4 served an application only on the HTTP port.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Clients {
    Unknown,
    AtHttpPort,
    Elsewhere,
}

impl Start {
    pub fn has_command(&self) -> bool {
        self.entrypoint.is_some() || !self.args.is_empty()
    }
}

pub fn clients(plan: &Plan) -> Clients {
    let Some(start) = (plan.options.start.as_ref()).filter(|start| !start.ports.is_empty()) else {
        return Clients::Unknown;
    };

    let http_port = start
        .http_port
        .or(plan.defaults.http_port)
        .unwrap_or(HTTP_PORT_DEFAULT);
    match start
        .ports
        .iter()
        .any(|port| port.is_none_or(|it| it == http_port))
    {
        true => Clients::AtHttpPort,
        false => Clients::Elsewhere,
    }
}
