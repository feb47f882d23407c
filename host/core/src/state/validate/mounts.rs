//! Checks the mounts, secrets and configs of a task, and that their targets do not overlap.
//!
//! `task` calls it.
use std::collections::BTreeSet;

use crate::copies::{CopiesChange, CopySettings};
use crate::limits;
use crate::spec::{FileKind, Mount, MountKind, TaskTemplate};
use crate::version::ClusterVersion;

use super::{Checked, Setting, at_most, invalid, name, sample};

pub(super) fn mounts(template: &TaskTemplate, version: ClusterVersion) -> Checked {
    let tmpfs = &template.settings.tmpfs;
    at_most(
        "mounts",
        template.mounts.len() + tmpfs.len(),
        limits::MOUNTS_MAX,
    )?;

    let mut targets = BTreeSet::new();
    for (index, mount) in template.mounts.iter().enumerate() {
        Setting::Mounts.of_entry(index, source(mount, version))?;
        Setting::Mounts.of_entry(index, size(mount))?;
        Setting::Mounts.of_entry(index, copies(mount))?;
        Setting::Mounts.of_entry(index, target(&mount.target, &mut targets))?;
    }

    for (target, folder) in &template.settings.subpaths {
        subpath(template, target, folder)?;
    }
    for (path, bytes) in tmpfs {
        target(path, &mut targets)?;
        if *bytes < limits::VOLUME_SIZE_MIN_BYTES {
            return invalid(format!(
                "the size of the tmpfs at '{path}' is too small: use at least 1m"
            ));
        }
    }
    Ok(())
}

fn subpath(template: &TaskTemplate, target: &str, folder: &str) -> Checked {
    let is_its_volume = |mount: &Mount| mount.target == target && mount.volume().is_some();
    if !template.mounts.iter().any(is_its_volume) {
        return invalid(format!(
            "no volume is mounted at '{target:.100}': remove its subpath"
        ));
    }

    let leaves_volume = folder.starts_with('/') || folder.split('/').any(|part| part == "..");
    if leaves_volume
        || folder.is_empty()
        || folder.contains('\0')
        || folder.len() > limits::BIND_SOURCE_BYTES_MAX
    {
        return invalid(format!(
            "invalid subpath '{folder:.100}': use a relative path without '..', such as public"
        ));
    }
    Ok(())
}

fn target<'a>(target: &'a str, earlier: &mut BTreeSet<&'a str>) -> Checked {
    if !target.starts_with('/') || target.split('/').any(|part| part == "..") {
        return invalid(format!(
            "invalid mount target '{target}': use an absolute path without '..', such as /data"
        ));
    }
    if !earlier.insert(target.trim_end_matches('/')) {
        return invalid(format!(
            "two mounts have the target '{target}'; use a different target for each"
        ));
    }
    Ok(())
}

fn source(mount: &Mount, version: ClusterVersion) -> Checked {
    let path = &mount.source;
    match mount.kind {
        MountKind::Volume => name("volume name", &sample(path), version),
        MountKind::Bind if !path.starts_with('/') || path.contains('\0') => invalid(format!(
            "invalid source '{path}' of a bind mount: use the absolute path of a directory or file, such as /srv/data"
        )),
        MountKind::Bind if path.len() > limits::BIND_SOURCE_BYTES_MAX => invalid(format!(
            "the source of a bind mount is too long: the maximum is {} bytes",
            limits::BIND_SOURCE_BYTES_MAX
        )),
        MountKind::Bind => Ok(()),
    }
}

fn size(mount: &Mount) -> Checked {
    let target = &mount.target;
    match (mount.kind, mount.size_bytes) {
        (MountKind::Bind, Some(_)) => invalid(format!(
            "the bind mount at '{target}' cannot have a size; use a volume"
        )),
        (MountKind::Volume, Some(..limits::VOLUME_SIZE_MIN_BYTES)) => invalid(format!(
            "the size of the volume at '{target}' is too small: use at least 1m"
        )),
        _ => Ok(()),
    }
}

fn copies(mount: &Mount) -> Checked {
    let Some(copies) = mount.copies else {
        return Ok(());
    };
    if mount.kind != MountKind::Volume {
        let target = &mount.target;
        return invalid(format!(
            "the mount at '{target}' cannot have copies; use a volume"
        ));
    }

    match CopiesChange::of_copies(copies).applied_to(&CopySettings::default()) {
        Ok(_) => Ok(()),
        Err(message) => invalid(message),
    }
}

pub(super) fn files(template: &TaskTemplate) -> Checked {
    at_most(
        "secrets and configs",
        template.files().count(),
        limits::FILES_PER_TASK_MAX,
    )?;

    let mut targets = BTreeSet::new();
    for (kind, file) in template.mounted_files() {
        let (name, target) = (&file.name, file.target.as_str());
        let setting = match kind {
            FileKind::Secret => Setting::Secrets,
            FileKind::Config => Setting::Configs,
        };
        let has_invalid_part = target
            .split('/')
            .skip(1)
            .any(|part| matches!(part, "" | "." | "..") || part.contains('\0'));

        if !target.starts_with('/')
            || has_invalid_part
            || target.len() > limits::FILE_TARGET_BYTES_MAX
        {
            return setting.invalid(format!(
                "invalid target '{target}' of {kind} '{name}': use the absolute path of a file, such as {}{name}, with at most {} bytes",
                kind.folder(),
                limits::FILE_TARGET_BYTES_MAX
            ));
        }
        if file.mode > 0o7777 {
            return setting.invalid(format!(
                "invalid mode {:o} of {kind} '{name}': use an octal number such as mode=0400",
                file.mode
            ));
        }

        if !targets.insert(target) {
            return setting.invalid(format!(
                "two secrets or configs have the target '{target}'; use a different target for each"
            ));
        }
    }

    check_overlaps(&targets, template)
}

/// Checks that no target of a secret or config is a directory of another target, and that none
/// conflicts with a mount.
fn check_overlaps(targets: &BTreeSet<&str>, template: &TaskTemplate) -> Checked {
    for target in targets {
        if let Some(file) = targets.iter().find(|file| is_below(target, file)) {
            return invalid(format!(
                "invalid target '{target}': '{file}' is a secret or config, not a directory; choose another target"
            ));
        }
    }

    let mounts = template.mounts.iter().map(|mount| &mount.target);
    for mount in mounts.chain(template.settings.tmpfs.keys()) {
        let directory = mount.trim_end_matches('/');
        for target in targets {
            if target
                .rsplit_once('/')
                .is_some_and(|(parent, _)| parent == directory)
            {
                return invalid(format!(
                    "invalid target '{target}': there is a mount at '{directory}'; choose a target in another directory"
                ));
            }
            if directory == *target || is_below(directory, target) {
                return invalid(format!(
                    "invalid mount target '{directory}': '{target}' is a secret or config; choose another target"
                ));
            }
        }
    }
    Ok(())
}

/// Whether `path` would be inside the directory `directory`.
fn is_below(path: &str, directory: &str) -> bool {
    path.strip_prefix(directory)
        .is_some_and(|rest| rest.starts_with('/'))
}
