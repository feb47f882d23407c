//! The mounts of a service: volumes of the project, and folders and files of the machine.
use std::path::PathBuf;

use minicloud_core::copies::{CopiesChange, CopySettings};

use super::{Context, check_name, undefined};
use crate::files::normal;
use crate::model::{At, ServiceModel, VolumeKind, VolumeModel, VolumeMountModel};
use crate::place::{Error, Place, Result};
use crate::project::{MountSource, VolumeMount};

impl Context<'_> {
    pub(super) fn mounts(&mut self, key: &str, model: &ServiceModel) -> Result<Vec<VolumeMount>> {
        let mut mounts = Vec::new();
        for At { value: mount, at } in &model.volumes {
            let Some(source) = self.mount_source(key, mount, at)? else {
                continue;
            };
            let target = mount.target.clone().ok_or_else(|| {
                Error::at(
                    at,
                    "the volume has no target: set the path in the task, for example 'target: /data'",
                )
            })?;

            let is_volume = matches!(source, MountSource::Volume(_));
            let declared = self.declared(mount);
            let size = declared
                .and_then(|it| it.minicloud.size)
                .filter(|_| is_volume);
            mounts.push(VolumeMount {
                source,
                target,
                read_only: mount.read_only
                    || !is_volume && declared.is_some_and(VolumeModel::is_bound_read_only),
                size_bytes: size.map(|size| size.0),
                copies: declared
                    .and_then(|it| it.minicloud.copies)
                    .filter(|_| is_volume),
                subpath: subpath(mount).filter(|_| is_volume).map(str::to_owned),
                at: at.clone(),
            });
        }
        Ok(mounts)
    }

    fn declared(&self, mount: &VolumeMountModel) -> Option<&VolumeModel> {
        let declared = self.loaded.compose.volumes.get(mount.source.as_deref()?)?;
        (mount.kind == VolumeKind::Volume).then_some(&declared.value)
    }

    /// Returns `None` for a `tmpfs`, which is a setting of the service.
    fn mount_source(
        &mut self,
        key: &str,
        mount: &VolumeMountModel,
        at: &Place,
    ) -> Result<Option<MountSource>> {
        let source = mount.source.as_deref().filter(|source| !source.is_empty());
        match (mount.kind, source) {
            (VolumeKind::Volume, None) => {
                let name = self.unnamed_volume(key, mount.target.as_deref().unwrap_or_default());
                check_name(&name, "volume", at)?;
                Ok(Some(MountSource::Volume(name)))
            }
            (VolumeKind::Volume, Some(source)) => {
                let volumes = &self.loaded.compose.volumes;
                let declared = volumes
                    .get(source)
                    .ok_or_else(|| undefined(key, "volume", source, volumes, at))?;
                let At { value: model, at } = declared;
                if let Some(folder) = model.bound_folder() {
                    let mut path = self.loaded.folder.join(folder);
                    path.extend(subpath(mount).map(|it| it.trim_start_matches('/')));
                    return Ok(Some(MountSource::Host {
                        path: normal(&path),
                        make: false,
                    }));
                }
                if let Some(copies) = model.minicloud.copies {
                    let checked =
                        CopiesChange::of_copies(copies).applied_to(&CopySettings::default());
                    checked.map_err(|message| Error::at(at, message))?;
                }

                let name =
                    self.declared_name(source, model.name.as_ref(), &model.external, at, "volume")?;
                Ok(Some(MountSource::Volume(name)))
            }
            (VolumeKind::Bind, Some(source)) => Ok(Some(MountSource::Host {
                path: PathBuf::from(source),
                make: mount.bind.create_host_path.unwrap_or(true),
            })),
            (VolumeKind::Bind, None) => Err(Error::at(
                at,
                "the bind mount has no source: set the path of a directory or file",
            )),
            (VolumeKind::Tmpfs, _) if mount.target.is_some() => Ok(None),
            (VolumeKind::Tmpfs, _) => Err(Error::at(
                at,
                "the tmpfs has no target: set the path in the task, for example 'target: /cache'",
            )),
            (VolumeKind::Npipe | VolumeKind::Cluster | VolumeKind::Image, _) => {
                Err(Error::at(at, "unsupported volume type: use volume or bind"))
            }
        }
    }

    /// The name of a volume that is mounted without a declaration, such as `shop_web-var-cache`.
    pub(super) fn unnamed_volume(&self, key: &str, target: &str) -> String {
        let target = target.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        self.full_name(&format!("{key}-{}", target.trim_matches('-')))
    }
}

fn subpath(mount: &VolumeMountModel) -> Option<&str> {
    mount
        .volume
        .subpath
        .as_deref()
        .filter(|path| !path.is_empty())
}
