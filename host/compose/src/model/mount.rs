//! `volumes`, `secrets` and `configs`: their declarations, and how a service mounts them.
use serde::Deserialize;

use super::{At, Bytes, External, KeyValues};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct VolumeModel {
    /// The name in the cluster. The default is `PROJECT_KEY`, or the key if it is external.
    pub name: Option<At<String>>,
    /// `local` or `default`. Other drivers are an error.
    pub driver: Option<At<String>>,
    /// `o: bind` with a `device` mounts that folder of the machine. Other options are obstacles.
    pub driver_opts: KeyValues,
    /// With `true`, the volume must exist, and is not a part of the project.
    pub external: External,
    /// Labels of the volume.
    pub labels: KeyValues,
    /// Settings that the compose specification does not have.
    #[serde(rename = "x-minicloud")]
    pub minicloud: MinicloudVolumeModel,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct MinicloudVolumeModel {
    /// The size limit of the volume.
    pub size: Option<Bytes>,
    /// The number of nodes that keep the data of the volume.
    pub copies: Option<u32>,
}

/// The short form is `[SOURCE:]TARGET[:OPTIONS]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct VolumeMountModel {
    /// The default is `volume`. `npipe`, `cluster` and `image` are errors.
    #[serde(rename = "type")]
    pub kind: VolumeKind,
    /// A declared volume, or the path for `bind`. Without it, the service gets a volume of its own.
    pub source: Option<String>,
    /// The path in the task. It is required.
    pub target: Option<String>,
    /// With `true`, the tasks cannot write.
    pub read_only: bool,
    /// Options for the type `bind`.
    pub bind: BindModel,
    /// Options for the type `volume`.
    pub volume: VolumeOptionsModel,
    /// Options for the type `tmpfs`.
    pub tmpfs: TmpfsModel,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct TmpfsModel {
    /// The size limit.
    pub size: Option<Bytes>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct VolumeOptionsModel {
    /// `true` is an obstacle for a service that is built, whose empty volumes receive the files of its image.
    pub nocopy: bool,
    /// A folder in the volume. The tasks see only this folder, and it must exist.
    pub subpath: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct BindModel {
    /// With `false`, a missing source is not created.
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

/// A secret or config has one of `file`, `environment`, `content` and `external`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct FileModel {
    /// The name in the cluster. The default is `PROJECT_KEY`, or the key if it is external.
    pub name: Option<At<String>>,
    /// The file that has the content.
    pub file: Option<At<String>>,
    /// The variable that has the content.
    pub environment: Option<At<String>>,
    /// The content itself.
    pub content: Option<At<String>>,
    /// With `true`, it must exist, and is not a part of the project.
    pub external: External,
    /// Labels of the secret or config.
    pub labels: KeyValues,
}

/// The short form is the source.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct FileMountModel {
    /// A declared secret or config. It is required.
    pub source: Option<String>,
    /// The path in the task, as in `--secret` and `--config`. The default is the source.
    pub target: Option<String>,
}

impl VolumeModel {
    /// The folder of the machine that `driver_opts` names.
    pub fn bound_folder(&self) -> Option<&str> {
        let option = |name: &str| self.driver_opts.0.get(name)?.as_deref();
        let is_known = |flag: &str| ["bind", "rbind", "rw", "ro"].contains(&flag);
        let is_bind =
            option("o").is_some_and(|it| it.contains("bind") && it.split(',').all(is_known));
        option("device").filter(|_| is_bind && !self.external.external)
    }

    pub fn is_bound_read_only(&self) -> bool {
        let flags = self.driver_opts.0.get("o").into_iter().flatten();
        flags.flat_map(|it| it.split(',')).any(|flag| flag == "ro")
    }
}
