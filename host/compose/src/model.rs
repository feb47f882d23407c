//! The types of a compose file, as the specification defines them.
//!
//! A key that has no field here is an error, unless the module `unsupported` lists it or it starts
//! with `x-`. The modules `unsupported` and `de` refer to these types by name.
mod deploy;
mod mount;
mod network;
mod port;
mod service;
mod values;

use std::collections::BTreeMap;

use serde::Deserialize;

pub use crate::de::At;
#[doc(hidden)]
pub use crate::v0_2::*;
pub use deploy::{
    ActionValue, DeployMode, DeployModel, EndpointValue, LimitsModel, OrderValue, PlacementModel,
    PreferenceModel, ResourceModel, RestartModel, RestartValue, UpdateModel,
};
pub use mount::{FileModel, FileMountModel, VolumeKind, VolumeModel, VolumeMountModel};
pub use network::{AttachmentModel, IpamModel, IpamPoolModel, NetworkModel};
pub use port::{ModeValue, PortModel, ProtocolValue};
pub use service::*;
pub use values::{
    Bytes, Cores, External, KeyValues, Milliseconds, Named, Ratio, StringOrList, Words,
    milliseconds,
};

/// All files of a project after they are merged.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Compose {
    /// Set by old files, and ignored.
    pub version: Option<String>,
    pub name: Option<At<String>>,
    pub services: BTreeMap<String, At<ServiceModel>>,
    pub networks: BTreeMap<String, At<NetworkModel>>,
    pub volumes: BTreeMap<String, At<VolumeModel>>,
    pub secrets: BTreeMap<String, At<FileModel>>,
    pub configs: BTreeMap<String, At<FileModel>>,
}
