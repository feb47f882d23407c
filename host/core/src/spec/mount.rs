//! Mounts: the volumes, directories and files that a task can access.
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Mount {
    #[serde(default)]
    pub kind: MountKind,
    /// The name of a volume, or the absolute path of a directory or file of the node. It can
    /// contain placeholders. A missing volume is created.
    // Version 0.1 wrote this field as `volume`.
    #[serde(alias = "volume")]
    pub source: String,
    /// The absolute path in the task.
    pub target: String,
    #[serde(default)]
    pub read_only: bool,
    /// The new size limit of the volume, in bytes. If it is `None`, the volume keeps its limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size_bytes: Option<u64>,
    /// The new number of copies of the volume. If it is `None`, the volume keeps its number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copies: Option<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "kebab-case")]
pub enum MountKind {
    /// A volume. All tasks that mount it run on the node of its leading copy.
    #[default]
    Volume,
    /// A directory or file of the node on which the task runs. If it does not exist there, the task
    /// is rejected.
    Bind,
}

impl Mount {
    /// The name of the volume, or `None` for a bind mount.
    pub fn volume(&self) -> Option<&String> {
        (self.kind == MountKind::Volume).then_some(&self.source)
    }
}
