//! `ports` of a service in their long form.
use serde::Deserialize;

/// The short form is `[[IP:]PUBLISHED:]TARGET[/PROTOCOL]`, in which the ports can be ranges.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct PortModel {
    /// The port of the task. It is required.
    pub target: u16,
    /// The port of the nodes, or a range whose first port is used. By default, the cluster chooses
    /// one.
    pub published: Option<String>,
    /// The address on which the port is published.
    pub host_ip: Option<String>,
    /// The default is `tcp`.
    pub protocol: Option<ProtocolValue>,
    /// With `host`, only the nodes that run a task publish the port. The default is `ingress`.
    pub mode: Option<ModeValue>,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum ProtocolValue {
    Tcp,
    Udp,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum ModeValue {
    Ingress,
    Host,
}
