//! The types of a compose file, as the specification defines them.
//!
//! A key that has no field here is an error, unless `compose.keys` lists it or it starts
//! with `x-`. The modules `keys` and `de` refer to these types by name.
//!
//! The doc comments of the structs and their fields are for users: they are the text of
//! `docs/reference/compose.md`.
mod deploy;
mod develop;
mod extension;
mod mount;
mod network;
mod port;
mod service;
mod values;

use std::collections::BTreeMap;

use serde::Deserialize;

pub use crate::de::At;
pub use deploy::{
    ActionValue, DeployMode, DeployModel, EndpointValue, LimitsModel, OrderValue, PlacementModel,
    PreferenceModel, ResourceModel, RestartModel, RestartValue, UpdateModel,
};
pub use develop::{DevelopModel, WatchModel};
pub use extension::{MinicloudModel, OverlapValue};
pub use mount::{FileModel, FileMountModel, TmpfsModel, VolumeKind, VolumeModel, VolumeMountModel};
pub use network::{AttachmentModel, IpamModel, IpamPoolModel, NetworkModel};
pub use port::{ModeValue, PortModel, ProtocolValue};
pub use service::*;
pub use values::{
    Bytes, Cores, External, KeyValues, Milliseconds, Named, Ratio, StringOrList, Words,
};

/// These keys describe a project. Several files are merged into one.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Compose {
    /// Old files set it. It has no effect.
    pub version: Option<String>,
    /// The name of the project. `compose -p` and `COMPOSE_PROJECT_NAME` take precedence. The default is the
    /// name of the folder.
    pub name: Option<At<String>>,
    /// The services.
    pub services: BTreeMap<String, At<ServiceModel>>,
    /// The networks. A network `default` exists without a declaration.
    pub networks: BTreeMap<String, At<NetworkModel>>,
    /// The volumes.
    pub volumes: BTreeMap<String, At<VolumeModel>>,
    /// The secrets.
    pub secrets: BTreeMap<String, At<FileModel>>,
    /// The configs.
    pub configs: BTreeMap<String, At<FileModel>>,
}
