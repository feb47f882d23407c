//! `volumes`, `secrets` and `configs`: their declarations, and how a service mounts them.
use serde::Deserialize;

use super::{At, Bytes, External, KeyValues};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct VolumeModel {
    pub name: Option<At<String>>,
    pub driver: Option<At<String>>,
    pub external: External,
    pub labels: KeyValues,
    /// Settings that the specification does not have.
    #[serde(rename = "x-minicloud")]
    pub minicloud: MinicloudVolumeModel,
}

/// `x-minicloud` of a volume.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct MinicloudVolumeModel {
    pub size: Option<Bytes>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct VolumeMountModel {
    #[serde(rename = "type")]
    pub kind: VolumeKind,
    pub source: Option<String>,
    pub target: Option<String>,
    pub read_only: bool,
    pub bind: BindModel,
    pub volume: VolumeOptionsModel,
}

/// Options of a mounted volume. The module `unsupported` lists all of them.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub struct VolumeOptionsModel {}

/// Options of a mounted file or folder of the machine.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct BindModel {
    pub create_host_path: Option<bool>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum VolumeKind {
    #[default]
    Volume,
    Bind,
    Tmpfs,
    Npipe,
    Cluster,
    Image,
}

/// The declaration of a secret or config.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct FileModel {
    pub name: Option<At<String>>,
    pub file: Option<At<String>>,
    pub environment: Option<At<String>>,
    pub content: Option<At<String>>,
    pub external: External,
    pub labels: KeyValues,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct FileMountModel {
    pub source: Option<String>,
    pub target: Option<String>,
}
