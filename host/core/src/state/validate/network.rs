//! Checks the specs of networks and volumes.
use ipnet::Ipv4Net;

use crate::limits::{SUBNET_PREFIX_MAX, SUBNET_PREFIX_MIN};
use crate::spec::{NetworkSpec, VolumeSpec};
use crate::state::INGRESS;
use crate::version::ClusterVersion;

use super::names::outside_zone;
use super::{Checked, Mistake, Setting, labels, name};

/// Names that would be ambiguous in `<name>.<network>` and `<name>.<network>.minicloud`.
const NAMES_RESERVED: [&str; 2] = ["minicloud", "localhost"];

impl NetworkSpec {
    /// Checks the spec with the rules of `version`, without looking at the rest of the cluster.
    pub fn find_mistake(&self, version: ClusterVersion) -> Result<(), Mistake> {
        network(self, version)?;
        if self.name == INGRESS {
            return Setting::Name.invalid(built_in(INGRESS));
        }
        self.subnet.map_or(Ok(()), subnet)
    }
}

impl VolumeSpec {
    /// Checks the spec with the rules of `version`, without looking at the rest of the cluster.
    pub fn find_mistake(&self, version: ClusterVersion) -> Result<(), Mistake> {
        Setting::Name.of(name("volume name", &self.name, version))?;
        labels(&self.labels)
    }
}

/// Checks the name and the labels of a network.
pub(crate) fn network(spec: &NetworkSpec, version: ClusterVersion) -> Checked {
    let name = &spec.name;
    Setting::Name.of(self::name("network name", name, version))?;
    Setting::Name.of(outside_zone("network name", name))?;
    labels(&spec.labels)?;

    if NAMES_RESERVED.contains(&name.as_str()) {
        return Setting::Name.invalid(format!(
            "'{name}' is a reserved name; choose another name for the network"
        ));
    }
    Ok(())
}

pub(crate) fn built_in(name: &str) -> String {
    format!("network '{name}' is built in; choose another name")
}

pub(crate) fn subnet(subnet: Ipv4Net) -> Checked {
    let prefixes = SUBNET_PREFIX_MIN..=SUBNET_PREFIX_MAX;
    let first = subnet.network();
    let is_special = first.is_loopback()
        || first.is_multicast()
        || first.is_unspecified()
        || first.is_link_local()
        || first.octets()[0] >= 240;

    if subnet != subnet.trunc() || !prefixes.contains(&subnet.prefix_len()) || is_special {
        return Setting::Subnet.invalid(format!(
            "invalid subnet '{subnet}': use a private network from /{SUBNET_PREFIX_MIN} to /{SUBNET_PREFIX_MAX}, such as 10.9.0.0/16"
        ));
    }
    Ok(())
}
