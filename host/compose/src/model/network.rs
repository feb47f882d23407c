//! `networks`: their declarations, and how a service is attached to them.
use serde::Deserialize;

use super::{At, External, KeyValues};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct NetworkModel {
    /// The name in the cluster. The default is `PROJECT_KEY`, or the key if it is external.
    pub name: Option<At<String>>,
    /// Every network is an overlay. Values other than `overlay`, `bridge` and `default` are
    /// obstacles.
    pub driver: Option<At<String>>,
    /// `encrypted`, the MTU and the name of the bridge are harmless. Other options are obstacles.
    pub driver_opts: KeyValues,
    /// With `true`, the network must exist, and is not a part of the project.
    pub external: External,
    /// As `network create --internal`.
    pub internal: bool,
    /// As `network create --attachable`. Only a stack needs it: the networks of `compose` are
    /// always attachable.
    pub attachable: bool,
    /// The addresses of the network.
    pub ipam: IpamModel,
    /// Labels of the network.
    pub labels: KeyValues,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct IpamModel {
    /// A network uses the first subnet, and gives a warning if there are more. Its tasks reach each other all the same.
    pub config: Vec<IpamPoolModel>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct IpamPoolModel {
    /// As `network create --subnet`.
    pub subnet: Option<At<String>>,
}

/// The short form is a list of names.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct AttachmentModel {
    /// Further names of the service on this network.
    pub aliases: Vec<At<String>>,
}
